// Package lanes evaluates expressions on columns, for 64 files or rows at once.
//
// A value is a pair of bounds, with flags for NULL and NaN. A row is a file whose bounds are the same vector, so it is
// computed once. Package vectorized compiles conditions on files with a [Builder], and runs them by [Evaluator.Files].
// All other callers have rows, and use an [Expression].
//
//	columns ── load.go ──► bounds ──► compare.go, in.go, logic.go ──► Truth, or values for a builder (store.go)
//	                         ▲  │
//	                         │  └──► function.go ── ranges of files ──► ranges.go: at the bounds, or unknown
//	                         │             │ single values                 │
//	                         │             ▼                               ▼
//	                         └────── kernel*.go ── declined lanes ──► loop.go ── errors ──► doubt ──► the caller
//
// There are three tiers, and each leaves what is unusual to the next:
//
//   - A kernel computes one function on plain numbers or strings. It declines what it doesn't know, such as an
//     overflow, a zero divisor or an odd spelling of a date.
//   - The loop computes the same function in the declined lanes, by package predicate. So a function needs no kernel,
//     and the rest of the expression stays on columns.
//   - A lane is doubtful if that fails, too, or if a value is NaN or infinite. The caller then asks the scalar
//     evaluator about the whole expression. So only that evaluator has Spark's rules for errors.
//
// Decimals take 64 bits while their values fit, and otherwise 128 (wide.go). The operations that nearly all expressions
// use have twins in assembly (primitive.go).
//
// Arrow's package compute doesn't fit. It lacks remainders, CASE and most functions of strings, one bad row fails the
// whole batch, and its NaN, overflow and rounding differ from Spark's.
//
// Invariants:
//
//  1. In a row that isn't doubtful, [predicate.Eval] succeeds, and has the same result. A doubt survives a NULL
//     operand, but not a branch that isn't taken.
//  2. For a file that isn't doubtful, the scalar evaluator of package vectorized has the same possible results.
//  3. Usual values aren't doubtful.
//  4. If all lanes are doubtful, this package adds little to the time of the scalar evaluator.
//  5. Kernels allocate only memory that later evaluations reuse, and an evaluator holds a few megabytes of strings
//     at most.
package lanes
