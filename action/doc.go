// Package action is for programs that make or inspect the commits of a Delta table. It has the actions of the Delta
// protocol as Go types, such as [Add], [Remove] and [Metadata].
//
// Call [All] for the actions of a commit file, or [Parse] for one line. [Append] writes a line. Unknown fields and
// actions are written back as they were read.
package action

// Design notes
//
//	one text of a commit file           Parse          *Add, *Remove, *Metadata, *Protocol, *Txn, *CommitInfo,
//	{"add":{"path":"a","size":1,…}}  ── ─────► ──────  *DomainMetadata, *CDC, *Sidecar, *CheckpointMetadata,
//	                                 ◄─ Append ◄─────  *Unknown
//
// Source: Delta protocol, "Actions".
//
// Invariants:
//  1. Parse followed by Append loses nothing. Unknown fields and actions are written back as they were read, and
//     numbers are never converted to floats. Only these things change: white space, the order of known fields and of
//     map keys, and explicit nulls, which become absent fields.
//  2. Append is deterministic: equal actions give equal bytes, on one line.
//  3. A known field of the wrong type is a [CorruptError]. The only exception is statistics that are not a string: they
//     count as missing, like all doubtful statistics.
//  4. Bytes from a table never cause a panic, and never allocate more than a small multiple of their length.
//
// Packages jsonscan and jsonindex of internal/value read the JSON. General JSON libraries are unsuitable: they match
// names in any letter case, replace invalid UTF-8 and drop unknown fields.
