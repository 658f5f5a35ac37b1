// Package hedge makes every request to a store or service end, hedges stragglers, and retries lost requests.
//
//	table, committer, readers ──► Store ──► any logstore.Store
//	                                │
//	catalogs, parts of uploads ──► Do ──► first copy ───────────────────────────────┐ the first response counts
//	                                       ├─ much slower than its kind: a hedge ───┤
//	                                       ├─ no response for seconds: a retry ─────┘
//	                                       └─ no response for 90 seconds: ErrSilent
//
// Each copy of a request runs in a goroutine of its own, because a store may ignore its context. judge.go has the
// policy, and call.go carries it out.
//
// Source: Dean and Barroso, "The Tail at Scale"; RFC 6298 for the estimate of latency.
//
// Invariants:
//  1. A call ends when its context does, or when it has made no progress for too long, whatever the store does.
//  2. After a call has returned, no copy touches the caller's buffers or calls its functions.
//  3. A write that may still take effect is never reported as failed: its error matches [logstore.ErrOutcomeUnknown].
//  4. A write that replaces or deletes a file is sent again only if the name is never used for other contents, or if
//     the caller says that it is [Harmless]. Each copy of a remote data file's PUT is conditional, so only one lands.
//  5. At most one request in twenty is a hedge. A store that is slow as a whole gets fewer.
//  6. A guarded store and its files have the optional interfaces by which callers choose what to do.
//  7. Slow is not dead. A transfer that may be moving has until its caller's deadline. Without one, it gets more time
//     while the store responds. Its hedges and retries are withdrawn unless they win soon.
//  8. A panic of the store is an error with the store's stack. For a write, invariant 3 applies.
package hedge
