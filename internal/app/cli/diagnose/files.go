package diagnose

import (
	"bufio"
	"context"
	"fmt"
	"iter"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

// filesFlags are the flags of deltaskip files.
type filesFlags struct {
	wheres     wheres
	queries    string
	at         base.Moment
	nanOrdered bool
	first      bool
	count      bool
	workers    int
	verdict    bool
	verbose    bool
}

func (a *app) filesCommand() *cobra.Command {
	var f filesFlags
	cmd := &cobra.Command{
		Use:   "files TABLE {--where SQL … | --queries FILE}",
		Short: "List the files that may contain rows that match a predicate",
		Long: `files evaluates a predicate on the statistics and partition values of every file of the table,
and lists the files that may contain a matching row. The other files are proven to contain none.
If you repeat --where, a file is listed if at least one of the predicates may match.

--format arrow writes an Arrow IPC stream with one row per file, including skipped files: path,
size, numRecords, partition values, verdict, and the bounds that the predicates use.

--queries answers each line with a JSON object. If a query fails, its answer has an "error", and
"candidates" is null: any file may match. The other queries are answered, and the exit code is 1.
The queries share scans of the log, as many at a time as fit a fixed amount of memory.

JSON lists the files sorted by path. A long list is sorted in TMPDIR.`,
		Example: `  deltaskip files ./events --where "id < 50 AND site IN ('a', 'b')"
  deltaskip files ./events --where "id < 50" --where "ts >= TIMESTAMP '2026-01-01'" --format json
  deltaskip files ./events --where "id = 7" --first
  deltaskip files ./events --where "id = 7" --format arrow > files.arrows
  echo '{"id":"q1","predicate":"id < 50"}' | deltaskip files ./events --queries -`,
		Args: base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case f.queries == "" && f.wheres.count() == 0:
				return base.Usagef("give --where SQL or --queries FILE")
			case f.queries != "" && f.wheres.count() > 0:
				return base.Usagef("give --where or --queries, not both")
			case f.first && (f.count || f.verdict):
				return base.Usagef("--first stops at the first file: leave out --count and --verdict")
			case a.Format == "arrow" && (f.queries != "" || f.first || f.count):
				return base.Usagef(
					"--format arrow lists every file of --where with its verdict: leave out --queries, --first " +
						"and --count")
			case f.workers < 0:
				return base.Usagef("--workers %d: give a positive number, or 0 for one per processor", f.workers)
			}
			return a.files(cmd.Context(), args[0], f)
		},
	}
	flags := cmd.Flags()
	f.wheres.addTo(flags, "predicate in Spark `SQL`; repeated flags are combined with OR")
	flags.StringVar(&f.queries, "queries", "",
		"answer the queries in `FILE`"+`, one per line, as JSON {"id","predicate"}; - is standard input`)
	f.at.AddTo(flags)
	flags.BoolVar(&f.nanOrdered, "nan-ordered", false,
		"trust that the writer included NaN in the maximum, as Spark does")
	flags.BoolVar(&f.first, "first", false, "print only the first of these files, in log order")
	flags.BoolVar(&f.count, "count", false, "print only the number of files")
	flags.IntVar(&f.workers, "workers", 0, "batches to evaluate in parallel; 0 means one per processor")
	flags.BoolVar(&f.verdict, "verdict", false, "also show whether None, Some or All rows of each file match")
	flags.BoolVar(&f.verbose, "verbose", false, "show the plan and the steps of the search, on standard error")
	return cmd
}

func (a *app) files(ctx context.Context, table string, f filesFlags) error {
	defer base.CollectForScan(strings.Contains(table, "://"))()
	t, err := a.openTable(ctx, table, f.at)
	if err != nil {
		return err
	}
	defer t.Close()
	if f.queries != "" {
		return a.answerQueries(ctx, t, f)
	}
	list, err := f.wheres.bind(ctx, t)
	if err != nil {
		return err
	}
	f.verdict = f.verdict || a.Format == "arrow"
	search, err := newSearch(t, predicates(list), f)
	if err != nil {
		return err
	}
	if f.verbose {
		a.printPlan(search)
		defer a.printSteps(&search.report)
	}
	// Text is printed while the files are read, and a bar would get between the lines.
	if f.count || a.WantsJSON() || a.Format == "arrow" {
		search.steps.App = a.App
		search.steps.Pass(t.files())
		defer search.steps.End()
	}
	switch {
	case a.Format == "arrow":
		return a.printFilesArrow(ctx, search)
	case f.first:
		return a.printFirst(ctx, search)
	case f.count:
		return a.printCount(ctx, search)
	case a.WantsJSON():
		return a.printFilesJSON(ctx, search)
	default:
		return a.printFilesText(ctx, search)
	}
}

// A search is a program over the adds of one snapshot.
type search struct {
	table   *table
	reads   []*predicate.Predicate
	program *vectorized.Program
	stats   colstats.Options
	verdict bool
	steps   base.Steps // counts the files that are evaluated; the zero value shows nothing
	report  checkpoint.Report
}

func newSearch(t *table, reads []*predicate.Predicate, f filesFlags) (*search, error) {
	program, err := vectorized.Compile(reads, vectorized.Options{Workers: f.workers, Verdicts: f.verdict && !t.widened})
	if err != nil {
		return nil, err
	}
	return &search{table: t, reads: reads, program: program, stats: f.statsOptions(t), verdict: f.verdict}, nil
}

// statsOptions returns how the flags want statistics to be read.
func (f filesFlags) statsOptions(t *table) colstats.Options {
	o := colstats.Options{Zone: t.writers}
	if f.nanOrdered {
		o.NaN = colstats.NaNOrdered
	}
	return o
}

// printPlan shows the plan of a search. It goes to standard error, so that every format of the answer stays as it is.
func (a *app) printPlan(s *search) { a.printDetails("plan:", s.program) }

// printSteps shows the adds that each step of a search has left, if it has read a checkpoint.
func (a *app) printSteps(report *checkpoint.Report) {
	if report.RowGroups.Load() > 0 {
		a.printDetails("steps:", report)
	}
}

func (a *app) printDetails(title string, details fmt.Stringer) {
	fmt.Fprintln(a.Stderr, title)
	for line := range strings.SplitSeq(details.String(), "\n") {
		fmt.Fprintln(a.Stderr, " ", base.OnOneLine(line))
	}
}

// batches yields the files, except those that the footers of a checkpoint exclude. The census counts the excluded
// files.
func (s *search) batches(
	ctx context.Context, snapshot *deltalog.Snapshot, census *vectorized.Census,
) iter.Seq2[*colstats.Batch, error] {
	o := deltalog.BatchOptions{Stats: s.stats, Prune: s.program.Prune(), Report: &s.report}
	o.Left = &checkpoint.Left{Layout: census.Layout(), Take: census.Count}
	return snapshot.Batches(ctx, s.program.Layout(), o)
}

// count evaluates every file and only returns the counts.
func (s *search) count(ctx context.Context) (vectorized.Stats, error) {
	census := s.program.Census()
	stats, err := s.program.Scan(ctx, s.batches(ctx, s.table.snapshot, census),
		func(b *colstats.Batch, _ int64, _ vectorized.Result) error {
			s.steps.Add(b.Len())
			return nil
		})
	stats.Add(census.Stats())
	return stats, err
}

// alone returns a scan for this search only.
func (s *search) alone() *sharedScan {
	return &sharedScan{
		searches: []*search{s}, options: deltalog.BatchOptions{Stats: s.stats, Report: &s.report}, steps: &s.steps,
	}
}

// kept returns the number of files that may match.
func kept(s vectorized.Stats) int64 { return s.Considered - s.SkippedByPartition - s.SkippedByStats }

// eachBit calls fn with the position of every set bit, in order, until it fails.
func eachBit(words []uint64, fn func(i int) error) error {
	for i := range colstats.EachSet(words) {
		if err := fn(i); err != nil {
			return err
		}
	}
	return nil
}

// firstHit returns the first file that may match, or nil, and the counts up to it.
func (s *search) firstHit(ctx context.Context) (hit *vectorized.Hit, stats vectorized.Stats, err error) {
	err = s.table.snapshot.WithFallback(ctx, func(snapshot *deltalog.Snapshot) (err error) {
		census := s.program.Census()
		hit, stats, err = s.program.First(ctx, s.batches(ctx, snapshot, census))
		if hit == nil && err == nil { // after a hit, the census depends on how far the reader was ahead
			stats.Add(census.Stats())
		}
		return err
	})
	return hit, stats, err
}

func (a *app) printFirst(ctx context.Context, s *search) error {
	hit, stats, err := s.firstHit(ctx)
	if err != nil {
		return err
	}
	if a.WantsJSON() {
		out := struct {
			Version    int64   `json:"version"`
			First      *string `json:"first"`
			Where      *int    `json:"where,omitempty"`
			Considered int64   `json:"considered"`
			Zone       string  `json:"assumedZone,omitempty"`
		}{Version: s.table.snapshot.Version, Considered: stats.Considered, Zone: s.table.assumed}
		if hit != nil {
			out.First, out.Where = &hit.Path, &hit.Read
		}
		return base.PrintJSON(a.Stdout, out)
	}
	if hit == nil {
		_, err = fmt.Fprintf(a.Stdout, "none of the %d files can contain a matching row\n", stats.Considered)
	} else {
		_, err = fmt.Fprintf(a.Stdout, "%s\n", base.OnOneLine(hit.Path))
	}
	return err
}

func (a *app) printCount(ctx context.Context, s *search) error {
	stats, err := s.count(ctx)
	if err != nil {
		return err
	}
	if a.WantsJSON() {
		return base.PrintJSON(a.Stdout, struct {
			Version int64  `json:"version"`
			Total   int64  `json:"total"`
			Count   int64  `json:"count"`
			Zone    string `json:"assumedZone,omitempty"`
		}{s.table.snapshot.Version, stats.Considered, kept(stats), s.table.assumed})
	}
	_, err = fmt.Fprintf(a.Stdout, "%d of %d files may match\n", kept(stats), stats.Considered)
	return err
}

// skippedJSON and unusableJSON are parts of the documented answer.
type skippedJSON struct {
	Partition int64 `json:"partition"`
	Stats     int64 `json:"stats"`
}

type unusableJSON struct {
	Where    int    `json:"where"`
	Conjunct string `json:"conjunct"`
	Reason   string `json:"reason"`
}

// unusable returns the parts of a program's reads that can't skip files.
func unusable(p *vectorized.Program) []unusableJSON {
	list := []unusableJSON{}
	for _, u := range p.Unusable() {
		list = append(list, unusableJSON{u.Read, u.Conjunct, u.Reason})
	}
	return list
}

func (a *app) printFilesJSON(ctx context.Context, s *search) error {
	paths := &sortedPaths{verdicts: s.verdict}
	defer paths.close()
	scan := s.alone()
	if err := paths.collect(ctx, s.table.snapshot, scan); err != nil {
		return err
	}
	found := scan.outcomes[0]
	if found.err != nil {
		return found.err
	}
	return base.Buffered(a.Stdout, func(w *bufio.Writer) error {
		return base.PrintObject(w, func(j *base.JSONWriter) {
			j.Member("version", s.table.snapshot.Version)
			j.Member("total", found.counts.Considered)
			paths.writeCandidates(ctx, j, 0)
			j.Member("skipped", skippedJSON{found.counts.SkippedByPartition, found.counts.SkippedByStats})
			j.Member("unusable", unusable(s.program))
			paths.writeVerdicts(ctx, j, 0, found.counts.Considered)
			if s.table.assumed != "" {
				j.Member("assumedZone", s.table.assumed)
			}
			if len(s.table.assumptions) > 0 {
				j.Member("assumptions", s.table.assumptions)
			}
		})
	})
}

func (a *app) printFilesText(ctx context.Context, s *search) error {
	return base.Buffered(a.Stdout, func(w *bufio.Writer) error {
		scan := s.alone()
		why := newReasons(s)
		scan.visit = func(_ int, b pathsBatch, r vectorized.Result) error { return s.printFiles(w, b, r, why) }
		if err := scan.run(ctx, s.table.snapshot); err != nil {
			return err
		}
		if err := scan.outcomes[0].err; err != nil {
			return err
		}
		stats := scan.outcomes[0].counts
		fmt.Fprintf(w, "kept %d of %d files (skipped %d by partition, %d by statistics)\n", kept(stats),
			stats.Considered, stats.SkippedByPartition, stats.SkippedByStats)
		for _, u := range s.program.Unusable() {
			fmt.Fprintln(w, base.OnOneLine(fmt.Sprintf("not usable: %s: %s", u.Conjunct, u.Reason)))
		}
		base.NoteZone(w, s.table.assumed)
		base.NoteAssumptions(w, s.table.assumptions)
		return nil
	})
}

// printFiles prints a line for each file of a batch that may match.
func (s *search) printFiles(w *bufio.Writer, b pathsBatch, r vectorized.Result, why *reasons) error {
	if !bitset.Any(r.May) {
		return nil
	}
	if err := why.begin(b.facts); err != nil {
		return err
	}
	return eachBit(r.May, func(row int) error {
		w.WriteString(base.OnOneLine(b.paths[row]))
		if s.verdict {
			w.WriteString("  ")
			w.WriteString(r.Verdict(row).String())
		}
		if err := why.print(w, row); err != nil {
			return err
		}
		return w.WriteByte('\n')
	})
}
