package history

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/delta/catalyst"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Logged is a predicate that was copied from a table's history.
type Logged struct {
	Expr predicate.Expr // TRUE for all rows that were read, and maybe for more
	// Unreadable says that no part of a text of delta-rs has only one meaning, so that Expr is TRUE for all rows.
	Unreadable bool
	// Cut says that the log has only a part of the text, so that Expr is TRUE for all rows.
	Cut bool
}

// deltaRSCall matches a call that only delta-rs logs.
var deltaRSCall = lazy.Regexp(`\b(arrow_cast|get_field)\(`)

// deltaRSDecimal matches a decimal as delta-rs logs it. In Spark SQL, the same text is another number.
var deltaRSDecimal = lazy.Regexp(`'-?\d+'::decimal\(\d+, [1-9]`)

// ParseLogged reads the parameter predicate of a commit by any writer. It returns nil for plain SQL, for what package
// catalyst reads, and for a text that has no form of a log.
func ParseLogged(text string, table *schema.Table, env predicate.Env) (*Logged, error) {
	parts := ConjunctsOf(text)
	if len(parts) == 0 {
		return nil, nil
	}
	if isCut(parts) {
		return &Logged{Expr: predicate.Lit(true), Cut: true}, nil
	}
	isList := parts[0] != text
	var conjuncts []predicate.Expr
	for _, part := range parts {
		e, err := predicate.Parse(part, predicate.ParseOptions{})
		switch {
		case err == nil:
			conjuncts = append(conjuncts, e)
		case catalyst.Printed(part):
			return nil, nil
		case isList:
			return nil, err
		}
	}
	if len(conjuncts) == 0 {
		return nil, nil
	}
	e := predicate.AllOf(conjuncts...)
	certain := slices.ContainsFunc(parts, isOfDeltaRS)
	if certain || deltaRSDecimal().MatchString(text) {
		usable, _ := deltaRSDialect.parse(parts, table, env)
		if certain && len(usable) > 0 {
			return &Logged{Expr: predicate.AllOf(usable...)}, nil
		}
		// Without a usable part, this is TRUE. It still has e, so that a misspelled name is an error.
		return &Logged{Expr: predicate.AnyOf(e, predicate.AllOf(usable...)), Unreadable: len(usable) == 0}, nil
	}
	if bare := withoutTableName(e); isList || bare != e {
		return &Logged{Expr: bare}, nil
	}
	return nil, nil
}

// isCut reports whether the log has only a part of a predicate.
func isCut(conjuncts []string) bool { return slices.ContainsFunc(conjuncts, operation.IsCut) }

// quotedText matches a string, or a name in double quotes.
var quotedText = lazy.Regexp(`'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"`)

func isOfDeltaRS(sql string) bool {
	return deltaRSCall().MatchString(quotedText().ReplaceAllString(sql, ""))
}
