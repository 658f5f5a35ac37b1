package vectorized

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/kernel/lanes"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/expressions"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// An origin says where the facts of a test come from.
type origin int

const (
	ofRows origin = iota
	ofStatistics
	ofPartitions // files share entries
	origins
)

// randomColumn returns random facts about n files.
func randomColumn(rng *rand.Rand, c *schema.Column, n int, from origin, mood expressions.Mood) *colstats.Encoded {
	if from == ofStatistics || c.Type.Kind == schema.Array {
		files := make([]fileFacts, n)
		for i := range files {
			files[i] = randomFacts(rng, c, mood)
		}
		return &colstats.Encoded{Entries: *layFacts(c, files, rng.IntN(9), true), Len: n}
	}
	e := columnOfValues(c, expressions.Values(rng, c, mood, n, 0.1))
	if from == ofPartitions {
		for range n {
			e.Codes = append(e.Codes, uint16(rng.IntN(n)))
		}
	}
	return e
}

func columnOfValues(c *schema.Column, values []predicate.Value) *colstats.Encoded {
	layout := &colstats.Layout{Demands: []colstats.Demand{{Column: c, Bounds: true, Nulls: true}}}
	b, err := colstats.BatchFromValues(layout, len(values), []arrow.Array{expressions.Array(c.Type, values)})
	if err != nil {
		panic(err)
	}
	return b.Encoded(0)
}

func randomFacts(rng *rand.Rand, c *schema.Column, mood expressions.Mood) fileFacts {
	f := fileFacts{
		lower: expressions.Value(rng, c, mood), upper: expressions.Value(rng, c, mood),
		bounded: rng.IntN(16) > 0, noNull: rng.IntN(3) > 0, allNull: rng.IntN(16) == 0,
		mayNaN: isFloat(c.Type) && rng.IntN(2) == 0,
	}
	switch {
	case c.Type.Kind == schema.Array:
	case rng.IntN(4) == 0, math.IsNaN(f.lower.F), math.IsNaN(f.upper.F):
		f.upper = f.lower
		f.mayNaN = f.mayNaN || math.IsNaN(f.lower.F)
	case f.lower.Compare(f.upper) > 0:
		f.lower, f.upper = f.upper, f.lower
	}
	return f
}

// A laneCheck compares package lanes with the scalar evaluator.
type laneCheck struct {
	*testing.T
	rng       *rand.Rand
	evaluator lanes.Evaluator // is reused, so its memory has garbage
}

// check compares the bounds of an expression in random files. It returns the share of them that is doubtful.
func (k *laneCheck) check(
	e predicate.Expr, env *predicate.Env, n int, from func() origin, mood expressions.Mood,
) float64 {
	c := newCompiler()
	root := c.node(e, env)
	var columns []*colstats.Encoded
	for _, col := range c.columns {
		columns = append(columns, randomColumn(k.rng, col, n, from(), mood))
	}
	if root.typ().Kind == schema.Boolean {
		return k.checkCondition(c, root, columns, n)
	}
	if domainOf(root.typ()).unordered {
		return 0
	}
	// Compare the expression with the bounds that it should have. That also tests the comparison at its limits.
	probes := [2][]predicate.Value{}
	for file := range n {
		loadFile(c, columns, file)
		s := c.ev.valueSet(root)
		if s.empty || !s.hasLo {
			s.lo, s.hi = domainOf(root.typ()).least, predicate.Value{Type: root.typ()}
		}
		probes[0], probes[1] = append(probes[0], s.lo), append(probes[1], s.hi)
	}
	var doubtful float64
	for _, values := range probes {
		probe := &schema.Column{Path: []string{"probe"}, Type: root.typ(), Field: &schema.Field{}}
		columns = append(columns, columnOfValues(probe, values))
		for _, op := range []predicate.CompareOp{predicate.LT, predicate.GT} {
			comparison := c.node(&predicate.Compare{Op: op, L: e, R: &predicate.Column{Col: probe}}, env)
			doubtful = k.checkCondition(c, comparison, columns, n)
		}
	}
	return doubtful
}

func loadFile(c *compiler, columns []*colstats.Encoded, file int) {
	for i, e := range columns {
		entry := file
		if e.Codes != nil {
			entry = int(e.Codes[file])
		}
		c.ev.columns[i] = valueSetOf(&e.Entries, entry)
	}
}

func (k *laneCheck) checkCondition(c *compiler, root *node, columns []*colstats.Encoded, n int) (doubtful float64) {
	x := c.lanesOf(root)
	if x == nil {
		return 1
	}
	for first := 0; first < n; first += 64 {
		need := bitset.Low(n - first)
		if k.rng.IntN(4) == 0 {
			need &= k.rng.Uint64()
		}
		t := k.evaluator.Files(x.root, columns, first, min(64, n-first), need)
		doubtful += float64(bitset.Count([]uint64{t.Doubt})) / float64(n)
		if (t.Yes|t.No|t.Null|t.Doubt)&^need != 0 {
			k.Fatalf("%s has results beyond the lanes %x: %x", root.expr, need, t)
		}
		for i := range bitset.EachBit(need &^ t.Doubt) {
			loadFile(c, columns, first+i)
			got := tri(t.Yes>>i&1)*canTrue | tri(t.No>>i&1)*canFalse | tri(t.Null>>i&1)*canNull
			if want := c.ev.tri(root); got != want {
				k.Fatalf("%s in %v may be %03b, want %03b (NULL, FALSE, TRUE), for%s",
					root.expr, root.env.Zone, got, want, describeFile(c))
			}
		}
	}
	return doubtful
}

func describeFile(c *compiler) (text string) {
	for i, s := range c.ev.columns {
		text += fmt.Sprintf("\n%s: null %t, empty %t, NaN %t, exact %t", c.columns[i], s.null, s.empty, s.nan, s.exact)
		if s.hasLo {
			text += fmt.Sprintf(", from %.60s to %.60s", s.lo.SQL(), s.hi.SQL())
		}
	}
	return text
}

func (k *laneCheck) randomEnv() predicate.Env {
	return predicate.Env{Zone: expressions.Zones[k.rng.IntN(len(expressions.Zones))]}
}

func newLaneCheck(t *testing.T) *laneCheck {
	return &laneCheck{T: t, rng: rand.New(rand.NewPCG(allcases.Seed(), uint64(len(t.Name()))))}
}

// Invariant 3, for each form on each type.
func TestLanesEqualTheScalarEvaluatorForEachForm(t *testing.T) {
	k := newLaneCheck(t)
	for _, sql := range allcases.Sample(3, expressions.Each()) {
		for round := range allcases.Share(2, 12) {
			env := k.randomEnv()
			e, _ := expressions.Bind(sql, env)
			from := []origin{ofStatistics, ofStatistics, ofRows, ofPartitions}[round%4]
			k.check(e, &env, 70, func() origin { return from }, round > 0)
		}
	}
}

// Invariant 3, for nested forms with constants.
func TestLanesEqualTheScalarEvaluator(t *testing.T) {
	k := newLaneCheck(t)
	for range allcases.Share(800, 30_000) {
		env := k.randomEnv()
		e, ok := expressions.Bind(expressions.Draw(k.rng, 1+k.rng.IntN(3)), env)
		if !ok {
			continue
		}
		usual := origin(k.rng.IntN(int(origins)))
		from := func() origin { return []origin{usual, usual, usual, ofStatistics, ofRows}[k.rng.IntN(5)] }
		k.check(e, &env, []int{5, 63, 64, 65}[k.rng.IntN(4)], from, k.rng.IntN(3) > 0)
	}
}

// Lanes that doubt everything would pass the other tests.
func TestLanesDecideMostUsualFiles(t *testing.T) {
	k := newLaneCheck(t)
	env := predicate.Env{Zone: time.UTC}
	for _, sql := range allcases.Sample(4, expressions.Each()) {
		e, _ := expressions.Bind(sql, env)
		if call, ok := e.(*predicate.Call); ok && call.Args[0].Type().Kind == schema.Boolean {
			continue // the scalar evaluator tries both values
		}
		if doubtful := k.check(e, &env, 128, func() origin { return ofStatistics }, expressions.Tame); doubtful > 0.3 {
			t.Errorf("%s: %.0f%% of the files are doubtful", sql, 100*doubtful)
		}
	}
}
