package storedadds

import (
	"bytes"
	"errors"
	"slices"
	"strconv"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/internal/value/valuetext"
)

// This file makes columns of adds that are in memory: as actions, or as lines of JSON.

// FromAdds returns some fields of adds. The columns share memory with them.
func FromAdds(adds []*action.Add, f Fields) *Columns {
	c := NewColumns(len(adds), f)
	for i, add := range adds {
		c.Set(i, add, f)
	}
	return c
}

// FromLines returns some fields of the adds in those lines that a bitmap marks. nil marks all. With an error, it
// returns the index of the invalid line.
func FromLines(lines [][]byte, marked []uint64, f Fields) (c *Columns, invalid int, _ error) {
	if marked == nil {
		marked = bitset.Range(0, len(lines))
	}
	c = NewColumns(bitset.Count(marked), f)
	if c.Len < len(lines) {
		c.Places = slices.AppendSeq(make([]int, 0, c.Len), bitset.Each(marked))
	}
	for i := range c.Len {
		line := lines[c.Row(i)]
		if f == Size { // that saves parsing the statistics
			c.Sizes[i] = max(SizeIn(line), 0)
			continue
		}
		add, err := Parse(line)
		if err != nil {
			return nil, c.Row(i), err
		}
		c.Set(i, add, f)
	}
	return c, 0, nil
}

// NewColumns returns the columns of n files whose fields are all missing.
func NewColumns(n int, f Fields) *Columns {
	c := &Columns{Len: n}
	if f.Has(Path) {
		c.Paths = make([]string, n)
	}
	if f.Has(Size) {
		c.Sizes = c.NewNumbers(0)
	}
	if f.Has(Modified) {
		c.Modified = c.NewNumbers(0)
	}
	if f.Has(Records | TypedRecords) {
		c.Records = c.NewNumbers(Unknown)
	}
	if f.Has(Whole) {
		c.Adds = make([]*action.Add, n)
	}
	return c
}

// Set copies the fields for which the columns were made from an add.
func (c *Columns) Set(i int, add *action.Add, f Fields) {
	if f.Has(Whole) {
		c.Adds[i] = add
	}
	if f.Has(Path) {
		c.Paths[i] = add.Path
	}
	if f.Has(Size) {
		c.Sizes[i] = add.Size
	}
	if f.Has(Modified) {
		c.Modified[i] = add.ModificationTime
	}
	if f.Has(Records | TypedRecords) {
		c.Records[i] = RecordsIn([]byte(add.Stats))
	}
	if f.Has(Deleted) && add.DeletionVector != nil {
		c.Deleted.Set(i, c.Len, add.DeletionVector.Cardinality)
	}
	if f.Has(Vector) && add.DeletionVector != nil {
		c.Vectors.Set(i, c.Len, add.DeletionVector)
	}
	if f.Has(Partition) && add.PartitionValues != nil {
		c.Partitions.Set(i, c.Len, add.PartitionValues)
	}
	if f.Has(Tags) && add.Tags != nil {
		c.Tags.Set(i, c.Len, add.Tags)
	}
	if f.Has(RowIDs) && add.BaseRowID != nil {
		c.BaseRowIDs.Set(i, c.Len, add.BaseRowID)
	}
	if f.Has(RowIDs) && add.DefaultRowCommitVersion != nil {
		c.CommitVersions.Set(i, c.Len, add.DefaultRowCommitVersion)
	}
	if f.Has(Provider) && add.ClusteringProvider != nil {
		c.Providers.Set(i, c.Len, add.ClusteringProvider)
	}
}

// RecordsIn returns numRecords of some statistics in JSON, or [Unknown] if it is missing or not a count.
func RecordsIn(stats []byte) int64 {
	value, _ := jsonscan.Member(stats, "numRecords")
	if n, ok := valuetext.Int(value); ok && n >= 0 {
		return n
	}
	return Unknown
}

var errFound = errors.New("found")

// SizeIn returns the size of the file that an add or remove is about, or -1 if it is missing. The line must be valid.
func SizeIn(line []byte) int64 {
	size := int64(-1)
	member := func(key []byte, start, end int) error {
		if string(key) != "size" {
			return nil
		}
		if n, err := strconv.ParseInt(string(line[start:end]), 10, 64); err == nil {
			size = n
		}
		return errFound // writers put the size before the statistics, which are most of the line
	}
	if bytes.HasPrefix(line, []byte(`{"add":{`)) || bytes.HasPrefix(line, []byte(`{"remove":{`)) {
		_, _ = jsonscan.Object(line, bytes.IndexByte(line, ':')+1, member)
		return size
	}
	_, _ = jsonscan.Object(line, 0, func(_ []byte, start, _ int) error {
		_, _ = jsonscan.Object(line, start, member)
		return nil
	})
	return size
}
