package colstats

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// shapedLayout is like fuzzLayout, without the dotted column, which keeps a reader from learning shapes.
func shapedLayout(t testing.TB) *Layout {
	layout := fuzzLayout(t)
	layout.Demands = slices.DeleteFunc(layout.Demands, func(d Demand) bool { return d.Column.Path[0] == "z.z" })
	r := newReader(layout, Options{})
	r.plainShapes.earn(highestPrice)
	if r.learn(slices.Grow([]byte(`{"numRecords":1}`), overread), jsonscan.Plain); shaped &&
		len(r.plainShapes.separators) == 0 {
		t.Fatal("no shapes are learned with this layout")
	}
	return layout
}

// TestFamiliarTexts reads texts that have the same keys in the same order, and values of every form. A reader that
// compares them with earlier texts finds the same facts as one that parses each.
func TestFamiliarTexts(t *testing.T) {
	if !shaped {
		t.Skip("no assembly for this here")
	}
	layout := shapedLayout(t)
	shapes := []string{
		primer,
		`{"numRecords":$,"minValues":{"x":$,"i":$,"s":$,"d":$,"w":$,"de":$,"t":$,"n":$,"dt":$,"b":$},` +
			`"maxValues":{"x":$,"i":$,"s":$,"d":$,"w":$,"de":$,"t":$,"n":$,"dt":$,"b":$},"nullCount":{"x":$,"i":$,` +
			`"s":$,"d":$,"w":$,"de":$,"t":$,"n":$,"dt":$,"b":$}}`,
		`{"numRecords":$,"minValues":{"s":$,"z":{"y":{"z":$},"z":$}},"maxValues":{"s":$},"nullCount":{"s":$,` +
			`"z":{"y":{"z":$},"z":$}},"tightBounds":$}`,
		`{"minValues":{},"maxValues":{},"nullCount":{"s,t":$,"a":{},"x":$},"numRecords":$}`,
		`{ "numRecords": $ , "other":{"x":$,"x":$},"minValues":{"` + strings.Repeat("k", 70) +
			`":$,"s":$}, "nullCount":{"s":$}} `,
		`{"numRecords":$,"minValues":{"x":$,"x":$},"nullCount":{"x":$}}`,
		`{"tightBounds":$,"numRecords":$,"minValues":{"x":$},"maxValues":{"x":$},"nullCount":{"x":$}}`,
	}
	value := rapid.OneOf(
		rapid.SampledFrom([]string{
			"0", "1", "10", "10", "-0", "-5", "1.5", "0.25", "-1.5", "1e5", "1.5E-3", "null", "true", "false", `""`,
			`"a"`, `"Aa,b}"`, `"2020-01-01"`,
			`"2020-01-01T00:00:00.000Z"`, `"é"`, `"NaN"`, `"` + strings.Repeat("text, ", 20) + `"`,
			strings.Repeat("1", 40), "\"a\x7f\"", `"\"\\\n"`, `"a\\"`, `"\t"`,
		}),
		rapid.StringMatching(`-?[1-9][0-9]{0,18}(\.[0-9]{1,10})?`),
	)
	spoilt := rapid.SampledFrom([]string{
		"", "01", "-", "-01", "1.", ".1", "1.2.3", "1e", "tru", "{}", "[1]", `"`, `"a`, `a"`, `"a"b"`, `"a""b"`,
		`"a":1`, `1,"x":2`, `"a","x":"b"`, "\"a\tb\"", `"\u0041"`, `"\"`, "\"\xff\"",
		" 1", "1 ", "1}", "1}}", `"a" `,
	})
	rapid.Check(t, func(rt *rapid.T) {
		var texts []string
		for range rapid.IntRange(2, 12).Draw(rt, "texts") {
			pieces := strings.Split(
				rapid.SampledFrom(shapes[:rapid.IntRange(1, len(shapes)).Draw(rt, "shapes")]).Draw(rt, "shape"), "$")
			var text strings.Builder
			bad := -1
			if rapid.IntRange(0, 3).Draw(rt, "spoil") == 0 {
				bad = rapid.IntRange(0, len(pieces)).Draw(rt, "which")
			}
			for i, p := range pieces {
				text.WriteString(p)
				if i == bad {
					text.WriteString(spoilt.Draw(rt, "spoilt"))
				} else if i+1 < len(pieces) {
					text.WriteString(value.Draw(rt, "value"))
				}
			}
			texts = append(texts, text.String())
		}
		behind := rapid.SampledFrom([]string{
			strings.Repeat("1", 100), strings.Repeat(",", 100), strings.Repeat(`"`, 100), "",
		}).Draw(rt, "behind")
		got, want := factsOfTexts(t, layout, texts, behind, true), factsOfTexts(t, layout, texts, behind, false)
		for i := range texts {
			if !slices.Equal(got[i], want[i]) {
				rt.Fatalf("%s\nafter %q: got %q, want %q", texts[i], texts[:i], got[i], want[i])
			}
		}
	})
}

// TestEveryChangedByteIsNoticed replaces, inserts and deletes each byte of a familiar text. Invariant 5.
func TestEveryChangedByteIsNoticed(t *testing.T) {
	const text = `{"numRecords":10,"minValues":{"x":-1,"u":-0.5,"v":1.5E-3,"s":"é","b":false,"a key of more than ` +
		`thirty-two bytes":10},` +
		`"maxValues":{"x":20,"u":123456789012345678901234567890,"v":1e5,"s":"ü and more than thirty-two bytes",` +
		`"b":true},"nullCount":{"x":0,"s":0}}`
	checkChangedBytes(t, text)
	checkChangedBytes(t, `{"numRecords":1,"minValues":{"q\"":"\"\n\\","\u0073":"a\"b"},"maxValues":{"s":"c\\"},`+
		`"nullCount":{"s":0}}`)
}

func checkChangedBytes(t *testing.T, text string) {
	layout := newLayout(t, "x long, s string, b boolean")
	for at := range len(text) {
		texts := []string{text, text[:at], text[:at] + text[at+1:]}
		for c := range strings.SplitSeq("0 1 - + . e E , : / } { \" \\ \x1f \x00 \xff !", " ") {
			texts = append(texts, text[:at]+c+text[at+1:], text[:at]+c+text[at:])
		}
		behind := text[at:] + text
		got, want := factsOfTexts(t, layout, texts, behind, true), factsOfTexts(t, layout, texts, behind, false)
		for i := range texts {
			if !slices.Equal(got[i], want[i]) {
				t.Fatalf("%q: got %q, want %q", texts[i], got[i], want[i])
			}
		}
	}
}

// factsOfTexts reads statistics one after another, by themselves and as strings of an action, and then in convoys.
// behind follows each of them in memory.
func factsOfTexts(t *testing.T, layout *Layout, texts []string, behind string, compare bool) (all [][]string) {
	defer func(was bool) { shaped = was }(shaped)
	shaped = shaped && compare
	r := newReader(layout, Options{})
	r.grow((2 + fewTexts) * len(texts))
	var ends []int
	for i, text := range texts {
		r.plainShapes.earn(highestPrice) // every text may be learned
		r.escapedShapes.earn(highestPrice)
		r.begin(2 * i)
		r.statisticsText([]byte(text + behind)[:len(text)])
		quoted := `"` + strings.NewReplacer(`"`, `\"`, `\`, `\\`).Replace(text) + `"`
		r.begin(2*i + 1)
		ends = append(ends, r.StatisticsString([]byte(quoted + behind)[:len(quoted)], 0))
	}
	raw := &Raw{Len: (2 + fewTexts) * len(texts), StatsBuffered: func(int) bool { return true }}
	raw.StatsText = func(row int) ([]byte, error) {
		text := texts[(row-2*len(texts))/fewTexts]
		return []byte(text + behind)[:len(text)], nil
	}
	var g convoy
	for row := 2 * len(texts); row < raw.Len; row++ {
		r.begin(row)
		if err := r.statisticsOf(raw, row, &g); err != nil {
			t.Fatal(err)
		}
	}
	b := &Batch{layout: layout, n: raw.Len, facts: r.facts(arrowtest.Allocator(t), raw.Len)}
	for i := range texts {
		facts := []string{strconv.Itoa(ends[i])}
		for d := range b.facts {
			facts = append(facts, describe(b.Facts(d), 2*i), describe(b.Facts(d), 2*i+1),
				describe(b.Facts(d), 2*len(texts)+i*fewTexts+i%fewTexts))
		}
		all = append(all, facts)
	}
	for i := range b.facts {
		b.facts[i].release()
	}
	return all
}

// FuzzFamiliarText reads a text after another one, from which the reader may have learned a shape.
func FuzzFamiliarText(f *testing.F) {
	for _, s := range statsSeeds {
		f.Add(s, s)
		f.Add(primer, s)
	}
	f.Add(primer, strings.Replace(primer, `"a"`, `"a"b"`, 1))
	f.Add(primer, strings.Replace(primer, `:1,`, `:01,`, 1))
	layout := shapedLayout(f)
	f.Fuzz(func(t *testing.T, before, text string) {
		texts, behind := []string{before, text, text}, strings.Repeat(`1",`, overread)
		got, want := factsOfTexts(t, layout, texts, behind, true), factsOfTexts(t, layout, texts, behind, false)
		for i := range texts {
			if !slices.Equal(got[i], want[i]) {
				t.Fatalf("%q after %q: got %q, want %q", texts[i], before, got[i], want[i])
			}
		}
	})
}

// Texts with other values, and with other keys in some files, need no parser.
func TestTextsBecomeFamiliar(t *testing.T) {
	if !shaped {
		t.Skip("no assembly for this here")
	}
	layout := newLayout(t, "x long, s string")
	r := newReader(layout, Options{})
	texts := []string{
		`{"other":0,"numRecords":1,"minValues":{"other":0,"x":1,"s":"a"},"maxValues":{"x":1.5,"s":"b"},` +
			`"nullCount":{"x":0,"s":0}}`,
		`{"numRecords":20,"minValues":{"x":-1},"maxValues":{"x":7},"nullCount":{"x":0,"s":20}}`,
	}
	r.grow(6)
	for i := range 6 {
		text := append([]byte(strings.ReplaceAll(texts[i%2], "0", strings.Repeat("7", i+1))), make([]byte, overread)...)
		text = text[:len(text)-overread]
		r.plainShapes.earn(highestPrice)
		r.begin(i)
		if got, want := r.familiar(text, jsonscan.Plain) > 0, i >= len(texts); got != want {
			t.Errorf("text %d is familiar: %v", i, got)
		}
		r.begin(i)
		r.statisticsText(text[: len(text) : len(text)+overread-i%2]) // some are at the end of a page
		r.begin(i)
		r.statisticsText(text)
	}
	var g convoy
	for i := range convoyTexts {
		text := strings.Replace(texts[i%2], `"a"`, `"a`+strings.Repeat(`\"\\\n`, i)+`"`, 1)
		g.texts = append(g.texts, slices.Grow([]byte(text), overread))
	}
	if r.compare(&g); ^g.familiar != 0 {
		t.Errorf("familiar in a convoy: %064b", g.familiar)
	}
	if len(r.plainShapes.values) != len(texts) {
		t.Errorf("%d shapes of %d kinds of texts", len(r.plainShapes.values), len(texts))
	}
	for _, f := range r.facts(arrowtest.Allocator(t), 6) {
		f.release()
	}
}
