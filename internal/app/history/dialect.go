package history

import (
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A dialect is the language in which a writer logs predicates.
type dialect uint8

const (
	anyDialect dialect = iota // a name in double quotes may be text or a column
	sparkDialect
	deltaRSDialect
)

func dialectOf(info *action.CommitInfo) dialect {
	switch engine := info.EngineInfo(); {
	case strings.HasPrefix(engine, "Apache-Spark/"), strings.HasPrefix(engine, "Databricks-Runtime/"):
		return sparkDialect
	case strings.HasPrefix(engine, "delta-rs"), slices.ContainsFunc(info.Fields, isDeltaRSVersion):
		return deltaRSDialect
	}
	return anyDialect
}

// isDeltaRSVersion reports whether a member of commitInfo names delta-rs. Its older versions write no engineInfo.
func isDeltaRSVersion(f action.Field) bool {
	return f.Name == "clientVersion" && strings.HasPrefix(string(f.Value), `"delta-rs`)
}

// parse is [parseConjunct] for several texts in a dialect. The conjuncts that count are in Spark SQL.
func (d dialect) parse(
	texts []string, table *schema.Table, env predicate.Env,
) (usable []predicate.Expr, dropped []string) {
	parse := parseConjunct
	if d == deltaRSDialect {
		parse = parseDeltaRS
	}
	for _, text := range texts {
		ok, not := parse(text, table, env)
		usable = append(usable, ok...)
		dropped = append(dropped, not...)
	}
	if d == anyDialect {
		for i, e := range usable {
			usable[i] = predicate.BothQuotings(e, table, env)
		}
	}
	return usable, dropped
}

// rewritten replaces each node of a parsed expression by the result of f, beginning with the leaves.
func rewritten(e predicate.Expr, f func(predicate.Expr) predicate.Expr) predicate.Expr {
	children := slices.Clone(e.Children())
	for i, child := range children {
		children[i] = rewritten(child, f)
	}
	return f(predicate.WithChildren(e, children))
}

// kindOf returns the kind of a parsed expression's type, or Invalid.
func kindOf(e predicate.Expr, table *schema.Table) schema.Kind {
	bound, err := predicate.BindValue(e, table, predicate.Env{})
	if err != nil {
		return schema.Invalid
	}
	return bound.Type().Kind
}

// withFloats casts the constants that are compared with a float. Engines print the float 0.1 without its type, and SQL
// would compare it as a double, which is another number.
func withFloats(e predicate.Expr, table *schema.Table) predicate.Expr {
	isFloat := func(e predicate.Expr) bool { return kindOf(e, table) == schema.Float }
	return rewritten(e, func(e predicate.Expr) predicate.Expr {
		children := slices.Clone(e.Children())
		if !isComparison(e) || !slices.ContainsFunc(children, isFloat) {
			return e
		}
		for i, child := range children {
			if _, ok := child.(*predicate.Literal); ok {
				children[i] = castTo(schema.Float, child)
			}
		}
		return predicate.WithChildren(e, children)
	})
}

func isComparison(e predicate.Expr) bool {
	switch e := e.(type) {
	case *predicate.Compare, *predicate.In:
		return true
	case *predicate.Call:
		return e.Name == "between"
	}
	return false
}

func castTo(kind schema.Kind, x predicate.Expr) predicate.Expr {
	return &predicate.Cast{X: x, To: schema.Type{Kind: kind}}
}
