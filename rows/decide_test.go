package rows

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// numbered returns a file of n rows. The column i has the position of the row. The column j has it modulo 100, except
// for a NULL in place of 99.
func numbered(t testing.TB, n int, dictionary bool) (*schema.Table, *bytes.Reader) {
	fields := []arrow.Field{field("i", arrow.PrimitiveTypes.Int64), field("j", arrow.PrimitiveTypes.Int64)}
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(fields, nil))
	defer b.Release()
	for i := range int64(n) {
		b.Field(0).(*array.Int64Builder).Append(i)
		b.Field(1).(*array.Int64Builder).AppendValues([]int64{i % 100}, []bool{i%100 != 99})
	}
	record := b.NewRecordBatch()
	defer record.Release()
	data := parquetOfRecord(t, record, pqarrow.DefaultWriterProps(), parquet.WithDictionaryDefault(dictionary))
	return tableOf(t, `{"name":"i","type":"long"},{"name":"j","type":"long"}`, nil, nil), data
}

// selected returns the rows that a search finds.
func selected(t testing.TB, m *Matcher, f *File) (rows []int64, err error) {
	search, err := m.Search(f)
	if err != nil {
		return nil, err
	}
	for _, s := range search.Candidates {
		if err := search.Filter(t.Context(), s, nil); err != nil {
			return nil, err
		}
		for row := range bitset.Each(s.Rows) {
			rows = append(rows, s.First+int64(row))
		}
	}
	return rows, nil
}

// Invariants 1, 3 and 4.
func TestAnErrorKeepsItsPlaceAmongTheHits(t *testing.T) {
	table, data := numbered(t, 2*datacolumn.BatchRows, false)
	const failsAt9000 = "abs(10 DIV (i - 9000)) = 10" // TRUE for the rows before and after
	tests := []struct {
		name    string
		reads   []string
		deleted *deletionvector.Vector
		want    string
		failure string
	}{
		{name: "earlier hits come first", reads: []string{failsAt9000}, want: "8999/0", failure: "row 9000: "},
		{name: "a deleted row doesn't fail", reads: []string{failsAt9000}, deleted: deletionvector.Of(9000),
			want: "8999/0 9001/0"},
		{name: "a row that an earlier read matches doesn't fail", reads: []string{"i = 9000", failsAt9000},
			want: "8999/1 9000/0 9001/1"},
		{name: "a later read doesn't save the row", reads: []string{failsAt9000, "i IN (70, 9000)"},
			want: "70/1 8999/0", failure: "row 9000: "},
		{name: "NULL is no hit", reads: []string{"j - i < 0 AND i BETWEEN 8998 AND 9000"}, want: "8998/0 9000/0"},
		{name: "an unsure read precedes a sure one", reads: []string{"i = 9000 AND rand() < 2", "i IN (8999, 9000)"},
			want: "8999/1 9000/0?"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			m := matcher(t, table, Options{Allocator: arrowtest.Allocator(t)}, tt.reads...)
			f := &File{Data: data, Deleted: tt.deleted}
			got, err := hits(t, m, f)
			if got != tt.want || (err != nil) != (tt.failure != "") || !strings.Contains(fmt.Sprint(err), tt.failure) {
				t.Errorf("hits %q, %v, want %q, %s", got, err, tt.want, tt.failure)
			}
			hit, found, err := m.First(t.Context(), f)
			if !found || err != nil || !strings.HasPrefix(tt.want, fmt.Sprintf("%d/%d", hit.Row, hit.Read)) {
				t.Errorf("first hit %v, %t, %v", hit, found, err)
			}
		})
	}
}

func TestTheFirstHitCompilesNoReadOfALaterRow(t *testing.T) {
	table, data := numbered(t, 1000, false)
	m := matcher(t, table, Options{}, "i + j = 8", "i + j = 4", "i + j = 6")
	if hit, _, err := m.First(t.Context(), &File{Data: data}); err != nil || hit.Read != 1 {
		t.Fatal(hit, err)
	}
	for read := range m.filters.Range {
		if read != 1 {
			t.Errorf("read %v was compiled", read)
		}
	}
}

// Invariants 1 and 3.
func TestASearchFailsOnlyForLiveRows(t *testing.T) {
	for _, dictionary := range []bool{false, true} {
		table, data := numbered(t, 2*datacolumn.BatchRows, dictionary)
		o := Options{Allocator: arrowtest.Allocator(t)}
		m := matcher(t, table, o, "abs(10 DIV (i - 9000)) = 10")
		if got, err := selected(t, m, &File{Data: data}); !strings.Contains(fmt.Sprint(err), "row 9000: ") {
			t.Errorf("dictionary %t: got %v, %v", dictionary, got, err)
		}
		got, err := selected(t, m, &File{Data: data, Deleted: deletionvector.Of(9000)})
		if err != nil || !slices.Equal(got, []int64{8999, 9001}) {
			t.Errorf("dictionary %t, without the row: got %v, %v", dictionary, got, err)
		}

		m = matcher(t, table, o, "array_contains(array(j * 2), 196) AND i < 300")
		if got, err := selected(t, m, &File{Data: data}); err != nil || !slices.Equal(got, []int64{98, 198, 298}) {
			t.Errorf("dictionary %t, with an array: got %v, %v", dictionary, got, err)
		}
	}
}

// A condition is evaluated for the values of a dictionary, and one of them fails. Its rows must not just be dropped.
func TestAnErrorForAValueOfADictionaryIsRaisedInItsRow(t *testing.T) {
	table, data := numbered(t, 1000, true)
	m := matcher(t, table, Options{}, "100 DIV (j - 7) = 100")
	if got, err := hits(t, m, &File{Data: data}); got != "" || err == nil || !strings.Contains(err.Error(), "row 7: ") {
		t.Errorf("hits %q, %v", got, err)
	}
	if got, err := selected(t, m, &File{Data: data}); predicate.ErrorClass(err) != "DIVIDE_BY_ZERO" {
		t.Errorf("rows %v, %v", got, err)
	}
}

// A delete takes the rows that a query with the same predicate returns.
func TestHitsAndSearchesAgreeOnAGuardBelowANot(t *testing.T) {
	table, data := numbered(t, 3, false)
	m := matcher(t, table, Options{}, "NOT (10 / i > 6 AND i <> 0)")
	if got, err := hits(t, m, &File{Data: data}); got != "0/0 2/0" || err != nil {
		t.Errorf("hits %q, %v", got, err)
	}
	if got, err := selected(t, m, &File{Data: data}); !slices.Equal(got, []int64{0, 2}) || err != nil {
		t.Errorf("rows %v, %v", got, err)
	}
}

// Invariant 3, and invariant 4 of package filter.
func TestAValueThatDoesNotFitFailsOnlyItsOwnRow(t *testing.T) {
	table := tableOf(t, `{"name":"id","type":"long"},{"name":"v","type":"integer"}`, nil, nil)
	fields := []arrow.Field{field("id", arrow.PrimitiveTypes.Int64), field("v", arrow.PrimitiveTypes.Int64)}
	for _, dictionary := range []bool{false, true} {
		data := parquetOf(t, fields, `[{"id": 0, "v": 1}, {"id": 1, "v": 5000000000}, {"id": 2, "v": 0}]`,
			parquet.WithDictionaryDefault(dictionary), parquet.WithStats(false))
		o := Options{Allocator: arrowtest.Allocator(t)}
		for _, read := range []string{"id <> 1 AND v > 0", "v > 0 AND id <> 1", "v > 0 AND abs(id) <> 1"} {
			if got, err := hits(t, matcher(t, table, o, read), &File{Data: data}); got != "0/0" || err != nil {
				t.Errorf("dictionary %t, %s: hits %q, %v", dictionary, read, got, err)
			}
		}
		for _, read := range []string{"v > 0", "id <> 2 AND v > 0", "v > 0 AND abs(id) <> 2"} {
			_, err := hits(t, matcher(t, table, o, read), &File{Data: data})
			if !strings.Contains(fmt.Sprint(err), "5000000000") {
				t.Errorf("dictionary %t, %s: %v", dictionary, read, err)
			}
		}
	}
}

// BenchmarkMatches measures finding the half of a file's rows that match.
func BenchmarkMatches(b *testing.B) {
	const rows = 1 << 18
	table, data := numbered(b, rows, false)
	reads := []struct{ name, sql string }{{"comparison", "j < 50"}, {"arithmetic", "(i + j) % 4 = 0"}}
	for _, read := range reads {
		m := matcher(b, table, Options{}, read.sql)
		b.Run("call=All/read="+read.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				for _, err := range m.All(b.Context(), &File{Data: data}) {
					if err != nil {
						b.Fatal(err)
					}
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/rows, "ns/row")
		})
		b.Run("call=Filter/read="+read.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := selected(b, m, &File{Data: data}); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/rows, "ns/row")
		})
	}
}
