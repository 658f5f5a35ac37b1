package conflict

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/cleanup"
	"github.com/deltaskip/deltaskip/internal/base/errtext"
	"github.com/deltaskip/deltaskip/internal/base/sink"
)

// writeVectors writes the vectors that a commit is about to name, except for those that an earlier attempt wrote.
func (u *unit) writeVectors(ctx context.Context, files []deletionvector.PackedFile) error {
	for _, f := range files {
		if u.vectorsStored[f.Path] {
			continue
		}
		u.vectorsStored[f.Path] = false // a write that fails may still leave a file to delete
		if err := sink.Put(ctx, u.c.checker.source().Table, f.Path, f.Data); err != nil {
			return errtext.Errorf("conflict: writing deletion vectors to %s: %w", f.Path, err)
		}
		u.vectorsStored[f.Path] = true
	}
	return nil
}

// deleteUnusedVectors tries to delete the vectors that this unit wrote and no commit names: those of attempts that are
// known to have had no effect. If a write may still take effect, the files that it names stay.
func (u *unit) deleteUnusedVectors(ctx context.Context) {
	unused := slices.DeleteFunc(slices.Collect(maps.Keys(u.vectorsStored)), func(path string) bool {
		named := func(f deletionvector.PackedFile) bool { return f.Path == path }
		return u.state != idle && slices.ContainsFunc(u.vectorsNamed, named)
	})
	if len(unused) == 0 {
		return
	}
	store := u.c.checker.source().Table
	cleanup.Run(ctx, func(ctx context.Context) {
		// A file that stays does no harm: nothing refers to it, and VACUUM deletes it.
		eachAtOnce(unused, func(path string) { _ = store.Delete(ctx, path) })
	})
}

// prefetchVectors reads the deletion vectors that checks by rows will need for some winners, all at once. The checks go
// through the winners one by one. With a round trip for each, they would be slower than a busy log grows. Prefetching
// needs a cache in Options.DataFiles.
func (c *Checker) prefetchVectors(ctx context.Context, t *candidate, winners []*deltalog.Commit) {
	if o := c.checks(t.txn).o; o.DataFiles == nil || t.blind || !o.RowLevel && !o.RemovedRows && !o.Compaction {
		return
	}
	byFile := map[string]*action.DeletionVector{} // one file of vectors often serves many data files
	want := func(path string, d *action.DeletionVector) bool {
		file := dataFileOf(path)
		concerned := t.read.removes.get(file) != nil || t.read.files[file] != nil
		if concerned && d != nil && len(byFile) < maxPrefetched {
			byFile[d.PathOrInlineDV] = d
		}
		return concerned
	}
	for _, w := range winners {
		concerned := false
		for _, r := range w.Removes {
			concerned = w.Version >= t.next && want(r.Path, r.DeletionVector) || concerned
		}
		for i := 0; concerned && i < w.NumAdds(); i++ {
			if a, err := w.Add(i); err == nil {
				want(a.Path, a.DeletionVector)
			}
		}
	}
	eachAtOnce(slices.Collect(maps.Values(byFile)), func(d *action.DeletionVector) {
		_, _ = c.source().Vector(ctx, d, -1) // an error occurs again in the check
	})
}

// prefetchWritten begins to read the deletion vectors that an offer has written, and with rows also its small data
// files. The members of a version are checked against each other one by one, and would take a round trip each. Errors
// occur again in these checks.
func (c *Checker) prefetchWritten(ctx context.Context, t *candidate, rows bool) (wait func()) {
	o := c.checks(t.txn).o
	if o.DataFiles == nil || t.blind {
		return func() {}
	}
	byFile := map[string]*action.Add{}
	room := int64(maxPrefetchedBytes)
	for path, a := range t.read.adds.all {
		switch {
		case len(byFile) == maxPrefetched:
		case a.DeletionVector != nil:
			if o.RowLevel && t.vectors[path] == nil { // otherwise it isn't needed, or is in memory
				byFile[a.DeletionVector.PathOrInlineDV] = a
			}
		case rows && o.Mode == Exact && a.Size <= room:
			byFile[a.Path] = a
			room -= a.Size
		}
	}
	var reading sync.WaitGroup
	reading.Go(func() {
		eachAtOnce(slices.Collect(maps.Values(byFile)), func(a *action.Add) {
			if a.DeletionVector != nil {
				_, _ = c.source().Vector(ctx, a.DeletionVector, -1)
			} else if _, closeFile, err := c.source().Open(ctx, a); err == nil {
				_ = closeFile()
			}
		})
	})
	return reading.Wait
}

// These limit what is read ahead, so that the cache still has it when it is needed.
const (
	maxPrefetched      = 256       // files
	maxPrefetchedBytes = 256 << 10 // of the data files of one offer
)
