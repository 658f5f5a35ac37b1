package fileindex

import (
	"context"
	"fmt"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/internal/run/gather"
)

// A full generation keeps all that it has, and notes only the identities of later commits. These are its overflow.
// Selections read the overflow from the log, so their cost begins at one request, and grows with each commit.

// windowBytes is how much of the overflow a pass indexes at a time. Tests lower it.
var windowBytes int64 = 8 << 20

// readOverflow moves selections on from the last commit in memory to their own versions.
func (g *generation) readOverflow(ctx context.Context, selections []*selection) (failures, error) {
	v := g.recent.view.Load()
	first := v.held() + 1
	var last int64
	for _, s := range selections {
		last = max(last, s.version)
	}
	failed := failures{}
	w := g.newWindow(v.held())
	for c, err := range logtail.Read(ctx, first, last, g.overflowAhead(), g.commitReader(last-first+1)) {
		if err != nil {
			return nil, commitFailure(err)
		}
		gather.Progress(ctx)
		if ledger.Compare(v.overflow[c.Version-first], fingerprintOf(c)) != ledger.Same {
			return nil, fmt.Errorf("%w: %s has changed", errStale, c.Entry.Name)
		}
		w.apply(c)
		if c.Version == last || w.full() {
			w.advanceAll(ctx, selections, failed)
			w = g.newWindow(c.Version)
		}
	}
	return failed, nil
}

// overflowAhead returns how many commits of the overflow are read at once.
func (g *generation) overflowAhead() int {
	var largest int64
	for _, id := range g.recent.view.Load().overflow {
		largest = max(largest, id.Size())
	}
	return readAhead(largest)
}

// A window is some consecutive commits of the overflow.
type window struct {
	*recent
	after int64 // the version before them
}

func (g *generation) newWindow(after int64) window {
	return window{recent: newRecent(g.log, &deltalog.Parts{Version: after}, g.recent.stats), after: after}
}

// full reports whether the window must end. With more than keptVersions, it might forget a file that a selection needs.
func (w window) full() bool {
	v := w.view.Load()
	return v.bytes+v.lineBytes >= windowBytes || v.head.Version-w.after >= keptVersions
}

func (w window) advanceAll(ctx context.Context, selections []*selection, failed failures) {
	for _, s := range selections {
		if failed[s] == nil && s.version > w.after && !s.abandoned.Load() {
			failed[s] = s.advance(ctx, w.recent, w.view.Load())
			gather.Progress(ctx)
		}
	}
}
