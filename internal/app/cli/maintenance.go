package cli

import (
	"bufio"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/maintenance"
)

// checkpointJSON is the answer of deltaskip checkpoint.
type checkpointJSON struct {
	Version int64 `json:"version"`
	Written bool  `json:"written"` // false if the version had a checkpoint; files and bytes are then 0
	Files   int64 `json:"files"`
	Bytes   int64 `json:"bytes"`
}

func (a *app) checkpointCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "checkpoint TABLE",
		Short: "Write a checkpoint, so that the table opens faster",
		Long: `checkpoint writes a checkpoint of the newest version, unless there is one. Readers then need no
older commits. Programs that commit with deltaskip.Table write checkpoints themselves, and so does
Spark. Use this command for tables to which only other programs commit.`,
		Example: `  deltaskip checkpoint ./events`,
		Args:    oneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			store, log, err := a.openLog(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			defer store.Close()
			zone, err := a.location()
			if err != nil {
				return err
			}
			done, err := maintenance.Checkpoint(cmd.Context(), log, maintenance.CheckpointOptions{Zone: a.writers(zone)})
			if err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			if a.json() {
				return printJSON(a.stdout, checkpointJSON{done.Version, !done.Existed, done.Files, done.Bytes})
			}
			if done.Existed {
				_, err = fmt.Fprintf(a.stdout, "version %d already has a checkpoint\n", done.Version)
				return err
			}
			_, err = fmt.Fprintf(a.stdout, "wrote a checkpoint of version %d: %s, %s\n", done.Version, count(done.Files, "file"), megabytes(done.Bytes))
			return err
		},
	}
}

// cleanJSON is the answer of deltaskip clean.
type cleanJSON struct {
	DryRun bool     `json:"dryRun"`
	Log    logJSON  `json:"log"`
	Data   dataJSON `json:"data"`
}

type logJSON struct {
	Disabled bool  `json:"disabled"`
	Oldest   int64 `json:"oldest"`
	Files    int64 `json:"files"`
	Bytes    int64 `json:"bytes"`
}

type dataJSON struct {
	Files int64    `json:"files"`
	Bytes int64    `json:"bytes"`
	Names []string `json:"names,omitempty"` // in a dry run

	Waiting   int        `json:"waiting,omitempty"`   // files that were removed from the table, and stay for some time
	WaitUntil *time.Time `json:"waitUntil,omitempty"` // when clean can delete them
}

func (a *app) cleanCommand() *cobra.Command {
	var dryRun, files bool
	cmd := &cobra.Command{
		Use:   "clean TABLE",
		Short: "Delete expired files of the log and, if asked, unused data files",
		Long: `clean deletes the files of the log that are older than the table property
delta.logRetentionDuration (30 days if it isn't set). All later versions can still be read. A table
needs a checkpoint of that age for this: see deltaskip checkpoint.

With --files it also deletes data files that the table no longer needs, as VACUUM does: files that
were removed from the table, and files that were never committed, once they are older than
delta.deletedFileRetentionDuration (a week if it isn't set). Older versions of the table then can't
be queried any more.`,
		Example: `  deltaskip clean ./events --files --dry-run
  deltaskip clean ./events`,
		Args: oneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			store, log, err := a.openLog(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			defer store.Close()
			out := cleanJSON{DryRun: dryRun}
			cleaned, err := maintenance.CleanLog(cmd.Context(), log, maintenance.LogOptions{DryRun: dryRun})
			if err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			out.Log = logJSON(*cleaned)
			if files {
				unused, err := maintenance.FindUnused(cmd.Context(), log, maintenance.FilesOptions{})
				if err == nil && dryRun {
					out.Data.Files, out.Data.Bytes = int64(len(unused.Files)), unused.Bytes
					for _, e := range unused.Files {
						out.Data.Names = append(out.Data.Names, e.Name)
					}
				} else if err == nil {
					out.Data.Files, out.Data.Bytes, err = unused.Delete(cmd.Context())
				}
				if err != nil {
					return fmt.Errorf("%s: %w", args[0], err)
				}
				if unused.Waiting > 0 {
					out.Data.Waiting, out.Data.WaitUntil = unused.Waiting, new(unused.WaitUntil.UTC())
				}
			}
			if a.json() {
				return printJSON(a.stdout, out)
			}
			return buffered(a.stdout, func(w *bufio.Writer) error {
				out.print(w, files)
				return nil
			})
		},
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "delete nothing, and show what would be deleted")
	cmd.Flags().BoolVar(&files, "files", false, "also delete unused data files")
	return cmd
}

func (c *cleanJSON) print(w *bufio.Writer, files bool) {
	deleted := "deleted"
	if c.DryRun {
		deleted = "would delete"
	}
	switch {
	case c.Log.Disabled:
		fmt.Fprintln(w, "log: nothing is deleted, because delta.enableExpiredLogCleanup is false")
	case c.Log.Files == 0:
		fmt.Fprintln(w, "log: nothing has expired that a checkpoint replaces")
	default:
		fmt.Fprintf(w, "log: %s %s, %s\n", deleted, count(c.Log.Files, "file"), megabytes(c.Log.Bytes))
	}
	if files {
		for _, name := range c.Data.Names {
			fmt.Fprintln(w, name)
		}
		fmt.Fprintf(w, "data: %s %s, %s\n", deleted, count(c.Data.Files, "file"), megabytes(c.Data.Bytes))
		if n := int64(c.Data.Waiting); n > 0 {
			fmt.Fprintf(w, "%s no longer in the table, and can be deleted from %s on (delta.deletedFileRetentionDuration)\n",
				count(n, "file is", "files are"), c.Data.WaitUntil.Add(time.Second).Format("2006-01-02 15:04:05 UTC"))
		}
	}
}

func megabytes(n int64) string { return fmt.Sprintf("%.1f MB", float64(n)/1e6) }
