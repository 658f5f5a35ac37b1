// Package catalyst reads predicates as Spark prints them in a table's history, in plans and in errors:
// "(id#1503L = 2)", "site#40 IN (New York,Berlin)". Such a text may have several meanings, because constants have
// neither quotes nor types, times have no zone, and long lists are cut. [Cover] counts all meanings, and [Exact]
// refuses a text that has more than one.
//
//	text ── syntax.go ──► tree without types ── condition.go, value.go ──► SQL
//	                        │                     │
//	                      join.go               constant.go: what a bare text may stand for
//
// Invariants:
//  1. The result of Cover is TRUE for each row for which some meaning is TRUE. A part that can't be read may have any
//     result.
//  2. A string may contain anything, and may look like a column. The one assumption is that strings don't forge a part
//     of the predicate around a column's id, as the value "a) OR (id#12 = 3" could. Without it, almost no text would
//     have one meaning.
//  3. Time and memory are linear in the length of the text.
package catalyst
