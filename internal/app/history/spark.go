package history

import (
	"github.com/deltaskip/deltaskip/internal/delta/catalyst"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// withoutTableName removes the name of the table, which some versions of Spark write in front of each column:
// spark_catalog.shop.events.id. It returns e itself unless all columns have the same such name.
func withoutTableName(e predicate.Expr) predicate.Expr {
	const parts = 3
	tables := map[[parts]string]bool{}
	allNamed := true
	bare := rewritten(e, func(e predicate.Expr) predicate.Expr {
		c, ok := e.(*predicate.Column)
		if !ok {
			return e
		}
		if len(c.Name) <= parts || c.Name[0] != sparkCatalog {
			allNamed = false
			return e
		}
		tables[[parts]string(c.Name)] = true
		return predicate.Col(c.Name[parts:]...)
	})
	if !allNamed || len(tables) != 1 {
		return e
	}
	return bare
}

const sparkCatalog = "spark_catalog"

// parseConjunct reads one text of an operation's predicate. It returns the conjuncts that count, and the parts that are
// dropped or widened because they cannot be read, or not in one way only.
func parseConjunct(text string, table *schema.Table, env predicate.Env) (usable []predicate.Expr, dropped []string) {
	if catalyst.Printed(text) {
		r, err := catalyst.Cover([]string{text}, table, env)
		if err != nil || r.Merge { // only a MERGE has another table, so a string has been taken for a column
			return nil, []string{text}
		}
		return r.Conjuncts, r.Doubts
	}
	e, err := predicate.Parse(text, predicate.ParseOptions{})
	if err != nil {
		return nil, []string{text}
	}
	for _, conjunct := range predicate.Conjuncts(withoutTableName(e)) {
		if _, err := predicate.Bind(conjunct, table, env); err != nil {
			dropped = append(dropped, conjunct.String())
		} else {
			usable = append(usable, conjunct)
		}
	}
	return usable, dropped
}
