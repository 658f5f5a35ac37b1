package rows

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/schema"
)

// updateJSON is the answer of deltaskip update.
type updateJSON struct {
	DryRun    bool   `json:"dryRun"`
	Predicate string `json:"predicate"`
	// Version has the change. In a dry run, or if no row matched, it is the one that was searched.
	Version     int64 `json:"version"`
	RowsUpdated int64 `json:"rowsUpdated"`
	// Work is nil in a dry run, and if the command has found nothing to do beforehand.
	Work *base.ChangeJSON `json:"work,omitempty"`
	base.UndoJSON
	base.UpkeepJSON
}

// updateFlags are the flags of deltaskip update.
type updateFlags struct {
	base.Writing
	where        string
	set          []string // NAME=VALUE
	null         []string
	expressions  []string // NAME = SQL, …
	verbatim     bool
	userMetadata string
}

func (a *app) updateCommand() *cobra.Command {
	var f updateFlags
	cmd := &cobra.Command{
		Use:   "update TABLE --where SQL (--set NAME=VALUE | --set-expr SQL)",
		Short: "Set columns to values or expressions, in the rows that match a predicate",
		Long: `update sets columns in the rows for which a predicate is true, in one commit. Other columns keep
their values.

--set takes a value as in a CSV file, without quotes. A struct is written in JSON. If it lacks a
field in which a row has a value, update fails. To erase that value, add the field with null. A text
that looks like SQL, NULL, the name of a column or a second assignment needs --verbatim.

--set-expr takes the SET clause of Spark's UPDATE. Its expressions see the old row, and are cast to
the types of their columns. If one fails for a row, no row is updated.

It counts the rows, shows a few, and asks first. If another number of rows matches by the time you
answer, it asks again. Scripts add --yes.`,
		Example: `  deltaskip update ./orders --where "id = 7" --set status=paid --set-null reminder
  deltaskip update ./orders --where "status = 'new'" --set status=open --yes
  deltaskip update ./orders --where "id < 9" --set-expr "amount = amount * 1.1, status = 'due'"`,
		Args: base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case f.where == "":
				return base.Usagef("give --where SQL; --where true updates all rows")
			case len(f.set)+len(f.null)+len(f.expressions) == 0:
				return base.Usagef("give --set NAME=VALUE, --set-null NAMES or --set-expr SQL")
			}
			if err := a.CheckWriting(f.Writing); err != nil {
				return err
			}
			return a.update(cmd.Context(), args[0], f)
		},
	}
	flags := cmd.Flags()
	f.AddTo(flags)
	flags.StringVar(&f.where, "where", "",
		"update the rows for which this `SQL` predicate is true; - is standard input")
	flags.StringArrayVar(&f.set, "set", nil, "give a column a value, `NAME=VALUE`; may be repeated")
	flags.Var(base.NameList{Names: &f.null}, "set-null", "set the columns with these `NAMES` to NULL")
	flags.StringArrayVar(&f.expressions, "set-expr", nil,
		"set columns by `SQL`, such as \"n = n + 1, name = upper(name)\"; may be repeated")
	flags.BoolVar(&f.verbatim, "verbatim", false, "store the new values even if they look like mistakes")
	addUserMetadata(cmd, &f.userMetadata)
	a.AddRepeatFlags(cmd)
	return cmd
}

// An updating is an update whose flags have been checked against the table.
type updating struct {
	*app
	updateFlags
	table  *base.Writable
	values arrow.RecordBatch // one row, from --set and --set-null; nil without these flags
}

func (a *app) update(ctx context.Context, name string, f updateFlags) (err error) {
	u := &updating{app: a, updateFlags: f}
	if u.where, err = base.ReadSQL(ctx, f.where); err != nil {
		return err
	}
	if u.table, err = a.OpenWriting(ctx, name, f.Writing); err != nil {
		return err
	}
	defer u.table.Close()
	if u.where, err = u.checkedWhere(); err != nil {
		return err
	}
	if len(f.set)+len(f.null) > 0 {
		if u.values, err = u.newValues(); err != nil {
			return err
		}
		defer u.values.Release()
	}
	if err := u.checkExpressions(); err != nil {
		return err
	}
	done, err := u.run(ctx)
	if errors.Is(err, base.ErrDeclined) {
		return err
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	out := &updateJSON{DryRun: f.DryRun, Predicate: u.where, Version: done.Version, RowsUpdated: done.RowsReplaced}
	if !f.DryRun {
		out.Work = u.table.LastChange()
	}
	if out.RowsUpdated > 0 && !f.DryRun {
		a.Changed = fmt.Sprintf("the rows are updated, as version %d", done.Version)
		out.UpkeepJSON = a.Upkeep(ctx, u.table, done.Version, done.Version)
		out.UndoJSON = u.table.Undo(done.Version, out.UpkeepJSON)
	}
	return a.printUpdate(out)
}

// checkedWhere returns the predicate in SQL. It refuses a whole statement, whose SET would be ignored.
func (u *updating) checkedWhere() (string, error) {
	table, err := u.table.Columns()
	if err != nil {
		return "", err
	}
	c, err := u.parsePredicate(u.where, table)
	if err != nil {
		return "", err
	}
	return c.Text, u.checkCertain(c)
}

// newValues converts the values of the flags to the types of their columns.
func (u *updating) newValues() (arrow.RecordBatch, error) {
	names, texts := slices.Clone(u.null), make([]string, len(u.null))
	for _, pair := range u.set {
		name, text, found := base.CutName(pair, '=')
		if !found {
			return nil, base.Usagef("--set %s: write NAME=VALUE", pair)
		}
		names, texts = append(names, name), append(texts, text)
	}
	table, err := u.table.Columns()
	if err != nil {
		return nil, err
	}
	fields, err := u.fieldsNamed(names, table)
	if err != nil {
		return nil, err
	}
	o := records.JSONOptions{CheckZeros: func(arrow.Field) error { return errSetsZeros }}
	if u.Zone != "" { // without it, a time needs a zone of its own
		if o.Zone, err = u.Location(); err != nil {
			return nil, err
		}
	}
	builder, err := records.NewJSONBuilder(arrow.NewSchema(fields, nil), o)
	if err != nil {
		return nil, err
	}
	nulls := make([]bool, len(names))
	for i := range u.null {
		nulls[i] = true
	}
	err = builder.AddTexts(texts, nulls)
	if bad, ok := errors.AsType[*records.LineError](err); ok {
		for i, f := range fields {
			if schema.QuoteName(f.Name) == bad.Column {
				bad.Reason += valueAdvice(texts[i], table)
			}
		}
		return nil, base.Usagef("the new value of %s: %s", bad.Column, bad.Reason)
	}
	for i, f := range fields {
		if err := checkText(f, texts[i], table); err != nil && !u.verbatim {
			return nil, err
		}
	}
	return builder.NewBatch(), err
}

func (u *updating) fieldsNamed(names []string, table *schema.Table) (fields []arrow.Field, err error) {
	all, err := u.table.Schema()
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		c, err := table.Lookup(name)
		if err != nil {
			return nil, base.Usagef("%v", err)
		}
		found, ok := all.FieldsByName(c.Field.Name)
		switch {
		case !ok:
			return nil, base.Usagef("column %s has type %s, which can't be set", c, c.Type)
		case base.HasColumn(fields, c.Field.Name):
			return nil, base.Usagef("column %s gets two values: give one", c)
		}
		fields = append(fields, found[0])
	}
	return fields, nil
}

func (u *updating) setValues(old arrow.RecordBatch) (arrow.RecordBatch, error) {
	return change.Repeat(u.values, old.NumRows())
}

// run updates as many rows as the user has confirmed. If another number matches by then, it asks again.
func (u *updating) run(ctx context.Context) (live.ChangeResult, error) {
	if u.Yes {
		return u.commit(ctx, nil)
	}
	for {
		planned, err := u.try(ctx)
		if err != nil || u.DryRun || planned.RowsReplaced == 0 {
			return planned, err
		}
		n := planned.RowsReplaced
		total, err := u.ShowRows(ctx, u.table, live.Query{Where: u.where, Version: &planned.Version}, n)
		if err == nil {
			err = u.Confirm(ctx, fmt.Sprintf("Update %d of %s?", n, total))
		}
		if err != nil {
			return live.ChangeResult{}, err
		}
		if done, err := u.commit(ctx, &n); !errors.Is(err, errUnconfirmed) {
			return done, err
		}
		u.Notes(func(w *bufio.Writer) {
			base.Wrap(w, 0, 0, "Nothing was updated: another number of rows matches now. To update whatever matches "+
				"at the time of the commit, add --yes.")
		})
	}
}

// try counts the rows that match, and checks what they would become against the table's rules.
func (u *updating) try(ctx context.Context) (planned live.ChangeResult, err error) {
	if err := u.table.Refresh(ctx); err != nil {
		return planned, err
	}
	head := u.table.Head()
	if head.Metadata.Enabled(property.AppendOnly) {
		return planned, change.ErrAppendOnly
	}
	zone, err := u.Location()
	if err != nil {
		return planned, err
	}
	o := datafile.TableOptions{Zone: zone, KeepIdentity: true}
	rules, err := datafile.NewTableWith(head.Protocol, head.Metadata, o)
	if err != nil {
		return planned, err
	}
	table, err := u.table.Columns()
	if err != nil {
		return planned, err
	}
	set := u.newSetter()
	if err := set.Prepare(table, predicate.Env{Zone: zone, Now: time.Now()}); err != nil {
		return planned, err
	}
	planned.Version = head.Version
	for old, err := range u.table.Scan(ctx, live.Query{Where: u.where, Version: &head.Version}) {
		if err == nil {
			err = checkUpdated(ctx, rules, set, old)
		}
		if err != nil {
			return planned, err
		}
		planned.RowsReplaced += old.NumRows()
	}
	if !u.DryRun || planned.RowsReplaced == 0 {
		return planned, nil
	}
	return planned, u.refusalOfUpdate(ctx, u.table, conflict.Read{SQL: u.where})
}

func checkUpdated(ctx context.Context, rules *datafile.Table, set change.Setter, old arrow.RecordBatch) error {
	changed, err := set.Set(ctx, old, nil)
	if err != nil {
		return err
	}
	defer changed.Release()
	updated, err := rules.Updated(old, changed, nil)
	if err != nil {
		return err
	}
	defer updated.Release()
	return change.CheckFieldsKept(old, updated, changed)
}

// commit updates the rows. Unless confirmed is nil, it writes nothing if another number of rows matches.
func (u *updating) commit(ctx context.Context, confirmed *int64) (live.ChangeResult, error) {
	confirm := func(r live.ChangeResult) error {
		if confirmed != nil && r.RowsReplaced != *confirmed {
			return errUnconfirmed
		}
		return nil
	}
	work := &change.Updating{Where: conflict.Read{SQL: u.where}, Set: u.newSetter(), Confirm: confirm}
	return u.change(ctx, u.table, work, u.userMetadata)
}

func (a *app) printUpdate(u *updateJSON) error {
	if a.WantsJSON() {
		return base.PrintJSON(a.Stdout, u)
	}
	defer a.Notes(func(w *bufio.Writer) {
		u.UpkeepJSON.Print(w)
		u.UndoJSON.Print(w)
	})
	return base.Buffered(a.Stdout, func(w *bufio.Writer) error {
		switch rows := base.Count(u.RowsUpdated, "row"); {
		case u.RowsUpdated == 0:
			fmt.Fprintf(w, "no row of version %d matches\n", u.Version)
		case u.DryRun:
			fmt.Fprintf(w, "would update %s\n", rows)
		default:
			fmt.Fprintf(w, "updated %s: version %d\n", rows, u.Version)
		}
		return nil
	})
}
