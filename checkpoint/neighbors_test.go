package checkpoint_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// The bounds of a row group or a page mix those of its adds, so one add can hide what is odd about another. This file
// puts all pairs of some kinds of rows into row groups and pages of their own.

// tombstone is a kind of row. The other kinds are the members of an add after its path.
const tombstone = ""

// pairsOf returns all pairs of some values, one after another.
func pairsOf[T any](values []T) (pairs []T) {
	for _, first := range values {
		for _, second := range values {
			pairs = append(pairs, first, second)
		}
	}
	return pairs
}

// storeOfKinds returns a checkpoint with rows of the given kinds. The path of an add is the number of its row.
func storeOfKinds(t *testing.T, add *arrow.StructType, kinds []string) logstore.Store {
	rows := slices.Repeat([]string{removeRow}, len(kinds))
	for i, kind := range kinds {
		if kind != tombstone {
			rows[i] = fmt.Sprintf(`{"add":{"path":"%d",%s}}`, i, kind)
		}
	}
	columns := group("add", add, "remove", group("path", arrow.BinaryTypes.String))
	return storeWith(t, parquetFile(t, columns, "["+strings.Join(rows, ",")+"]"))
}

// pagesOfTwo gives each pair a page. A page of nulls is empty, and so goes on with the next pair.
var pagesOfTwo = []parquet.WriterProperty{
	parquet.WithPageIndexEnabled(true), parquet.WithDictionaryDefault(false),
	parquet.WithBatchSize(2), parquet.WithDataPageSize(1),
}

// addWithBounds returns the type of an add that has statistics of the column id, and the partition column p.
func addWithBounds(id arrow.DataType) *arrow.StructType {
	long, text := arrow.PrimitiveTypes.Int64, arrow.BinaryTypes.String
	bounds := group("id", id)
	nulls := group("id", long)
	return group("path", text, "stats", text,
		"partitionValues", arrow.MapOf(text, text), "partitionValues_parsed", group("p", text),
		"deletionVector", group("storageType", text, "pathOrInlineDv", text),
		"stats_parsed", group("numRecords", long, "minValues", bounds, "maxValues", bounds, "nullCount", nulls))
}

func tableWithID(t *testing.T, id string) *schema.Table {
	const fields = `{"type":"struct","fields":[{"name":"id","type":%q},{"name":"p","type":"string"}]}`
	table, err := schema.Parse(fmt.Sprintf(fields, id), []string{"p"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func statsOf(least, greatest any) string {
	const stats = `{"numRecords":2,"minValues":{"id":%v},"maxValues":{"id":%v},"nullCount":{"id":0}}`
	return fmt.Sprintf(stats, least, greatest)
}

func asText(stats string) string   { return fmt.Sprintf(`"stats":%q`, stats) }
func asStruct(stats string) string { return `"stats_parsed":` + stats }

func inPartition(text, typed string) string {
	return fmt.Sprintf(`"partitionValues":[{"key":"p","value":%q}],"partitionValues_parsed":{"p":%q}`, text, typed)
}

// Lengths of prefixes of formsOfStatistics.
const (
	withStructs     = 3 // each add has a struct
	withoutOddities = 6 // no add has a deletion vector or a partial struct
)

// formsOfStatistics returns kinds of rows. Where a struct can't be trusted, it claims the id 1.
func formsOfStatistics() []string {
	const vector = `"deletionVector":{"storageType":"u","pathOrInlineDv":"01234567890123456789"}`
	one, nine := statsOf(1, 1), statsOf(9, 9)
	kinds := []string{tombstone}
	for i, members := range [][]string{
		{asText(one), asStruct(one)},
		{asText(nine), asStruct(nine)},
		{asText(nine)},
		{asText(one)},
		{},
		{asStruct(one), vector},
		{asStruct(`{"numRecords":2}`)},
		{asText(nine), asStruct(strings.Replace(one, `"numRecords":2,`, "", 1))},
		{asText(`{"tightBounds":false,` + one[1:]), asStruct(one), vector},
	} {
		p := fmt.Sprint(i % 2)
		kinds = append(kinds, strings.Join(append(members, inPartition(p, p)), ","))
	}
	return kinds
}

// Invariants 1 and 2.
func TestPairsOfAddsInRowGroups(t *testing.T) {
	checkPairsOfAdds(t, formsOfStatistics(), 2)
}

func TestPairsOfAddsInPages(t *testing.T) {
	kinds := formsOfStatistics()
	checkPairsOfAdds(t, kinds, 100, pagesOfTwo...)
	checkPairsOfAdds(t, kinds[:len(kinds)-1], 100, pagesOfTwo...) // the last kind protects its whole row group
	checkPairsOfAdds(t, kinds[:withStructs], 100, pagesOfTwo...)  // tombstones then protect no page
}

func TestPairsOfAddsWithoutStatisticsInTheFooter(t *testing.T) {
	for _, leaf := range []string{"add.path", "add.stats", "add.stats_parsed.numRecords"} {
		checkPairsOfAdds(t, formsOfStatistics(), 20, append(pagesOfTwo, parquet.WithStatsFor(leaf, false))...)
	}
}

func TestPairsOfAddsWithoutOneOfTheirColumns(t *testing.T) {
	kinds := formsOfStatistics()[:withoutOddities]
	for _, column := range []string{"deletionVector", "stats", "stats_parsed", "partitionValues_parsed"} {
		t.Run(column, func(t *testing.T) {
			add := withoutField(addWithBounds(arrow.PrimitiveTypes.Int64), column)
			store := byArrow(t, storeOfKinds(t, add, pairsOf(kinds)), 2)
			checkRoutes(t, opened(t, store), opened(t, newRemoteStore(store)), "id = 9 AND p = '0'", nil)
		})
	}
}

func withoutField(s *arrow.StructType, name string) *arrow.StructType {
	return arrow.StructOf(slices.DeleteFunc(s.Fields(), func(f arrow.Field) bool { return f.Name == name })...)
}

func checkPairsOfAdds(t *testing.T, kinds []string, groupRows int64, o ...parquet.WriterProperty) {
	store := storeOfKinds(t, addWithBounds(arrow.PrimitiveTypes.Int64), pairsOf(kinds))
	store = byArrow(t, store, groupRows, o...)
	c := opened(t, store)
	if n := counts(t, c, compile(t, lateTable(t), "id = 9"), checkpoint.Scan{}); n.SkippedByStats == 0 {
		t.Fatal("the statistics exclude no add")
	}
	checkRoutes(t, c, c, "id = 9", nil)
	checkRoutes(t, c, opened(t, newRemoteStore(store)), "id = 9 AND p = '0'", everyThird)
	checkRoutes(t, c, c, "id = 9 AND p = '1'", everyThird)
	checkExcludedAreCounted(t, c, "id = 9")
	checkExcludedAreCounted(t, c, "id = 9 AND p = '0'")
}

func checkExcludedAreCounted(t *testing.T, c *checkpoint.Checkpoint, sql string) {
	t.Helper()
	p := compile(t, lateTable(t), sql)
	for _, seen := range []checkpoint.Seen{nil, everyThird} {
		census := p.Census()
		left := &checkpoint.Left{Layout: census.Layout(), Take: census.Count}
		got := counts(t, c, p, checkpoint.Scan{Seen: seen, Prune: p.Prune(), Left: left})
		got.Add(census.Stats())
		if want := counts(t, c, p, checkpoint.Scan{Seen: seen}); got != want {
			t.Errorf("%s: counted %+v, and without pruning %+v", sql, got, want)
		}
	}
}

func TestTombstonesOfAPrunedRowGroupAreNotCounted(t *testing.T) {
	store := storeOfKinds(t, addWithBounds(arrow.PrimitiveTypes.Int64), []string{tombstone, asStruct(statsOf(1, 1))})
	for _, hasCounts := range []bool{true, false} {
		adds := 0
		scan := checkpoint.Scan{
			Prune: func(*colstats.Batch) []uint64 { return []uint64{0} },
			Left: &checkpoint.Left{Take: func(b *colstats.Batch) error {
				adds += b.Len()
				return nil
			}},
		}
		c := opened(t, byArrow(t, store, 2, parquet.WithStats(hasCounts)))
		survivors(t, c, compile(t, lateTable(t), "id = 9"), scan)
		if adds != 1 {
			t.Errorf("counted %d adds; the footer has null counts: %t", adds, hasCounts)
		}
	}
}

func TestAPruneWithoutAnAnswerKeepsAllPages(t *testing.T) {
	kinds := slices.Repeat([]string{asStruct(statsOf(1, 1))}, 16)
	c := opened(t, byArrow(t, storeOfKinds(t, addWithBounds(arrow.PrimitiveTypes.Int64), kinds), 8, pagesOfTwo...))
	scan := checkpoint.Scan{Prune: func(*colstats.Batch) []uint64 { return nil }}
	if got := survivors(t, c, compile(t, lateTable(t), "id = 1"), scan); len(got) != len(kinds) {
		t.Errorf("only %v survive", got)
	}
}

func TestAScanMayEndBetweenPrunedPages(t *testing.T) {
	kinds := slices.Repeat(pairsOf([]string{asStruct(statsOf(1, 1)), asStruct(statsOf(9, 9))}), 50)
	c := opened(t, byArrow(t, storeOfKinds(t, addWithBounds(arrow.PrimitiveTypes.Int64), kinds), 200, pagesOfTwo...))
	c.SetWorkers(1)
	p := compile(t, lateTable(t), "id = 9")
	var report checkpoint.Report
	scan := checkpoint.Scan{Layout: p.Layout(), Prune: p.Prune(), Report: &report}
	c.Batches(t.Context(), scan)(func(_ *colstats.Batch, err error) bool {
		if err != nil {
			t.Error(err)
		}
		return false
	})
	if report.RowGroups.Load() != 1 {
		t.Errorf("the scan went on to row group %d", report.RowGroups.Load())
	}
}

func TestAFileWithoutAColumnOfAddsHasNone(t *testing.T) {
	columns := group("remove", group("path", arrow.BinaryTypes.String))
	store := storeWith(t, parquetFile(t, columns, "["+removeRow+"]"))
	c := opened(t, byArrow(t, store, 1, oldDeltaRS))
	got := survivors(t, c, compile(t, lateTable(t), "id = 1"), checkpoint.Scan{})
	if got != nil || c.AddsByFooters() != 0 {
		t.Errorf("got %v, and the footers promise %d adds", got, c.AddsByFooters())
	}
}
