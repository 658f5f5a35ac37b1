package predicate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/schema"
)

// ErrorClass returns Spark's error class for an error about a predicate. The error may wrap a [*SyntaxError],
// [*BindError] or [*EvalError]. For all other errors, the class is empty.
func ErrorClass(err error) string {
	var syntax *SyntaxError
	var bind *BindError
	var eval *EvalError
	switch {
	case errors.As(err, &syntax):
		return syntax.Class
	case errors.As(err, &bind):
		return bind.Class
	case errors.As(err, &eval):
		return eval.Class
	}
	return ""
}

// WhyUnknown explains to users why evaluating the predicate fails with an [UnsupportedError].
func (p *Predicate) WhyUnknown() string {
	if p.Env.Zone == nil && p.NeedsZone() {
		return "it depends on the time zone of the session. Set Options.Zone of the table"
	}
	why := "this engine can't evaluate the predicate for the row's values"
	if parsesZones(p.Root) {
		why += ". They may name a time zone that can't be loaded: check its spelling, or install a newer tzdata"
	}
	return cmp.Or(firstOpaque(p.Root), why)
}

// parsesZones reports whether an expression may take the name of a time zone from a text.
func parsesZones(e Expr) bool {
	usesZone := e.Type().Kind == schema.Timestamp || e.Type().Kind == schema.TimestampNTZ
	if call, ok := e.(*Call); ok && call.Fn != nil && call.Fn.Zoned {
		usesZone = true
	}
	return slices.ContainsFunc(e.Children(), func(operand Expr) bool {
		return usesZone && operand.Type().Kind == schema.String || parsesZones(operand)
	})
}

func firstOpaque(e Expr) string {
	if o, ok := e.(*Opaque); ok {
		return fmt.Sprintf("this engine can't evaluate %s (%s). Write the predicate without it", o.SQL, o.Reason)
	}
	for _, child := range e.Children() {
		if text := firstOpaque(child); text != "" {
			return text
		}
	}
	return ""
}
