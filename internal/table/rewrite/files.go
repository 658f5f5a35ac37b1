package rewrite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/run/cleanup"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// A Rewrite is one call that replaces all files of a table. It keeps the new files from one attempt to the next.
type Rewrite struct {
	Log       *deltalog.Log
	Source    rows.Source           // its Table gets the new files
	Table     datafile.TableOptions // for the new files
	Zone      *time.Location        // of the writers of the old files, as in [rows.Options]
	Env       predicate.Env
	Allocator memory.Allocator        // nil means memory.DefaultAllocator
	Progress  func(done, total int64) // is told the rows so far; may be nil
	Report    func(error)             // is told if files can't be deleted

	MemoryBytes int64 // for the files that are rewritten at once

	base, altered retry.Definition // that the files in written were read and written by

	mu          sync.Mutex
	written     map[action.Key][]*action.Add // the new files, by the file that they replace
	done, total int64
}

// Fill adds the file actions to a transaction that alters the definition. It then counts as having read the whole
// table, and conflicts with changes in any partition: a file that it has not seen would keep the old values.
func (r *Rewrite) Fill(ctx context.Context, txn *conflict.Transaction, change Change) error {
	r.define(ctx, txn)
	job, err := r.newJob(change)
	if err != nil {
		return fmt.Errorf("%w: column %s: %w", definition.ErrInvalid, sqlName(change.Path), err)
	}
	files, err := r.filesAt(ctx, txn.ReadVersion)
	if err != nil {
		return err
	}
	if len(files) > 0 && txn.Metadata.Enabled(property.AppendOnly) {
		return fmt.Errorf("%w: column %s: all rows would be replaced, and table property %s is true",
			definition.ErrInvalid, sqlName(change.Path), property.AppendOnly)
	}
	if err := r.writeAll(ctx, job, r.lacking(ctx, files)); err != nil {
		return err
	}
	at := r.Env.Now.UnixMilli()
	// Without copied rows, readers of changes see each row as deleted, and inserted with its new value.
	metrics := map[string]int64{"numRemovedFiles": int64(len(files)), "numAddedFiles": 0, "numCopiedRows": 0}
	var paths []string
	for _, f := range files {
		paths = append(paths, f.Path)
		txn.Actions = append(txn.Actions, f.Removal(&at, true))
		for _, add := range r.written[f.Key()] {
			txn.Actions = append(txn.Actions, add)
			metrics["numAddedFiles"]++
		}
	}
	txn.ConfirmPaths(paths...)
	txn.CommitInfo = operation.Info(txn.CommitInfo.Operation(), txn.CommitInfo.OperationParameters(), metrics)
	txn.ReadWholeTable = true
	txn.KeepsRowIDs = true
	txn.Isolation = &conflict.Isolation{Level: conflict.Serializable, Source: "all rows are written again"}
	operation.PreservesRowIDs(txn.CommitInfo, txn.Metadata)
	return nil
}

// define notes the definitions before and after a transaction. While the table's definition stays, the altered one of
// the first attempt counts: under column mapping, each draft of a new column has another physical name.
func (r *Rewrite) define(ctx context.Context, txn *conflict.Transaction) {
	base := retry.Definition{Protocol: txn.Protocol, Metadata: txn.Metadata}
	again := r.written != nil && r.base.Same(base)
	if !again {
		r.deleteAll(ctx)
		r.base, r.altered = base, base
	}
	for i, a := range txn.Actions {
		switch a := a.(type) {
		case *action.Protocol:
			r.altered.Protocol = a
		case *action.Metadata:
			if !again {
				r.altered.Metadata = a
			}
			txn.Actions[i] = r.altered.Metadata
		}
	}
}

// A job has what all files of an attempt share.
type job struct {
	before, after *datafile.Table
	column        *column
	fields        []*schema.Field // of the old files
	tracksRows    bool
}

func (r *Rewrite) newJob(change Change) (_ *job, err error) {
	j := &job{tracksRows: r.base.Metadata.Enabled(property.RowTracking)}
	reading, writing := r.Table, r.Table
	reading.Stored = true
	writing.KeepIdentity = true
	if j.before, err = datafile.NewTableWith(r.base.Protocol, r.base.Metadata, reading); err != nil {
		return nil, err
	}
	if j.after, err = datafile.NewTableWith(r.altered.Protocol, r.altered.Metadata, writing); err != nil {
		return nil, err
	}
	m := r.base.Metadata
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return nil, err
	}
	j.fields = table.Fields
	j.column, err = newColumn(change, r.base.Metadata, j.before, j.after, r.Env)
	return j, err
}

// filesAt returns the files of a version, with only what reading and removing them needs.
func (r *Rewrite) filesAt(ctx context.Context, version int64) (files []*action.Add, err error) {
	s, err := r.Log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &version, LowMemory: true})
	if err != nil {
		return nil, err
	}
	defer s.Close()
	trimmer := live.Trimmer{}
	for add, err := range s.Adds(ctx) {
		if err != nil {
			return nil, err
		}
		trimmer.Trim(add)
		files = append(files, add)
	}
	return files, nil
}

// lacking returns the files that have no replacement yet. It deletes the replacements of files that are gone.
func (r *Rewrite) lacking(ctx context.Context, files []*action.Add) (lacking []*action.Add) {
	kept := map[action.Key][]*action.Add{}
	r.done, r.total = 0, 0
	for _, f := range files {
		n, _ := colstats.Statistics(f.Stats).NumRecords() // only for progress
		if f.DeletionVector != nil {
			n = max(0, n-f.DeletionVector.Cardinality)
		}
		r.total += n
		if adds, ok := r.written[f.Key()]; ok {
			kept[f.Key()] = adds
			delete(r.written, f.Key())
			r.done += n
		} else {
			lacking = append(lacking, f)
		}
	}
	r.deleteAll(ctx)
	r.written = kept
	return lacking
}

// maxWorkers limits the files that are rewritten at once, however small they are. Each takes two descriptors.
const maxWorkers = 32

func (r *Rewrite) writeAll(ctx context.Context, j *job, files []*action.Add) error {
	g, ctx := errgroup.WithContext(ctx)
	gate := budget.NewGate(min(2*runtime.GOMAXPROCS(0), maxWorkers), r.MemoryBytes)
	for _, f := range files {
		leave, err := gate.Enter(ctx, datacolumn.CopyingBytes(f, r.Source.Table)+datacolumn.RecodingBytes(f, j.fields))
		if err != nil {
			return cmp.Or(g.Wait(), err)
		}
		g.Go(func() error {
			defer leave()
			var adds []*action.Add
			err := host.Guard(func() (err error) {
				adds, err = r.write(ctx, j, f)
				return err
			})
			if err != nil {
				return filename.Wrap("file", f.Path, err)
			}
			r.mu.Lock()
			defer r.mu.Unlock()
			r.written[f.Key()] = adds
			return nil
		})
	}
	return g.Wait()
}

// write writes the rows of one file again.
func (r *Rewrite) write(ctx context.Context, j *job, f *action.Add) ([]*action.Add, error) {
	mem := zeroed.Allocator(r.Allocator)
	w := j.after.NewWriter(ctx, r.Source.Table, datafile.Options{Allocator: mem})
	defer w.Abort()
	var first int64
	read := datafile.ReadOptions{Allocator: mem, Tracking: j.tracksRows, Zone: r.Zone}
	for old, err := range j.before.Read(ctx, r.Source, f, read) {
		if err != nil {
			return nil, err
		}
		changed, err := j.column.apply(old.RecordBatch, first, mem)
		if err != nil {
			return nil, err
		}
		err = w.WriteRows(&datafile.Rows{RecordBatch: changed, IDs: old.IDs})
		changed.Release()
		if err != nil {
			return nil, err
		}
		first += old.NumRows()
		r.advance(old.NumRows())
	}
	return w.Close()
}

func (r *Rewrite) advance(rows int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.done += rows
	if r.Progress != nil {
		r.Progress(r.done, max(r.done, r.total))
	}
}

// Finish deletes the new files, unless they were committed, or may have been. committed says whether the last
// transaction that Fill got was committed, and result is the error of the call.
func (r *Rewrite) Finish(ctx context.Context, committed bool, result error) {
	if !committed && !errors.Is(result, conflict.ErrOutcomeUnknown) {
		r.deleteAll(ctx)
	}
}

func (r *Rewrite) deleteAll(ctx context.Context) {
	var all []*action.Add
	for _, adds := range r.written {
		all = append(all, adds...)
	}
	r.written = map[action.Key][]*action.Add{}
	if len(all) == 0 {
		return
	}
	cleanup.Run(ctx, func(ctx context.Context) {
		if err := datafile.Delete(ctx, r.Source.Table, all...); err != nil {
			r.Report(fmt.Errorf("deleting data files that were not committed: %w", err))
		}
	})
}
