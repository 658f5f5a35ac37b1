package table

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A table with collations takes every write that doesn't have to compare collated strings.
func TestWritesToATableWithCollations(t *testing.T) {
	const (
		protocol = `{"protocol":{"minReaderVersion":1,"minWriterVersion":7,` +
			`"writerFeatures":["collations","domainMetadata"]}}`
		metadata = `{"metaData":{"id":"t","format":{"provider":"parquet"},"partitionColumns":[],"schemaString":%q}}`
		columns  = `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true},{"name":"name",` +
			`"type":"string","nullable":true,"metadata":{"__COLLATIONS":{"name":"spark.UTF8_LCASE"}}}]}`
	)
	type row struct {
		ID   int64
		Name string
	}
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := t.Context()
	store := &storetest.Mem{}
	must(nil, store.Put(ctx, deltalog.CommitName(0), fmt.Appendf(nil, protocol+"\n"+metadata, columns)))
	table := openQuiet(t, store, deltaskip.Options{})
	must(deltaskip.AppendRows(ctx, table, []row{{1, "A"}, {2, "B"}}))
	must(deltaskip.UpsertRows(ctx, table, []row{{2, "C"}}, "id"))
	must(maintenance.Checkpoint(ctx, deltalog.Open(store, deltalog.Options{}), maintenance.CheckpointOptions{}))

	if _, err := deltaskip.UpsertRows(ctx, table, []row{{3, "a"}}, "name"); !errors.Is(err, conflict.ErrKeyType) {
		t.Errorf("an upsert by a collated key: %v", err)
	}
	if _, err := table.Delete(ctx, "name <> 'a'"); err == nil {
		t.Error("a delete has compared collated strings")
	}
	if got := contents(t, store); !slices.Equal(got, []string{"1 A", "2 C"}) {
		t.Errorf("rows: %q", got)
	}
}
