package jsonindex

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// Each byte gets its classes at each position of a block. Invariant 2.
func TestClassifiers(t *testing.T) {
	text := make([]byte, 256+blockBytes)
	for i, c := range rand.New(rand.NewPCG(1, 2)).Perm(256) {
		text[i] = byte(c)
	}
	copy(text[256:], text)
	for name, classifier := range map[string]func([]block, []byte, classes) bool{
		"words": classifyWords, "fastest": classifyBlocks,
	} {
		var got [1]block
		for start := range 256 {
			between := func(least, greatest byte) (w uint64) {
				for i, c := range text[start:][:blockBytes] {
					if least <= c && c <= greatest {
						w |= 1 << i
					}
				}
				return w
			}
			is := func(c byte) uint64 { return between(c, c) }
			want := block{
				quote: is('"'), backslash: is('\\'), control: between(0, 0x1f),
				space: is(' '), colon: is(':'), comma: is(','), open: is('{'), close: is('}'),
				digit: between('0', '9'), zero: is('0'), minus: is('-'), point: is('.'),
			}
			classifier(got[:], text[start:], allClasses)
			if got[0] != want {
				t.Fatalf("%s from %d:\ngot  %x\nwant %x", name, start, got[0], want)
			}
		}
		for high := range 2*blockBytes + 1 {
			text := make([]byte, 2*blockBytes+1)
			text[high] = 0x80
			if ascii := classifier(make([]block, 2), text, stringClasses); ascii != (high == 2*blockBytes) {
				t.Errorf("%s with a high byte at %d: ascii is %t", name, high, ascii)
			}
		}
	}
}

var testIDs = map[string]int{"a": 0, "id": 1, "user_id": 2, "é": 3, `b":1,"c`: 4, `\`: 5, strings.Repeat("k", 70): 6}

var testKeys = NewKeys(testIDs)

// found lists the wanted members that a parser reports, also those within wanted objects. end is negative on error.
func found(
	members func([]byte, int, *Keys, int, func(id, i int) int) int, s []byte, i int, quote byte, depth int,
) (list []string, end int) {
	end = members(s, i, testKeys, depth, func(id, i int) int {
		if jsonscan.At(s, i) == '{' {
			inner, end := found(members, s, i, quote, depth-1)
			list = append(list, fmt.Sprint(id, inner))
			return end
		}
		end := jsonscan.SkipValue(s, i, quote, depth-1)
		if end < 0 {
			return end
		}
		value := s[i:end]
		if quote == jsonscan.Escaped {
			value, _ = jsonscan.Unescape(nil, value)
		}
		list = append(list, fmt.Sprintf("%d %s", id, value))
		return end
	})
	return list, end
}

// expected lists the same members of a valid object, by encoding/json.
func expected(t rapid.TB, text string) (list []string) {
	decoder := json.NewDecoder(strings.NewReader(text))
	_, _ = decoder.Token() // the brace
	for decoder.More() {
		key, _ := decoder.Token()
		var value json.RawMessage
		if err := decoder.Decode(&value); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		switch id, wanted := testIDs[key.(string)]; {
		case wanted && value[0] == '{':
			list = append(list, fmt.Sprint(id, expected(t, string(value))))
		case wanted:
			list = append(list, fmt.Sprintf("%d %s", id, value))
		}
	}
	return list
}

func isObject(text string) bool {
	return strings.HasPrefix(strings.TrimSpace(text), "{") && utf8.ValidString(text) && json.Valid([]byte(text))
}

// standardDepth is the nesting that encoding/json allows.
const standardDepth = 10_000

// checkPlain compares both parsers with encoding/json, and reports whether the index took the text. Invariant 1.
func checkPlain(t rapid.TB, x *Index, text string) (indexed bool) {
	s := []byte(text)
	valid := isObject(text)
	check := func(got []string, end int) {
		accepted := end >= 0 && jsonscan.Space(s, end) == len(s)
		if accepted != valid || valid && !slices.Equal(got, expected(t, text)) {
			t.Fatalf("%q, valid %t, indexed %t: got %q up to %d", text, valid, indexed, got, end)
		}
	}
	check(found(Members, s, jsonscan.Space(s, 0), jsonscan.Plain, standardDepth))
	indexed = x.Build(s, jsonscan.Plain)
	if indexed {
		check(found(x.Members, s, jsonscan.Space(s, 0), jsonscan.Plain, standardDepth))
	}
	return indexed
}

// checkEscaped does the same for the characters of a string, and reports whether the index found an object in them.
func checkEscaped(t rapid.TB, x *Index, characters string) (accepted bool) {
	s := []byte(characters + `","tags":{"a":1.0}}}`)
	if !x.Build(s, jsonscan.Escaped) {
		return false
	}
	got, end := found(x.Members, s, jsonscan.Space(s, 0), jsonscan.Escaped, standardDepth)
	if end < 0 {
		return false
	}
	var text string
	err := json.Unmarshal([]byte(`"`+string(s[:end])+`"`), &text)
	if err != nil || !utf8.Valid(s[:end]) || !isObject(text) || !slices.Equal(got, expected(t, text)) {
		t.Fatalf("%q in a string: got %q up to %d (%v)", characters, got, end, err)
	}
	return true
}

var escape = strings.NewReplacer(`"`, `\"`, `\`, `\\`, `<`, `\u003c`, `/`, `\/`).Replace

const everything = `{"a":-10.05,"b":1,"c":0, "id": {"x":{},"a":"\"\\<\/\u00e9:{"},"o":{"id":1E-3},"é":true,"":"\n"}`

// The index takes what writers produce, wherever the blocks begin.
func TestUsualTextsAreIndexed(t *testing.T) {
	var x Index
	for shift := range 2 * blockBytes {
		text := strings.Repeat(" ", shift) + everything
		if !checkPlain(t, &x, text) || !checkEscaped(t, &x, escape(text)) {
			t.Fatalf("%q was declined", text)
		}
	}
	s := []byte(everything)
	if n := testing.AllocsPerRun(10, func() { x.Build(s, jsonscan.Plain) }); n != 0 { // Invariant 3.
		t.Errorf("%v allocations", n)
	}
}

// Each byte is deleted, replaced and displaced, within a block and on both sides of a block's end.
func TestChangedBytes(t *testing.T) {
	var x Index
	for _, text := range []string{everything, escape(everything)} {
		for at := range len(text) {
			for _, c := range append(strings.Split("01-+.eu,:{}[]\"\\ \n\x00\xff", ""), "") {
				for _, position := range []int{0, 1, 30, 62, 63} {
					before := strings.Repeat(" ", (position-at)&(blockBytes-1)) + text[:at] + c
					for _, changed := range []string{before, before + text[at:], before + text[at+1:]} {
						checkPlain(t, &x, changed)
						checkEscaped(t, &x, changed)
					}
				}
			}
		}
	}
}

// Every short sequence of tokens stands in the place of a value, across the end of a block.
func TestSequencesOfTokens(t *testing.T) {
	var x Index
	var extend func(text string, tokens []string, n int)
	extend = func(text string, tokens []string, n int) {
		checkPlain(t, &x, text+"}")
		if n == 0 {
			return
		}
		for _, token := range tokens {
			extend(text+token, tokens, n-1)
		}
	}
	start := `{"` + strings.Repeat("x", 58) + `":`
	extend(start, []string{`"a"`, ":", ",", "{", "}", "1", " "}, 6)
	extend(start, []string{"0", "1", "-", ".", "e", " "}, 6)
}

func TestDepthIsLimited(t *testing.T) {
	var x Index
	for _, text := range []string{`{"a":{"a":{}}}`, `{"x":{"x":{}}}`} {
		s := []byte(text)
		if !x.Build(s, jsonscan.Plain) {
			t.Fatalf("%s was declined", s)
		}
		for depth := range 5 {
			if _, end := found(x.Members, s, 0, jsonscan.Plain, depth); end >= 0 != (depth >= 3) {
				t.Errorf("%s with a depth of %d: end %d", s, depth, end)
			}
		}
	}
}

// Keys are told apart however many there are, and whatever they end with.
func TestKeys(t *testing.T) {
	for _, shortest := range []string{"", "d", "id", "a long name"} {
		for _, format := range []string{"column_%d", "%d_customer_id"} {
			ids := map[string]int{shortest: -1}
			for i := 0; i < 6000; i += 2 {
				ids[fmt.Sprintf(format, i)] = i
			}
			keys := NewKeys(ids)
			names := []string{shortest, "x" + shortest}
			for i := range 6000 {
				names = append(names, fmt.Sprintf(format, i))
			}
			for _, name := range names {
				want, isWanted := ids[name]
				s := []byte(`{"` + name)
				if got, ok := keys.endingAt(s, len(s)); ok != isWanted || ok && got != want {
					t.Fatalf("%q: got %d, %t, want %d, %t", name, got, ok, want, isWanted)
				}
			}
		}
	}
}

// A single key is found at every length and position, between keys of the same and of other lengths.
func TestLengthsOfKeys(t *testing.T) {
	var x Index
	for length := range 2*blockBytes + 2 {
		name := strings.Repeat("k", length)
		keys := NewKeys(map[string]int{name: 0})
		for shift := range blockBytes {
			text := fmt.Sprintf(`{"x%*s":1,"%s":2,"k%[3]s":3,"%[3]s":4}`, shift, "", name)
			for quote, text := range map[byte]string{jsonscan.Plain: text, jsonscan.Escaped: escape(text) + `"`} {
				var got []byte
				s := []byte(text)
				if !x.Build(s, quote) {
					t.Fatalf("%s was declined", s)
				}
				x.Members(s, 0, keys, 1, func(_, i int) int {
					got = append(got, s[i])
					return i + 1
				})
				if string(got) != "24" {
					t.Fatalf("%s: got the values %q", s, got)
				}
			}
		}
	}
}

func FuzzIndex(f *testing.F) {
	f.Add(everything, uint8(0))
	f.Add(escape(everything), uint8(30))
	f.Add(`{"\u0061":[1,{"a":2}],"`+strings.Repeat("k", 70)+`" :null,"\\":"\ud800"}`, uint8(63))
	f.Fuzz(func(t *testing.T, text string, shift uint8) {
		var x Index
		text = strings.Repeat(" ", int(shift)) + text
		checkPlain(t, &x, text)
		checkEscaped(t, &x, text)
		checkEscaped(t, &x, escape(text))
	})
}
