package predicate

import (
	"fmt"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/sqltext"
)

func regexpReplace(p *pattern, a []Value) (Value, error) {
	s, with := a[0].S, a[2].S
	if !utf8.ValidString(with) {
		return Value{}, errInvalidUTF8
	}
	var out []byte
	if len(a) > 3 && a[3].I != 1 {
		switch skipped := a[3].I - 1; {
		case skipped < 0, hasSurrogates(s):
			return Value{}, &UnsupportedError{Reason: "regexp_replace from this position"}
		case skipped >= int64(utf8.RuneCountInString(s)):
			return a[0], nil
		default: // anchors take the rest for the whole text
			start := sqltext.Chars.Advance(s, 0, skipped)
			out = append(out, s[:start]...)
			s = s[start:]
		}
	}
	matches, err := p.matches(s)
	if err != nil {
		return Value{}, err
	}
	copied := 0
	for _, m := range matches {
		out = append(out, s[copied:m[0]]...)
		if out, err = appendReplacement(out, with, s, m); err != nil {
			return Value{}, err
		}
		copied = m[1]
	}
	return StringOf(string(append(out, s[copied:]...))), nil
}

// appendReplacement expands the replacement for one match, like Java. $1 is a group, and a backslash makes the next
// character a plain one. The number of a group ends before the digit that would make it too large.
func appendReplacement(out []byte, with, s string, match []int) ([]byte, error) {
	invalid := func(why string) error {
		return &EvalError{Class: "INVALID_REGEXP_REPLACE", Message: fmt.Sprintf("the replacement %q %s", with, why)}
	}
	digitAt := func(i int) (int, bool) {
		if i >= len(with) || with[i] < '0' || with[i] > '9' {
			return 0, false
		}
		return int(with[i] - '0'), true
	}
	groups := len(match) / 2 // including the whole match
	for i := 0; i < len(with); i++ {
		switch with[i] {
		case '\\':
			i++
			if i == len(with) {
				return nil, invalid("ends with a backslash")
			}
			out = append(out, with[i])
		case '$':
			i++
			group, ok := digitAt(i)
			if !ok || group >= groups {
				return nil, invalid(`has a $ without the number of a group: write \$ for a dollar sign`)
			}
			for next, ok := digitAt(i + 1); ok && 10*group+next < groups; next, ok = digitAt(i + 1) {
				group = 10*group + next
				i++
			}
			if start := match[2*group]; start >= 0 {
				out = append(out, s[start:match[2*group+1]]...)
			}
		default:
			out = append(out, with[i])
		}
		if len(out) > maxText {
			return nil, errTooLong
		}
	}
	return out, nil
}

// matches returns the offsets of all matches and their groups, as Java finds them. Unlike package regexp, Java also
// reports an empty match at the end of another match.
func (p *pattern) matches(s string) ([][]int, error) {
	if p.mayBeEmpty && hasSurrogates(s) { // Java may match between the halves
		return nil, errEmptyMatch
	}
	found := p.re.FindAllStringSubmatchIndex(s, -1)
	if !p.mayBeEmpty {
		return found, nil
	}
	var all [][]int
	for i, m := range found {
		all = append(all, m)
		end := m[1]
		if m[0] == end || i+1 < len(found) && found[i+1][0] == end {
			continue
		}
		if empty := p.matchAt(s, end); empty != nil {
			all = append(all, empty)
		}
	}
	return all, nil
}

// matchAt returns the match that starts at an offset above 0, or nil.
func (p *pattern) matchAt(s string, at int) []int {
	_, size := utf8.DecodeLastRuneInString(s[:at])
	m := p.second.FindStringSubmatchIndex(s[at-size:])
	if m == nil {
		return nil
	}
	for i := range m {
		if m[i] >= 0 {
			m[i] += at - size
		}
	}
	m[0] = at
	return m
}
