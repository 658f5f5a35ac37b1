package conflict

import (
	"context"

	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/run/host"
)

// This file lets the checks of an [Engine] read ahead, as rowcheck_prefetch.go describes. That applies only to files
// from [OpenFrom], because a caller's own Open may not expect concurrent calls, and may have no round trips to save.

// aheadKey marks the context of reads whose failure is no Conflict.Cause.
type aheadKey struct{ host.Private }

// fewMarkedFiles are read one by one. Finding out where they are, and reading them ahead, would take as long.
const fewMarkedFiles = 2

// isWorthReadingAhead reports whether the winners have marked many files of the transaction in a remote store. It opens
// one of their vectors to find out.
func (p *progress) isWorthReadingAhead(ctx context.Context, winners []*Winner) bool {
	if !isOpenFrom(p.checker.opened.open) {
		return false
	}
	marked := 0
	for _, w := range winners {
		if len(w.parsed.Removes) == 0 {
			continue
		}
		for _, file := range p.candidate.knownAmong(w.parsed.removedFiles().byFile) {
			if name, ok := w.parsed.unreadVector(file); ok {
				marked++
				if marked > fewMarkedFiles {
					return p.checker.opened.isRemote(ctx, name)
				}
			}
		}
	}
	return false
}

// unreadVector returns the file with the vector that a winner gives to a data file, unless a check has read it.
func (w *winner) unreadVector(file dataFile) (name string, ok bool) {
	_, known := w.marks.Load(file)
	place, added := w.addedFiles().byFile[file]
	if known || !added {
		return "", false
	}
	a, err := w.Add(place)
	if err != nil || a.DeletionVector == nil {
		return "", false
	}
	name, absolute, err := deletionvector.Path(a.DeletionVector)
	return name, err == nil && !absolute
}

// isRemote reports whether a file of [OpenFrom] is in a remote store.
func (o *openedFiles) isRemote(ctx context.Context, name string) bool {
	f, err := o.Open(context.WithValue(ctx, aheadKey{}, true), name)
	if err != nil {
		return false
	}
	defer f.Close() // only opened: nothing is lost when closing fails
	stored, ok := f.(*openedFile).File.(storedFile)
	return ok && stored.remote
}

// againstAllAhead is like againstAll, with a cache for this call.
func (p *progress) againstAllAhead(ctx context.Context, winners []*Winner) error {
	cached := *p.checker
	cached.o.DataFiles = cached.newFileCache().Store(cached.opened)
	retained := func(yield func(*winner, error) bool) {
		for _, w := range winners {
			if err := ctx.Err(); err != nil {
				yield(nil, err)
				return
			}
			w.parsed.retain()
			if !yield(w.parsed, nil) {
				return
			}
		}
	}
	checks := []*checkState{{candidate: p.candidate}}
	files := cached.newPrefetching(cached.contenders(checks))
	cached.checkAgainst(ctx, checks, files.ahead(context.WithValue(ctx, aheadKey{}, true), retained))
	return checks[0].err
}
