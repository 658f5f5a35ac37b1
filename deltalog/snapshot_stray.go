package deltalog

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file finds the files of a snapshot that a remove has missed: see package strays.

var errStrayRemove = errors.New("only the checkpoint shows whether the table still has that file")

// checkStrayRemoves returns an error if the snapshot's commits can't replace the checkpoint of a version. That is so if
// one of them removes the path of a live file without naming its deletion vector: see [Log.continued]. A replay would
// bring that file back, and double its rows.
func (s *Snapshot) checkStrayRemoves(ctx context.Context, version int64) error {
	covered := len(between(s.segment.commits, 0, version))
	if !slices.ContainsFunc(s.replay.removes[:covered], lineSet.any) || !s.mayHaveVectors() {
		return nil
	}
	pinned := *s
	pinned.pinned = true // the caller is choosing the checkpoint
	var stray error
	err := pinned.eachFile(ctx, func(path, vector []byte) {
		if len(vector) == 0 || stray != nil {
			return
		}
		if commit, found := s.bareRemover(path, path, vector); found && int(commit) < covered {
			stray = fmt.Errorf("version %d removes %s without naming its deletion vector, so %w",
				s.segment.commits[commit].Version, path, errStrayRemove)
		}
	})
	return cmp.Or(stray, err)
}

// StrayView returns the removes after the checkpoint that may have missed a file.
func (s *Snapshot) StrayView() strays.View {
	if s.replay == nil { // a caller has filled in the snapshot
		return strays.View{}
	}
	return s.replay.strays.View(strays.Range{First: s.segment.checkpoint.version + 1, Last: s.Version})
}

// Remover returns the version of a remove that has missed a file of the snapshot, so that the next checkpoint may lack
// the file. It makes no request.
func (s *Snapshot) Remover(path, vector []byte) (version int64, found bool) {
	view := s.StrayView()
	if view.IsEmpty() && bytes.IndexByte(path, '%') < 0 { // nearly all files
		return 0, false
	}
	file := strays.FileOf(path, vector)
	if version, found := view.Remover(file); found || file.IsBare() || view.IsComplete() {
		return version, found
	}
	// Nothing had shown the replay that the checkpoint has escapes: see [strays.Recent.WantPlain].
	commit, found := s.bareRemover(logpath.AppendCanonical(nil, path), path, vector)
	if !found || s.replay.writers[commit].isExact {
		return 0, false
	}
	return s.segment.commits[commit].Version, true
}

// bareRemover returns the commit that has removed a spelling without a deletion vector, after the add of a file.
func (s *Snapshot) bareRemover(spelling, path, vector []byte) (commit int32, found bool) {
	removed, found := s.replay.last.get(filehash.KeyOf(spelling, nil))
	if !found || !s.replay.removes[removed.commit].has(removed.line) {
		return 0, false
	}
	added, inCommit := s.replay.last.get(filehash.KeyOf(path, vector))
	return removed.commit, !inCommit || added.commit < removed.commit
}

// eachFile calls visit with each file, at least once, and from one goroutine at a time. It reads only the paths and the
// deletion vectors of the checkpoint.
func (s *Snapshot) eachFile(ctx context.Context, visit func(path, vector []byte)) error {
	var mu sync.Mutex
	return s.WithFallback(ctx, func(s *Snapshot) error {
		visited := *s
		visited.skip = func(path, vector []byte) bool {
			mu.Lock()
			defer mu.Unlock()
			visit(path, vector)
			return true
		}
		return visited.eachAdd(ctx, func(*action.Add) {})
	})
}

// LookUpStrays returns those wanted data files that the snapshot has. Each has the version of the remove that has
// missed it, or else -1. From then on, the log's users need no lookup for any other remove up to the snapshot.
func (s *Snapshot) LookUpStrays(ctx context.Context, wanted map[uint64]bool) (map[uint64]int64, error) {
	view := s.StrayView()
	removers := map[uint64]int64{}
	var missed []uint64
	err := s.eachFile(ctx, func(path, vector []byte) {
		data := filehash.DataFile(path)
		version, isMissed := s.Remover(path, vector)
		if isMissed {
			missed = append(missed, data)
		}
		if _, known := removers[data]; wanted[data] && !known { // a table may have the data file twice
			removers[data] = -1
		}
		if wanted[data] && isMissed {
			removers[data] = version
		}
	})
	if err == nil && view.IsComplete() {
		s.log.state.Strays.Settle(view, missed)
	}
	return removers, err
}

// CheckKept looks for a file that a checkpoint of the snapshot would keep, although Trino has removed it, and would
// drop it in its own checkpoint. Readers prefer the later checkpoint, so its rows would be back for good, or doubled.
//
// If there is such a file, kept describes it. Trino writes a checkpoint right after an OPTIMIZE, so while that may
// still come, CheckKept also fails. It makes no request unless files have deletion vectors, and an unknown writer
// has removed a file since the last checkpoint.
func (s *Snapshot) CheckKept(ctx context.Context, now time.Time) (kept string, _ error) {
	awaited := map[int64]bool{} // by the versions with such removes: whether their checkpoints may still come
	for i, w := range s.replay.writers {
		if !w.isExact && s.replay.removes[i].any() {
			c := s.segment.commits[i]
			isRecent := now.Sub(c.Entry.ModTime).Abs() <= ledger.WatchedFor // the clocks may differ
			awaited[c.Version] = w.optimizes && isRecent
		}
	}
	if len(awaited) == 0 || !s.mayHaveVectors() {
		return "", nil
	}
	view := s.StrayView()
	var refusal error
	err := s.eachFile(ctx, func(path, vector []byte) {
		if len(vector) == 0 || refusal != nil {
			return
		}
		version, isMissed := s.Remover(path, vector)
		// Trino's checkpoint keeps a file whose remove has another spelling.
		_, isRespelled := view.Remover(strays.FileOf(path, nil))
		if !isMissed || isRespelled {
			return
		}
		kept = fmt.Sprintf("version %d removes %s without naming its deletion vector", version, path)
		if awaited[version] {
			refusal = fmt.Errorf("%s, as Trino's OPTIMIZE does. Its writer has %.0f minutes to drop the file in a "+
				"checkpoint, because one with the file would double its rows: %w",
				kept, ledger.WatchedFor.Minutes(), logstore.ErrNotWritten)
		}
	})
	return kept, cmp.Or(err, refusal)
}

// mayHaveVectors reports whether a file of the snapshot may have a deletion vector. It makes no request.
func (s *Snapshot) mayHaveVectors() bool {
	return s.replay.hasVectors || s.checkpoint != nil && s.checkpoint.Checkpoint.MayHaveVectors()
}
