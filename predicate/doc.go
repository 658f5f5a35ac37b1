// Package predicate is for programs that build predicates in Go, or evaluate them on single rows. If your predicates
// are SQL, pass the text to package deltaskip, conflict or vectorized instead.
//
// Call [Parse] for SQL, or build an [Expr] with [Col], [Lit], [Eq], [AllOf] and their neighbors. [Bind] resolves its
// names and types against a table, like Spark 4.3 in ANSI mode, and [Predicate.Eval] evaluates it on a row. An [Env]
// has the time zone, the clock and the table's alias. [ParseAssignments] parses the SET clause of an UPDATE.
//
// Valid SQL that can't be evaluated becomes [Opaque], and may match any row. SQL that Spark rejects is a [SyntaxError]
// or a [BindError].
package predicate

// Design notes
//
// The evaluator is slow and simple on purpose, so that all faster code can be tested against it.
//
//	SQL text ── Parse ──┐                                   ┌── Split ──► partition and data conjuncts
//	                    ├─► Expr, untyped ── Bind ──► Predicate ── Columns, Deterministic
//	Go builder ─────────┘   (Col, Lit, Eq, …)    │          └── Eval(row) ──► TRUE, FALSE, NULL or an error
//	                                             │
//	                     schema.Table: names, types     Lookup: the functions
//
// Many alternatives of one shape become a [Batch], whose constants are columns. [Statement.WithBatch] makes one from
// Arrow arrays. [BindAll] and [Gather] find them among reads that are given one by one.
//
// Spark's optimizer changes the meaning of a few forms, and Spark 4.1 computes a few differently. Binding keeps the
// plain meaning, unless [BothOptimizations] has marked a condition for a conflict check (optimizer*.go).
//
// Invariants:
//  1. Trees are immutable; binding creates a new tree. Bound trees can be shared without locks.
//  2. In a bound tree, both sides of a [Compare] and all members of an [In] have the same type. Columns, literals and
//     casts determine it. Only an [Opaque] side may have an unknown type.
//  3. Valid SQL that this engine can't evaluate becomes [Opaque], never an error. It may be TRUE, FALSE or NULL. SQL
//     that Spark rejects is an error with Spark's error class: [SyntaxError] or [BindError].
//  4. A constant that raises an error is a [BindError], as in Spark's optimizer. Inside CASE, the constant stays in the
//     tree and raises an [EvalError] only for the rows that reach it.
//  5. Binding simplifies the predicate, but the result is TRUE for exactly the same rows as the original text.
//  6. The String method of a parsed or built node returns text that parses to the same tree, except for a [Batch].
