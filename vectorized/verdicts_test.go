package vectorized

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/run/effort"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// spellingsOf returns some ways to write many alternatives as reads.
func spellingsOf(alternatives []string) [][]string {
	or := strings.Join(alternatives, " OR ")
	return [][]string{alternatives, {or}, {or + " OR i IS NULL"}, {"i > -100 AND (" + or + ")"}}
}

// drawBoxes draws many alternatives that limit one column to a value, and another to a range.
func drawBoxes(rng *rand.Rand, key, ranged *schema.Column) (alternatives []string) {
	for range 2 * manyAlternatives {
		value := nth(key, rng.IntN(ordinals))
		from := 1 + rng.IntN(ordinals/2)
		to := from + rng.IntN(ordinals/2)
		alternatives = append(alternatives, fmt.Sprintf("`%s` = %s AND `%s` BETWEEN %s AND %s",
			key.Path[0], value.SQL(), ranged.Path[0], nth(ranged, from).SQL(), nth(ranged, to).SQL()))
	}
	return alternatives
}

// drawNearbyFiles draws files, and the facts about their columns.
func drawNearbyFiles(
	t *rapid.T, rng *rand.Rand, n int, columns ...*schema.Column,
) (files []testFile, facts map[*schema.Column]*colstats.Facts) {
	known := make([][]fileFacts, len(columns))
	for range n {
		file, ofFile := nearbyFile(rng, columns)
		files = append(files, file)
		for c := range columns {
			known[c] = append(known[c], ofFile[c])
		}
	}
	facts = map[*schema.Column]*colstats.Facts{}
	for i, c := range columns {
		facts[c] = makeFacts(t, c, known[i])
	}
	return files, facts
}

// testsOf returns how often f tests a file of a batch for the program.
func testsOf(p *Program, facts map[*schema.Column]*colstats.Facts, n int, f func(*colstats.Batch)) int64 {
	batch := batchOfFacts(p, facts, n)
	return effort.Tests.Measure(func() { f(batch) })
}

// The verdicts of many alternatives agree with the rows, and with the reference. They cost a few plan nodes, and
// nothing while a scan prunes. Invariants 1, 3 and 8.
func TestVerdictsOfManyAlternatives(t *testing.T) {
	const n, fewNodes = 130, 20
	names := []string{"p", "ps", "sh", "l", "d", "e", "s", "dt", "ts"}
	proven := 0
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		picked := rapid.SliceOfNDistinct(rapid.SampledFrom(names), 2, 2, rapid.ID).Draw(t, "columns")
		key, ranged := testColumn(picked[0]), testColumn(picked[1])
		spellings := spellingsOf(drawBoxes(rng, key, ranged))
		sqls := spellings[rapid.IntRange(0, len(spellings)-1).Draw(t, "spelling")]
		reads, err := bindSQL(sqls...)
		if err != nil {
			t.Fatal(err)
		}
		plain := mustCompileRapid(t, Options{}, sqls...)
		p := mustCompileRapid(t, Options{Verdicts: true}, sqls...)
		if more := len(p.nodes) - len(plain.nodes); more > fewNodes {
			t.Fatalf("verdicts take %d more nodes", more)
		}

		files, facts := drawNearbyFiles(t, rng, n, key, ranged, testColumn("i"))
		got, reference := evaluate(t, p, facts, n, false), evaluate(t, p, facts, n, true)
		if !slices.Equal(got.partial, reference.partial) {
			t.Fatalf("kernels say %v, the reference %v", got, reference)
		}
		for i, file := range files {
			if got.may[i] && !got.partial[i] {
				proven++
				checkAllMatch(t, reads, file)
			}
		}

		needed := testsOf(plain, facts, n, func(b *colstats.Batch) { plain.Prune()(b) })
		pruning := testsOf(p, facts, n, func(b *colstats.Batch) { p.Prune()(b) })
		if pruning > needed {
			t.Fatalf("pruning takes %d tests, but %d without verdicts", pruning, needed)
		}
	})
	if proven == 0 {
		t.Error("no file had the verdict All")
	}
}

func checkAllMatch(t *rapid.T, reads []*predicate.Predicate, file testFile) {
	for _, row := range file {
		if match, _ := matches(t, reads, row); !match {
			t.Fatalf("a file has the verdict All, but %v doesn't match", row)
		}
	}
}

// The file is in partition 1, and has the values from 12 to 27.
func TestManyAlternativesCoverAFile(t *testing.T) {
	many := func(format string) (texts []string) {
		for i := range 2 * manyAlternatives {
			texts = append(texts, fmt.Sprintf(format, i))
		}
		return texts
	}
	list := "l IN (" + strings.Join(many("%d"), ", ") + ")"
	for _, c := range []struct {
		name      string
		spellings [][]string
		want      Verdict
	}{
		{"one box", spellingsOf(many("p = %[1]d AND l BETWEEN %[1]d2 AND %[1]d00")), All},
		{"too short a box", spellingsOf(many("p = %[1]d AND l BETWEEN %[1]d3 AND %[1]d00")), Some},
		{"adjacent ranges", spellingsOf(many("l BETWEEN %[1]d0 AND %[1]d9")), All},
		{"ranges with gaps", spellingsOf(many("l BETWEEN %[1]d0 AND %[1]d8")), Some},
		{"a list", spellingsOf([]string{"p = 1 AND " + list}), All},
		{"two lists", spellingsOf([]string{"p = 1 AND " + list, "p = 2 AND " + list}), All},
	} {
		for spelling, sqls := range c.spellings {
			p := mustCompile(t, Options{Verdicts: true}, sqls...)
			b := colstats.NewBuilder(p.Layout(), colstats.Options{})
			err := b.Append(&colstats.File{
				PartitionValues: map[string]*string{"p": new("1")},
				Stats: `{"numRecords":2,"minValues":{"l":12,"i":0},"maxValues":{"l":27,"i":0},` +
					`"nullCount":{"l":0,"i":0}}`,
			})
			if err != nil {
				t.Fatal(err)
			}
			batch := b.Flush()
			r, err := p.Eval(batch, &Scratch{})
			if err != nil || r.Verdict(0) != c.want {
				t.Errorf("%s, spelling %d: got %v and %v, want %v", c.name, spelling, r.Verdict(0), err, c.want)
			}
			batch.Release()
		}
	}
}
