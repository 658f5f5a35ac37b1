package predicate

import (
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/schema"
)

// Most reads are compiled without binding. So this file tells from a parsed condition whether a rule may apply to it.
// Each rule of optimizer_rules.go and optimizer_releases.go needs a test here. A needless "may" only costs one more
// binding.

// mayBeRewritten reports whether a parsed condition may have several meanings.
func (w *widener) mayBeRewritten(e Expr, around surroundings) bool {
	return anyNode(e, beginsForm) || len(around.pinned) > 0 && anyNode(e, computes) || w.mayCastTimes(e)
}

// mayMatter reports whether any test here may hold for a node, in a zone without shifts. Most reads have no such node,
// and then take one walk instead of three.
func mayMatter(e Expr) bool {
	switch e := e.(type) {
	case *Literal, *Column, *And, *Not, *IsNull, *In:
		return false
	case *Or:
		return e.wider != nil
	case *Compare, *Call:
		return computes(e)
	}
	return true
}

// beginsForm reports whether a node may be part of a form that the optimizer rewrites in any time zone.
func beginsForm(e Expr) bool {
	switch e := e.(type) {
	case *Cast:
		return e.To.Kind == schema.Float
	case *Arith:
		return e.Try
	case *Like:
		return e.Fold && hasCall(e, caseConversions) || mayHaveSurrogates(e.Pattern)
	case *Call:
		switch name := strings.ToLower(e.Name); {
		case name == "float", name == "try_add", name == "try_multiply":
			return true
		case name == "like", name == "ilike":
			return hasCall(e, caseConversions) || slices.ContainsFunc(e.Args[min(1, len(e.Args)):], mayHaveSurrogates)
		case name == "date_format":
			return hasCall(e, timestampParsers)
		case slices.Contains(caseConversions, name):
			return hasCall(e, caseConversions)
		}
		return mayHaveChanged(e)
	}
	return false
}

var (
	caseConversions  = []string{"lower", "upper", "lcase", "ucase"}
	timestampParsers = []string{"to_timestamp", "try_to_timestamp", "to_timestamp_ltz"}
)

// mayHaveChanged reports whether Spark 4.1 may give a parsed call another result in any time zone.
func mayHaveChanged(e *Call) bool {
	switch strings.ToLower(e.Name) {
	case "reverse", "translate", "regexp_instr", "array_join", "overlay":
		return true
	case "substring", "substr":
		return mayOverflow(e.Args[min(1, len(e.Args)):])
	}
	return false
}

// hasCall reports whether one of some functions is called below e.
func hasCall(e Expr, names []string) bool {
	return anyNode(e, func(below Expr) bool {
		call, ok := below.(*Call)
		return ok && below != e && slices.Contains(names, strings.ToLower(call.Name))
	})
}

func mayHaveSurrogates(pattern Expr) bool {
	l, ok := pattern.(*Literal)
	return !ok || hasSurrogates(l.Value.S)
}

// computes reports whether a node does more than compare a column with constants.
func computes(e Expr) bool {
	switch e := e.(type) {
	case *Call:
		return !onlyCompares(e)
	case *Cast:
		return !isLiteral(e.X)
	case *Compare:
		_, left := e.L.(*Column)
		_, right := e.R.(*Column)
		return left && right
	case *Like:
		return true
	}
	return false
}

func onlyCompares(e *Call) bool {
	return e.Name == "between" || e.Name == "isnull" || e.Name == "isnotnull"
}

// hasShifts reports whether the session's zone is known, and may change its offset. In an unknown zone, the plain
// meaning already allows for every offset.
func (w *widener) hasShifts() bool { return w.env.Zone != nil && w.env.Zone != time.UTC }

// mayCastTimes reports whether a condition may convert between instants and local times or dates.
func (w *widener) mayCastTimes(e Expr) bool {
	if !w.hasShifts() {
		return false
	}
	batch, ok := e.(*Batch)
	if !ok {
		return w.mixesTimes(e, 0)
	}
	for i, t := range batch.terms {
		if w.mixesTimes(batch.operands[i], timeKindOf(t.typ)) {
			return true
		}
	}
	return false
}

// timeKinds is a set of the kinds of time that occur in an expression.
type timeKinds uint8

const (
	instantKind timeKinds = 1 << iota
	localKind             // a date, or a timestamp without a zone
	bothKinds   = instantKind | localKind
)

func timeKindOf(t schema.Type) timeKinds {
	switch t.Kind {
	case schema.Timestamp:
		return instantKind
	case schema.Date, schema.TimestampNTZ:
		return localKind
	}
	return 0
}

// mixesTimes reports whether an expression, together with the kinds beside it, may have both kinds.
func (w *widener) mixesTimes(e Expr, kinds timeKinds) bool {
	return anyNode(e, func(e Expr) bool {
		switch e := e.(type) {
		case *Literal, *Cast:
			kinds |= timeKindOf(e.Type())
		case *Column:
			t, found := w.columnType(e)
			kinds |= timeKindOf(t)
			if !found || t.Kind.Container() { // as for current_timestamp
				return true
			}
		case *Call:
			return !onlyCompares(e)
		case *Arith, *Opaque:
			return true
		}
		return kinds == bothKinds
	})
}

// columnType returns the type of the top-level column with which the name of e begins, if there is one. Unlike Lookup,
// it allocates nothing.
func (w *widener) columnType(e Expr) (_ schema.Type, found bool) {
	column, ok := e.(*Column)
	if !ok || len(column.Name) == 0 {
		return schema.Type{}, false
	}
	name := column.Name[0]
	if column.Col == nil && hasAlias(column.Name, w.env.Alias, w.table) {
		name = column.Name[1]
	}
	for _, f := range w.table.Fields {
		if strings.EqualFold(f.Name, name) {
			return f.Type, true
		}
	}
	return schema.Type{}, false
}
