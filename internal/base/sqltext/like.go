package sqltext

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// A Like is a parsed pattern of LIKE.
type Like struct {
	parts []likePart // between the % signs; only the first and the last may be empty
}

// A likePart has the texts between the _ signs of a part of a pattern. It has at least one.
type likePart []string

// An EscapeError reports a wrong use of the escape character.
type EscapeError struct {
	AtEnd bool // the pattern ends in the escape character
	Char  rune // otherwise, this character follows it
}

func (e *EscapeError) Error() string { return "the pattern misuses its escape character" }

// ParseLike parses a pattern, which must be valid UTF-8. Only _, % and the escape character itself can be escaped
// (StringUtils.escapeLikeRegex). An error is an [*EscapeError].
func ParseLike(pattern string, escape rune) (*Like, error) {
	var parts []likePart
	var part likePart
	var text []byte
	escaped := false
	for _, r := range pattern {
		switch {
		case escaped && r != '_' && r != '%' && r != escape:
			return nil, &EscapeError{Char: r}
		case !escaped && r == escape:
			escaped = true
		case escaped || r != '_' && r != '%':
			text = utf8.AppendRune(text, r)
			escaped = false
		case r == '_':
			part = append(part, string(text))
			text = text[:0]
		case len(parts) == 0 || len(part) > 0 || len(text) > 0: // otherwise, the % follows another one
			parts = append(parts, append(part, string(text)))
			part = nil
			text = text[:0]
		}
	}
	if escaped {
		return nil, &EscapeError{AtEnd: true}
	}
	return &Like{append(parts, append(part, string(text)))}, nil
}

// Prefix returns the text before the first wildcard.
func (p *Like) Prefix() string { return p.parts[0][0] }

// IsLiteral reports whether only the prefix itself matches.
func (p *Like) IsLiteral() bool { return len(p.parts) == 1 && len(p.parts[0]) == 1 }

// IsPrefix reports whether all strings that start with the prefix match.
func (p *Like) IsPrefix() bool {
	return len(p.parts) == 2 && len(p.parts[0]) == 1 && slices.Equal(p.parts[1], likePart{""})
}

// Match reports whether all of s matches. s must be valid UTF-8.
//
// A part has a fixed number of characters, so its first occurrence leaves the most room for the others. That takes at
// most len(s) steps for each byte of the pattern.
func (p *Like) Match(s string) bool {
	s, ok := p.parts[0].cutPrefix(s)
	last := len(p.parts) - 1
	if !ok || last == 0 {
		return ok && s == ""
	}
	s, ok = p.parts[last].cutSuffix(s)
	for i := 1; ok && i < last; i++ {
		s, ok = p.parts[i].after(s)
	}
	return ok
}

func (p likePart) cutPrefix(s string) (rest string, ok bool) {
	s, ok = strings.CutPrefix(s, p[0])
	for _, text := range p[1:] {
		if !ok || s == "" {
			return "", false
		}
		s, ok = strings.CutPrefix(s[charWidth(s[0]):], text)
	}
	return s, ok
}

func (p likePart) cutSuffix(s string) (rest string, ok bool) {
	s, ok = strings.CutSuffix(s, p[len(p)-1])
	for i := len(p) - 2; i >= 0; i-- {
		if !ok || s == "" {
			return "", false
		}
		_, width := utf8.DecodeLastRuneInString(s)
		s, ok = strings.CutSuffix(s[:len(s)-width], p[i])
	}
	return s, ok
}

// after returns the text after the first occurrence of a part that isn't empty.
func (p likePart) after(s string) (rest string, ok bool) {
	for s != "" {
		at := strings.Index(s, p[0])
		switch {
		case at < 0:
			return "", false
		case len(p) == 1:
			return s[at+len(p[0]):], true
		}
		if rest, ok := p.cutPrefix(s[at:]); ok {
			return rest, true
		}
		s = s[at+charWidth(s[at]):]
	}
	return "", false
}
