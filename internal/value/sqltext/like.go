package sqltext

import (
	"strings"
	"unicode/utf8"
)

// A Like is a parsed pattern of LIKE.
type Like struct {
	parts []likePart // between the % signs; only the first and the last may be empty
	texts []string   // the memory of the parts
}

// A likePart has the texts between the _ signs of a part of a pattern. It has at least one.
type likePart []string

// An EscapeError reports a wrong use of the escape character.
type EscapeError struct {
	AtEnd bool // the pattern ends in the escape character
	Char  rune // otherwise, this character follows it
}

func (e *EscapeError) Error() string { return "the pattern misuses its escape character" }

// Parse replaces the pattern, and reuses the memory of the last one. The pattern must be valid UTF-8. Only _, % and the
// escape character itself can be escaped (StringUtils.escapeLikeRegex). An error is an [*EscapeError].
func (p *Like) Parse(pattern string, escape rune) error {
	p.parts, p.texts = p.parts[:0], p.texts[:0]
	var unescaped []byte // the current text up to start, if it has an escape
	start, firstText := 0, 0
	endText := func(end int) {
		text := pattern[start:end]
		if len(unescaped) > 0 {
			text = string(append(unescaped, text...))
		}
		p.texts, unescaped = append(p.texts, text), unescaped[:0]
		start = end + 1
	}
	escaped := false
	for i, r := range pattern {
		switch {
		case escaped && r != '_' && r != '%' && r != escape:
			return &EscapeError{Char: r}
		case escaped:
			escaped = false
		case r == escape:
			unescaped = append(unescaped, pattern[start:i]...)
			start = i + utf8.RuneLen(r)
			escaped = true
		case r == '_':
			endText(i)
		case r == '%':
			endText(i)
			if part := likePart(p.texts[firstText:]); len(p.parts) == 0 || !part.isEmpty() { // otherwise, %% is %
				p.parts = append(p.parts, part)
			}
			firstText = len(p.texts)
		}
	}
	if escaped {
		return &EscapeError{AtEnd: true}
	}
	endText(len(pattern))
	p.parts = append(p.parts, p.texts[firstText:])
	return nil
}

// Prefix returns the text before the first wildcard.
func (p *Like) Prefix() string { return p.parts[0][0] }

// IsLiteral reports whether only the prefix itself matches.
func (p *Like) IsLiteral() bool { return len(p.parts) == 1 && len(p.parts[0]) == 1 }

// IsPrefix reports whether all strings that start with the prefix match.
func (p *Like) IsPrefix() bool {
	return len(p.parts) == 2 && len(p.parts[0]) == 1 && p.parts[1].isEmpty()
}

// Infix returns the longest text between two % signs, which each match contains. It is empty if there is none. suffices
// says that all strings match that contain it.
func (p *Like) Infix() (infix string, suffices bool) {
	last := len(p.parts) - 1
	for _, part := range p.parts[min(1, last):last] {
		for _, text := range part {
			if len(text) > len(infix) {
				infix = text
			}
		}
	}
	return infix, last == 2 && len(p.parts[1]) == 1 && p.parts[0].isEmpty() && p.parts[last].isEmpty()
}

// Match reports whether all of s matches. s must be valid UTF-8.
//
// A part has a fixed number of characters, so its first occurrence leaves the most room for the others. That takes at
// most len(s) steps for each byte of the pattern.
func (p *Like) Match(s string) bool {
	first, last := p.parts[0], len(p.parts)-1
	ok := true
	if !first.isEmpty() {
		s, ok = first.cutPrefix(s)
	}
	if !ok || last == 0 {
		return ok && s == ""
	}
	if !p.parts[last].isEmpty() {
		s, ok = p.parts[last].cutSuffix(s)
	}
	for i := 1; ok && i < last; i++ {
		s, ok = p.parts[i].after(s)
	}
	return ok
}

func (p likePart) isEmpty() bool { return len(p) == 1 && p[0] == "" }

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
