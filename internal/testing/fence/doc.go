// Package fence puts test data beside memory pages that fault.
//
// Assembly has no bounds checks, and the race detector doesn't see it. On the heap, a routine that reads or writes a
// few bytes too many nearly always gets away with it. Beside a fence, the test crashes, and the stack trace names the
// routine.
//
// Each package with assembly has a file fenced_test.go, which runs every routine in this way and compares the result
// with that of Go code. A test of this package fails if that file doesn't name a routine. Fences need Unix.
package fence
