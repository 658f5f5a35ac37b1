package lanes

import (
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// Invariant 1. With two letters, many occurrences of an infix span two rows.
func TestLikeOnJoinedTextsEqualsEval(t *testing.T) {
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	draw := func(letters string, most int) string {
		text := make([]byte, rng.IntN(most+1))
		for i := range text {
			text[i] = letters[rng.IntN(len(letters))]
		}
		return string(text)
	}
	column := &schema.Column{Path: []string{"s"}, Type: schema.Type{Kind: schema.String}, Nullable: true}
	for range 500 {
		b := array.NewStringBuilder(memory.DefaultAllocator)
		longest := 1 << rng.IntN(11)
		for range 2 + rng.IntN(3*width) {
			b.AppendValues([]string{draw("aaab", longest)}, []bool{rng.IntN(10) > 0})
		}
		all := b.NewArray()
		texts := array.NewSlice(all, 1, int64(all.Len()))
		pattern := draw("a", 1) + "%" + draw([]string{"aaab", "aaaab%_"}[rng.IntN(2)], 12) + "%" + draw("b", 1)
		like := &predicate.Like{X: &predicate.Column{Col: column}, Pattern: predicate.Lit(pattern), Escape: '\\'}
		rows := &cell.Row{Columns: []*schema.Column{column}, Arrays: []arrow.Array{texts}}

		wanted := bitset.Range(0, texts.Len())
		wanted[0] &= rng.Uint64()
		yes, doubt := bitset.New(texts.Len()), bitset.New(texts.Len())
		Compile(like, &predicate.Env{}).Match(yes, doubt, wanted, rows)
		for rows.Index = range texts.Len() {
			v, err := predicate.Eval(like, &predicate.Env{}, rows)
			want := bitset.Has(wanted, rows.Index) && !v.Null && v.I != 0
			if err != nil || bitset.Any(doubt) || bitset.Has(yes, rows.Index) != want {
				t.Fatalf("%q LIKE %q: want %t; %v", texts.ValueStr(rows.Index), pattern, want, err)
			}
		}
	}
}
