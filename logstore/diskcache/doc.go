// Package diskcache keeps the log of a remote table on a local disk. Call [New] to wrap a store.
//
// A committer of a large table needs it, or each selection downloads pages of the checkpoint. With it, a checkpoint
// crosses the network once. It also lets a program that restarts often read only what is new. A deltaskip.Table gets
// the same from Options.CacheDir.
//
// Processes can share the directory. If it is damaged, full or deleted, results stay the same. Work that verifies or
// repairs the log reads the store itself, and a file in which a reader finds damage is downloaded again.
//
// Pass the result to the library as it is. Put wrappers of your own, such as those for metrics, below it.
package diskcache

// Design notes
//
//	entry from the store, or from the caller's listing
//	                        ▼
//	Store.Get, Open, OpenTail ──► blocks of 4 KiB ─── missing ones ──► the distant store
//	                              in segments, up to 2 MiB                   │
//	Store.Create, Put of a checkpoint ──►▲◄──────────────────────────────────┘
//
// Only files that never change are kept: commits, their checksum files, checkpoints and sidecars, and with
// Options.DataFiles the table's Parquet files. A question needs some pages of a file, so the unit is a block.
//
// Invariants:
//
//  1. A block is used only for the file that it belongs to: the same table, name and size, and the same ETag (or time
//     of change, if the store has no ETags). That entry comes from a response during the call, or from the caller: see
//     package caching. The cache remembers no entry as true.
//  2. Each block has a checksum. What is damaged, cut off or deleted is read again. No failure of the disk is an error,
//     but the first one is a warning.
//  3. Processes share a folder without locks. All of them write the same bytes to the same place.
//  4. The limit bounds the bytes and the number of files, however short the processes are. No read waits for that: old
//     segments are deleted in the background (limit.go). A full volume acts as a lower limit.
//  5. Small files never push out a segment of a large file that was used within about an hour. But where the log
//     and data files compete, the pages that were used in the last ten minutes go last.
