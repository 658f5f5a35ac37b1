package change

import (
	"cmp"
	"context"
	"runtime"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/engine/budget"
	"github.com/deltaskip/deltaskip/internal/engine/filecache"
	"github.com/deltaskip/deltaskip/internal/engine/guard"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
)

// Reading a small file is mostly waiting for the store, so many are read at once. If only the pages of keys are read,
// it is even more, because a group of calls may have a key in each file of the table.
const (
	maxOpenFiles  = 64
	maxPagedFiles = 512
)

// pagedFilesAtOnce returns of how many files some pages are read at once. A disk has no round trips to save, and each
// of its files takes a descriptor.
func pagedFilesAtOnce(source rows.Source) int {
	if logstore.IsLocal(source.Table) {
		return maxOpenFiles
	}
	return maxPagedFiles
}

// eachFile calls f for several files at once, and stops at the first error. f reserves its own memory.
func eachFile[T any](ctx context.Context, atOnce int, files []T, f func(context.Context, T) error) error {
	nothing := func(context.Context, T) (*budget.Lease, error) { return nil, nil }
	return eachReserved(ctx, atOnce, files, nothing, f)
}

// eachInBudget is like eachFile for work that holds whole files. size estimates its memory; 0 means only some pages.
func eachInBudget[T any](
	ctx context.Context, x *execution, files []T, size func(T) int64, f func(context.Context, T) error,
) error {
	work := x.table.Cache.Work()
	memory := work.Series()
	workers := max(x.o.Workers, 0)
	// Large files are read as streams, so an idle table has room for one on each processor.
	heaviest := work.Spare() / int64(cmp.Or(workers, runtime.GOMAXPROCS(0)))
	reserve := func(ctx context.Context, file T) (*budget.Lease, error) {
		bytes := size(file)
		if bytes != 0 {
			bytes = min(max(bytes, work.Pool()/maxOpenFiles), heaviest)
		}
		return memory.Next(ctx, budget.Need{Kind: budget.File, Bytes: bytes})
	}
	ctx = context.WithValue(ctx, memoryKey{}, memory)
	atOnce := cmp.Or(workers, pagedFilesAtOnce(x.table.Source))
	whole := semaphore.NewWeighted(maxOpenFiles)
	return eachReserved(ctx, atOnce, files, reserve, func(ctx context.Context, file T) error {
		if size(file) != 0 {
			if err := whole.Acquire(ctx, 1); err != nil {
				return err
			}
			defer whole.Release(1)
		}
		return f(ctx, file)
	})
}

// memoryKey finds the series of eachInBudget in a context. The signature of [Work].Find has no other place for it.
type memoryKey struct{}

// callProgram runs a function of the program, which may call the table while the change holds memory.
func callProgram(ctx context.Context, f func()) {
	memory, _ := ctx.Value(memoryKey{}).(*budget.Series)
	memory.CallProgram(f)
}

func eachReserved[T any](
	ctx context.Context, atOnce int, files []T,
	reserve func(context.Context, T) (*budget.Lease, error), f func(context.Context, T) error,
) error {
	g, working := errgroup.WithContext(ctx)
	g.SetLimit(atOnce)
	for _, file := range files {
		lease, err := reserve(working, file)
		if err != nil || working.Err() != nil { // reserving only fails with the context
			lease.Release()
			break
		}
		g.Go(func() error {
			defer lease.Release()
			return guard.Call(func() error { return f(working, file) })
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// editingBytes estimates the memory of editFile beyond what its search reserves.
func (x *execution) editingBytes(f File) int64 {
	const little = 1
	switch {
	case !x.view.Txn.Metadata.Enabled("delta.enableDeletionVectors") && !x.postpones(f):
		return rewritingBytes(f)
	case x.table.Cache == nil: // the search has no budget
		return f.Size
	case x.work.findRow != nil:
		return 0
	case x.work.decodesRows && !x.view.listsKeys(x.work.Reads[0]): // an update may decode all rows
		return f.Size
	}
	return little
}

// decoders limits the files of which whole rows are decoded at once. That takes many times their size in memory.
type decoders struct{ *semaphore.Weighted }

func newDecoders(workers int) decoders {
	return decoders{semaphore.NewWeighted(int64(cmp.Or(max(workers, 0), runtime.GOMAXPROCS(0))))}
}

// enter waits until it is the turn of a file, and returns the source to read it from. A small file is downloaded
// before, so that its turn takes no round trip. Unless enter fails, the caller calls leave.
func (d decoders) enter(ctx context.Context, source rows.Source, f File) (_ rows.Source, err error) {
	if source.Table, err = filecache.Hold(ctx, source.Table, f.Add); err == nil {
		err = d.Acquire(ctx, 1)
	}
	return source, err
}

func (d decoders) leave() { d.Release(1) }
