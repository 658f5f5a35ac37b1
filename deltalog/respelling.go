package deltalog

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file looks for checkpoints of delta-rs before 1.0, which spell the paths of existing files differently. Only
// callers with such a path get here.

// Respelling is [ledger.Ledger.Respelling], after a poll for new checkpoints if one is due.
func (l *Log) Respelling(ctx context.Context, known ledger.Checkpoint) (ledger.Checkpoint, error) {
	if l.state.Ledger.HintDue() {
		if err := l.pollCheckpoints(ctx); err != nil {
			return ledger.NoCheckpoint, err
		}
	}
	return l.state.Ledger.Respelling(ctx, known, l.keepsPaths)
}

func (l *Log) pollCheckpoints(ctx context.Context) error {
	began := time.Now()
	known := l.state.Ledger.Basis().Checkpoint.Version
	h, err := l.readHint(ctx)
	unclear := err != nil && !errors.Is(err, logstore.ErrNotFound)
	if unclear || err == nil && h.version > known {
		if _, err := l.list(ctx, max(h.version, known)); err != nil {
			return err
		}
	}
	l.state.Ledger.Hinted(began)
	return nil
}

// keepsPaths reports whether all checkpoints of a search are proven to be by other writers. The first one counts, too:
// a later writer may not have read it, and so may bring the earlier spellings back.
func (l *Log) keepsPaths(ctx context.Context, s ledger.Search) (bool, error) {
	first := max(s.From.Version, 0)
	ls, err := l.listBetween(ctx, first, s.To.Version)
	if err != nil {
		return false, err
	}
	// A checkpoint that is gone may have passed its paths on. Clean-ups delete the oldest versions first.
	complete := slices.ContainsFunc(ls.checkpoints, func(c checkpointSet) bool { return c.id().MayBeCopyOf(s.From) })
	if !complete && (s.FromCleared || !s.From.IsListed()) {
		complete = len(between(ls.commits, first, first)) > 0
	}
	if !complete {
		return false, nil
	}
	unread := slices.DeleteFunc(ls.checkpoints, func(c checkpointSet) bool { return s.FromCleared && c.id() == s.From })
	for respells, err := range ordered.Map(ctx, commitsAhead, ordered.Items(unread), l.isByOldDeltaRS, nil) {
		if respells || err != nil { // an unreadable footer proves nothing, and must not fail the caller
			return false, ctx.Err()
		}
	}
	return true, nil
}

func (c checkpointSet) id() ledger.Checkpoint { return ledger.CheckpointOf(c.version, c.entries[0]) }

// footerBytes is enough for the footers of most checkpoints.
const footerBytes = 16 << 10

// isByOldDeltaRS reads the footer of a checkpoint's first file. That writer knows no checkpoints in JSON.
func (l *Log) isByOldDeltaRS(ctx context.Context, c checkpointSet) (bool, error) {
	if !strings.HasSuffix(c.names[0], ".parquet") {
		return false, nil
	}
	f, tail, err := logstore.OpenTail(ctx, l.store, c.names[0], footerBytes)
	if err != nil {
		return false, err
	}
	defer f.Close() // only read: nothing is lost when closing fails
	r := ahead.NewPartial(f)
	r.Keep(f.Size()-int64(len(tail)), tail)
	footer, err := leaf.Open(r, f.Size(), leaf.Limits{})
	if err != nil || !footer.IsOldDeltaRSCheckpoint() {
		return false, err
	}
	l.state.Ledger.SeeRespeller(c.version)
	return true, nil
}
