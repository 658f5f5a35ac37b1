package rows

import (
	"bufio"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/private"
	"github.com/deltaskip/deltaskip/predicate"
)

// deleteJSON is the answer of deltaskip delete.
type deleteJSON struct {
	DryRun    bool   `json:"dryRun"`
	Predicate string `json:"predicate"`
	// Version has the change. In a dry run, or if no row matched, it is the one that was searched.
	Version        int64 `json:"version"`
	RowsDeleted    int64 `json:"rowsDeleted"`
	FilesRemoved   int   `json:"filesRemoved"`   // no row of them was left
	FilesMarked    int   `json:"filesMarked"`    // by deletion vectors
	FilesRewritten int   `json:"filesRewritten"` // without the rows
	Attempts       int   `json:"attempts"`       // more than 1 if other writers changed the same rows
	// Work is nil in a dry run, and if the command has found nothing to do beforehand.
	Work *base.ChangeJSON `json:"work,omitempty"`
	base.UndoJSON
	base.UpkeepJSON

	doubts doubts // of a dry run
}

// deleteFlags are the flags of deltaskip delete.
type deleteFlags struct {
	base.Writing
	where         string
	hidePredicate bool
	userMetadata  string
}

func (a *app) deleteCommand() *cobra.Command {
	var f deleteFlags
	cmd := &cobra.Command{
		Use:   "delete TABLE --where SQL",
		Short: "Delete the rows that match a predicate",
		Long: `delete deletes the rows for which a predicate is true, in one commit. Only files that may have such
rows are read. Other programs can write to the table meanwhile; if they change the same rows, the
work is done again for these.

It counts the rows, shows a few, and asks first. If other rows match by the time you answer, it asks
again. Scripts add --yes.

Older versions of the table still have the rows, and the commit has the predicate. To erase personal
data, add --hide-predicate. Then run deltaskip compact --purge and, once
delta.deletedFileRetentionDuration has passed, deltaskip clean --files. The log can keep a value
as the bound of a file: docs/operating.md has all steps.`,
		Example: `  deltaskip delete ./events --where "customer_id = 4711" --dry-run
  deltaskip delete ./events --where "day < DATE '2026-01-01'" --yes`,
		Args: base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.where == "" {
				return base.Usagef(`give --where SQL; --where true deletes all rows`)
			}
			if err := a.CheckWriting(f.Writing); err != nil {
				return err
			}
			return a.delete(cmd.Context(), args[0], f)
		},
	}
	flags := cmd.Flags()
	f.AddTo(flags)
	flags.StringVar(&f.where, "where", "",
		"delete the rows for which this `SQL` predicate is true; - is standard input")
	flags.BoolVar(&f.hidePredicate, "hide-predicate", false,
		"leave the predicate out of the commit, where everybody who reads the table's history would see it")
	addUserMetadata(cmd, &f.userMetadata)
	a.AddRepeatFlags(cmd)
	return cmd
}

func (a *app) delete(ctx context.Context, name string, f deleteFlags) error {
	where, err := base.ReadSQL(ctx, f.where)
	if err != nil {
		return err
	}
	t, err := a.OpenWriting(ctx, name, f.Writing)
	if err != nil {
		return err
	}
	defer t.Close()
	if where, err = a.deletedRows(t, where); err != nil {
		return err
	}
	work := change.Deletion{Where: conflict.Read{SQL: where}, HidesPredicate: f.hidePredicate}
	var out *deleteJSON
	switch {
	case f.Yes:
		out, err = a.runDelete(ctx, t, work, f.userMetadata)
	case f.DryRun:
		if out, err = a.tryDelete(ctx, t, work); err == nil {
			err = out.refusalOfDelete()
		}
	default:
		out, err = a.askAndDelete(ctx, t, where, work, f.userMetadata)
	}
	if errors.Is(err, base.ErrDeclined) {
		return err
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	out.Predicate = where
	return a.printDelete(out)
}

// deletedRows returns the predicate that a user gave, in SQL. It refuses one that may mean other rows than the user
// thinks.
func (a *app) deletedRows(t *base.Writable, where string) (string, error) {
	table, err := t.Columns()
	if err != nil {
		return "", err
	}
	c, err := a.parseWhere(where, table)
	if err != nil {
		return "", err
	}
	switch {
	case c.Operation != "" && c.Operation != "DELETE":
		return "", base.Usagef("--where has the statement %s: give a predicate", c.Operation)
	case c.Whole:
		return "", base.Usagef("--where has a statement without a condition: to delete all rows, give --where true")
	case c.Operation != "" && !base.NamesTable(c.Target, t.Name, t.Head().Metadata):
		return "", base.Usagef(
			"the statement in --where deletes from %s, which may not be table %s: if it is, give only the condition "+
				"after WHERE", c.Target, t.Name)
	}
	if err := a.checkCertain(c); err != nil {
		return "", err
	}
	if c.Alias != "" { // neither the library nor a reader of the commit knows it
		return predicate.WithoutAlias(c.Text, c.Alias, table)
	}
	return c.Text, nil
}

// checkCertain checks the predicate of rows that will be destroyed. It refuses one that needs a time zone, if the user
// gave none, and one that the library would refuse for its texts.
func (a *app) checkCertain(c *condition) error {
	bound, err := c.bind()
	if err != nil {
		return err
	}
	if a.Zone == "" && bound.NeedsZone() {
		return base.Usagef("which rows match %s depends on the time zone: add --zone NAME, such as --zone UTC", c.Text)
	}
	if err := predicate.CheckTexts(c.Expr, c.table); err != nil {
		return base.Usagef("--where: %w", err)
	}
	return nil
}

// tryDelete is the dry run. It reads all that the real run would read.
func (a *app) tryDelete(ctx context.Context, t *base.Writable, work change.Deletion) (*deleteJSON, error) {
	return a.planDelete(ctx, t, work, readRewritten)
}

// askAndDelete deletes no row that the user hasn't confirmed. If other rows match by then, it asks again.
func (a *app) askAndDelete(
	ctx context.Context, t *base.Writable, where string, work change.Deletion, note string,
) (*deleteJSON, error) {
	for {
		plan := deletePlan{}
		planned, err := a.planDelete(ctx, t, work, plan.add)
		if err == nil {
			err = planned.refusalOfDelete()
		}
		if err != nil {
			return nil, err
		}
		if planned.RowsDeleted == 0 {
			return planned, nil
		}
		total, err := a.ShowRows(ctx, t, live.Query{Where: where, Version: &planned.Version}, planned.RowsDeleted)
		if err == nil {
			err = a.Confirm(ctx, fmt.Sprintf("Delete %d of %s from %s?",
				planned.RowsDeleted, total, base.Count(planned.files(), "file")))
		}
		if err != nil {
			return nil, err
		}
		limited := work
		limited.Allow = plan.allow
		out, err := a.runDelete(ctx, t, limited, note)
		if !errors.Is(err, errUnconfirmed) {
			return out, err
		}
		a.Notes(func(w *bufio.Writer) {
			base.Wrap(w, 0, 0,
				"Nothing was deleted: other rows match now, or the rows are in other files. To delete whatever "+
					"matches at the time of the commit, add --yes.")
		})
	}
}

// change carries out work, with a progress bar. note is the user metadata of its commit.
func (a *app) change(ctx context.Context, t *base.Writable, w change.ByPredicate, note string) (change.Result, error) {
	bar := &base.Steps{App: a.App}
	defer bar.End()
	o := change.Options{Progress: bar.Files, UserMetadata: note, Actions: a.Batch()}
	return private.Of(t).Change(ctx, w, o)
}

func (a *app) runDelete(ctx context.Context, t *base.Writable, work change.Deletion, note string) (*deleteJSON, error) {
	done, err := a.change(ctx, t, &work, note)
	if err != nil {
		return nil, err
	}
	out := &deleteJSON{
		Version: done.Version, RowsDeleted: done.RowsDeleted, FilesRemoved: done.FilesRemoved,
		FilesMarked:    done.FilesMarked,
		FilesRewritten: done.FilesRewritten, Attempts: done.Attempts,
		Work: t.LastChange(),
	}
	if done.RowsDeleted == 0 {
		return out, nil
	}
	a.Changed = fmt.Sprintf("the rows are deleted, as version %d", done.Version)
	out.UpkeepJSON = a.Upkeep(ctx, t, done.Version, done.Version)
	out.UndoJSON = t.Undo(done.Version, out.UpkeepJSON)
	return out, nil
}

// files returns the number of files that are changed.
func (d *deleteJSON) files() int { return d.FilesRemoved + d.FilesMarked + d.FilesRewritten }

func (a *app) printDelete(d *deleteJSON) error {
	if a.WantsJSON() {
		return base.PrintJSON(a.Stdout, d)
	}
	defer a.Notes(func(w *bufio.Writer) { d.UpkeepJSON.Print(w); d.UndoJSON.Print(w) })
	return base.Buffered(a.Stdout, func(w *bufio.Writer) error {
		if d.RowsDeleted == 0 {
			fmt.Fprintf(w, "no row of version %d matches\n", d.Version)
			return nil
		}
		deleted, end := "deleted", fmt.Sprintf(": version %d", d.Version)
		if d.DryRun {
			deleted, end = "would delete", ""
		}
		fmt.Fprintf(w, "%s %s from %s%s\n",
			deleted, base.Count(d.RowsDeleted, "row"), base.Count(d.files(), "file"), end)
		if d.FilesRewritten > 0 {
			fmt.Fprintf(w, "%s rewritten, because the table has no deletion vectors\n",
				base.Count(d.FilesRewritten, "file is", "files are"))
		}
		return nil
	})
}
