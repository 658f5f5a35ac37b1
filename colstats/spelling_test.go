package colstats

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/testing/cputime"
	"github.com/deltaskip/deltaskip/internal/testing/spelling"
)

// spelledLayout demands some columns of a writer's table.
func spelledLayout(t testing.TB, w spelling.Writer, columns ...int) *Layout {
	var fields []string
	for _, column := range columns {
		fields = append(fields, w.Name(column)+" "+spelling.Type(column))
	}
	return newLayout(t, strings.Join(fields, ", "))
}

// spelledFiles returns the statistics of n files, by themselves and in actions. They have spare capacity, as they do in
// a page or a commit.
func spelledFiles(w spelling.Writer, first uint64, n int) (texts, lines [][]byte) {
	for file := range uint64(n) {
		text := w.Statistics(first + file)
		line := `{"add":{"path":"part-00000.parquet","partitionValues":{},"size":110100480,` +
			`"modificationTime":1767225600000,"dataChange":true,"stats":` + quoted(text) + `}}`
		texts = append(texts, slices.Grow([]byte(text), overread))
		lines = append(lines, slices.Grow([]byte(line), overread))
	}
	return texts, lines
}

func batchOfTexts(t testing.TB, layout *Layout, texts [][]byte, buffered bool) *Batch {
	batch, err := NewBatch(layout, &Raw{
		Len:           len(texts),
		Demands:       make([]RawDemand, len(layout.Demands)),
		HasStruct:     bitset.New(len(texts)),
		StatsText:     func(row int) ([]byte, error) { return texts[row], nil },
		StatsBuffered: func(int) bool { return buffered },
	}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

func batchOfLines(t testing.TB, b *Builder, lines [][]byte) *Batch {
	var l logline.Line
	for _, line := range lines {
		if err := b.AppendLine(line, &l); err != nil {
			t.Fatal(err)
		}
	}
	return b.Flush()
}

// Checkpoints and commits give the facts that the reference finds in Spark's spelling. Invariant 3.
func TestSpellingChangesNoFact(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w := rapid.Make[spelling.Writer]().Draw(rt, "writer")
		columns := rapid.SliceOfNDistinct(rapid.IntRange(0, spelling.Columns-1), 1, -1, rapid.ID).Draw(rt, "columns")
		first := rapid.Uint64().Draw(rt, "first")
		layout := spelledLayout(t, w, columns...)
		texts, lines := spelledFiles(w, first, convoyTexts+fewTexts)
		checkpoint := batchOfTexts(t, layout, texts, true)
		defer checkpoint.Release()
		builder := NewBuilder(layout, Options{})
		commit := batchOfLines(t, builder, lines)
		defer commit.Release()
		if !builder.reader.indexed || len(builder.reader.scratch) > len(texts[0])/2 {
			rt.Error("the lines weren't read in place")
		}

		spark := spelling.Writer{Mapped: w.Mapped, Escapes: w.Escapes}
		for _, row := range []int{0, firstPrice, convoyTexts} { // parsed, familiar, and in a convoy
			text := spark.Statistics(first + uint64(row))
			for i, want := range referenceFacts(layout, Options{}, func(r *reader) { referenceStatistics(r, text) }) {
				for _, batch := range []*Batch{checkpoint, commit} {
					if got := describe(batch.Facts(i), row); got != want || !IsSet(batch.Facts(i).Bounded, row) {
						rt.Fatalf("column %d of %s: got %s, want %s", columns[i], texts[row], got, want)
					}
				}
			}
		}
	})
}

// Batches pass their shapes on, but never to a batch with other demands.
func TestShapesStayWithTheirLayout(t *testing.T) {
	var w spelling.Writer
	texts, _ := spelledFiles(w, 0, 2*firstPrice)
	layout := spelledLayout(t, w, 0, 4)
	for round := range 4 {
		want := referenceFacts(layout, Options{}, func(r *reader) { referenceStatistics(r, string(texts[0])) })
		if got := describeBatch(batchOfTexts(t, layout, texts, true), 0); !slices.Equal(got, want) {
			t.Errorf("round %d: got %q, want %q", round, got, want)
		}
		if round == 1 {
			slices.Reverse(layout.Demands)
		}
	}
}

func TestFewShapesAreLearnedInVain(t *testing.T) {
	w := spelling.Writer{Shuffled: true}
	_, lines := spelledFiles(w, 0, 2000)
	b := NewBuilder(spelledLayout(t, w, 0), Options{})
	batchOfLines(t, b, lines).Release()
	if n := len(b.reader.escapedShapes.values); n > dearestAttempt {
		t.Errorf("%d shapes were learned, although none occurs twice", n)
	}
}

func TestShapesRestWhileNoneMatches(t *testing.T) {
	b := NewBuilder(spelledLayout(t, spelling.Writer{}, 0), Options{})
	for _, shuffled := range []bool{true, false, true} {
		_, lines := spelledFiles(spelling.Writer{Shuffled: shuffled}, 0, highestPrice+2*maxMisses)
		batchOfLines(t, b, lines).Release()
		if got, want := b.reader.escapedShapes.missesLeft > 0, shaped && !shuffled; got != want {
			t.Errorf("shuffled keys: %t, texts are compared with shapes: %t", shuffled, got)
		}
	}
}

// BenchmarkSpelling reads one of 32 columns, with and without shapes.
func BenchmarkSpelling(b *testing.B) {
	for _, c := range []struct {
		name   string
		writer spelling.Writer
	}{
		{"regular", spelling.Writer{}},
		{"shuffled", spelling.Writer{Shuffled: true}},
		{"mapped", spelling.Writer{Shuffled: true, Mapped: true}},
		{"escapes", spelling.Writer{Escapes: true}},
	} {
		b.Run("texts="+c.name, func(b *testing.B) { benchmarkSpelling(b, c.writer) })
	}
}

func benchmarkSpelling(b *testing.B, w spelling.Writer) {
	const files = 4096
	layout := spelledLayout(b, w, 0)
	texts, lines := spelledFiles(w, 0, files)
	builder := NewBuilder(layout, Options{})
	run := func(source string, withShapes bool, read func(b *testing.B) *Batch) {
		b.Run(fmt.Sprintf("in=%s/shapes=%t", source, withShapes), func(b *testing.B) {
			defer func(was bool) { shaped = was }(shaped)
			shaped = shaped && withShapes
			cputime.Report(b)
			for b.Loop() {
				read(b).Release()
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*files), "ns/file")
		})
	}
	for _, withShapes := range []bool{false, true} {
		run("commit", withShapes, func(b *testing.B) *Batch { return batchOfLines(b, builder, lines) })
		run("page", withShapes, func(b *testing.B) *Batch { return batchOfTexts(b, layout, texts, true) })
		run("turn", withShapes, func(b *testing.B) *Batch { return batchOfTexts(b, layout, texts, false) })
	}
}
