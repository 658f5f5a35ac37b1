package vectorized

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A drawnBatch is a statement with a table of values.
type drawnBatch struct {
	statement *predicate.Statement
	types     []schema.Type
	rows      [][]predicate.Value
	// plain means that each column is compared as it is, with values of its own type, and only with the batch.
	plain bool
	// openRanges has the places in a row at which an exclusive lower limit stands before an exclusive upper one.
	openRanges []int
}

// asksBetweenNeighbors reports whether a row asks for the values between two neighboring floats or decimals. A step
// knows that there are none. The keys of a batch have room between them, so it keeps the file.
func (b drawnBatch) asksBetweenNeighbors() bool {
	for _, i := range b.openRanges {
		if !isFloat(b.types[i]) && b.types[i].Kind != schema.Decimal {
			continue
		}
		d := domainOf(b.types[i])
		for _, row := range b.rows {
			lower, upper := row[i], row[i+1]
			if !lower.Null && !upper.Null && d.ordinal(lower).next() == d.ordinal(upper) {
				return true
			}
		}
	}
	return false
}

// drawBatch draws a statement over the columns. Most rows repeat a few others, so that many files match none.
func drawBatch(t *rapid.T, columns []*schema.Column, group []string) drawnBatch {
	b := drawnBatch{plain: true}
	const openRange = "%s > ? AND %[1]s < ?"
	var conjuncts []string
	for _, c := range columns {
		forms := []string{
			"%s = ?", "%s = ?", "%s BETWEEN ? AND ?", openRange, "%s >= ? AND %[1]s < ?", "? < %s",
			"%s <= ?", "%s <=> ?", "%s IN (?)",
		}
		name, typ := "`"+c.Path[0]+"`", c.Type
		switch rapid.IntRange(0, 11).Draw(t, "twist") {
		case 9:
			typ, b.plain = drawColumns(t, group)[0].Type, false
		case 10:
			name, b.plain = "coalesce("+name+", "+drawValue(t, typ).SQL()+")", false
		case 7, 8, 11:
			b.plain = false
			forms = []string{
				"(%s = ? OR %[1]s IS NULL)", "%s <> ?", "%s IS NOT NULL AND %[1]s >= ?", "%s NOT IN (?, ?)",
				"%s NOT BETWEEN ? AND ?", "(? IS NULL OR %s < ?)", "NOT (%s > ? AND ? IS NOT NULL)",
				"%s IS DISTINCT FROM ?", "(%s < ?) IS TRUE", "(%s < ?) IS NOT TRUE", "NOT coalesce(%s = ?, false)",
			}
		}
		form := rapid.SampledFrom(forms).Draw(t, "form")
		if form == openRange {
			b.openRanges = append(b.openRanges, len(b.types))
		}
		conjuncts = append(conjuncts, fmt.Sprintf(form, name))
		b.types = append(b.types, slices.Repeat([]schema.Type{typ}, strings.Count(form, "?"))...)
	}
	var err error
	if b.statement, err = predicate.Prepare(strings.Join(conjuncts, " AND ")); err != nil {
		t.Fatal(err)
	}
	t.Log(b.statement, b.types)
	rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
	nulls := rapid.Bool().Draw(t, "nulls")
	distinct := rapid.SampledFrom([]int{1, 3, 10, 40}).Draw(t, "distinct rows")
	for i := range 40 {
		if i >= distinct {
			b.rows = append(b.rows, b.rows[rng.IntN(distinct)])
			continue
		}
		row := make([]predicate.Value, len(b.types))
		for c, typ := range b.types {
			pool := valuesOf(typ)
			if row[c] = pool[rng.IntN(len(pool))]; nulls && rng.IntN(10) == 0 {
				row[c] = predicate.NullOf(typ)
			}
		}
		b.rows = append(b.rows, row)
	}
	return b
}

// whole returns the statement with all rows as a batch.
func (b drawnBatch) whole(t rapid.TB) predicate.Expr {
	var fields []arrow.Field
	var arrays []arrow.Array
	for c, typ := range b.types {
		values := []predicate.Value{predicate.NullOf(typ)} // to be sliced off
		for _, row := range b.rows {
			values = append(values, row[c])
		}
		a := makeArray(typ, values, 1)
		fields, arrays = append(fields, arrow.Field{Type: a.DataType(), Nullable: true}), append(arrays, a)
	}
	e, err := b.statement.WithBatch(array.NewRecordBatch(arrow.NewSchema(fields, nil), arrays, int64(len(b.rows))))
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// each returns the statement with the values of each row.
func (b drawnBatch) each(t *rapid.T) (reads []predicate.Expr) {
	for _, row := range b.rows {
		args := make([]any, len(row))
		for i, v := range row {
			args[i] = v
		}
		e, err := b.statement.With(args, nil)
		if err != nil {
			t.Fatal(err)
		}
		reads = append(reads, e)
	}
	return reads
}

// TestBatches compares a batch, and reads that are gathered into one, with the slow evaluator of each row's own
// predicate, with the reference, and with a program for each row. Invariants 1, 3 and 5.
func TestBatches(t *testing.T) {
	searched := 0
	groups := slices.Sorted(maps.Keys(testGroups))
	rapid.Check(t, func(t *rapid.T) {
		searched += checkBatch(t, testGroups[rapid.SampledFrom(groups).Draw(t, "group")])
	})
	if searched == 0 {
		t.Error("no program had a batch")
	}
}

// checkBatch returns the number of programs that searched a batch.
func checkBatch(t *rapid.T, group []string) (searched int) {
	columns := drawColumns(t, group)
	batch := drawBatch(t, columns, group)
	env := predicate.Env{Zone: rapid.SampledFrom(testZones).Draw(t, "zone")}
	exprs := batch.each(t)
	var reads []*predicate.Predicate
	for _, e := range exprs {
		read, err := predicate.Bind(e, testTable, env)
		discardInvalid(t, err)
		reads = append(reads, read)
	}
	if rapid.IntRange(0, 3).Draw(t, "the check doesn't know the zone") == 3 {
		env.Zone = nil
	}
	whole, err := predicate.Bind(batch.whole(t), testTable, env)
	discardInvalid(t, err) // NULLs of a wrong type, for example

	files := make([]testFile, 8)
	for i := range files {
		files[i] = drawFile(t, columns, rapid.IntRange(1, 3).Draw(t, "rows"))
	}
	const n = 70 // files repeat, to fill more than a word
	facts := map[*schema.Column]*colstats.Facts{}
	for _, c := range columns {
		known := make([]fileFacts, n)
		for i := range known {
			if known[i] = known[i%len(files)]; i < len(files) {
				known[i] = drawFacts(t, c, files[i])
			}
		}
		facts[c] = makeFacts(t, c, known)
	}
	separately := make([]bool, n)
	for _, read := range reads {
		p, err := Compile([]*predicate.Predicate{read}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		for i, may := range evaluate(t, p, facts, len(files), true).may {
			separately[i] = separately[i] || may
		}
	}

	for way, all := range map[string]*predicate.Alternatives{
		"as a batch": predicate.Gather([]*predicate.Predicate{whole}),
		"unbound":    predicate.BindAll(exprs, testTable, env),
		"bound":      predicate.Gather(reads),
	} {
		p, err := CompileAll(all, Options{Verdicts: true})
		if err != nil {
			t.Fatalf("%s: %v", way, err)
		}
		searched += int(b2u(slices.ContainsFunc(p.nodes, func(n *planNode) bool { return n.kind == planBatch })))
		got, reference := evaluate(t, p, facts, n, false), evaluate(t, p, facts, n, true)
		if !slices.Equal(got.may, reference.may) || !slices.Equal(got.partition, reference.partition) ||
			!slices.Equal(got.partial, reference.partial) {
			t.Fatalf("%s: kernels say %v, the reference %v", way, got, reference)
		}
		for i, file := range files {
			// Without bounds, a step still knows that no value is below the smallest of its type.
			bounded := !slices.ContainsFunc(columns, func(c *schema.Column) bool {
				return !colstats.IsSet(facts[c].Bounded, i)
			})
			if batch.plain && bounded && got.may[i] && !separately[i] && !batch.asksBetweenNeighbors() {
				t.Fatalf("%s: file %d may match, but not read by read: %v", way, i, file)
			}
			for _, row := range file {
				match, certain := matches(t, reads, row)
				if match && !(got.may[i] && got.partition[i]) {
					t.Fatalf("%s: file %d is skipped, but %v matches", way, i, row)
				}
				if certain && !match && got.may[i] && !got.partial[i] {
					t.Fatalf("%s: file %d is All, but %v does not match", way, i, row)
				}
				if own, known := matches(t, []*predicate.Predicate{whole}, row); certain && known && own != match {
					t.Fatalf("the batch is %t for %v, but its rows are %t", own, row, match)
				}
			}
		}
	}
	return searched
}

// Reads keep their numbers when they are gathered, also if shapes alternate and a read has many rows.
func TestGatheredReadsAreToldApart(t *testing.T) {
	var sqls []string
	for i := range 300 {
		format := []string{
			"p = %[1]d AND l BETWEEN %[2]d AND %[3]d", "l IN (%[2]d, %[3]d)", "l > %[2]d AND l < %[3]d AND i + 1 > 0",
		}[i%3]
		if i == 100 {
			format = "l + 1 = %[2]d"
		}
		sqls = append(sqls, fmt.Sprintf(format, i%7, 3*i, 3*i+8))
	}
	p, err := CompileSQL(testTable, sqls, Options{})
	if err != nil || len(p.reads) != 4 {
		t.Fatalf("the reads are not in 4 groups: %v", err)
	}
	const files = 200
	batchFor := func(p *Program) *colstats.Batch {
		b := colstats.NewBuilder(p.Layout(), colstats.Options{Zone: time.UTC})
		defer b.Close()
		for i := range files {
			err := b.Append(&colstats.File{
				PartitionValues: map[string]*string{"p": new(fmt.Sprint(i % 9))},
				Stats: fmt.Sprintf(`{"numRecords":2,"minValues":{"l":%d},"maxValues":{"l":%d},"nullCount":{"l":0}}`,
					5*i, 5*i+i%3),
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		batch := b.Flush()
		t.Cleanup(batch.Release)
		return batch
	}
	batch := batchFor(p)
	each := make([][]uint64, len(sqls))
	var s Scratch
	for range 2 { // the second time, the bitmaps are reused
		if err := p.EvalEach(each, batch, &s); err != nil {
			t.Fatal(err)
		}
	}
	for i, sql := range sqls {
		single := mustCompile(t, Options{}, sql)
		if want, err := single.Eval(batchFor(single), &s); err != nil || !slices.Equal(each[i], want.May) {
			t.Fatalf("%s keeps %x, but %x by itself (error: %v)", sql, each[i], want.May, err)
		}
	}
	for file := range files {
		want := slices.IndexFunc(each, func(kept []uint64) bool { return colstats.IsSet(kept, file) })
		if why, ok, err := p.Why(batch, file); err != nil || ok != (want >= 0) || ok && why.Read != want {
			t.Errorf("file %d is kept by read %d (%t, %v), want %d", file, why.Read, ok, err, want)
		}
	}
}

// Invariant 6.
func TestSearchesOfTextsDoNotAllocate(t *testing.T) {
	var sqls []string
	for i := range 100 {
		sqls = append(sqls, fmt.Sprintf("s = 'k%03d' AND e > %d.25 AND d <= %[2]dD", i, i))
	}
	p := mustCompile(t, Options{}, sqls...)
	b := colstats.NewBuilder(p.Layout(), colstats.Options{})
	defer b.Close()
	for _, e := range []string{"7.25", "7.26"} {
		err := b.Append(&colstats.File{Stats: `{"numRecords":2,"minValues":{"s":"k007","e":1,"d":1},` +
			`"maxValues":{"s":"k007","e":` + e + `,"d":2},"nullCount":{"s":0,"e":0,"d":0}}`})
		if err != nil {
			t.Fatal(err)
		}
	}
	batch := b.Flush()
	defer batch.Release()
	var s Scratch
	var r Result
	var err error
	// The count includes the runtime's own allocations. The mean is rounded down, so many runs leave those out.
	n := testing.AllocsPerRun(100, func() { r, err = p.Eval(batch, &s) })
	if err != nil || n > 0 || r.May[0] != 0b10 {
		t.Errorf("%v allocations, files %b, error %v", n, r.May, err)
	}
}

// discardInvalid draws another case if Spark would reject the predicate, too. Any other error fails the test.
func discardInvalid(t *rapid.T, err error) {
	if errors.As(err, new(*predicate.BindError)) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
}
