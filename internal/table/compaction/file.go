package compaction

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/table/live"
)

// A file is a data file as a plan sees it. It takes about a tenth of the memory of its add.
type file struct {
	fileindex.Ref
	size, modified   int64
	records, deleted int64 // records is 0 if it is unknown, or if no rule needs it
	partition        *partition
	*details

	marked bool // it has a deletion vector
	sorted bool // otherwise the span is unknown
	small  bool // see isSmall
	large  bool // it may be one of the large files of a tree. New ones have half of the target size or more
	parked bool // it is excluded, so its partition keeps it apart
	gone   bool // it has left the census
}

// details are the texts of a file. Most files of a large table need none.
type details struct {
	path string // set at least for a file with a deletion vector
	span
}

var noDetails = &details{}

// fileOf returns a file without its Ref and its partition. It keeps no memory of the add.
func (c *compactor) fileOf(add *action.Add) file {
	return c.fileWith(add, storedadds.RecordsIn([]byte(add.Stats)))
}

// fileWith is like fileOf, for an add without statistics. records may be [storedadds.Unknown].
func (c *compactor) fileWith(add *action.Add, records int64) file {
	f := file{size: add.Size, modified: add.ModificationTime, deleted: deletedRows(add), details: noDetails}
	f.marked = add.DeletionVector != nil
	f.small = c.isSmall(add)
	f.records = max(records, 0)
	if s, sorted := spanOf(add, c.order.name); sorted {
		f.sorted = true
		f.details = &details{span: s}
	}
	f.large = c.order.isKey && f.sorted && f.size >= c.o.TargetBytes/8*3
	if f.marked {
		f.keepPath(add.Path)
	}
	return f
}

func (f *file) keepPath(path string) {
	if f.path == "" {
		f.details = &details{path: strings.Clone(path), span: f.span}
	}
}

// memory returns about what a file takes in a census.
func (f *file) memory() int64 {
	const entries = 40 // in a list and in a map
	bytes := int(unsafe.Sizeof(*f)) + entries
	if f.details != noDetails {
		bytes += int(unsafe.Sizeof(*f.details)) + len(f.path) + len(f.first) + len(f.last)
	}
	return int64(bytes)
}

// rows returns the number of rows without the deleted ones.
func (f *file) rows() int64 { return max(f.records-f.deleted, 0) }

// bytes estimates the size without the deleted rows.
func (f *file) bytes() int64 { return max(int64(float64(f.size)*(1-f.deletedShare())), 0) }

func (f *file) deletedShare() float64 {
	if f.records <= 0 {
		return 0
	}
	return float64(f.deleted) / float64(f.records)
}

func deletedRows(add *action.Add) int64 {
	if add.DeletionVector == nil {
		return 0
	}
	return add.DeletionVector.Cardinality
}

func bytesIn(files []*file) (bytes int64) {
	for _, f := range files {
		bytes += f.bytes()
	}
	return bytes
}

// divide returns the files for which a function is true, and the others.
func divide(files []*file, chosen func(*file) bool) (yes, no []*file) {
	for _, f := range files {
		if chosen(f) {
			yes = append(yes, f)
		} else {
			no = append(no, f)
		}
	}
	return yes, no
}

func isLarge(f *file) bool { return f.large }

// sortByAge sorts files of the same age by their paths if the census has kept these, and else leaves their order.
func sortByAge(files []*file) {
	hasPaths := !slices.ContainsFunc(files, func(f *file) bool { return f.path == "" })
	keys := &keyList{offsets: make([]int, 1, len(files)+1), data: make([]byte, 0, 8*len(files))}
	for _, f := range files {
		const signBit = 1 << 63 // flipping it makes the bytes of numbers sort as the numbers do
		keys.data = binary.BigEndian.AppendUint64(keys.data, uint64(f.modified)^signBit)
		if hasPaths {
			keys.data = append(keys.data, f.path...)
		}
		keys.offsets = append(keys.offsets, len(keys.data))
	}
	unsorted := slices.Clone(files)
	for i, file := range new(radixSorter).sort(keys) {
		files[i] = unsorted[file]
	}
}

// partitionKey returns the same key for a file that lacks a partition value as for one that has NULL.
func (c *compactor) partitionKey(add *action.Add) string {
	return live.PartitionKey(datacolumn.WithNulls(c.schema, add.PartitionValues))
}

// hasOddPartition reports whether a file has no partition values, has a key that is no partition column's, or lacks the
// value of a NOT NULL column. The committer would reject its copy, which must not stop the work on other files.
func (c *compactor) hasOddPartition(add *action.Add) bool {
	values := datacolumn.WithNulls(c.schema, add.PartitionValues)
	violates := func(name string) bool {
		column, err := c.schema.Lookup(name)
		return err == nil && !column.Nullable && values[column.Physical[0]] == nil
	}
	return len(values) != len(c.schema.PartitionColumns) || slices.ContainsFunc(c.schema.PartitionColumns, violates)
}

// partitionValues undoes [live.PartitionKey]. A map takes ten times the memory of its key, so partitions keep none.
func partitionValues(key string) map[string]*string {
	next := func() *string {
		quoted, _ := strconv.QuotedPrefix(key)
		key = key[len(quoted)+1:] // with the separator
		text, err := strconv.Unquote(quoted)
		if err != nil { // a NULL has no text
			return nil
		}
		return &text
	}
	values := map[string]*string{}
	for key != "" {
		name := *next()
		values[name] = next()
	}
	return values
}
