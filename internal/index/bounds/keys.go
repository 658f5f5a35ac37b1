package bounds

import (
	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
)

// Kernels compare strings and decimals by their [colstats.Keys]. Making these takes several times as long as a scan,
// so a column keeps them.

// keyBytes returns how much memory the keys of n values take.
func (v *values) keyBytes(n int) int64 {
	if v.width != 0 && v.typ.ID() != arrow.DECIMAL128 {
		return 0
	}
	return int64(n) * int64(arrow.Int64SizeBytes)
}

// makeKeys sets c.keys, if the column's type has keys.
func (c *Column) makeKeys() {
	for from := 0; from < c.rows(); from += colstats.MaxBatchLen {
		to := min(from+colstats.MaxBatchLen, c.rows())
		k := colstats.KeptKeys(new(c.facts(from, to)), to-from)
		if k == nil {
			return
		}
		c.keys = append(c.keys, k)
	}
}

// keysFrom returns the kept keys for the batch that begins with a file, or nil if there are none.
func (c *Column) keysFrom(first int) *colstats.Keys {
	switch {
	case c.keys == nil:
		return nil
	case c.codes != nil: // each batch has all entries
		return c.keys[0]
	}
	return c.keys[first/colstats.MaxBatchLen]
}
