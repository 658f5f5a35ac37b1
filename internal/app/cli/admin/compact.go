package admin

import (
	"bufio"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	pretty "github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/table/compaction"
	"github.com/deltaskip/deltaskip/schema"
)

// compactJSON is the answer of deltaskip compact.
type compactJSON struct {
	DryRun bool               `json:"dryRun"`
	Groups []compactGroupJSON `json:"groups"` // of files that are merged

	Version      int64 `json:"version"` // -1 if nothing was committed
	Commits      int   `json:"commits"`
	FilesRemoved int   `json:"filesRemoved"`
	BytesRemoved int64 `json:"bytesRemoved"`
	FilesAdded   int   `json:"filesAdded"`
	BytesAdded   int64 `json:"bytesAdded"`
	Rows         int64 `json:"rows"`
	FilesLeft    int   `json:"filesLeft"` // because other writers changed them

	Seconds float64 `json:"seconds"` // of the compaction, without its dry run
	base.UpkeepJSON
}

type compactGroupJSON struct {
	Partition   map[string]*string `json:"partition"`
	Files       int                `json:"files"`
	Bytes       int64              `json:"bytes"`
	DeletedRows int64              `json:"deletedRows"`
}

func (a *app) compactCommand() *cobra.Command {
	var w base.Writing
	var o live.CompactOptions
	var targetMB int64
	cmd := &cobra.Command{
		Use:     "compact TABLE",
		Aliases: []string{"optimize"},
		Short:   "Merge small files into larger ones",
		Long: `compact merges the small files of each partition, as OPTIMIZE does. It leaves out deleted rows, and
sorts the others by the table's declared key or clustering columns, if it has any. No row changes.
The old files stay until deltaskip clean --files, or VACUUM, deletes them. Sorting a large table
needs space in the temporary directory (TMPDIR).

Other programs can read and write the table meanwhile. Files that they rewrite are left to the next
time.

It shows what it will do, and asks first. Scripts add --yes.`,
		Example: `  deltaskip compact ./events --dry-run
  deltaskip compact ./events --where "day >= DATE '2026-01-01'" --yes`,
		Args: base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			if targetMB < 0 {
				return base.Usagef("--target-mb %d: a size is positive", targetMB)
			}
			if err := a.CheckWriting(w); err != nil {
				return err
			}
			o.TargetBytes = targetMB << 20
			return a.compact(cmd, args[0], w, o)
		},
	}
	w.AddTo(cmd.Flags())
	cmd.Flags().StringVar(&o.Where, "where", "",
		"merge only files of partitions for which this `SQL` predicate is true")
	cmd.Flags().Int64Var(&targetMB, "target-mb", 0,
		"size `N` of the merged files, in MB; by default, table property delta.targetFileSize, or 256 (64 with a key)")
	cmd.Flags().BoolVar(&o.Purge, "purge", false,
		"also rewrite large files of which only few rows are deleted, so that the table's files have no deleted "+
			"rows any more")
	cmd.Flags().BoolVar(&o.KeepOrder, "keep-order", false,
		"don't sort the rows. Deletes that run at the same time then never get in the way")
	return cmd
}

func (a *app) compact(cmd *cobra.Command, name string, w base.Writing, o live.CompactOptions) error {
	t, err := a.OpenWriting(cmd.Context(), name, w)
	if err != nil {
		return err
	}
	defer t.Close()
	o.DryRun = true
	plan, err := t.Compact(cmd.Context(), o)
	var leftOut error // the real run merges the other files, and then fails with it
	if errors.Is(err, strays.ErrDoubted) {
		leftOut = fmt.Errorf("%s: %w", name, err)
		err = nil
	}
	if err == nil && len(plan.Groups) > 0 {
		err = t.CheckCommit(cmd.Context())
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	columns, err := t.Columns()
	if err != nil {
		return err
	}
	out := compactJSON{DryRun: w.DryRun, Version: -1, Groups: make([]compactGroupJSON, 0, len(plan.Groups))}
	var named map[string]*string // the groups of a partition follow each other, and may be a million
	for i, g := range plan.Groups {
		if i == 0 || !maps.Equal(g.Partition, plan.Groups[i-1].Partition) {
			named = byName(columns, g.Partition)
		}
		out.Groups = append(out.Groups, compactGroupJSON{named, g.Files, g.Bytes, g.DeletedRows})
	}
	if w.DryRun || len(plan.Groups) == 0 {
		if leftOut == nil {
			return a.printCompact(&out, columns)
		}
		if len(plan.Groups) > 0 {
			a.Notes(func(w *bufio.Writer) { out.printPlan(w, columns) })
		}
		return leftOut
	}
	if !w.Yes {
		a.Notes(func(w *bufio.Writer) { out.printPlan(w, columns) })
		if err := a.Confirm(cmd.Context(), "Merge them?"); err != nil {
			return err
		}
	}
	before := t.Head().Version
	o.DryRun = false
	bar := &base.Steps{App: a.App}
	defer bar.End()
	bar.Begin("files", int64(out.files()))
	o.Progress = func(compaction.Progress) { bar.One() }
	done, err := t.Compact(cmd.Context(), o)
	bar.End()
	out.Version = done.Version
	out.Commits = done.Commits
	out.FilesRemoved = done.FilesRemoved
	out.BytesRemoved = done.BytesRemoved
	out.FilesAdded = done.FilesAdded
	out.BytesAdded = done.BytesAdded
	out.Rows = done.Rows
	out.FilesLeft = done.FilesLeft
	out.Seconds = t.CompactionSeconds()
	merged := base.Count(done.FilesRemoved, "file was", "files were")
	if done.Commits > 0 {
		a.Changed = fmt.Sprintf("%s merged, up to version %d; no row has changed", merged, done.Version)
	}
	if err != nil && done.Commits > 0 {
		err = fmt.Errorf("%s merged before this error: %w", merged, err)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	out.UpkeepJSON = a.Upkeep(cmd.Context(), t, before+1, done.Version)
	if !a.WantsJSON() {
		defer a.Notes(out.UpkeepJSON.Print)
	}
	return a.printCompact(&out, columns)
}

// byName returns partition values by the names of their columns.
func byName(t *schema.Table, values map[string]*string) map[string]*string {
	named := map[string]*string{}
	for _, name := range t.PartitionColumns {
		if c, err := t.Lookup(name); err == nil {
			named[name] = values[c.Physical[0]]
		}
	}
	return named
}

func (c *compactJSON) files() (n int) {
	for _, g := range c.Groups {
		n += g.Files
	}
	return n
}

func (a *app) printCompact(c *compactJSON, t *schema.Table) error {
	if a.WantsJSON() {
		return base.PrintJSON(a.Stdout, c)
	}
	return base.Buffered(a.Stdout, func(w *bufio.Writer) error {
		switch {
		case len(c.Groups) == 0:
			fmt.Fprintln(w, "there are no small files to merge")
		case c.DryRun:
			c.printPlan(w, t)
		case c.Commits == 0:
			fmt.Fprintf(w, "nothing was merged, because other writers changed %s meanwhile: retry later\n",
				base.Count(c.FilesLeft, "file"))
		default:
			fmt.Fprintf(w, "merged %s, %s, into %d, %s: version %d\n", base.Count(c.FilesRemoved, "file"),
				megabytes(c.BytesRemoved), c.FilesAdded, megabytes(c.BytesAdded), c.Version)
			if c.FilesLeft > 0 {
				fmt.Fprintf(w, "%s left for the next time, because other writers changed some of them meanwhile\n",
					base.Count(c.FilesLeft, "file was", "files were"))
			}
		}
		return nil
	})
}

// shownPartitions is how many partitions are shown.
const shownPartitions = 20

// printPlan prints which files are merged, by partition.
func (c *compactJSON) printPlan(w *bufio.Writer, t *schema.Table) {
	var partitions []compactGroupJSON
	var bytes int64
	for _, g := range c.Groups {
		bytes += g.Bytes
		last := len(partitions) - 1
		if last >= 0 && partitionText(t, partitions[last].Partition) == partitionText(t, g.Partition) {
			partitions[last].Files += g.Files
			partitions[last].Bytes += g.Bytes
			continue
		}
		partitions = append(partitions, g)
	}
	if len(t.PartitionColumns) > 0 {
		lines := base.NewTable()
		lines.AppendHeader(pretty.Row{"partition", "files", "size"})
		for _, g := range partitions[:min(len(partitions), shownPartitions)] {
			lines.AppendRow(pretty.Row{partitionText(t, g.Partition), g.Files, megabytes(g.Bytes)})
		}
		fmt.Fprintln(w, lines.Render())
		if more := len(partitions) - shownPartitions; more > 0 {
			fmt.Fprintf(w, "and %s\n", base.Count(more, "other partition"))
		}
	}
	fmt.Fprintf(w, "%s, %s, can be merged into about %d\n", base.Count(c.files(), "small file"), megabytes(bytes),
		len(c.Groups))
}

// partitionText returns a partition as folders name it.
func partitionText(t *schema.Table, values map[string]*string) string {
	parts := slices.Clone(t.PartitionColumns)
	for i, name := range parts {
		parts[i] += "=null"
		if v := values[name]; v != nil {
			parts[i] = name + "=" + *v
		}
	}
	return base.OnOneLine(strings.Join(parts, "/"))
}
