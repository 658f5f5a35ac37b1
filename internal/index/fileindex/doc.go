// Package fileindex selects the files of a table in which rows may match a program. [Scan] streams a snapshot for that,
// and an [Index] keeps what it needs in memory.
//
//	            ┌ stored: the checkpoint ─► facts of the columns in use ─► search ─► fetch these adds ─┐
//	generation ─┤                                                                                      ├─► Select
//	            └ recent: later commits ─┬► segments of whole adds ─► facts ─► search ─────────────────┤
//	                                     └► which file was added or removed, and when ─────────────────┘
//
// The checkpoint has most files. The bounds of a column take about 20 bytes a file, and a whole add a thousand or more.
// So the index decodes a column when a program first uses it, and reads a whole add when a program first selects it. It
// never searches the checkpoint for a file that a commit removed. A removed file is recognized when it is selected.
// Selections that run together fetch their adds together.
//
// The adds of later commits stay whole while there is room. Then the oldest ones keep only their facts and their place
// in the commit, from where a selection reads them again. So a busy table fits, even if its checkpoints are far apart.
// Columns that have gone out of use go next. If that isn't enough, further commits overflow: they stay in the log, and
// selections read them in passes. A column of the checkpoint that doesn't fit is read in passes, too. Package backlog
// tries to prevent an overflow.
//
// Each column that is used again gets a search tree in the background. Only a crowd of selections waits for it
// (trees.go). Once many files have changed, the next generation is built from a newer checkpoint, whose pages a busy
// index first brings to the disk cache (downloads.go). Callers use the old generation meanwhile.
//
// Maintenance chooses among all files by a few columns, and follows the commits with them: see [Listing]. Counts, dry
// runs and lists need no whole adds either: see [EachBatch] and [Sieve]. They find damage only in the columns that they
// read, so none of them verifies a checkpoint.
//
// Invariants:
//
//  1. Select returns the files that Scan returns for a new snapshot of the version, whatever commits arrive meanwhile.
//     If a generation can't answer, Select scans such a snapshot.
//  2. Files are identified as by replay: by [action.ReplayPath] and deletion vector. The last action for a file counts.
//  3. Commits are applied in order, without a gap.
//  4. Everything that a generation keeps counts against one limit. See [generation.shrink] for what goes first.
//     The exceptions are 24 bytes for each commit of the overflow, and [Index.settle].
//  5. A selection takes its segments and columns once, and these never change. Later commits only add to what is known
//     about later versions.
//  6. Mutexes are held for work in memory alone, never for a read.
//  7. A selection whose request fails tries once more, and then fails. It doesn't scan, and the generation stays.
//     Only one with an overflow still looks for a successor, which needs fewer requests.
//  8. A lack of memory starts no scan of a snapshot, unless the limit is zero. Selections that wait together share a
//     pass, whose memory doesn't depend on the length of the log. Shared passes leave half of the time to other work.
//  9. SelectParts visits the files that Select returns. The adds that it holds at once don't grow with their number.
//  10. A [Listing] reports the same files as Scan, and returns the same adds as Select.
//     While its generation stays, following it costs only the new commits.
package fileindex
