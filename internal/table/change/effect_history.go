package change

import (
	"slices"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/predicate"
)

// Described is a [Statement] or a [*MergeCall].
type Described interface{ Operation() string }

// describe gives the effect of some transactions its history. statements are those among them that are statements. If
// all are of one kind, the version gets their operation, as if one statement had all predicates.
func (e *effect) describe(members int, statements []Described) error {
	isMerge := func(s Described) bool { return s.Operation() == "MERGE" }
	e.planned.members = members
	if slices.ContainsFunc(statements, isMerge) {
		e.described = historyOfMerges(members, statements)
		return nil
	}
	e.described = transactionHistory(e.view.Txn.Metadata, len(e.removed) > 0, int64(len(e.added)))
	if len(statements) == 0 || len(e.removed) == 0 {
		return nil
	}
	where, err := unionOf(e.view, statements)
	if err != nil {
		return err
	}
	e.described.parameters = predicateOf(where)
	name := statements[0].Operation()
	differs := func(s Described) bool { return s.Operation() != name }
	if len(statements) == members && !slices.ContainsFunc(statements, differs) {
		e.described = predicateHistory(name, predicateOf(where))
	}
	return nil
}

// historyOfMerges is the history if some statements are MERGEs. It has their conditions only if all members are MERGEs
// with the same ones. Otherwise a reader of the history would take a part for the whole.
func historyOfMerges(members int, statements []Described) history {
	var merges []*MergeCall
	var source int64
	for _, s := range statements {
		if c, ok := s.(*MergeCall); ok {
			merges = append(merges, c)
			source += c.source.NumRows()
		}
	}
	differs := func(c *MergeCall) bool { return !c.hasConditionsOf(merges[0]) }
	if len(merges) < members || slices.ContainsFunc(merges, differs) {
		return mergeHistory(nil, source)
	}
	return mergeHistory(merges[0].parameters(), source)
}

// unionOf returns the OR of the predicates of deletes and updates, with the values of their parameters.
func unionOf(v *View, statements []Described) (conflict.Read, error) {
	if first := statements[0].(Statement); len(statements) == 1 && len(first.Options.Args) == 0 {
		return conflict.Read{SQL: first.Where}, nil
	}
	var all []predicate.Expr
	seen := map[string]bool{}
	for _, described := range statements {
		s := described.(Statement)
		read, err := v.parse(s.Where, s.Options.Args)
		if err != nil {
			return conflict.Read{}, err
		}
		if text := read.String(); !seen[text] {
			seen[text] = true
			all = append(all, read.Expr)
		}
	}
	return conflict.Read{Expr: predicate.AnyOf(all...)}, nil
}
