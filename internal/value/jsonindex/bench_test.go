package jsonindex

import (
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/cputime"
	"github.com/deltaskip/deltaskip/internal/testing/spelling"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// BenchmarkMembers finds one of 32 columns in statistics whose keys are in random order.
func BenchmarkMembers(b *testing.B) {
	writer := spelling.Writer{Shuffled: true}
	var texts [256][]byte
	for i := range texts {
		texts[i] = []byte(writer.Statistics(uint64(i)))
	}
	sides := NewKeys(map[string]int{"minValues": 0, "maxValues": 1, "nullCount": 2})
	columns := NewKeys(map[string]int{writer.Name(0): 0})
	for _, by := range []string{"tokens", "index"} {
		b.Run("by="+by, func(b *testing.B) {
			var x Index
			var s []byte
			members := Members
			if by == "index" {
				members = x.Members
			}
			value := func(_, i int) int { return jsonscan.SkipNumber(s, i) }
			side := func(_, i int) int { return members(s, i, columns, 1, value) }
			cputime.Report(b)
			for i := 0; b.Loop(); i++ {
				s = texts[i%len(texts)]
				if by == "index" && !x.Build(s, jsonscan.Plain) || members(s, 0, sides, 2, side) != len(s) {
					b.Fatalf("%s was rejected", s)
				}
			}
		})
	}
}

func BenchmarkClassify(b *testing.B) {
	text := []byte(spelling.Writer{}.Statistics(1))
	blocks := make([]block, len(text)/blockBytes)
	run := func(name string, classifier func([]block, []byte, classes) bool) {
		b.Run("by="+name, func(b *testing.B) {
			b.SetBytes(int64(len(blocks) * blockBytes))
			cputime.Report(b)
			for b.Loop() {
				classifier(blocks, text, allClasses)
			}
		})
	}
	run("words", classifyWords)
	run("vectors", classifyBlocks)
}
