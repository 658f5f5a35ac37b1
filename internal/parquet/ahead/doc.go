// Package ahead prefetches ranges of remote files.
//
//	plan: the ranges that a task reads ── Window.Fetch ──► Buffer ── ReadAt, View ──► decoder
//	                                          │
//	                          requests of up to 2 MiB, many at once, bounded in bytes
//
// An object store answers a request after 20 to 100 ms, and then sends about 100 MB per second and connection. So
// readers say early what they will need, ranges that lie close share a request, and long ranges are split.
//
// A request needs no memory while it waits for the store. So a window requests several times its size, if the file
// supports that. A response that arrives early stays in its connection until the decoder has released an earlier
// buffer.
//
// Local files need none of this: the system's page cache is faster than any copy of it.
//
// Invariants:
//
//  1. A Buffer returns the same bytes as the file. Ranges that weren't planned are read from the file.
//  2. The memory of a Window never exceeds its size, except for one buffer that is larger. A [Stream] has its lead and
//     two requests besides, or the blocks of a longer read. [Blocks] that outlive their buffer come on top. The pool
//     rounds the memory of each request up by less than a quarter.
//  3. Buffers get memory in the order in which they are fetched. So the oldest one never waits for a later one.
//  4. After Window.Close, no request is under way.
//  5. A buffer requests no wanted byte that its caller has among its [Blocks].
package ahead
