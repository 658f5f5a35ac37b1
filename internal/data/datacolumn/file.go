package datacolumn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// A File is a data file of a table. Its bytes may be damaged, so use it, its columns and its groups within
// [leaf.Guard].
type File struct {
	*leaf.File
	ByID  bool // fields are found by their ids, not by their names
	table *schema.Table
	zone  *time.Location

	calendar *oldCalendar // nil until it is needed
	cached   cachedFile   // may be nil

	work       *budget.Work // of the open table; may be nil
	aheadBytes int64        // how much of a row group is requested before it is needed; 0 if reads take no round trip
}

// A cachedFile is a file of package filecache.
type cachedFile interface {
	// DoubtIndex says that the page index differs from the pages. The cache may have kept a damaged response.
	DoubtIndex()
}

// Open reads the footer of a data file. zone is the session time zone of the table's writers, or nil if it is unknown.
// It is needed for timestamps before 1900 that Spark wrote in its old calendar, unless the file names its zone.
func Open(data io.ReaderAt, size int64, limits leaf.Limits, table *schema.Table, zone *time.Location) (*File, error) {
	limits.RunBytes = maxAheadBytes
	parquet, err := leaf.Open(data, size, limits)
	if err != nil {
		return nil, err
	}
	f := &File{File: parquet}
	f.cached, _ = data.(cachedFile)
	if budgeted, ok := data.(interface{ Work() *budget.Work }); ok {
		f.work = budgeted.Work()
	}
	if stored, ok := data.(logstore.File); ok {
		parquet.Near = logstore.Near(stored)
		if !parquet.Near {
			f.aheadBytes = MaxReadAhead(f.work)
		}
	}
	return f.Reopen(table, zone), nil
}

// roundTripBytes is about what a store sends within a round trip. Reading further ahead gains nothing.
const roundTripBytes = 64 << 20

// MaxReadAhead returns how many bytes of a row group in a remote file are requested early by default.
func MaxReadAhead(work *budget.Work) int64 { return min(work.Share(), roundTripBytes) }

type readAheadKey struct{ host.Private }

// LimitReadAhead returns a context whose plans and decoders read ahead by at most the given bytes, in place of
// [MaxReadAhead]. The limit travels in a context because the calls in between are public, and know no budget.
func LimitReadAhead(ctx context.Context, bytes int64) context.Context {
	return context.WithValue(ctx, readAheadKey{}, bytes)
}

// window returns how many bytes a call reads ahead.
func (f *File) window(ctx context.Context) int64 {
	if limit, ok := ctx.Value(readAheadKey{}).(int64); ok && f.aheadBytes > 0 {
		return limit
	}
	return f.aheadBytes
}

// Reopen is like [Open] for a file whose footer has been read.
func (f *File) Reopen(table *schema.Table, zone *time.Location) *File {
	byID := table != nil && table.MappingMode() == "id"
	return &File{
		File: f.File, ByID: byID, table: table, zone: zone, cached: f.cached, work: f.work, aheadBytes: f.aheadBytes,
	}
}

// Near reports whether reads take no round trip.
func (f *File) Near() bool { return f.aheadBytes == 0 }

// ForSearch returns the same file, but reads less ahead: a search has few columns, and many files at once.
func (f *File) ForSearch() *File {
	narrow := *f
	narrow.aheadBytes /= 4
	return &narrow
}

// ForKeys is like ForSearch for columns of keys. They are worth a place on the local disk, even if they are read whole.
func (f *File) ForKeys() *File {
	keys := f.ForSearch()
	if !f.Small() {
		keys.File = f.File.Through(f.PageReader())
	}
	return keys
}

// Through returns the same file, but reads it through r, which has the needed pages in memory.
func (f *File) Through(r io.ReaderAt) *File {
	through := *f
	through.File = f.File.Through(r)
	through.aheadBytes = 0
	return &through
}

// Locate returns the node of a data column, or nil if the file lacks the column, which is NULL then.
func (f *File) Locate(c *schema.Column) (*leaf.Node, error) {
	if f.ByID && !hasIDs(f.Root) {
		return nil, errors.New("the table's columns are found by field id, but the file has none")
	}
	node := f.Root
	for depth := range c.Path {
		parent, err := f.table.Lookup(c.Path[:depth+1]...)
		if err != nil {
			return nil, err
		}
		if node, err = f.find(node, parent.Field); node == nil {
			return nil, err
		}
	}
	return node, nil
}

// find is like Child, but fails if the file lacks a field that is not NULL in old files.
func (f *File) find(node *leaf.Node, field *schema.Field) (*leaf.Node, error) {
	child, err := f.Child(node, field)
	if text, ok := field.Metadata["EXISTS_DEFAULT"]; child == nil && err == nil && ok && text != "NULL" {
		return nil, fmt.Errorf("the file lacks the column, which has the default %v", text)
	}
	return child, err
}

// FindsByID reports whether a field is found by its id. The fields of variants and of user-defined types have none.
func (f *File) FindsByID(field *schema.Field) bool {
	_, hasID := field.Metadata["delta.columnMapping.id"]
	return f.ByID && hasID
}

// Child returns the child of a node that has a field, or nil. It compares field ids, or names like other Delta readers:
// an exact match first, then a match in any letter case.
func (f *File) Child(node *leaf.Node, field *schema.Field) (*leaf.Node, error) {
	byID := f.FindsByID(field)
	var inOtherCase []*leaf.Node
	for _, c := range node.Children {
		switch {
		case byID && c.FieldID == int64(field.ID), !byID && c.Name == field.PhysicalName:
			return c, nil
		case !byID && strings.EqualFold(c.Name, field.PhysicalName):
			inOtherCase = append(inOtherCase, c)
		}
	}
	switch {
	case byID:
		return nil, nil
	case len(inOtherCase) == 0:
		return nil, f.CheckNames()
	case len(inOtherCase) == 1:
		return inOtherCase[0], nil
	}
	return nil, fmt.Errorf("the file has %s and %s", inOtherCase[0].Name, inOtherCase[1].Name)
}

// hasIDs reports whether some node below the given one has a field id.
func hasIDs(node *leaf.Node) bool {
	return slices.ContainsFunc(node.Children, func(c *leaf.Node) bool { return c.FieldID >= 0 || hasIDs(c) })
}

// An Error is an error about a column, or about a field, an element, a key or a value below it.
type Error struct {
	Column string // path with dots
	Err    error
}

func (e *Error) Error() string { return "column " + e.Column + ": " + e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// ColumnError adds the name of a column to an error.
func ColumnError(name string, err error) error { return &Error{name, err} }
