package verify

import (
	"context"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/delta/clusterby"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/delta/statsname"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Visitor gets a file, and the statistics that it should have. These are empty if the file needs no new ones, or
// can't be read. Pass them to [ForAdd] before they are logged.
type Visitor func(add *action.Add, stats string) error

// Restate is like [Table], and also computes new statistics for the files whose statistics are false or incomplete. It
// visits each file in log order, and stops at an error of visit. It starts again if it meets a damaged checkpoint.
func Restate(ctx context.Context, s *deltalog.Snapshot, o Options, visit Visitor) (*Report, error) {
	return checkFiles(ctx, s, o, visit)
}

// ForAdd returns new statistics as an add has to log them. They cover deleted rows, so a vector makes them wide.
func ForAdd(stats string, add *action.Add) string {
	if add.DeletionVector == nil {
		return stats
	}
	return colstats.Widen(stats)
}

// prepareRestating finds out which statistics the table's writers have to collect.
func (v *verifier) prepareRestating() error {
	clusterBy, err := clusterby.Columns(v.snapshot.Domains)
	if err != nil {
		return err
	}
	for _, c := range declared.StatisticsColumns(v.table, clusterBy) {
		v.written = append(v.written, colstats.Demand{Column: c, Bounds: statsname.ExpectsBounds(c), Nulls: true})
	}
	o := datafile.TableOptions{ClusterBy: clusterBy, Stored: true}
	v.writer, err = datafile.NewTableWith(v.snapshot.Protocol, v.snapshot.Metadata, o)
	return err
}

// statisticsOf returns the text that the writer would log for a file, together with what is kept of some columns.
func (v *verifier) statisticsOf(count int64, rows summaries, kept []loggedColumn) string {
	var more []*schema.Column
	foreign := map[*schema.Column]loggedColumn{}
	for _, l := range kept {
		more = append(more, l.column)
		if l.hasForeignBounds() {
			foreign[l.column] = l
		}
	}
	return v.writer.StatisticsText(count, more, func(written *schema.Column) datacolumn.Summary {
		c, _ := v.table.Lookup(written.Path...) // the writer has parsed the same schema
		s := rows[c]
		summary := datacolumn.Summary{Nulls: s.nulls}
		if l, ok := foreign[c]; ok {
			summary.Lower, summary.Upper = l.trueBounds(s)
		} else if statsname.ExpectsBounds(c) {
			summary.Extremes = v.extremeValues(s, c.Type)
		}
		return summary
	})
}

// extremeValues returns the values of a column that decide its bounds. The caller releases the array.
func (v *verifier) extremeValues(s *summary, t schema.Type) arrow.Array {
	arrowType, _ := colstats.ArrowType(t) // a column with bounds has one
	b := array.NewBuilder(v.Allocator, arrowType)
	defer b.Release()
	if s.hasExtremes {
		cell.Append(b, s.least)
		cell.Append(b, s.greatest)
	}
	if s.hasNaN {
		cell.Append(b, predicate.Value{Type: t, F: math.NaN()})
	}
	if s.hasNegativeZero {
		cell.Append(b, predicate.Value{Type: t, F: math.Copysign(0, -1)})
	}
	return b.NewArray()
}

// restate decides whether a file gets new statistics. claims are those of its present text, and all describes its rows,
// including deleted ones.
func (v *verifier) restate(ctx context.Context, r *result, data *dataFile, claims []claim, all summaries) error {
	logged := v.loggedColumns(r.add.Stats)
	if len(r.falsehoods) == 0 {
		lacks, err := v.isIncomplete(r.add, claims, ForAdd(v.statisticsOf(data.Rows, all, nil), r.add))
		if err != nil {
			return err
		}
		r.incomplete = lacks || slices.ContainsFunc(logged, loggedColumn.hasNaNBound)
		if !r.incomplete {
			return nil
		}
	}
	kept, all, err := v.summarizeKept(ctx, data, logged, all)
	if err != nil {
		return err
	}
	r.restated = v.statisticsOf(data.Rows, all, kept)
	return nil
}
