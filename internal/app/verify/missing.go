package verify

import (
	"bytes"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// isIncomplete reports whether the computed statistics would fill a gap in a file's statistics. logged has the claims
// of the file's text. Tighter bounds don't count, because writers round and truncate in different ways.
func (v *verifier) isIncomplete(add *action.Add, logged []claim, computed string) (bool, error) {
	if computed == add.Stats {
		return false, nil
	}
	if _, counted := colstats.Statistics(add.Stats).NumRecords(); !counted {
		return true, nil
	}
	claims, err := v.decode(computed, 0)
	if err != nil {
		return false, err
	}
	// A checkpoint's struct has no bounds of floats if the text has NaN. Without the text, they would be lost again.
	onlyStructs := strings.EqualFold(v.table.Configuration["delta.checkpoint.writeStatsAsJson"], "false")
	losesFloats := onlyStructs && strings.Contains(computed, "NaN")
	claims = slices.DeleteFunc(claims, func(c claim) bool {
		kind := c.column.Type.Kind
		return isOptional(kind) || losesFloats && (kind == schema.Float || kind == schema.Double)
	})
	for i, c := range claims { // a checkpoint's struct may lack bounds of char(n), and the engine doesn't use them
		claims[i].bounded = c.bounded && !v.padded[c.column.Field]
	}
	// A logged value may prove nothing, such as a bound from a footer. And a missing one may not show in the claims,
	// such as one of two bounds.
	return provesMore(claims, logged) || v.lacksValue(add, computed, claims), nil
}

// isOptional reports whether a kind of column only has a null count that some writers omit, or count in another way.
// Otherwise all files of these writers would be added again.
func isOptional(kind schema.Kind) bool { return kind.Container() || kind == schema.Binary }

// lacksValue reports whether the text of a file's statistics lacks a value of the computed text. A bound only counts if
// it is among the claims.
func (v *verifier) lacksValue(add *action.Add, computed string, claims []claim) bool {
	usable := map[*schema.Field]bool{}
	for _, c := range claims {
		usable[c.column.Field] = usable[c.column.Field] || c.bounded
	}
	lacksBound := func(f *schema.Field, has, _ []byte) bool { return usable[f] && has == nil }
	lacksCount := func(f *schema.Field, has, needs []byte) bool {
		switch {
		case isOptional(f.Type.Kind):
			return false
		case add.DeletionVector != nil: // a count may or may not include the deleted rows
			return has == nil
		}
		return !bytes.Equal(has, needs)
	}
	has := membersOf([]byte(add.Stats))
	needs := membersOf([]byte(computed))
	lacks := func(s Statistic, test fieldTest) bool {
		return anyField(v.table.Fields, has[string(s)], needs[string(s)], test)
	}
	return lacks(MinValues, lacksBound) || lacks(MaxValues, lacksBound) || lacks(NullCount, lacksCount)
}

// A fieldTest gets the JSON of a field's logged value, or nil, and that of its computed value.
type fieldTest func(f *schema.Field, has, needs []byte) bool

// anyField reports whether some field with a computed value passes a test. It descends into structs.
func anyField(fields []*schema.Field, logged, computed []byte, test fieldTest) bool {
	has := membersOf(logged)
	needs := membersOf(computed)
	return slices.ContainsFunc(fields, func(f *schema.Field) bool {
		name := f.PhysicalName
		switch {
		case needs[name] == nil:
			return false
		case f.Type.Kind == schema.Struct:
			return anyField(f.Type.Nested.Fields, has[name], needs[name], test)
		}
		return test(f, has[name], needs[name])
	})
}

// membersOf returns the members of a JSON object that aren't null. Any other text has none.
func membersOf(text []byte) map[string][]byte {
	members := map[string][]byte{}
	_, err := jsonscan.Object(text, jsonscan.Space(text, 0), func(key []byte, start, end int) error {
		if value := text[start:end]; string(value) != "null" {
			members[string(key)] = value
		}
		return nil
	})
	if err != nil {
		return nil
	}
	return members
}

// provesMore reports whether some claims have a kind of fact about a column that the known ones lack.
func provesMore(claims, known []claim) bool {
	type kinds struct{ bounded, noNull, allNull bool }
	have := map[*schema.Column]kinds{}
	for _, c := range known {
		k := have[c.column]
		have[c.column] = kinds{k.bounded || c.bounded, k.noNull || c.noNull, k.allNull || c.allNull}
	}
	for _, c := range claims {
		k := have[c.column]
		if c.bounded && !k.bounded || c.noNull && !k.noNull || c.allNull && !k.allNull {
			return true
		}
	}
	return false
}
