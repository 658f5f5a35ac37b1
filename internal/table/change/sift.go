package change

import (
	"context"

	"github.com/deltaskip/deltaskip/internal/data/filecache"
)

// The memory allows changing only a few large files at once, but searching many. Often most of them have no matching
// row, or no other. So a delete or an update searches its large files first, and then reserves only for those whose
// rows it copies.

// sift searches the large files, and calls edit for those of which no row is copied. [View.Matching] later returns the
// rows found in the others. Small files aren't sifted, because the cache may drop them before they are read again,
// unless they are expected to go whole.
func (x *execution) sift(ctx context.Context, files []File, edit func(context.Context, File) error) error {
	var early []File
	for _, f := range files {
		worthwhile := f.Size > filecache.MaxHeld
		if f.AllMatch {
			worthwhile = !x.plan.updates
		}
		if x.plan.byPredicate && worthwhile && x.editingBytes(f) > littleBytes {
			early = append(early, f)
		}
	}
	if len(early) == 0 {
		return nil
	}
	where, err := x.view.compile(x.plan.reads[0])
	if err != nil {
		return err
	}
	little := func(File) int64 { return littleBytes }
	return eachInBudget(ctx, x, early, little, func(ctx context.Context, f File) error {
		marks, err := x.view.Matching(ctx, f, where.read)
		if err != nil {
			return x.view.withDeleteAdvice(err) // an update sifts no file that it has to confirm
		}
		where.sifted.Store(f.Key(), marks)
		if marks.Rows.Cardinality() > 0 {
			return nil
		}
		return edit(ctx, f)
	})
}
