package verify

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A summary has the true statistics of a column in some rows. It shares no code with package datafile, whose statistics
// it has to check like those of any other writer.
type summary struct {
	rows, nulls     int64
	hasNaN          bool
	hasNegativeZero bool // it equals 0.0, so the extremes may not show it
	hasExtremes     bool
	least, greatest predicate.Value // of the values other than NaN
}

// summaries describes some columns of a file.
type summaries map[*schema.Column]*summary

// add takes a batch of rows into account. If bounds are demanded, the array has the column's [colstats.ArrowType].
func (s *summary) add(a arrow.Array, demand colstats.Demand) {
	s.rows += int64(a.Len())
	s.nulls += int64(a.NullN())
	if !demand.Bounds || a.NullN() == a.Len() {
		return
	}
	rows := validRows(a)
	switch a := a.(type) {
	case *array.Float32:
		noteSpecialFloats(s, a.Values(), rows)
	case *array.Float64:
		noteSpecialFloats(s, a.Values(), rows)
	}
	if rows.Count() == 0 {
		return
	}
	least, greatest := datacolumn.Extremes(a, rows)
	s.include(valueAt(a, demand.Column.Type, least))
	s.include(valueAt(a, demand.Column.Type, greatest))
}

// validRows returns the rows that aren't NULL.
func validRows(a arrow.Array) datacolumn.RowSet {
	rows := bitset.Range(0, a.Len())
	if a.NullN() == 0 {
		return rows
	}
	valid := make([]byte, 8*len(rows))
	bitutil.CopyBitmap(a.NullBitmapBytes(), a.Data().Offset(), a.Len(), valid, 0)
	for w := range rows {
		rows[w] &= binary.LittleEndian.Uint64(valid[8*w:])
	}
	return rows
}

// noteSpecialFloats notes whether some rows have NaN or -0.0. It removes the rows with NaN from the set.
func noteSpecialFloats[T float32 | float64](s *summary, values []T, rows datacolumn.RowSet) {
	const negativeZero = 1 << 63
	for i, v := range values {
		switch v := float64(v); {
		case math.IsNaN(v) && colstats.IsSet(rows, i):
			rows.Clear(int64(i), int64(i)+1)
			s.hasNaN = true
		case math.Float64bits(v) == negativeZero && colstats.IsSet(rows, i):
			s.hasNegativeZero = true
		}
	}
}

func (s *summary) include(v predicate.Value) {
	if !s.hasExtremes || v.Compare(s.least) < 0 {
		s.least = v
	}
	if !s.hasExtremes || v.Compare(s.greatest) > 0 {
		s.greatest = v
	}
	s.hasExtremes = true
}

func (s *summary) merge(other *summary) {
	s.rows += other.rows
	s.nulls += other.nulls
	s.hasNaN = s.hasNaN || other.hasNaN
	s.hasNegativeZero = s.hasNegativeZero || other.hasNegativeZero
	if other.hasExtremes {
		s.include(other.least)
		s.include(other.greatest)
	}
}

func (s *summary) describeNulls() string {
	return fmt.Sprintf("NULL in %d of %d rows", s.nulls, s.rows)
}
