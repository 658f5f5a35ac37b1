package vectorized

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/run/effort"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// In these conditions, # is a column. Few values pass the conditions of the first list.
var (
	narrowConditions = []string{
		"# = ?", "# IS NOT NULL AND # = ?", "isnotnull(#) AND ? <= # AND ? >= #", "# <=> ?", "# BETWEEN ? AND ?",
		"# IN (?, ?)", "(# = ? OR # = ?)", "NOT (# < ? OR # > ?)", "# + 1 = ?", "abs(#) = ?", "# = ? AND # % 3 > 0",
		"(# = ? OR # IS NULL)", "(# = ? OR (# IS NULL AND ? IS NULL))",
		"(# = ?) IS TRUE", "# = ? AND # IS DISTINCT FROM ?",
	}
	wideConditions = []string{"# >= 0", "# <> ?", "(# < ? OR # IS NULL)", "# NOT BETWEEN ? AND ?", "# + ? > 9"}
)

// A form is a condition for each of some columns.
type form struct {
	columns    []*schema.Column
	conditions []string
}

func drawForm(rng *rand.Rand, first string) (f form) {
	names := []string{"p", "l", "i"}
	for _, c := range rng.Perm(len(names)) {
		f.columns = append(f.columns, testColumn(names[c]))
	}
	all := slices.Concat(narrowConditions, wideConditions)
	f.conditions = []string{first, wideConditions[rng.IntN(len(wideConditions))], all[rng.IntN(len(all))]}
	f.conditions = f.conditions[:1+rng.IntN(len(names))]
	for i, condition := range f.conditions {
		f.conditions[i] = strings.ReplaceAll(condition, "#", f.columns[i].Path[0])
	}
	return f
}

func (f form) String() string { return strings.Join(f.conditions, " AND ") }

// drawRows draws n rows with values below 8n. Each column has one NULL.
func (f form) drawRows(rng *rand.Rand, n int) []testRow {
	rows := make([]testRow, n)
	for i := range rows {
		rows[i] = testRow{}
		for at, c := range f.columns {
			rows[i][c] = predicate.Value{Type: c.Type, I: rng.Int64N(8 * int64(n)), Null: i == at}
		}
	}
	return rows
}

// reads returns a read around each row, and the same as one batch.
func (f form) reads(t *testing.T, rows []testRow) (each []predicate.Expr, batch predicate.Expr) {
	statement, err := predicate.Prepare(f.String())
	if err != nil {
		t.Fatal(err)
	}
	args := make([][]any, len(rows))
	var fields []arrow.Field
	var arrays []arrow.Array
	for at, condition := range f.conditions {
		c := f.columns[at]
		for offset := range strings.Count(condition, "?") {
			values := make([]predicate.Value, len(rows))
			for i, row := range rows {
				values[i] = row[c]
				values[i].I += int64(2 * offset)
				args[i] = append(args[i], values[i])
			}
			a := makeArray(c.Type, values, 0)
			fields = append(fields, arrow.Field{Type: a.DataType(), Nullable: true})
			arrays = append(arrays, a)
		}
	}
	each = make([]predicate.Expr, len(rows))
	for i := range rows {
		if each[i], err = statement.With(args[i], nil); err != nil {
			t.Fatal(err)
		}
	}
	batch, err = statement.WithBatch(array.NewRecordBatch(arrow.NewSchema(fields, nil), arrays, int64(len(rows))))
	if err != nil {
		t.Fatal(err)
	}
	return each, batch
}

// keptRows evaluates reads on files of one row each, and counts the tests.
func keptRows(t *testing.T, reads []predicate.Expr, files []testRow) (may []uint64, tests int64) {
	p, err := CompileAll(predicate.BindAll(reads, testTable, predicate.Env{}), Options{})
	if err != nil {
		t.Fatal(err)
	}
	var arrays []arrow.Array
	for _, d := range p.Layout().Demands {
		var values []predicate.Value
		for _, row := range files {
			values = append(values, row[d.Column])
		}
		arrays = append(arrays, makeArray(d.Column.Type, values, 0))
	}
	batch, err := colstats.BatchBetween(p.Layout(), len(files), arrays, make([]arrow.Array, len(arrays)))
	if err != nil {
		t.Fatal(err)
	}
	defer batch.Release()
	var r Result
	tests = effort.Tests.Measure(func() { r, err = p.Eval(batch, &Scratch{}) })
	if err != nil {
		t.Fatal(err)
	}
	return r.May, tests
}

// slowAnswers reports for each row whether the slow evaluator finds a read that is TRUE.
func slowAnswers(t *testing.T, reads []predicate.Expr, rows []testRow) []bool {
	answers := make([]bool, len(rows))
	for _, e := range reads {
		read, err := predicate.BindValue(e, testTable, predicate.Env{})
		if err != nil {
			t.Fatal(err)
		}
		for i, row := range rows {
			v, err := predicate.Eval(read, &predicate.Env{}, row)
			if err != nil {
				t.Fatal(err)
			}
			answers[i] = answers[i] || !v.Null && v.I != 0
		}
	}
	return answers
}

// Ten times the reads and ten times the files take about ten times the tests, and not a hundred times, however the
// reads are given. Invariants 1 and 8.
func TestWorkGrowsWithReadsPlusFiles(t *testing.T) {
	const few, many, compared = 100, 1000, 30
	rng := rand.New(rand.NewPCG(1, 2))
	for _, first := range allcases.Sample(4, narrowConditions) {
		f := drawForm(rng, first)
		before := map[string]int64{}
		for _, n := range []int{few, many} {
			centers, files := f.drawRows(rng, n), f.drawRows(rng, n)
			copy(files, centers[:compared/3]) // so that some files match
			each, batch := f.reads(t, centers)
			want := slowAnswers(t, each, files[:compared])
			for way, reads := range map[string][]predicate.Expr{
				"reads": each, "a batch": {batch}, "one OR": {predicate.AnyOf(each...)},
			} {
				name := fmt.Sprintf("%d times %s, as %s", n, f, way)
				may, tests := keptRows(t, reads, files)
				for i, match := range want {
					if colstats.IsSet(may, i) != match {
						t.Fatalf("%s: may match is %t for %v", name, !match, files[i])
					}
				}
				// Kernels test whole words of files, so the counts vary by some tests for each file.
				if limit := 15*before[way] + 100*many; n == many && tests > limit {
					t.Errorf("%s: %d tests, and %d for a tenth of the reads and files", name, tests, before[way])
				}
				before[way] = tests
			}
		}
	}
}

// Each of these reads limits a column to a few values, in a form that hides it. Invariants 1 and 8.
func TestHiddenRangesAreSearched(t *testing.T) {
	const reads, files, compared = 400, 2000, 60
	l, i, p := testColumn("l"), testColumn("i"), testColumn("p")
	var rows []testRow
	for n := range int64(files) {
		rows = append(rows, testRow{
			l: {Type: l.Type, I: 20 * n},
			i: {Type: i.Type, I: n % 7, Null: n%11 == 0},
			p: {Type: p.Type, I: n % 3},
		})
	}
	forms := map[string][]predicate.Expr{}
	for _, format := range []string{
		"(l = %[1]d AND i < %[2]d) IS TRUE",
		"coalesce(l = %[1]d AND i < %[2]d, false)",
		"if(l <> %[1]d OR i > %[2]d, false, true) AND l IS NOT NULL",
		"(l > %[1]d OR l = %[1]d AND i >= 4) AND (l < %[2]d OR l = %[2]d AND i < 2)",
		"(l > %[1]d OR l = %[1]d AND i >= 2) AND (l < %[1]d OR l = %[1]d AND i < 5)",
	} {
		for n := range reads {
			e, err := predicate.Parse(fmt.Sprintf(format, 100*n, 100*n+20), predicate.ParseOptions{})
			if err != nil {
				t.Fatal(err)
			}
			forms[format] = append(forms[format], e)
		}
	}
	for _, f := range []form{
		{[]*schema.Column{l}, []string{"l = ?"}},
		{[]*schema.Column{l, i}, []string{"l = ?", "i > 2"}},
		{[]*schema.Column{l, p}, []string{"l = ?", "p = ?"}},
	} {
		for n := range int64(reads) { // a read for each batch, of which only the first key may be in a file
			keys := make([]testRow, maxBoxes+1)
			for k := range int64(len(keys)) {
				keys[k] = testRow{l: {Type: l.Type, I: 100*(n+k) + min(k, 1)}, p: {Type: p.Type, I: k % 3}}
			}
			_, batch := f.reads(t, keys)
			forms[f.String()] = append(forms[f.String()], batch)
		}
	}
	for name, list := range forms {
		may, tests := keptRows(t, list, rows)
		for n, match := range slowAnswers(t, list, rows[:compared]) {
			if colstats.IsSet(may, n) != match {
				t.Errorf("%s: may match is %t for row %d", name, !match, n)
			}
		}
		if tests > reads*files/10 {
			t.Errorf("%s: %d tests", name, tests)
		}
	}
}

func TestListOfLocalTimesIsOneStep(t *testing.T) {
	var members []string
	for year := range manyAlternatives {
		members = append(members, fmt.Sprintf("TIMESTAMP '%d-01-01 00:00:00'", 1970+year))
	}
	sql := "ts IN (" + strings.Join(members, ", ") + ")"
	p, err := CompileSQL(testTable, []string{sql}, Options{})
	if err != nil || p.nodes[p.may].kind != planStep {
		t.Fatalf("the program is not one step: %v", err)
	}
	const hour = 3600e6
	ts := testColumn("ts")
	e, _ := predicate.Parse(sql, predicate.ParseOptions{})
	files := []testRow{{ts: {Type: ts.Type, I: 17 * hour}}, {ts: {Type: ts.Type, I: 19 * hour}}}
	if may, _ := keptRows(t, []predicate.Expr{e}, files); may[0] != 0b01 {
		t.Errorf("kept %b", may[0])
	}
}
