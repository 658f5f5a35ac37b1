// Package rowtext turns the values of Arrow arrays into text. It is the inverse of package rowbuild. Package records
// makes JSON lines and texts of them, and the command makes CSV and tables.
//
//	record batch ── PlainRows ──► Printer.Value ──► a Format for JSON
//	array ───────── NewColumn ────────────────────► a Format for bare text, with JSON for nested values
//
// A [Format] is made once for a column. That decides all that the values have in common: their type, whether some are
// NULL, and which strings need escapes. Callers then append each value straight to their output.
//
// The invariants of package records hold here. Most of their tests are there too.
//
// Invariants:
//
//  1. A format allocates nothing for a value, except for variants, decimals of 256 bits, and years beyond 0 to 9999.
package rowtext
