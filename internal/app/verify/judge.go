package verify

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/schema"
)

// A Statistic is a member of a file's statistics.
type Statistic string

// These are the protocol's names.
const (
	NumRecords Statistic = "numRecords"
	MinValues  Statistic = "minValues"
	MaxValues  Statistic = "maxValues"
	NullCount  Statistic = "nullCount"
)

// A Falsehood is a statistic that the rows of its file contradict.
type Falsehood struct {
	Path      string
	Column    *schema.Column // nil for NumRecords
	Statistic Statistic
	// InStruct means that a checkpoint's stats_parsed is false, and the text beside it isn't.
	InStruct bool
	// Logged is the JSON in the text. With InStruct, it is what the engine concludes from the struct.
	Logged string
	// Found is the true minimum, maximum or number of rows, or says how many rows are NULL.
	Found string
}

// A result is the outcome for one file. A file with damaged pages may have a false number of rows, too.
type result struct {
	add        *action.Add
	rows       int64
	falsehoods []Falsehood
	failure    *Failure

	// Only [Restate] sets these.
	incomplete bool   // the statistics are true, but some are missing or unusable
	restated   string // the statistics that the file should get; empty if it needs none
}

// check checks one file. It only fails if the context has ended.
func (v *verifier) check(ctx context.Context, f *file) (*result, error) {
	r := &result{add: f.Add}
	if err := leaf.Guard(func() error { return v.compare(ctx, f, r) }); err != nil {
		r.failure = &Failure{Path: f.Path, Err: err}
	}
	return r, ctx.Err()
}

func (v *verifier) compare(ctx context.Context, f *file, r *result) error {
	data, err := v.reader.open(ctx, f.Add)
	if err != nil {
		return err
	}
	defer data.close()
	if logged, ok := colstats.Statistics(f.Stats).NumRecords(); ok && logged != data.Rows {
		r.falsehoods = append(r.falsehoods, Falsehood{
			Path:      f.Path,
			Statistic: NumRecords,
			Logged:    strconv.FormatInt(logged, 10),
			Found:     strconv.FormatInt(data.Rows, 10),
		})
	}
	// A listing prefers the struct, but the text is copied to the next commit that gives the file a deletion vector.
	inText, err := v.textClaims(f.Stats, 0)
	if err != nil {
		return err
	}
	if err := (datacolumn.Mask{Deleted: data.deleted}).Check(data.File); err != nil {
		return err
	}
	claims := slices.Concat(inText, f.listed)
	var all summaries // with deleted rows
	if v.writer != nil {
		if all, err = v.reader.summarize(ctx, data, demandsOf(claims, v.written...), nil); err != nil {
			return err
		}
		// What holds for all rows also holds for the live ones. So only the other claims need a second look.
		claims = slices.DeleteFunc(claims, func(c claim) bool { return c.contradictedBy(all[c.column]) == nil })
	}
	live := all
	if v.writer == nil || data.deleted.Cardinality() > 0 {
		if live, err = v.reader.summarize(ctx, data, demandsOf(claims), data.deleted); err != nil {
			return err
		}
	}
	r.rows = data.Rows - data.deleted.Cardinality()
	if err := v.record(f, contradictions(claims, live), live, r); err != nil || v.writer == nil {
		return err
	}
	return v.restate(ctx, r, data, inText, all)
}

// record adds each false statistic to a result once, with its source and its logged value.
func (v *verifier) record(f *file, found []Falsehood, rows summaries, r *result) error {
	if len(found) == 0 {
		return nil
	}
	// A listing may trust the writer of a commit. What no trust can get out of the text must come from a struct.
	trusted, err := v.textClaims(f.Stats, colstats.FullTrust)
	if err != nil {
		return err
	}
	trusted = slices.DeleteFunc(trusted, func(c claim) bool { return rows[c.column] == nil })
	ofText := contradictions(trusted, rows)
	for _, wrong := range found {
		if slices.ContainsFunc(r.falsehoods, wrong.sameStatistic) {
			continue
		}
		wrong.Path = f.Path
		wrong.InStruct = !slices.ContainsFunc(ofText, wrong.sameStatistic)
		if wrong.Column != nil && !wrong.InStruct {
			logged := colstats.Statistics(f.Stats).Value(string(wrong.Statistic), wrong.Column.Physical...)
			wrong.Logged = cmp.Or(string(logged), wrong.Logged)
		}
		r.falsehoods = append(r.falsehoods, wrong)
	}
	return nil
}

func (f Falsehood) sameStatistic(other Falsehood) bool {
	return f.Column == other.Column && f.Statistic == other.Statistic
}

// contradictions returns the false statistics, once for each claim that rests on them.
func contradictions(claims []claim, rows summaries) (found []Falsehood) {
	for _, c := range claims {
		found = append(found, c.contradictedBy(rows[c.column])...)
	}
	return found
}

// contradictedBy tests the invariants of [colstats.Facts].
func (c *claim) contradictedBy(s *summary) (found []Falsehood) {
	add := func(statistic Statistic, believed, actual string) {
		found = append(found, Falsehood{Column: c.column, Statistic: statistic, Logged: believed, Found: actual})
	}
	switch {
	case c.noNull && c.allNull && s.rows > 0:
		return []Falsehood{{Statistic: NumRecords, Logged: "0", Found: strconv.FormatInt(s.rows, 10)}}
	case c.noNull && s.nulls > 0:
		add(NullCount, "0", s.describeNulls())
	case c.allNull && s.nulls < s.rows:
		add(NullCount, "all rows", s.describeNulls())
	}
	if !c.bounded {
		return found
	}
	if s.hasExtremes && s.least.Compare(c.lower) < 0 {
		add(MinValues, c.lower.String(), s.least.String())
	}
	switch {
	case c.upper.S == colstats.MaxString: // no maximum was logged, although text that isn't UTF-8 may exceed this one
	case s.hasExtremes && s.greatest.Compare(c.upper) > 0:
		add(MaxValues, c.upper.String(), s.greatest.String())
	case s.hasNaN && !c.mayNaN:
		add(MaxValues, c.upper.String(), "NaN")
	}
	return found
}
