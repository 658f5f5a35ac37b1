package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/value/govalue"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// alterJSON is the answer of deltaskip alter.
type alterJSON struct {
	Version int64 `json:"version"`
	Changed bool  `json:"changed"` // false if the table was as asked already
	base.UndoJSON
	base.UpkeepJSON
}

// An alteration is a flag of deltaskip alter.
type alteration struct {
	flag, usage string
	many        bool // the flag may be repeated
	// apply commits the values of the flag.
	apply func(ctx context.Context, t *altered, values []string) (live.Committed, error)
}

// altered is the table of deltaskip alter, with the flags that say how.
type altered struct {
	*base.Writable
	yes, rewrite bool
	using        string
	steps        base.Steps
}

var alterations = []alteration{
	{"set", "set a table property, `KEY=VALUE`; may be repeated", true,
		func(ctx context.Context, t *altered, values []string) (live.Committed, error) {
			properties, err := base.KeysAndValues("--set", values)
			if err != nil {
				return live.Committed{}, err
			}
			return t.SetProperties(ctx, properties)
		}},
	{"unset", "remove the table property `KEY`; may be repeated", true,
		func(ctx context.Context, t *altered, keys []string) (live.Committed, error) {
			return t.UnsetProperties(ctx, keys...)
		}},
	{"add-column", "add `COLUMNS`, such as 'zip string, price decimal(9,2)'", true,
		func(ctx context.Context, t *altered, values []string) (live.Committed, error) {
			columns, err := base.ParseColumns("--add-column", strings.Join(values, ", "))
			if err != nil {
				return live.Committed{}, err
			}
			if i := slices.IndexFunc(columns, func(f arrow.Field) bool { return !f.Nullable }); i >= 0 {
				return live.Committed{}, base.Usagef("--add-column: %s can't be NOT NULL, because existing rows "+
					"lack it: add it, fill it, and then use --add-constraint",
					schema.QuoteName(columns[i].Name))
			}
			switch {
			case t.using == "":
				return t.AddColumns(ctx, append(twinsOf(t.Writable, columns), columns...)...)
			case len(columns) != 1:
				return live.Committed{}, base.Usagef("--using gives the value of one column: add one at a time")
			}
			return t.AddColumnWith(ctx, columns[0], t.using)
		}},
	{"change-type", "give a column another type, `'COLUMN TYPE'`", false, changeType},
	{"rename-column", "rename a column, `OLD=NEW`; the table needs column mapping", false,
		func(ctx context.Context, t *altered, values []string) (live.Committed, error) {
			old, name, err := base.KeyAndValue("--rename-column", values[0])
			if err != nil {
				return live.Committed{}, err
			}
			return t.RenameColumn(ctx, old, base.PlainName(name))
		}},
	{"drop-column", "drop a `COLUMN`, after confirmation; the table needs column mapping", true,
		func(ctx context.Context, t *altered, columns []string) (live.Committed, error) {
			return t.DropColumns(ctx, columns...)
		}},
	{"add-constraint", "add a CHECK constraint, `NAME=SQL`, which all rows must meet", false,
		func(ctx context.Context, t *altered, values []string) (live.Committed, error) {
			name, sql, err := base.KeyAndValue("--add-constraint", values[0])
			if err != nil {
				return live.Committed{}, err
			}
			return t.AddConstraint(ctx, base.PlainName(name), sql)
		}},
	{"drop-constraint", "remove the CHECK constraint `NAME`", false,
		func(ctx context.Context, t *altered, names []string) (live.Committed, error) {
			return t.DropConstraint(ctx, base.PlainName(names[0]))
		}},
	{"cluster-by", "cluster by these `NAMES`, with commas between them; '' turns clustering off", false,
		func(ctx context.Context, t *altered, values []string) (live.Committed, error) {
			return t.ClusterBy(ctx, slices.DeleteFunc(values, func(v string) bool { return v == "" })...)
		}},
	{"keyed-by", "make changes by these `NAMES` cheap, with deletion vectors and compaction", false,
		func(ctx context.Context, t *altered, values []string) (live.Committed, error) {
			if strings.TrimSpace(values[0]) == "" {
				return live.Committed{}, base.Usagef("--keyed-by needs the columns that identify a row")
			}
			return t.SetProperties(ctx, declared.Properties(values[0]))
		}},
	{"declare-key", "only declare these `NAMES` as the key, which all readers support; '' declares none", false,
		func(ctx context.Context, t *altered, values []string) (live.Committed, error) {
			if values[0] == "" {
				return t.UnsetProperties(ctx, declared.Property)
			}
			return t.SetProperties(ctx, map[string]string{declared.Property: values[0]})
		}},
}

// checkUsing refuses an expression such as trim('Order ID'), which would replace all values of a column by one.
func (t *altered) checkUsing() error {
	e, err := predicate.Parse(t.using, predicate.ParseOptions{})
	if err != nil { // there is no expression, or the change reports the error
		return nil
	}
	table, err := t.Columns()
	if err != nil {
		return err
	}
	if l := base.QuotedName(e, table); l != nil {
		return base.Usagef("%s in --using is a text, so all rows would get the same value: for the column, write %s",
			l.Value.SQL(), base.ColumnNamed(l.Value.S, table))
	}
	return nil
}

func changeType(ctx context.Context, t *altered, values []string) (live.Committed, error) {
	column, to, err := base.ColumnAndType("--change-type", values[0])
	if err != nil {
		return live.Committed{}, err
	}
	if err := t.checkUsing(); err != nil {
		return live.Committed{}, err
	}
	defer t.steps.End()
	shown := int64(-1)
	progress := func(done, total int64) {
		if shown < 0 || done < shown { // after a conflict, some files may be written again
			t.steps.Begin("rows", total)
			shown = 0
		}
		t.steps.Add(int(done - shown))
		shown = done
	}
	done, err := t.ChangeType(ctx, column, to, live.TypeOptions{Rewrite: t.rewrite, Using: t.using, Progress: progress})
	if errors.Is(err, live.ErrNeedsRewrite) {
		err = fmt.Errorf("%w: add --rewrite", err)
	}
	return done, err
}

func (a *app) alterCommand() *cobra.Command {
	t := &altered{steps: base.Steps{App: a.App}}
	values := make([][]string, len(alterations))
	cmd := &cobra.Command{
		Use:   "alter TABLE {--set KEY=VALUE | --unset KEY | …}",
		Short: "Change the table's properties, columns, constraints or clustering",
		Long: `alter changes the definition of a table. Give one kind of change at a time. A property that needs
a table feature adds it to the protocol for good, and older programs may then be unable to read or
write the table. A wider type adds the feature typeWidening.

Only --rewrite and --using change data files: they write all rows again, in one commit. If a value
doesn't convert exactly, nothing changes.`,
		Example: `  deltaskip alter ./events --set delta.enableChangeDataFeed=true
  deltaskip alter ./events --add-column 'country string'
  deltaskip alter ./events --add-constraint 'positive=amount > 0'
  deltaskip alter ./events --change-type 'id bigint'
  deltaskip alter ./events --change-type 'at timestamp' --rewrite --using 'timestamp_millis(at)'`,
		Args: base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			i := slices.IndexFunc(values, func(v []string) bool { return len(v) > 0 })
			switch {
			case i < 0:
				return base.Usagef(
					"say what to change, such as --set KEY=VALUE; deltaskip snapshot shows the definition")
			case slices.ContainsFunc(values[i+1:], func(v []string) bool { return len(v) > 0 }):
				return base.Usagef("give one kind of change at a time, because each is a commit of its own")
			case len(values[i]) > 1 && !alterations[i].many:
				repeated := &base.RepeatedError{Flag: alterations[i].flag, First: values[i][0], Second: values[i][1]}
				return base.UsageError{Err: repeated}
			case (t.rewrite || t.using != "") && alterations[i].flag != "change-type" &&
				(alterations[i].flag != "add-column" || t.using == ""):
				return base.Usagef("--rewrite goes with --change-type, and --using with that or with --add-column")
			}
			return a.alter(cmd.Context(), args[0], alterations[i], values[i], t)
		},
	}
	for i, alt := range alterations {
		cmd.Flags().StringArrayVar(&values[i], alt.flag, nil, alt.usage)
	}
	cmd.Flags().BoolVar(&t.rewrite, "rewrite", false, "with --change-type: write all rows again, if need be")
	cmd.Flags().StringVar(&t.using, "using", "", "`SQL` for the value of the changed or new column in existing rows")
	cmd.Flags().BoolVarP(&t.yes, "yes", "y", false, "don't ask before a column is dropped")
	a.AddIfVersion(cmd)
	return cmd
}

func (a *app) alter(ctx context.Context, name string, alt alteration, values []string, t *altered) (err error) {
	drops := alt.flag == "drop-column"
	if drops && !t.yes && a.Answers == nil {
		return base.Usagef("--drop-column can't ask you first, because standard input is not a terminal: add --yes")
	}
	if t.Writable, err = a.OpenWriting(ctx, name, base.Writing{}); err != nil {
		return err
	}
	defer t.Close()
	if drops && !t.yes {
		if err := a.Confirm(ctx, "Drop "+strings.Join(values, ", ")+", with all values?"); err != nil {
			return err
		}
	}
	before := t.Head()
	done, err := alt.apply(ctx, t, values)
	if err != nil {
		return t.Explain(err)
	}
	defer a.NoteSpecialNames(before.Metadata, t.Head().Metadata)
	defer a.NoteLostReaders(before.Protocol, t.Head().Protocol)
	out := alterJSON{Version: done.Version, Changed: done.TxnID != ""}
	if out.Changed {
		a.Changed = fmt.Sprintf("the table is altered, as version %d", done.Version)
		out.UpkeepJSON = a.Upkeep(ctx, t.Writable, before.Version+1, done.Version)
		if drops || t.rewrite || t.using != "" {
			out.UndoJSON = t.Undo(done.Version, out.UpkeepJSON)
		}
	}
	if a.WantsJSON() {
		return base.PrintJSON(a.Stdout, out)
	}
	defer a.Notes(func(w *bufio.Writer) { out.UpkeepJSON.Print(w); out.UndoJSON.Print(w) })
	if out.Changed {
		_, err = fmt.Fprintf(a.Stdout, "altered the table: version %d\n", out.Version)
	} else {
		_, err = fmt.Fprintf(a.Stdout, "version %d is as asked already\n", out.Version)
	}
	return err
}

// twinsOf returns columns such as OrderID, if a new one is order_id. The library refuses the new column alone, because
// Go structs would move to it. On the command line, the name is meant as it is typed.
func twinsOf(t *base.Writable, added []arrow.Field) []arrow.Field {
	existing, err := t.Schema()
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(existing.Fields(), func(old arrow.Field) bool {
		isTwin := func(f arrow.Field) bool { return govalue.AreTwins(old.Name, f.Name) }
		return base.HasColumn(added, old.Name) || !slices.ContainsFunc(added, isTwin)
	})
}
