package datafile

import (
	"encoding/json"
	"math"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// TestSkippingKeepsEveryMatchingRow writes random rows, and asks random predicates about them. Skipping by the
// statistics of the rows, or by those of the footer, never skips a file in which the slow evaluator finds a matching
// row, and never claims that all rows match if one doesn't.
func TestSkippingKeepsEveryMatchingRow(t *testing.T) {
	table := newTable(t, allTypes(), nil, nil)
	var asked, skipped, skippedByFooter int
	rapid.Check(t, func(rt *rapid.T) {
		n := rapid.IntRange(1, 30).Draw(rt, "rows")
		columns := make([]arrow.Array, table.ArrowSchema().NumFields())
		for i, f := range table.ArrowSchema().Fields() {
			columns[i] = drawArray(rt, memory.DefaultAllocator, f, n)
		}
		store := &storetest.Mem{}
		rowGroup := int64(rapid.SampledFrom([]int{1, 1 << 20}).Draw(rt, "row group"))
		batch := array.NewRecordBatch(table.ArrowSchema(), columns, int64(n))
		adds, err := table.Write(t.Context(), store, Options{RowGroupBytes: rowGroup},
			seq(batch.NewSlice(0, int64(n/2)), batch.NewSlice(int64(n/2), int64(n))))
		if err != nil {
			rt.Fatal(err)
		}
		name, err := action.FileName(adds[0].Path)
		if err != nil {
			rt.Fatal(err)
		}
		footer, err := table.AddFile(t.Context(), store, name, FileOptions{FooterOnly: true})
		if err != nil {
			rt.Fatal(err)
		}
		data, err := store.Open(t.Context(), name)
		if err != nil {
			rt.Fatal(err)
		}
		for range 10 {
			read := drawPredicate(rt, table, batch)
			if read == nil {
				continue
			}
			matching := 0
			matcher, err := rows.Compile([]*predicate.Predicate{read}, rows.Options{})
			if err != nil {
				rt.Fatal(err)
			}
			for _, err := range matcher.All(t.Context(), &rows.File{Data: data}) {
				if err != nil {
					rt.Fatalf("%s: %v", predicate.Text(read.Root), err)
				}
				matching++
			}
			verdicts := judge(rt, table, read, adds[0].Stats, footer.Stats)
			for i, v := range verdicts {
				if v == vectorized.None && matching > 0 || v == vectorized.All && matching < n {
					rt.Errorf("%s matches %d of %d rows, but the verdict is %s: %s",
						predicate.Text(read.Root), matching, n, v, []string{adds[0].Stats, footer.Stats}[i])
				}
			}
			if asked++; verdicts[0] == vectorized.None {
				skipped++
			}
			if verdicts[1] == vectorized.None {
				skippedByFooter++
			}
		}
	})
	t.Logf("of %d predicates, %d skipped the file, and %d by its footer", asked, skipped, skippedByFooter)
	if skipped*30 < asked || skippedByFooter*30 < asked {
		t.Errorf("of %d predicates, only %d skipped the file, and %d by its footer", asked, skipped, skippedByFooter)
	}
}

// drawPredicate compares a column with one of its values, or with a value of another column of its type.
func drawPredicate(t *rapid.T, table *Table, batch arrow.RecordBatch) *predicate.Predicate {
	i := rapid.IntRange(0, int(batch.NumCols())-1).Draw(t, "column")
	f := table.schema.Fields[i]
	col := predicate.Col(f.Name)
	e := predicate.Null(col)
	if _, ok := colstats.ArrowType(f.Type); ok && rapid.IntRange(0, 5).Draw(t, "compare") > 0 {
		values := batch.Column(i)
		if rapid.Bool().Draw(t, "another value") {
			values = drawArray(t, memory.DefaultAllocator, table.ArrowSchema().Field(i), 1)
		}
		at := rapid.IntRange(0, values.Len()-1).Draw(t, "value")
		if values.IsNull(at) {
			return nil
		}
		value := predicate.Lit(cell.At(values, f.Type, at))
		e = rapid.SampledFrom([]func(l, r predicate.Expr) predicate.Expr{
			predicate.Eq, predicate.Ne, predicate.Lt, predicate.Le, predicate.Gt, predicate.Ge, predicate.EqNullSafe,
		}).Draw(t, "operator")(col, value)
	}
	if rapid.Bool().Draw(t, "NOT") {
		e = predicate.Negate(e)
	}
	read, err := predicate.Bind(e, table.schema, predicate.Env{})
	if err != nil {
		t.Fatalf("%s: %v", predicate.Text(e), err)
	}
	return read
}

// judge returns the verdicts of a predicate about files with the given statistics.
func judge(t *rapid.T, table *Table, read *predicate.Predicate, stats ...string) []vectorized.Verdict {
	program, err := vectorized.Compile([]*predicate.Predicate{read}, vectorized.Options{})
	if err != nil {
		t.Fatal(err)
	}
	b := colstats.NewBuilder(program.Layout(), colstats.Options{})
	defer b.Close()
	for _, text := range stats {
		if err := b.Append(&colstats.File{Stats: text}); err != nil {
			t.Fatal(err)
		}
	}
	batch := b.Flush()
	defer batch.Release()
	verdicts := make([]vectorized.Verdict, len(stats))
	if err := program.Verdicts(verdicts, batch, &vectorized.Scratch{}); err != nil {
		t.Fatal(err)
	}
	return verdicts
}

// TestRowsLieWithinTheirBounds compares each row with the bounds of its file, without the allowances that readers make
// for other writers: a maximum of a timestamp is not raised, for example. Invariant 1.
func TestRowsLieWithinTheirBounds(t *testing.T) {
	table := newTable(t, allTypes(), nil, nil)
	rapid.Check(t, func(rt *rapid.T) {
		n := rapid.IntRange(1, 20).Draw(rt, "rows")
		for i, f := range table.ArrowSchema().Fields() {
			field := table.schema.Fields[i]
			if _, ok := colstats.ArrowType(field.Type); !ok || newBounds(field.Type, 32) == nil {
				continue
			}
			values := drawArray(rt, memory.DefaultAllocator, f, n)
			b := newBounds(field.Type, 32)
			b.add(values, present(values))
			lower, hasLower := b.appendLower(nil)
			upper, hasUpper := b.appendUpper(nil)
			if hasNaN(values, field.Type) {
				if hasLower || hasUpper {
					rt.Fatalf("%s has the bounds %s and %s", values, lower, upper)
				}
				continue
			}
			for row := range n {
				if values.IsNull(row) {
					continue
				}
				v := cell.At(values, field.Type, row)
				if hasLower && parseBound(rt, field.Type, string(lower)).Compare(v) > 0 ||
					hasUpper && parseBound(rt, field.Type, string(upper)).Compare(v) < 0 {
					rt.Fatalf("%s: %s lies outside %s to %s", field.Type, values.ValueStr(row), lower, upper)
				}
				if !hasLower || !hasUpper && field.Type.Kind != schema.String {
					rt.Fatalf("%s: there are no bounds", field.Type)
				}
			}
		}
	})
}

func hasNaN(values arrow.Array, typ schema.Type) bool {
	for row := range values.Len() {
		if values.IsValid(row) && math.IsNaN(cell.At(values, typ, row).F) {
			return true
		}
	}
	return false
}

// parseBound reads a bound as Spark casts its text.
func parseBound(t *rapid.T, typ schema.Type, text string) predicate.Value {
	if text[0] == '"' {
		if err := json.Unmarshal([]byte(text), &text); err != nil {
			t.Fatal(err)
		}
	}
	v, err := predicate.CastValue(predicate.StringOf(text), typ, &predicate.Env{})
	if err != nil || v.Null {
		t.Fatalf("%s is no %s: %v", text, typ, err)
	}
	return v
}
