package diagnose

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"math/bits"
	"slices"

	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

// disjointFlags are the flags of deltaskip disjoint.
type disjointFlags struct {
	wheres  wheres
	queries string
	at      base.Moment
}

func (a *app) disjointCommand() *cobra.Command {
	var f disjointFlags
	cmd := &cobra.Command{
		Use:   "disjoint TABLE {--where SQL --where SQL … | --queries FILE}",
		Short: "Show which of several predicates may touch the same file",
		Long: `disjoint compares predicates pair by pair: may any file of the table contain rows of both? If
not, two jobs that change the rows of these predicates rewrite different files, and don't
conflict on the existing files. Run it before you start jobs in parallel, with one predicate per
job.

It also says what separates the predicates. If only statistics do, as on a clustered table, jobs
of deltaskip and delta-rs can commit, but Delta on Spark aborts all but the first: it only compares
partitions.

Jobs can still conflict on the rows that they add. For these, see deltaskip check.`,
		Example: `  deltaskip disjoint ./events --where "id < 1000" --where "id BETWEEN 1000 AND 1999"
  deltaskip disjoint ./events --queries jobs.jsonl --format json
  jq -c '{id: .day, predicate: .condition}' jobs.json | deltaskip disjoint ./events --queries -`,
		Args: base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case f.queries == "" && f.wheres.count() < 2:
				return base.Usagef("give at least two --where SQL, or --queries FILE")
			case f.queries != "" && f.wheres.count() > 0:
				return base.Usagef("give --where or --queries, not both")
			}
			return a.disjoint(cmd.Context(), args[0], f)
		},
	}
	flags := cmd.Flags()
	f.wheres.addTo(flags, "predicate of one job in Spark `SQL`; repeat the flag for each job")
	flags.StringVar(&f.queries, "queries", "",
		"read the predicates from `FILE`"+`, one per line, as JSON {"id","predicate"}; - is standard input`)
	f.at.AddTo(flags)
	return cmd
}

// A contender is one of the predicates that are compared.
type contender struct {
	ID        any            `json:"id,omitempty"` // of the queries file
	Predicate string         `json:"predicate"`
	Files     int64          `json:"files"` // that may hold a row of it
	Unusable  []unusableJSON `json:"unusable,omitempty"`
}

// A meeting is a pair of predicates that may both have rows in some files.
type meeting struct {
	A     int    `json:"a"` // which predicate, counted from 0
	B     int    `json:"b"`
	Files int64  `json:"files"`
	First string `json:"first"` // of the files in log order
}

type DisjointJSON struct {
	Version  int64 `json:"version"`
	Total    int64 `json:"total"`
	Disjoint bool  `json:"disjoint"` // pairwise
	// By is what separates disjoint predicates: "partitions", which every engine compares, or "statistics".
	By         string      `json:"by,omitempty"`
	Predicates []contender `json:"predicates"`
	Meetings   []meeting   `json:"meetings"`
	// AssumedZone is the time zone of local times in predicates, if they depend on it and --zone is not set.
	AssumedZone string `json:"assumedZone,omitempty"`
	// Assumptions say how predicates with several meanings were read.
	Assumptions []string `json:"assumptions,omitempty"`
}

func (a *app) disjoint(ctx context.Context, dir string, f disjointFlags) error {
	t, err := a.openTable(ctx, dir, f.at)
	if err != nil {
		return err
	}
	defer t.Close()
	t.ofJobs = true
	contenders, reads, err := f.contenders(ctx, t)
	if err != nil {
		return err
	}
	out := DisjointJSON{Version: t.snapshot.Version, Predicates: contenders, AssumedZone: t.assumed}
	out.Assumptions = t.assumptions
	if err := out.compare(ctx, t, reads); err != nil {
		return err
	}
	return a.Print(out, func(w *bufio.Writer) {
		out.print(w)
		base.NoteZone(w, t.assumed)
		base.NoteAssumptions(w, t.assumptions)
	})
}

// contenders returns the predicates to compare.
func (f disjointFlags) contenders(
	ctx context.Context, t *table,
) (list []contender, reads []*predicate.Predicate, err error) {
	wheres, err := f.wheres.bind(ctx, t)
	if err != nil {
		return nil, nil, err
	}
	for _, w := range wheres {
		list = append(list, contender{Predicate: w.text})
		reads = append(reads, w.Predicate)
	}
	if f.queries == "" {
		return list, reads, nil
	}
	for q, err := range readQueries(ctx, f.queries) {
		if err != nil {
			return nil, nil, err
		}
		c := contender{ID: q.ID, Predicate: q.Predicate}
		read, err := t.bind(q.Predicate)
		if err != nil {
			return nil, nil, fmt.Errorf("predicate %s: %w", c.name(len(list)), err)
		}
		list = append(list, c)
		reads = append(reads, read)
	}
	if len(list) < 2 {
		return nil, nil, fmt.Errorf("%s: %s: give at least two", f.queries, base.Count(len(list), "predicate"))
	}
	return list, reads, nil
}

// name returns the id of a predicate or, without one, its position.
func (c contender) name(i int) string {
	if c.ID == nil {
		return fmt.Sprint(i)
	}
	return fmt.Sprint(c.ID)
}

// compare finds the meetings in one pass over the table's files.
func (d *DisjointJSON) compare(ctx context.Context, t *table, reads []*predicate.Predicate) error {
	program, err := vectorized.Compile(reads, vectorized.Options{})
	if err != nil {
		return err
	}
	for _, u := range program.Unusable() {
		c := &d.Predicates[u.Read]
		c.Unusable = append(c.Unusable, unusableJSON{u.Read, u.Conjunct, u.Reason})
	}
	err = t.snapshot.WithFallback(ctx, func(s *deltalog.Snapshot) error { // the paths are read on demand
		return d.findMeetings(ctx, s, program, colstats.Options{Zone: t.writers})
	})
	if err != nil {
		return err
	}
	slices.SortFunc(d.Meetings, func(x, y meeting) int { return cmp.Or(cmp.Compare(x.A, y.A), cmp.Compare(x.B, y.B)) })
	d.Disjoint = len(d.Meetings) == 0
	if !d.Disjoint {
		return nil
	}
	d.By = "statistics"
	apart, err := apartByPartition(ctx, t, program.PartitionOnly(), len(reads))
	if apart {
		d.By = "partitions"
	}
	return err
}

// findMeetings counts the files of the table, of each predicate, and of each pair. It forgets earlier counts.
func (d *DisjointJSON) findMeetings(
	ctx context.Context, s *deltalog.Snapshot, program *vectorized.Program, stats colstats.Options,
) error {
	census := program.Census()
	o := deltalog.BatchOptions{Stats: stats, Prune: program.Prune()}
	o.Left = &checkpoint.Left{Layout: census.Layout(), Take: census.Count}
	var evaluated int64
	files := make([]int64, len(d.Predicates))
	met := meetings{}
	survivors := make([][]uint64, len(d.Predicates))
	var scratch vectorized.Scratch
	for b, err := range s.Batches(ctx, program.Layout(), o) {
		if err != nil {
			return err
		}
		if err := program.EvalEach(survivors, b, &scratch); err != nil {
			return err
		}
		evaluated += int64(b.Len())
		for i, in := range survivors {
			files[i] += int64(bitset.Count(in))
		}
		if err := met.add(ctx, b, survivors); err != nil {
			return err
		}
	}
	d.Total = evaluated + census.Stats().Considered
	for i, n := range files {
		d.Predicates[i].Files = n
	}
	d.Meetings = []meeting{}
	for _, m := range met {
		d.Meetings = append(d.Meetings, *m)
	}
	return nil
}

// apartByPartition reports whether no two reads may match files of the same partition.
func apartByPartition(ctx context.Context, t *table, program *vectorized.Program, reads int) (bool, error) {
	if len(t.snapshot.Metadata.PartitionColumns) == 0 {
		return false, nil
	}
	survivors := make([][]uint64, reads)
	var scratch vectorized.Scratch
	for b, err := range t.snapshot.Batches(ctx, program.Layout(),
		deltalog.BatchOptions{Stats: colstats.Options{Zone: t.writers}}) {
		if err != nil {
			return false, err
		}
		if err := program.EvalEach(survivors, b, &scratch); err != nil {
			return false, err
		}
		if bitset.Any(contested(survivors)) {
			return false, nil
		}
	}
	return true, nil
}

// contested returns the files that are in at least two of some bitmaps.
func contested(survivors [][]uint64) []uint64 {
	once := make([]uint64, len(survivors[0]))
	twice := make([]uint64, len(once))
	for _, in := range survivors {
		for w, files := range in {
			twice[w] |= once[w] & files
			once[w] |= files
		}
	}
	return twice
}

// meetings are by the numbers of their predicates.
type meetings map[[2]int]*meeting

// add counts the meetings in a batch. For each 64 files, it only pairs the predicates that share one of them with
// another predicate. So disjoint predicates cost nothing, however many they are.
func (met meetings) add(ctx context.Context, b *colstats.Batch, survivors [][]uint64) error {
	var rivals []int
	for w, shared := range contested(survivors) {
		if shared == 0 {
			continue
		}
		rivals = rivals[:0]
		for i, in := range survivors {
			if in[w]&shared == 0 {
				continue
			}
			if err := ctx.Err(); err != nil { // the pairs of one batch can take minutes
				return err
			}
			for _, j := range rivals {
				if err := met.count([2]int{j, i}, b, w, survivors[j][w]&in[w]); err != nil {
					return err
				}
			}
			rivals = append(rivals, i)
		}
	}
	return nil
}

// count counts the files that a pair shares in word w of a batch.
func (met meetings) count(pair [2]int, b *colstats.Batch, w int, files uint64) error {
	if files == 0 {
		return nil
	}
	m := met[pair]
	if m == nil {
		path, err := b.Path(w*64 + bits.TrailingZeros64(files))
		if err != nil {
			return err
		}
		m = &meeting{A: pair[0], B: pair[1], First: path}
		met[pair] = m
	}
	m.Files += int64(bits.OnesCount64(files))
	return nil
}

// maxListed limits lists in the text output. JSON output is complete.
const maxListed = 50

func (d *DisjointJSON) print(w *bufio.Writer) {
	n := len(d.Predicates)
	switch {
	case d.By == "partitions":
		base.Wrap(w, 0, 0,
			fmt.Sprintf("These %d predicates are pairwise disjoint by partitions: no partition of version %d can "+
				"contain rows of two of them. "+
				"Their jobs don't conflict on any engine.", n, d.Version))
	case d.Disjoint:
		base.Wrap(w, 0, 0,
			fmt.Sprintf("These %d predicates are pairwise disjoint by statistics: no file of version %d can contain "+
				"rows of two of them. "+
				"deltaskip and delta-rs let their jobs commit. Delta on Spark does not: it only compares "+
				"partitions, so "+
				"jobs that add files conflict.", n, d.Version))
	default:
		base.Wrap(w, 0, 0, fmt.Sprintf("%d of %s in version %d: their jobs may rewrite the same file.",
			len(d.Meetings), base.Count(n*(n-1)/2, "pair of predicates overlaps", "pairs of predicates overlap"),
			d.Version))
	}
	for i, m := range d.Meetings {
		if i == maxListed {
			fmt.Fprintf(w, "  and %s more; --format json lists them\n", base.Count(len(d.Meetings)-i, "pair"))
			break
		}
		base.Wrap(w, 2, 2, fmt.Sprintf("%s and %s in %s; the first is %s",
			d.Predicates[m.A].name(m.A), d.Predicates[m.B].name(m.B), base.Count(m.Files, "file"), m.First))
	}
	fmt.Fprintf(w, "Of %s\n", base.Count(d.Total, "file"))
	for i, c := range d.Predicates {
		if i == maxListed {
			fmt.Fprintf(w, "  and %s more\n", base.Count(n-i, "predicate"))
			break
		}
		base.Wrap(w, 2, 2, fmt.Sprintf("%s keeps %d: %s", c.name(i), c.Files, c.Predicate))
		for _, u := range c.Unusable {
			base.Wrap(w, 4, 2, fmt.Sprintf("not usable: %s: %s", u.Conjunct, u.Reason))
		}
	}
}
