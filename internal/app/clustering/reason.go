package clustering

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// maxScanned is the maximum number of adds that are read in full to find one without bounds.
const maxScanned = 100_000

// reasonOfNaN is the reason for a float column that has only a null count.
const reasonOfNaN = "the statistics have a null count but no minimum and maximum, which is right for a file with NaN"

// LooksLikeNaN reports whether a column's first file without bounds has the statistics of a file with a NaN. A repair
// gives such a file no bounds. It isn't a method, because the public package clustering exports [Column].
func LooksLikeNaN(c Column) bool { return c.likeNaN }

// explain sets Reason for each column that lacks bounds in some files. The reason is the column's type or a table
// property, or else a fault in the first of these files.
func (m *measurer) explain(ctx context.Context) error {
	wanted := map[int64][]*Column{}
	last := int64(-1)
	for i := range m.report.Columns {
		c := &m.report.Columns[i]
		if c.Unbounded() == 0 {
			continue
		}
		if usable, reason := c.Column.BoundsUsable(); !usable {
			c.Reason = reason
		} else if !c.Column.Partition && !m.indexed[c.Column] {
			c.Reason = m.notIndexed()
		} else if c.firstUnbounded < maxScanned {
			wanted[c.firstUnbounded] = append(wanted[c.firstUnbounded], c)
			last = max(last, c.firstUnbounded)
		} else {
			c.Reason = "some files lack statistics for it"
		}
	}
	if last < 0 {
		return nil
	}
	n := int64(0)
	for add, err := range m.snapshot.Adds(ctx) {
		if n > last {
			break
		}
		if err != nil {
			return err
		}
		for _, c := range wanted[n] {
			reason := m.whyUnbounded(c.Column, add)
			c.Reason = fmt.Sprintf("%s (as in %s)", reason, add.Path)
			c.likeNaN = reason == reasonOfNaN
		}
		n++
	}
	return nil
}

// notIndexed explains why the table's writers collect no statistics for a column.
func (m *measurer) notIndexed() string {
	if _, named := m.table.Configuration["delta.dataSkippingStatsColumns"]; named {
		return "delta.dataSkippingStatsColumns doesn't name it"
	}
	n := m.table.Configuration["delta.dataSkippingNumIndexedCols"]
	if n == "" {
		n = "32, the default"
	}
	return "writers gather statistics for the first columns only: delta.dataSkippingNumIndexedCols is " + n
}

// whyUnbounded explains why a file has no bounds for a column.
func (m *measurer) whyUnbounded(c *schema.Column, add *action.Add) string {
	if c.Partition {
		if _, there := add.PartitionValues[c.Physical[0]]; !there {
			return "the partition value is missing"
		}
		return fmt.Sprintf("the partition value is not of type %s", c.Type)
	}
	if add.Stats == "" {
		return "the writer gathered no statistics"
	}
	if limit := cmp.Or(m.o.Stats.MaxStatsBytes, colstats.DefaultMaxStatsBytes); len(add.Stats) > limit {
		return fmt.Sprintf("the statistics have %d bytes, and the limit MaxStatsBytes is %d", len(add.Stats), limit)
	}
	if _, err := jsonscan.Text([]byte(add.Stats)); err != nil {
		return "the statistics are not JSON that can be read: " + err.Error()
	}
	stats := colstats.Statistics(add.Stats)
	in := func(member string, column []string) bool {
		value := stats.Value(member, column...)
		return value != nil && string(value) != "null"
	}
	physical, mapped := c.Physical, !slices.Equal(c.Physical, c.Path)
	bounds := in("minValues", physical) || in("maxValues", physical)
	switch {
	case !bounds && mapped && in("minValues", c.Path):
		return fmt.Sprintf("the statistics name it %s, but under column mapping its name in files is %s",
			c, strings.Join(physical, "."))
	case !bounds && in("nullCount", physical) && (c.Type.Kind == schema.Float || c.Type.Kind == schema.Double):
		return reasonOfNaN
	case !bounds && in("nullCount", physical):
		return "the statistics have a null count but no minimum and maximum"
	case !bounds:
		return "the statistics lack the column, perhaps because it is newer than the file"
	case !in("numRecords", nil):
		return "the statistics lack numRecords, so the bounds can't be used"
	case !in("nullCount", physical):
		return "the statistics lack the null count, so the bounds can't be used"
	case c.Type.Kind == schema.Decimal && !in("maxValues", physical):
		return "the statistics lack the maximum, so the minimum of a decimal can't be used"
	}
	if isNaN(stats.Value("minValues", physical...)) || isNaN(stats.Value("maxValues", physical...)) {
		return "a bound is NaN, which is ignored because some writers leave NaN out of bounds"
	}
	return fmt.Sprintf("minimum, maximum or counts contradict each other or are not of type %s", c.Type)
}

func isNaN(bound []byte) bool { return string(bound) == `"NaN"` }
