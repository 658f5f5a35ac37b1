package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
)

// restoreJSON is the answer of deltaskip restore.
type restoreJSON struct {
	DryRun bool `json:"dryRun"`
	// Version has the change. If nothing was committed, it is the newest one.
	Version           int64 `json:"version"`
	Restored          int64 `json:"restored"`
	RowsBefore        int64 `json:"rowsBefore"` // -1 if a file has no statistics
	RowsAfter         int64 `json:"rowsAfter"`
	FilesRestored     int64 `json:"filesRestored"`
	FilesRemoved      int64 `json:"filesRemoved"`
	DefinitionChanged bool  `json:"definitionChanged"` // columns, properties or clustering
	base.UndoJSON
	base.UpkeepJSON
}

func (a *app) restoreCommand() *cobra.Command {
	var w base.Writing
	var at base.Moment
	cmd := &cobra.Command{
		Use:   "restore TABLE {--version N | --timestamp TIME}",
		Short: "Make the table what it was at an earlier version",
		Long: `restore brings back the rows, columns and properties of an earlier version, by a new commit. It
copies no data, and the versions in between stay in the log, so it can be undone.

It says what it would undo, and asks first. If others commit by the time you answer, it asks again.
Scripts add --yes. deltaskip log lists the versions.`,
		Example: `  deltaskip restore ./events --version 12 --dry-run
  deltaskip restore ./events --timestamp '2026-01-31 12:00:00' --zone Europe/Berlin`,
		Args: base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.restoreOptions(at)
			if err == nil {
				err = a.CheckWriting(w)
			}
			if err != nil {
				return err
			}
			return a.restore(cmd.Context(), args[0], o, w)
		},
	}
	w.AddTo(cmd.Flags())
	at.AddTo(cmd.Flags())
	cmd.Flags().Lookup("version").Usage = "the `VERSION` to restore"
	a.AddRepeatFlags(cmd)
	return cmd
}

func (a *app) restoreOptions(m base.Moment) (o live.RestoreOptions, err error) {
	zone, err := a.Location()
	if err != nil {
		return o, err
	}
	at, err := m.Options(zone)
	if err != nil {
		return o, err
	}
	switch elsewhere, _ := m.Options(time.FixedZone("", 3600)); {
	case at.Version == nil && at.Time.IsZero():
		err = base.Usagef("give --version N or --timestamp TIME; deltaskip log lists the versions")
	case a.Zone == "" && !elsewhere.Time.Equal(at.Time):
		err = base.Usagef("--timestamp %q depends on the time zone: add --zone NAME, such as --zone UTC", m.Timestamp)
	}
	return live.RestoreOptions{Version: at.Version, Time: at.Time, Actions: a.Batch()}, err
}

func (a *app) restore(ctx context.Context, name string, o live.RestoreOptions, w base.Writing) error {
	t, err := a.OpenWriting(ctx, name, w)
	if err != nil {
		return err
	}
	defer t.Close()
	var done live.RestoreResult
	o.DryRun = w.DryRun
	if w.DryRun || w.Yes {
		done, err = t.Restore(ctx, o)
	} else {
		done, err = a.askAndRestore(ctx, t, o)
	}
	if err != nil {
		return t.Explain(err)
	}
	out := restoreJSON{
		DryRun: w.DryRun, Version: done.Version, Restored: done.Restored, RowsBefore: done.RowsBefore,
		RowsAfter: done.RowsAfter, FilesRestored: done.FilesRestored, FilesRemoved: done.FilesRemoved,
		DefinitionChanged: done.DefinitionChanged,
	}
	if done.TxnID != "" {
		a.Changed = fmt.Sprintf("the table is restored, as version %d", done.Version)
		out.UpkeepJSON = a.Upkeep(ctx, t, done.Version, done.Version)
		out.UndoJSON = t.Undo(done.Version, out.UpkeepJSON)
	}
	if a.WantsJSON() {
		return base.PrintJSON(a.Stdout, out)
	}
	defer a.Notes(func(w *bufio.Writer) { out.UpkeepJSON.Print(w); out.UndoJSON.Print(w) })
	switch {
	case !differs(done):
		_, err = fmt.Fprintf(a.Stdout, "version %d has the same contents as version %d\n", done.Replaced, done.Restored)
	case w.DryRun:
		_, err = fmt.Fprintf(a.Stdout, "would restore version %d\n%s", done.Restored, effects(done))
	default:
		_, err = fmt.Fprintf(a.Stdout, "restored version %d: version %d\n%s", done.Restored, done.Version,
			effects(done))
	}
	return err
}

// askAndRestore undoes no commit that the user hasn't confirmed. If there is a new one by then, it asks again.
func (a *app) askAndRestore(ctx context.Context, t *base.Writable, o live.RestoreOptions) (live.RestoreResult, error) {
	for {
		planned, err := t.Restore(ctx, live.RestoreOptions{Version: o.Version, Time: o.Time, DryRun: true})
		if err != nil || !differs(planned) {
			return planned, err
		}
		fmt.Fprint(a.Stderr, effects(planned))
		if err := a.Confirm(ctx, fmt.Sprintf("Restore version %d, and undo %s up to version %d?",
			planned.Restored, base.Count(planned.Replaced-planned.Restored, "commit"), planned.Replaced)); err != nil {
			return planned, err
		}
		confirmed := live.RestoreOptions{Version: &planned.Restored, IfNewest: &planned.Replaced, Actions: o.Actions}
		done, err := t.Restore(ctx, confirmed)
		if !errors.Is(err, live.ErrConflict) || errors.Is(err, live.ErrAlreadyCommitted) {
			return done, err
		}
		fmt.Fprintln(a.Stderr, "Nothing was restored yet: another writer has changed the table.")
	}
}

func differs(r live.RestoreResult) bool {
	return r.FilesRestored+r.FilesRemoved > 0 || r.DefinitionChanged
}

// effects returns lines that say what a restore changes.
func effects(r live.RestoreResult) string {
	text := fmt.Sprintf("%s back, %d removed", base.Count(r.FilesRestored, "file"), r.FilesRemoved)
	if r.RowsBefore >= 0 && r.RowsAfter >= 0 {
		text = fmt.Sprintf("%s instead of %d: %s", base.Count(r.RowsAfter, "row"), r.RowsBefore, text)
	}
	if r.DefinitionChanged {
		text += "\nthe columns or properties go back, too"
	}
	return text + "\n"
}
