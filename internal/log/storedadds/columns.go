package storedadds

import (
	"iter"
	"unsafe"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/memory/freelist"
)

// Unknown stands for a number of rows that the log lacks, or that is negative.
const Unknown = -1

// Columns have some fields of some adds, with an element for each file. The columns of other fields are nil. Callers
// may keep any value, and the columns themselves unless they are recycled.
type Columns struct {
	Len int
	// Places has the row of each file in its batch of facts. It is nil if the columns have all rows: use [Columns.Row].
	Places []int

	Paths    []string // spelled as in the log
	Sizes    []int64
	Modified []int64
	Records  []int64 // with the deleted rows; may be Unknown

	Deleted Sparse[int64] // cardinality of the deletion vector
	Vectors Sparse[*action.DeletionVector]
	// Files may share these maps, so callers must not change them. Empty tags may be nil.
	Partitions, Tags           Sparse[map[string]*string]
	BaseRowIDs, CommitVersions Sparse[*int64]
	Providers                  Sparse[*string]

	Adds []*action.Add // an add is nil if it has to be read from its line

	buffers []*[]int64 // of the numbers
}

// numberBuffers saves a scan of numbers from spending a third of its time on page faults and garbage collection.
var numberBuffers freelist.Pool[[]int64]

// NewNumbers returns a column in which each file has the given value.
func (c *Columns) NewNumbers(value int64) []int64 {
	buffer := numberBuffers.Get()
	if cap(*buffer) < c.Len || *buffer == nil {
		*buffer = make([]int64, c.Len)
	}
	c.buffers = append(c.buffers, buffer)
	numbers := (*buffer)[:c.Len]
	if c.Len > 0 {
		numbers[0] = value
	}
	for n := 1; n < c.Len; n *= 2 {
		copy(numbers[n:], numbers[:n])
	}
	return numbers
}

// Recycle empties the columns, and lets others reuse the memory of their numbers. Calling it is optional.
func (c *Columns) Recycle() {
	for _, buffer := range c.buffers {
		numberBuffers.PutWeak(buffer)
	}
	*c = Columns{}
}

// A Stream yields the columns of files in log order. Iteration stops at the first error.
type Stream = iter.Seq2[*Columns, error]

// A Sparse column is nil if no file has a value.
type Sparse[T any] []T

// At returns the value of a file.
func (s Sparse[T]) At(i int) (value T) {
	if s != nil {
		value = s[i]
	}
	return value
}

// Set sets the value of one of n files.
func (s *Sparse[T]) Set(i, n int, value T) {
	if *s == nil {
		*s = make([]T, n)
	}
	(*s)[i] = value
}

// Row returns the row of a file in its batch of facts.
func (c *Columns) Row(i int) int {
	if c.Places == nil {
		return i
	}
	return c.Places[i]
}

// LiveRows returns the number of a file's rows without the deleted ones, or [Unknown].
func (c *Columns) LiveRows(i int) int64 {
	records, deleted := c.Records[i], c.Deleted.At(i)
	if deleted < 0 || records < deleted {
		return Unknown
	}
	return records - deleted
}

// Key returns the identity of a file. It needs the fields of [Identity].
func (c *Columns) Key(i int) filehash.Key {
	path := unsafe.Slice(unsafe.StringData(c.Paths[i]), len(c.Paths[i])) // only read; a copy would be allocated
	return filehash.KeyOf(path, []byte(c.Vectors.At(i).UniqueID()))
}

// ActionKey is like [Columns.Key], but returns the key of the file's actions.
func (c *Columns) ActionKey(i int) action.Key {
	add := action.Add{Path: c.Paths[i], DeletionVector: c.Vectors.At(i)}
	return add.Key()
}

// Fill gives an add the fields that the columns have of a file. It sets no statistics.
func (c *Columns) Fill(add *action.Add, i int) {
	add.Path = Sparse[string](c.Paths).At(i)
	add.Size = Sparse[int64](c.Sizes).At(i)
	add.ModificationTime = Sparse[int64](c.Modified).At(i)
	add.DeletionVector = c.Vectors.At(i)
	add.PartitionValues = c.Partitions.At(i)
	add.Tags = c.Tags.At(i)
	add.BaseRowID = c.BaseRowIDs.At(i)
	add.DefaultRowCommitVersion = c.CommitVersions.At(i)
	add.ClusteringProvider = c.Providers.At(i)
}

// Keep drops all files but some, which ascend.
func (c *Columns) Keep(files []int) {
	if len(files) == c.Len {
		return
	}
	places := make([]int, len(files))
	for i, file := range files {
		places[i] = c.Row(file)
	}
	*c = Columns{
		Len:            len(files),
		Places:         places,
		Paths:          Take(c.Paths, files),
		Sizes:          Take(c.Sizes, files),
		Modified:       Take(c.Modified, files),
		Records:        Take(c.Records, files),
		Deleted:        Take(c.Deleted, files),
		Vectors:        Take(c.Vectors, files),
		Partitions:     Take(c.Partitions, files),
		Tags:           Take(c.Tags, files),
		BaseRowIDs:     Take(c.BaseRowIDs, files),
		CommitVersions: Take(c.CommitVersions, files),
		Providers:      Take(c.Providers, files),
		Adds:           Take(c.Adds, files),
		buffers:        c.buffers,
	}
}

// KeepRows drops the files whose rows a bitmap doesn't mark.
func (c *Columns) KeepRows(marked []uint64) {
	if c.Places == nil && bitset.Count(marked) == c.Len {
		return
	}
	files := make([]int, 0, c.Len)
	for i := range c.Len {
		if bitset.Has(marked, c.Row(i)) {
			files = append(files, i)
		}
	}
	c.Keep(files)
}

// Take moves the elements at some ascending indexes to the front of a column, and returns them. nil stays nil.
func Take[S ~[]T, T any](column S, indexes []int) S {
	if column == nil || len(indexes) == len(column) {
		return column
	}
	for i, at := range indexes {
		column[i] = column[at]
	}
	return column[:len(indexes)]
}
