// Package overlay keeps the changes of small transactions in memory, on top of one version of a table. It reads no
// file. Package change fetches the stored rows, and commits the net effect.
//
//	stored rows of a Selector ──► Overlay of the bundle ──► Overlay of one transaction ──► the rows that it sees
//	        (Cache)                   View                       View
//
// An [Edit] removes all rows of a [Selector], and adds new ones. It has the values of both. So whether an edit matters
// to a read is decided by rows, in memory: [Overlay.Touches].
//
// All arrays of this package are copies in the memory of the Go runtime, and are never released. A [Room] limits them.
//
// Invariants:
//
//  1. View returns exactly the rows that a table would have after the edits, or an error.
//  2. If Touches returns false, the edits change nothing of what the selection chooses. Any doubt is "true".
package overlay
