package history

import (
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/internal/delta/catalyst"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// readsOfMerge returns what a MERGE read of its target. That is the part of its condition that compares the target's
// columns with constants. A comparison with the source restricts nothing, and neither do columns of the source.
func readsOfMerge(parameters map[string]string, d dialect, table *schema.Table, env predicate.Env) Reads {
	if clauses := parameters["notMatchedBySourcePredicates"]; clauses != "" && clauses != "[]" {
		return Reads{Source: Whole} // it looks for rows that the source doesn't have
	}
	parts := ConjunctsOf(parameters["predicate"])
	var usable []predicate.Expr
	var dropped []string
	switch _, isDeltaRS := parameters["mergePredicate"]; {
	case isDeltaRS: // the predicate is the target's part of the condition
		usable, dropped = d.parse(parts, table, env)
	case len(parts) == 0:
		return Reads{Note: "the log doesn't have the condition of this MERGE"}
	case slices.ContainsFunc(parts, func(text string) bool { return !catalyst.Printed(text) }):
		return Reads{Note: "it is unknown which columns in the condition of this MERGE are those of the table"}
	default:
		r := catalyst.CoverMerge(parts, table, env)
		usable, dropped = r.Conjuncts, r.Doubts
	}
	reads := Reads{Source: Predicate, Predicate: predicate.AllOf(usable...).String()}
	if len(usable) == 0 {
		reads = Reads{Source: Whole}
	}
	if len(dropped) > 0 {
		reads.Note = "can't be reconstructed from the log: " + strings.Join(dropped, "; ")
	}
	return reads
}
