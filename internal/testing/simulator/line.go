package simulator

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A paused actor must not look like a slow store, or the guard would send its request again. So the guard is below the
// place where actors pause, and time passes for it only while its own actor runs:
//
//	committer ──► stepped: pauses and faults ──► guard ──► line: stragglers and silence ──► the table's store

// stepped is a store that package hedge leaves alone.
type stepped struct{ *storetest.FaultyStore }

// Behind implements [hedge.Front].
func (stepped) Behind() logstore.Store { return nil }

// How long a request takes on a line.
const (
	usualWait     = 10 * time.Millisecond
	stragglerWait = 2 * time.Second
	silentWait    = time.Hour
)

// allCopies is more copies of a request than the guard sends.
const allCopies = 100

// A line delays the requests of one actor. Use it in a bubble of testing/synctest.
type line struct {
	mu     sync.Mutex
	delays map[string]delay // by the name of the file
}

// A delay holds up the next copies of a request.
type delay struct {
	copies int
	wait   time.Duration
}

// to returns a store at the end of the line, with a guard at its beginning.
func (l *line) to(s logstore.Store) logstore.Store {
	return hedge.Store(storetest.Faulty(s, func(c storetest.Call) storetest.Fault {
		if strings.HasPrefix(c.Name, claims.Dir) { // turns.go times these
			return nil
		}
		wait := l.next(c.Name)
		return func(ctx context.Context, do func() error) error {
			select {
			case <-time.After(wait):
				return do()
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}))
}

// next returns how long the next request for a file takes.
func (l *line) next(name string) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.delays[name]
	if d.copies == 0 {
		return usualWait
	}
	d.copies--
	l.delays[name] = d
	return d.wait
}

func (l *line) set(name string, d delay) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.delays[name] = d
}

// delayed returns the fault that delays a request for a file. It returns nil if there is no line.
func (l *line) delayed(name string, d delay) storetest.Fault {
	if l == nil {
		return nil
	}
	return func(_ context.Context, do func() error) error {
		l.set(name, d)
		defer l.set(name, delay{})
		return do()
	}
}
