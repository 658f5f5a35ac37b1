// Package checkpoint reads and writes Delta checkpoints of every shape. It reads them as batches of adds, or as actions
// in JSON.
//
//	N.checkpoint.parquet ───────────┐
//	N.checkpoint.o.p.parquet ───────┤
//	N.checkpoint.<uuid>.json ───────┼── Open ──► Checkpoint
//	N.checkpoint.<uuid>.parquet ────┤
//	      └─ _sidecars/*.parquet ───┘
//
// Two readers decode the same parquet files. One reads a few leaves of the adds into Arrow arrays, with several
// workers. The other converts whole actions to JSON, row by row.
//
//	Batches                                        Actions, Adds, Removes
//	   │                                              │
//	cutter        prunes, cuts row groups          rowReader   actions of one kind
//	   │          into pieces by their groupPlan      │
//	pieceReader   one batch after another,         columnGroup columns that advance together
//	   │          without files that Seen reports     │
//	strip         one leaf as Arrow arrays         emitter     one field as JSON
//	   │                                              │
//	   │                                           cursor      one leaf, entry by entry
//	   └──────────────── leaf.Column ─────────────────┘
//	   ▼                                              ▼
//	colstats.Batch                                 {"add":{"path":…}}
//
// Files that are a network away are read ahead (read_ahead.go). The footers and page indexes tell which pages a scan
// needs, so these are requested before a worker asks for them, many at once and within Options.AheadBytes. Paths
// and statistics as text cost the most, so a large scan may try the other leaves first (read_sift.go). Page indexes
// stay in memory until Close, and so do partition values that many pieces share, up to a hundredth of what a scan
// reads.
//
// Two columns don't fit a strip. The first reader reads the text of the statistics with a cursor (statsTexts), and
// turns the map partitionValues into dictionary arrays (read_map.go). It reads paths on demand (latePaths), because
// most adds are skipped without anyone looking at their path. [Report] counts the row groups that were read and pruned.
// A top level in JSON needs neither reader: textFile holds its lines.
//
// colstats.ReadAdds uses the second reader for selected rows (fetch.go). It reads only their pages, and stats_parsed
// only for adds without a text. The checkpoint remembers where the pages are, so a call takes one round trip. It
// also keeps bookmarks in the large pages of other writers, so that later calls read about 64 KiB of a page.
//
// [Write] collects actions in blocks, converts them to Arrow on several cores, and passes them to package encoder
// (write_blocks.go). It reuses the sidecars and row groups of the previous checkpoint that haven't changed
// (write_reuse.go), and converts those of other writers (write_convert.go). A V2 checkpoint keeps tombstones in
// sidecars of their own (tombstones.go), which stay or go as a whole (write_tombstones.go).
//
// Speed:
//
//   - Batches reuse the arrays of finished batches. Otherwise page faults and garbage collection take a third of a
//     scan.
//   - Pages that can't matter are not read, nor are null counts that the footer shows to be constant. If statistics are
//     text, partition values are read first: Spark sorts a checkpoint by path, so whole pages of text are skipped.
//   - Partition values keep their dictionary. If they or the first columns exclude nearly all adds, the other columns
//     are only read for the rest (read_late.go).
//   - A piece ends with a page, so that workers share a single huge row group without decoding a page twice. A local
//     file without a page index gets one from its page headers. A remote one is read by one worker per row group,
//     and the paths of a row group are requested as a whole, up to 32 MiB.
//   - Our checkpoints store the bounds of numbers plain and uncompressed. Dictionary indexes and snappy's short copies
//     would double the time to read them.
//   - Row groups are planned in runs of 1, 4, 16 and so on, so that the first survivor costs little. The whole footer
//     is still needed, because protocol, metadata and transactions can be in the last row group.
//   - With a distant store, the paths of many batches are requested together (Scan.Paths), and the parts of a
//     checkpoint share one schema.
//
// Invariants:
//
//  1. Results come in checkpoint order (file by file, row by row), whatever the number of workers.
//  2. A row group is left out only if its footer proves that no add in it survives. A leaf counts as proof only if
//     every add of the group has it. Single adds are left out only if Prune has seen and excluded them.
//     Callers that count adds and don't prune see all of them.
//  3. Only demanded columns are read. A batch costs its demanded leaves, and a path is read when a caller asks for it.
//     Only a replay that has seen files needs the paths of all adds that it yields or counts. A count isn't read if the
//     footer shows that it is the same in all adds, or that its differences don't matter.
//  4. Bytes from a file never cause a panic, and never allocate more than the limits in [Options]. They fail as an
//     [*Error]. A failure is never a shorter result.
//  5. A statistic of an unexpected type, unit or encoding counts as missing. It is not an error.
//  6. A sidecar stays unopened only if a valid tag shows that it has nothing but removes. Write names it again only if
//     intact hashes prove that no later action replaces one of its rows.
package checkpoint
