package diagnose

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/interop"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// wheres are the predicates of a command line: the flags --where, --where-json and --where-substrait, which every
// command that takes predicates has.
type wheres struct {
	sql, json, substrait []string
	contents             map[string][]byte // of the files that were read, because a pipe can be read only once
}

// addTo adds the flags; use describes --where.
func (p *wheres) addTo(flags *pflag.FlagSet, use string) {
	flags.StringArrayVar(&p.sql, "where", nil, use+"; - is standard input")
	flags.StringArrayVar(&p.json, "where-json", nil,
		"like --where, but read from `FILE` in the JSON format of Iceberg's REST catalog; - is standard input")
	flags.StringArrayVar(&p.substrait, "where-substrait", nil,
		"like --where, but read from `FILE` as a Substrait ExtendedExpression, which PyArrow's to_substrait returns; "+
			"- is standard input")
}

// load prepares the predicates for being used several times, also by copies of p.
func (p *wheres) load(ctx context.Context) (err error) {
	p.contents = map[string][]byte{}
	for i, sql := range p.sql {
		if p.sql[i], err = base.ReadSQL(ctx, sql); err != nil {
			return err
		}
	}
	return nil
}

func (p *wheres) count() int { return len(p.sql) + len(p.json) + len(p.substrait) }

// foreign reads the predicates in other formats, JSON first.
func (p *wheres) foreign(ctx context.Context, t *schema.Table) (list []predicate.Expr, err error) {
	for _, format := range []struct {
		files []string
		open  base.Opener
		parse func([]byte, *schema.Table) (predicate.Expr, error)
	}{{p.json, base.OpenText, interop.FromJSON}, {p.substrait, base.OpenInput, interop.FromSubstrait}} {
		for _, file := range format.files {
			data, name := p.contents[file], file
			if data == nil {
				if data, name, err = base.ReadInput(ctx, file, format.open); err != nil {
					return nil, err
				}
			}
			if p.contents != nil {
				p.contents[file] = data
			}
			e, err := format.parse(data, t)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			list = append(list, e)
		}
	}
	return list, nil
}

// A where is one predicate, bound to a table.
type where struct {
	text string // as SQL
	*predicate.Predicate
}

// bind reads the predicates and binds them to the table, in the order SQL, JSON, Substrait.
func (p *wheres) bind(ctx context.Context, t *table) (list []where, err error) {
	for i, sql := range p.sql {
		sql, err := base.ReadSQL(ctx, sql)
		if err != nil {
			return nil, err
		}
		bound, err := t.bind(sql)
		if err != nil && p.count() > 1 {
			err = fmt.Errorf("predicate %d: %w", i, err)
		}
		if err != nil {
			return nil, err
		}
		list = append(list, where{bound.SQL, bound})
	}
	if len(p.json)+len(p.substrait) == 0 {
		return list, nil
	}
	table, err := t.snapshot.Table()
	if err != nil {
		return nil, err
	}
	exprs, err := p.foreign(ctx, table)
	if err != nil {
		return nil, err
	}
	for _, e := range exprs {
		bound, err := t.bindExpr(e)
		if err != nil {
			return nil, err
		}
		list = append(list, where{e.String(), bound})
	}
	return list, nil
}

// predicates are those of a list, without their texts.
func predicates(list []where) []*predicate.Predicate {
	out := make([]*predicate.Predicate, len(list))
	for i, w := range list {
		out[i] = w.Predicate
	}
	return out
}

// bind parses a predicate and binds it to the table.
func (t *table) bind(sql string) (*predicate.Predicate, error) {
	table, err := t.snapshot.Table()
	if err != nil {
		return nil, err
	}
	given := t.env()
	given.Zone = t.writers
	c, err := base.ParseRead(sql, table, given)
	if err != nil {
		return nil, err
	}
	t.widened = t.widened || c.Widened
	t.assumptions = c.AddAssumption(t.assumptions)
	bound, err := t.bound(c.Bind(table, t.env()))
	if err == nil && t.ofJobs {
		bound, err = bindRead(c.Expr, table, bound.Env)
	}
	if err == nil {
		bound.SQL = c.Text
	}
	return bound, err
}

func (t *table) bindExpr(expr predicate.Expr) (*predicate.Predicate, error) {
	table, err := t.snapshot.Table()
	if err != nil {
		return nil, err
	}
	if t.ofJobs {
		return t.bound(bindRead(expr, table, t.env()))
	}
	return t.bound(predicate.Bind(expr, table, t.env()))
}

// bindRead binds a job's predicate with each meaning that Spark's optimizer may give it.
func bindRead(e predicate.Expr, table *schema.Table, env predicate.Env) (*predicate.Predicate, error) {
	return predicate.Bind(predicate.BothOptimizations(e, table, env), table, env)
}

// env returns the session of the predicates. They share one clock, or a program would have to tell each of them from
// all the others.
func (t *table) env() predicate.Env {
	if t.now.IsZero() {
		t.now = time.Now()
	}
	return predicate.Env{Zone: t.zone, Now: t.now}
}

// bound notes whether a predicate depends on the session's time zone.
func (t *table) bound(bound *predicate.Predicate, err error) (*predicate.Predicate, error) {
	if err == nil && t.writers == nil && bound.NeedsZone() {
		t.assumed = base.AssumedZone
	}
	return bound, err
}
