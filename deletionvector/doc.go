// Package deletionvector is for programs that delete or read the rows of data files themselves. A deletion vector is
// the set of row positions that were deleted from one data file, as a roaring bitmap.
//
// Call [Load] for the vector of an add action, or [Of] for a new one. A [Vector] is immutable, and nil is the empty
// one. To delete rows in a transaction, pass their vector to Engine.MarkRows of package conflict. [Pack] encodes
// vectors without that help. This package writes no files: write and sync the packed ones before a commit refers to
// them.
//
// [Merge] unites the vectors that two concurrent transactions have made for one file, and reports the rows that both
// have deleted. [Rebase] moves deleted rows to the file that a compaction has made.
package deletionvector

// Design notes
//
//	action.DeletionVector ── u, p: file ── frame ──┐
//	           │                                   ├─ blob ─ Decode ─ Vector ─ Union, AndNot, Rank …
//	           └──────── i: Z85 text ──────────────┘                    │      Merge, Rebase
//	                                                                    │
//	                descriptors, and files to put before the commit ── Pack
//
// The roaring library stores the positions as 64-bit bitmaps and provides the set operations. This package checks all
// bytes before the library reads them. It also implements Delta's part: descriptors, files, merging and rebasing.
//
// The formats are specified in the Delta protocol, sections "Deletion Vectors" and "Deletion Vector Format". A blob is
// a magic number and a 64-bit roaring bitmap. A file is a version byte followed by size, blob and CRC of each vector.
//
// Invariants:
//
//  1. A position is a physical row of the data file, counted from 0, and fits an int64.
//  2. A Vector is immutable, so goroutines may share it. A nil *Vector is the empty vector, as for a data file without
//     one.
//  3. Decoding checks every length, order, count and checksum. Any violation is a [*CorruptError], never a panic and
//     never a vector with other rows.
//  4. A length that was read from bytes allocates memory only after the bytes are known to exist.
//  5. Equal vectors have equal encodings, however they were computed.
//  6. This package opens, writes, syncs and deletes no files. The caller does, and must sync a packed file before any
//     commit refers to it.
