// Package rewrite writes all rows of a table again, with new values in one column. That is how a column gets a type
// that Delta can't widen it to, and how old rows get a value in a new column. When a float becomes a double, the
// files stay, and only their bounds in the log are written again (floats.go).
//
//	files of the old definition ── read ──► column.apply ──► the gate of the new definition ──► new files
//	                                          │
//	                      exactCast, on columns ──► exactly, for doubtful rows and for arrays, maps and whole structs
//
// The tests in internal/testing/table uphold the invariants (alter_types_test.go).
//
// Invariants:
//
//  1. A value is converted only if it converts back to what it was. Any other value refuses the whole change.
//     Fields of structs correspond by name.
//  2. A file is written again once, however often the commit is attempted, unless the definition changes.
package rewrite
