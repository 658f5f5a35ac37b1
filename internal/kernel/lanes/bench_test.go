package lanes

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/testing/expressions"
	"github.com/deltaskip/deltaskip/predicate"
)

// BenchmarkRows evaluates each operator and function on each type, for rows of which a tenth is NULL. It includes the
// scalar evaluator's time for the doubtful rows. BenchmarkFiles of package vectorized does the same for statistics.
func BenchmarkRows(b *testing.B) {
	const n = 4096
	env := predicate.Env{Zone: time.UTC}
	for _, sql := range expressions.Each() {
		b.Run(expressions.Name(sql), func(b *testing.B) {
			e, _ := expressions.Bind(sql, env)
			e = &predicate.IsNull{X: e}
			rows := randomRows(rand.New(rand.NewPCG(1, 2)), e, expressions.Tame, n, 0.1)
			x := Compile(e, &env)
			wanted, yes, doubt := bitset.Range(0, n), bitset.New(n), bitset.New(n)
			for b.Loop() {
				x.Match(yes, doubt, wanted, rows)
				for rows.Index = range bitset.Each(doubt) {
					_, _ = predicate.Eval(e, &env, rows) // an error is a result, too
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/n, "ns/row")
			b.ReportMetric(100*float64(bitset.Count(doubt))/n, "%doubtful")
		})
	}
}

// Invariant 5. It also finds a kernel that the compiler has copied: see [kernel].
func TestKernelsDoNotAllocate(t *testing.T) {
	env := predicate.Env{Zone: time.UTC}
	rng := rand.New(rand.NewPCG(1, 2))
	var allocating []string
	for _, sql := range expressions.Each() {
		e, _ := expressions.Bind(sql, env)
		root := Compile(&predicate.IsNull{X: e}, &env).root
		ev := Evaluator{rows: randomRows(rng, e, expressions.Tame, width, 0.1)}
		run := func() { ev.start(root, span{0, width}, allLanes) }
		run()
		if usesLoop := ev.loop.of != nil; !usesLoop && testing.AllocsPerRun(5, run) > 0 {
			allocating = append(allocating, sql)
		}
	}
	if len(allocating) > 0 {
		t.Errorf("these allocate:\n%s", strings.Join(allocating, "\n"))
	}
}
