package predicate

import (
	"errors"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

func (b *binder) call(e *Call) (Expr, error) {
	switch e.Name {
	case indexName, fieldName, "collate":
		if len(e.Args) != 2 {
			return nil, bindError("WRONG_NUM_ARGS.WITHOUT_SUGGESTION", "%s takes two arguments", e.Name)
		}
	}
	switch e.Name {
	case indexName:
		return b.index(e)
	case fieldName:
		return b.fieldOf(e)
	case "collate":
		return b.collate(e)
	case "between":
		return b.between(e)
	case "uuid":
		if b.drawn != nil && len(e.Args) == 0 {
			return b.drawn.bind(e), nil
		}
	case padName:
		if e.Fn == padFunction {
			return e, nil // already bound
		}
	}
	fn, known := Lookup(e.Name)
	if known && fn.Rejected != "" {
		return nil, bindError(fn.Rejected, "a filter cannot hold %s", e)
	}
	var unsupported *UnsupportedError
	if e.Name == "nullif" {
		args, err := b.bindAll(e.Args)
		if err != nil {
			return nil, err
		}
		if err := uniformCollation(args); err != nil {
			return nil, err
		}
		if err := b.repeat(e.Args...); err != nil { // they are bound again below
			return nil, err
		}
	}
	if known && fn.Rewrite != nil {
		switch out, err := fn.Rewrite(e.Args); {
		case err == nil && out != nil:
			if err := b.repeatShared(out, e.Args); err != nil {
				return nil, err
			}
			if cast, ok := out.(*Cast); ok && fn.viaText {
				return b.castViaText(cast)
			}
			return b.bind(out)
		case err != nil && !errors.As(err, &unsupported):
			return nil, err
		}
	}
	args, err := b.bindAll(e.Args)
	if err != nil {
		return nil, err
	}
	if unsupported != nil {
		return opaqueCall(e.Name, args, unsupported.Reason, schema.Type{}), nil
	}
	if e.Name == "struct" { // binding may have replaced a value by a column, or the reverse
		if names := fieldNames(e.Args); !slices.EqualFunc(names, fieldNames(args), strings.EqualFold) {
			named := namedStruct(names, args)
			return b.callBound(named.Name, named.Args...)
		}
	}
	return b.callBound(e.Name, args...)
}

// castViaText binds the cast of to_date and similar functions, which parse a number or a boolean as text.
func (b *binder) castViaText(e *Cast) (Expr, error) {
	x, err := b.bind(e.X)
	if err != nil {
		return nil, err
	}
	if err := castAllowed(x.Type(), e.To); err != nil {
		if x.Type().Kind.Container() {
			return nil, err
		}
		x = b.cast(x, stringType)
	}
	return b.castOrTry(x, e.To, e.Try), nil
}

// opaqueCall replaces a call with bound arguments that this engine can't evaluate.
func opaqueCall(name string, args []Expr, reason string, t schema.Type) Expr {
	fn, known := Lookup(name)
	o := opaque(&Call{Name: name, Args: args}, reason, t)
	o.present = known && fn.present
	if known && fn.NullIn && !fn.volatile {
		o.Strict = strict(nil, args...)
	}
	return o
}

// callBound binds a call whose arguments are already bound, and casts them in place. It applies no Rewrite.
func (b *binder) callBound(name string, args ...Expr) (_ Expr, err error) {
	fn, known := Lookup(name)
	if !known {
		return opaqueCall(name, args, "the function "+name+" is not known here", schema.Type{}), nil
	}
	var result schema.Type
	var params []schema.Type
	if fn.resolve != nil {
		params, result, err = fn.resolve(args)
		if unsupported, ok := errors.AsType[*UnsupportedError](err); ok {
			return opaqueCall(name, args, unsupported.Reason, result), nil
		}
		if err != nil {
			return nil, err
		}
	}
	if fn.Eval == nil {
		return opaqueCall(name, args, fn.reason, result), nil
	}
	if fn.Name == "array_contains" && len(partsOf(args[0])) > 0 { // statistics can prove something about IN
		list := slices.Clone(partsOf(args[0]))
		for i := range list {
			list[i] = b.cast(list[i], params[1])
		}
		return b.simplifyIn(b.cast(args[1], params[1]), list), nil
	}
	for i, t := range params {
		args[i] = b.cast(args[i], t)
	}
	return b.lazy(&Call{Name: name, Args: args, Fn: fn, Typ: result})
}

// between binds BETWEEN as two comparisons. Unlike separate comparisons, it rejects a constant together with a column
// that has a collation.
func (b *binder) between(e *Call) (Expr, error) {
	if len(e.Args) != 3 {
		return nil, bindError("WRONG_NUM_ARGS.WITHOUT_SUGGESTION", "between takes three arguments")
	}
	bound, err := b.bindAll(e.Args)
	if err != nil {
		return nil, err
	}
	if err := uniformCollation(bound); err != nil {
		return nil, err
	}
	if err := b.repeat(bound[0]); err != nil {
		return nil, err
	}
	args := make([]Expr, 2)
	for i, op := range []CompareOp{GE, LE} {
		compared, err := b.compareBound(op, bound[0], bound[i+1])
		if err != nil {
			return nil, err
		}
		args[i] = b.fold(compared)
	}
	return &And{Args: args}, nil
}

// index binds x[i].
func (b *binder) index(e *Call) (Expr, error) {
	args, err := b.bindAll(e.Args)
	if err != nil {
		return nil, err
	}
	x, i := args[0], args[1]
	t := x.Type()
	switch t.Kind {
	case schema.Struct:
		name, ok := i.(*Literal)
		if !ok || name.Value.Null || name.Value.Type.Kind != schema.String {
			return nil, bindError("INVALID_EXTRACT_FIELD_TYPE", "the field of %s is not named by a constant", x)
		}
		return b.member(x, name.Value.S)
	case schema.Array:
		if name, ok := literalAt(args, 1); ok && name.Type == stringType && t.Nested.Elem.Kind == schema.Struct {
			return b.member(x, name.S)
		}
		if k := i.Type().Kind; !integral(k) && k != schema.Void && k != schema.Invalid {
			return nil, bindError("DATATYPE_MISMATCH.UNEXPECTED_INPUT_TYPE",
				"an element of %s is taken by number, not by %s", x, i.Type())
		}
		t = t.Nested.Elem
	case schema.Map:
		t = t.Nested.Elem
	case schema.Void:
		return &Literal{Value: NullOf(t)}, nil
	case schema.Invalid, schema.Unknown:
		t = schema.Type{}
	default:
		return nil, bindError("INVALID_EXTRACT_BASE_FIELD_TYPE", "%s is a %s and has no elements", x, t)
	}
	if out, err := b.element(x, i, t); out != nil || err != nil {
		return out, err
	}
	call := &Call{Name: indexName, Args: args, Fn: indexFunction, Typ: t}
	if x.Type().Kind == schema.Array && integral(i.Type().Kind) {
		return call, nil
	}
	if params, _, err := resolveElement(args); err == nil {
		args[1] = b.cast(i, params[1])
		return call, nil
	}
	out := opaque(call, "elements are not taken by a value of this type", t)
	out.Strict = strict(nil, x)
	return out, nil
}

// fieldOf binds (x).f.
func (b *binder) fieldOf(e *Call) (Expr, error) {
	x, err := b.bind(e.Args[0])
	if err != nil {
		return nil, err
	}
	name, ok := e.Args[1].(*Literal)
	if !ok || name.Value.Null {
		return nil, bindError("INVALID_EXTRACT_FIELD_TYPE", "the field of %s is not named by a constant", x)
	}
	return b.member(x, name.Value.S)
}
