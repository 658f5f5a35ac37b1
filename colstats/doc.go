// Package colstats is for programs that hold file statistics of their own, and evaluate them with package vectorized.
// Call [Batches] for add actions, or [BatchesFromRecord] for an Arrow record in the shape of stats_parsed:
//
//	batches := colstats.Batches(program.Layout(), slices.Values(adds), colstats.Options{})
//	hit, _, err := program.First(ctx, batches)
//
// For the files of a table's log, use Snapshot.Batches of package deltalog instead.
//
// A [Batch] has proven facts about the columns of many files: bounds and NULLs. A statistic that is missing, malformed
// or doubtful proves nothing, and is no error. A [Layout] lists the facts that a program needs, and nothing else is
// decoded. [Gaps] lists the statistics that a record lacks.
//
// [Statistics] finds single values in the text of one add's statistics, such as numRecords. It proves nothing.
//
// The other names connect the readers of checkpoints and data files with the kernels. Few programs need them.
package colstats

// Design notes
//
//	{"add":{…,"stats":"{…}"}} ── Builder.AppendLine ─┐                    conclude
//	{"numRecords":…} ─────────── Builder.Append ─────┴─ cells ─┐          (facts*.go)
//	stats_parsed, partitions ─── NewBatch, leaves*.go ─────────┴─► evidence ────┬──► Batch ─┬─ Facts(i): bounds, NULLs
//	rows of a data file ──────── BatchFromValues ───────────────────────────────┘           ├─ Encoded(i): for kernels
//	                                                                                        └─ Path(row)
//
// The sources differ in form, and each form has a fast way:
//
//   - Commits have statistics as JSON inside JSON. AppendLine parses the action and its statistics in a single pass.
//     Append takes the text alone, from callers that have decoded the action. Both use a structural index (package
//     jsonindex), whose speed doesn't depend on the order of keys.
//   - Checkpoints may have statistics as columns (stats_parsed). NewBatch converts a column at a time, and copies it
//     only if a value has to change. It also takes the footers of row groups, which stand for many files ([Raw].Hull).
//   - Some rows of a checkpoint may only have text. NewBatch parses that text, and adds the facts to the others.
//   - Callers may have stats_parsed as an Arrow record. [BatchesFromRecord] finds its leaves by name, and passes them
//     to NewBatch. [Gaps] lists the leaves that a record lacks.
//   - Rows of a data file need no proof: the values themselves are the bounds.
//
// What statistics prove, by the Delta protocol's "Per-file Statistics" and "Partition Value Serialization", is decided
// in facts*.go, for 64 files at a time. writers.go lists the faults of writers that these rules allow for.
//
// Speed:
//
//   - The members that a layout doesn't need are still verified, because a line that is broken or has a key twice must
//     not exclude a file.
//   - Most writers put the same keys in the same order into all texts. With AVX2, such a text is compared with the
//     shape of an earlier one instead of being indexed (shape.go).
//   - In checkpoints, 64 texts are compared with a shape side by side, so that no member waits for the end of the one
//     before. The text is read in place in its page.
//   - A batch keeps the dictionary of partition values, and small decimals in 64 bits ([Encoded]). Kernels compare
//     strings and decimals by their [Keys]. The plain arrays of [Facts] are only made for callers that ask for them.
//
// Invariants:
//
//  1. A set bit in [Facts] is a proof about every live row of the file. Statistics that are missing, malformed, out of
//     range, contradictory or from a doubtful writer clear bits. None of this is an error.
//  2. Removing one of a file's consistent statistics, setting it to null, or widening a bound can only clear bits or
//     move bounds outwards.
//  3. The same statistics give the same facts as JSON text, as an action line, and as struct leaves (if the struct can
//     hold what the text says), with or without a dictionary, whatever else the batch has.
//  4. Integers and decimals are never converted to floats.
//  5. A line that isn't JSON is a [*logline.SyntaxError]. Statistics that aren't JSON count as missing.
//  6. A [Batch] holds at most [MaxBatchLen] files and is immutable. Its arrays come from Options.Allocator.
