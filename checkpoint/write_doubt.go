package checkpoint

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/schema"
)

// This file decides which values of the log a checkpoint doesn't repeat in typed columns. There they would prove more
// than the text does: a reader of the struct can't see what makes the text doubtful, and the footer of a row group
// merges the value with those of other files.

// A doubt is a reason to leave the bounds of a text out of the struct. Readers of the struct can't see what the text
// shows.
type doubt uint8

const (
	noDoubt doubt = iota
	// floatDoubt is for texts with a NaN. What a NaN in one bound means for the other bound depends on the writer. If
	// no leaf has a NaN, the bounds of a row group enclose all its leaves.
	floatDoubt
	// boundDoubt is for statistics from a file's footer: see colstats.FromFooter.
	boundDoubt
)

func doubtOf(stats string) doubt {
	switch {
	case colstats.FromFooter(readOnly(stats)):
		return boundDoubt
	case strings.Contains(stats, "NaN"):
		return floatDoubt
	}
	return noDoubt
}

// covers reports whether bounds of the given type are in doubt.
func (d doubt) covers(t arrow.DataType) bool {
	return d == boundDoubt || d == floatDoubt && arrow.IsFloating(t.ID())
}

// A source has the statistics of an add, and says what is doubtful about them.
type source struct {
	text       []byte // read-only
	duplicates bool   // some values were left out because of a duplicate key
	doubt
}

// dropDoubts makes the doubtful values of a column null.
func (c *statsColumn) dropDoubts(sources []source, numRecords *statsNode) {
	for row := range sources {
		from := &sources[row]
		inverted := c.least != nil && c.dropBounds(row, from)
		count := c.nulls.ranges[row].in(from.text)
		if !c.nulls.valid[row] || string(count) == "0" {
			continue
		}
		// Readers of the text don't believe that all rows are NULL if there are bounds. A reader of the struct would.
		allNull := bytes.Equal(count, numRecords.ranges[row].in(from.text))
		if inverted || allNull && c.mayHaveLostBounds(row, from) {
			c.nulls.valid[row] = false
		}
	}
}

// dropBounds makes both bounds of a row null if they are in doubt, or if the minimum is above the maximum. The least
// minimum and the greatest maximum of a row group would hide that contradiction.
func (c *statsColumn) dropBounds(row int, from *source) (inverted bool) {
	doubted := from.covers(c.least.typ)
	inverted = !doubted && c.least.valid[row] && c.greatest.valid[row] && c.least.values.above(c.greatest.values, row)
	if doubted || inverted {
		c.least.valid[row] = false
		c.greatest.valid[row] = false
	}
	return inverted
}

// mayHaveLostBounds reports whether the text of a row may have bounds, although the struct has none.
func (c *statsColumn) mayHaveLostBounds(row int, from *source) bool {
	if c.least == nil {
		stats := colstats.Statistics(from.text)
		_, readable := stats.NumRecords()
		return !readable || isValue(stats.Value("minValues", c.column.Physical...)) ||
			isValue(stats.Value("maxValues", c.column.Physical...))
	}
	if c.least.valid[row] || c.greatest.valid[row] {
		return false
	}
	return from.duplicates || isValue(c.least.ranges[row].in(from.text)) ||
		isValue(c.greatest.ranges[row].in(from.text))
}

// mayBeLocal reports whether the values of a partition column may be local times in an unknown zone. Such a column is
// left out of partitionValues_parsed. Other programs skip files by its values and take NULL for NULL, so neither an
// instant nor NULL would be right. Without the column they read the text.
func mayBeLocal(c *schema.Column, zone *time.Location) bool {
	return c.Type.Kind == schema.Timestamp && (zone == nil || zone == civil.UnknownZone)
}

// mayMeanTwo reports whether a text in a partition column may stand for two values. An empty binary value is written
// like NULL. If the column was once float, its digits may be those of a float or of a double, which are two values.
// Readers that skip files by partitionValues_parsed take a null there for NULL.
func mayMeanTwo(c *schema.Column) bool {
	return c.Type.Kind == schema.Binary ||
		slices.ContainsFunc(c.StatisticsTypes()[1:], func(t schema.Type) bool { return t.Kind == schema.Float })
}
