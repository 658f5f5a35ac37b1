package change

import (
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/logstore"
)

// The values of the column _change_type.
const (
	typeInsert    = "insert"
	typeDelete    = "delete"
	typePreimage  = "update_preimage"
	typePostimage = "update_postimage"
)

// needsChangeData reports whether the commit needs change data files. Without them, readers take the rows of added
// files as inserted, and those of removed files, or of new deletion vectors, as deleted. That is right unless rows were
// updated or copied.
func (x *execution) needsChangeData() bool {
	p, r := x.view.Txn.Protocol, &x.result
	supported := p.MinWriterVersion >= 4 && p.MinWriterVersion < 7 ||
		slices.Contains(p.WriterFeatures, "changeDataFeed")
	return supported && x.view.Txn.Metadata.Enabled("delta.enableChangeDataFeed") &&
		r.RowsReplaced+r.RowsUpdated+r.RowsCopied > 0
}

// writeChangeData writes the change data files of the coming commit, if it needs any.
func (x *execution) writeChangeData(ctx context.Context, files []File) error {
	x.discard(x.changeData)
	x.changeData = nil
	if !x.needsChangeData() {
		return nil
	}
	table, err := datafile.NewChangeData(x.view.definition.Protocol, x.view.definition.Metadata)
	if err != nil {
		return err
	}
	feed := &feedWriter{
		x: x, files: table.NewWriter(ctx, folder(x.store), x.o.Files),
		writing: semaphore.NewWeighted(1),
	}
	defer feed.files.Abort()
	write := x.changeDataOfFiles
	if own, ok := x.work.(changeWriter); ok {
		write = own.changeData
	}
	if err := write(ctx, files, feed); err != nil {
		return fmt.Errorf("writing change data: %w", err)
	}
	if x.changeData, err = feed.files.Close(); err != nil {
		return err
	}
	for _, a := range x.changeData {
		a.Path = changeData + a.Path
	}
	return nil
}

// changeDataOfFiles reads the deleted rows, and the data files that were written.
func (x *execution) changeDataOfFiles(ctx context.Context, files []File, feed *feedWriter) error {
	var sources []feedSource
	for _, f := range files {
		switch e := x.edits[f.Key()]; {
		case e.outcome == fileUntouched:
		case e.updated != nil:
			sources = append(sources, feedSource{f.Add, e.updated, typePreimage})
			sources = append(sources, feedSource{f.Add, e.dropped, typeDelete})
		case e.replacedRows > 0:
			sources = append(sources, e.source(f, typePreimage))
		default:
			sources = append(sources, e.source(f, typeDelete))
		}
	}
	for _, a := range x.replacementFiles(files) {
		sources = append(sources, feedSource{a, nil, typePostimage})
	}
	for _, a := range x.insertedFiles() {
		sources = append(sources, feedSource{a, nil, typeInsert})
	}
	return feed.copy(ctx, sources)
}

// A feedWriter writes change data files. It is safe for concurrent use.
type feedWriter struct {
	x       *execution
	files   *datafile.Writer
	writing *semaphore.Weighted // guards files
}

// A feedSource names rows of a data file that are changes of one type.
type feedSource struct {
	file       *action.Add
	rows       *deletionvector.Vector // nil means all
	changeType string
}

// few reports whether the rows are a small part of a large file.
func (s feedSource) few() bool { return keys.Few(s.file, s.rows) }

// copy writes rows of data files, of which it reads several at once.
func (w *feedWriter) copy(ctx context.Context, sources []feedSource) error {
	size := func(s feedSource) int64 {
		if s.few() {
			return 0 // reading reserves the memory for their pages
		}
		return s.file.Size
	}
	return eachInBudget(ctx, w.x, sources, size, func(ctx context.Context, s feedSource) error {
		leave, err := w.x.view.enterLocal(ctx, s.file)
		if err != nil {
			return err
		}
		defer leave()
		o := datafile.ReadOptions{Allocator: w.x.o.Files.Allocator, Among: s.rows, Zone: w.x.view.Zone}
		for rows, err := range w.x.view.Files.Read(ctx, w.x.view.Source, s.file, o) {
			if err == nil {
				err = w.write(ctx, rows.RecordBatch, s.changeType)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// write writes rows as changes of one type.
func (w *feedWriter) write(ctx context.Context, rows arrow.RecordBatch, changeType string) error {
	if err := w.writing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer w.writing.Release(1)
	batch := withType(rows, changeType, w.x.o.Files.Allocator)
	defer batch.Release()
	return w.files.Write(batch)
}

const (
	changeType = "_change_type"  // the column of change data files that the table lacks
	changeData = "_change_data/" // their folder
)

// withType returns a batch with the column for the type of change.
func withType(batch arrow.RecordBatch, text string, mem memory.Allocator) arrow.RecordBatch {
	if mem == nil {
		mem = memory.DefaultAllocator
	}
	b := array.NewStringBuilder(mem)
	defer b.Release()
	for range batch.NumRows() {
		b.Append(text)
	}
	types := b.NewArray()
	defer types.Release()
	fields := append(slices.Clone(batch.Schema().Fields()),
		arrow.Field{Name: changeType, Type: arrow.BinaryTypes.String, Nullable: true})
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), append(slices.Clone(batch.Columns()), types),
		batch.NumRows())
}

// folder returns the store of the change data files.
func folder(s logstore.Store) logstore.Store {
	if c, ok := s.(logstore.Creator); ok {
		return struct {
			inFolder
			creator
		}{inFolder{s}, creator{c}}
	}
	return inFolder{s}
}

// inFolder writes files to the folder of change data. Writers of data files need no other method.
type inFolder struct{ logstore.Store }

// Behind implements hedge.Front.
func (s inFolder) Behind() logstore.Store { return s.Store }

// Put implements [logstore.Store].
func (s inFolder) Put(ctx context.Context, name string, data []byte) error {
	return s.Store.Put(ctx, changeData+name, data)
}

// Delete implements [logstore.Store].
func (s inFolder) Delete(ctx context.Context, name string) error {
	return s.Store.Delete(ctx, changeData+name)
}

// creator does the same for stores that stream.
type creator struct{ to logstore.Creator }

// Create implements [logstore.Creator].
func (c creator) Create(ctx context.Context, name string) (logstore.Upload, error) {
	return c.to.Create(ctx, changeData+name)
}
