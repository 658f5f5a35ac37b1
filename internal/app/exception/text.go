package exception

import (
	"strconv"
	"strings"
	"unicode"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// A text is a pasted text, prepared for finding phrases in it. Terminals, mail programs and tickets break lines
// anywhere, even inside a word, and loggers add and double quotes. So phrases are looked for in a squeezed copy,
// without white space and quotes.
type text struct {
	plain    string  // without escapes and log prefixes
	squeezed string  // plain without white space and quotes
	lower    string  // squeezed, with ASCII letters in lower case
	offsets  []int32 // of each byte of squeezed in plain
}

func newText(raw string) *text {
	t := &text{plain: withoutPrefixes(unescape(raw))}
	squeezed := make([]byte, 0, len(t.plain))
	lower := make([]byte, 0, len(t.plain))
	t.offsets = make([]int32, 0, len(t.plain))
	for i := range len(t.plain) {
		c := t.plain[i]
		if c <= ' ' || c == '"' || c == '\'' {
			continue
		}
		squeezed = append(squeezed, c)
		t.offsets = append(t.offsets, int32(i))
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		lower = append(lower, c)
	}
	t.squeezed, t.lower = string(squeezed), string(lower)
	return t
}

// squeeze returns a phrase as [text].lower has it.
func squeeze(phrase string) string { return strings.ToLower(strings.Join(strings.Fields(phrase), "")) }

var (
	// otherEscapes are those of web pages and of syslog.
	otherEscapes = strings.NewReplacer(
		"&quot;", `"`,
		"&#34;", `"`,
		"&#39;", "'",
		"&#96;", "`",
		"&nbsp;", " ",
		"\u00a0", " ",
		"<br>", "\n",
		"<br/>", "\n",
		"#012", "\n",
		"#011", " ",
		"\r\n", "\n",
	)
	colour = lazy.Regexp("\x1b\\[[0-9;]*m")
)

// unescape undoes the escapes of JSON and Python strings, however often they were applied, and removes colours.
func unescape(raw string) string {
	var b strings.Builder
	b.Grow(len(raw))
	for {
		before, after, found := strings.Cut(raw, `\`)
		b.WriteString(before)
		if raw = strings.TrimLeft(after, `\`); !found || raw == "" {
			return colour().ReplaceAllString(otherEscapes.Replace(b.String()), "")
		}
		if i := strings.IndexByte("nrt", raw[0]); i >= 0 {
			b.WriteByte("\n\r\t"[i])
			raw = raw[1:]
		} else if raw[0] == 'u' && len(raw) >= 5 {
			if code, err := strconv.ParseUint(raw[1:5], 16, 16); err == nil {
				b.WriteRune(rune(code))
				raw = raw[5:]
			}
		}
	}
}

// withoutPrefixes removes what loggers and mail programs put before each line of a message, such as a time and a level,
// or "> ". A prefix is known by its repetition, so the first line keeps it.
func withoutPrefixes(plain string) string {
	var b strings.Builder
	b.Grow(len(plain))
	previous := ""
	for line := range strings.Lines(plain) {
		b.WriteString(line[prefixLength(previous, line):])
		previous = line
	}
	return b.String()
}

// prefixLength returns the length of the words with which both lines begin, apart from digits.
func prefixLength(previous, line string) int {
	isDigit := func(c byte) bool { return '0' <= c && c <= '9' }
	n := 0
	for n < min(len(previous), len(line)) && (previous[n] == line[n] || isDigit(previous[n]) && isDigit(line[n])) {
		n++
	}
	prefix := line[:strings.LastIndexByte(line[:n], ' ')+1]
	prose := !strings.ContainsFunc(prefix, func(r rune) bool { return r != ' ' && !unicode.IsLower(r) })
	if prose || strings.Contains(prefix, "oncurrent") || strings.Contains(prefix, "onflict") { // a repeated message
		return 0
	}
	return len(prefix)
}

// A span is a part of a text, in positions of its squeezed copy.
type span struct {
	*text
	from, to int
}

func (s span) folded() string { return s.lower[s.from:s.to] }

func (s span) has(phrase string) bool { return strings.Contains(s.folded(), squeeze(phrase)) }

// cut splits the span at the first occurrence of a phrase. If there is none, both parts are empty.
func (s span) cut(phrase string) (before, after span) {
	phrase = squeeze(phrase)
	i := strings.Index(s.folded(), phrase)
	if i < 0 {
		return span{s.text, s.to, s.to}, span{s.text, s.to, s.to}
	}
	return span{s.text, s.from, s.from + i}, span{s.text, s.from + i + len(phrase), s.to}
}

func (s span) before(phrase string) span { before, _ := s.cut(phrase); return before }

func (s span) after(phrase string) span { _, after := s.cut(phrase); return after }

// afterLast returns the part after the last occurrence of a phrase. If there is none, it is empty.
func (s span) afterLast(phrase string) span {
	phrase = squeeze(phrase)
	if i := strings.LastIndex(s.folded(), phrase); i >= 0 {
		return span{s.text, s.from + i + len(phrase), s.to}
	}
	return span{s.text, s.to, s.to}
}

// number returns the whole number with which the span begins, or nil.
func (s span) number() *int64 {
	digits := s.folded()
	digits = digits[:len(digits)-len(strings.TrimLeft(digits, "0123456789"))]
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return nil
	}
	return &n
}

// joined returns the span without white space, as for a path or an id.
func (s span) joined() string { return s.squeezed[s.from:s.to] }

// words returns the span with its spaces, on one line. A line break took the place of a space, unless the lines were
// cut at a fixed width.
func (s span) words() string {
	if s.from == s.to {
		return ""
	}
	var b strings.Builder
	start := int(s.offsets[s.from])
	for line := range strings.Lines(s.plain[start : s.offsets[s.to-1]+1]) {
		start += len(line)
		line, broken := strings.CutSuffix(line, "\n")
		b.WriteString(line)
		if broken && !s.cutAtWidth(start-1) && !strings.HasSuffix(line, " ") {
			b.WriteByte(' ')
		}
	}
	return b.String()
}

// cutAtWidth reports whether the line that ends at a position of plain is exactly as long as one of the lines near it.
func (t *text) cutAtWidth(end int) bool {
	const near = 500 // bytes
	start := strings.LastIndexByte(t.plain[:end], '\n') + 1
	for line := range strings.Lines(t.plain[max(start-near, 0):start] + t.plain[end+1:min(end+near, len(t.plain))]) {
		if len(line)-len("\n") == end-start {
			return true
		}
	}
	return false
}
