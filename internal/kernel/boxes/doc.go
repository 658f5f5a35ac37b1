// Package boxes finds the rows of a batch of values that a file may match.
//
// The predicate `p = ? AND id >= ? AND id <= ?` has three terms, and each term has a [Column] of values. So each row is
// a box, and so are the bounds of a file. A column stores its distinct values in ascending order, and a row as the
// position of its value there: its code. The values that pass a term for a file are then a [Range] of codes. A row may
// match if all its codes are within their ranges.
//
//	term         values        codes of rows 0 1 2     file: p = 7, id in [35, 60]
//	p = ?        3 7                         1 0 1     codes 1 … 1
//	id >= ?      10 30 50                    0 1 2     codes 0 … 2
//	id <= ?      19 39 59                    0 1 2     codes 1 … 2                   row 2 may match
//
// Only finding the ranges depends on the type. Values are int64 or strings; callers map other types to these in a way
// that keeps their order. The package knows nothing about SQL or statistics. Columns and indexes are safe for
// concurrent use.
package boxes
