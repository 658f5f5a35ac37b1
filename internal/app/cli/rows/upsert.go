package rows

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/rowfile"
	"github.com/deltaskip/deltaskip/internal/app/shellword"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/schema"
)

// upsertFlags are the flags of deltaskip upsert.
type upsertFlags struct {
	loadFlags
	o live.UpsertOptions
}

func (a *app) upsertCommand() *cobra.Command {
	var f upsertFlags
	cmd := &cobra.Command{
		Use:   "upsert TABLE [--key NAMES] [FILE …]",
		Short: "Replace the rows that have the same key, and add the others",
		Long: `upsert replaces the rows of a table that have the same key as a row of the input, and inserts the
others, in one commit. If another writer conflicts, it tries again. The rows of the input stay in
memory. They need three times their uncompressed size, plus 160 bytes a row. The limit
MaxUpsertBytes applies to that sum, and is 6 GiB by default.

If a row lacks a column or a field in which the replaced row has a value, upsert fails. To keep such
values, add --partial. To erase them, give them as null, or add --partial=false. Each JSON object
and each file may lack other columns. Lists and maps are replaced as a whole, so --partial keeps no
field in them.

Unless --key includes the table's declared key, a row may replace or delete only one row, and only
one with the same declared key. To remove duplicates, add --replace-all-matches.

NOT NULL and constraints apply only to the rows that are written. A delete needs only its key. It
also needs a value for --order-by if the input writes that key, too, or with --keep-newer.

--order-by orders strings such as "9" and "2026-01-31T12:00:00+01:00" as numbers and times. It
fails for other strings, such as "1.9.10". To order them as text, add --schema 'COLUMN string'.`,
		Example: `  deltaskip upsert ./customers --key id customers.csv
  deltaskip upsert ./customers --create --keyed-by id customers.csv
  deltaskip upsert ./orders --key shop,id --order-by seq --deleted gone changes.jsonl
  deltaskip upsert ./customers --key id --partial new-addresses.parquet`,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case f.o.KeepNewer && f.o.OrderBy == "":
				return base.Usagef("--keep-newer needs --order-by")
			case f.o.InsertOnly && f.o.UpdateOnly:
				return base.Usagef("give --insert-only or --update-only, not both")
			}
			f.o.EraseMissing = cmd.Flags().Changed("partial") && !f.o.Partial
			f.Unchecked = true
			f.Deleted = f.o.Deleted
			f.MaxUpsertBytes = a.maxUpsertBytes()
			f.o.AddColumns = f.addColumns
			f.o.UserMetadata = f.userMetadata
			err := a.runLoad(cmd, args, &f.loadFlags, f.upsert)
			if len(f.o.Keys) == 0 && isMissingTable(err) {
				return base.Usagef("%w; also give --key NAMES, unless the table declares its key", err)
			}
			return err
		},
	}
	f.addTo(cmd)
	flags := cmd.Flags()
	flags.Var(base.NameList{Names: &f.o.Keys}, "key",
		"`NAMES` of the columns that identify a row, with commas between them; by default, the declared key")
	flags.BoolVar(&f.o.ReplaceAllMatches, "replace-all-matches", false,
		"let a row replace several rows, or one with another declared key")
	flags.Var(base.OneName{Name: &f.o.OrderBy}, "order-by",
		"of rows with the same key, take the one whose `COLUMN` is largest")
	flags.BoolVar(&f.o.KeepNewer, "keep-newer", false, "keep a row of the table if its --order-by is larger")
	flags.Var(base.OneName{Name: &f.o.Deleted}, "deleted",
		"where this `COLUMN` of the input is true, delete the row instead")
	flags.BoolVar(&f.o.Partial, "partial", false, "keep the old values of the columns and fields that the input lacks")
	flags.BoolVar(&f.o.InsertOnly, "insert-only", false, "insert the rows with new keys, and replace none")
	flags.BoolVar(&f.o.UpdateOnly, "update-only", false, "replace the rows with known keys, and insert none")
	flags.BoolVar(&f.o.InsertNullKeys, "insert-null-keys", false, "insert rows whose key has a NULL; they replace none")
	flags.BoolVar(&f.DryRun, "dry-run", false, "change nothing, but check all rows, and count what they would change")
	acceptYes(cmd)
	a.AddRepeatFlags(cmd)
	return cmd
}

// defaultUpsertBytes is the default of the limit MaxUpsertBytes. Each row counts as if it had a key of its own. So the
// limit leaves room for 30 million changes of a few keys, which take much less. It admits less than 2 GiB of values,
// which is all that an array of texts can hold.
const defaultUpsertBytes = 6 << 30

func (a *app) maxUpsertBytes() int64 { return cmp.Or(a.Limits.MaxUpsertBytes, defaultUpsertBytes) }

func (f *upsertFlags) upsert(ctx context.Context, l *load) error {
	if err := f.chooseKey(l); err != nil {
		return err
	}
	if err := f.chooseColumns(ctx, l); err != nil {
		return err
	}
	defer collectBesideRows()()
	l.input.begin("read")
	batch, err := l.input.Whole(ctx, l.columns)
	if err != nil {
		return err
	}
	defer batch.Release()
	if err := f.chooseOrder(l, batch); err != nil {
		return err
	}
	if l.table == nil || l.DryRun {
		if err := f.checkAndCreate(ctx, l, batch); err != nil {
			return err
		}
	}
	if l.DryRun {
		return nil
	}
	if batch.NumRows() == 0 { // it may lack the keys
		return l.commitNoRows(ctx)
	}
	f.o.Actions = l.Batch()
	f.o.Progress = l.input.bar.Files
	done, err := l.table.UpsertWith(ctx, f.o, batch)
	if err != nil {
		return f.explain(l, batch, err)
	}
	l.out.countUpsert(done)
	l.committed(ctx, done.Committed)
	return nil
}

// explain is like [load.explain]. If the input lacks a column that rows need, it names the first row that is no delete.
func (f *upsertFlags) explain(l *load, batch arrow.RecordBatch, err error) error {
	if bad, ok := errors.AsType[*live.KeyError](err); ok {
		asText := "--schema " + shellword.Quote(schema.QuoteName(f.o.OrderBy)+" string")
		bad.Reason = strings.Replace(bad.Reason, "CompareText: CompareBytes", asText, 1)
	}
	bad, ok := errors.AsType[*live.RowError](err)
	if !ok || bad.Row >= 0 || !slices.Contains(l.lacking(batch.Schema()), bad.Column) {
		return l.explain(err, 0)
	}
	placed := *bad
	placed.Row = 0
	for deletes := f.deletes(batch); placed.Row < batch.NumRows() && deletes(int(placed.Row)); {
		placed.Row++
	}
	return l.explain(&placed, 0)
}

// deletes returns a function that reports whether a row of a batch deletes its key.
func (f *upsertFlags) deletes(batch arrow.RecordBatch) func(row int) bool {
	deleted, ok := columnNamed(batch, f.o.Deleted).(*array.Boolean)
	return func(row int) bool { return ok && deleted.IsValid(row) && deleted.Value(row) }
}

// chooseKey uses the declared key if --key is missing: that of the table, or of the table that will be created.
func (f *upsertFlags) chooseKey(l *load) error {
	if len(f.o.Keys) > 0 {
		return nil
	}
	key := cmp.Or(declared.Format(l.definition.Keys...), l.definition.Properties[declared.Property])
	if l.table != nil {
		own := l.table.Head().Metadata.Configuration[declared.Property]
		if key != "" && own != "" && !slices.EqualFunc(keyColumns(key), keyColumns(own), strings.EqualFold) {
			return base.Usagef("the table declares the key %s, not %s: choose one with --key NAMES", own, key)
		}
		key = cmp.Or(own, key)
	}
	if strings.TrimSpace(key) == "" {
		return base.Usagef("give --key NAMES: the columns that identify a row; the table declares no key")
	}
	f.o.Keys = keyColumns(key)
	return nil
}

// keyColumns returns the names in a declared key.
func keyColumns(key string) (names []string) {
	for _, path := range sqltext.SplitNames(key) {
		names = append(names, strings.Join(path, "."))
	}
	return names
}

// countUpsert takes the counts of an upsert. A row that replaces another counts only as updated.
func (out *loadJSON) countUpsert(done live.ChangeResult) {
	out.RowsUpdated = done.RowsUpdated
	out.RowsInserted = done.RowsInserted - done.RowsUpdated
	out.RowsDeleted = done.RowsDeleted - done.RowsUpdated
}

// chooseColumns finds the columns of the input that the upsert needs.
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
	l.columns = arrow.NewSchema(chosen, nil)
	if len(chosen) == 0 { // JSON lines without a row
		return nil
	}
	for _, name := range append([]string{f.o.Deleted}, f.o.Keys...) {
		if name != "" && !base.HasColumn(chosen, name) {
			return noColumn(name)
		}
	}
	return nil
}

func noColumn(name string) error {
	return fmt.Errorf("the input has no column %s", schema.QuoteName(name))
}

// checkAndCreate tries the upsert in memory, and then creates the table unless it exists or this is a dry run. So bad
// values or keys leave no table behind.
func (f *upsertFlags) checkAndCreate(ctx context.Context, l *load, batch arrow.RecordBatch) error {
	columns := arrow.NewSchema(slices.DeleteFunc(l.columns.Fields(), func(field arrow.Field) bool {
		onlyOrders := l.table != nil && strings.EqualFold(field.Name, f.o.OrderBy) // it is never added
		return onlyOrders || strings.EqualFold(field.Name, f.o.Deleted)
	}), nil)
	err := l.checkPlanned(columns, func(*datafile.Table, *schema.Table) error {
		if batch.NumRows() == 0 {
			return nil
		}
		trial, err := f.openTrial(ctx, l, columns, batch)
		if err != nil {
			return l.explain(err, 0)
		}
		defer trial.Close()
		done, err := trial.UpsertWith(ctx, f.o, batch)
		l.out.countUpsert(done)
		if err == nil && done.RowsDeleted > 0 {
			return l.refusalOfUpsert(ctx, l.table, batch, f.o.Keys)
		}
		return f.explain(l, batch, err)
	})
	if err != nil {
		return err
	}
	return l.createIfAbsent(ctx, columns)
}

// columnNamed returns a column of a batch, or nil.
func columnNamed(batch arrow.RecordBatch, name string) arrow.Array {
	for c, column := range batch.Columns() {
		if strings.EqualFold(batch.ColumnName(c), name) {
			return column
		}
	}
	return nil
}

// columnsOf returns the named columns of a batch. The caller releases the result.
func columnsOf(batch arrow.RecordBatch, names []string) arrow.RecordBatch {
	return change.WithoutColumns(batch, func(_ int, column string) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, column) })
	})
}
