package catalyst

import (
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// unenclosed matches a text that begins with a comparison without parentheses. Spark prints none.
var unenclosed = lazy.Regexp(`^\w+#\d+L? *[<>=!]`)

// stringOrColumn matches a quoted string, or a column with its id. A string without a closing quote matches, too.
// Otherwise each search would read the rest of the text again.
var stringOrColumn = lazy.Regexp(`(?s)'(?:[^'\\]|\\.)*'?|\w+#\d+L?`)

// edited reads SQL in which a person has left the ids, such as site#438 = 'berlin'. It returns nil for other texts. It
// also returns nil if a constant may still have Spark's printed form, or if a column belongs to another table.
func edited(text string, table *schema.Table) predicate.Expr {
	if !unenclosed().MatchString(text) {
		return nil
	}
	ids := map[string]string{}
	var columns int
	var hasQuotes, needsEditing, isJoin bool
	sql := stringOrColumn().ReplaceAllStringFunc(text, func(match string) string {
		if match[0] == '\'' {
			hasQuotes = true
			return match
		}
		name, id, _ := strings.Cut(strings.ToLower(match), "#")
		c, err := table.Lookup(name)
		switch {
		case err != nil, ids[name] != "" && ids[name] != id:
			isJoin = true
		case !isNumber(c.Type.Kind), c.Type.Kind == schema.Float: // SQL spells these constants differently
			needsEditing = true
		}
		ids[name] = id
		columns++
		return name
	})
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err != nil || isJoin || needsEditing && !hasQuotes || countColumns(e) != columns {
		return nil
	}
	return e
}

func countColumns(e predicate.Expr) (n int) {
	if _, ok := e.(*predicate.Column); ok {
		return 1
	}
	for _, child := range e.Children() {
		n += countColumns(child)
	}
	return n
}
