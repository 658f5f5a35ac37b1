package predicate

import (
	"sync"

	"github.com/deltaskip/deltaskip/internal/run/effort"
	"github.com/deltaskip/deltaskip/schema"
)

// A Filter is a condition that is bound to a table in two ways: as a whole, and each top-level conjunct without the
// others. Names and types are resolved only once.
type Filter struct {
	Whole     *Predicate // the result of [Bind]; nil if Err is set
	Err       error      // why the condition can't be bound as a whole
	expr      Expr       // as written
	conjuncts func() []Conjunct
}

// A Conjunct is a top-level conjunct of a [Filter], bound without the others. So none is dropped or sharpened because
// of another: p = id AND id = 1 doesn't yield p = 1.
type Conjunct struct {
	Expr  Expr       // as written
	Bound *Predicate // nil if Err is set; its SQL is the [Text] of Expr
	Err   error
}

// BindFilter is like [Bind], but also returns what can be bound if the whole condition can't.
func BindFilter(e Expr, t *schema.Table, env Env) *Filter {
	effort.Bindings.Add(1)
	b := &binder{table: t, env: &env}
	f := &Filter{expr: e}
	bound, err := b.filter(e)
	if err == nil {
		f.Whole, err = b.predicate(e, bound, Summary(e))
	}
	f.Err = err
	if err == nil {
		f.Whole.filter = f
	}
	f.conjuncts = sync.OnceValue(func() []Conjunct { return b.separately(e) })
	return f
}

// Conjuncts returns the top-level conjuncts in order. A Filter that was not made by [BindFilter] has none.
func (f *Filter) Conjuncts() []Conjunct {
	if f.conjuncts == nil {
		return nil
	}
	return f.conjuncts()
}

// filter is like bind, but keeps what it binds the top-level conjuncts to.
func (b *binder) filter(e Expr) (Expr, error) {
	and, ok := e.(*And)
	if !ok {
		bound, err := b.bind(e)
		if err == nil {
			b.conjuncts = append(b.conjuncts, bound)
		}
		return bound, err
	}
	if err := b.enter(); err != nil {
		return nil, err
	}
	defer b.leave()
	args, err := b.junction(and.Args, "AND", b.filter)
	if err != nil {
		return nil, err
	}
	return b.fold(b.allOf(args)), nil
}

// predicate checks and sharpens a bound condition, whose text is sql. It fails if a constant raises an error, unless a
// CASE guards the constant (invariant 4). e is the condition as written.
func (b *binder) predicate(e, bound Expr, sql string) (*Predicate, error) {
	if err := b.raised(bound); err != nil {
		return nil, err
	}
	switch bound.Type().Kind {
	case schema.Boolean:
	case schema.Invalid: // an opaque expression of unknown type
	default:
		return nil, bindError("DATATYPE_MISMATCH.FILTER_NOT_BOOLEAN",
			"a filter is boolean, but %s is %s", e, bound.Type())
	}
	root, err := b.sharpen(bound)
	if err != nil {
		return nil, err
	}
	return &Predicate{Root: root, Table: b.table, Env: *b.env, SQL: sql}, nil
}

// separately completes the binding of each conjunct of e. If binding e ended with an error, it also binds the conjuncts
// that were not reached.
func (b *binder) separately(e Expr) []Conjunct {
	exprs := Conjuncts(e)
	list := make([]Conjunct, len(exprs))
	for i, e := range exprs {
		c := &list[i]
		c.Expr = e
		b.nodes, b.depth = 0, 0 // these limits apply to each conjunct, and that of copies to all together
		var bound Expr
		if i < len(b.conjuncts) {
			bound = b.conjuncts[i]
		} else {
			effort.Bindings.Add(1)
			if bound, c.Err = b.bind(e); c.Err != nil {
				continue
			}
		}
		if c.Bound, c.Err = b.predicate(e, bound, Text(e)); c.Err == nil {
			c.Bound.filter = &Filter{Whole: c.Bound, expr: e, conjuncts: func() []Conjunct { return list[i : i+1] }}
		}
	}
	return list
}
