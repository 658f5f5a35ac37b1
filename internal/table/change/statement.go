package change

import (
	"slices"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/predicate"
)

// A statement is a call of Delete, Update or Merge that runs as a transaction, to share a version.
type statement struct {
	operation string     // DELETE, UPDATE or MERGE
	merge     *MergeCall // nil for the others, which have the next two
	where     string
	args      []any
	alone     func(Target) (Result, error) // carries it out by itself
}

// describe gives the effect of some transactions its history. statements are those among them that are statements. If
// all are of one kind, the version gets their operation, as if one statement had all predicates.
func (e *effect) describe(members int, statements []*statement) error {
	e.planned.members = members
	if slices.ContainsFunc(statements, func(s *statement) bool { return s.merge != nil }) {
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
	name := statements[0].operation
	differs := func(s *statement) bool { return s.operation != name }
	if len(statements) == members && !slices.ContainsFunc(statements, differs) {
		e.described = predicateHistory(name, predicateOf(where))
	}
	return nil
}

// historyOfMerges is the history if some statements are MERGEs. It has their conditions only if all members are MERGEs
// with the same ones. Otherwise a reader of the history would take a part for the whole.
func historyOfMerges(members int, statements []*statement) history {
	var source int64
	same := len(statements) == members
	for _, s := range statements {
		if s.merge == nil {
			same = false
			continue
		}
		source += s.merge.source.NumRows()
		same = same && s.merge.hasConditionsOf(statements[0].merge)
	}
	if same {
		return mergeHistory(statements[0].merge.parameters(), source)
	}
	return mergeHistory(nil, source)
}

// unionOf returns the OR of the predicates of statements, with the values of their parameters.
func unionOf(v *View, statements []*statement) (conflict.Read, error) {
	if first := statements[0]; len(statements) == 1 && len(first.args) == 0 {
		return conflict.Read{SQL: first.where}, nil
	}
	var all []predicate.Expr
	seen := map[string]bool{}
	for _, s := range statements {
		read, err := v.parse(s.where, s.args)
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
