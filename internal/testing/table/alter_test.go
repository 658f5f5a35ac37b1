package table

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
)

// logged checks the operation and the parameters of the newest commit.
func (s stock) logged(want string) {
	s.t.Helper()
	e := s.history()[0]
	s.expect([]string{e.Operation + " " + string(e.Info.Get("operationParameters"))}, want)
}

// refuses returns a function that checks that a call was refused with some text, and committed nothing.
func (s stock) refuses(text string) func(any, error) {
	before := s.newest().Version
	return func(_ any, err error) {
		s.t.Helper()
		if !errors.Is(err, deltaskip.ErrInvalidDefinition) || !strings.Contains(err.Error(), text) ||
			s.newest().Version != before {
			s.t.Errorf("want %q, got %v", text, err)
		}
	}
}

func (s stock) protocol() []string {
	p := s.newest().Protocol
	return []string{fmt.Sprint(p.MinReaderVersion, p.MinWriterVersion, p.ReaderFeatures, p.WriterFeatures)}
}

func TestSetProperties(t *testing.T) {
	s, ctx := newStock(t, deltaskip.Definition{}), t.Context()
	s.add(stockRow(0, 0), stockRow(3, 0))
	s.ok(s.SetProperties(ctx, properties{"DELTA.enablechangedatafeed": "TRUE", "comment": "stock", "team": "a"}))
	s.logged(`SET TBLPROPERTIES {"properties":"{\"comment\":\"stock\",` +
		`\"delta.enableChangeDataFeed\":\"true\",\"team\":\"a\"}"}`)
	s.expect(s.protocol(), "1 4 [] []")
	if m := s.Head().Metadata; *m.Description != "stock" || len(m.Configuration) != 2 {
		t.Errorf("%+v", m)
	}
	if c, err := s.SetProperties(ctx, properties{feedOn: "true"}); err != nil || c.Version != 2 || c.TxnID != "" {
		t.Errorf("setting it again: %+v, %v", c, err)
	}
	s.ok(s.SetProperties(ctx, properties{vectorsOn: "true", stampsOn: "true"}))
	upgraded := "3 7 [deletionVectors] [appendOnly changeDataFeed checkConstraints deletionVectors generatedColumns " +
		"inCommitTimestamp invariants]"
	s.expect(s.protocol(), upgraded)
	if since := s.Head().Metadata.Configuration["delta.inCommitTimestampEnablementVersion"]; since != "3" {
		t.Errorf("in-commit timestamps since version %q", since)
	}
	if r, err := s.Delete(ctx, "id = 3"); err != nil || r.FilesMarked != 1 {
		t.Errorf("%+v, %v", r, err)
	}
	s.ok(s.UnsetProperties(ctx, "delta.enabledeletionvectors", stampsOn, "team", "comment", "absent", feedOn))
	if m := s.Head().Metadata; m.Description != nil || len(m.Configuration) != 0 {
		t.Errorf("%+v", m)
	}
	s.expect(s.protocol(), upgraded)

	for _, c := range [][3]string{
		{"delta.enableDeletionVector", "true", "did you mean"}, {vectorsOn, "yes", "true or false"},
		{mapping, "id", "no field ids"}, {mapping, "both", "none or name or id"}, {"", "x", "no key"},
		{"delta.constraints.a", "id > 0", "AddConstraint"}, {"delta.minWriterVersion", "7", "leave it out"},
		{"delta.feature.clustering", "supported", "ClusterBy"},
		{"delta.feature.catalogManaged", "supported", "catalog"},
		{"delta.feature.unheardOf", "supported", "not known"}, {"delta.enableIcebergCompatV2", "true", "Iceberg"},
		{"delta.universalFormat.enabledFormats", "hudi", "Hudi"},
		{"delta.columnMapping.maxColumnId", "1", "writers keep"},
		{"delta.compatibility.symlinkFormatManifest.enabled", "true", "symlink"},
		{"delta.dataSkippingStatsColumns", "absent", "absent"}, {"team", "\xff", "UTF-8"},
		{"delta.redirectWriterOnly-preview", "false", "use Spark"},
	} {
		s.refuses(c[2])(s.SetProperties(ctx, properties{c[0]: c[1]}))
	}
	s.ok(s.SetProperties(ctx, properties{mapping: "name"}))
	s.refuses("rewrite")(s.UnsetProperties(ctx, mapping))
	s.refuses("never lowers")(s.UnsetProperties(ctx, "delta.feature.deletionVectors"))
	s.refuses("did you mean")(s.UnsetProperties(ctx, "delta.apendOnly"))
	s.expect(s.rows(), `{"id":0,"part":"a","s":{"a":0},"v":0}`)
}

func TestAlterationsKeepAProtocolThatListsFeatures(t *testing.T) {
	s, ctx := newStock(t, deltaskip.Definition{}), t.Context()
	txn, err := s.Begin(ctx)
	s.ok(nil, err)
	txn.Actions = append(txn.Actions, &action.Protocol{
		MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: []string{},
		WriterFeatures: []string{"appendOnly", "invariants"},
	})
	s.ok(s.Commit(ctx, txn))
	s.ok(s.SetProperties(ctx, properties{feedOn: "true"}))
	s.expect(s.protocol(), "3 7 [] [appendOnly changeDataFeed invariants]")
	if s.Head().Protocol.ReaderFeatures == nil {
		t.Error("reader version 3 needs a list of features")
	}
}

// A racedStore lets another writer go first when a version is about to be committed.
type racedStore struct {
	deltaskip.Store
	rivals sync.Map // by name of the commit
}

// Behind keeps the library from repeating a write, which would overtake a slow rival.
func (*racedStore) Behind() deltaskip.Store { return nil }

func (s *racedStore) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	if rival, ok := s.rivals.LoadAndDelete(name); ok {
		rival.(func())()
	}
	return s.Store.PutIfAbsent(ctx, name, data)
}

// racing opens a table twice. race makes a rival win the nth next version against the first.
func racing(t *testing.T, d deltaskip.Definition) (s, other stock, race func(n int64, rival func())) {
	store := &racedStore{Store: memstore.New()}
	s, other = stockIn(t, store, d), stockIn(t, store.Store, d)
	t.Cleanup(func() {
		for name := range store.rivals.Range {
			t.Errorf("there was no race for %s", name)
		}
	})
	return s, other, func(n int64, rival func()) {
		store.rivals.Store(deltalog.CommitName(s.newest().Version+n), rival)
	}
}

func TestRowTrackingIsTurnedOnBesideWriters(t *testing.T) {
	s, other, race := racing(t, deltaskip.Definition{Properties: properties{vectorsOn: "true"}})
	ctx := t.Context()
	s.add(stockRow(0, 0), stockRow(1, 0))
	s.add(stockRow(2, 0), stockRow(3, 0))
	race(1, func() { other.add(stockRow(4, 0)) })
	race(3, func() { other.ok(other.Delete(ctx, "id = 1")) })
	race(5, func() { other.add(stockRow(5, 0)) })
	s.ok(s.SetProperties(ctx, properties{"delta.enableRowTracking": "true"}))
	var operations []string
	for _, e := range s.history()[:6] {
		operations = append(operations, e.Operation)
	}
	s.expect(operations, "SET TBLPROPERTIES", "WRITE", "ROW TRACKING BACKFILL", "DELETE", "SET TBLPROPERTIES", "WRITE")
	_, files, err := s.BeginWhere(ctx, deltaskip.Read{SQL: "true"})
	s.ok(nil, err)
	ids := map[int64]bool{}
	for _, f := range files {
		ids[*f.BaseRowID] = true
	}
	if m := s.Head().Metadata; len(ids) != 4 || len(s.rows()) != 5 ||
		m.Configuration["delta.rowTracking.materializedRowIdColumnName"] == "" {
		t.Errorf("ids %v, rows %v, properties %v", ids, s.rows(), m.Configuration)
	}
	s.checkReplay()
}

func TestAlterColumns(t *testing.T) {
	const statistics = "delta.dataSkippingStatsColumns"
	d := deltaskip.Definition{PartitionBy: []string{"part"}, Properties: properties{statistics: "id, S.a, v"}}
	s, ctx := newStock(t, d), t.Context()
	items := func(fields ...arrow.Field) arrow.Field {
		return arrow.Field{Name: "items", Type: arrow.ListOf(arrow.StructOf(fields...))}
	}
	s.ok(s.AddColumns(ctx, items(longField("n")), structField("S", longField("c"))))
	s.logged(`ADD COLUMNS {"columns":"[` +
		`{\"column\":{\"metadata\":{},\"name\":\"items\",\"nullable\":true,\"type\":\"array\"}},` +
		`{\"column\":{\"metadata\":{},\"name\":\"s.c\",\"nullable\":true,\"type\":\"long\"}}]"}`)
	s.ok(s.AddColumns(ctx, items(longField("price"))))
	s.refuses("with the type bigint")(s.AddColumns(ctx, arrow.Field{Name: "v", Type: arrow.PrimitiveTypes.Int32}))
	s.ok(s.AddColumns(ctx, longField("a b"))) // needs no column mapping
	s.refuses("no type")(s.AddColumns(ctx, arrow.Field{Name: "w"}))
	s.refuses("")(s.AddColumns(ctx, longField("w"), longField("W")))
	s.add(`{"id":1,"part":"p","v":2,"s":{"a":3,"b":4,"c":5},"items":[{"n":6,"price":7}]}`)
	s.refuses(mapping)(s.RenameColumn(ctx, "v", "w"))
	s.refuses(mapping)(s.DropColumns(ctx, "v"))

	s.ok(s.SetProperties(ctx, properties{mapping: "name"}))
	s.ok(s.DropColumns(ctx, "`a b`"))
	s.ok(s.RenameColumn(ctx, "PART", "sales area"))
	s.logged("RENAME COLUMN " + `{"newColumnPath":"sales area","oldColumnPath":"part"}`)
	s.ok(s.RenameColumn(ctx, "s", "t.u"))
	s.ok(s.RenameColumn(ctx, "items.element.price", "cents"))
	s.ok(s.DropColumns(ctx, "v", "`t.u`.b", "items.element.n"))
	s.logged("DROP COLUMNS " + `{"columns":"[\"v\",\"` + "`t.u`" + `.b\",\"items.element.n\"]"}`)
	s.expect([]string{s.Head().Metadata.Configuration[statistics]}, "id,`t.u`.a")
	s.ok(s.AddColumns(ctx, longField("v"))) // doesn't bring the old values back
	s.add(`{"id":2,"sales area":"q","v":8}`)
	s.expect(s.rows(),
		`{"id":1,"items":[{"cents":7}],"sales area":"p","t.u":{"a":3,"c":5}}`, `{"id":2,"sales area":"q","v":8}`)

	s.ok(s.AddConstraint(ctx, "small", "coalesce(`t.u`.a, 0) < 9"))
	s.refuses("constraint small")(s.RenameColumn(ctx, "`t.u`", "s"))
	s.refuses("constraint small")(s.DropColumns(ctx, "`t.u`.a"))
	s.ok(s.DropColumns(ctx, "`t.u`.c"))
	s.refuses("exists")(s.RenameColumn(ctx, "v", "ID"))
	s.refuses("empty")(s.RenameColumn(ctx, "v", ""))
	s.refuses("no column absent")(s.DropColumns(ctx, "absent"))
	s.refuses("one column")(s.DropColumns(ctx, "id, v"))
	s.refuses("name element")(s.DropColumns(ctx, "items.cents"))
	s.refuses("partitioned")(s.DropColumns(ctx, "`sales area`"))
	s.refuses("last field")(s.DropColumns(ctx, "items.element.cents"))
	s.ok(s.DropConstraint(ctx, "SMALL"))
	s.refuses("last one")(s.DropColumns(ctx, "id", "v", "items", "`t.u`"))
	s.ok(s.DropColumns(ctx, "id", "`t.u`"))
	s.add(`{"v":9}`)
}

// The table keeps statistics and keys in memory. They must follow the columns, not their names.
func TestColumnsSwapTheirNames(t *testing.T) {
	s, ctx := newStock(t, deltaskip.Definition{Properties: properties{mapping: "name", vectorsOn: "true"}}), t.Context()
	other := stockIn(t, s.Store(), deltaskip.Definition{})
	count := func(where string, want int64) {
		t.Helper()
		if n, err := s.Count(ctx, deltaskip.Where(where)); n != want || err != nil {
			t.Errorf("%s: %d, %v", where, n, err)
		}
	}
	s.add(`{"id":1,"v":10}`, `{"id":2,"v":20}`, `{"id":3,"v":30}`)
	s.ok(s.Upsert(ctx, s.batch(`{"id":3,"v":31}`), "id"))
	count("id > 9", 0)
	for _, names := range [][2]string{{"id", "x"}, {"v", "id"}, {"x", "v"}} {
		other.ok(other.RenameColumn(ctx, names[0], names[1]))
	}
	count("id > 9", 3)
	s.ok(s.Upsert(ctx, s.batch(`{"id":20,"v":7}`, `{"id":1,"v":8}`), "id"))
	s.expect(s.rows(), `{"id":1,"v":8}`, `{"id":10,"v":1}`, `{"id":20,"v":7}`, `{"id":31,"v":3}`)
	s.ok(s.DropColumns(ctx, "id"))
	s.ok(s.AddColumns(ctx, longField("id")))
	count("id IS NULL", 4)
	s.ok(s.Upsert(ctx, s.batch(`{"id":10,"v":9}`), "id"))
	count("true", 5)
	s.ok(s.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(1))}))
	s.ok(s.Upsert(ctx, s.batch(`{"id":3,"v":32}`), "id"))
	s.expect(s.rows(), `{"id":1,"v":10}`, `{"id":2,"v":20}`, `{"id":3,"v":32}`)
}

func TestGeneratedColumnsKeepTheirSources(t *testing.T) {
	twice := longField("twice")
	twice.Metadata = arrow.MetadataFrom(properties{"delta.generationExpression": "V * 2"})
	table, err := deltaskip.InMemory(t.Context(), arrow.NewSchema(append(stockSchema.Fields(), twice), nil),
		deltaskip.Definition{Properties: properties{mapping: "id"}})
	s, ctx := stock{table, t}, t.Context()
	s.ok(nil, err)
	defer table.Close()
	s.refuses("generated column twice")(s.RenameColumn(ctx, "v", "w"))
	s.refuses("generated column twice")(s.DropColumns(ctx, "v"))
	s.ok(s.DropColumns(ctx, "v", "twice"))
	s.refuses("generated or default")(s.AddColumns(ctx, twice))
}

func TestClusterBy(t *testing.T) {
	s, other, race := racing(t, deltaskip.Definition{Properties: properties{mapping: "name"}})
	ctx := t.Context()
	if c, err := s.ClusterBy(ctx); err != nil || c.Version != 0 {
		t.Errorf("%+v, %v", c, err)
	}
	s.ok(s.ClusterBy(ctx, "ID", "s.a"))
	s.ok(s.RenameColumn(ctx, "s", "t"))
	s.refuses("clustered")(s.DropColumns(ctx, "t"))
	s.refuses("no statistics")(s.SetProperties(ctx, properties{"delta.dataSkippingNumIndexedCols": "1"}))
	s.refuses("twice")(s.ClusterBy(ctx, "v", "V"))
	s.refuses("absent")(s.ClusterBy(ctx, "absent"))
	s.ok(s.ClusterBy(ctx))
	s.logged(`CLUSTER BY {"newClusteringColumns":"","oldClusteringColumns":"id,t.a"}`)

	race(1, func() { other.ok(other.ClusterBy(ctx, "v")) })
	if _, err := s.DropColumns(ctx, "v"); !errors.Is(err, deltaskip.ErrInvalidDefinition) {
		t.Errorf("dropping a column that became a clustering column: %v", err)
	}
	race(1, func() { other.ok(other.DropColumns(ctx, "id")) })
	if _, err := s.ClusterBy(ctx, "id"); !errors.Is(err, deltaskip.ErrInvalidDefinition) {
		t.Errorf("clustering by a column that was dropped: %v", err)
	}
	partitioned := newStock(t, deltaskip.Definition{PartitionBy: []string{"part"}})
	partitioned.refuses("not both")(partitioned.ClusterBy(ctx, "id"))
}

func TestAlterationsOfTwoWritersBothCount(t *testing.T) {
	s, other, race := racing(t, deltaskip.Definition{})
	ctx := t.Context()
	race(1, func() { other.ok(other.AddColumns(ctx, longField("theirs"))) })
	s.ok(s.SetProperties(ctx, properties{mapping: "name"}))
	race(1, func() { other.ok(other.SetProperties(ctx, properties{vectorsOn: "true"})) })
	s.ok(s.AddColumns(ctx, longField("ours")))
	s.add(`{"theirs":1,"ours":2}`)
	s.expect(s.rows(), `{"ours":2,"theirs":1}`)
	if m := s.Head().Metadata; !m.Enabled(vectorsOn) || m.Configuration["delta.columnMapping.maxColumnId"] != "8" {
		t.Error(m.Configuration)
	}
}

func TestAddConstraint(t *testing.T) {
	for _, level := range []string{"Serializable", "WriteSerializable"} {
		d := deltaskip.Definition{Properties: properties{vectorsOn: "true", "delta.isolationLevel": level}}
		s, other, race := racing(t, d)
		ctx := t.Context()
		violated := func(_ any, err error) {
			t.Helper()
			if !errors.Is(err, deltaskip.ErrConstraintViolated) {
				t.Fatalf("%s: %v", level, err)
			}
		}
		s.add(`{"id":1,"v":1}`, `{"id":2}`, `{"id":3,"v":9}`)
		violated(s.AddConstraint(ctx, "odd", "v % 2 = 1")) // NULL
		s.ok(s.Delete(ctx, "id = 2"))
		race(1, func() { other.add(`{"id":4,"v":4}`, `{"id":5,"v":5}`) })
		violated(s.AddConstraint(ctx, "odd", "v % 2 = 1"))
		s.ok(s.Delete(ctx, "id = 4"))
		race(1, func() { other.ok(other.Upsert(ctx, other.batch(`{"id":1,"v":2}`), "id")) })
		violated(s.AddConstraint(ctx, "odd", "v % 2 = 1"))
		s.ok(s.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(4))}))
		race(1, func() { other.ok(other.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(3))})) })
		violated(s.AddConstraint(ctx, "odd", "v % 2 = 1")) // a smaller deletion vector brings the row back
		s.ok(s.Delete(ctx, "id = 4"))
		race(1, func() { other.add(`{"id":6,"v":3}`, `{"id":7,"v":7}`) })
		if c, err := s.AddConstraint(ctx, "Odd", "v % 2 = 1"); err != nil || c.Passed != 1 {
			t.Fatalf("rows that meet the constraint are no conflict: %+v, %v", c, err)
		}
		s.logged(`ADD CONSTRAINT {"expr":"v % 2 = 1","name":"Odd"}`)
		if _, err := other.Append(ctx, other.batch(`{"v":2}`)); err == nil {
			t.Error("a row that violates the constraint was appended")
		}
		s.refuses("drop it first")(s.AddConstraint(ctx, "ODD", "v > 0"))
		s.refuses("absent")(s.AddConstraint(ctx, "c", "absent > 0"))
		s.refuses("can't be checked")(s.AddConstraint(ctx, "c", "rand() < 2"))
		s.refuses("")(s.AddConstraint(ctx, "c", "v + 1"))
		s.refuses("letters")(s.AddConstraint(ctx, "a b", "true"))
		s.refuses("no constraint")(s.DropConstraint(ctx, "even"))
		s.ok(s.DropConstraint(ctx, "odd"))
		s.logged(`DROP CONSTRAINT {"existed":"true","expr":"v % 2 = 1","name":"odd"}`)
		other.add(`{"v":2}`)
	}
}

func TestRestore(t *testing.T) {
	s, other, race := racing(t, deltaskip.Definition{Properties: properties{mapping: "id", stampsOn: "true"}})
	ctx := t.Context()
	s.add(stockRow(0, 0), stockRow(1, 0))
	s.ok(s.SetProperties(ctx, properties{vectorsOn: "true"}))
	s.ok(s.Delete(ctx, "id = 0"))
	s.ok(s.AddColumns(ctx, longField("w")))
	s.ok(s.ClusterBy(ctx, "w"))
	s.add(`{"w":1}`, `{"w":2}`)
	protocol, at := s.protocol(), s.history()[5].Time

	plan, err := s.Restore(ctx, deltaskip.RestoreOptions{Time: at, DryRun: true})
	if err != nil || plan.Restored != 1 || plan.Replaced != 6 || plan.FilesRestored != 1 || plan.FilesRemoved != 2 ||
		plan.RowsBefore != 3 || plan.RowsAfter != 2 || !plan.DefinitionChanged || s.newest().Version != 6 {
		t.Fatalf("%+v, %v", plan, err)
	}
	race(1, func() { other.add(`{"w":3}`) })
	_, err = s.Restore(ctx, deltaskip.RestoreOptions{Version: &plan.Restored, IfNewest: &plan.Replaced})
	if !errors.Is(err, deltaskip.ErrConflict) {
		t.Fatalf("after another commit: %v", err)
	}
	race(1, func() { other.add(`{"w":4}`) })
	s.ok(s.Restore(ctx, deltaskip.RestoreOptions{Version: &plan.Restored}))
	s.logged(`RESTORE {"timestamp":null,"version":1}`)
	s.expect(s.rows(), s.rowsAt(1)...)
	s.expect(s.protocol(), protocol...)
	if h := s.Head(); h.Metadata.Enabled(vectorsOn) ||
		h.Metadata.Configuration["delta.columnMapping.maxColumnId"] != "7" ||
		!strings.Contains(h.Domains["delta.clustering"].Configuration, "[]") {
		t.Errorf("%v, %v", h.Metadata.Configuration, h.Domains["delta.clustering"])
	}
	if r, err := s.Restore(ctx, deltaskip.RestoreOptions{Version: &plan.Restored}); err != nil || r.Version != 9 {
		t.Errorf("restoring it again: %+v, %v", r, err)
	}
	s.ok(s.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(8))}))
	s.expect(s.rows(), s.rowsAt(8)...)
	s.refuses("clustered")(s.DropColumns(ctx, "w"))

	s.ok(s.SetProperties(ctx, properties{"delta.appendOnly": "true"}))
	for _, o := range []deltaskip.RestoreOptions{
		{Version: new(int64(1)), DryRun: true}, {}, {Version: new(int64(99))}, {Time: time.Unix(1, 0)},
	} {
		if r, err := s.Restore(ctx, o); err == nil {
			t.Errorf("%+v: %+v", o, r)
		}
	}
}

// A restore depends on all files, even if it only adds some. Other writers must not take it for an append.
func TestRestoreIsNoBlindAppend(t *testing.T) {
	d := deltaskip.Definition{Properties: properties{"delta.isolationLevel": "WriteSerializable"}}
	s, other, race := racing(t, d)
	ctx := t.Context()
	s.add(`{"id":1,"v":1}`)
	s.ok(s.Delete(ctx, "true"))
	race(1, func() { other.ok(other.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(1))})) })
	s.ok(s.Upsert(ctx, s.batch(`{"id":1,"v":2}`), "id"))
	s.expect(s.rows(), `{"id":1,"v":2}`)
}

func TestRestoreNeedsItsFiles(t *testing.T) {
	for _, suffix := range []string{".bin", ".parquet"} {
		dir, ctx := t.TempDir(), t.Context()
		s := stockAt(t, dir, deltaskip.Definition{Properties: properties{vectorsOn: "true"}})
		var objects []string
		for id := range 5000 { // too many for a deletion vector in the log itself
			objects = append(objects, fmt.Sprintf(`{"id":%d}`, id))
		}
		s.add(objects...)
		s.ok(s.Delete(ctx, "id % 2 = 0"))
		s.ok(s.Delete(ctx, "true"))
		deleteFiles(t, filepath.Join(dir, "*"+suffix))
		for _, dry := range []bool{true, false} {
			_, err := s.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(2)), DryRun: dry})
			if !errors.Is(err, deltaskip.ErrFilesGone) || !strings.Contains(err.Error(), suffix) ||
				s.newest().Version != 3 {
				t.Errorf("without %s: %v", suffix, err)
			}
		}
	}
}
