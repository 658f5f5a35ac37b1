package compaction

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// Files get new vectors, are rewritten in two halves, and get recent files above them. After each step, the mended run
// must be the one that a new arrangement finds.
func TestMendedRunIsTheHeaviest(t *testing.T) {
	const files, keys = 4 * fewLarge, 1 << 20
	r := rand.New(rand.NewPCG(allcases.Seed(), 1))
	var l largeFiles
	add := func(s span, size int64) { l.add(&file{size: size, details: &details{span: s}}) }
	spanOf := func(first, last int) span { return span{fmt.Sprintf("%012d", first), fmt.Sprintf("%012d", last)} }
	drop := func(f *file) {
		f.gone = true
		l.noteGone()
	}
	for _, n := range r.Perm(files) {
		add(spanOf(n*keys, (n+1)*keys-1), target)
	}
	mended := 0
	steps := allcases.Share(60, 200)
	for range steps {
		l.arrange(func(*file) float64 { return 0 })
		if l.changes > 0 {
			mended++
		}
		run, others := heaviestRun(slices.DeleteFunc(slices.Clone(l.files), isGone))
		if !slices.Equal(l.run, run) || len(l.others) != len(others) {
			t.Fatalf("%d and %d files, want %d and %d", len(l.run), len(l.others), len(run), len(others))
		}
		for _, i := range r.Perm(len(run))[:3] {
			f := run[i]
			var first, last int
			check(fmt.Sscanf(f.first+" "+f.last, "%d %d", &first, &last))
			switch r.IntN(3) {
			case 0:
				drop(f)
				add(f.span, f.size)
			case 1:
				drop(f)
				add(spanOf(first+1, last-1), target/2)
				add(spanOf((first+last)/2+1, last), target)
				add(spanOf(first, (first+last)/2), target)
			default:
				add(spanOf(first, last+10*keys), target/2)
			}
		}
		if len(others) > 0 {
			drop(others[0])
		}
	}
	if mended < steps/2 {
		t.Errorf("only %d arrangements were mended", mended)
	}
}
