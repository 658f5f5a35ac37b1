package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/app/rowfile"
	"github.com/deltaskip/deltaskip/schema"
)

// upsertFlags are the flags of deltaskip upsert.
type upsertFlags struct {
	loadFlags
	o       live.UpsertOptions
	decided bool // --partial was given, as true or false
}

func (a *app) upsertCommand() *cobra.Command {
	var f upsertFlags
	cmd := &cobra.Command{
		Use:   "upsert TABLE --key NAMES [FILE …]",
		Short: "Replace the rows that have the same key, and add the others",
		Long: `upsert replaces the rows of a table that have the same key as a row of the input, and inserts the
others, in one commit. Upserts of other keys never conflict with it. The rows of the input stay in
memory, up to the limit MaxUpsertBytes.`,
		Example: `  deltaskip upsert ./customers --key id customers.csv
  deltaskip upsert ./orders --key shop,id --order-by seq --deleted gone changes.jsonl
  deltaskip upsert ./customers --key id --partial new-addresses.parquet`,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(f.o.Keys) == 0:
				return usagef("give --key NAMES: the columns that identify a row")
			case f.o.KeepNewer && f.o.OrderBy == "":
				return usagef("--keep-newer needs --order-by")
			}
			f.decided, f.SameKeys, f.o.AddColumns = cmd.Flags().Changed("partial"), f.o.Partial, f.addColumns
			return a.runLoad(cmd, args, &f.loadFlags, f.upsert)
		},
	}
	f.addTo(cmd)
	flags := cmd.Flags()
	flags.StringSliceVar(&f.o.Keys, "key", nil, "`NAMES` of the columns that identify a row, with commas between them")
	flags.StringVar(&f.o.OrderBy, "order-by", "", "of rows with the same key, take the one whose `COLUMN` is largest")
	flags.BoolVar(&f.o.KeepNewer, "keep-newer", false, "keep a row of the table if its --order-by is larger")
	flags.StringVar(&f.o.Deleted, "deleted", "", "where this `COLUMN` of the input is true, delete the row instead")
	flags.BoolVar(&f.o.Partial, "partial", false, "keep the old values of the columns that the input lacks")
	flags.BoolVar(&f.o.InsertOnly, "insert-only", false, "insert the rows with new keys, and replace none")
	flags.BoolVar(&f.o.InsertNullKeys, "insert-null-keys", false, "insert rows whose key has a NULL; they replace none")
	acceptYes(cmd)
	return cmd
}

// defaultUpsertBytes is the default of the limit MaxUpsertBytes.
const defaultUpsertBytes = 1 << 30

func (f *upsertFlags) upsert(ctx context.Context, l *load) error {
	if err := f.chooseColumns(ctx, l); err != nil {
		return err
	}
	l.input.begin("read")
	batch, err := l.input.Whole(ctx, l.columns, cmp.Or(l.limits.maxUpsertBytes, defaultUpsertBytes))
	if err != nil {
		return err
	}
	defer batch.Release()
	if l.table == nil {
		if err := f.createFor(ctx, l, batch); err != nil {
			return err
		}
	}
	if batch.NumRows() == 0 {
		return nil
	}
	f.o.Progress = l.input.bar.files
	done, err := l.table.UpsertWith(ctx, f.o, batch)
	if err != nil {
		return l.explain(err, 0)
	}
	l.out.RowsUpdated = done.RowsUpdated
	l.out.RowsInserted, l.out.RowsDeleted = done.RowsInserted-done.RowsUpdated, done.RowsDeleted-done.RowsUpdated
	l.committed(ctx, done.Committed)
	return nil
}

// chooseColumns finds the columns of the input that the upsert needs. It refuses input that lacks columns, unless the
// user has said what becomes of their values.
func (f *upsertFlags) chooseColumns(ctx context.Context, l *load) error {
	own := l.columns.Fields()
	if f.o.Deleted != "" {
		l.columns = merged(own, []arrow.Field{{Name: f.o.Deleted, Type: arrow.FixedWidthTypes.Boolean, Nullable: true}})
	}
	if err := l.findColumns(ctx); err != nil {
		return err
	}
	var chosen []arrow.Field
	for _, found := range l.columns.Fields() {
		i := slices.IndexFunc(own, func(f arrow.Field) bool { return f.Name == found.Name })
		switch {
		case i >= 0 && l.IgnoreExtra: // a struct of the input may have more fields
			chosen = append(chosen, own[i])
		case i >= 0 || l.table == nil || l.addColumns ||
			strings.EqualFold(found.Name, f.o.OrderBy) || strings.EqualFold(found.Name, f.o.Deleted):
			chosen = append(chosen, found)
		case !l.IgnoreExtra:
			return rowfile.ExtraColumn(found.Name)
		}
	}
	if l.columns = arrow.NewSchema(chosen, nil); len(chosen) == 0 { // JSON lines without a row
		return nil
	}
	for _, name := range append([]string{f.o.OrderBy, f.o.Deleted}, f.o.Keys...) {
		if name != "" && !hasColumn(chosen, name) {
			return fmt.Errorf("the input has no column %s", schema.QuoteName(name))
		}
	}
	if lacking := l.lacking(l.columns); len(lacking) > 0 && !f.decided && !f.o.InsertOnly {
		return fmt.Errorf("the input lacks %s: to keep the old values, add --partial; for NULL, add --partial=false",
			strings.Join(lacking, ", "))
	}
	return nil
}

// createFor creates the table for the rows of an upsert. It tries the upsert on a table in memory first, so that bad
// values or keys leave no table behind.
func (f *upsertFlags) createFor(ctx context.Context, l *load, batch arrow.RecordBatch) error {
	columns := arrow.NewSchema(slices.DeleteFunc(l.columns.Fields(), func(field arrow.Field) bool {
		return strings.EqualFold(field.Name, f.o.Deleted)
	}), nil)
	return l.checkAndCreate(ctx, columns, func(*datafile.Table, *schema.Table) error {
		if batch.NumRows() == 0 {
			return nil
		}
		trial, err := live.InMemory(ctx, l.newColumns(columns), l.definition)
		if err == nil {
			defer trial.Close()
			_, err = trial.UpsertWith(ctx, f.o, batch)
		}
		return l.explain(err, 0)
	})
}
