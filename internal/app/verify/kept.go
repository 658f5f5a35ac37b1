package verify

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/delta/statsname"
	"github.com/deltaskip/deltaskip/schema"
)

// Other writers log more than package datafile would, and other readers rely on it. So new statistics keep covering
// what the old ones did:
//
//	logged                                        new statistics
//	a column that the table doesn't index         computed from the rows, like those of any other column
//	bounds of booleans                            computed from the rows
//	bounds of binary values and collated strings  as logged, if they hold for the bytes: encodings differ by writer
//	anything else, such as bounds of variants     left out, because the rows can't confirm it

// A loggedColumn has the JSON of a column's values in the statistics of a file. Each is nil if it is missing.
type loggedColumn struct {
	column       *schema.Column
	lower, upper []byte
}

// loggedColumns returns the data columns that have a value in some statistics. It descends into structs.
func (v *verifier) loggedColumns(stats string) (logged []loggedColumn) {
	var walk func(parent []string, fields []*schema.Field, minima, maxima, counts []byte)
	walk = func(parent []string, fields []*schema.Field, minima, maxima, counts []byte) {
		lowers := membersOf(minima)
		uppers := membersOf(maxima)
		nulls := membersOf(counts)
		for _, f := range fields {
			name := f.PhysicalName
			if lowers[name] == nil && uppers[name] == nil && nulls[name] == nil {
				continue
			}
			c, err := v.table.Lookup(append(slices.Clone(parent), f.Name)...)
			switch {
			case err != nil || c.Partition || f.Type.Kind == schema.Unknown: // see dataColumns
			case f.Type.Kind == schema.Struct:
				walk(c.Path, f.Type.Nested.Fields, lowers[name], uppers[name], nulls[name])
			default:
				logged = append(logged, loggedColumn{column: c, lower: lowers[name], upper: uppers[name]})
			}
		}
	}
	members := membersOf([]byte(stats))
	walk(nil, v.table.Fields, members[string(MinValues)], members[string(MaxValues)], members[string(NullCount)])
	return logged
}

// hasNaNBound reports whether a float column has NaN as a bound. That is true in Spark's order, but the PyArrow reader
// of delta-rs takes it for a fact about each row, and its filters return wrong rows.
func (l loggedColumn) hasNaNBound() bool {
	const nan = `"NaN"`
	kind := l.column.Type.Kind
	return (kind == schema.Float || kind == schema.Double) && (string(l.lower) == nan || string(l.upper) == nan)
}

// hasForeignBounds reports whether the column has bounds that can be checked, although package datafile writes none.
func (l loggedColumn) hasForeignBounds() bool {
	checkable := slices.Contains([]schema.Kind{schema.Boolean, schema.Binary, schema.String}, l.column.Type.Kind)
	return checkable && !statsname.ExpectsBounds(l.column) && (l.lower != nil || l.upper != nil)
}

// trueBounds returns the JSON of the foreign bounds that the column keeps. Each is nil if there is none.
func (l loggedColumn) trueBounds(s *summary) (lower, upper []byte) {
	if !s.hasExtremes {
		return nil, nil
	}
	if l.column.Type.Kind == schema.Boolean {
		return strconv.AppendBool(nil, s.least.I != 0), strconv.AppendBool(nil, s.greatest.I != 0)
	}
	var text string
	if json.Unmarshal(l.lower, &text) == nil && text <= s.least.S {
		lower = l.lower
	}
	if json.Unmarshal(l.upper, &text) == nil && text >= s.greatest.S {
		upper = l.upper
	}
	return lower, upper
}

// summarizeKept returns the logged columns of which the writer's statistics lack something, and adds their summaries to
// those of all rows.
func (v *verifier) summarizeKept(
	ctx context.Context, data *dataFile, logged []loggedColumn, all summaries,
) (kept []loggedColumn, _ summaries, _ error) {
	var demands []colstats.Demand
	for _, l := range logged {
		isWritten := slices.ContainsFunc(v.written, func(d colstats.Demand) bool { return d.Column == l.column })
		if !isWritten || l.hasForeignBounds() {
			bounds := statsname.ExpectsBounds(l.column) || l.hasForeignBounds()
			demands = append(demands, colstats.Demand{Column: l.column, Bounds: bounds, Nulls: true})
			kept = append(kept, l)
		}
	}
	more, err := v.reader.summarize(ctx, data, demands, nil)
	if err != nil || more == nil {
		return nil, all, err
	}
	for c, s := range all {
		if more[c] == nil {
			more[c] = s
		}
	}
	return kept, more, nil
}
