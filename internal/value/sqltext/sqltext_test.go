package sqltext

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
)

// texts are made of few pieces, so that they often contain each other. Some pieces are invalid UTF-8.
func texts(most int) *rapid.Generator[string] {
	pieces := rapid.SampledFrom([]string{"a", "a", "b", " ", " ", "é", "€", "🌼", "abababab", "\xc3", "\xa9", "\xf0"})
	return rapid.Map(rapid.SliceOfN(pieces, 0, most), func(s []string) string { return strings.Join(s, "") })
}

// units splits a text in the obvious way.
func units(u Unit, s string) (list []string) {
	for s != "" {
		n := 1
		if u == Chars {
			n = min(charWidth(s[0]), len(s))
		}
		list = append(list, s[:n])
		s = s[n:]
	}
	return list
}

func TestUnitsAgainstLists(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		u, s := Unit(rapid.Bool().Draw(t, "unit")), texts(8).Draw(t, "text")
		list := units(u, s)
		if got := u.Count(s); got != len(list) {
			t.Fatalf("%q has %d units, want %d", s, got, len(list))
		}
		hasOthers := slices.ContainsFunc([]byte(s), func(b byte) bool { return b > 127 })
		if got := IsASCII(s + s + s); got == hasOthers {
			t.Fatalf("%q is ASCII: %t", s, got)
		}

		pos, length := rapid.IntRange(-12, 12).Draw(t, "pos"), rapid.IntRange(-2, 12).Draw(t, "length")
		first := max(pos-1, 0)
		if pos < 0 {
			first = len(list) + pos
		}
		var want string
		for i, unit := range list {
			if i >= first && i < first+length {
				want += unit
			}
		}
		if got := u.Substring(s, int64(pos), int64(length)); got != want {
			t.Fatalf("substring(%q, %d, %d) is %q, want %q", s, pos, length, got, want)
		}

		sub, skipped := texts(2).Draw(t, "sub"), rapid.IntRange(0, 4).Draw(t, "skipped")
		position := 0
		for i := len(list) - 1; i >= skipped; i-- {
			if strings.HasPrefix(strings.Join(list[i:], ""), sub) {
				position = i + 1
			}
		}
		if got := u.Position(s, sub, int64(skipped)); sub != "" && got != position {
			t.Fatalf("%q is in %q at %d, want %d", sub, s, got, position)
		}
	})
}

func TestTrimAndReverseAgainstLists(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := texts(8).Draw(t, "text")
		list := units(Chars, s)
		kept := list
		for len(kept) > 0 && kept[len(kept)-1] == " " {
			kept = kept[:len(kept)-1]
		}
		if got, want := TrimRight(s, " "), strings.Join(kept, ""); got != want {
			t.Fatalf("rtrim(%q) is %q, want %q", s, got, want)
		}
		slices.Reverse(list)
		if got, want := string(AppendReversed([]byte("x"), s)), "x"+strings.Join(list, ""); got != want {
			t.Fatalf("reverse(%q) is %q, want %q", s, got, want)
		}
	})
}

func TestPartsAgainstLists(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, delim := texts(8).Draw(t, "text"), texts(2).Draw(t, "delimiter")+"a"
		n := rapid.IntRange(1, 4).Draw(t, "n")
		parts := strings.Split(s, delim)
		var starts []int // also of delimiters that overlap
		for i := range len(s) {
			if strings.HasPrefix(s[i:], delim) {
				starts = append(starts, i)
			}
		}
		want := [4]string{"", "", s, s}
		if n <= len(parts) {
			want[0], want[1] = parts[n-1], parts[len(parts)-n]
		}
		if n <= len(starts) {
			want[2], want[3] = s[:starts[n-1]], s[starts[len(starts)-n]+len(delim):]
		}
		k := int64(n)
		got := [4]string{
			SplitPart(s, delim, k), SplitPart(s, delim, -k), SubstringIndex(s, delim, k), SubstringIndex(s, delim, -k),
		}
		if got != want {
			t.Fatalf("%q, %q, %d: %q, want %q", s, delim, n, got, want)
		}
	})
}

// checkLike compares a pattern with a regular expression.
func checkLike(t rapid.TB, pattern, text string) {
	var like Like
	err := like.Parse(pattern, '!')
	tokens := regexp.MustCompile(`(?s)![!%_]|.`).FindAllString(pattern, -1)
	if wrong := slices.Contains(tokens, "!"); wrong != (err != nil) {
		t.Fatalf("%q: error %v", pattern, err)
	}
	if err != nil {
		return
	}
	for i, token := range tokens {
		switch token {
		case "%":
			tokens[i] = ".*"
		case "_":
			tokens[i] = "."
		default:
			tokens[i] = regexp.QuoteMeta(strings.TrimPrefix(token, "!"))
		}
	}
	want := regexp.MustCompile(`(?s)\A` + strings.Join(tokens, "") + `\z`).MatchString(text)
	starts := strings.HasPrefix(text, like.Prefix())
	switch {
	case like.Match(text) != want:
		t.Fatalf("%q LIKE %q: want %t", text, pattern, want)
	case want && !starts, like.IsPrefix() && want != starts, like.IsLiteral() && want != (text == like.Prefix()):
		t.Fatalf("%q LIKE %q is %t, which its prefix %q contradicts", text, pattern, want, like.Prefix())
	}
}

// All patterns and texts of up to four characters.
func TestLikeAgainstRegexp(t *testing.T) {
	words := func(alphabet string) []string {
		all := []string{""}
		for i := 0; utf8.RuneCountInString(all[i]) < 4; i++ {
			for _, r := range alphabet {
				all = append(all, all[i]+string(r))
			}
		}
		return all
	}
	for _, pattern := range words("aé%_") {
		for _, text := range words("aé") {
			checkLike(t, pattern, text)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		pattern := rapid.StringOfN(rapid.RuneFrom([]rune(`ab%%__é!`)), 0, 8, -1).Draw(t, "pattern")
		checkLike(t, pattern, rapid.StringOfN(rapid.RuneFrom([]rune("abé%_!\n")), 0, 8, -1).Draw(t, "text"))
	})
}

func FuzzLike(f *testing.F) {
	f.Add("a%_b!%%é", "axyb%é")
	f.Fuzz(func(t *testing.T, pattern, text string) {
		if utf8.ValidString(pattern) && utf8.ValidString(text) && len(pattern) < 200 {
			checkLike(t, pattern, text)
		}
	})
}
