package rewrite

import (
	"context"
	"fmt"
	"iter"
	"math"
	"strconv"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/value/javatext"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// Most writers log the float 0.10000000149011612 as 0.1. Once its column is a double, that text is no bound of the
// value, and Spark skips matching rows. So the files are added again with the digits of the doubles, which are right
// for both types. A partition value stays: its text is the value, so 0.1 becomes the double 0.1, as in Spark.

// WidenedFloat returns the column that is a float in one definition of a table and a double in the next, or nil. It
// ignores the parts of arrays and maps, of which the log has no bounds.
func WidenedFloat(before, after *action.Metadata) (*schema.Column, error) {
	was, err := schema.Parse(before.SchemaString, before.PartitionColumns, before.Configuration)
	if err != nil {
		return nil, err
	}
	is, err := schema.Parse(after.SchemaString, after.PartitionColumns, after.Configuration)
	if err != nil {
		return nil, err
	}
	path := widenedIn(was.Fields, is.Fields)
	if path == nil {
		return nil, nil
	}
	return was.Lookup(path...)
}

func widenedIn(was, is []*schema.Field) (path []string) {
	for _, f := range was {
		i := indexOf(is, f.Name)
		switch {
		case i < 0:
		case f.Type.Kind == schema.Float && is[i].Type.Kind == schema.Double:
			return []string{f.Name}
		case f.Type.Kind == schema.Struct && is[i].Type.Kind == schema.Struct:
			if below := widenedIn(f.Type.Nested.Fields, is[i].Type.Nested.Fields); below != nil {
				return append([]string{f.Name}, below...)
			}
		}
	}
	return nil
}

// WithDoubleDigits yields the files of a snapshot whose bounds of a float column aren't right for a double, with bounds
// that are.
func WithDoubleDigits(ctx context.Context, s *deltalog.Snapshot, c *schema.Column) iter.Seq2[*action.Add, error] {
	return func(yield func(*action.Add, error) bool) {
		for a, err := range s.Adds(ctx) {
			if err != nil {
				yield(nil, fmt.Errorf("widening column %s: %w", c, err))
				return
			}
			stats := restatedBounds(a.Stats, c.Physical)
			if stats == a.Stats {
				continue
			}
			a.Stats = stats
			if !yield(a, nil) {
				return
			}
		}
	}
}

// restatedBounds changes the bounds of one column, and no other byte. It leaves malformed statistics as they are.
func restatedBounds(stats string, path []string) string {
	data := []byte(stats)
	var out []byte
	copied := 0
	var visit func(path []string, start, end int)
	visit = func(path []string, start, end int) {
		if len(path) == 0 {
			out = append(append(out, data[copied:start]...), doubleDigits(stats[start:end])...)
			copied = end
			return
		}
		_, _ = jsonscan.Object(data, start, func(key []byte, start, end int) error { // other values have no bounds
			if string(key) == path[0] {
				visit(path[1:], start, end)
			}
			return nil
		})
	}
	_, err := jsonscan.Object(data, jsonscan.Space(data, 0), func(key []byte, start, end int) error {
		if string(key) == "minValues" || string(key) == "maxValues" {
			visit(path, start, end)
		}
		return nil
	})
	if err != nil {
		return stats
	}
	return string(append(out, data[copied:]...))
}

// doubleDigits returns a text that is the same number as a float and as a double. A text that is no float stays.
func doubleDigits(text string) string {
	single, err := strconv.ParseFloat(text, 32)
	if err != nil || math.IsNaN(single) {
		return text
	}
	if double, _ := strconv.ParseFloat(text, 64); double == single {
		return text
	}
	return javatext.Float(single, 64)
}
