package verify

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A claim is what the engine believes about one column of one file. See [colstats.Facts] for its fields.
type claim struct {
	column          *schema.Column
	noNull, allNull bool
	bounded, mayNaN bool
	lower, upper    predicate.Value
}

// layoutsOf returns layouts that together get every fact that some predicate may get. One layout wouldn't do. A test
// for NULL demands no bounds, so bounds cast less doubt on its counts. And if a checkpoint's structs lack a demanded
// column of the table's key, the reader ignores them for all columns of that layout.
func layoutsOf(table *schema.Table, columns []*schema.Column) (layouts []*colstats.Layout) {
	keys := declared.SortedBy(table)
	for _, bounds := range []bool{true, false} {
		var others []colstats.Demand
		for _, c := range columns {
			demand := colstats.Demand{Column: c, Bounds: bounds, Nulls: true}
			if slices.Contains(keys, c) {
				layouts = append(layouts, &colstats.Layout{Table: table, Demands: []colstats.Demand{demand}})
			} else {
				others = append(others, demand)
			}
		}
		if len(others) > 0 {
			layouts = append(layouts, &colstats.Layout{Table: table, Demands: others})
		}
	}
	return layouts
}

// appendClaims appends the facts about one file of a batch. They stay valid after the batch is released.
func appendClaims(claims []claim, b *colstats.Batch, row int) []claim {
	for i, demand := range b.Layout().Demands {
		facts := b.Facts(i)
		c := claim{
			column:  demand.Column,
			noNull:  colstats.IsSet(facts.NoNull, row),
			allNull: colstats.IsSet(facts.AllNull, row),
			bounded: colstats.IsSet(facts.Bounded, row),
			mayNaN:  colstats.IsSet(facts.MayNaN, row),
		}
		if c.bounded {
			c.lower = valueAt(facts.Lower, c.column.Type, row)
			c.upper = valueAt(facts.Upper, c.column.Type, row)
		}
		if c.bounded || c.noNull || c.allNull {
			claims = append(claims, c)
		}
	}
	return claims
}

// valueAt returns a value that stays valid after its array is released.
func valueAt(a arrow.Array, t schema.Type, i int) predicate.Value {
	v := cell.At(a, t, i)
	v.S = strings.Clone(v.S)
	return v
}

// textClaims returns the facts in the JSON text of a file's statistics. Conflict checks believe some writers' bounds of
// booleans, and then doubt a null count without them. A snapshot doesn't say who wrote a file, so both readings count.
func (v *verifier) textClaims(text string, trust colstats.Trust) (claims []claim, _ error) {
	for _, booleans := range []colstats.Trust{0, colstats.BooleanBounds} {
		some, err := v.decode(text, trust|booleans)
		if err != nil {
			return nil, err
		}
		claims = append(claims, some...)
	}
	reversed, err := v.reversedBounds(colstats.Statistics(text))
	return append(claims, reversed...), err
}

// reversedBounds returns the claims of columns whose minimum exceeds their maximum. The engine ignores such bounds in a
// single file. But it also skips whole pages of a checkpoint by their least minimum and their greatest maximum, and
// these don't show the contradiction.
func (v *verifier) reversedBounds(stats colstats.Statistics) (reversed []claim, _ error) {
	if colstats.FromFooter(stats) {
		return nil, nil
	}
	minima, err := v.decodeAlone(stats, MinValues)
	if err != nil {
		return nil, err
	}
	maxima, err := v.decodeAlone(stats, MaxValues)
	if err != nil {
		return nil, err
	}
	uppers := map[*schema.Column]predicate.Value{}
	for _, c := range maxima {
		uppers[c.column] = c.upper
	}
	for _, c := range minima {
		if upper, ok := uppers[c.column]; ok && c.lower.Compare(upper) > 0 {
			c.upper = upper
			reversed = append(reversed, c)
		}
	}
	return reversed, nil
}

// decodeAlone returns the bounds that the engine would believe if one side of a file's bounds stood for both. If a
// member is missing, the text isn't JSON, and proves nothing.
func (v *verifier) decodeAlone(stats colstats.Statistics, side Statistic) ([]claim, error) {
	bounds := stats.Value(string(side))
	text := fmt.Sprintf(`{"numRecords":%s,"minValues":%s,"maxValues":%s,"nullCount":%s}`,
		stats.Value(string(NumRecords)), bounds, bounds, stats.Value(string(NullCount)))
	claims, err := v.decode(text, 0)
	return slices.DeleteFunc(claims, func(c claim) bool { return !c.bounded }), err
}

func (v *verifier) decode(text string, trust colstats.Trust) (claims []claim, _ error) {
	files := slices.Values([]colstats.File{{Stats: text}})
	o := colstats.Options{Allocator: v.Allocator, Zone: v.Zone, Trust: trust}
	for _, layout := range v.layouts {
		for b, err := range colstats.Batches(layout, files, o) {
			if err != nil {
				return nil, err
			}
			claims = appendClaims(claims, b, 0)
		}
	}
	return claims, nil
}
