package admin

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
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
