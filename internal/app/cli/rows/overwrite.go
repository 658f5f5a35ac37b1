package rows

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// overwriteFlags are the flags of deltaskip overwrite.
type overwriteFlags struct {
	loadFlags
	where      string
	allowEmpty bool
}

func (a *app) overwriteCommand() *cobra.Command {
	var f overwriteFlags
	cmd := &cobra.Command{
		Use:   "overwrite TABLE [FILE …]",
		Short: "Replace all rows, or those that match a predicate",
		Long: `overwrite replaces rows of a table with those of the input, in one commit: readers see the old rows
or the new ones. It counts the old rows, shows a few, and asks first. If others change them by the
time you answer, it asks again. Scripts add --yes. With it, the command fails if others change the
old rows while it runs.

Without --where, it replaces all rows, including those of partitions that the input lacks.`,
		Example: `  deltaskip overwrite ./prices prices.csv
  deltaskip overwrite ./events monday.parquet --where "day = DATE '2026-01-05'" --yes`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if f.where == "-" && (len(args) == 1 || slices.Contains(args[1:], "-")) {
				return base.Usagef(
					"--where and the rows both come from standard input: give one of them in another way")
			}
			if err := a.CheckWriting(f.Writing); err != nil {
				return err
			}
			if f.where, err = base.ReadSQL(cmd.Context(), f.where); err != nil {
				return err
			}
			if cmd.Flags().Changed("where") && strings.TrimSpace(f.where) == "" {
				return base.Usagef("--where is empty: give a predicate, or leave it out to replace all rows")
			}
			return a.runLoad(cmd, args, &f.loadFlags, f.overwrite)
		},
	}
	f.loadFlags.addTo(cmd)
	flags := cmd.Flags()
	f.Writing.AddTo(flags)
	flags.StringVar(&f.where, "where", "",
		"replace only the rows for which this `SQL` predicate is true; it must be true for all new rows")
	flags.BoolVar(&f.allowEmpty, "allow-empty", false, "delete the old rows even if the input has no rows")
	a.AddRepeatFlags(cmd)
	return cmd
}

func (f *overwriteFlags) overwrite(ctx context.Context, l *load) error {
	var where string // in SQL
	parse := func(table *schema.Table) (e predicate.Expr, err error) {
		if f.where == "" {
			return predicate.Lit(true), nil
		}
		if where, e, err = l.replacedRows(table, f.where); err != nil {
			return nil, err
		}
		return e, nil
	}
	if l.table != nil {
		table, err := l.table.Columns()
		if err == nil {
			_, err = parse(table)
		}
		if err != nil {
			return err
		}
		if l.table.Head().Metadata.Enabled(property.AppendOnly) {
			return fmt.Errorf("%s: table property %s is true, so no row may be replaced", l.name, property.AppendOnly)
		}
	}
	prepare := sync.OnceValue(func() error { return l.prepare(ctx, parse) })
	// Preparing may read the whole input. If it can, it waits until the overwrite has begun, because only then do the
	// commits of other writers count as conflicts.
	isNew := l.table == nil
	if isNew || l.DryRun {
		if err := prepare(); err != nil {
			return err
		}
	}
	rows := func(yield func(arrow.RecordBatch, error) bool) {
		if err := prepare(); err != nil {
			yield(nil, sourceError{err})
			return
		}
		l.rows(ctx, "written")(yield)
	}
	o := live.OverwriteOptions{
		Where: where, AddColumns: l.addColumns, AllowEmpty: f.allowEmpty, UserMetadata: l.userMetadata,
		Actions: l.Batch(),
	}
	if l.DryRun {
		return l.tryOverwrite(ctx, o)
	}
	switch {
	case !l.Yes:
		o.ReplaceConcurrent = true // the user decides, and is asked again after a change
		o.Confirm = l.askToReplace(ctx, where)
	case isNew:
		o.Confirm = checkStillEmpty
	}
	done, err := l.table.Overwrite(ctx, o, rows)
	if err != nil {
		return l.explain(withAllowEmpty(err), l.input.Before())
	}
	l.out.RowsInserted = done.RowsInserted
	l.out.RowsDeleted = done.RowsDeleted
	l.committed(ctx, done.Committed)
	return nil
}

// replacedRows returns the predicate that a user gave. It refuses one that may mean other rows than the user thinks.
func (a *app) replacedRows(table *schema.Table, where string) (string, predicate.Expr, error) {
	c, err := a.parsePredicate(where, table)
	if err != nil {
		return "", nil, err
	}
	if predicate.ReadsClock(c.Expr) {
		return "", nil, base.Usagef(
			"--where depends on the current time, which changes during an overwrite: write the time")
	}
	return c.Text, c.Expr, a.checkCertain(c)
}

// askToReplace returns a Confirm that shows the old rows, and asks the user.
func (l *load) askToReplace(ctx context.Context, where string) func(live.ChangeResult) error {
	began := l.table.Head().Version
	asked := false
	return func(planned live.ChangeResult) error {
		// After a commit of another writer, the old rows may be missing only because that writer has deleted them.
		if planned.RowsDeleted == 0 && l.table.Head().Version == began {
			return nil
		}
		if asked {
			l.Note("Nothing was replaced yet: another writer has changed the table.")
		}
		asked = true
		total, err := l.ShowRows(ctx, l.table, live.Where(where), planned.RowsDeleted)
		if err != nil {
			return err
		}
		return l.Confirm(ctx, fmt.Sprintf("Replace %d of %s with %s?",
			planned.RowsDeleted, total, base.Count(planned.RowsInserted, "new row")))
	}
}

// checkStillEmpty is the Confirm for a table that didn't exist when the command began.
func checkStillEmpty(planned live.ChangeResult) error {
	if planned.RowsDeleted == 0 {
		return nil
	}
	return fmt.Errorf("another writer has created the table meanwhile, and added %s: "+
		"to replace all rows, run the command again", base.Count(planned.RowsDeleted, "row"))
}

// withAllowEmpty puts the command's words into the library's refusal of an empty stream.
func withAllowEmpty(err error) error {
	if !errors.Is(err, live.ErrEmptyStream) {
		return err
	}
	words := strings.NewReplacer("the stream", "the input", "set AllowEmpty", "add --allow-empty")
	return sourceError{errors.New(words.Replace(err.Error()))}
}

// tryOverwrite ends a dry run, after the new rows have been checked.
func (l *load) tryOverwrite(ctx context.Context, o live.OverwriteOptions) error {
	if l.table == nil {
		return nil
	}
	planned, err := l.tryDelete(ctx, l.table, change.Deletion{Where: conflict.Read{SQL: cmp.Or(o.Where, "true")}})
	if err == nil {
		err = planned.refusalOfOverwrite()
	}
	if err != nil {
		return l.table.Explain(err)
	}
	l.out.Version = planned.Version
	l.out.RowsDeleted = planned.RowsDeleted
	counts := live.ChangeResult{RowsDeleted: l.out.RowsDeleted, RowsInserted: l.out.RowsInserted}
	return withAllowEmpty(change.CheckEmptyStream(o, counts))
}
