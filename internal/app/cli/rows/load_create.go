package rows

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/delta/idcolumn"
	"github.com/deltaskip/deltaskip/internal/delta/nesting"
	"github.com/deltaskip/deltaskip/internal/store/localpath"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// prepare does what append and overwrite do before they write. where is what new rows must match, or nil. A table is
// created only after all rows have been checked.
func (l *load) prepare(ctx context.Context, where func(*schema.Table) (predicate.Expr, error)) (err error) {
	known := l.columns
	check := func() error {
		l.columns = known
		return l.checkInput(ctx, where)
	}
	if l.table == nil && where == nil { // parsing a predicate may print notes that depend on the types
		err = l.input.TryOnePass(check)
	} else {
		err = check()
	}
	if err == nil {
		err = l.createIfAbsent(ctx, l.columns)
	}
	if !l.out.Created { // another program's table may have defaults, so it must learn which keys the lines lack
		l.input.DropSavedBatches()
	}
	return err
}

// checkInput finds the columns that the table may get. For a new table or a dry run, it also checks all rows.
func (l *load) checkInput(ctx context.Context, where func(*schema.Table) (predicate.Expr, error)) error {
	if l.table == nil || l.addColumns {
		if err := l.findColumns(ctx); err != nil {
			return err
		}
	}
	if err := l.input.Unrelated(); err != nil && l.table != nil {
		return err
	}
	if l.table != nil && !l.DryRun {
		return nil
	}
	if !l.DryRun {
		l.input.SaveBatches()
	}
	return l.checkPlanned(l.columns, func(rules *datafile.Table, table *schema.Table) (err error) {
		if where != nil {
			e, err := where(table)
			if err == nil {
				rules, err = rules.Requiring("--where", e)
			}
			if err != nil {
				return err
			}
		}
		for batch, err := range l.rows(ctx, "checked") {
			if err == nil {
				err = conforms(rules, batch)
			}
			if err != nil {
				return l.explain(err, l.input.Before())
			}
		}
		l.out.RowsInserted = l.input.Count()
		return nil
	})
}

func conforms(rules *datafile.Table, batch arrow.RecordBatch) error {
	stored, err := rules.Conform(batch, nil)
	if err == nil {
		stored.Release()
	}
	return err
}

// checkPlanned calls check with the table as it would be with the given columns. If a new table passes, the answer gets
// its columns.
func (l *load) checkPlanned(columns *arrow.Schema, check func(*datafile.Table, *schema.Table) error) (err error) {
	var p *action.Protocol
	var m *action.Metadata
	var changes []action.Action
	if l.table == nil {
		if columns = l.newColumns(columns); columns.NumFields() == 0 {
			return errors.New("the input has no columns for a new table: give --schema")
		}
		if changes, err = definition.New(columns, l.definition); err != nil {
			return base.Explain(l.name, err)
		}
	} else {
		head := l.table.Head()
		p, m = head.Protocol, head.Metadata
		if l.addColumns {
			changes, err = definition.AddColumns(p, m, columns)
		}
	}
	if err != nil {
		return base.Explain(l.name, err)
	}
	for _, changed := range changes {
		switch changed := changed.(type) {
		case *action.Protocol:
			p = changed
		case *action.Metadata:
			m = changed
		}
	}
	l.planned = p
	zone, _ := l.Location() // the flag has been checked
	rules, err := datafile.NewTableWith(p, m, datafile.TableOptions{Zone: zone, Identities: idcolumn.Trial})
	if err != nil {
		return base.Explain(l.name, err)
	}
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err == nil {
		err = check(rules, table)
	}
	if err != nil || l.table != nil {
		return err
	}
	for _, f := range table.Fields {
		l.out.Columns = append(l.out.Columns, schema.QuoteName(f.Name)+" "+f.Type.String())
	}
	l.out.Created = true
	return nil
}

// createIfAbsent creates the table that has passed checkPlanned, unless it exists or this is a dry run.
func (l *load) createIfAbsent(ctx context.Context, columns *arrow.Schema) error {
	if l.table != nil || l.DryRun {
		return nil
	}
	return l.createTable(ctx, l.newColumns(columns))
}

// newColumns returns the columns of a new table. If --schema has all of them, it also decides their order.
func (l *load) newColumns(found *arrow.Schema) *arrow.Schema {
	if all := merged(found.Fields(), l.declared); all.NumFields() > len(l.declared) {
		return all
	}
	return arrow.NewSchema(l.declared, nil)
}

// checkFolder refuses a folder that has files, but no table. Hidden files don't count, because VACUUM leaves them.
func (l *load) checkFolder(ctx context.Context) error {
	store, log, err := l.OpenLog(ctx, l.name)
	if errors.Is(err, logstore.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	defer store.Close()
	absent := func() bool { _, err := log.Head(ctx); return errors.Is(err, deltalog.ErrNoTable) }
	walker, ok := store.(logstore.Walker)
	if !ok || !absent() {
		return nil
	}
	hidden := func(name string) bool {
		return strings.IndexAny(path.Base(name), "._") == 0 || name == "lost+found" // at the root of a volume
	}
	for e, err := range walker.Walk(ctx, hidden) {
		switch {
		case errors.Is(err, logstore.ErrNotFound):
			return nil
		case err != nil:
			return base.Explain(l.name, refusal.WithRemedy(err))
		case hidden(e.Name):
		case !absent(): // another program has just created the table
			return nil
		default:
			return fmt.Errorf("%s is not a table, and has files such as %q, which VACUUM would delete from a table's "+
				"directory: give a new or empty directory", l.name, e.Name)
		}
	}
	return nil
}

func (l *load) createTable(ctx context.Context, columns *arrow.Schema) error {
	if dir, err := localpath.Of(l.name); err == nil {
		if err := os.MkdirAll(dir, 0o777); err != nil {
			return err
		}
	}
	store, log, err := l.OpenLog(ctx, l.name)
	if err != nil {
		return err
	}
	defer store.Close()
	if l.out.Created, err = definition.Create(ctx, log, columns, l.definition); err != nil {
		return base.Explain(l.name, err)
	}
	if l.out.Created {
		l.Changed = "the table was created, and has no rows"
		if warning := nesting.Warning(columns); warning != "" {
			l.Note(warning)
		}
	}
	if l.table, err = l.OpenWriting(ctx, l.name, l.Writing); err != nil {
		return err
	}
	l.out.Version = l.table.Head().Version
	return l.agrees(columns) // another program may have created it first
}
