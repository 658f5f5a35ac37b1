package vectorized

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// ordinals is the number of values that a column takes in the tests of long ORs. They all fit a byte.
const ordinals = 250

// nth returns the values of a column in ascending order.
func nth(c *schema.Column, n int) predicate.Value {
	v := predicate.Value{Type: c.Type}
	n = min(n, ordinals-1)
	switch c.Type.Kind {
	case schema.Boolean:
		v.I = int64(2 * n / ordinals)
	case schema.String:
		v.S = fmt.Sprintf("the same head %03d", n)
	case schema.Float, schema.Double:
		v.F = float64(n - ordinals/2)
	case schema.Decimal:
		v.D = decimal128.FromI64(int64(n - ordinals/2))
	default:
		v.I = int64(n - ordinals/2)
	}
	return v
}

// shortRange draws a condition that holds in one or two short ranges. A few are long, and contain others.
func shortRange(rng *rand.Rand, c *schema.Column) string {
	from := rng.IntN(ordinals)
	switch shape := rng.IntN(40); {
	case shape == 0:
		return fmt.Sprintf("`%s` BETWEEN %s AND %s", c.Path[0], nth(c, from).SQL(), nth(c, from+20).SQL())
	case shape < 5:
		return fmt.Sprintf("`%s` IN (%s, %s)", c.Path[0], nth(c, from).SQL(), nth(c, rng.IntN(ordinals)).SQL())
	case shape < 15:
		return fmt.Sprintf("`%s` >= %s AND `%[1]s` < %[3]s", c.Path[0], nth(c, from).SQL(), nth(c, from+2).SQL())
	}
	return fmt.Sprintf("`%s` = %s", c.Path[0], nth(c, from).SQL())
}

// anyCondition draws a condition that need not be a range.
func anyCondition(rng *rand.Rand, c *schema.Column) string {
	name, value := "`"+c.Path[0]+"`", nth(c, rng.IntN(ordinals)).SQL()
	conditions := []string{
		name + " > " + value, name + " <= " + value, name + " <> " + value, name + " IS NULL", name + " IS NOT NULL",
		"(" + name + " IS NULL OR " + name + " = " + value + ")", "i < i2", "i + i2 > 0", shortRange(rng, c),
		"(" + shortRange(rng, c) + " OR i = 3)", "(i > 5 OR " + name + " < " + value + ")",
	}
	return conditions[rng.IntN(len(conditions))]
}

// nearbyFile draws a file of two rows, whose values are mostly close, and facts about its columns.
func nearbyFile(rng *rand.Rand, columns []*schema.Column) (testFile, []fileFacts) {
	file := testFile{{}, {}}
	var all []fileFacts
	for _, c := range columns {
		from, width := rng.IntN(ordinals), []int{0, 0, 1, 2, 50}[rng.IntN(5)]
		if c.Partition {
			width = 0
		}
		f := fileFacts{bounded: true, noNull: true, lower: nth(c, from), upper: nth(c, from+width)}
		file[0][c], file[1][c] = f.lower, f.upper
		switch shape := rng.IntN(12); {
		case shape == 0:
			file[0][c], file[1][c] = predicate.NullOf(c.Type), predicate.NullOf(c.Type)
			f.bounded, f.noNull, f.allNull = false, false, true
		case shape == 1:
			f.bounded, f.noNull = false, false
		case shape == 2 && !c.Partition:
			file[1][c], f.noNull = predicate.NullOf(c.Type), false
		case shape == 3 && isFloat(c.Type):
			file[1][c], f.mayNaN = predicate.Value{Type: c.Type, F: math.NaN()}, true
		}
		all = append(all, f)
	}
	return file, all
}

// TestLongORs compares programs of many alternatives with the rows of files, with the reference, and with programs of
// one alternative each, which are neither merged nor gathered. Invariants 1, 3 and 5.
func TestLongORs(t *testing.T) {
	names := []string{"p", "ps", "by", "sh", "l", "d", "f", "e", "s", "dt", "ts", "bo"}
	searched, indexed, merged := 0, 0, 0
	rapid.Check(t, func(t *rapid.T) {
		picked := rapid.SliceOfNDistinct(rapid.SampledFrom(names), 3, 3, rapid.ID).Draw(t, "columns")
		var columns []*schema.Column
		for _, name := range append(picked, "i", "i2") {
			columns = append(columns, testColumn(name))
		}
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		conjuncts := rapid.IntRange(1, 3).Draw(t, "conjuncts")
		sqls := make([]string, rapid.SampledFrom([]int{manyAlternatives, 100, 180}).Draw(t, "alternatives"))
		name := "`" + picked[0] + "`"
		operand := rapid.SampledFrom([]string{name, name, "if(i2 > 0, " + name + ", NULL)"}).Draw(t, "operand")
		for i := range sqls {
			sqls[i] = strings.ReplaceAll(shortRange(rng, columns[0]), name, operand)
			if rng.IntN(100) == 0 {
				sqls[i] = anyCondition(rng, columns[0])
			}
			for _, c := range columns[1:conjuncts] {
				sqls[i] += " AND " + anyCondition(rng, c)
			}
		}
		reads, err := bindSQL(sqls...)
		if err != nil {
			t.Fatal(err)
		}
		together := reads
		if rapid.Bool().Draw(t, "as one read") {
			if together, err = bindSQL(strings.Join(sqls, " OR ")); err != nil {
				t.Fatal(err)
			}
		}
		p, err := Compile(together, Options{})
		if err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(p.nodes, func(n *planNode) bool { return n.kind == planBatch }) {
			searched++
		}
		if slices.ContainsFunc(p.nodes, func(n *planNode) bool { return n.indexes != nil }) {
			indexed++
		}
		isLong := func(n *planNode) bool { return n.kind == planStep && n.test.edges.len() > 16 }
		if slices.ContainsFunc(p.nodes, isLong) {
			merged++
		}

		files, facts := drawNearbyFiles(t, rng, rapid.SampledFrom([]int{1, 65, 130}).Draw(t, "files"), columns...)
		got := evaluate(t, p, facts, len(files), false)
		reference := evaluate(t, p, facts, len(files), true)
		if !slices.Equal(got.may, reference.may) || !slices.Equal(got.partition, reference.partition) {
			t.Fatalf("kernels say %v, the reference %v", got, reference)
		}
		separately := make([]bool, len(files))
		for _, read := range reads {
			single, err := Compile([]*predicate.Predicate{read}, Options{})
			if err != nil {
				t.Fatal(err)
			}
			for i, may := range evaluate(t, single, facts, len(files), true).may {
				separately[i] = separately[i] || may
			}
		}
		for i, file := range files {
			if len(together) > 1 && got.may[i] != separately[i] {
				t.Fatalf("file %d: may match is %t, but %t read by read", i, got.may[i], separately[i])
			}
			for _, row := range file {
				if match, _ := matches(t, reads, row); match && !(got.may[i] && got.partition[i]) {
					t.Fatalf("file %d is skipped, but %v matches", i, row)
				}
			}
		}
	})
	t.Logf("%d programs had a batch, %d an index, and %d a merged step", searched, indexed, merged)
	if min(searched, indexed, merged) == 0 && allcases.Wanted() { // the few cases of a short run may lack a form
		t.Error("want some of each")
	}
}

// A thousand alternatives must not be tried one by one, in any chunk of a batch. Invariants 2 and 6.
func TestLongORsAreSearched(t *testing.T) {
	const alternatives, files = 1000, 2*chunkFiles + 1
	for name, format := range map[string]string{
		"ranges of one column":  "l BETWEEN %[1]d0 AND %[1]d5",
		"partitions and ranges": "p = %[1]d AND l BETWEEN %[1]d0 AND %[1]d5",
		"partitions and limits": "p = %[1]d AND l < %[1]d5",
		"ranges and limits":     "p >= 0 AND l BETWEEN %[1]d0 AND %[1]d5 AND i > -%[1]d",
		"partitions and LIKE":   "p = %[1]d AND s LIKE 'x%[1]d%%'",
		"ranges and exceptions": "l BETWEEN %[1]d0 AND %[1]d5 AND i <> %[1]d",
	} {
		t.Run(name, func(t *testing.T) {
			var sqls []string
			for i := range alternatives {
				sqls = append(sqls, fmt.Sprintf(format, 2*i+2))
			}
			p := mustCompile(t, Options{}, sqls...)
			b := colstats.NewBuilder(p.Layout(), colstats.Options{})
			for i := range files {
				partition := fmt.Sprint(i % (2 * alternatives))
				stats := fmt.Sprintf(
					`{"numRecords":2,"minValues":{"l":%d},"maxValues":{"l":%[1]d},"nullCount":{"l":0}}`,
					10*(i%(2*alternatives)))
				err := b.Append(&colstats.File{PartitionValues: map[string]*string{"p": &partition}, Stats: stats})
				if err != nil {
					t.Fatal(err)
				}
			}
			batch := b.Flush()
			defer batch.Release()
			var s Scratch
			var r Result
			var err error
			const runs = 4 // the average is rounded down, which hides a stray allocation of the runtime
			allocations := testing.AllocsPerRun(runs, func() { r, err = p.Eval(batch, &s) })
			if err != nil || allocations > 0 {
				t.Fatalf("%v allocations, error %v", allocations, err)
			}
			for i := range files {
				if want := i%2 == 0 && i%(2*alternatives) != 0; colstats.IsSet(r.May, i) != want {
					t.Fatalf("file %d: may match is %t", i, !want)
				}
			}
			used := 0
			for i := range s.run.registers {
				used += int(b2u(s.run.registers[i] != nil))
			}
			if used > 10 {
				t.Errorf("kernels evaluated %d nodes", used)
			}
		})
	}
}

// Invariant 5: gathering the arguments of an OR must not give it a partition predicate that Delta doesn't see.
func TestAGatheredORIsStillOneRead(t *testing.T) {
	pairs := [][2]string{{"p", "l"}, {"p", "ps"}, {"ps", "s"}, {"dt", "d"}, {"l", "ts"}}
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		names := rapid.SampledFrom(pairs).Draw(t, "columns")
		key, ranged := testColumn(names[0]), testColumn(names[1])
		const files = 200
		_, facts := drawNearbyFiles(t, rng, files, key, ranged)
		keys := rapid.SampledFrom([]int{1, ordinals}).Draw(t, "keys")
		var sqls []string
		for range 50 {
			from := 1 + rng.IntN(ordinals)
			to := from + rng.IntN(20) - 1 // some ranges are empty
			sqls = append(sqls, fmt.Sprintf("%s = %s AND %s BETWEEN %s AND %s",
				names[0], nth(key, rng.IntN(keys)).SQL(), names[1], nth(ranged, from).SQL(), nth(ranged, to).SQL()))
		}
		oneShape := rapid.Bool().Draw(t, "one shape")
		if !oneShape {
			sqls = append(sqls, names[1]+" IS NULL")
		}
		gathered, plain := compileBothWays(t, strings.Join(sqls, " OR "))
		if is := gathered.reads[0].rows != nil; keys > 1 && is != oneShape {
			t.Errorf("gathered is %t", is)
		}
		got, want := evaluate(t, gathered, facts, files, false), evaluate(t, plain, facts, files, true)
		if !slices.Equal(got.may, want.may) || !slices.Equal(got.partition, want.partition) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

// compileBothWays compiles a read as usual, and without gathering.
func compileBothWays(t *rapid.T, sql string) (gathered, plain *Program) {
	reads, err := bindSQL(sql)
	if err != nil {
		t.Fatal(err)
	}
	if gathered, err = CompileSQL(reads[0].Table, []string{sql}, Options{}); err != nil {
		t.Fatal(err)
	}
	c := newCompiler()
	c.table = reads[0].Table
	c.add(predicate.Group{Predicate: reads[0]})
	return gathered, c.program(Options{}, wholeReads)
}
