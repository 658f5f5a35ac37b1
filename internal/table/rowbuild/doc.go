// Package rowbuild turns values into the columns of record batches. Package records gives it JSON lines, texts and the
// fields of structs. The command's CSV parser gives it the fields of a column.
//
//	JSON line ── AddLine ─────────────┐
//	texts ────── AddTexts ────────────┤
//	CSV ──────── Writer.Put, PutPlain ├──► one Column for each field ── Flush ──► record batch
//	Go value ─── Column.Append… ──────┘
//
// The invariants of package records hold here. Most of their tests are there too.
//
// Invariants:
//
//  1. A value is converted exactly or refused. The shortcuts in plain.go agree with the general code.
//  2. A row that is refused leaves no trace.
package rowbuild
