package predicate

import (
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

// dataType parses a type with its arguments. A valid type that package schema lacks, such as time, is of the kind
// Unknown. So a cast to it is opaque.
func (p *parser) dataType() (schema.Type, error) {
	start := p.tok.start
	if err := p.skipType(); err != nil {
		return schema.Type{}, err
	}
	text := p.lexer.sql[start:p.prevEnd] // a parameter is no part of a type
	words := typeTokens(text)
	t, err := schema.ParseType(strings.Join(words, " "))
	switch {
	case err == nil:
		return t, nil
	case slices.ContainsFunc(words, marksOtherType) && !slices.Contains(words, "?"):
		return schema.Type{Kind: schema.Unknown, Nested: &schema.Nested{Name: strings.Join(words, " ")}}, nil
	case strings.HasPrefix(strings.ToLower(text), "dec"):
		return t, p.fail("DECIMAL_PRECISION_EXCEEDS_MAX_PRECISION", start, "%q is not a type", text)
	}
	return t, p.fail("UNSUPPORTED_DATATYPE", start, "%q is not a type", text)
}

// marksOtherType reports whether a token belongs to a type that only Spark has: times of day, shapes, a char(n) with a
// collation, and sizes of 0.
func marksOtherType(word string) bool {
	return hasName([]string{"time", "geometry", "geography", "collate", "0"}, word)
}

// typeTokens returns the tokens of a type as they were written, without comments of any kind.
func typeTokens(text string) []string {
	var words []string
	l := lexer{sql: text}
	for tok, err := l.next(); err == nil && tok.kind != tokenEOF; tok, err = l.next() {
		if last := len(words) - 1; tok.kind == tokenString && strings.EqualFold(words[last], "COMMENT") {
			words = words[:last]
		} else {
			words = append(words, text[tok.start:tok.end])
		}
	}
	return words
}

// skipType consumes the tokens of a type.
func (p *parser) skipType() error {
	name := p.tok
	if name.kind != tokenWord {
		return p.unexpected("a type")
	}
	p.advance()
	switch {
	case p.tok.is("("):
		if err := p.skipParentheses(); err != nil {
			return err
		}
	case name.isAny("ARRAY", "MAP", "STRUCT") && p.tok.isAny("<", "<>"): // after other types, < is an operator
		return p.skipAngles()
	case name.is("INTERVAL") && p.tok.kind == tokenWord && isIntervalUnit(p.tok.text):
		p.advance()
		if p.accept("TO") {
			p.advance()
		}
	}
	switch {
	case name.isAny("TIMESTAMP", "TIME"):
		if !p.acceptAll("WITHOUT", "TIME", "ZONE") {
			p.acceptAll("WITH", "LOCAL", "TIME", "ZONE")
		}
	case name.isAny("STRING", "CHAR", "CHARACTER", "VARCHAR") && p.accept("COLLATE"):
		_, err := p.qualifiedName()
		return err
	}
	return nil
}

// skipAngles skips a balanced pair of angle brackets and its contents.
func (p *parser) skipAngles() error {
	for depth := 0; ; {
		if p.tok.kind == tokenEOF {
			return p.unexpected(`">"`)
		}
		if p.tok.kind == tokenSymbol {
			depth += strings.Count(p.tok.text, "<") - strings.Count(p.tok.text, ">")
		}
		p.advance()
		if depth <= 0 {
			return nil
		}
	}
}
