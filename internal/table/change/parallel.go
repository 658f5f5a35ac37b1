package change

import (
	"cmp"
	"context"
	"runtime"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/run/host"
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
	work := x.Table.Cache.Work()
	memory := work.Series()
	heaviest := work.Spare() / budget.LeastFiles
	reserve := func(ctx context.Context, file T) (*budget.Lease, error) {
		bytes := size(file)
		if bytes != 0 {
			bytes = min(max(bytes, work.Pool()/maxOpenFiles), heaviest)
		}
		return memory.Next(ctx, budget.Need{Kind: budget.File, Bytes: bytes})
	}
	ctx = context.WithValue(ctx, memoryKey{}, callMemory{series: memory, reading: x.newGate()})
	atOnce := pagedFilesAtOnce(x.Table.Source)
	if x.o.Workers > 0 {
		atOnce = min(atOnce, x.o.Workers)
	}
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

// callMemory is what the files of one eachInBudget share.
type callMemory struct {
	series  *budget.Series
	reading *budget.Gate // of the files whose whole rows are decoded
}

// memoryKey finds the callMemory in a context. A Setter's signature has no other place for it.
type memoryKey struct{ host.Private }

func memoryOf(ctx context.Context) callMemory {
	memory, _ := ctx.Value(memoryKey{}).(callMemory)
	return memory
}

// callProgram runs a function of the program, which may call the table while the change holds memory.
func callProgram(ctx context.Context, f func()) { memoryOf(ctx).series.CallProgram(f) }

// eachReserved is like eachFile, and reserves the memory for each file first. A worker takes one file after the other:
// many files need no request, and a new goroutine would spend more time on growing its stack than on such a file.
func eachReserved[T any](
	ctx context.Context, atOnce int, files []T,
	reserve func(context.Context, T) (*budget.Lease, error), f func(context.Context, T) error,
) error {
	type task struct {
		file  T
		lease *budget.Lease
	}
	g, working := errgroup.WithContext(ctx)
	do := func(t task) error {
		defer t.lease.Release()
		return host.Guard(func() error { return f(working, t.file) })
	}
	tasks := make(chan task)
	workers := make(chan struct{}, atOnce)
	work := func(first task) error {
		defer func() { <-workers }()
		for t, more := first, true; more; t, more = <-tasks {
			if err := do(t); err != nil {
				return err
			}
		}
		return nil
	}
	for _, file := range files {
		lease, err := reserve(working, file)
		if err != nil || working.Err() != nil { // reserving only fails with the context
			lease.Release()
			break
		}
		next := task{file, lease}
		select {
		case tasks <- next:
		case workers <- struct{}{}:
			g.Go(func() error { return work(next) })
		case <-working.Done():
			lease.Release()
		}
	}
	close(tasks)
	if err := g.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// littleBytes stands for the least memory that eachInBudget reserves for a whole file.
const littleBytes = 1

// editingBytes estimates the memory of editFile beyond what its search reserves.
func (x *execution) editingBytes(f File) int64 {
	switch {
	case !x.view.Txn.Metadata.Enabled("delta.enableDeletionVectors") && !x.postpones(f):
		return datacolumn.CopyingBytes(f.Add, x.store)
	case x.plan.findRow != nil:
		return 0
	case x.plan.updates && !x.view.listsKeys(x.plan.reads[0]): // an update may decode all rows
		return f.Size
	}
	return littleBytes
}

// writeBytes returns the limit on the buffers of the change.
func (x *execution) writeBytes() int64 { return cmp.Or(x.o.Files.MemoryBytes, budget.DefaultWrite) }

// gateBytes returns the memory for decoding whole rows, or for encoding them. Each gets half of the write's buffers.
// Programs often limit only the table, so it stays within that limit, too.
func (x *execution) gateBytes() int64 { return min(x.writeBytes()/2, x.Table.Cache.Work().Spare()) }

// newGate returns a gate for decoding or encoding whole rows, which takes many times their stored size.
func (x *execution) newGate() *budget.Gate {
	workers := cmp.Or(max(x.o.Workers, 0), runtime.GOMAXPROCS(0))
	return budget.NewGate(workers, x.gateBytes())
}

// enter waits until a file may pass a gate, and returns the source to read it from. A small file is downloaded before,
// so that its turn takes no round trip. Unless enter fails, the caller calls leave.
func enter(
	ctx context.Context, gate *budget.Gate, source rows.Source, f *action.Add, bytes int64,
) (_ rows.Source, leave func(), err error) {
	if source.Table, err = filecache.Hold(ctx, source.Table, f); err == nil {
		leave, err = gate.Enter(ctx, bytes)
	}
	return source, leave, err
}

// enterReading is like enter for a function of eachInBudget that decodes whole rows.
func (v *View) enterReading(ctx context.Context, f *action.Add) (_ rows.Source, leave func(), _ error) {
	source, leave, err := enter(ctx, memoryOf(ctx).reading, v.Source, f, datacolumn.DecodingBytes(f, v.Schema.Fields))
	if err != nil {
		err = filename.Wrap("reading", f.Path, err)
	}
	return source, leave, err
}

// enterLocal is like enterReading for some rows of a file that isn't worth downloading whole. A remote file needs no
// turn, because it would spend that on round trips.
func (v *View) enterLocal(ctx context.Context, f *action.Add) (leave func(), err error) {
	if !logstore.IsLocal(v.Source.Table) {
		return func() {}, nil
	}
	_, leave, err = v.enterReading(ctx, f)
	return leave, err
}
