package conflict

import "github.com/deltaskip/deltaskip/internal/run/host"

// Recovered returns a [*PanicError] for a result of recover, or nil if that is nil.
//
// Deprecated: Make a [PanicError] from the value and [runtime/debug.Stack].
func Recovered(v any) error { return host.Recovered(v) }
