package change

import (
	"context"
	"errors"
	"sync"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/engine/filecache"
)

// The memory allows changing only a few large files at once, but searching many. Often most of them have no matching
// row. So a delete or an update searches its large files first, and then reserves only for the changed files.

// siftedRows has the results of [View.Matching] for one read. It reaches Find in a context.
type siftedRows struct {
	where conflict.Read
	marks sync.Map // from action.Key to Marks
}

type siftedKey struct{}

// takeSifted returns the rows of a file that match a read, if they were found already.
func takeSifted(ctx context.Context, file action.Key, where conflict.Read) (_ Marks, found bool) {
	sifted, _ := ctx.Value(siftedKey{}).(*siftedRows)
	if sifted == nil || sifted.where != where {
		return Marks{}, false
	}
	stored, _ := sifted.marks.LoadAndDelete(file)
	marks, found := stored.(Marks)
	return marks, found
}

// sift searches the large files, and calls edit for those without a matching row. It returns the context for editing
// the others. Small files aren't sifted, because the cache may drop them before they are read again.
func (x *execution) sift(
	ctx context.Context, files []File, edit func(context.Context, File) error,
) (context.Context, error) {
	var large []File
	for _, f := range files {
		if x.work.callsMatching && f.Size > filecache.MaxHeld && x.editingBytes(f) > littleBytes {
			large = append(large, f)
		}
	}
	if len(large) == 0 || x.table.Cache == nil { // without a cache, the search has no budget
		return ctx, nil
	}
	sifted := &siftedRows{where: x.work.Reads[0]}
	ctx = context.WithValue(ctx, siftedKey{}, sifted)
	little := func(File) int64 { return littleBytes }
	return ctx, eachInBudget(ctx, x, large, little, func(ctx context.Context, f File) error {
		marks, err := x.view.Matching(ctx, f, sifted.where)
		if _, unsure := errors.AsType[*UnsureError](err); unsure {
			return nil // a program may have replaced Find by a function that can decide
		}
		if err != nil {
			return err
		}
		sifted.marks.Store(f.Key(), marks)
		if marks.All || marks.Rows.Cardinality() > 0 {
			return nil
		}
		return edit(ctx, f)
	})
}
