package claims

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/internal/commit/pacing"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/run/retry"
)

// await waits until no claim comes before a name, ctx ends, or the budget is spent. It calls waited after each wait.
func (l *Line) await(ctx context.Context, rank string, b *retry.Budget, waited func()) {
	var wait *holdup.Wait
	defer func() { wait.End() }()
	for ctx.Err() == nil && !b.Spent() {
		l.mu.Lock()
		known := l.before(rank, true)
		l.mu.Unlock()
		step := known.Next(l.writer.Trip(), l.clock.Now())
		if step.Act != pacing.Wait {
			return
		}
		wait = wait.Then(ctx, l.CauseOf(step))
		if l.clock.Sleep(ctx, step.Sleep) == nil {
			l.Poll(ctx)
		}
		if step.InLine {
			waited()
		}
	}
}

// CauseOf returns the cause of a wait for claims. A wait that only polls for them has none.
func (l *Line) CauseOf(step pacing.Step) holdup.Cause {
	if !step.InLine {
		return holdup.Cause{}
	}
	return l.firstCause()
}

// firstCause describes the first claim that the writer knows. If any claim holds the writer, that one does.
func (l *Line) firstCause() holdup.Cause {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := afterAll
	for _, s := range l.others {
		if !s.expired {
			first = min(first, s.Name)
		}
	}
	for _, c := range l.own {
		first = min(first, c.name)
	}
	if first == afterAll {
		return holdup.Cause{}
	}
	return l.describe(first)
}

// describe says what the name of a claim tells. Its end isn't known in advance.
func (l *Line) describe(name string) holdup.Cause {
	holder := "another writer"
	if strings.Contains(name, l.id) {
		holder = "this process"
	}
	origin := fmt.Sprintf("by %s, since %s", holder, timeOf(name).UTC().Format(time.RFC3339))
	if strings.HasPrefix(name, pausePrefix) {
		return holdup.Cause{Kind: holdup.Pause, Text: "the end of a pause (" + origin + ")"}
	}
	return holdup.Cause{Kind: holdup.Claim, Text: "the end of a claim (" + origin + ", for work that kept losing)"}
}

// Begin implements [retry.Turns] for a change of rows. If the writer has just polled for claims, it waits for those
// that it found. Otherwise it goes on, so that a turn has a few commits. It also yields to its own process.
func (l *Line) Begin(ctx context.Context, b *retry.Budget) retry.Turn {
	if l == nil {
		return nil
	}
	if l.yields.Load() {
		l.Yield(ctx, b)
	}
	l.yieldToOwn(ctx, b)
	l.yields.CompareAndSwap(true, ctx.Err() != nil)
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.newClaim(rowsPrefix, claimLease)
}

// Yield waits for the claims of others that the last poll has found, and reports whether there were any.
func (l *Line) Yield(ctx context.Context, b *retry.Budget) bool {
	last := l.lastOfOthers(ctx, 0)
	if last != "" {
		l.await(ctx, last+"\x00", b, func() {})
	}
	return last != ""
}

// IsClaimed reports whether Yield would wait for a claim that the writer has known for at least some time.
func (l *Line) IsClaimed(ctx context.Context, age time.Duration) bool {
	return l.lastOfOthers(ctx, age) != ""
}

func (l *Line) lastOfOthers(ctx context.Context, age time.Duration) (name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.others {
		// The commit waits for claims on the log. It has its files by then, and follows the log meanwhile.
		holds := !s.expired && claimIn(ctx, l) == nil && !strings.HasPrefix(s.Name, logPrefix)
		if holds && l.clock.Now().Sub(s.first).Abs() >= age {
			name = s.Name
		}
	}
	return name
}

// yieldToOwn waits for the first claim on rows of this process. While that claim is in line, so is the whole process:
// it polls so often that Committing never does. After that, a change waits only for the claim's window, because the
// claim may be losing to another engine, or its work may be waiting for this very change.
func (l *Line) yieldToOwn(ctx context.Context, b *retry.Budget) {
	first := l.firstOnRows()
	if first == nil || claimIn(ctx, l) != nil {
		return
	}
	l.await(ctx, first.name, b, func() {})
	left, withdrawn := first.enterWindow()
	if b.Running() {
		left = min(left, b.Left())
	}
	defer holdup.For(ctx, l.firstCause()).End()
	select {
	case <-withdrawn:
	case <-time.After(left):
	case <-ctx.Done():
	}
}

// firstOnRows returns the first of the raised claims on rows of this process, or nil.
func (l *Line) firstOnRows() (first *Claim) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.own {
		if c.tenure.OnRows && (first == nil || c.name < first.name) {
			first = c
		}
	}
	return first
}

// Admit waits while this process has an exclusive claim that comes before the one in ctx. Commits wait here before they
// are queued, because the claim's own commit needs the same queue.
func (l *Line) Admit(ctx context.Context) error {
	var wait *holdup.Wait
	defer func() { wait.End() }()
	for {
		l.mu.Lock()
		rank := afterLog
		if c := claimIn(ctx, l); slices.Contains(l.own, c) {
			rank = c.name
		}
		held := slices.ContainsFunc(l.own, func(c *Claim) bool { return c.exclusive && c.name < rank })
		ended := l.ended
		l.mu.Unlock()
		if !held {
			return nil
		}
		wait = wait.Then(ctx, l.firstCause())
		select {
		case <-ended:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
