package maintenance

import (
	"context"
	"errors"
	"math/rand/v2"
	"path"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// deletions is how many files are deleted at once. Most stores need tens of milliseconds for each.
	deletions = 64
	// sampleFiles is how many random files of a folder must all be refused before a job leaves the folder alone.
	sampleFiles = 16
)

// An outcome is what has become of a file that was to be deleted.
type outcome uint8

const (
	untried outcome = iota
	deleted
	missing
	stays
	inDoubt // the request may still take effect
)

// A deletion deletes some files. A refused file doesn't stop it. After any other failure it sends no more requests, but
// lets those in flight end, so that their outcomes are known.
type deletion struct {
	store    logstore.Store
	refused  *refusals
	files    []logstore.Entry
	outcomes []outcome // of the files
	failed   atomic.Bool
}

func newDeletion(store logstore.Store, refused *refusals, files []logstore.Entry) *deletion {
	return &deletion{store: store, refused: refused, files: files, outcomes: make([]outcome, len(files))}
}

// tryAll tries each file, roughly in their order.
func (d *deletion) tryAll(ctx context.Context) error {
	return d.send(ctx, d.untried(), always)
}

// trySparingly is for jobs that find the same refused files each time. If a whole folder is refused, trying them all
// would take more requests every day. So after the job's first refusal, it goes on by samples.
func (d *deletion) trySparingly(ctx context.Context) error {
	if err := d.send(ctx, d.untried(), func() bool { return d.refused.err() == nil }); err != nil {
		return err
	}
	folders := map[string][]int{}
	for _, i := range d.untried() {
		dir := path.Dir(d.files[i].Name)
		folders[dir] = append(folders[dir], i)
	}
	var g errgroup.Group
	g.SetLimit(deletions / sampleFiles)
	for _, files := range folders {
		g.Go(func() error { return d.sendSamples(ctx, files) })
	}
	return g.Wait()
}

// sendSamples tries files until a whole sample stays. Samples are random, so refused files shield no others for long.
func (d *deletion) sendSamples(ctx context.Context, files []int) error {
	rand.Shuffle(len(files), func(i, j int) { files[i], files[j] = files[j], files[i] })
	for sample := range slices.Chunk(files, sampleFiles) {
		if err := d.send(ctx, sample, always); err != nil {
			return err
		}
		if !slices.ContainsFunc(sample, func(i int) bool { return d.outcomes[i] != stays }) {
			break
		}
	}
	return nil
}

func always() bool { return true }

// send tries the files with some indexes, while wanted is true.
func (d *deletion) send(ctx context.Context, files []int, wanted func() bool) error {
	var g errgroup.Group
	g.SetLimit(deletions)
	for _, i := range files {
		g.Go(func() error {
			if ctx.Err() != nil || d.failed.Load() || !wanted() {
				return nil
			}
			return d.delete(ctx, i)
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

func (d *deletion) delete(ctx context.Context, i int) error {
	err := asRefusal(d.store.Delete(ctx, d.files[i].Name))
	d.outcomes[i] = outcomeOf(err)
	switch {
	case err == nil, d.outcomes[i] == missing:
		return nil
	case d.outcomes[i] == stays && refusal.Is(err):
		return d.refused.tolerate(err)
	}
	d.failed.Store(true)
	return err
}

func outcomeOf(err error) outcome {
	switch {
	case err == nil:
		return deleted
	case errors.Is(err, logstore.ErrNotFound):
		return missing
	case errors.Is(err, logstore.ErrOutcomeUnknown),
		errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return inDoubt
	}
	return stays
}

// untried returns the indexes of the files for which no request was sent.
func (d *deletion) untried() (files []int) {
	for i, o := range d.outcomes {
		if o == untried {
			files = append(files, i)
		}
	}
	return files
}

// with returns the files that have one of some outcomes.
func (d *deletion) with(outcomes ...outcome) (files []logstore.Entry) {
	for i, e := range d.files {
		if slices.Contains(outcomes, d.outcomes[i]) {
			files = append(files, e)
		}
	}
	return files
}
