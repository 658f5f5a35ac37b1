package predicate

import (
	"cmp"
	"errors"
	"fmt"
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
	return cmp.Or(firstOpaque(p.Root), "this engine can't evaluate the predicate for the row's values")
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
