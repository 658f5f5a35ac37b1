package skipping

import (
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
)

// A truth is a value of SQL's logic. In this order, AND is the minimum and OR is the maximum.
type truth int

const (
	no truth = iota
	unknown
	yes
)

func compare(a int, op string, b int) truth {
	switch {
	case op == "<=>" && a == b:
		return yes
	case op == "<=>":
		return no
	case a == null || b == null:
		return unknown
	case a < b && strings.Contains(op, "<"), a == b && strings.Contains(op, "="), a > b && strings.Contains(op, ">"):
		return yes
	}
	return no
}

// arguments has a rank for each parameter of a statement.
type arguments []int

type condition struct {
	sql  string
	eval func(rankedRow, arguments) truth
}

func and(a, b condition) condition {
	eval := func(r rankedRow, args arguments) truth { return min(a.eval(r, args), b.eval(r, args)) }
	return condition{a.sql + " AND " + b.sql, eval}
}

func or(a, b condition) condition {
	eval := func(r rankedRow, args arguments) truth { return max(a.eval(r, args), b.eval(r, args)) }
	return condition{"(" + a.sql + " OR " + b.sql + ")", eval}
}

func not(a condition) condition {
	return condition{"NOT (" + a.sql + ")", func(r rankedRow, args arguments) truth { return yes - a.eval(r, args) }}
}

// A statement is a random predicate with parameters.
type statement struct {
	dice
	condition
	table      *table
	parameters []parameter
	keys       []string // the columns, if it only has equalities
}

type parameter struct {
	domain
	column int
}

func newStatement(r dice, t *table) *statement {
	s := &statement{dice: r, table: t}
	keyed := r.oneIn(3)
	for i, c := range r.Perm(numColumns)[:pick(r, 1, 1, 2, 3)] {
		var next condition
		if keyed {
			s.keys = append(s.keys, s.name(c))
			next = s.comparison(c, "=")
		} else {
			next = s.anyCondition(c)
		}
		if i > 0 {
			next = and(s.condition, next)
		}
		s.condition = next
	}
	return s
}

func (s *statement) name(c int) string { return strings.Join(s.table.columns[c].logical, ".") }

// comparison compares a column with a new parameter, which may have another type.
func (s *statement) comparison(c int, op string) condition {
	d := s.table.columns[c].domain
	d.typ = pick(s.dice, s.table.columns[c].current, pick(s.dice, d.types...))
	if d.collated {
		d.values = numbered("K%d")
	}
	i := len(s.parameters)
	s.parameters = append(s.parameters, parameter{d, c})
	eval := func(r rankedRow, args arguments) truth { return compare(r.ranks[c], op, args[i]) }
	return condition{s.name(c) + " " + op + " ?", eval}
}

func (s *statement) anyCondition(c int) condition {
	name := s.name(c)
	switch s.IntN(11) {
	case 0:
		return not(s.anyCondition(c))
	case 1:
		return or(s.anyCondition(c), s.anyCondition(s.IntN(numColumns)))
	case 2:
		return and(s.comparison(c, ">"), s.comparison(c, "<"))
	case 3:
		if s.table.columns[c].collated { // Spark rejects BETWEEN for such strings
			break
		}
		return condition{name + " BETWEEN ? AND ?", and(s.comparison(c, ">="), s.comparison(c, "<=")).eval}
	case 4:
		return condition{name + " IN (?, ?)", or(s.comparison(c, "="), s.comparison(c, "=")).eval}
	case 5:
		return condition{"? < " + name, s.comparison(c, ">").eval}
	case 6:
		return condition{fmt.Sprintf("greatest(%s, %[1]s) = ?", name), s.comparison(c, "=").eval}
	case 7:
		isNull := func(r rankedRow, _ arguments) truth { return compare(r.ranks[c], "<=>", null) }
		return or(condition{name + " IS NULL", isNull}, s.comparison(c, "="))
	}
	return s.comparison(c, pick(s.dice, "=", "<>", "<", "<=", ">", ">=", "<=>"))
}

// anyArguments returns arguments that are either close to a live row, or anywhere.
func (s *statement) anyArguments() (args arguments) {
	target := pick(s.dice, s.table.live...)
	isClose := s.oneIn(3)
	for _, p := range s.parameters {
		if isClose {
			args = append(args, s.near(p.domain, target.ranks[p.column]))
		} else {
			args = append(args, s.anyRank(p.domain))
		}
	}
	return args
}

// matchingFile returns the first file with a live row that matches, or "".
func (s *statement) matchingFile(args arguments) string {
	for _, r := range s.table.live {
		if s.eval(r, args) == yes {
			return r.file
		}
	}
	return ""
}

func (s *statement) text(args arguments) string {
	sql := s.sql
	for i, p := range s.parameters {
		sql = strings.Replace(sql, "?", p.sql(args[i]), 1)
	}
	return sql
}

// forms returns all ways to say that the statement holds for one of some alternatives.
func (s *statement) forms(alternatives []arguments) map[string][]conflict.Read {
	forms := map[string][]conflict.Read{}
	prepared := must(conflict.Prepare(s.table.metadata, s.sql))
	var texts, literals []string
	var list []any
	for _, args := range alternatives {
		var values []any
		for i, p := range s.parameters {
			values = append(values, p.parameter(args[i]))
		}
		forms["With"] = append(forms["With"], prepared.With(values...))
		forms["SQL"] = append(forms["SQL"], conflict.Read{SQL: s.text(args)})
		texts = append(texts, s.text(args))
		literals = append(literals, s.parameters[0].sql(args[0]))
		list = append(list, values[0])
	}
	forms["OR"] = []conflict.Read{{SQL: strings.Join(texts, " OR ")}}
	batches := s.batches(alternatives)
	forms["WithBatch"] = []conflict.Read{prepared.WithBatch(batches...)}
	if len(s.keys) > 0 {
		forms["ReadKeys"] = []conflict.Read{must(conflict.ReadKeys(s.keys, batches...))}
	}
	if len(s.keys) == 1 {
		forms["IN"] = []conflict.Read{{SQL: s.keys[0] + " IN (" + strings.Join(literals, ", ") + ")"}}
		forms["IN (?)"] = []conflict.Read{must(conflict.Prepare(s.table.metadata, s.keys[0]+" IN (?)")).With(list)}
	}
	return forms
}

// batches returns the alternatives as two slices of a record batch.
func (s *statement) batches(alternatives []arguments) []arrow.RecordBatch {
	var arrays []arrow.Array
	for i, p := range s.parameters {
		var cells []any
		for _, args := range alternatives {
			cells = append(cells, p.cell(args[i]))
		}
		arrays = append(arrays, arrayOf(arrowTypes[p.typ], cells))
	}
	whole := batchOf(make([]string, len(arrays)), arrays)
	cut := s.Int64N(whole.NumRows())
	return []arrow.RecordBatch{whole.NewSlice(0, cut), whole.NewSlice(cut, whole.NumRows())}
}
