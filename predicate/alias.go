package predicate

import (
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

// This file handles the alias of a table, as in t.site. Inside a lambda, a column may be reachable only by the alias:
// in id -> id = t.id, the parameter hides the column. Code that drops the alias must therefore rename the parameter.
// Other parameters keep their names, because struct(id) names its field after one.

// hasAlias reports whether a name begins with the alias, and goes on with a column. If no column follows, the name may
// still be a field of a struct column that has the same name as the alias.
func hasAlias(name []string, alias string, t *schema.Table) bool {
	return alias != "" && len(name) > 1 && strings.EqualFold(name[0], alias) && namesColumn(name[1], t)
}

func namesColumn(name string, t *schema.Table) bool {
	return slices.ContainsFunc(t.Fields, func(f *schema.Field) bool { return strings.EqualFold(f.Name, name) })
}

// hidesAliasedColumn reports whether the body names a column by the alias that the parameter would otherwise hide.
func (l *lambda) hidesAliasedColumn(alias string, t *schema.Table) bool {
	return alias != "" && slices.ContainsFunc(freeColumns(l.body, []string{l.parameter}), func(e Expr) bool {
		name := e.(*Column).Name
		return hasAlias(name, alias, t) && strings.EqualFold(name[1], l.parameter)
	})
}

// A writtenName is a column or the parameter of a lambda, with its place in a text.
type writtenName struct {
	start, end  int // in bytes
	parts       []string
	isParameter bool
}

// writtenNames are the names that the parser has found, in the order of the text. A nil list records nothing.
type writtenNames struct{ list []writtenName }

func (w *writtenNames) add(n writtenName) {
	if w != nil {
		w.list = append(w.list, n)
	}
}

// dropFirstFrom forgets the first name from an offset on, which has turned out to be a keyword.
func (w *writtenNames) dropFirstFrom(start int) {
	if w == nil {
		return
	}
	i, _ := slices.BinarySearchFunc(w.list, start, func(n writtenName, start int) int { return n.start - start })
	w.list = slices.Delete(w.list, i, i+1)
}

// endLambda marks the uses of a lambda's parameters, after its body has been parsed.
func (w *writtenNames) endLambda(start int, parameters []string) {
	if w == nil {
		return
	}
	for i := len(w.list) - 1; i >= 0 && w.list[i].start >= start; i-- {
		n := &w.list[i]
		n.isParameter = n.isParameter || hasName(parameters, n.parts[0])
	}
}

func hasName(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}

// WithoutAlias returns a text that means without an alias what sql means with it. Only names change. The text of a
// bound expression can't serve for this, because binding inserts calls that have no syntax.
func WithoutAlias(sql, alias string, t *schema.Table) (string, error) {
	var names writtenNames
	if _, err := parse(sql, ParseOptions{}, parameters{}, &names); err != nil {
		return "", err
	}
	sql, err := names.rewrite(sql, t, func(n writtenName) ([]string, error) {
		if hasAlias(n.parts, alias, t) {
			return n.parts[1:], nil
		}
		return n.parts, nil
	})
	return strings.TrimSpace(sql), err
}

// rewrite returns the text with other names for its columns, which are those of t. It renames each parameter of a
// lambda that would hide a new name.
func (w *writtenNames) rewrite(
	sql string, t *schema.Table, rename func(writtenName) ([]string, error),
) (_ string, err error) {
	renamed := make([][]string, len(w.list))
	var hidden []string
	for i, n := range w.list {
		if n.isParameter {
			continue
		}
		if renamed[i], err = rename(n); err != nil {
			return "", err
		}
		if first := renamed[i][0]; !slices.Equal(renamed[i], n.parts) && !hasName(hidden, first) {
			hidden = append(hidden, first)
		}
	}
	suffix := w.unusedSuffix(t)
	var out strings.Builder
	copied := 0
	for i, n := range w.list {
		parts := renamed[i]
		if n.isParameter && hasName(hidden, n.parts[0]) {
			parts = slices.Concat([]string{n.parts[0] + suffix}, n.parts[1:])
		}
		if parts == nil || slices.Equal(parts, n.parts) {
			continue
		}
		out.WriteString(sql[copied:n.start])
		// A back quote may have been all that separated the name from a keyword.
		if sql[n.start] == '`' {
			out.WriteByte(' ')
		}
		out.WriteString(columnText(&Column{Name: parts}))
		if sql[n.end-1] == '`' {
			out.WriteByte(' ')
		}
		copied = n.end
	}
	out.WriteString(sql[copied:])
	return out.String(), nil
}

// unusedSuffix returns underscores with which no written name and no column ends. So a name with this suffix is new.
func (w *writtenNames) unusedSuffix(t *schema.Table) string {
	suffix := "_"
	avoid := func(name string) {
		for strings.HasSuffix(name, suffix) {
			suffix += "_"
		}
	}
	for _, n := range w.list {
		avoid(n.parts[0])
	}
	for _, f := range t.Fields {
		avoid(f.Name)
	}
	return suffix
}
