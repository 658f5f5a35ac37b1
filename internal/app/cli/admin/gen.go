package admin

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/workload"
	"github.com/deltaskip/deltaskip/internal/store/localpath"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

// genFlags are the flags of deltaskip gen that are not those of the workload.
type genFlags struct {
	perCommit  int
	checkpoint string
	stats      string
	parts      int
	rowGroup   int
}

// The forms in which a checkpoint can hold statistics, and its shapes.
var (
	genStats = map[string]checkpoint.StatsForm{
		"json": checkpoint.StatsAsJSON, "struct": checkpoint.StatsAsStruct, "both": checkpoint.StatsAsBoth,
	}
	genShapes = []string{"classic", "multipart", "v2"}
)

func (a *app) genCommand() *cobra.Command {
	var w workload.Workload
	var f genFlags
	cmd := &cobra.Command{
		Use:   "gen DIR",
		Short: "Write a synthetic log for benchmarks",
		Long: `gen writes a Delta log without data files to the directory DIR. The adds have statistics for up to
sixteen columns of every type. gen writes them as commits or, with --checkpoint, as a
checkpoint. The same flags always give the same bytes.`,
		Example: `  deltaskip gen /tmp/log --adds 1000000
  deltaskip gen /tmp/winners --adds 100000 --per-commit 100 --shuffled --seed 7
  deltaskip gen /tmp/table --adds 1000000 --shuffled --sort-by user --checkpoint v2 --stats struct`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return base.Usagef("give one DIR to write to, not %d arguments", len(args))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			_, isForm := genStats[f.stats]
			switch {
			case f.checkpoint != "" && !slices.Contains(genShapes, f.checkpoint):
				return base.Usagef("--checkpoint %s: give one of %s", f.checkpoint, strings.Join(genShapes, ", "))
			case f.checkpoint != "" && f.perCommit != 0:
				return base.Usagef("give --per-commit or --checkpoint, not both")
			case !isForm:
				return base.Usagef("--stats %s: give one of %s",
					f.stats, strings.Join(slices.Sorted(maps.Keys(genStats)), ", "))
			case f.parts < 1:
				return base.Usagef("--parts %d: give a positive number", f.parts)
			}
			dir, err := localpath.Of(args[0])
			if err != nil {
				return base.Usagef("%s: %v", args[0], err)
			}
			if err := a.checkVacant(cmd.Context(), dir); err != nil {
				return err
			}
			a.Changed = "the log in " + args[0] + " is incomplete"
			bar := a.Progress(int64(w.Adds), "adds")
			progress := func(adds int) { _ = bar.Set(adds) }
			// The generator takes no context, and may sort for minutes before it writes.
			version, err := base.Await(cmd.Context(), func() (int64, error) {
				if f.checkpoint != "" {
					return 1, genCheckpoint(cmd.Context(), dir, w, f, progress)
				}
				return w.WriteLog(dir, f.perCommit, progress)
			})
			if err != nil {
				return err
			}
			_ = bar.Finish()
			if a.WantsJSON() {
				return base.PrintJSON(a.Stdout, map[string]any{"version": version, "adds": w.Adds})
			}
			_, err = fmt.Fprintf(a.Stdout, "wrote %s up to version %d of %s\n",
				base.Count(w.Adds, "add"), version, args[0])
			return err
		},
	}
	flags := cmd.Flags()
	flags.IntVar(&w.Adds, "adds", 10_000, "number of files in the table")
	flags.IntVar(&f.perCommit, "per-commit", 0, "adds per commit; 0 puts all of them into one commit")
	flags.Uint64Var(&w.Seed, "seed", 1, "random seed")
	flags.IntVar(&w.Columns, "columns", 16, "number of columns with statistics, 1 to 16")
	flags.IntVar(&w.Partitions, "partitions", 0,
		"number of distinct values of a partition column p; 0 leaves the table unpartitioned")
	flags.BoolVar(&w.Shuffled, "shuffled", false, "scatter the ranges of id over the files instead of clustering by id")
	flags.StringVar(&w.SortBy, "sort-by", "",
		"write the files in the order of the lower bounds of this `COLUMN`, such as user")
	flags.Float64Var(&w.DVShare, "dv-share", 0, "share of files with a deletion vector and wide bounds")
	flags.Float64Var(&w.NoStatsShare, "no-stats-share", 0, "share of files without statistics")
	flags.StringVar(&f.checkpoint, "checkpoint", "",
		"write the adds as a checkpoint of this `KIND`: classic, multipart or v2")
	flags.StringVar(&f.stats, "stats", "both", "`FORMAT` of the statistics in a checkpoint: json, struct or both")
	flags.IntVar(&f.parts, "parts", 8, "number of files of a multi-part checkpoint")
	flags.IntVar(&f.rowGroup, "row-group", 0, "adds per row group of a checkpoint; 0 means 16 Ki")
	return cmd
}

// checkVacant refuses a directory that has other files. Errors of the store are left to the writer.
func (a *app) checkVacant(ctx context.Context, dir string) error {
	store, log, err := a.OpenLog(ctx, dir)
	if err != nil {
		return nil
	}
	defer store.Close()
	if name, _ := maintenance.FirstFile(ctx, log); name != "" {
		return fmt.Errorf("%s has files such as %q, which VACUUM would delete from a table's directory: "+
			"give a new or empty directory", dir, name)
	}
	return nil
}

func genCheckpoint(ctx context.Context, dir string, w workload.Workload, f genFlags, progress func(adds int)) error {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		return err
	}
	defer store.Close()
	o := checkpoint.WriteOptions{Stats: genStats[f.stats], V2: f.checkpoint == "v2", RowGroupRows: f.rowGroup}
	if f.checkpoint == "multipart" {
		o.Parts = f.parts
	}
	return w.WriteCheckpoint(ctx, store, o, progress)
}
