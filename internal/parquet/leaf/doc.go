// Package leaf reads single leaf columns of parquet files as Arrow arrays.
//
//	tail ── Open ──► File: schema tree, row groups ── Chunks ──► location, null count, minimum and maximum of a leaf
//	                                                    │
//	                              pages ── codec ── levels + values ──► Column.Read ──► Entries ──► arrow.Array
//	                                                                    of some rows    values, views or codes
//
// Arrow's own reader is unsuited for checkpoints: they have hundreds of leaves, of which only a few are needed, deep
// inside structs. Also, their bytes may be hostile.
//
// A column has one read, for checkpoints and data files alike. It takes a [Selection], and copies each selected value
// once: from its page or its dictionary into the memory of an array. Decompressing plain pages into that memory instead
// would gain less than a twentieth of a scan, because the copy finds them in the processor's cache.
//
// A reader of a few rows lists their pages, and [File.Hold] requests them all at once. If the file's reader is a
// [Cache], footers, page indexes and pages are decoded once for all readers of the file. [File.Pick] copies single
// values out of large pages and dictionaries, and its [Bookmarks] spare later calls most of their bytes.
//
// Source: the Apache Parquet format 2.11 (parquet.thrift, Encodings.md, Compression.md).
//
// Invariants:
//
//  1. No input causes a panic. [Limits] bound memory before it is allocated. This includes the size to which
//     compressed, dictionary-encoded or delta-encoded bytes claim to expand.
//  2. A damaged file returns an error that matches [ErrCorrupt], or [action.ErrLimit] if it exceeds a limit.
//     Unsupported features return an error that matches [ErrUnsupported]. All other errors come from the file's
//     ReaderAt. A required field that is missing counts as damage, never as zero.
//  3. A column chunk yields exactly as many entries as the footer promises, or an error. A page whose checksum is wrong
//     is an error. Pages without a checksum are accepted.
//  4. A value that the Arrow type can't represent becomes null. Readers of statistics treat it as missing.
//  5. A page index is never trusted alone: each page that is read must be as the index says, or reading fails with
//     [ErrIndex]. A page of a repeated leaf must also begin with a row.
//  6. A page index that contradicts itself, the footer or the schema is ignored. So are such statistics in the footer.
//  7. Statistics that a writer is known to get wrong are ignored, in the footer and in the page index.
package leaf
