package predicate

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/schema"
)

var regexpAliases = map[string]string{"rlike": "regexp_like", "regexp": "regexp_like"}

var regexpFunctions = []Function{
	{Name: "regexp_like", NullIn: true, resolve: signature(toBoolean, 0, aString, aString),
		Eval: withPattern(onlyTestsMatch,
			func(p *pattern, a []Value) (Value, error) { return BoolOf(p.re.MatchString(a[0].S)), nil })},
	{Name: "regexp_count", NullIn: true, resolve: signature(toInteger, 0, aString, aString),
		Eval: withPattern(usesMatchedText,
			func(p *pattern, a []Value) (Value, error) {
				matches, err := p.matches(a[0].S)
				return integer(len(matches)), err
			})},
	{Name: "regexp_instr", NullIn: true, resolve: signature(toInteger, 1, aString, aString, anInteger),
		Eval: matchPosition(utf8.RuneCountInString)},
	{Name: "regexp_substr", NullIn: true, resolve: signature(toString, 0, aString, aString),
		Eval: withPattern(usesMatchedText,
			func(p *pattern, a []Value) (Value, error) {
				found := p.re.FindString(a[0].S)
				if found == "" {
					return NullOf(a[0].Type), nil
				}
				return StringOf(found), nil
			})},
	{Name: "regexp_extract", NullIn: true, resolve: signature(toString, 1, aString, aString, anInteger),
		Eval: withPattern(usesMatchedText, extract)},
	{Name: "regexp_replace", NullIn: true, resolve: signature(toString, 1, aString, aString, aString, anInteger),
		Eval: withPattern(usesMatchedText, regexpReplace)},
}

// matchPosition returns the Eval of regexp_instr. length measures the text before the match.
func matchPosition(length func(string) int) evalFunc {
	return withPattern(usesMatchedText, func(p *pattern, a []Value) (Value, error) {
		if len(a) > 2 {
			return Value{}, &UnsupportedError{Reason: "regexp_instr with a group"}
		}
		at := p.re.FindStringIndex(a[0].S)
		if at == nil {
			return integer(0), nil
		}
		return integer(length(a[0].S[:at[0]]) + 1), nil
	})
}

func extract(p *pattern, a []Value) (Value, error) {
	group := int64(1)
	if len(a) > 2 {
		group = a[2].I
	}
	m := p.re.FindStringSubmatch(a[0].S)
	switch {
	case m == nil:
		return StringOf(""), nil
	case group < 0 || group >= int64(len(m)):
		return Value{}, &EvalError{
			Class:   "INVALID_PARAMETER_VALUE.REGEX_GROUP_INDEX",
			Message: fmt.Sprintf("the pattern has %d groups, not %d", len(m)-1, group),
		}
	}
	return StringOf(m[group]), nil
}

var errEmptyMatch = &UnsupportedError{Reason: "all matches of a regular expression that matches the empty string"}

// A pattern is a Java regular expression for which RE2 gives the same results. The fields list conditions under which
// the results may differ.
type pattern struct {
	re         *regexp.Regexp
	lines      bool // the pattern has . or $, so the results differ if the subject has Java's line terminators
	ascii      bool // the pattern has \b or (?i), so the results differ if the subject has non-ASCII characters
	loops      bool // the pattern repeats a group: both engines find a match, but its length may differ
	mayBeEmpty bool // the pattern may match the empty string: Java and Go continue differently after such a match

	second *regexp.Regexp // matches re after exactly one character; nil unless mayBeEmpty
}

// These are the values of extent for [withPattern].
const (
	usesMatchedText = true
	onlyTestsMatch  = false
)

// withPattern returns the Eval of a function of a string and a pattern. extent must be true if the function depends on
// the matched text, and not only on whether there is a match.
func withPattern(extent bool, f func(p *pattern, a []Value) (Value, error)) evalFunc {
	return func(_ *Env, a []Value, _ schema.Type) (Value, error) {
		p, err := patterns.get(a[1].S)
		if err != nil {
			return Value{}, err
		}
		s := a[0].S
		switch {
		case !utf8.ValidString(s):
			return Value{}, errInvalidUTF8
		case p.lines && hasLineEnd(s):
			return Value{}, &UnsupportedError{Reason: "a regular expression on several lines"}
		case p.ascii && !sqltext.IsASCII(s):
			return Value{}, &UnsupportedError{Reason: "a regular expression about words or case outside ASCII"}
		case extent && p.loops:
			return Value{}, &UnsupportedError{Reason: "what a regular expression with repeated groups matches"}
		}
		return f(p, a)
	}
}

// hasLineEnd reports whether s has one of Java's line terminators.
func hasLineEnd(s string) bool {
	return strings.Contains(s, "\n") || strings.Contains(s, "\r") ||
		!sqltext.IsASCII(s) && strings.ContainsAny(s, "\u0085\u2028\u2029")
}

var patterns = cache[*pattern]{parse: translatePattern}

// translatePattern converts a Java pattern to RE2 syntax. It supports the syntax that both have in common. For all
// other patterns, including invalid ones, it returns an [*UnsupportedError].
func translatePattern(java string) (*pattern, error) {
	unsupported := func(what string) (*pattern, error) {
		return nil, &UnsupportedError{Reason: "a regular expression with " + what}
	}
	if !utf8.ValidString(java) || len(java) > 1<<12 {
		return unsupported("invalid UTF-8 or more than 4096 bytes")
	}
	p := &pattern{}
	var out strings.Builder
	rest := java
	dotAll := false
	if after, ok := strings.CutPrefix(rest, "(?i)"); ok {
		rest, p.ascii = after, true
		out.WriteString("(?i)")
		if !sqltext.IsASCII(java) {
			return unsupported("letters to fold outside ASCII")
		}
	} else if after, ok := strings.CutPrefix(rest, "(?s)"); ok {
		rest, dotAll = after, true
		out.WriteString("(?s)")
	}
	group := false // the previous item is a group
	for rest != "" {
		r, n := utf8.DecodeRuneInString(rest)
		item := rest[:n]
		wasGroup := group
		group = false
		switch r {
		case '\\':
			esc, size, ok := translateEscape(rest)
			if !ok {
				return unsupported("the escape " + rest[:min(2, len(rest))])
			}
			p.ascii = p.ascii || esc == `\b` || esc == `\B`
			out.WriteString(esc)
			n = size
		case '[':
			class, size, ok := translateClass(rest)
			if !ok {
				return unsupported("an involved character class")
			}
			out.WriteString(class)
			n = size
		case '(':
			if strings.HasPrefix(rest, "(?") && !strings.HasPrefix(rest, "(?:") {
				return unsupported("a group of the form (?")
			}
			out.WriteString(item)
		case ')':
			group = true
			out.WriteString(item)
		case '*', '+', '?', '{':
			if r == '{' {
				if n = len(repetition().FindString(rest)); n == 0 {
					return unsupported("a lone {")
				}
			}
			if strings.HasPrefix(rest[n:], "+") {
				return unsupported("a possessive quantifier")
			}
			p.loops = p.loops || wasGroup && r != '?'
			out.WriteString(rest[:n])
		case '.':
			p.lines = p.lines || !dotAll
			out.WriteString(item)
		case '$':
			p.lines = true
			out.WriteString(item)
		default: // includes ^ and |
			out.WriteString(item)
		}
		rest = rest[n:]
	}
	tree, err := syntax.Parse(out.String(), syntax.Perl)
	if err != nil {
		return unsupported("syntax beyond RE2: " + err.Error())
	}
	p.mayBeEmpty = mayBeEmpty(tree)
	p.re, err = regexp.Compile(out.String())
	if err == nil && p.mayBeEmpty {
		p.second, err = regexp.Compile(`\A(?s:.)(?:` + out.String() + `)`)
	}
	if err != nil {
		return unsupported("syntax beyond RE2: " + err.Error())
	}
	return p, nil
}

var repetition = lazy.Regexp(`^\{[0-9]+(,[0-9]*)?\}`)

// translateEscape converts the escape sequence at the start of s, and returns its length in s.
func translateEscape(s string) (out string, size int, ok bool) {
	if len(s) < 2 {
		return "", 0, false
	}
	switch c := s[1]; {
	case c == 's':
		return `[\t-\r ]`, 2, true
	case c == 'S':
		return `[^\t-\r ]`, 2, true
	case strings.IndexByte(`dDwWbBtnrfAz`, c) >= 0:
		return s[:2], 2, true
	case c < utf8.RuneSelf && !isLetterOrDigit(c):
		return regexp.QuoteMeta(s[1:2]), 2, true
	}
	return "", 0, false
}

// translateClass converts the character class at the start of s. It supports characters, ranges and simple escapes. It
// returns false for Java's unions and intersections, and if ] or - is at a position where its meaning differs.
func translateClass(s string) (out string, size int, ok bool) {
	var b strings.Builder
	b.WriteByte('[')
	i := 1
	if strings.HasPrefix(s[i:], "^") {
		b.WriteByte('^')
		i++
	}
	for first := i; i < len(s); {
		switch c := s[i]; c {
		case ']':
			if i == first {
				return "", 0, false
			}
			b.WriteByte(']')
			return b.String(), i + 1, true
		case '[', '&', '^':
			return "", 0, false
		case '-':
			// A range must be between two plain characters. A literal minus must be at the end.
			plain := i > first && isLetterOrDigit(s[i-1]) && (i-2 < first || s[i-2] != '\\' && s[i-2] != '-')
			next := i+1 < len(s) && isLetterOrDigit(s[i+1])
			last := i+1 < len(s) && s[i+1] == ']'
			if !last && !(plain && next) {
				return "", 0, false
			}
			b.WriteByte('-')
			i++
		case '\\':
			if i+1 >= len(s) {
				return "", 0, false
			}
			switch e := s[i+1]; {
			case e == 's':
				b.WriteString(`\t-\r `)
			case strings.IndexByte(`dwtnrf`, e) >= 0:
				b.WriteString(s[i : i+2])
			case e < utf8.RuneSelf && !isLetterOrDigit(e):
				b.WriteString(`\` + string(e))
			default:
				return "", 0, false
			}
			i += 2
		default:
			b.WriteByte(c)
			i++
		}
	}
	return "", 0, false
}

func mayBeEmpty(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpLiteral, syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL, syntax.OpNoMatch:
		return false
	case syntax.OpCapture, syntax.OpPlus:
		return mayBeEmpty(re.Sub[0])
	case syntax.OpRepeat:
		return re.Min == 0 || mayBeEmpty(re.Sub[0])
	case syntax.OpConcat:
		for _, sub := range re.Sub {
			if !mayBeEmpty(sub) {
				return false
			}
		}
		return true
	case syntax.OpAlternate:
		return slices.ContainsFunc(re.Sub, mayBeEmpty)
	}
	return true
}

func isLetterOrDigit(c byte) bool {
	return c >= '0' && c <= '9' || c >= 'A' && c <= 'Z' || c >= 'a' && c <= 'z'
}
