package diagnose

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/recompute"
	"github.com/deltaskip/deltaskip/vectorized"
)

const besideOtherWriters = `A repair undoes no commit of other writers, and streams that read the table go on. But a running
DELETE, UPDATE, MERGE or overwrite of another engine can fail with a conflict, and must be repeated.`

// RecomputeJSON is the answer of deltaskip stats --recompute.
type RecomputeJSON struct {
	DryRun bool `json:"dryRun"`
	VerifyJSON
	IncompleteFiles int64    `json:"incompleteFiles"` // with missing or unusable statistics
	Incomplete      []string `json:"incomplete"`      // paths

	ReadVersion int64 `json:"readVersion"`
	// Version is the last new version, or -1, as for compact. It hides the version of VerifyJSON.
	Version       int64         `json:"version"`
	Commits       int           `json:"commits"`
	RepairedFiles int64         `json:"repairedFiles"` // in a dry run, those that would be repaired
	LeftFiles     int64         `json:"leftFiles"`     // because other writers removed or changed them
	RefusedFiles  int64         `json:"refusedFiles"`
	Refused       []failureJSON `json:"refused"`
	base.UpkeepJSON
}

func (a *app) recomputeStats(ctx context.Context, dir string, f statsFlags) error {
	a.Command += " --recompute" // stats alone only reads
	if err := a.CheckWriting(f.writing); err != nil {
		return err
	}
	w, err := a.OpenWriting(ctx, dir, f.writing)
	if err != nil {
		return err
	}
	defer w.Close()
	if err := w.CheckCommit(ctx); err != nil { // before hours of reading
		return w.Explain(err)
	}
	s, err := w.Log.Snapshot(ctx, deltalog.SnapshotOptions{})
	if err != nil {
		return w.Explain(err)
	}
	defer s.Close()
	o, err := a.recomputeOptions(ctx, w, s, f)
	if err != nil {
		return err
	}
	if keepsNoStatistics(s.Metadata) {
		a.Note("The next checkpoint will drop all statistics, because the table properties " +
			"delta.checkpoint.writeStatsAsJson and writeStatsAsStruct are both false. " +
			"Set one to true with deltaskip alter.")
	}
	if !f.writing.DryRun && !f.writing.Yes {
		fmt.Fprintln(a.Stderr, besideOtherWriters)
		if err := a.Confirm(ctx, repairQuestion(dir, o.Predicates)); err != nil {
			return err
		}
	}
	out, err := a.repair(ctx, w, s, o)
	if err != nil {
		return err
	}
	if err := a.Print(out, out.print); err != nil {
		return err
	}
	if !a.WantsJSON() {
		a.Notes(out.UpkeepJSON.Print)
	}
	if n := out.UnreadableFiles + out.RefusedFiles; n > 0 {
		return fmt.Errorf("%s couldn't be read or repaired", base.Count(n, "file"))
	}
	return nil
}

func repairQuestion(table string, predicates []string) string {
	scope := "all files"
	if len(predicates) > 0 {
		scope = "the partitions where " + strings.Join(predicates, ", or where ")
	}
	return base.OnOneLine(fmt.Sprintf("Repair the statistics of %s, in %s?", table, scope))
}

func keepsNoStatistics(m *action.Metadata) bool {
	isOff := func(form string) bool {
		return strings.EqualFold(m.Configuration["delta.checkpoint.writeStatsAs"+form], "false")
	}
	return isOff("Json") && isOff("Struct")
}

func (a *app) recomputeOptions(
	ctx context.Context, w *base.Writable, s *deltalog.Snapshot, f statsFlags,
) (o recompute.Options, err error) {
	zone, err := a.Location()
	if err != nil {
		return o, err
	}
	t := &table{dir: w.Name, snapshot: s, zone: zone, writers: a.Writers(zone)}
	o.DryRun = f.writing.DryRun
	o.Source = w.Source
	o.Zone = t.writers
	o.MaxListed = a.maxListed()
	list, err := f.wheres.bind(ctx, t)
	if err != nil || len(list) == 0 {
		return o, err
	}
	for _, where := range list {
		for _, c := range where.Columns() {
			if !c.Partition { // false statistics would choose the files
				return o, base.Usagef("with --recompute, --where chooses partitions, and %s is not a partition column", c)
			}
		}
		o.Predicates = append(o.Predicates, where.text)
	}
	if o.Where, err = vectorized.Compile(predicates(list), vectorized.Options{}); err != nil {
		return o, err
	}
	if parts := o.Where.Unusable(); len(parts) > 0 { // they would choose all partitions
		return o, base.Usagef("--where can't choose partitions by %s: %s", parts[0].Conjunct, parts[0].Reason)
	}
	return o, nil
}

// repair runs a repair with a progress bar, and does the upkeep after its commits.
func (a *app) repair(
	ctx context.Context, w *base.Writable, s *deltalog.Snapshot, o recompute.Options,
) (*RecomputeJSON, error) {
	steps := &base.Steps{App: a.App}
	o.Progress = showFiles(steps)
	var upkeep base.UpkeepJSON
	o.Committed = func(version, repaired int64) {
		files := base.Count(repaired, "file was", "files were")
		a.Changed = fmt.Sprintf("%s repaired, up to version %d", files, version)
		// Without checkpoints, each batch would replay all earlier ones.
		if done, _ := a.CheckpointIfDue(ctx, w, version, version); done.Checkpoint != nil {
			upkeep = done
		}
	}
	done, err := recompute.Table(ctx, w.Table, w.Log, s, o)
	steps.End()
	if errors.Is(err, conflict.ErrOutcomeUnknown) {
		err = fmt.Errorf("it is safe to run the command again, although %w", err)
	}
	if err != nil && done.Commits > 0 {
		err = fmt.Errorf("%s before this error: %w", a.Changed, err)
	}
	if err != nil {
		return nil, w.Explain(err)
	}
	if upkeep.Checkpoint != nil { // only now, because a cleanup may delete the files of s
		a.CleanUp(ctx, w, &upkeep)
	}
	out := newRecomputeJSON(s.Version, done, o)
	out.UpkeepJSON = upkeep
	return out, nil
}

func newRecomputeJSON(version int64, r recompute.Result, o recompute.Options) *RecomputeJSON {
	out := &RecomputeJSON{
		DryRun: o.DryRun, VerifyJSON: *newVerifyJSON(version, r.Report),
		IncompleteFiles: r.IncompleteFiles, Incomplete: append([]string{}, r.Incomplete...),
		ReadVersion: version, Version: r.Version, Commits: r.Commits, RepairedFiles: r.Repaired, LeftFiles: r.Left,
		RefusedFiles: int64(len(r.Refused)), Refused: []failureJSON{},
	}
	paths := slices.Sorted(maps.Keys(r.Refused))
	for _, path := range paths[:min(len(paths), o.MaxListed)] {
		out.Refused = append(out.Refused, failureJSON{Path: path, Error: base.OneLine(r.Refused[path])})
	}
	return out
}

func (r *RecomputeJSON) print(w *bufio.Writer) {
	if r.Files == 0 {
		fmt.Fprintf(w, "Version %d has no files, or none that --where chooses.\n", r.ReadVersion)
		return
	}
	r.printChecked(w)
	r.printFalse(w)
	if r.IncompleteFiles > 0 {
		fmt.Fprintf(w, "\n%s with missing or unusable statistics:\n", base.Count(r.IncompleteFiles, "file"))
		for _, path := range r.Incomplete {
			fmt.Fprintf(w, "  %s\n", base.OnOneLine(path))
		}
		printUnlisted(w, r.IncompleteFiles-int64(len(r.Incomplete)))
	}
	printFailures(w, "read", r.UnreadableFiles, r.Unreadable)
	printFailures(w, "repaired", r.RefusedFiles, r.Refused)
	if r.FalseFiles+r.IncompleteFiles+r.UnreadableFiles == 0 {
		fmt.Fprintln(w, "No file needs new statistics.")
		return
	}
	fmt.Fprintln(w)
	switch files := base.Count(r.RepairedFiles, "file"); {
	case r.DryRun:
		fmt.Fprintf(w, "would repair the statistics of %s\n", files)
	case r.Commits == 0:
		fmt.Fprintln(w, base.Unchanged)
	default:
		fmt.Fprintf(w, "repaired the statistics of %s: version %d\n", files, r.Version)
	}
	if r.LeftFiles > 0 {
		fmt.Fprintf(w, "other writers removed or changed %s meanwhile\n", base.Count(r.LeftFiles, "file"))
	}
}
