package schema

import (
	"fmt"
	"slices"
)

// BoundsUsable reports whether the minimum and maximum of the column may exist and use the same order as comparisons.
// If not, reason explains why. Null counts don't depend on it: they serve IS NULL for every type.
//
// Partition values are exact, so they are usable for every atomic type that has an order. That includes char: binding a
// predicate makes the padding of char values an explicit function.
func (c *Column) BoundsUsable() (ok bool, reason string) {
	switch t := c.Type; t.Kind {
	case Boolean:
		// Few writers write these bounds and Spark never reads them, so wrong ones would have gone unnoticed.
		// Package colstats uses them only in the commits of writers that it knows.
		if !c.Partition {
			return false, "bounds of boolean values are not relied on: most writers write none"
		}
	case Byte, Short, Integer, Long, Float, Double, Decimal, Date, Timestamp, TimestampNTZ:
	case String:
		if t.Collation != "" {
			return false, fmt.Sprintf("bounds follow the binary order of strings, not the collation %s", t.Collation)
		}
		if c.Field.Char > 0 && !c.Partition {
			return false, fmt.Sprintf("char(%d) values are padded when they are read, their bounds are not",
				c.Field.Char)
		}
	case Binary:
		if !c.Partition {
			return false, "writers disagree on how to write bounds of binary values"
		}
	case Struct:
		return false, "a struct has no bounds of its own; its fields may"
	case Unknown:
		return false, fmt.Sprintf("the type %s is not known to this version", t)
	default:
		return false, fmt.Sprintf("values of type %s have no bounds", t)
	}
	for _, changed := range c.Field.TypeChanges {
		if changed.Path == "" && changed.From.Kind == Unknown {
			return false, "the column once had a type that this version does not know"
		}
	}
	return true, ""
}

// StatisticsTypes are the types that the column's bounds may have in a file. The current type comes first. With type
// widening, the earlier types follow, latest first.
func (c *Column) StatisticsTypes() []Type {
	types := []Type{c.Type}
	for _, changed := range slices.Backward(c.Field.TypeChanges) {
		if changed.Path == "" && !slices.ContainsFunc(types, changed.From.Equal) {
			types = append(types, changed.From)
		}
	}
	return types
}
