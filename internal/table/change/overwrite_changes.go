package change

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/schema"
)

// The stream of an overwrite may come from a scan of the same table, and it can't be read again. So the rows that the
// overwrite replaces must still be those of the version at which the call began (invariant 12).
//
// The log can't decide that. A compaction may carry a new row, and without deletion vectors, a change of other rows
// copies ours to a new file. So the check compares rows, but only in the files in which the two versions differ:
//
//	parts of files that only one version has ──► their rows that match ──► same number? ──► same values?

// An outdatedError says that other writers have changed the rows or the columns of an overwrite. Its conflict names the
// version in which the overwrite found that out.
type outdatedError struct {
	conflict *conflict.Conflict
	since    int64
	what     string // the other writers have done
}

func (e *outdatedError) Error() string {
	return fmt.Sprintf("conflict: other writers %s, between versions %d and %d. Nothing was written: "+
		"run the overwrite again, with rows that are up to date", e.what, e.since, e.conflict.Winner.Version)
}

func (e *outdatedError) Unwrap() error { return e.conflict }

// checkSameColumns returns an error if a column or field of an older version has another name in the view, or is gone.
// The new rows have the old names, so they would undo the migration even if no row has changed. old may be nil.
// All columns of a dropped table are gone, whatever the names in the new one.
func (v *View) checkSameColumns(old *conflict.Transaction) error {
	if old != nil && old.Metadata.ID != v.Txn.Metadata.ID {
		return live.ErrReplaced
	}
	if old == nil || old.Metadata.SchemaString == v.Txn.Metadata.SchemaString {
		return nil
	}
	m := old.Metadata
	before, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return err
	}
	path := lostField(before.Fields, v.Schema.Fields)
	if path == "" {
		return nil
	}
	c := RowConflict(conflict.MetadataChanged, v.Txn.ReadVersion)
	c.Reason = conflict.MetadataChange
	return &outdatedError{conflict: c, since: old.ReadVersion, what: "have renamed or dropped column " + path}
}

// lostField returns the path of an old field that is renamed or gone, or "". A field's physical name is its identity.
func lostField(old, now []*schema.Field) string {
	byName := make(map[string]*schema.Field, len(now))
	for _, f := range now {
		byName[f.Name] = f
	}
	for _, f := range old {
		same := byName[f.Name]
		if same == nil || same.PhysicalName != f.PhysicalName {
			return schema.QuoteName(f.Name)
		}
		if path := lostBelow(f.Type, same.Type); path != "" {
			return schema.QuoteName(f.Name) + "." + path
		}
	}
	return ""
}

// lostBelow is like lostField for the fields within a type, including those in lists and maps.
func lostBelow(old, now schema.Type) string {
	if old.Nested == nil {
		return ""
	}
	a, b := old.Nested, cmp.Or(now.Nested, &schema.Nested{})
	return cmp.Or(lostField(a.Fields, b.Fields), lostBelow(a.Key, b.Key), lostBelow(a.Elem, b.Elem))
}

// checkSameRows returns an error unless a read has the same rows in an older version as in that of the execution's
// view, where it has the given files. In doubt, the rows have changed.
func (x *execution) checkSameRows(
	ctx context.Context, old *conflict.Transaction, read conflict.Read, files []File,
) error {
	what := "have changed rows that the overwrite would replace"
	kind, err := x.compareRows(ctx, old, read, files)
	switch {
	case err != nil && ctx.Err() != nil:
		return NotCommitted(ctx)
	case err != nil:
		kind = conflict.ConcurrentWrite
		what = fmt.Sprintf("may %s (%s)", what, err)
	case kind == 0:
		return nil
	}
	c := RowConflict(kind, x.view.Txn.ReadVersion)
	c.NameRead(0, read)
	return &outdatedError{conflict: c, since: old.ReadVersion, what: what}
}

// compareRows returns the kind of the conflict for checkSameRows, or 0 if there is none.
func (x *execution) compareRows(
	ctx context.Context, old *conflict.Transaction, read conflict.Read, files []File,
) (conflict.Kind, error) {
	v := x.view
	switch {
	case old.Metadata.ID != v.Txn.Metadata.ID:
		return 0, errors.New("another table has taken the place of this one")
	case old.ReadVersion == v.Txn.ReadVersion:
		return 0, nil
	}
	if x.sandbox != nil { // its files have the transaction's own writes
		var err error
		if files, err = x.Table.FilesFor(ctx, v.Txn, &live.Need{}, read); err != nil {
			return 0, err
		}
	}
	then := *v.Txn // the read has the names of the newer definition
	then.ReadVersion = old.ReadVersion
	before, err := x.Table.FilesFor(ctx, &then, &live.Need{}, read)
	if err != nil {
		return 0, err
	}
	gone, goneRows, err := x.rowsOnlyIn(ctx, read, before, files)
	if err != nil {
		return 0, err
	}
	come, comeRows, err := x.rowsOnlyIn(ctx, read, files, before)
	switch {
	case err != nil:
		return 0, err
	case comeRows > goneRows:
		return conflict.ConcurrentAppend, nil
	case comeRows < goneRows:
		return conflict.ConcurrentDeleteRead, nil
	case comeRows == 0:
		return 0, nil
	}
	seed := maphash.MakeSeed()
	goneSum, err := x.sumOfHashes(ctx, seed, gone)
	if err != nil {
		return 0, err
	}
	comeSum, err := x.sumOfHashes(ctx, seed, come)
	if err != nil || comeSum == goneSum {
		return 0, err
	}
	return conflict.ConcurrentDeleteRead, nil
}

// rowsOnlyIn returns the rows that match a read, and are live in one list of files but not in another.
func (x *execution) rowsOnlyIn(
	ctx context.Context, read conflict.Read, own, other []File,
) (matching []*FilePart, rows int64, err error) {
	v := x.view
	where, err := v.compile(read)
	if err != nil {
		return nil, 0, err
	}
	parts, err := v.PartsOnlyIn(ctx, own, other)
	if err != nil {
		return nil, 0, err
	}
	for i := range parts {
		matching = append(matching, &parts[i])
	}
	little := func(*FilePart) int64 { return littleBytes }
	err = eachInBudget(ctx, x, matching, little, func(ctx context.Context, p *FilePart) error {
		marks, err := v.searchRows(ctx, where, File{Add: p.Add})
		if p.among != nil {
			marks.Rows = marks.Rows.AndNot(marks.Rows.AndNot(p.among))
		}
		p.among = marks.Rows
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	matching = slices.DeleteFunc(matching, func(p *FilePart) bool { return p.among.Cardinality() == 0 })
	for _, p := range matching {
		rows += p.among.Cardinality()
	}
	return matching, rows, nil
}

// sumOfHashes returns a fingerprint of some rows that doesn't depend on their order, and takes no memory for them.
// It fails for a file that has a column whose type Arrow lacks, such as geometry. In other files, that column is NULL.
func (x *execution) sumOfHashes(ctx context.Context, seed maphash.Seed, parts []*FilePart) (uint64, error) {
	v := x.view
	var sum atomic.Uint64
	size := func(p *FilePart) int64 { return p.Size }
	err := eachInBudget(ctx, x, parts, size, func(ctx context.Context, p *FilePart) error {
		source, leave, err := v.enterReading(ctx, p.Add)
		if err != nil {
			return err
		}
		defer leave()
		o := datafile.ReadOptions{Allocator: x.o.Files.Allocator, Among: p.among, Zone: v.Zone}
		var text []byte
		for batch, err := range v.Files.Read(ctx, source, p.Add, o) {
			if err != nil {
				return err
			}
			for row := range int(batch.NumRows()) {
				text = text[:0]
				for _, column := range batch.Columns() {
					text = appendValue(text, column, row)
				}
				sum.Add(maphash.Bytes(seed, text))
			}
		}
		return nil
	})
	return sum.Load(), err
}

// appendValue appends bytes that identify entry i of an array in the stored form, among the values of its type.
func appendValue(dst []byte, a arrow.Array, i int) []byte {
	if a.IsNull(i) {
		return append(dst, 0)
	}
	dst = append(dst, 1)
	switch a := a.(type) {
	case *array.Boolean:
		return append(dst, a.ValueStr(i)...)
	case *array.Float32:
		return appendFloat(dst, float64(a.Value(i)))
	case *array.Float64:
		return appendFloat(dst, a.Value(i))
	case *array.String:
		return append(binary.AppendVarint(dst, int64(a.ValueLen(i))), a.Value(i)...)
	case *array.Binary:
		return append(binary.AppendVarint(dst, int64(a.ValueLen(i))), a.Value(i)...)
	case *array.Struct:
		for f := range a.NumField() {
			dst = appendValue(dst, a.Field(f), i)
		}
		return dst
	case array.ListLike:
		from, to := a.ValueOffsets(i)
		dst = binary.AppendVarint(dst, to-from)
		for element := from; element < to; element++ {
			dst = appendValue(dst, a.ListValues(), int(element))
		}
		return dst
	}
	width := a.DataType().(arrow.FixedWidthDataType).Bytes()
	start := (a.Data().Offset() + i) * width
	return append(dst, a.Data().Buffers()[1].Bytes()[start:start+width]...)
}

// appendFloat appends the bits of a number. All NaNs are the same, because other engines don't keep their bits.
func appendFloat(dst []byte, v float64) []byte {
	if math.IsNaN(v) {
		v = math.NaN()
	}
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v))
}
