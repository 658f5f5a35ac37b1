package simulator

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// turns are the claims and pauses of a run. Some of their holders die: their files stay, and are never renewed. In a
// run without turns, the pointer is nil, and the store refuses all claims.
type turns struct {
	run   *run
	pause *pause // the one that is being made or held; nil if there is none

	mu    sync.Mutex // guards files, and the counts in the report
	files map[string]claimFile
}

type claimFile struct {
	holder *actor
	stays  bool
}

// A pause is announced by the commit of an ordinary transaction.
type pause struct {
	version int64     // of that commit; 0 before it
	lapses  time.Time // no writer may take its holder for dead before this time
}

const (
	commitTime = 700 * time.Millisecond // so a writer that loses three races is overdue
	pauseSteps = 20                     // for which the holder of a pause lets others run
	farSteps   = 10                     // that every second writer needs for a commit, so that it keeps losing
	diesOnceIn = 3
	// Committers list the claims in other goroutines. A listing takes pollTime of the bubble, so it happens when the
	// actor has paused, and is over before the next one runs.
	pollTime = time.Microsecond
)

// settle lets listings end.
func (t *turns) settle() {
	if t != nil {
		time.Sleep(2 * pollTime)
	}
}

// letBegin lets a listing begin that the actor has just started, before the actor's own request.
func (t *turns) letBegin() {
	if t != nil {
		time.Sleep(time.Nanosecond)
	}
}

// request returns the fault for a request about claims.
func (t *turns) request(a *actor, c storetest.Call) storetest.Fault {
	if t == nil {
		return storetest.Fail(errDown)
	}
	if c.Op == storetest.List {
		time.Sleep(pollTime)
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	file, known := t.files[c.Name]
	switch {
	case c.Op == storetest.Put && !known:
		t.run.report.Claims++
		t.files[c.Name] = claimFile{holder: a, stays: a.d.once(diesOnceIn)}
	case c.Op == storetest.Put: // renewals come by the machine's clock, which the seed doesn't decide
		return storetest.Fail(errDown)
	case file.holder == a && file.stays:
		t.run.report.Deaths++
		delete(t.files, c.Name)
		return storetest.Fail(errDown)
	}
	return nil
}

// beforeCommit checks that no writer passes a pause whose announcement is among its winners, and lets time pass.
func (t *turns) beforeCommit(a *actor, name string) {
	if t == nil {
		return
	}
	p := t.pause
	if p != nil && a.read < p.version && name > deltalog.CommitName(p.version) && a.Now().Before(p.lapses) {
		t.run.wrong = fmt.Errorf("%s writes %s during the pause of version %d", a.name, name, p.version)
	}
	a.stage.passed.Add(int64(commitTime))
	for range a.number % 2 * farSteps {
		a.pause()
	}
}

// mayPause lets some transactions announce a pause. It returns the context for the commit. end holds the pause for a
// while after that commit.
func (t *turns) mayPause(
	ctx context.Context, a *actor, w *work, d dice,
) (_ context.Context, end func(conflict.Committed, error)) {
	if t == nil || t.pause != nil || !d.once(8) {
		return ctx, func(conflict.Committed, error) {}
	}
	t.pause = &pause{lapses: a.Now().Add(claims.PauseLease)}
	t.run.report.Pauses++
	ctx, claim := a.claims.Pause(ctx)
	raised := claim.Raise(ctx)
	w.txn.CommitInfo.Set(claims.AnnouncementKey, claims.Announcement(ctx).Get(claims.AnnouncementKey))
	return ctx, func(done conflict.Committed, err error) {
		if raised == nil && err == nil {
			t.pause.version = done.Version
			for range pauseSteps {
				a.pause()
			}
		}
		t.pause = nil
		claim.End()
	}
}

// Observe implements [conflict.Observer].
func (t *turns) Observe(_ context.Context, e conflict.Event) {
	if waited, ok := e.(conflict.Waited); ok && waited.Paused {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.run.report.Held++
	}
}
