package checkpoint

// Reading batches (read_*.go)
//
// A scan divides the row groups into pieces, and takes each piece through these steps. The adds that are left of up to
// 64 Ki rows are a selection. After the last step, each selection becomes a batch. A leaf is a Parquet leaf column, and
// a demand is a table column that the predicate needs. An add has its statistics as a "text" (JSON in add.stats), as a
// "struct" (add.stats_parsed), or both. "The map" is add.partitionValues.
//
//	step          reads                                         where
//	footers       nothing: Prune judges the hull of a group     read_cutter.go, read_prune.go
//	pages         page indexes: it judges the hulls of pages    the same
//	partitions    typed values, or the map, of all adds         read_piece.go, read_partition.go, read_map.go
//	columns       one demand after another, while few are left  read_piece.go, read_late.go
//	texts         add.stats of the adds without a struct        read_stats.go
//	materialize   paths for Seen, and the caller's fields       read_materialize.go, read_fields.go
//
// The steps up to the columns read consecutive rows as Arrow arrays (read_strip.go). The last two use a seeker
// (fetch_seeker.go). It decodes each column in runs of some thousand rows, and keeps only the entries of the survivors.
// If these are few, it "picks" them instead: it copies single values out of the pages. The workers then make the values
// that the caller gets. Before the last step, a piece with many survivors is split (read_split.go).
//
// A caller names its fields by a mask, and gets them as columns with each batch (package storedadds). The last step
// reads only their leaves (fetch_plan_fields.go), so a sum of sizes or rows reads no path, unless Seen needs it.
//
// For remote files the steps form a pipeline (read_remote.go). Each has a fetcher, which requests the pages of many
// pieces at once (fetch_remote.go). Responses are blocks with a reference count (package ahead). The fetcher retains
// the blocks that later rows need, and a piece the blocks that its later steps need. Without a page index, pages are
// found by their headers on the way, and remembered (fetch_locate.go). internal/testing/costs checks what all this may
// cost.
//
// A scan that needs no paths leaves them to latePaths, which reads one when a caller asks for it. A top level in JSON
// needs no steps: textFile holds its lines.
//
// Reading actions (lines_*.go, fetch*.go)
//
//	rowReader     actions of one kind
//	columnGroup   columns that advance together
//	emitter       one field as JSON, or as a field of an action (lines_decode.go)
//	cursor        one leaf, entry by entry: of all rows, or of the wanted ones
//
// colstats.ReadAdds reads selected adds with a fetcher and a seeker, too (fetch.go). It reads only their pages, and
// stats_parsed only for adds without a text. With known pages, a call takes one round trip. The checkpoint keeps
// bookmarks in the large pages of other writers, so that later calls read about 64 KiB of a page. It also keeps column
// chunks of a few bytes. prefetch.go brings the pages of all adds to a disk cache, and cache.go drops damaged ones.
//
// Writing (write*.go)
//
// Write collects actions in blocks, converts them to Arrow on several cores, and passes them to package encoder
// (write_blocks.go). It reuses the sidecars and row groups of the previous checkpoint that haven't changed
// (write_reuse.go), and converts those of other writers (write_convert.go). A V2 checkpoint keeps tombstones in
// sidecars of their own (tombstones.go), which stay or go as a whole (write_tombstones.go).
//
// Speed
//
//   - Batches reuse the arrays of finished batches. Otherwise page faults and garbage collection take a third of a
//     scan.
//   - Columns of fields share their maps, and small blocks of memory for paths and row ids (lines_arena.go).
//   - Partition values keep their dictionary, and null counts that the footer shows to be constant aren't read.
//   - IS NULL reads no bounds if the footer shows that none is missing (read_nulls.go).
//   - A piece ends with a page, so that workers share a single huge row group without decoding a page twice.
//   - The more workers there are, the shorter are local pieces (read_piece_size.go).
//   - Our checkpoints store the bounds of numbers plain and uncompressed. Dictionary indexes and snappy's short copies
//     would double the time to read them.
//   - Row groups are planned in runs of 1, 4, 16 and so on, so that the first survivor costs little. The whole footer
//     is still needed, because protocol, metadata and transactions can be in the last row group.
//   - Page indexes stay in memory until Close. The parts of a checkpoint share one schema.
