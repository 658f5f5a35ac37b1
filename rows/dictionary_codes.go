package rows

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/schema"
)

// dictionaries are those of some columns in one row group. A combination of their values has a code, too: the codes of
// the columns are its digits, and that of the last column is the lowest.
type dictionaries struct {
	list         []dictionary
	combinations int64
	rowBytes     int // the most that the values of a combination take
	buffer       []uint32
}

type dictionary struct {
	source *columnSource
	group  *datacolumn.Group // nil for a partition column, which has one value
	codes  int
}

// dictionariesOf returns nil unless each of some columns has a dictionary or a single value in a row group.
func (s *scan) dictionariesOf(columns []*schema.Column, group int) (*dictionaries, error) {
	all := &dictionaries{combinations: 1}
	for _, c := range columns {
		source := &s.columns[slices.Index(s.Matcher.columns, c)]
		if !source.ordered || source.upper != nil {
			return nil, nil
		}
		if source.constant == nil {
			if coded, err := s.parquet.Coded(group, source.data); !coded {
				return nil, err
			}
		}
		all.list = append(all.list, dictionary{source: source, codes: 1})
	}
	return all, nil
}

// open reads the dictionaries, until they have more than most combinations.
func (all *dictionaries) open(
	ctx context.Context, f *datacolumn.File, group int, o datacolumn.GroupOptions, most int64,
) (err error) {
	for i := 0; i < len(all.list) && all.combinations <= most; i++ {
		d := &all.list[i]
		if d.source.constant != nil {
			all.rowBytes += int(datacolumn.SizeOf(d.source.constant))
			continue
		}
		if d.group, err = f.OpenGroup(ctx, group, []*datacolumn.Column{d.source.data}, o); err != nil {
			return err
		}
		var longest int
		if d.codes, longest, err = d.group.Codes(); err != nil {
			return err
		}
		all.combinations *= int64(d.codes)
		all.rowBytes += longest
	}
	return nil
}

func (all *dictionaries) close() {
	for _, d := range all.list {
		d.group.Close()
	}
}

// decode returns the values of a batch of combinations from first on, by column. The caller releases them.
func (all *dictionaries) decode(first int, mem memory.Allocator) (_ []arrow.Array, err error) {
	const batchBytes = 1 << 20
	n := min(int(all.combinations)-first, datacolumn.BatchRows)
	if len(all.list) > 1 { // values repeat, so the dictionaries don't limit their size
		n = min(n, 1+batchBytes/(1+all.rowBytes))
	}
	values := make([]arrow.Array, len(all.list))
	place := int(all.combinations) // of a column's digit
	for i, d := range all.list {
		place /= d.codes
		switch {
		case d.group == nil:
			values[i], err = datacolumn.Repeat(d.source.constant, n, mem)
		case int64(d.codes) == all.combinations:
			values[i], err = d.group.DecodeRange(first, n)
		default:
			all.buffer = all.buffer[:0]
			for k := first; k < first+n; k++ {
				all.buffer = append(all.buffer, uint32(k/place%d.codes))
			}
			values[i], err = d.group.Decode(all.buffer)
		}
		if err != nil {
			datacolumn.Release(values)
			return nil, err
		}
	}
	return values, nil
}

// read returns the combinations of some rows, which follow those of the last call. Some column must have a group. The
// result is valid until the next call.
func (all *dictionaries) read(rows datacolumn.Run) (combined []uint32, err error) {
	for _, d := range all.list {
		if d.group == nil {
			continue
		}
		codes, err := d.group.ReadCodes(rows.From, int(rows.Len()))
		if err != nil {
			return nil, err
		}
		if combined == nil {
			combined = codes
			continue
		}
		for i, code := range codes[:len(combined)] {
			combined[i] = combined[i]*uint32(d.codes) + code
		}
	}
	return combined, nil
}
