package diagnose

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"strings"

	pretty "github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/clustering"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// statsFlags are the flags of deltaskip stats.
type statsFlags struct {
	columns []string
	wheres  wheres
	at      base.Moment
	draw    drawFlags
	verify  bool
	sample  int64

	recompute bool
	writing   base.Writing
}

func (a *app) statsCommand() *cobra.Command {
	var f statsFlags
	cmd := &cobra.Command{
		Use:   "stats TABLE",
		Short: "Show how well the statistics of each column separate the files",
		Long: `stats shows for each column:

  bounds in   share of files with bounds; the reason why other files have none is below the table
  points      files that contain a single value
  width       median range of a file, as a share of all values
  depth, max  how many files a lookup of one value keeps, on average and at most

The fewer files a lookup keeps, the fewer transactions conflict.

With --where, stats also shows how many files that predicate keeps.

With --verify, stats instead reads the rows, and lists the statistics in the log that they
contradict. It changes nothing. The exit code is 3 if a statistic is false, or else 1 if a file
can't be read.

With --recompute, stats reads the rows, and commits new statistics for the files whose statistics
are false or missing. It changes no row, and writes no data file. With --where, it only reads the
partitions that match any of the predicates. It asks first; scripts add --yes. --dry-run also finds
missing statistics, which --verify ignores. The exit code is 1 if a file can't be read or repaired.

` + besideOtherWriters,
		Example: `  deltaskip stats ./events
  deltaskip stats ./events --column id --column address.city
  deltaskip stats ./events --where "id < 50 AND site = 'a'"
  deltaskip stats ./events --column id --where "id < 50" --html ranges.html --svg ranges.svg
  deltaskip stats ./events --verify --sample 100
  deltaskip stats ./events --recompute --where "day >= DATE '2026-01-01'" --dry-run`,
		Args: base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch err := f.check(cmd.Flags()); {
			case err != nil:
				return err
			case f.verify:
				a.WithoutCache()
				return a.verifyStats(cmd.Context(), args[0], f)
			case f.recompute:
				a.WithoutCache()
				return a.recomputeStats(cmd.Context(), args[0], f)
			}
			return a.stats(cmd.Context(), args[0], f)
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&f.columns, "column", nil, "show only this `COLUMN`; repeat the flag for each column")
	f.wheres.addTo(flags,
		"also show how many files this predicate in Spark `SQL` keeps, or with --recompute choose partitions; "+
			"repeat the flag for each predicate")
	f.draw.addTo(flags, "the files' ranges, coloured by what --where keeps")
	flags.BoolVar(&f.verify, "verify", false, "compare the statistics with the rows of the files")
	flags.Int64Var(&f.sample, "sample", 0, "with --verify, check only `N` files, chosen at random")
	flags.BoolVar(&f.recompute, "recompute", false, "repair false statistics, and fill in missing ones")
	f.writing.AddTo(flags)
	f.at.AddTo(flags)
	return cmd
}

// check rejects the flags that would have no effect.
func (f *statsFlags) check(flags *pflag.FlagSet) error {
	switch {
	case flags.Changed("sample") && !f.verify:
		return base.Usagef("--sample needs --verify")
	case flags.Changed("sample") && f.sample < 1:
		return base.Usagef("--sample %d: give at least 1 file", f.sample)
	case f.writing != base.Writing{} && !f.recompute:
		return base.Usagef("--dry-run and --yes need --recompute")
	case f.verify:
		return excludes(flags, "verify", "recompute", "where", "where-json", "where-substrait", "html", "svg")
	case f.recompute:
		return excludes(flags, "recompute", "column", "version", "timestamp", "html", "svg")
	}
	return nil
}

// excludes returns an error if one of some other flags is given.
func excludes(flags *pflag.FlagSet, name string, others ...string) error {
	for _, other := range others {
		if flags.Changed(other) {
			return base.Usagef("--%s can't be combined with --%s", name, other)
		}
	}
	return nil
}

// columnJSON, keptJSON and statsJSON are the documented form of the answer.
type columnJSON struct {
	Column    string   `json:"column"`
	Type      string   `json:"type"`
	Partition bool     `json:"partition"`
	Bounded   int64    `json:"bounded"` // files with bounds
	AllNull   int64    `json:"allNull"` // files in which every row is NULL
	NoNull    int64    `json:"noNull"`  // files without a NULL
	Points    int64    `json:"points"`  // files with one value only
	Low       *string  `json:"low"`
	High      *string  `json:"high"`
	Width     *float64 `json:"width"` // median, as a share of low to high; null if the type has no distances
	Depth     float64  `json:"depth"` // files that a lookup of one value keeps, on average
	MaxDepth  int64    `json:"maxDepth"`
	Reason    string   `json:"reason,omitempty"` // why some files have no bounds
}

type keptJSON struct {
	Where    string         `json:"where"`
	Kept     int64          `json:"kept"`
	Share    float64        `json:"share"` // of the files; 0 of none
	Skipped  skippedJSON    `json:"skipped"`
	Unusable []unusableJSON `json:"unusable"`
	Columns  []string       `json:"columns"`
}

type StatsJSON struct {
	Version int64        `json:"version"`
	Files   int64        `json:"files"`
	Columns []columnJSON `json:"columns"`
	Where   []keptJSON   `json:"where"`

	lacksBounds bool // some file lacks bounds that its writer should have collected
}

func (a *app) stats(ctx context.Context, dir string, f statsFlags) error {
	t, err := a.openTable(ctx, dir, f.at)
	if err != nil {
		return err
	}
	defer t.Close()
	steps := &base.Steps{App: a.App}
	defer steps.End()
	o := clustering.Options{Stats: colstats.Options{Zone: t.writers}, Pass: steps.Pass, Progress: steps.Add}
	for _, name := range f.columns {
		c, err := t.column(name)
		if err != nil {
			return err
		}
		o.Columns = append(o.Columns, c)
	}
	out := StatsJSON{Columns: []columnJSON{}}
	list, err := f.wheres.bind(ctx, t)
	if err != nil {
		return err
	}
	if out.Where, err = keptBy(ctx, t, list, steps); err != nil {
		return err
	}
	report, err := clustering.Measure(ctx, t.snapshot, o)
	if err != nil {
		return err
	}
	if f.draw.asked() {
		if err := chartRanges(ctx, f.draw, t, report.Columns, list, steps); err != nil {
			return err
		}
	}
	steps.End()
	out.Version, out.Files = report.Version, report.Files
	for _, c := range report.Columns {
		out.Columns = append(out.Columns, newColumnJSON(c))
	}
	if out.lacksBounds, err = t.lacksBounds(report.Columns); err != nil {
		return err
	}
	return a.Print(out, out.print)
}

// lacksBounds reports whether some file lacks usable bounds of a column that the table's properties ask for. A
// column with a NaN rightly has none.
func (t *table) lacksBounds(measured []clustering.Column) (bool, error) {
	table, err := t.snapshot.Table()
	if err != nil {
		return false, err
	}
	asked := declared.StatisticsColumns(table, nil)
	return slices.ContainsFunc(measured, func(c clustering.Column) bool {
		usable, _ := c.Column.BoundsUsable()
		return usable && c.Unbounded() > 0 && !clustering.LooksLikeNaN(c) && slices.Contains(asked, c.Column)
	}), nil
}

// column finds a column by its name as SQL spells it, such as address.city or `a.b`.
func (t *table) column(name string) (*schema.Column, error) {
	e, err := predicate.Parse(name, predicate.ParseOptions{})
	if err != nil {
		return nil, err
	}
	c, ok := e.(*predicate.Column)
	if !ok {
		return nil, base.Usagef("--column %q is an expression: give a column's name", name)
	}
	table, err := t.snapshot.Table()
	if err != nil {
		return nil, err
	}
	return table.Lookup(c.Name...)
}

// keptBy counts the files that each predicate keeps, in one scan.
func keptBy(ctx context.Context, t *table, list []where, steps *base.Steps) ([]keptJSON, error) {
	scan := &sharedScan{options: deltalog.BatchOptions{Stats: colstats.Options{Zone: t.writers}}, steps: steps}
	for _, read := range list {
		s, err := newSearch(t, predicates([]where{read}), filesFlags{})
		if err != nil {
			return nil, err
		}
		scan.searches = append(scan.searches, s)
	}
	steps.Pass(t.files())
	if err := scan.run(ctx, t.snapshot); err != nil {
		return nil, err
	}
	out := []keptJSON{}
	for i, found := range scan.outcomes {
		if found.err != nil {
			return nil, found.err
		}
		out = append(out, newKeptJSON(i, list[i], scan.searches[i], found.counts))
	}
	return out, nil
}

func newKeptJSON(i int, read where, s *search, stats vectorized.Stats) keptJSON {
	out := keptJSON{
		Where: read.text, Kept: kept(stats), Skipped: skippedJSON{stats.SkippedByPartition, stats.SkippedByStats},
		Unusable: []unusableJSON{}, Columns: []string{},
	}
	if stats.Considered > 0 {
		out.Share = float64(out.Kept) / float64(stats.Considered)
	}
	for _, u := range s.program.Unusable() {
		out.Unusable = append(out.Unusable, unusableJSON{i, u.Conjunct, u.Reason})
	}
	for _, c := range read.Columns() {
		out.Columns = append(out.Columns, c.String())
	}
	return out
}

func newColumnJSON(c clustering.Column) columnJSON {
	out := columnJSON{
		Column: c.Column.String(), Type: c.Column.Type.String(), Partition: c.Column.Partition,
		Bounded: c.Bounded, AllNull: c.AllNull, NoNull: c.NoNull, Points: c.Points,
		Depth: c.Depth, MaxDepth: c.MaxDepth, Reason: c.Reason,
	}
	if c.Bounded > 0 {
		out.Low, out.High = bound(c.Low), bound(c.High)
	}
	if c.Width >= 0 {
		out.Width = &c.Width
	}
	return out
}

// bound returns the text of a bound, or nil for an unknown maximum.
func bound(v predicate.Value) *string {
	s := v.String()
	if v.Type.Kind == schema.String {
		s = v.S
		if s == colstats.MaxString {
			return nil
		}
	}
	return &s
}

// percent formats a share. It only returns 0 % or 100 % for exact values.
func percent(share float64) string {
	p := share * 100
	switch {
	case p > 0 && p < 0.1:
		return "<0.1 %"
	case p < 10 && p > 0:
		return fmt.Sprintf("%.1f %%", p)
	case p > 99 && p < 100:
		return ">99 %"
	}
	return fmt.Sprintf("%.0f %%", p)
}

func (s *StatsJSON) print(w *bufio.Writer) {
	fmt.Fprintf(w, "version %d, %s\n", s.Version, base.Count(s.Files, "file"))
	t := base.NewTable()
	t.AppendHeader(pretty.Row{"column", "type", "bounds in", "points", "width", "depth", "max", "from", "to"})
	for _, c := range s.Columns {
		row := pretty.Row{
			base.OnOneLine(c.Column), c.Type, "-", c.Points, "-", fmt.Sprintf("%.1f", c.Depth), c.MaxDepth, "-", "-",
		}
		if s.Files > 0 {
			row[2] = percent(float64(c.Bounded+c.AllNull) / float64(s.Files))
		}
		if c.Width != nil {
			row[4] = percent(*c.Width)
		}
		if c.Low != nil {
			row[7] = base.OnOneLine(*c.Low)
		}
		if c.High != nil {
			row[8] = base.OnOneLine(*c.High)
		}
		t.AppendRow(row)
	}
	right := func(name string) pretty.ColumnConfig {
		return pretty.ColumnConfig{Name: name, Align: text.AlignRight}
	}
	narrow := func(name string, width int) pretty.ColumnConfig {
		return pretty.ColumnConfig{
			Name: name, WidthMax: width, WidthMaxEnforcer: func(s string, n int) string { return text.Snip(s, n, "…") },
		}
	}
	t.SetColumnConfigs([]pretty.ColumnConfig{
		narrow("column", 22), narrow("type", 13), narrow("from", 12), narrow("to", 12), right("bounds in"),
		right("width"), right("depth"),
	})
	fmt.Fprintf(w, "%s\n\n", t.Render())
	base.Wrap(w, 0, 0,
		"width: median range of a file, as a share of all values. depth: how many files a lookup of one value keeps, "+
			"on average.")
	s.printReasons(w)
	if s.lacksBounds {
		fmt.Fprintln(w, "To fill in missing statistics, run deltaskip stats TABLE --recompute.")
	}
	if s.Files == 0 {
		fmt.Fprintln(w, "The table has no files.")
		return
	}
	for _, k := range s.Where {
		s.printKept(w, k)
	}
}

// printReasons prints each reason for missing bounds once, with all its columns.
func (s *StatsJSON) printReasons(w *bufio.Writer) {
	type why struct {
		files  int64
		reason string
	}
	var order []why
	columns := map[why][]string{}
	for _, c := range s.Columns {
		if c.Reason == "" {
			continue
		}
		y := why{s.Files - c.Bounded - c.AllNull, c.Reason}
		if columns[y] == nil {
			order = append(order, y)
		}
		columns[y] = append(columns[y], c.Column)
	}
	for _, y := range order {
		base.Wrap(w, 0, 2, fmt.Sprintf("%s: %s: %s", strings.Join(columns[y], ", "),
			base.Count(y.files, "file has no bounds", "files have no bounds"), y.reason))
	}
}

func (s *StatsJSON) printKept(w *bufio.Writer, k keptJSON) {
	fmt.Fprintln(w)
	base.Wrap(w, 0, 2,
		fmt.Sprintf(
			"%s keeps %d of %s (%s). If other writers add similar files, the same share of them conflicts with a "+
				"transaction that reads this predicate.",
			k.Where, k.Kept, base.Count(s.Files, "file"), percent(k.Share)))
	for _, u := range k.Unusable {
		base.Wrap(w, 2, 2, fmt.Sprintf("not usable: %s: %s", u.Conjunct, u.Reason))
	}
	for _, name := range k.Columns {
		for _, c := range s.Columns {
			if c.Column == name && c.scattered(s.Files) {
				base.Wrap(w, 2, 2, c.advice(s.Files))
			}
		}
	}
}
