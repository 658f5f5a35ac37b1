package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/base/refusal"
	"github.com/deltaskip/deltaskip/maintenance"
)

// checkpointJSON is the answer of deltaskip checkpoint.
type checkpointJSON struct {
	Version int64 `json:"version"`
	Written bool  `json:"written"` // false if the version had a checkpoint; files and bytes are then 0
	Files   int64 `json:"files"`
	Bytes   int64 `json:"bytes"`
	// Corrected means that the previous checkpoint lacked files, which this one has again.
	Corrected bool `json:"corrected,omitempty"`
	// Unverified means that there was no checksum file to compare the log with.
	Unverified bool `json:"unverified,omitempty"`
}

func (a *app) checkpointCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "checkpoint TABLE",
		Short: "Write a checkpoint, so that the table opens faster",
		Long: `checkpoint writes a checkpoint of the newest version, unless there is one. Readers then need no
older commits. Programs that commit with deltaskip.Table write checkpoints themselves, and so does
Spark. Use this command for tables to which only other programs commit.

It also replaces a _last_checkpoint file that does not name the files of a complete checkpoint.`,
		Example: `  deltaskip checkpoint ./events`,
		Args:    base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			store, log, err := a.OpenLog(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			defer store.Close()
			zone, err := a.Location()
			if err != nil {
				return err
			}
			a.Changed = "the checkpoint may not have been written; no row has changed"
			o := maintenance.CheckpointOptions{Zone: a.Writers(zone), VerifySidecars: true}
			done, err := a.Checkpoint(cmd.Context(), log, o)
			if err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			if refusal.Is(done.Warning) { // a script sees only the exit code
				return fmt.Errorf("%s: %w", args[0], done.Warning)
			}
			a.Warn(done.Warning)
			if a.WantsJSON() {
				return base.PrintJSON(a.Stdout, checkpointJSON{
					Version: done.Version, Written: !done.Existed, Files: done.Files, Bytes: done.Bytes,
					Corrected: done.Corrected, Unverified: done.Unverified,
				})
			}
			if done.Existed {
				_, err = fmt.Fprintf(a.Stdout, "version %d already has a checkpoint\n", done.Version)
				return err
			}
			_, err = fmt.Fprintf(a.Stdout, "wrote a checkpoint of version %d: %s, %s\n", done.Version,
				base.Count(done.Files, "file"), megabytes(done.Bytes))
			return err
		},
	}
}

// cleanJSON is the answer of deltaskip clean.
type cleanJSON struct {
	DryRun bool         `json:"dryRun"`
	Log    base.LogJSON `json:"log"`
	Data   dataJSON     `json:"data"`
	// LogKept means that the log wasn't cleaned, because the search for data files has found it inconsistent.
	LogKept bool `json:"logKept,omitempty"`
	// Unverified means that there was no checksum file to compare the log with.
	Unverified bool `json:"unverified,omitempty"`
}

type dataJSON struct {
	Files int64    `json:"files"`
	Bytes int64    `json:"bytes"`
	Names []string `json:"names,omitempty"`
	// Foreign are the unused files that may belong to something other than the table. They stay.
	Foreign []string `json:"foreign,omitempty"`
	// Kept are those of Foreign that no Delta writer would make.
	Kept []string `json:"kept,omitempty"`
	// Orphans are those of Foreign that --orphans would delete.
	Orphans []string `json:"orphans,omitempty"`

	Waiting   int        `json:"waiting,omitempty"`   // files that were removed from the table, and stay for some time
	WaitUntil *time.Time `json:"waitUntil,omitempty"` // when clean can delete them
}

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
			case a.WantsJSON():
				return base.PrintJSON(a.Stdout, out)
			}
			return base.Buffered(a.Stdout, func(w *bufio.Writer) error {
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
func (a *app) clean(ctx context.Context, log *deltalog.Log, f cleanFlags) (out *cleanJSON, err error) {
	out = &cleanJSON{DryRun: f.DryRun}
	unused := &maintenance.Unused{}
	if f.files {
		if unused, err = maintenance.FindUnused(ctx, log, maintenance.FilesOptions{}); err != nil {
			return nil, err
		}
		a.Warn(unused.Warning)
		var spared []string
		if !f.orphans {
			spared = unused.Foreign
			unused.SpareForeign()
		}
		out.Data = newDataJSON(unused, spared)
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

// newDataJSON describes unused files. spared are the names that were taken off their list.
func newDataJSON(unused *maintenance.Unused, spared []string) dataJSON {
	out := dataJSON{Files: int64(len(unused.Files)), Orphans: spared}
	for _, e := range unused.Kept {
		out.Kept = append(out.Kept, e.Name)
	}
	out.Foreign = slices.Concat(out.Kept, spared)
	slices.Sort(out.Foreign)
	for _, e := range unused.Files {
		out.Names = append(out.Names, e.Name)
		out.Bytes += e.Size
	}
	if unused.Waiting > 0 {
		out.Waiting = unused.Waiting
		out.WaitUntil = new(unused.WaitUntil.UTC())
	}
	return out
}

func (c *cleanJSON) verb() string {
	if c.DryRun {
		return "would delete"
	}
	return "deleted"
}

func (c *cleanJSON) printLog(w *bufio.Writer) {
	switch l := c.Log; {
	case c.LogKept:
		fmt.Fprintln(w, "log: nothing is deleted, because it is inconsistent")
	case l.Disabled:
		fmt.Fprintln(w, "log: nothing is deleted, because delta.enableExpiredLogCleanup is false")
	case l.Files == 0:
		fmt.Fprintln(w, "log: nothing has expired that a checkpoint replaces")
	default:
		fmt.Fprintf(w, "log: %s %s, %s\n", c.verb(), base.Count(l.Files, "file"), megabytes(l.Bytes))
	}
}

// shownNames is how many files the question names.
const shownNames = 20

func printNames(w *bufio.Writer, names []string, limit int) {
	for _, name := range names[:min(len(names), limit)] {
		fmt.Fprintln(w, base.OnOneLine(name))
	}
	if more := len(names) - limit; more > 0 {
		fmt.Fprintf(w, "and %d more, which --dry-run lists\n", more)
	}
}

func (d *dataJSON) printForeign(w *bufio.Writer) {
	if len(d.Foreign) == 0 {
		return
	}
	base.Wrap(w, 0, 0, fmt.Sprintf("%s kept, because no recent version of this table had them. Another engine's "+
		"VACUUM deletes them:", base.Count(len(d.Foreign), "foreign file is", "foreign files are")))
	printNames(w, d.Foreign, shownNames)
	if len(d.Orphans) > 0 {
		base.Wrap(w, 0, 0, fmt.Sprintf("%s named like the files of a Delta writer. Unless they are exports or "+
			"copies, add --orphans to delete them.", base.Count(len(d.Orphans), "of them is", "of them are")))
	}
	fmt.Fprintln(w)
}

func (d *dataJSON) print(w *bufio.Writer, verb string) {
	printNames(w, d.Names, len(d.Names))
	fmt.Fprintf(w, "data: %s %s, %s\n", verb, base.Count(d.Files, "file"), megabytes(d.Bytes))
	if n := int64(len(d.Names)) - d.Files; n > 0 {
		fmt.Fprintf(w, "%s, because other writers have committed them meanwhile\n",
			base.Count(n, "of these files stays", "of these files stay"))
	}
	if d.Waiting > 0 {
		fmt.Fprintf(w,
			"%s no longer in the table, and can be deleted from %s on (delta.deletedFileRetentionDuration)\n",
			base.Count(d.Waiting, "file is", "files are"),
			d.WaitUntil.Add(time.Second).Format("2006-01-02 15:04:05 UTC"))
	}
}

func megabytes(n int64) string { return fmt.Sprintf("%.1f MB", float64(n)/1e6) }
