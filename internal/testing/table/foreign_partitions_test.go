package table

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// foreignPartition returns a table with the ids 1 to 6 in two files, whose partition column p has the given text.
func foreignPartition(t *testing.T, typ, metadata, text string, vectors bool) *deltaskip.Table {
	fields, _ := json.Marshal(`{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}},` +
		`{"name":"p","type":"` + typ + `","nullable":true,"metadata":{` + metadata + `}}]}`)
	const features = `["typeWidening","deletionVectors"]`
	lines := []string{
		`{"protocol":{"minReaderVersion":3,"minWriterVersion":7,"readerFeatures":` + features +
			`,"writerFeatures":` + strings.Replace(features, "[", `["changeDataFeed",`, 1) + `}}`,
		fmt.Sprintf(`{"metaData":{"id":"t","format":{"provider":"parquet"},"schemaString":%s,"partitionColumns":["p"],`+
			`"configuration":{"delta.enableChangeDataFeed":"true","delta.enableDeletionVectors":"%t"}}}`,
			fields, vectors),
	}
	store := &storetest.Mem{}
	var errs []error
	files := map[string][]byte{"a": parquettest.FileOf(t, 1, 2, 3), "b": parquettest.FileOf(t, 4, 5, 6)}
	for name, data := range files {
		errs = append(errs, store.Put(t.Context(), name, data))
		lines = append(lines, fmt.Sprintf(`{"add":{"path":%q,"partitionValues":{"p":%q},"size":%d,`+
			`"modificationTime":1,"dataChange":true,"stats":"{\"numRecords\":3}"}}`, name, text, len(data)))
	}
	commit := []byte(strings.Join(lines, "\n"))
	errs = append(errs, store.Put(t.Context(), "_delta_log/00000000000000000000.json", commit))
	table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{})
	if err := errors.Join(append(errs, err)...); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { table.Close() })
	return table
}

func TestEveryCallTakesPartitionValuesOfOtherWriters(t *testing.T) {
	const widened = `"delta.typeChanges":[{"fromType":"float","toType":"double"}]`
	for _, tt := range []struct{ typ, metadata, text, where, value string }{
		{"string", "", "", "p IS NULL", array.NullValueStr},
		{"binary", "", `\u0061`, "p = X'5C7530303631'", "XHUwMDYx"},
		{"double", "", "-inf", "p < -1e308", "-Inf"},
		{"double", widened, "0.1", "p = 0.1D", "0.1"},
		{"interval year to month", "", "INTERVAL '-1-2' YEAR TO MONTH", "p IS NOT NULL", "-14"},
		{"interval day to second", "", "INTERVAL '0 00:01:00.5' DAY TO SECOND", "id > 0", "60500000"},
		{"interval year", "", "INTERVAL '1-6' YEAR TO MONTH", "id > -1", "18"},
		{"interval hour", "", "INTERVAL '-1 00:00:01' DAY TO SECOND", "id > -2", "-86401000000"},
		{"interval day", "", "", "id > 0 AND p IS NULL", array.NullValueStr},
	} {
		for _, vectors := range []bool{false, true} {
			t.Run(fmt.Sprint(tt.where, " ", vectors), func(t *testing.T) {
				ctx, table := t.Context(), foreignPartition(t, tt.typ, tt.metadata, tt.text, vectors)
				check := func(_ any, err error) {
					t.Helper()
					if err != nil {
						t.Fatal(err)
					}
				}
				ids := func(text string) arrow.RecordBatch {
					s := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)
					batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, s, strings.NewReader(text))
					check(nil, err)
					return batch
				}
				check(table.Delete(ctx, "id = 1 AND "+tt.where))
				check(table.Update(ctx, "id = 2 AND "+tt.where, func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
					return old.SetColumn(0, ids(`[{"id": 20}]`).Column(0))
				}))
				partial := deltaskip.UpsertOptions{Keys: []string{"id"}, Partial: true}
				check(table.UpsertWith(ctx, partial, ids(`[{"id": 4}]`)))
				check(table.Compact(ctx, deltaskip.CompactOptions{}))

				var got []string
				for batch, err := range table.Scan(ctx, deltaskip.Query{Where: tt.where}) {
					check(nil, err)
					for row := range int(batch.NumRows()) {
						got = append(got, batch.Column(0).ValueStr(row))
					}
				}
				if slices.Sort(got); !slices.Equal(got, []string{"20", "3", "4", "5", "6"}) {
					t.Errorf("ids %v", got)
				}
				changes := 0
				for batch, err := range table.Changes(ctx, deltaskip.ChangeQuery{}) {
					check(nil, err)
					for row := range int(batch.NumRows()) {
						if p := batch.Column(1).ValueStr(row); p != tt.value {
							t.Errorf("a change has p = %s", p)
						}
						changes++
					}
				}
				if changes < 9 {
					t.Errorf("%d changes", changes)
				}
			})
		}
	}
}
