package colstats

import (
	"math/bits"
	"unsafe"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

const (
	convoyTexts = 64 // at most: sets of texts are the bits of a word
	fewTexts    = 4  // fewer are compared faster one by one
)

// A convoy holds the statistics of consecutive rows, which are compared with [shapes] side by side: all texts with one
// separator, then all with the next. Within a text, each separator has to wait for the end of the previous scalar.
// Between texts, nothing waits.
type convoy struct {
	first int // row of texts[0]
	texts [][]byte

	at, end  [convoyTexts]uintptr       // addresses in texts: of the next separator, and of the end
	marks    [][convoyTexts]uintptr     // where the marked separators end
	values   [convoyTexts][]shapedValue // of the shapes of the familiar texts
	familiar uint64                     // texts that have a known shape
	notASCII uint64                     // texts that may have other bytes, which haven't been checked
}

// statisticsOf parses the text of a row of raw into the current row. Rows must ascend.
func (r *reader) statisticsOf(raw *Raw, row int, g *convoy) error {
	if row >= g.first+len(g.texts) {
		if err := g.collect(raw, row); err != nil {
			return err
		}
		r.compare(g)
	}
	i := row - g.first
	text := g.texts[i]
	if g.familiar>>i&1 == 0 || g.notASCII>>i&1 != 0 && jsonscan.InvalidUTF8(text) >= 0 {
		r.statisticsText(text)
		return nil
	}
	r.plainShapes.matched()
	for mark, v := range g.values[i] {
		r.shapedAt(v, text, len(text)-int(g.end[i]-g.marks[mark][i]), jsonscan.Plain)
	}
	return nil
}

// collect fills the convoy with the text of a row, and the buffered texts after it.
func (g *convoy) collect(raw *Raw, row int) error {
	g.first, g.texts = row, g.texts[:0]
	for {
		text, err := raw.StatsText(row)
		g.texts = append(g.texts, text)
		row++
		if err != nil || len(g.texts) == convoyTexts || row == raw.Len || IsSet(raw.HasStruct, row) ||
			raw.StatsBuffered == nil || !raw.StatsBuffered(row) {
			return err
		}
	}
}

// compare finds the familiar texts of a convoy.
func (r *reader) compare(g *convoy) {
	k := &r.plainShapes
	g.familiar, g.notASCII = 0, 0
	if k.missesLeft == 0 {
		return
	}
	var texts uint64
	for i, text := range g.texts {
		if len(text) <= r.limit && r.shapesFor(text, jsonscan.Plain) != nil {
			g.at[i] = uintptr(unsafe.Pointer(unsafe.SliceData(text))) // g.texts keeps it alive, on the heap
			g.end[i] = g.at[i] + uintptr(len(text))
			texts |= 1 << i
		}
	}
	g.marks = grown(g.marks, len(k.marks))
	g.follow(k, 0, 0, texts)
}

// follow compares texts with the shapes from a separator on. They have passed the given number of marks.
func (g *convoy) follow(k *shapes, at, marks int, texts uint64) {
	for ; bits.OnesCount64(texts) >= fewTexts; at++ {
		p := &k.separators[at]
		if p.before&marked != 0 {
			for rest, ends := texts, &g.marks[marks]; rest != 0; rest &= rest - 1 {
				i := bits.TrailingZeros64(rest)
				ends[i] = g.at[i] + uintptr(p.size)
			}
		}
		others, ascii := passSeparator(g, p, texts)
		texts &^= others
		if !ascii {
			g.notASCII |= texts
		}
		if p.other != 0 {
			g.follow(k, at+int(p.other), marks, others)
		}
		if p.before&marked != 0 {
			marks++
		}
		for ; p.before == beforeEnd && texts != 0; texts &= texts - 1 {
			if i := bits.TrailingZeros64(texts); g.at[i] == g.end[i] {
				g.values[i] = k.values[p.shape]
				g.familiar |= 1 << i
			}
		}
	}
}
