package conflict

// Recovered returns a [*PanicError] for a result of recover, or nil if that is nil.
//
// Deprecated: Make a [PanicError] from the value and [runtime/debug.Stack].
func Recovered(v any) error { return recovered(v) }
