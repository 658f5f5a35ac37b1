package catalyst

import (
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// list covers IN and INSET.
func (r *reader) list(n *node, separator string) cover {
	x := r.value(n.args[0])
	members := n.args[1]
	switch {
	case x.Expr == nil, members.form != bare, x.typ.Kind == schema.Boolean:
		return anything
	case x.typ.Kind == schema.String:
		return stringList(x, members.text, separator)
	}
	var all, certain, ranges []predicate.Expr
	isCut := false
	for _, text := range split(members.text, separator) {
		c := r.constant(text, x.typ)
		switch {
		case cut().MatchString(text):
			isCut = true
		case len(c.values) == 0:
			return anything
		case c.isRange:
			ranges = append(ranges, c.around(x.Expr))
		case len(c.values) == 1:
			certain = append(certain, c.values[0])
		}
		all = append(all, c.values...)
	}
	if len(certain) == len(all) && !isCut {
		return exactly(predicate.OneOf(x.Expr, all...))
	}
	c := anything
	if !isCut {
		c.wide = predicate.AnyOf(append(ranges, predicate.OneOf(x.Expr, all...))...)
	}
	if len(certain) > 0 { // each other value is missing from the list in some meaning
		c.narrow = predicate.OneOf(x.Expr, certain...)
	}
	return c
}

// split takes apart a list whose members are no strings. It leaves a type such as decimal(9,2) whole.
func split(list, separator string) (members []string) {
	start, depth := 0, 0
	for i := range len(list) {
		switch {
		case list[i] == '(':
			depth++
		case list[i] == ')':
			depth--
		case depth == 0 && strings.HasPrefix(list[i:], separator):
			members = append(members, list[start:i])
			start = i + len(separator)
		}
	}
	return append(members, list[start:])
}

// doubtfulMember matches a list in which a member may be an expression on constants, or may have got quotes by hand.
var doubtfulMember = lazy.Regexp(`(^|,)('|[\w.]+\(|CASE WHEN |if \()`)

// stringList covers a list of strings. Each separator may be a part of a member, so each run of pieces may be one.
func stringList(x value, list, separator string) cover {
	pieces := strings.Split(list, separator)
	switch {
	case cut().MatchString(list), doubtfulMember().MatchString(list):
		return anything
	case list == "": // it has the empty string, or no member
		return cover{wide: predicate.OneOf(x.Expr, predicate.Lit("")), narrow: never}
	case len(pieces) == 1:
		var meanings []predicate.Expr
		for _, v := range stringConstant(list).values {
			meanings = append(meanings, predicate.OneOf(x.Expr, v))
		}
		return anyOf(meanings)
	case x.isPadded, x.typ.Collation != "": // equal strings may differ in their bytes
		return anything
	}
	// The runs are too many to list. A longer one begins with a piece, and lies between two separators.
	var singles, beginnings []predicate.Expr
	for i, piece := range pieces {
		singles = append(singles, predicate.Lit(piece))
		if i < len(pieces)-1 {
			beginnings = append(beginnings, function("startswith", x.Expr, predicate.Lit(piece+separator)))
		}
	}
	enclosed := function("concat", predicate.Lit(separator), x.Expr, predicate.Lit(separator))
	isRun := function("contains", predicate.Lit(separator+list+separator), enclosed)
	return cover{
		wide: predicate.AnyOf(
			predicate.OneOf(x.Expr, singles...),
			predicate.AllOf(predicate.AnyOf(beginnings...), isRun),
		),
		// No value is both a piece and the whole list, so some meaning lacks it.
		narrow: never,
	}
}
