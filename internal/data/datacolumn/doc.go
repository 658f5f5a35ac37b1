// Package datacolumn brings the values of a table's columns into one form, whether they come from a data file or from a
// caller.
//
//	data file ── Open, Locate, Values ──► Column ─── Decoder ────┐
//	                                                             ├── Convert ──► the stored form
//	Arrow array of any representation ── Plain, Take ────────────┘
//
// In the stored form, an array has the type that [ArrowField] gives. Everything below a NULL is NULL, and a NULL list
// has no elements.
//
// # Reading a file
//
// Scans, lookups, changes, checks and compactions open a data file through one store, that of package filecache, and
// get a [File]. They read it in three steps.
//
// Select. A [Selector] turns a question into [Runs] of rows, by the statistics of row groups and then of pages. Its
// user only says which of these may match. Package keys does that by a binary search, unless it has an index in memory.
// Package rows does it for predicates, with the kernels that also judge files. A predicate that lists the table's keys
// goes to the first, so the spelling doesn't decide the cost. Footers and page indexes are read once for all callers,
// and an index only for a column and a row group that need it.
//
// Fetch. [File.Plan] finds the pages of these rows, and their memory. It decides how they arrive by their number,
// not by who asks. Few pages are requested one by one, and kept decompressed for other readers. More are requested as
// long ranges, and are not kept, so a scan doesn't push out the pages of lookups. A row group that is too large for
// that, or is in a local file, is read while it is decoded. A [Cursor] carries out the plans of a file in order. A scan
// carries them out in parallel. Both first reserve the memory: see package budget.
//
// Decode. A [Decoder] takes the wanted rows in windows of some thousand. Its [Sieve] narrows a window, and asks the
// [Group] for each column only when a condition needs it, and only for the rows that are left. The result's columns are
// decoded for the matches, or take them from the sieve's readers. Batches have about a megabyte, however well the rows
// were compressed. The decoder checks each page against the index that led to it, and goes on without the index if that
// is wrong.
//
// These alternatives were rejected:
//
//   - Keys as a long IN. Compiling a predicate and building its statistics costs about as much as a whole lookup,
//     and an upsert needs to know which key each row has.
//   - Keys for equality on any column. A status or a tenant has a large part of the rows. An index of it would take
//     memory, and neither dictionaries nor a limit could end the search early.
//   - All pages through the cache. A scan would decompress a row group before its first batch, and lose the
//     processor's cache.
//   - Blocks of a fixed size, as in a storage engine. Pages have from 4 KB to 1 MB, so any size wastes either requests
//     or bytes, and each reader would decompress them again.
//   - A limit for each call. It bounds nothing in a service, where the number of calls is the problem.
//   - Waiting in the allocator. A decoder would wait with half a batch, and all of them for each other.
//   - Revoking the pages of a paused scan. Scans that are pulled in turn would read them again for each batch.
package datacolumn
