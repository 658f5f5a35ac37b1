package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/maintenance"
)

// cleanFlags are the flags of deltaskip clean.
type cleanFlags struct {
	base.Writing
	files, orphans bool
}

func (a *app) cleanCommand() *cobra.Command {
	var f cleanFlags
	cmd := &cobra.Command{
		Use:     "clean TABLE",
		Aliases: []string{"vacuum"},
		Short:   "Delete expired files of the log and, if asked, unused data files",
		Long: `clean deletes the files of the log that are older than the table property
delta.logRetentionDuration (30 days if it isn't set). All later versions can still be read. A table
needs a checkpoint of that age for this: see deltaskip checkpoint.

With --files it also deletes data files that the table no longer needs, as VACUUM does: files that
were removed from the table, and files that deltaskip never committed, once they are older than
delta.deletedFileRetentionDuration (a week if it isn't set). Older versions of the table then can't
be queried any more. It names these files. On a terminal it asks first, unless you add --yes.

Unlike VACUUM, it keeps the files that may belong to something else, and names them. What
another engine has left behind looks like an export by that engine, so only --orphans deletes it.
Files that no Delta writer would make, such as report.docx or export.parquet, always stay.`,
		Example: `  deltaskip clean ./events --files --dry-run
  deltaskip clean ./events`,
		Args: base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.DryRun && f.Yes {
				return base.ErrDryRunAndYes
			}
			if f.orphans && !f.files {
				return base.Usagef("--orphans is about data files: add --files")
			}
			store, log, err := a.OpenLog(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			defer store.Close()
			out, err := a.clean(cmd.Context(), log, f)
			switch {
			case errors.Is(err, base.ErrDeclined):
				return err
			case err != nil:
				return fmt.Errorf("%s: %w", args[0], err)
			}
			return base.Buffered(a.Stdout, func(w *bufio.Writer) error {
				if a.WantsJSON() {
					return base.PrintObject(w, out.writeJSON)
				}
				out.printLog(w)
				if f.DryRun {
					out.Data.printForeign(w)
				}
				if f.files {
					out.Data.print(w, out.verb())
				}
				return nil
			})
		},
	}
	f.AddTo(cmd.Flags())
	cmd.Flags().BoolVar(&f.files, "files", false, "also delete unused data files")
	cmd.Flags().BoolVar(&f.orphans, "orphans", false,
		"with --files: also delete unknown files with the names that Delta writers choose, as VACUUM does")
	return cmd
}

// clean finds the data files before it deletes anything, so that the answer no leaves the log as it is, too.
func (a *app) clean(ctx context.Context, log *deltalog.Log, f cleanFlags) (out *cleanAnswer, err error) {
	out = &cleanAnswer{DryRun: f.DryRun}
	unused := &maintenance.Unused{}
	if f.files {
		if unused, err = maintenance.FindUnused(ctx, log, maintenance.FilesOptions{}); err != nil {
			return nil, err
		}
		a.Warn(unused.Warning)
		spared := unused.Foreign
		if f.orphans {
			unused.IncludeForeign()
			spared = nil
		}
		out.Data = newDataAnswer(unused, spared)
	}
	if !f.DryRun && !a.WantsJSON() { // otherwise the answer has them
		a.Notes(out.Data.printForeign)
	}
	if len(unused.Files) > 0 && !f.DryRun && !f.Yes && a.Answers != nil {
		a.Notes(func(w *bufio.Writer) { printNames(w, out.Data.Names, shownNames) })
		question := fmt.Sprintf("Delete %s, %s? This can't be undone.",
			base.Count(out.Data.Files, "unused file"), megabytes(out.Data.Bytes))
		if err := a.Confirm(ctx, question); err != nil {
			return nil, err
		}
	}
	if !f.DryRun && ctx.Err() == nil {
		a.Changed = "some expired files may have been deleted; no row has changed"
	}
	out.Unverified = unused.Unverified
	// The expired commits may be all that can mend the table.
	out.LogKept = errors.Is(unused.Warning, maintenance.ErrInconsistent)
	var refused error
	if !out.LogKept {
		cleaned, err := maintenance.CleanLog(ctx, log, maintenance.LogOptions{DryRun: f.DryRun})
		if cleaned == nil || err != nil && !refusal.Is(err) {
			return nil, err
		}
		refused = err
		a.Warn(cleaned.Warning)
		out.Unverified = out.Unverified || cleaned.Unverified
		out.Log = *base.NewLogJSON(cleaned)
	}
	if !f.DryRun && len(unused.Files) > 0 {
		unused.Warning = nil // it has been shown
		out.Data.Files, out.Data.Bytes, err = unused.Delete(ctx)
		a.Warn(unused.Warning)
	}
	err = errors.Join(refused, err)
	if refusal.Is(err) && !f.DryRun {
		err = fmt.Errorf("deleted %s, but not all: %w", base.Count(out.Log.Files+out.Data.Files, "file"), err)
	}
	return out, err
}
