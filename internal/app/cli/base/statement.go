package base

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/unicode15"
)

// A statement is what a whole SQL statement says about its reads of the target table.
type statement struct {
	operation string // DELETE, UPDATE, MERGE or OPTIMIZE
	target    string // of a DELETE: all that stands between FROM and WHERE
	alias     string // by which the condition refers to the table; empty if the statement sets none
	condition string // empty if the statement has none, and reads the whole table
	filter    string // the ON condition of a MERGE that reads the whole table nevertheless
}

// A word is a part of a statement outside all parentheses. A statement has at most 16 MiB.
type word struct{ start, end int32 }

// words splits a statement. It leaves out comments, and everything in parentheses.
func words(sql string) (list []word) {
	depth := 0
	for start, end := 0, 0; start < len(sql); start = end {
		end = start + wordLength(sql[start:])
		switch text := sql[start:end]; {
		case strings.HasPrefix(text, "--"), strings.HasPrefix(text, "/*"), strings.TrimSpace(text) == "":
		case text == "(":
			depth++
		case text == ")":
			depth--
		case depth == 0:
			list = append(list, word{int32(start), int32(end)})
		}
	}
	return list
}

// wordLength returns the length of the comment, quoted text, name or single character with which a text begins. A
// comment or a quote that is not closed takes the rest. A regular expression would need seconds for megabytes.
func wordLength(text string) int {
	first, n := utf8.DecodeRuneInString(text)
	switch {
	case strings.HasPrefix(text, "--"):
		n = strings.IndexAny(text, "\r\n")
	case strings.HasPrefix(text, "/*"):
		_, rest, _ := strings.Cut(text[len("/*"):], "*/")
		n = len(text) - len(rest)
	case first == '\'' || first == '"' || first == '`':
		n = quotedLength(text)
	case first == '_' || unicode15.MayBeLetter(first):
		n = strings.IndexFunc(text, endsName)
	}
	if n < 0 {
		return len(text)
	}
	return n
}

func endsName(r rune) bool { return r != '_' && !unicode15.MayBeLetter(r) && !unicode.IsNumber(r) }

// quotedLength returns the length of the string or the name in back quotes with which a text begins.
func quotedLength(text string) int {
	quote := text[0]
	for i := 1; i < len(text); i++ {
		switch {
		case quote == '`' && strings.HasPrefix(text[i:], "``"), quote != '`' && text[i] == '\\':
			i++
		case text[i] == quote:
			return i + 1
		}
	}
	return len(text)
}

// A clauses finds the clauses of a statement by their keywords.
type clauses struct {
	sql   string
	words []word
}

func (c *clauses) is(i int, keyword string) bool {
	return i < len(c.words) && strings.EqualFold(c.sql[c.words[i].start:c.words[i].end], keyword)
}

// find returns the position of a sequence of keywords from word i on, or -1.
func (c *clauses) find(i int, keywords ...string) int {
next:
	for ; i < len(c.words); i++ {
		for j, keyword := range keywords {
			if !c.is(i+j, keyword) {
				continue next
			}
		}
		return i
	}
	return -1
}

// between returns the text after word i and before word j; -1 stands for the end.
func (c *clauses) between(i, j int) string {
	end := len(c.sql)
	if j >= 0 {
		end = int(c.words[j].start)
	}
	return strings.TrimSpace(c.sql[c.words[i].end:end])
}

// alias returns the name by which a statement refers to the table that is named in words i to j: the last of several
// words, or the last part of the table's name.
func (c *clauses) alias(i, j int) string {
	if j < 0 {
		j = len(c.words)
	}
	if j <= i {
		return ""
	}
	last := c.words[j-1]
	return strings.ReplaceAll(strings.Trim(c.sql[last.start:last.end], "`"), "``", "`")
}

// skipWith drops the named queries in front of a MERGE, a DELETE or an UPDATE.
func (c *clauses) skipWith() {
	if !c.is(0, "WITH") {
		return
	}
	for i := range c.words {
		// Each query is in parentheses, so the word before the statement is AS.
		if c.is(i, "AS") && (c.is(i+1, "MERGE") || c.is(i+1, "DELETE") || c.is(i+1, "UPDATE")) {
			c.words = c.words[i+1:]
			return
		}
	}
}

// parseStatement takes apart a DELETE, UPDATE or MERGE. It returns nil for any other text, and an error that says which
// part to give for statements that it doesn't understand.
func parseStatement(sql string) (*statement, error) {
	c := &clauses{sql, words(sql)}
	c.skipWith()
	where := c.find(0, "WHERE")
	s := &statement{}
	if where >= 0 {
		s.condition = c.between(where, -1)
	}
	switch {
	case c.is(0, "DELETE") && c.is(1, "FROM"):
		s.operation, s.alias = "DELETE", c.alias(2, where)
		s.target = c.between(1, where)
	case c.is(0, "UPDATE") && c.find(1, "SET") > 1:
		s.operation, s.alias = "UPDATE", c.alias(1, c.find(1, "SET"))
	case c.is(0, "MERGE"):
		return c.merge()
	case c.is(0, "OPTIMIZE") && len(c.words) > 1:
		s.operation = "OPTIMIZE"
		if zorder := c.find(1, "ZORDER"); where >= 0 && zorder > where {
			s.condition = c.between(where, zorder)
		}
	case where == 0:
	case where > 0 &&
		(c.is(0, "SELECT") || c.is(0, "INSERT") || c.is(0, "WITH") || c.is(0, "CREATE") || c.is(0, "REPLACE")):
		return nil, fmt.Errorf("give only the condition on the table, which is the part after %s",
			c.sql[c.words[where].start:c.words[where].end])
	case c.is(0, "SELECT"), c.is(0, "INSERT"), c.is(0, "TRUNCATE"), c.is(0, "VACUUM"), c.is(0, "ALTER"):
		return nil, fmt.Errorf(
			"%s … is a statement without a condition: describe what the job read, such as site = 'a'",
			strings.ToUpper(sql[c.words[0].start:c.words[0].end]))
	default:
		return nil, nil
	}
	return s, nil
}

// merge takes apart a MERGE. Its reads of the target are the ON condition, or the whole table if it looks for rows that
// the source doesn't have.
func (c *clauses) merge() (*statement, error) {
	into, using := c.find(0, "INTO"), c.find(0, "USING")
	on := c.find(max(using, 0), "ON")
	if into < 0 || using < into || on < 0 {
		return nil, fmt.Errorf("give only the condition of the MERGE, which is the part after ON")
	}
	when := c.find(on, "WHEN")
	for when >= 0 && !c.is(when+1, "MATCHED") && !c.is(when+2, "MATCHED") { // it belongs to a CASE
		when = c.find(when+1, "WHEN")
	}
	s := &statement{operation: "MERGE", alias: c.alias(into+1, using), condition: c.between(on, when)}
	if c.find(on, "NOT", "MATCHED", "BY", "SOURCE") >= 0 {
		s.condition, s.filter = "", s.condition
	}
	return s, nil
}
