package change

import (
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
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

// asTransaction returns the work with the name and the metrics that transactions have in the table's history.
func (w Work) asTransaction(m *action.Metadata, removes bool) Work {
	if removes {
		w.Operation = "MERGE"
		w.Metrics = func(r *Result) map[string]int64 { return rowMetrics(r, r.RowsInserted) }
		return w
	}
	w.Operation = "WRITE"
	w.Parameters = map[string]string{"mode": "Append", "partitionBy": operation.List(m.PartitionColumns...)}
	w.allMetrics = writeMetrics
	return w
}

// withStatements adds the predicates of the statements among the members of a MERGE. If all members are statements of
// one kind, the version gets their operation, as if one statement had all predicates.
func (w Work) withStatements(v *View, statements []*statement) (Work, error) {
	if slices.ContainsFunc(statements, func(s *statement) bool { return s.merge != nil }) {
		return w.withMerges(statements), nil
	}
	if len(statements) == 0 || w.Operation != "MERGE" {
		return w, nil
	}
	where, err := unionOf(v, statements)
	if err != nil {
		return Work{}, err
	}
	w.Parameters = parameters(where)
	name := statements[0].operation
	differs := func(s *statement) bool { return s.operation != name }
	if len(statements) < w.members || slices.ContainsFunc(statements, differs) {
		return w, nil
	}
	metric := "numUpdatedRows"
	if name == "DELETE" {
		metric = "numDeletedRows"
	}
	w.Operation = name
	w.Metrics = func(r *Result) map[string]int64 { return map[string]int64{metric: r.RowsDeleted} }
	return w, nil
}

// withMerges is like withStatements if some statements are MERGEs. The version has their conditions only if all its
// members are MERGEs with the same ones. Otherwise a reader of the history would take a part for the whole.
func (w Work) withMerges(statements []*statement) Work {
	var source int64
	same := len(statements) == w.members
	for _, s := range statements {
		if s.merge == nil {
			same = false
			continue
		}
		source += s.merge.source.NumRows()
		same = same && s.merge.hasConditionsOf(statements[0].merge)
	}
	w.Operation = "MERGE"
	w.Metrics = func(r *Result) map[string]int64 { return rowMetrics(r, source) }
	w.allMetrics = nil
	w.Parameters = nil
	if same {
		w.Parameters = statements[0].merge.parameters()
	}
	return w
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
