//go:build unix && amd64 && !purego

package colstats

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/fence"
)

// TestFencedShapes runs matchShape and passSeparator, and compares the facts with the parser's. It cuts a familiar text
// short. The bytes after the cut lead the assembly on, so that it reads as far as it can.
func TestFencedShapes(t *testing.T) {
	layout := newLayout(t, "x long, s string")
	long := strings.Repeat("k", 91)
	template := `{"numRecords":7,"minValues":{"` + long + `":$,"x":$,"s":$},"maxValues":{"s":$},"nullCount":{"x":0}}`
	values := []string{
		`0`, `-1.5e+10`, strings.Repeat("1", 30) + "e+1",
		`"a"`, `"a\\\""`, `"` + strings.Repeat("a", 31) + `"`, `"` + long + `"`,
	}
	placements := []struct {
		side  fence.Side
		spare int // bytes of capacity after the text
	}{
		{side: fence.Start, spare: overread},
		{side: fence.End, spare: overread},
		{side: fence.End, spare: 0}, // the assembly must not run
	}
	stride := allcases.Share(7, 1)
	room := fence.New(t, 2000)
	for _, value := range values {
		whole := strings.ReplaceAll(template, "$", value)
		for cut := len(whole); cut >= 0; cut -= stride {
			text := whole[:cut]
			want := factsOfPlacedText(t, layout, whole, text, func(s string) []byte { return slices.Clip([]byte(s)) })
			for _, behind := range []string{whole[cut:], "", strings.Repeat(`\\`, overread/2)} {
				behind += strings.Repeat("1", overread)
				for _, p := range placements {
					got := factsOfPlacedText(t, layout, whole, text, func(s string) []byte {
						return fence.Clone(room, p.side, []byte(s+behind[:p.spare]))[:len(s)]
					})
					if !slices.Equal(got, want) {
						t.Fatalf("%s before %s, %+v: got %q, want %q", text, behind, p, got, want)
					}
				}
			}
		}
	}
}

// factsOfPlacedText lets a reader learn the shape of a model. It then reads a text by itself, as a string of an action,
// and in a convoy. place puts the text into memory. Without spare capacity, only the parser reads it.
func factsOfPlacedText(t *testing.T, layout *Layout, model, text string, place func(string) []byte) (facts []string) {
	const (
		plainModelRow = iota
		quotedModelRow
		quotedRow
		plainRow
		convoyRow
		rows = convoyRow + fewTexts
	)
	quote := func(s string) string {
		return `"` + strings.ReplaceAll(strings.ReplaceAll(s, `\`, `\\`), `"`, `\"`) + `"`
	}
	r := newReader(layout, Options{})
	r.grow(rows)
	r.plainShapes.earn(highestPrice)
	r.escapedShapes.earn(highestPrice)
	r.begin(plainModelRow)
	r.statisticsText(slices.Grow([]byte(model), overread))
	r.begin(quotedModelRow)
	r.StatisticsString(slices.Grow([]byte(quote(model)), overread), 0)
	if shaped && len(r.plainShapes.separators) == 0 {
		t.Fatalf("the reader hasn't learned the shape of %s", model)
	}

	r.begin(quotedRow)
	end := r.StatisticsString(place(quote(text)), 0)
	facts = append(facts, strconv.Itoa(end))

	placed := place(text)
	r.begin(plainRow)
	r.statisticsText(placed)

	raw := &Raw{
		Len:           rows,
		StatsText:     func(int) ([]byte, error) { return placed, nil },
		StatsBuffered: func(int) bool { return true },
	}
	r.plainShapes.missesLeft = maxMisses // a miss must not keep the convoy from being compared
	var g convoy
	for row := convoyRow; row < rows; row++ {
		r.begin(row)
		if err := r.statisticsOf(raw, row, &g); err != nil {
			t.Fatal(err)
		}
	}

	b := &Batch{layout: layout, n: rows, facts: r.facts(arrowtest.Allocator(t), rows)}
	for d := range b.facts {
		for _, row := range []int{quotedRow, plainRow, convoyRow} {
			facts = append(facts, describe(b.Facts(d), row))
		}
		b.facts[d].release()
	}
	return facts
}

func TestFencedUnordered(t *testing.T) {
	t.Run("unorderedInt32", func(t *testing.T) {
		checkFencedPairs(t, unordered[int32], math.MinInt32, -1, 0, math.MaxInt32)
	})
	t.Run("unorderedInt64", func(t *testing.T) {
		checkFencedPairs(t, unordered[int64], math.MinInt64, -1, 0, math.MaxInt64)
	})
	t.Run("unorderedFloat32", func(t *testing.T) {
		checkFencedPairs(t, unordered[float32], float32(math.NaN()), -1, 0, 1)
	})
	t.Run("unorderedFloat64", func(t *testing.T) {
		checkFencedPairs(t, unordered[float64], math.NaN(), math.Copysign(0, -1), 0, math.Inf(1))
	})
}

// TestFencedCompareLongs runs compare64.
func TestFencedCompareLongs(t *testing.T) {
	less := func(a, b []int64) uint64 {
		rows, _ := compareLongs(a, b)
		return rows
	}
	greater := func(a, b []int64) uint64 {
		_, rows := compareLongs(a, b)
		return rows
	}
	checkFencedPairs(t, less, math.MinInt64, -1, 0, math.MaxInt64)
	checkFencedPairs(t, greater, math.MinInt64, -1, 0, math.MaxInt64)
}

// checkFencedPairs tests a function that marks pairs: in assembly if there are 64, and in Go if there are fewer.
func checkFencedPairs[T cmp.Ordered](t *testing.T, mark func(a, b []T) uint64, values ...T) {
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	pick := func() T { return values[rng.IntN(len(values))] }
	aRoom := fence.New(t, 8*64)
	bRoom := fence.New(t, 8*64)
	for side := range fence.Rounds(200) {
		a := fence.Make[T](aRoom, side, 64)
		b := fence.Make[T](bRoom, side, 64)
		for i := range a {
			a[i], b[i] = pick(), pick()
		}
		want := mark(a[:32], b[:32]) | mark(a[32:], b[32:])<<32
		if got := mark(a, b); got != want {
			t.Fatalf("%v and %v: got %x, want %x", a, b, got, want)
		}
	}
}

func TestFencedPackIndexes(t *testing.T) {
	if !assembly {
		t.Skip("the processor lacks the instructions")
	}
	const (
		first = 3
		last  = 59000
		stray = 300 // how far indexes lie outside the dictionary; about half of the rounds have one
	)
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	codeRoom := fence.New(t, 2*64)
	indexRoom := fence.New(t, 4*64)
	for side := range fence.Rounds(1000) {
		indexes := fence.Make[int32](indexRoom, side, 64)
		want := make([]uint16, 64)
		for i := range indexes {
			indexes[i] = rng.Int32N(last+2*stray) - stray
			want[i] = uint16(first + indexes[i])
		}
		wantValid := slices.Min(indexes) >= 0 && slices.Max(indexes) <= last
		got := fence.Make[uint16](codeRoom, side, 64)
		valid := packIndexes((*[64]uint16)(got), (*[64]int32)(indexes), first, last)
		if valid != wantValid || valid && !slices.Equal(got, want) {
			t.Fatalf("%v: got %v, %t, want %v, %t", indexes, got, valid, want, wantValid)
		}
	}
}

// TestFencedKeys runs prefixedKeys.
func TestFencedKeys(t *testing.T) {
	const mostTexts = 12
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	dataRoom := fence.New(t, mostTexts*2*vectorBytes)
	offsetRoom := fence.New(t, 4*(mostTexts+1))
	keyRoom := fence.New(t, 8*mostTexts)
	for side := range fence.Rounds(200) {
		for length := range vectorBytes + 2 {
			k := Keys{prefix: strings.Repeat("p", length)}
			var data []byte
			var want []int64
			offsets := []int32{0}
			for range 1 + rng.IntN(mostTexts) {
				text := textNearPrefix(rng, k.prefix)
				data = append(data, text...)
				offsets = append(offsets, int32(len(data)))
				want = append(want, k.OfText(text))
			}
			buffers := []*memory.Buffer{
				nil, // no validity bitmap
				memory.NewBufferBytes(arrow.GetBytes(fence.Clone(offsetRoom, side, offsets))),
				memory.NewBufferBytes(fence.Clone(dataRoom, side, data)),
			}
			texts := array.NewBinaryData(array.NewData(arrow.BinaryTypes.Binary, len(want), buffers, nil, 0, 0))
			got := fence.Make[int64](keyRoom, side, len(want)-rng.IntN(len(want))) // fewer keys end before the data
			k.ofTexts(got, texts)
			if !slices.Equal(got, want[:len(got)]) {
				t.Fatalf("%v after %q: got %x, want %x", texts, k.prefix, got, want)
			}
		}
	}
}

// textNearPrefix returns a text that usually has the whole prefix, and then up to 11 more bytes.
func textNearPrefix(rng *rand.Rand, prefix string) string {
	const alphabet = "\x00p\x80\xff"
	text := []byte(prefix)
	if rng.IntN(8) == 0 {
		text = text[:rng.IntN(len(text)+1)]
	}
	for range rng.IntN(12) {
		text = append(text, alphabet[rng.IntN(len(alphabet))])
	}
	return string(text)
}
