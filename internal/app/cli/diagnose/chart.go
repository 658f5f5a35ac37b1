package diagnose

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/chart"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/clustering"
	"github.com/deltaskip/deltaskip/internal/app/history"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// The limits of a chart.
const (
	MaxCharted        = 10_000 // files
	MaxBars           = 50_000 // files × columns; about 5 MB of HTML
	maxChartedColumns = 20     // unless --column names more
	maxDistinct       = 100    // files whose bars don't overlap
)

// drawFlags say where pictures go: the flags --html and --svg.
type drawFlags struct{ html, svg string }

// addTo adds the flags; what describes the chart.
func (d *drawFlags) addTo(flags *pflag.FlagSet, what string) {
	flags.StringVar(&d.html, "html", "", "also write "+what+" to `FILE`, as an HTML chart that works offline")
	flags.StringVar(&d.svg, "svg", "", "like --html, but write an SVG image to `FILE`")
}

func (d *drawFlags) asked() bool { return d.html != "" || d.svg != "" }

// draw writes what is asked for.
func draw[T any](ctx context.Context, d drawFlags, data T, html, svg func(io.Writer, T) error) error {
	for _, out := range []struct {
		name  string
		write func(io.Writer, T) error
	}{{d.html, html}, {d.svg, svg}} {
		if out.name == "" {
			continue
		}
		f, err := base.CreateOutput(ctx, out.name)
		if err != nil {
			return err
		}
		if err := base.Buffered(f, func(w *bufio.Writer) error { return out.write(w, data) }); err != nil {
			f.Discard()
			return fmt.Errorf("%s: %w", out.name, err)
		}
		if err := f.Keep(); err != nil {
			return err
		}
	}
	return nil
}

// A chartedFile is one file with its ranges, by column.
type chartedFile struct {
	path    string
	verdict string
	ranges  []chartedRange
}

type chartedRange struct {
	low, high predicate.Value
	bounded   bool
	allNull   bool
	text      string
}

// chartRanges draws the ranges of a table's files: of the columns that were measured, those of the predicates first.
// Predicates are alternatives; without any, files have no verdict.
func chartRanges(
	ctx context.Context, d drawFlags, t *table, measured []clustering.Column, wheres []where, steps *base.Steps,
) error {
	c := &charting{table: t, steps: steps}
	asked := 0
	c.measured, asked = chartedColumns(measured, wheres)
	for _, m := range c.measured {
		c.columns = append(c.columns, m.Column)
	}
	texts := make([]string, len(wheres))
	for i, w := range wheres {
		texts[i] = w.text
	}
	var err error
	if len(wheres) > 0 {
		if c.search, err = newSearch(t, predicates(wheres), filesFlags{verdict: true}); err != nil {
			return err
		}
	}
	if c.total, err = c.count(ctx); err != nil {
		return err
	}
	most := max(1, min(MaxCharted, MaxBars/max(1, len(c.columns))))
	c.every = max(1, (c.total+most-1)/most)
	err = t.snapshot.WithFallback(ctx, func(s *deltalog.Snapshot) error { return c.read(ctx, s, c.every) })
	if err != nil {
		return err
	}
	page := chart.Ranges{
		Title: fmt.Sprintf("Ranges of the files of %s, version %d", t.dir, t.snapshot.Version),
		Note:  fmt.Sprintf("%s. Each bar is the range of one file.", base.Count(c.total, "file")),
		Files: c.total,
		Every: c.every,
		Where: strings.Join(texts, " OR "),
	}
	if c.every > 1 {
		page.Note += fmt.Sprintf(" The chart shows one file in %d, in log order.", c.every)
	}
	if len(wheres) > 0 {
		page.Conclusion = fmt.Sprintf("%s keeps %d of %s (%s)",
			clipped(page.Where), c.kept, base.Count(c.total, "file"), percent(float64(c.kept)/float64(max(1, c.total))))
		page.Note += " Red: every row matches. Orange: some rows may match. Grey: no row matches."
		if len(c.files) > maxDistinct {
			page.Note += " Where bars overlap, matching files hide the others."
		}
		page.Verdicts = []string{}
	}
	for _, f := range c.files {
		page.Paths = append(page.Paths, f.path)
		if len(wheres) > 0 {
			page.Verdicts = append(page.Verdicts, f.verdict)
		}
	}
	for i := range c.columns {
		if drawn, bounded := c.column(i); bounded || i < asked && c.total > 0 {
			page.Columns = append(page.Columns, drawn)
		}
	}
	return draw(ctx, d, page, chart.WriteRanges, chart.WriteRangesSVG)
}

// chartedColumns returns the columns to draw. The first ones, as many as asked, are those of the predicates.
func chartedColumns(measured []clustering.Column, wheres []where) (list []clustering.Column, asked int) {
	var others []clustering.Column
	for _, m := range measured {
		if slices.ContainsFunc(wheres, func(w where) bool {
			return slices.ContainsFunc(w.Columns(), func(c *schema.Column) bool {
				return c.String() == m.Column.String()
			})
		}) {
			list = append(list, m)
		} else {
			others = append(others, m)
		}
	}
	asked = len(list)
	return append(list, others[:min(len(others), max(0, maxChartedColumns-asked))]...), asked
}

type charting struct {
	table    *table
	measured []clustering.Column
	columns  []*schema.Column // of measured
	search   *search          // nil without a predicate
	files    []chartedFile    // one in every
	every    int
	total    int // files of the table
	kept     int // files of the table that the search keeps

	steps *base.Steps
}

func (c *charting) count(ctx context.Context) (n int, err error) {
	table, err := c.table.snapshot.Table()
	if err != nil {
		return 0, err
	}
	c.steps.Pass(-1)
	for b, err := range c.table.snapshot.Batches(ctx, &colstats.Layout{Table: table}, deltalog.BatchOptions{}) {
		if err != nil {
			return 0, err
		}
		n += b.Len()
		c.steps.Add(b.Len())
	}
	return n, nil
}

// read notes every n-th file, with its ranges and verdict.
func (c *charting) read(ctx context.Context, s *deltalog.Snapshot, every int) error {
	c.files = nil
	c.kept = 0
	table, err := s.Table()
	if err != nil {
		return err
	}
	layout := &colstats.Layout{Table: table}
	for _, column := range c.columns {
		layout.Demands = append(layout.Demands, colstats.Demand{Column: column, Bounds: true, Nulls: true})
	}
	at := 0
	c.steps.Pass(int64(c.total))
	for b, err := range s.Batches(ctx, layout, deltalog.BatchOptions{Stats: colstats.Options{Zone: c.table.writers}}) {
		if err != nil {
			return err
		}
		c.steps.Add(b.Len())
		for row := range b.Len() {
			at++
			if (at-1)%every != 0 {
				continue
			}
			path, err := b.Path(row)
			if err != nil {
				return err
			}
			f := chartedFile{path: path}
			for i, column := range c.columns {
				f.ranges = append(f.ranges, rangeAt(b.Facts(i), column, row))
			}
			c.files = append(c.files, f)
		}
	}
	if c.search == nil {
		return nil
	}
	verdicts, err := c.verdicts(ctx, s, every)
	for i := range c.files {
		if err == nil {
			c.files[i].verdict = verdicts[i]
		}
	}
	return err
}

// verdicts are those of the same files, in the same order.
func (c *charting) verdicts(ctx context.Context, s *deltalog.Snapshot, every int) (list []string, err error) {
	var scratch vectorized.Scratch
	var dst []vectorized.Verdict
	at := 0
	// All files, unlike the search's own: what footers rule out has a place, too.
	all := s.Batches(ctx, c.search.program.Layout(), deltalog.BatchOptions{Stats: c.search.stats})
	c.steps.Pass(int64(c.total))
	for b, err := range all {
		if err != nil {
			return nil, err
		}
		c.steps.Add(b.Len())
		dst = slices.Grow(dst[:0], b.Len())[:b.Len()]
		if err := c.search.program.Verdicts(dst, b, &scratch); err != nil {
			return nil, err
		}
		for _, v := range dst {
			if v != vectorized.None {
				c.kept++
			}
			if at%every == 0 {
				list = append(list, v.String())
			}
			at++
		}
	}
	if len(list) != len(c.files) {
		return nil, fmt.Errorf("%d verdicts on %d files", len(list), len(c.files))
	}
	return list, nil
}

func rangeAt(f *colstats.Facts, column *schema.Column, row int) (r chartedRange) {
	known := vectorized.Range{
		Column: column, NoNull: colstats.IsSet(f.NoNull, row), AllNull: colstats.IsSet(f.AllNull, row),
	}
	if colstats.IsSet(f.Bounded, row) && f.Lower != nil && !known.AllNull {
		r.bounded = true
		r.low = cell.At(f.Lower, column.Type, row)
		r.high = cell.At(f.Upper, column.Type, row)
		r.low.S, r.high.S = strings.Clone(r.low.S), strings.Clone(r.high.S)
		known.Bounded = true
		known.Lower = r.low
		known.Upper = r.high
	}
	r.allNull = known.AllNull
	r.text = known.String()
	if known.NoNull {
		r.text += ", no NULL"
	}
	return r
}

// column draws one column, and reports whether any file has bounds for it.
func (c *charting) column(i int) (drawn chart.Column, bounded bool) {
	measured := c.measured[i]
	column := measured.Column
	drawn.Name, drawn.Axis = column.String(), axisOf(column.Type.Kind)
	if column.Type.Kind == schema.Timestamp {
		drawn.Unit = "UTC"
	}
	if measured.AllNull > 0 {
		drawn.AllNull = base.Count(measured.AllNull, "file") + " with only NULL"
	}
	if measured.Unbounded() > 0 {
		drawn.Unbounded = base.Count(measured.Unbounded(), "file") + " without bounds: any value is possible"
	}
	drawn.Conclusion = c.lookup(i)
	var bounds []predicate.Value
	for _, f := range c.files {
		if r := f.ranges[i]; r.bounded {
			bounds = append(bounds, r.low, r.high)
		}
	}
	if drawn.Axis == "place" {
		slices.SortFunc(bounds, predicate.Value.Compare)
		bounds = slices.CompactFunc(bounds, func(a, b predicate.Value) bool { return a.Compare(b) == 0 })
		for _, v := range bounds {
			drawn.Labels = append(drawn.Labels, label(v))
		}
	}
	place := func(v predicate.Value) *float64 {
		p := position(v, drawn.Axis, bounds)
		return &p
	}
	for n, f := range c.files {
		bar := chart.Bar{File: n, Null: f.ranges[i].allNull, Text: f.ranges[i].text}
		if r := f.ranges[i]; r.bounded {
			bar.Low, bar.High = place(r.low), place(r.high)
		}
		drawn.Bars = append(drawn.Bars, bar)
	}
	slices.SortStableFunc(drawn.Bars, func(a, b chart.Bar) int {
		switch {
		case a.Low == nil || b.Low == nil: // those without bounds last
			return cmp.Or(cmp.Compare(b2i(a.Low == nil), b2i(b.Low == nil)), cmp.Compare(b2i(b.Null), b2i(a.Null)))
		}
		return cmp.Or(cmp.Compare(*a.Low, *b.Low), cmp.Compare(*a.High, *b.High))
	})
	return drawn, len(bounds) > 0
}

// lookup says how many files a lookup of one value keeps, and about how many it would keep if the table were clustered
// by the column. Both are averages over the known values.
func (c *charting) lookup(i int) string {
	m := c.measured[i]
	name := clipped(m.Column.String())
	if m.Bounded == 0 {
		return fmt.Sprintf("%s has no bounds that separate files", name)
	}
	var lows, highs []predicate.Value
	for _, f := range c.files {
		if r := f.ranges[i]; r.bounded {
			lows = append(lows, r.low)
			highs = append(highs, r.high)
		}
	}
	if len(lows) == 0 {
		return "" // only files that the chart leaves out have bounds
	}
	slices.SortFunc(lows, predicate.Value.Compare)
	slices.SortFunc(highs, predicate.Value.Compare)
	kept := float64(m.Unbounded()) + c.perLookup(lows, highs)
	text := fmt.Sprintf("A lookup of one value of %s keeps %s of %s on average",
		name, rounded(kept), base.Count(c.total, "file"))
	if n := m.Unbounded(); n > 0 {
		text += fmt.Sprintf(", including %s without bounds", base.Count(n, "file"))
	}
	best := clusteredLookup(c.total, lows, highs)
	if !m.Column.Partition && kept-float64(m.Unbounded()) >= 2*best {
		text += fmt.Sprintf("; clustered by %s, it would keep about %.0f", name, math.Ceil(best))
	}
	return text
}

// clusteredLookup returns how many files a lookup of one value keeps at most, on average, if the rows are sorted by the
// column. Both lists are sorted.
//
// In n sorted files, each border between two files splits at most one value. All d values together are therefore found
// in at most n+d-1 files. There are at least as many values as distinct lower bounds, and as distinct upper bounds. The
// result is only approximate if writers truncate values differently, or if the rows with a bound were deleted.
func clusteredLookup(files int, lows, highs []predicate.Value) float64 {
	return float64(files-1)/float64(max(len(distinct(lows)), len(distinct(highs)))) + 1
}

// perLookup returns how many files have a range that contains a value, averaged over all values that are a bound. Both
// lists are sorted.
func (c *charting) perLookup(lows, highs []predicate.Value) float64 {
	values := slices.Concat(lows, highs)
	slices.SortFunc(values, predicate.Value.Compare)
	values = distinct(values)
	begun := 0
	ended := 0
	sum := 0
	for _, v := range values {
		for begun < len(lows) && lows[begun].Compare(v) <= 0 {
			begun++
		}
		for ended < len(highs) && highs[ended].Compare(v) < 0 {
			ended++
		}
		// The file that has this bound, and the others, of which the chart has one in every.
		sum += (begun-ended-1)*c.every + 1
	}
	return float64(sum) / float64(len(values))
}

func distinct(sorted []predicate.Value) []predicate.Value {
	return slices.CompactFunc(slices.Clone(sorted), func(a, b predicate.Value) bool { return a.Compare(b) == 0 })
}

// rounded returns a number of files: small ones with a decimal.
func rounded(files float64) string {
	if files < 10 {
		return strings.TrimSuffix(strconv.FormatFloat(files, 'f', 1, 64), ".0")
	}
	return strconv.FormatFloat(files, 'f', 0, 64)
}

// clipped returns a text for the middle of a sentence: on one line, and short.
func clipped(text string) string {
	if r := []rune(text); len(r) > 80 {
		text = string(r[:79]) + "…"
	}
	return base.OnOneLine(text)
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}

// axisOf says what kind of axis shows a type: its numbers, times, or only the order of its values.
func axisOf(k schema.Kind) string {
	switch k {
	case schema.Byte, schema.Short, schema.Integer, schema.Long, schema.Float, schema.Double, schema.Decimal:
		return "value"
	case schema.Date, schema.Timestamp, schema.TimestampNTZ:
		return "time"
	}
	return "place"
}

// position is where a value stands on its axis, about: it is for the eye.
func position(v predicate.Value, axis string, places []predicate.Value) float64 {
	if axis == "place" {
		i, _ := slices.BinarySearchFunc(places, v, predicate.Value.Compare)
		return float64(i)
	}
	const day = 24 * 60 * 60 * 1000
	switch v.Type.Kind {
	case schema.Float, schema.Double:
		const far = 1e300 // infinities have no place
		return min(max(v.F, -far), far)
	case schema.Decimal:
		f, _ := strconv.ParseFloat(v.String(), 64)
		return f
	case schema.Date:
		return float64(v.I) * day
	case schema.Timestamp, schema.TimestampNTZ:
		return float64(v.I) / 1000
	}
	return float64(v.I)
}

// label is a value on an axis, short.
func label(v predicate.Value) string {
	s := "…" // beyond what writers keep of a string
	if b := bound(v); b != nil {
		s = *b
	}
	if r := []rune(s); len(r) > 24 {
		s = string(r[:23]) + "…"
	}
	return s
}

// chartHistory draws the commits of a table over time, and how those that raced fared.
func chartHistory(ctx context.Context, d drawFlags, dir string, r *history.Report) error {
	races := map[int64]*history.Race{}
	for _, race := range r.Races {
		races[race.Commit.Version] = race
	}
	page := chart.Timeline{
		Title:   fmt.Sprintf("Commits of %s, versions %d to %d", dir, r.From, r.To),
		Note:    historyNote,
		Commits: []chart.Commit{},
	}
	for _, info := range r.Infos {
		page.Commits = append(page.Commits, newChartCommit(info, races[info.Version]))
	}
	page.Conclusion = racesInWords(page.Commits)
	return draw(ctx, d, page, chart.WriteTimeline, chart.WriteTimelineSVG)
}

// racesInWords says how many commits raced, and how they fared.
func racesInWords(commits []chart.Commit) string {
	if len(commits) == 0 {
		return "No commits, so none raced"
	}
	fared := map[string]int{}
	for _, c := range commits {
		fared[c.Outcome]++
	}
	raced := len(commits) - fared[""] - fared["untold"]
	var text strings.Builder
	fmt.Fprintf(&text, "%d of %s raced", raced, base.Count(len(commits), "commit"))
	sign := ": "
	for _, o := range []struct{ outcome, words string }{
		{"ok", "without a conflict"}, {"avoidable", "with a conflict that statistics avoid"}, {"conflict",
			"with a conflict"}, {"?", "with an unknown outcome"},
	} {
		if n := fared[o.outcome]; n > 0 {
			fmt.Fprintf(&text, "%s%d %s", sign, n, o.words)
			sign = ", "
		}
	}
	if n := fared["untold"]; n > 0 {
		fmt.Fprintf(&text, "; not known for %d", n)
	}
	return text.String()
}

func newChartCommit(info conflict.WinnerInfo, race *history.Race) chart.Commit {
	c := chart.Commit{
		Version: info.Version, Time: info.Timestamp.UnixMilli(), Operation: info.Operation,
		Lines: []string{info.String()},
	}
	if race == nil {
		// Package history counts the same commits as untold.
		if v := info.ReadVersion; v == nil || *v < 0 || *v >= info.Version {
			c.Outcome = "untold"
			c.Lines = append(c.Lines, "no readVersion in the log: it is unknown whether this commit raced")
		}
		return c
	}
	c.Read = race.ReadVersion
	c.Lines = append(c.Lines, fmt.Sprintf("read version %d: %s; %s got in first",
		race.ReadVersion, readsInWords(race.Reads), base.Count(race.Winners(), "commit")))
	off, stats := race.At(conflict.Off), race.At(conflict.Stats)
	switch {
	case off.Outcome == conflict.Clear:
		c.Outcome = "ok"
	case off.Outcome == conflict.Undetermined:
		c.Outcome = "?"
	case stats.Outcome == conflict.Clear:
		c.Outcome = "avoidable"
	default:
		c.Outcome = "conflict"
	}
	c.Lines = append(c.Lines, "mode off: "+inWords(off), "mode stats: "+inWords(stats))
	return c
}
