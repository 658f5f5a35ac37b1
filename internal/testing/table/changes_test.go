package table

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
)

const (
	feedOn    = "delta.enableChangeDataFeed"
	vectorsOn = "delta.enableDeletionVectors"
	mapping   = "delta.columnMapping.mode"
	stampsOn  = "delta.enableInCommitTimestamps"
)

type properties = map[string]string

func longField(name string) arrow.Field {
	return arrow.Field{Name: name, Type: arrow.PrimitiveTypes.Int64, Nullable: true}
}

func structField(name string, fields ...arrow.Field) arrow.Field {
	return arrow.Field{Name: name, Type: arrow.StructOf(fields...), Nullable: true}
}

var stockSchema = arrow.NewSchema([]arrow.Field{
	longField("id"), {Name: "part", Type: arrow.BinaryTypes.String, Nullable: true}, longField("v"),
	structField("s", longField("a"), longField("b")),
}, nil)

// A stock is a table under test. Its methods fail the test on errors.
type stock struct {
	*deltaskip.Table
	t *testing.T
}

func newStock(t *testing.T, d deltaskip.Definition) stock { return stockIn(t, memstore.New(), d) }

func folderStore(t *testing.T, dir string) deltaskip.Store {
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	return store
}

func stockAt(t *testing.T, dir string, d deltaskip.Definition) stock {
	return stockIn(t, folderStore(t, dir), d)
}

func stockIn(t *testing.T, store deltaskip.Store, d deltaskip.Definition) stock {
	t.Helper()
	o := deltaskip.Options{NoMaintenance: true}
	o.Commit.Memory = arrowtest.Allocator(t)
	table, err := deltaskip.Create(t.Context(), store, stockSchema, d, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return stock{table, t}
}

func (s stock) ok(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s stock) newest() *deltalog.Head {
	s.t.Helper()
	s.ok(nil, s.Refresh(s.t.Context()))
	return s.Head()
}

// batch returns rows in the table's schema, given as JSON objects.
func (s stock) batch(objects ...string) arrow.RecordBatch {
	s.t.Helper()
	h := s.newest()
	table, err := datafile.NewStored(h.Protocol, h.Metadata)
	s.ok(nil, err)
	batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, table.ArrowSchema(),
		strings.NewReader("["+strings.Join(objects, ",")+"]"))
	s.ok(nil, err)
	return batch
}

func (s stock) add(objects ...string) {
	s.t.Helper()
	s.ok(s.Append(s.t.Context(), s.batch(objects...)))
}

// canonical returns a row as JSON with sorted keys and without NULLs.
func canonical(row map[string]any) string {
	maps.DeleteFunc(row, func(_ string, v any) bool {
		if inner, ok := v.(map[string]any); ok {
			canonical(inner)
		}
		return v == nil
	})
	text, _ := json.Marshal(row)
	return string(text)
}

// jsonRows parses a stream of JSON objects.
func jsonRows(t *testing.T, r io.Reader) (all []map[string]any) {
	t.Helper()
	d := json.NewDecoder(r)
	for d.UseNumber(); d.More(); {
		var row map[string]any
		if err := d.Decode(&row); err != nil {
			t.Fatal(err)
		}
		all = append(all, row)
	}
	return all
}

func (s stock) objects(batch arrow.RecordBatch) []map[string]any {
	var text bytes.Buffer
	s.ok(nil, array.RecordToJSON(batch, &text))
	return jsonRows(s.t, &text)
}

// rowsAt returns the rows of a version, sorted.
func (s stock) rowsAt(version int64) (all []string) {
	s.t.Helper()
	ctx := s.t.Context()
	log := deltalog.Open(s.Store(), deltalog.Options{})
	snapshot, err := log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &version})
	s.ok(nil, err)
	defer snapshot.Close()
	table, err := datafile.NewStored(snapshot.Protocol, snapshot.Metadata)
	s.ok(nil, err)
	for add, err := range snapshot.Adds(ctx) {
		s.ok(nil, err)
		for r, err := range table.Read(ctx, rows.Source{Table: s.Store()}, add, datafile.ReadOptions{}) {
			s.ok(nil, err)
			for _, row := range s.objects(r.RecordBatch) {
				all = append(all, canonical(row))
			}
		}
	}
	slices.Sort(all)
	return all
}

func (s stock) rows() []string { return s.rowsAt(s.newest().Version) }

// A changed is a row of change data.
type changed struct {
	Version, Millis int64
	Type, Row       string
}

func changeOf(row map[string]any) (c changed) {
	c.Type = row["_change_type"].(string)
	c.Version, _ = row["_commit_version"].(json.Number).Int64()
	if millis, ok := row["millis"].(json.Number); ok {
		c.Millis, _ = millis.Int64()
	}
	maps.DeleteFunc(row, func(key string, _ any) bool { return key[0] == '_' || key == "millis" })
	c.Row = canonical(row)
	return c
}

// changes returns the changes of a query up to the first error.
func (s stock) changes(q deltaskip.ChangeQuery) (all []changed, err error) {
	for batch, err := range s.Changes(s.t.Context(), q) {
		if err != nil {
			return all, err
		}
		times := batch.Column(int(batch.NumCols()) - 1).(*array.Timestamp)
		for i, row := range s.objects(batch) {
			c := changeOf(row)
			c.Millis = int64(times.Value(i)) / 1000
			all = append(all, c)
		}
	}
	return all, nil
}

func brief(changes []changed) (texts []string) {
	for _, c := range changes {
		texts = append(texts, fmt.Sprint(c.Version, " ", c.Type, " ", c.Row))
	}
	slices.Sort(texts)
	return texts
}

func (s stock) expect(got []string, want ...string) {
	s.t.Helper()
	if !slices.Equal(got, want) {
		s.t.Fatalf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// stockRow returns a row whose partition follows from its id. Some partitions need escapes, and one is NULL.
func stockRow(id, v int) string {
	part := []string{`"a"`, `"b c/ä%"`, "null"}[id%3]
	return fmt.Sprintf(`{"id":%d,"part":%s,"v":%d,"s":{"a":%d}}`, id, part, v, id)
}

// randomChange changes the table, and returns what it did. step is greater in each call, so that updates change rows.
func (s stock) randomChange(random *rand.Rand, step int) string {
	ctx, where := s.t.Context(), fmt.Sprintf("id %% 7 = %d", random.IntN(7))
	var objects []string
	switch random.IntN(14) {
	case 0, 1:
		for i := range 6 {
			objects = append(objects, stockRow(100+step*10+i, step))
		}
		s.add(objects...)
		return "append"
	case 2, 3, 4:
		for _, id := range random.Perm(20)[:5] {
			objects = append(objects, stockRow(id, step))
		}
		s.ok(s.Upsert(ctx, s.batch(objects...), "id"))
		return "upsert"
	case 5, 6:
		s.ok(s.Delete(ctx, []string{where, where, where, "part = 'a'"}[random.IntN(4)]))
		return "delete"
	case 7:
		s.ok(s.Update(ctx, where, func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
			v := array.NewInt64Builder(memory.DefaultAllocator)
			v.AppendValues(slices.Repeat([]int64{int64(step)}, int(old.NumRows())), nil)
			return old.SetColumn(2, v.NewArray())
		}))
		return "update"
	case 8:
		s.ok(s.Compact(ctx, deltaskip.CompactOptions{}))
		return "compact"
	case 9:
		name := fmt.Sprint("x", step)
		s.ok(s.AddColumns(ctx, longField(name), structField("s", longField(name))))
		s.add(fmt.Sprintf(`{"id":%d,"%s":1,"s":{"%s":2}}`, 100+step*10, name, name))
		return "add columns"
	case 10, 11:
		o := []deltaskip.OverwriteOptions{{}, {Where: "id % 3 = 0"}, {Where: "id % 3 = 0"}, {Where: "part = 'a'"}}
		s.ok(s.Overwrite(ctx, o[random.IntN(4)], func(yield func(arrow.RecordBatch, error) bool) {
			yield(s.batch(stockRow(3000+step*6, step), stockRow(3003+step*6, step)), nil)
		}))
		return "overwrite"
	case 12:
		s.ok(s.Transact(ctx, func(tx *deltaskip.Tx) error {
			_, upserting := tx.Upsert(ctx, s.batch(stockRow(1, step), stockRow(2, step), stockRow(3, step)), "id")
			_, deleting := tx.Delete(ctx, "id > 3 AND "+where)
			return errors.Join(upserting, deleting, tx.Append(ctx, s.batch(stockRow(100+step*10, step))))
		}))
		return "transaction"
	}
	s.ok(s.Restore(ctx, deltaskip.RestoreOptions{Version: s.restorable(random)}))
	return "restore"
}

// restorable returns a recent version with the same schema as the newest.
func (s stock) restorable(random *rand.Rand) *int64 {
	newest, log := s.newest(), deltalog.Open(s.Store(), deltalog.Options{})
	for version := max(newest.Version-1-random.Int64N(4), 0); ; version++ {
		h, err := log.HeadAt(s.t.Context(), version)
		if s.ok(nil, err); h.Metadata.SchemaString == newest.Metadata.SchemaString {
			return &version
		}
	}
}

// stockKinds returns tables with change data, with and without deletion vectors, column mapping and partitions.
func stockKinds() (kinds []deltaskip.Definition) {
	for i := range 6 {
		d := deltaskip.Definition{Properties: properties{
			feedOn: "true", vectorsOn: fmt.Sprint(i%2 == 0), mapping: []string{"name", "none", "id"}[i%3],
			stampsOn: fmt.Sprint(i < 2), "delta.enableRowTracking": fmt.Sprint(i == 4),
		}}
		if i == 0 || i == 1 || i == 5 {
			d.PartitionBy = []string{"part"}
		}
		kinds = append(kinds, d)
	}
	return kinds
}

// checkReplay checks that the changes lead from each version to the next, and returns them.
func (s stock) checkReplay() []changed {
	s.t.Helper()
	all, err := s.changes(deltaskip.ChangeQuery{})
	s.ok(nil, err)
	count, rest := map[string]int{}, all
	for version := range s.newest().Version + 1 {
		for ; len(rest) > 0 && rest[0].Version == version; rest = rest[1:] {
			count[rest[0].Row] += map[string]int{
				"insert": 1, "update_postimage": 1, "delete": -1, "update_preimage": -1,
			}[rest[0].Type]
		}
		var got []string
		for _, row := range slices.Sorted(maps.Keys(count)) {
			got = append(got, slices.Repeat([]string{row}, count[row])...) // panics if a row is deleted too often
		}
		s.expect(got, s.rowsAt(version)...)
	}
	s.expect(brief(rest))
	return all
}

// difference returns the changes between the rows of two versions, which have different ids.
func (s stock) difference(version int64) (all []changed) {
	byID := func(version int64) map[any]string {
		rows := map[any]string{}
		for _, row := range s.rowsAt(version) {
			rows[jsonRows(s.t, strings.NewReader(row))[0]["id"]] = row
		}
		return rows
	}
	before, after := byID(version-1), byID(version)
	for id, row := range before {
		if now, kept := after[id]; !kept {
			all = append(all, changed{version, 0, "delete", row})
		} else if now != row {
			all = append(all, changed{version, 0, "update_preimage", row}, changed{version, 0, "update_postimage", now})
		}
	}
	for id, row := range after {
		if before[id] == "" {
			all = append(all, changed{version, 0, "insert", row})
		}
	}
	return all
}

func TestChangesAfterRandomOperations(t *testing.T) {
	seeds := allcases.Share(1, 4)
	for i, d := range slices.Repeat(stockKinds(), seeds) {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			s, random := newStock(t, d), rand.New(rand.NewPCG(uint64(i), 37))
			for step := range allcases.Share(8, 25) {
				before := s.newest().Version
				if did := s.randomChange(random, step); did == "restore" { // its changes are whole files
					continue
				}
				for version := before + 1; version <= s.newest().Version; version++ {
					got, err := s.changes(deltaskip.ChangeQuery{From: version, To: &version})
					s.ok(nil, err)
					s.expect(brief(got), brief(s.difference(version))...)
				}
			}
			s.checkReplay()
		})
	}
}

func TestChangesOfVersionsThatWritersShare(t *testing.T) {
	d := stockKinds()[2]
	d.Properties["deltaskip.sharedVersions"] = "true"
	first := newStock(t, d)
	var writers sync.WaitGroup
	for w, s := range []stock{first, stockIn(t, first.Store(), d), stockIn(t, first.Store(), d)} {
		for g := range 3 {
			writers.Go(func() {
				for step := range 6 {
					var err error
					if id := w*10 + step%2; g == 0 {
						_, err = s.Append(t.Context(), s.batch(stockRow(1000+w*10+step, 0)))
					} else {
						_, err = s.Upsert(t.Context(), s.batch(stockRow(id, step*3+g)), "id")
					}
					if err != nil {
						t.Error(err)
					}
				}
			})
		}
	}
	writers.Wait()
	first.checkReplay()
}

func TestFollowerResumesWithoutLoss(t *testing.T) {
	s := newStock(t, stockKinds()[0])
	written := make(chan int64, 1)
	go func() {
		defer close(written)
		writer, random := stockIn(t, s.Store(), stockKinds()[0]), rand.New(rand.NewPCG(1, 2))
		for step := range 20 {
			writer.randomChange(random, step)
		}
		writer.add(`{"id":-1}`)
		written <- writer.newest().Version
	}()
	var saved, pending []changed
	next, random := int64(0), rand.New(rand.NewPCG(3, 4))
	done := errors.New("done")
	q := deltaskip.ChangeQuery{Follow: true, Poll: time.Millisecond, AfterVersion: func(version int64) error {
		if version != next {
			t.Errorf("version %d ended, want %d", version, next)
		}
		saved, pending, next = append(saved, pending...), nil, version+1
		if len(saved) > 0 && saved[len(saved)-1].Row == `{"id":-1}` {
			return done
		}
		return nil
	}}
	for ended := false; !ended; {
		q.From, pending = next, nil
		for batch, err := range s.Changes(t.Context(), q) {
			if ended = err != nil; ended && err != done {
				t.Error(err)
			}
			if ended || random.IntN(8) == 0 { // a crash, maybe in the middle of a version
				break
			}
			for _, row := range s.objects(batch) {
				pending = append(pending, changeOf(row))
			}
		}
	}
	if last := <-written; next != last+1 {
		t.Errorf("followed up to version %d of %d", next-1, last)
	}
	s.expect(brief(saved), brief(s.checkReplay())...)
}

func TestFollowerEnds(t *testing.T) {
	s := newStock(t, deltaskip.Definition{})
	s.add(`{"id":1}`)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var got error
	for _, got = range s.Changes(ctx, deltaskip.ChangeQuery{Follow: true, Poll: time.Hour}) {
		cancel()
	}
	if !errors.Is(got, context.Canceled) {
		t.Errorf("after the context ended: %v", got)
	}
	_, err := s.changes(deltaskip.ChangeQuery{From: 1, Follow: true, AfterVersion: func(int64) error {
		return s.Store().Delete(t.Context(), deltalog.CommitName(1))
	}})
	if err == nil || !strings.Contains(err.Error(), "deleted or replaced") {
		t.Errorf("after the log was deleted: %v", err)
	}
}

// failsAt checks that changes end with an error about a version, after some rows.
func (s stock) failsAt(from, version int64, reason error, text string, before ...string) {
	s.t.Helper()
	got, err := s.changes(deltaskip.ChangeQuery{From: from})
	e, ok := errors.AsType[*deltaskip.ChangesError](err)
	if !ok || e.Version != version || reason != nil && !errors.Is(err, reason) || !strings.Contains(err.Error(), text) {
		s.t.Fatalf("from version %d: %v", from, err)
	}
	s.expect(brief(got), before...)
}

func TestChangesWithoutChangeData(t *testing.T) {
	s, ctx := newStock(t, deltaskip.Definition{Properties: properties{vectorsOn: "true"}}), t.Context()
	s.add(`{"id":1}`, `{"id":2}`)
	s.ok(s.Delete(ctx, "id = 1"))
	s.ok(s.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(1))}))
	s.ok(s.Upsert(ctx, s.batch(`{"id":2,"v":5}`), "id"))
	s.failsAt(0, 4, deltaskip.ErrChangesNotRecorded, feedOn,
		`1 insert {"id":1}`, `1 insert {"id":2}`, `2 delete {"id":1}`, `3 insert {"id":1}`)
	s.failsAt(6, 6, nil, "newest version is 4")
	got, err := s.changes(deltaskip.ChangeQuery{From: 5})
	s.ok(nil, err)
	s.expect(brief(got))
}

func TestChangesHaveTheFilesAmongActions(t *testing.T) {
	s, ctx := newStock(t, deltaskip.Definition{Properties: properties{feedOn: "true"}}), t.Context()
	s.add(`{"id":1}`, `{"id":2}`)
	_, files, err := s.BeginWhere(ctx, deltaskip.Read{SQL: "true"})
	s.ok(nil, err)
	twin := *files[0].Add
	data, _, err := s.Store().Get(ctx, twin.Path, 1<<20)
	s.ok(nil, err)
	twin.Path, twin.DataChange = "twin.parquet", true
	s.ok(nil, s.Store().PutIfAbsent(ctx, twin.Path, data))
	o := deltaskip.ChangeOptions{Actions: []deltaskip.Action{&twin}}
	upsert := deltaskip.UpsertOptions{Keys: []string{"id"}, Actions: o.Actions, InsertOnly: true}

	// Change data would hide the file.
	_, deleting := s.DeleteWith(ctx, "id = 1", o)
	_, beside := s.TransactWith(ctx, o, func(tx *deltaskip.Tx) error { _, err := tx.Delete(ctx, "id = 1"); return err })
	_, within := s.Transact(ctx, func(tx *deltaskip.Tx) error {
		_, err := tx.UpsertWith(ctx, upsert, s.batch(`{"id":1}`))
		return err
	})
	for i, err := range []error{deleting, beside, within} {
		if !errors.Is(err, deltaskip.ErrTransaction) {
			t.Errorf("case %d: got %v", i, err)
		}
	}

	s.ok(s.UpsertWith(ctx, upsert, s.batch(`{"id":1}`))) // a MERGE that changes no row itself
	got, err := s.changes(deltaskip.ChangeQuery{From: 2})
	s.ok(nil, err)
	s.expect(brief(got), `2 insert {"id":1}`, `2 insert {"id":2}`)
}

func TestChangesAcrossSchemas(t *testing.T) {
	s, ctx := newStock(t, deltaskip.Definition{PartitionBy: []string{"part"}}), t.Context()
	s.add(`{"id":1,"part":"p","v":1}`)
	s.ok(s.AddColumns(ctx, longField("w")))
	names := func(q deltaskip.ChangeQuery) (names []string) {
		schema, err := s.ChangesSchema(ctx, q)
		s.ok(nil, err)
		for batch, err := range s.Changes(ctx, q) {
			if s.ok(nil, err); !batch.Schema().Equal(schema) {
				t.Errorf("got %v, want %v", batch.Schema(), schema)
			}
		}
		for _, f := range schema.Fields() {
			names = append(names, f.Name)
		}
		return names[4:]
	}
	early := deltaskip.ChangeQuery{To: new(int64(1))}
	s.expect(names(early), "w", "_change_type", "_commit_version", "_commit_timestamp")
	s.ok(s.SetProperties(ctx, properties{mapping: "name"}))
	s.expect(names(early), "_change_type", "_commit_version", "_commit_timestamp")
	s.ok(s.RenameColumn(ctx, "part", "area"))
	s.add(`{"id":2,"area":"q"}`)
	s.ok(s.DropColumns(ctx, "s.b"))
	s.failsAt(0, 4, deltaskip.ErrSchemaChanged, "part was renamed to area", `1 insert {"id":1,"part":"p","v":1}`)
	s.failsAt(4, 6, deltaskip.ErrSchemaChanged, "s.b was dropped", `5 insert {"area":"q","id":2}`)
	s.ok(s.AddColumns(ctx, longField("_Commit_Version")))
	s.failsAt(7, 7, nil, "has a column _Commit_Version")
}

func deleteFiles(t *testing.T, pattern string) {
	names, _ := filepath.Glob(pattern)
	for _, name := range names {
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
}

func TestChangesThatAreGone(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	store := folderStore(t, dir)
	d := deltaskip.Definition{Properties: properties{feedOn: "true", "delta.checkpointInterval": "3"}}
	table, err := deltaskip.Create(ctx, store, stockSchema, d, deltaskip.Options{})
	s := stock{table, t}
	s.ok(nil, err)
	s.add(`{"id":1}`)
	s.ok(s.Upsert(ctx, s.batch(`{"id":1,"v":1}`), "id"))
	s.add(`{"id":2}`)
	table.Close() // waits for the checkpoint
	s = stockIn(t, store, d)
	deleteFiles(t, filepath.Join(dir, "_change_data", "*"))
	s.failsAt(1, 2, deltaskip.ErrChangesGone, "vacuumed", `1 insert {"id":1}`)
	for version := range int64(3) {
		s.ok(nil, store.Delete(ctx, deltalog.CommitName(version)))
	}
	s.failsAt(1, 1, deltaskip.ErrChangesGone, "the log holds 3")
	_, err = s.changes(deltaskip.ChangeQuery{FromTime: time.Unix(1, 0)})
	if !errors.Is(err, deltaskip.ErrChangesGone) {
		t.Errorf("from a time that was cleaned up: %v", err)
	}
	got, err := s.changes(deltaskip.ChangeQuery{From: 3})
	s.ok(nil, err)
	s.expect(brief(got), `3 insert {"id":2}`)
}

func (s stock) history() (all []deltaskip.HistoryEntry) {
	for e, err := range s.History(s.t.Context()) {
		s.ok(nil, err)
		all = append(all, e)
	}
	return all
}

func TestHistoryAndChangesAgreeOnTimes(t *testing.T) {
	s, ctx := newStock(t, deltaskip.Definition{}), t.Context()
	for id := range 6 { // faster than the clock ticks
		if s.add(stockRow(id, 0)); id == 2 {
			time.Sleep(time.Until(s.history()[0].Time) + time.Millisecond) // the times of files may be ahead
			s.ok(s.SetProperties(ctx, properties{stampsOn: "true"}))
		}
	}
	history := s.history()
	if e := history[0]; len(history) != 8 || e.Version != 7 || e.Operation != "WRITE" ||
		e.Parameters["mode"] != "Append" || e.Metrics["numOutputRows"] != "1" ||
		e.Time.UnixMilli() != *e.Info.InCommitTimestamp() || e.Engine == "" {
		t.Fatalf("%+v", history)
	}
	for _, e := range history {
		got, err := s.changes(deltaskip.ChangeQuery{FromTime: e.Time, ToTime: e.Time})
		s.ok(nil, err)
		if writes := e.Operation == "WRITE"; writes != (len(got) == 1) ||
			writes && (got[0].Version != e.Version || got[0].Millis != e.Time.UnixMilli()) {
			t.Errorf("version %d at %v: %v", e.Version, e.Time, got)
		}
	}
	for since, want := range map[time.Time]int{time.Unix(1, 0): 6, history[0].Time.Add(time.Millisecond): 0} {
		if got, err := s.changes(deltaskip.ChangeQuery{FromTime: since}); err != nil || len(got) != want {
			t.Errorf("since %v: %v, %v", since, got, err)
		}
	}
	for _, q := range []deltaskip.ChangeQuery{
		{From: -1}, {From: 2, To: new(int64(1))}, {From: 1, FromTime: time.Now()},
		{FromTime: time.Now().Add(time.Hour)}, {FromTime: history[0].Time, ToTime: history[1].Time}, {Poll: -1},
	} {
		if got, err := s.changes(q); err == nil {
			t.Errorf("%+v: %v", q, got)
		}
	}
}

// A restore removes files that have another column of the same name, whose values the new schema doesn't find.
func TestChangesOfARestoreAcrossColumnsOfOneName(t *testing.T) {
	s, ctx := newStock(t, deltaskip.Definition{Properties: properties{mapping: "name"}}), t.Context()
	s.add(`{"id":1,"v":1}`)
	s.ok(s.DropColumns(ctx, "v"))
	s.ok(s.AddColumns(ctx, longField("v")))
	s.add(`{"id":2,"v":2}`)
	s.ok(s.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(1))}))
	s.failsAt(5, 5, deltaskip.ErrSchemaChanged, "v is another column than before: scan the table")

	// No file changes, but row 1 gets a value.
	s.ok(s.DropColumns(ctx, "v"))
	s.ok(s.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(1))}))
	s.failsAt(6, 7, deltaskip.ErrSchemaChanged, "v came back")

	// A renamed column keeps its values.
	s.ok(s.RenameColumn(ctx, "v", "w"))
	s.add(`{"id":3,"w":3}`)
	s.ok(s.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(1))}))
	got, err := s.changes(deltaskip.ChangeQuery{From: 10})
	s.ok(nil, err)
	s.expect(brief(got), `10 delete {"id":3,"v":3}`)
}

// An open table has three rows in as many versions, when another table takes its folder. Each call fails, or is about
// the new table.
func TestCallsOnATableThatWasCreatedAgain(t *testing.T) {
	ctx := t.Context()
	calls := map[string]func(s stock) (added []string, err error){
		"append": func(s stock) ([]string, error) {
			_, err := s.Append(ctx, rowOfStock(t, `{"id":9}`))
			return []string{`{"id":9}`}, err
		},
		"upsert": func(s stock) ([]string, error) {
			_, err := s.Upsert(ctx, rowOfStock(t, `{"id":9}`), "id")
			return []string{`{"id":9}`}, err
		},
		"delete": func(s stock) ([]string, error) {
			_, err := s.Delete(ctx, "id = 1")
			return nil, err
		},
		"resumed changes": func(s stock) ([]string, error) {
			got, err := s.changes(deltaskip.ChangeQuery{From: 2})
			if len(got) > 0 || !errors.Is(err, deltaskip.ErrChangesGone) {
				s.t.Errorf("%v, %v", got, err)
			}
			return nil, err
		},
	}
	for name, call := range calls {
		for _, versions := range []int{1, 3, 5} {
			t.Run(fmt.Sprint(name, " ", versions), func(t *testing.T) {
				dir, d := t.TempDir(), deltaskip.Definition{Properties: properties{vectorsOn: "true"}}
				filler := stockAt(t, dir, d)
				for range 3 {
					filler.add(`{"id":1}`)
				}
				filler.Close() // no checksum file is written later
				old := stockAt(t, dir, d)
				old.ok(old.Count(ctx, deltaskip.Where("id = 1")))
				old.ok(nil, os.RemoveAll(filepath.Join(dir, deltalog.Dir)))
				fresh := stockAt(t, dir, d)
				for range versions {
					fresh.add(`{"id":7}`)
				}
				want := fresh.rows()
				if added, err := call(old); err == nil {
					want = append(want, added...)
				}
				fresh.expect(fresh.rows(), want...)
				if n, err := old.Count(ctx, deltaskip.Query{}); err != nil || n != int64(len(want)) {
					t.Errorf("%d rows, %v", n, err)
				}
			})
		}
	}
}

// rowOfStock is like [stock.batch], without a look at any log.
func rowOfStock(t *testing.T, object string) arrow.RecordBatch {
	batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, stockSchema, strings.NewReader("["+object+"]"))
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

// Processes insert, delete and mark rows at once, and the table has no change data feed.
func TestChangesOfSharedVersionsWithoutChangeData(t *testing.T) {
	d := deltaskip.Definition{Properties: properties{vectorsOn: "true", "deltaskip.sharedVersions": "true"}}
	first, ctx := newStock(t, d), t.Context()
	first.add(`{"id":1}`, `{"id":2}`, `{"id":3}`, `{"id":4}`, `{"id":5}`)
	first.add(`{"id":6}`)
	own := deltaskip.UpsertOptions{Keys: []string{"id"}, OwnVersion: true}
	var alone deltaskip.ChangeResult
	calls := []func(s stock) error{
		func(s stock) error { _, err := s.Upsert(ctx, rowOfStock(t, `{"id":10}`), "id"); return err },
		func(s stock) error { _, err := s.Upsert(ctx, rowOfStock(t, `{"id":11}`), "id"); return err },
		func(s stock) error { _, err := s.Delete(ctx, "id = 1"); return err },
		func(s stock) error { _, err := s.Delete(ctx, "id = 6"); return err },
		func(s stock) (err error) { alone, err = s.UpsertWith(ctx, own, rowOfStock(t, `{"id":12}`)); return err },
	}
	var processes []stock
	for range calls {
		processes = append(processes, stockIn(t, first.Store(), d))
	}
	collecting := fmt.Sprintf(`{"commitInfo":{"timestamp":%d,"deltaskip.collecting":true}}`, time.Now().UnixMilli())
	first.ok(nil, first.Store().PutIfAbsent(ctx, deltalog.CommitName(3), []byte(collecting)))
	for _, s := range processes {
		s.newest()
	}
	var running sync.WaitGroup
	for i, call := range calls {
		running.Go(func() {
			if err := call(processes[i]); err != nil {
				t.Error(err)
			}
		})
	}
	running.Wait()
	if all := first.checkReplay(); len(all) != 11 || alone.Committed.Shared {
		t.Errorf("the changes are %q, and the upsert with OwnVersion has %+v", brief(all), alone.Committed)
	}
}
