package clustering

import (
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/schema"
)

// A pass keeps about its share of the values, whatever their order and however often one repeats. Invariant 1.
func TestAWindowHoldsItsShare(t *testing.T) {
	const files = 200_000
	for name, valueOf := range map[string]func(file int64, random *rand.Rand) int64{
		"random":      func(_ int64, random *rand.Rand) int64 { return random.Int64N(1e12) },
		"descending":  func(file int64, _ *rand.Rand) int64 { return -file },
		"periodic":    func(file int64, _ *rand.Rand) int64 { return file%12*files + file },
		"mostly zero": func(file int64, random *rand.Rand) int64 { return file * (random.Int64N(10) / 9) },
	} {
		r := newRanges(schema.Long, plan{files: files, windows: maxWindows}).(*rangesOf[int64])
		held := 0
		for more := true; more; more = r.endPass() {
			random := rand.New(rand.NewPCG(1, 0))
			lows := array.NewInt64Builder(memory.DefaultAllocator)
			highs := array.NewInt64Builder(memory.DefaultAllocator)
			var rows []int
			for file := range int64(files) {
				low := valueOf(file, random)
				lows.Append(low)
				highs.Append(low + file%1000)
				rows = append(rows, int(file))
			}
			r.add(&colstats.Facts{Column: &schema.Column{}, Lower: lows.NewArray(), Upper: highs.NewArray()}, rows)
			held = max(held, len(r.lows.values)+len(r.highs.values)+len(r.widths.values))
		}
		const values = 3 * files
		if most := values / maxWindows * 3 / 2; held > most || r.passes > 1+maxWindows {
			t.Errorf("%s: held %d values in %d passes, want at most %d", name, held, r.passes, most)
		}
	}
}
