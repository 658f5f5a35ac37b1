package vectorized

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/schema"
)

// A keyKind turns numbers into values of a type, in the same order.
type keyKind struct {
	typ    string
	format string // for JSON
	suffix string // of a literal in SQL
}

var keyKinds = []keyKind{
	{"long", "%d000000007", ""},
	{"integer", "%d", ""},
	{"double", "%d.5", "D"},
	{"decimal(12,2)", "%d.25", ""},
	{"decimal(38,0)", "%d0000000000000000000007", ""},
	{"string", `"customer-%010d"`, ""},
	{"string", tiedKeys, ""},
}

// tiedKeys has the last digit so far from the others that neighbors get equal keys.
const tiedKeys = `"%05d/a/long/path/%d"`

func (k keyKind) text(n int) string {
	if k.format == tiedKeys {
		return fmt.Sprintf(tiedKeys, n/10, n%10)
	}
	return fmt.Sprintf(k.format, n+1)
}

func (k keyKind) literal(n int) string { return strings.ReplaceAll(k.text(n), `"`, "'") + k.suffix }

const (
	joinedFiles = chunkFiles + 100
	joinedKeys  = 10_000
)

// A keyRange is a file or an alternative. For a file, a negative number means that the value is missing.
type keyRange struct{ day, region, lo, hi int }

func randomKeyRanges(rng *rand.Rand, n, width int) []keyRange {
	ranges := make([]keyRange, n)
	for i := range ranges {
		lo := rng.IntN(joinedKeys)
		day := rng.IntN(1 + rng.IntN(100)) // early days have more than maxJoined of 1,000 alternatives
		ranges[i] = keyRange{day: day, region: rng.IntN(12), lo: lo, hi: lo + rng.IntN(width)}
	}
	return ranges
}

// batch returns a batch whose partition columns have codes.
func (k keyKind) batch(t *testing.T, layout *colstats.Layout, files []keyRange) *colstats.Batch {
	raw := &colstats.Raw{Len: len(files), HasStruct: []uint64{}}
	raw.StatsText = func(row int) ([]byte, error) {
		const stats = `{"numRecords":9,"minValues":{"k":%s},"maxValues":{"k":%s},"nullCount":{"k":0}}`
		if files[row].lo < 0 {
			return nil, nil
		}
		return fmt.Appendf(nil, stats, k.text(files[row].lo), k.text(files[row].hi)), nil
	}
	for _, d := range layout.Demands {
		texts := array.NewStringBuilder(memory.DefaultAllocator)
		for _, f := range files {
			switch {
			case d.Column.Path[0] == "region":
				texts.Append(fmt.Sprint(f.region))
			case d.Column.Path[0] == "d" && f.day >= 0:
				texts.Append(fmt.Sprint(f.day))
			default:
				texts.AppendNull()
			}
		}
		raw.Demands = append(raw.Demands, colstats.RawDemand{ValueText: texts.NewArray()})
	}
	b, err := colstats.NewBatch(layout, raw, colstats.Options{Trust: colstats.FullTrust})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// check compares the surviving files with those of nested loops. The reads test the key, and up to two partition
// columns. It returns the registers that were used.
func (k keyKind) check(t *testing.T, rng *rand.Rand, reads []keyRange, partitions, fileWidth int) []*register {
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"d","type":"integer"},`+
		`{"name":"region","type":"string"},{"name":"k","type":"`+k.typ+`"}]}`, []string{"d", "region"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	var sql []string
	for _, r := range reads {
		terms := []string{"k = " + k.literal(r.lo), fmt.Sprint("d = ", r.day), fmt.Sprintf("region = '%d'", r.region)}
		if r.hi > r.lo {
			terms[0] = fmt.Sprintf("k >= %s AND k < %s", k.literal(r.lo), k.literal(r.hi+1))
		}
		sql = append(sql, strings.Join(terms[:1+partitions], " AND "))
	}
	if partitions == 0 { // one read of one column becomes one step
		sql = []string{strings.Join(sql, " OR ")}
	}
	p, err := CompileSQL(table, sql, Options{})
	if err != nil {
		t.Fatal(err)
	}
	files := randomKeyRanges(rng, joinedFiles, fileWidth)
	for range 20 {
		files[rng.IntN(len(files))].day = -1
		files[rng.IntN(len(files))].lo = -1
		r := reads[rng.IntN(len(reads))]
		for _, key := range []int{max(0, r.lo-1), r.lo, r.hi, r.hi + 1} {
			files[rng.IntN(len(files))] = keyRange{day: r.day, region: r.region, lo: key, hi: key}
		}
	}
	want := make([]bool, len(files))
	for i, f := range files {
		want[i] = slices.ContainsFunc(reads, func(r keyRange) bool {
			return (partitions < 1 || f.day < 0 || f.day == r.day) &&
				(partitions < 2 || f.region == r.region) &&
				(f.lo < 0 || f.lo <= r.hi && f.hi >= r.lo)
		})
	}
	b := k.batch(t, p.Layout(), files)
	defer b.Release()
	var s Scratch
	compare := func() {
		got, err := p.Eval(b, &s)
		if err != nil {
			t.Fatal(err)
		}
		for i, f := range files {
			if colstats.IsSet(got.May, i) != want[i] {
				t.Fatalf("%d alternatives like %.100s, file %+v: want %t", len(reads), sql[0], f, want[i])
			}
		}
	}
	compare()
	withoutAssembly(compare)
	return slices.DeleteFunc(s.run.registers, func(g *register) bool { return g == nil })
}

func TestJoinEqualsNestedLoops(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	joins := func(g *register) bool { return len(g.searches) > 0 && g.searches[0].join.codes != nil }
	for _, k := range keyKinds {
		for _, partitions := range []int{1, 2} {
			for _, width := range []int{1, 50} {
				used := k.check(t, rng, randomKeyRanges(rng, 1000, width), partitions, 300)
				if !slices.ContainsFunc(used, joins) {
					t.Errorf("%v with %d partition columns: no join", k, partitions)
				}
			}
		}
	}
}

func TestSieveEqualsNestedLoops(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, k := range keyKinds {
		var used []*register
		for _, reads := range []int{7, 15, 60, 1000} {
			used = append(used, k.check(t, rng, randomKeyRanges(rng, reads, 3), 0, 5)...)
		}
		if !slices.ContainsFunc(used, func(g *register) bool { return g.sieve != nil }) {
			t.Errorf("%v: no sieve", k)
		}
	}
}
