package base

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/schollz/progressbar/v3"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/table/change"
)

// Progress returns a bar over total units that appears on stderr once work has lasted a second, and only on a terminal.
// total -1 shows a spinner. Call Finish at the end.
func (a *App) Progress(total int64, what string) *progressbar.ProgressBar {
	return progressbar.NewOptions64(total,
		progressbar.OptionSetWriter(&late{a.rawErr, time.Now().Add(time.Second)}),
		progressbar.OptionSetVisibility(IsTerminal(a.rawErr)),
		progressbar.OptionSetDescription(what),
		progressbar.OptionShowCount(),
		progressbar.OptionThrottle(time.Second),
		progressbar.OptionClearOnFinish(),
	)
}

// showCount shows a counter as [App.Progress] does, until end is called.
func (a *App) showCount(what string, count *atomic.Int64) (end func()) {
	bar := a.Progress(-1, what)
	done := make(chan struct{})
	var showing sync.WaitGroup
	showing.Go(func() {
		for {
			select {
			case <-done:
				_ = bar.Finish() // it fails only if the terminal does
				return
			case <-time.After(time.Second):
				_ = bar.Set64(count.Load())
			}
		}
	})
	return func() {
		close(done)
		showing.Wait()
	}
}

// late is a writer that drops what comes too early, so that quick work shows no bar.
type late struct {
	io.Writer
	from time.Time
}

func (l *late) Write(p []byte) (int, error) {
	if time.Now().Before(l.from) {
		return len(p), nil
	}
	return l.Writer.Write(p)
}

// Steps shows the progress of work that has several steps: one bar after the other, as [App.Progress] makes them.
type Steps struct {
	App *App                     // nil shows nothing
	bar *progressbar.ProgressBar // of the current step; nil before the first

	attempt int // of the change whose files the bar shows; 0 if it shows something else
}

// Begin ends the current step and begins the next one.
func (s *Steps) Begin(what string, total int64) {
	s.End()
	if s.App != nil {
		s.bar = s.App.Progress(total, what)
	}
}

// Pass begins a step that scans files; -1 if their number is unknown.
func (s *Steps) Pass(files int64) { s.Begin("files", files) }

// Named begins a step as [history.Options] reports it.
func (s *Steps) Named(what string, total int) { s.Begin(what, int64(total)) }

// Files shows the progress of a change.
func (s *Steps) Files(p change.Progress) {
	if p.Attempt != s.attempt {
		s.Begin("files", int64(p.Files))
		s.attempt = p.Attempt
	}
	if s.bar == nil {
		return
	}
	if p.PairsCompared > 0 {
		s.bar.Describe(fmt.Sprintf("%d million pairs compared, files", p.PairsCompared/1e6))
	}
	_ = s.bar.Set(p.FilesDone) // as in Add
}

func (s *Steps) One() { s.Add(1) }

func (s *Steps) Add(n int) {
	if s.bar != nil {
		_ = s.bar.Add(n) // it fails only if the terminal does, or beyond the total: no reason to stop the work
	}
}

// Observe counts the commits that a transaction is checked against.
func (s *Steps) Observe(_ context.Context, event conflict.Event) {
	if _, ok := event.(conflict.Judged); ok {
		s.Add(1)
	}
}

// End removes the bar. It can be called again.
func (s *Steps) End() {
	s.attempt = 0
	if s.bar != nil {
		_ = s.bar.Finish() // as in add
		s.bar = nil
	}
}

// commitNotices says once why a command doesn't commit, and notes whether it may have.
type commitNotices struct {
	app    *App
	paused sync.Once
}

func (n *commitNotices) Observe(_ context.Context, event conflict.Event) {
	switch e := event.(type) {
	case conflict.Waited:
		if e.Paused {
			n.paused.Do(func() {
				fmt.Fprintln(n.app.Stderr, "Waiting, because the table is paused by deltaskip pause.")
			})
		}
	case conflict.Finished:
		if e.Err == nil || errors.Is(e.Err, conflict.ErrOutcomeUnknown) {
			n.app.mayHaveCommitted.Store(true)
		}
	}
}
