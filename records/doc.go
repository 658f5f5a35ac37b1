// Package records is for programs whose rows are Go structs, JSON lines or texts. It converts them to and from Arrow
// record batches. Call [Batch] for a slice of structs, or [ReadJSON] for JSON lines. [Structs] and [WriteJSON] convert
// the batches of a scan.
//
// A value is converted exactly or rejected. docs/features.md lists the forms of each type.
package records

// Design notes
//
//	[]T ─────────── Batch, Batches ──────┐                     ┌── Structs ────► T
//	JSON lines ──── ReadJSON, JSONBuilder ├──► record batches ──┼── WriteJSON ──► JSON lines
//	texts ───────── JSONBuilder ─────────┘                     └── Texts ──────► texts
//
// Invariants:
//
//  1. A value is converted exactly or refused. A fraction in a float column is the nearest float. An inferred
//     type converts nothing: it takes only values that it gives back as they were.
//  2. A line that is refused leaves no trace: no value, no column and no change of a type.
//  3. Rows that were written read back equal. A variant keeps what JSON can express.
//  4. The type of a column never changes after a batch has had it, except that structs gain fields.
//  5. No input causes a panic. Memory is bounded by the limits of a line and of a batch.
