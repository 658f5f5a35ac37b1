package history

import (
	"regexp"
	"slices"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Logged is a predicate that was copied from a table's history.
type Logged struct {
	Expr  predicate.Expr // TRUE for all rows that were read, and maybe for more
	Merge bool           // it had columns of another table, which Expr leaves out
	Keys  []string       // the columns that must equal the other table's columns of the same name
}

// deltaRSCall matches a call that only delta-rs logs.
var deltaRSCall = regexp.MustCompile(`\b(arrow_cast|get_field)\(`)

// deltaRSDecimal matches a decimal as delta-rs logs it. In Spark SQL, the same text is another number.
var deltaRSDecimal = regexp.MustCompile(`'-?\d+'::decimal\(\d+, [1-9]`)

// ParseLogged reads the parameter predicate of a commit by any writer. It returns nil for plain SQL, for what
// [ParsePrinted] reads exactly, and for a text that has no form of a log.
func ParseLogged(text string, table *schema.Table, env predicate.Env) (*Logged, error) {
	parts := conjunctsOf(text)
	if len(parts) == 0 {
		return nil, nil
	}
	isList := parts[0] != text
	var conjuncts []predicate.Expr
	for _, part := range parts {
		e, err := predicate.Parse(part, predicate.ParseOptions{})
		switch {
		case err == nil:
			conjuncts = append(conjuncts, e)
		case Printed(part):
			return parseLoggedMerge(parts, table, env)
		case isList:
			return nil, err
		}
	}
	if len(conjuncts) == 0 {
		return nil, nil
	}
	if slices.ContainsFunc(parts, isOfDeltaRS) {
		if usable, _ := deltaRSDialect.parse(parts, table, env); len(usable) > 0 {
			return &Logged{Expr: predicate.AllOf(usable...)}, nil
		}
	}
	e := predicate.AllOf(conjuncts...)
	if deltaRSDecimal.MatchString(text) {
		usable, _ := deltaRSDialect.parse(parts, table, env)
		return &Logged{Expr: predicate.AnyOf(e, predicate.AllOf(usable...))}, nil
	}
	if bare := withoutTableName(e); isList || bare != e {
		return &Logged{Expr: bare}, nil
	}
	return nil, nil
}

func isOfDeltaRS(sql string) bool {
	return deltaRSCall.MatchString(stringOrID.ReplaceAllString(sql, ""))
}

// parseLoggedMerge is ParseLogged for the condition of a MERGE as Catalyst prints it.
func parseLoggedMerge(printed []string, table *schema.Table, env predicate.Env) (*Logged, error) {
	j := newJoin(printed, table)
	if !j.hasSource() {
		return nil, nil
	}
	e, err := parsePrinted(j.targetParts(), table, env)
	if err != nil {
		return nil, err
	}
	return &Logged{Expr: e, Merge: true, Keys: j.keys}, nil
}
