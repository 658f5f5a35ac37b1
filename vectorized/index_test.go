package vectorized

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// compileIndexed compiles many reads from a format with one number. They must get an index.
func compileIndexed(t *testing.T, format string) *Program {
	t.Helper()
	var reads []string
	for n := range manyAlternatives {
		reads = append(reads, fmt.Sprintf(format, n))
	}
	p := mustCompile(t, Options{}, reads...)
	if !slices.ContainsFunc(p.nodes, func(n *planNode) bool { return n.indexes != nil }) {
		t.Fatal("the reads got no index")
	}
	return p
}

// boundsOf returns the facts of a file whose values in a numeric column lie between two small numbers.
func boundsOf(column string, lower, upper int) fileFacts {
	const zero = ordinals / 2
	c := testColumn(column)
	return fileFacts{bounded: true, noNull: true, lower: nth(c, zero+lower), upper: nth(c, zero+upper)}
}

// mayMatchFile evaluates a program for one file, given its facts by column.
func mayMatchFile(t *rapid.T, p *Program, file map[string]fileFacts) bool {
	facts := map[*schema.Column]*colstats.Facts{}
	for name, known := range file {
		c := testColumn(name)
		facts[c] = makeFacts(t, c, []fileFacts{known})
	}
	return evaluate(t, p, facts, 1, false).may[0]
}

// A box around d < 0 would leave out NaN, which is greater than all numbers. Invariant 1.
func TestIndexKeepsFilesWithNaN(t *testing.T) {
	p := compileIndexed(t, "l = %[1]d AND i <> %[1]d AND (d < -%[1]d OR d = CAST('NaN' AS DOUBLE))")
	rapid.Check(t, func(t *rapid.T) {
		key := rapid.IntRange(0, manyAlternatives-1).Draw(t, "key")
		d := boundsOf("d", 1, 2)
		d.mayNaN = rapid.Bool().Draw(t, "NaN")
		file := map[string]fileFacts{"l": boundsOf("l", key, key), "i": boundsOf("i", -1, -1), "d": d}
		if got := mayMatchFile(t, p, file); got != d.mayNaN {
			t.Fatalf("may match is %t", got)
		}
	})
}

// The file meets the boxes of all reads, but at most one read matches. The search gives up early. Invariant 1.
func TestIndexLeavesUndecidedFilesToTheKernels(t *testing.T) {
	p := compileIndexed(t, "l = %[1]d AND (i = %[1]d OR i2 <> 0)")
	rapid.Check(t, func(t *rapid.T) {
		for _, key := range []int{-1, 0, rapid.IntRange(1, manyAlternatives-2).Draw(t, "key"), manyAlternatives - 1} {
			file := map[string]fileFacts{
				"l":  boundsOf("l", 0, manyAlternatives),
				"i":  boundsOf("i", key, key),
				"i2": boundsOf("i2", 0, 0),
			}
			if got := mayMatchFile(t, p, file); got != (key >= 0) {
				t.Fatalf("i = %d: may match is %t", key, got)
			}
		}
	})
}

// bindWithIntegers binds a statement to a batch of n integers, from 0 on.
func bindWithIntegers(t *testing.T, sql string, n int, table *schema.Table, env predicate.Env) *predicate.Predicate {
	t.Helper()
	statement, err := predicate.Prepare(sql)
	if err != nil {
		t.Fatal(err)
	}
	b := drawnBatch{statement: statement, types: []schema.Type{{Kind: schema.Integer}}}
	for v := range int64(n) {
		b.rows = append(b.rows, []predicate.Value{predicate.IntOf(schema.Integer, v)})
	}
	bound, err := predicate.Bind(b.whole(t), table, env)
	if err != nil {
		t.Fatal(err)
	}
	return bound
}

// The hour is 9 in the zone of the last read, and 0 in that of the others. Invariant 1.
func TestIndexKeepsTheZoneOfAComputedOperand(t *testing.T) {
	east := predicate.Env{Zone: time.FixedZone("+09:00", 9*3600)}
	midnight := predicate.Value{Type: testColumn("ts").Type}
	file := map[string]fileFacts{
		"l": boundsOf("l", 0, 0), "i": boundsOf("i", 1, 1),
		"ts": {bounded: true, noNull: true, lower: midnight, upper: midnight},
	}
	for _, rows := range []int{maxBoxes, maxBoxes + 1} {
		reads := mustBind(t, numbered("l = %[1]d AND i <> %[1]d", manyAlternatives)...)
		p, err := Compile(append(reads, bindWithIntegers(t, "hour(ts) + i - 10 = ?", rows, testTable, east)), Options{})
		if err != nil {
			t.Fatal(err)
		}
		rapid.Check(t, func(t *rapid.T) {
			if !mayMatchFile(t, p, file) {
				t.Fatalf("%d rows: the file is skipped", rows)
			}
		})
	}
}
