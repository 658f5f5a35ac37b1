package conflict_test

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Two DELETEs mark different rows of one file. The second one merges both deletion vectors.
func ExampleEngine_MarkRows() {
	w := newWriter()
	defer w.snapshot.Close()
	first, second := must(w.deleteBetween(1, 2)), must(w.deleteBetween(4, 5))
	w.commit(first)
	w.commit(second)
	fmt.Println(w.liveIDs())
	// Output:
	// DELETE: clear, version 1
	// DELETE: clear, version 2
	// [3 6]
}

// Three MERGEs read one version. The last one inserts a key that the first one has inserted.
func ExampleTransaction_SelectFiles() {
	w := newWriter()
	defer w.snapshot.Close()
	first, second, third := must(w.merge(6, 7)), must(w.merge(0, 1)), must(w.merge(7))
	w.commit(first)
	w.commit(second)
	w.commit(third)
	fmt.Println(w.liveIDs())
	// Output:
	// MERGE: clear, version 1
	// MERGE: clear, version 2
	// MERGE: conflicting, RANGES_OVERLAP
	// [0 1 2 3 4 5 6 7]
}

// A compaction loses to a DELETE. The deleted rows are then marked in the compacted file.
func ExampleRecordCompaction() {
	w := newWriter()
	defer w.snapshot.Close()
	compaction := must(w.compact())
	w.commit(must(w.deleteBetween(2, 2)))
	w.commit(compaction)
	fmt.Println(w.liveIDs())
	// Output:
	// DELETE: clear, version 1
	// OPTIMIZE: clear, version 2
	// [1 3 4 5 6]
}

func (w *writer) deleteBetween(first, last int64) (*conflict.Transaction, error) {
	txn := &conflict.Transaction{MarksRowsRead: true} // it deletes every row that it reads
	if err := txn.ReadFrom(w.snapshot); err != nil {
		return nil, err
	}
	files, err := txn.SelectFiles(w.ctx, w.snapshot, w.inRange.With(first, last))
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		rows := w.rowsWhere(file, func(id int64) bool { return first <= id && id <= last })
		actions, vectors, err := w.engine.MarkRows(w.ctx, txn, file, rows)
		if err != nil {
			return nil, err
		}
		w.writeVectors(vectors)
		txn.Actions = append(txn.Actions, actions...)
	}
	txn.Describe("DELETE", "loader/1.2")
	return txn, nil
}

func (w *writer) merge(ids ...int64) (*conflict.Transaction, error) {
	txn := &conflict.Transaction{MarksRowsRead: true} // it replaces every row that it reads
	if err := txn.ReadFrom(w.snapshot); err != nil {
		return nil, err
	}
	keys := batchOf(ids)
	defer keys.Release()
	files, err := txn.SelectFiles(w.ctx, w.snapshot, w.byID.WithBatch(keys)) // byID is "id = ?"
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		rows := w.rowsWhere(file, func(id int64) bool { return slices.Contains(ids, id) })
		actions, vectors, err := w.engine.MarkRows(w.ctx, txn, file, rows)
		if err != nil {
			return nil, err
		}
		w.writeVectors(vectors)
		txn.Actions = append(txn.Actions, actions...)
	}
	txn.Actions = append(txn.Actions, w.writeFile(ids))
	txn.Describe("MERGE", "loader/1.2")
	return txn, nil
}

func (w *writer) compact() (*conflict.Transaction, error) {
	const dataChange = false
	txn := &conflict.Transaction{ByRows: true}
	if err := txn.ReadFrom(w.snapshot); err != nil {
		return nil, err
	}
	files, err := txn.SelectFiles(w.ctx, w.snapshot, conflict.Read{SQL: "id < 100"})
	if err != nil {
		return nil, err
	}
	compacted := w.writeFile(w.readLive(files)) // file after file, each in its order
	compacted.DataChange = dataChange
	txn.Actions = append(txn.Actions, compacted)
	record := conflict.CompactedFile{Path: compacted.Path}
	for _, file := range files {
		source := conflict.CompactionSource{Path: file.Path, DeletionVector: file.DeletionVector}
		source.NumRecords, _ = colstats.Statistics(file.Stats).NumRecords()
		record.Sources = append(record.Sources, source)
		txn.Actions = append(txn.Actions, file.Removal(new(time.Now().UnixMilli()), dataChange))
	}
	txn.Describe("OPTIMIZE", "loader/1.2")
	conflict.RecordCompaction(txn.CommitInfo, []conflict.CompactedFile{record})
	return txn, nil
}

// A writer stands for your program. Its table is in memory, and has one column, id.
type writer struct {
	ctx           context.Context
	store         *storetest.Mem
	engine        conflict.Engine
	inRange, byID *conflict.PreparedRead
	snapshot      *deltalog.Snapshot // of version 0, which all transactions read
	winners       []*conflict.Winner // the commits after it
	ids           map[string][]int64 // the rows of each data file
}

// newWriter creates a table with the ids 1 to 5 in one file, and 6 in another.
func newWriter() *writer {
	w := &writer{ctx: context.Background(), store: &storetest.Mem{}, ids: map[string][]int64{}}
	w.engine.Open = func(ctx context.Context, name string) (conflict.File, error) {
		data, _, err := w.store.Get(ctx, name, 1<<20)
		return bytes.NewReader(data), err
	}
	const schema = `{"type":"struct","fields":[{"name":"id","type":"long"}]}`
	features := []string{"deletionVectors"}
	table := &action.Metadata{
		ID: "t", Format: action.Format{Provider: "parquet"}, SchemaString: schema,
		Configuration: map[string]string{"delta.enableDeletionVectors": "true"},
	}
	w.write(must(w.engine.Check(w.ctx, &conflict.Transaction{ReadVersion: -1, Actions: []action.Action{
		&action.Protocol{MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: features, WriterFeatures: features},
		table, w.writeFile([]int64{1, 2, 3, 4, 5}), w.writeFile([]int64{6}),
	}})))
	w.inRange = must(conflict.Prepare(table, "id BETWEEN ? AND ?"))
	w.byID = must(conflict.Prepare(table, "id = ?"))
	w.snapshot = w.newest()
	return w
}

func (w *writer) newest() *deltalog.Snapshot {
	return must(deltalog.Open(w.store, deltalog.Options{}).Snapshot(w.ctx, deltalog.SnapshotOptions{}))
}

// commit checks a transaction against all commits so far, writes it if it is clear, and prints the outcome.
func (w *writer) commit(txn *conflict.Transaction) {
	result := must(w.engine.Check(w.ctx, txn, w.winners...))
	if result.Outcome != conflict.Clear {
		fmt.Printf("%s: %s, %s\n", txn.CommitInfo.Operation(), result.Outcome, result.Conflict.Reason)
		return
	}
	w.write(result)
	w.winners = append(w.winners, must(conflict.NewWinner(result.Version, result.Actions...)))
	fmt.Printf("%s: %s, version %d\n", txn.CommitInfo.Operation(), result.Outcome, result.Version)
}

func (w *writer) write(result conflict.Result) {
	w.writeVectors(result.Files)
	if err := w.store.PutIfAbsent(w.ctx, deltalog.CommitName(result.Version), result.Commit()); err != nil {
		log.Fatal(err)
	}
}

func (w *writer) writeVectors(files []deletionvector.PackedFile) {
	for _, f := range files {
		if err := w.store.Put(w.ctx, f.Path, f.Data); err != nil {
			log.Fatal(err)
		}
	}
}

func (w *writer) writeFile(ids []int64) *action.Add {
	path := fmt.Sprintf("part-%d.parquet", len(w.ids))
	w.ids[path] = ids
	return &action.Add{Path: path, Size: 1, DataChange: true, Stats: fmt.Sprintf(
		`{"numRecords":%d,"minValues":{"id":%d},"maxValues":{"id":%d},"nullCount":{"id":0}}`,
		len(ids), slices.Min(ids), slices.Max(ids))}
}

// rowsWhere returns the positions of the rows of a file whose ids match.
func (w *writer) rowsWhere(file *action.Add, match func(id int64) bool) *deletionvector.Vector {
	var positions []int64
	for i, id := range w.ids[file.Path] {
		if match(id) {
			positions = append(positions, int64(i))
		}
	}
	return deletionvector.Of(positions...)
}

// readLive returns the ids in some files, except for the deleted ones.
func (w *writer) readLive(files []*action.Add) (live []int64) {
	open := func(ctx context.Context, name string, _ bool) (deletionvector.File, error) {
		return w.store.Open(ctx, name)
	}
	for _, file := range files {
		ids := w.ids[file.Path]
		deleted := must(deletionvector.Load(w.ctx, file.DeletionVector, int64(len(ids)), deletionvector.Limits{}, open))
		for i, id := range ids {
			if !deleted.Contains(int64(i)) {
				live = append(live, id)
			}
		}
	}
	return live
}

// liveIDs returns the ids in the newest version of the table, sorted.
func (w *writer) liveIDs() []int64 {
	snapshot := w.newest()
	defer snapshot.Close()
	var files []*action.Add
	for file, err := range snapshot.Adds(w.ctx) {
		files = append(files, must(file, err))
	}
	return slices.Sorted(slices.Values(w.readLive(files)))
}

func batchOf(ids []int64) arrow.RecordBatch {
	fields := []arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(fields, nil))
	defer b.Release()
	b.Field(0).(*array.Int64Builder).AppendValues(ids, nil)
	return b.NewRecordBatch()
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
