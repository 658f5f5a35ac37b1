// Package valuetext parses the texts of values in statistics and partition values. The parsers accept the few forms
// that writers use, and reject everything else: rejecting a value costs a retry, misreading it loses data.
//
// The reader of statistics and the writer of checkpoints both use it, so a typed column says what its text says.
package valuetext
