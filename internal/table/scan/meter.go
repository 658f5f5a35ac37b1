package scan

import (
	"context"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/run/host"
)

// A Meter sums up what the scans of one call have read, for the call's event. It travels in the context, because a
// query of a transaction may take several scans, or none. It is safe for concurrent use, and nil counts nothing.
type Meter struct {
	Files, Bytes atomic.Int64
	Shared       atomic.Bool
}

type meterKey struct{ host.Private }

// Attach returns a context whose scans add to m when they end.
func (m *Meter) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, meterKey{}, m)
}

// MeterOf returns the meter of a context, or nil.
func MeterOf(ctx context.Context) *Meter {
	m, _ := ctx.Value(meterKey{}).(*Meter)
	return m
}

// Add counts a scan.
func (m *Meter) Add(s Stats) {
	if m == nil {
		return
	}
	m.Files.Add(s.Files.Kept)
	m.Bytes.Add(s.Bytes)
	if s.Shared {
		m.Shared.Store(true)
	}
}

// Reset forgets the scans so far.
func (m *Meter) Reset() {
	if m == nil {
		return
	}
	m.Files.Store(0)
	m.Bytes.Store(0)
	m.Shared.Store(false)
}
