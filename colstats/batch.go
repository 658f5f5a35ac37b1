package colstats

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// A Batch holds the facts for a layout's demands in up to [MaxBatchLen] files, in log order. It is immutable and safe
// for concurrent use. A new batch has one reference. The last Release frees its arrays.
type Batch struct {
	layout *Layout
	n      int
	paths  arrow.Array // a type that isText accepts; nil if paths are read on demand, or not at all
	late   LatePaths   // nil unless paths are read on demand
	lines  LateLines   // nil unless whole adds are available
	facts  []Facts
	mem    memory.Allocator
	refs   atomic.Int64
	owner  *Batch // the batch that owns the arrays, if that is another one

	once   sync.Once
	record arrow.RecordBatch
}

// Len returns the number of files.
func (b *Batch) Len() int { return b.n }

// Layout returns the layout that the batch was made for.
func (b *Batch) Layout() *Layout { return b.layout }

// Facts returns what is known about the column of demand i. The batch owns it.
func (b *Batch) Facts(i int) *Facts { return &b.facts[i] }

// Path returns the path of the add in the given row as the log spells it, percent-encoded. It returns "" if the reader
// left paths out. The caller may keep the string. Only a reader that reads paths on demand (Raw.LatePaths) can cause an
// error: the file is in the batch, but its name could not be read.
func (b *Batch) Path(row int) (string, error) {
	switch {
	case b.late != nil:
		path, err := b.late.Path(row)
		return strings.Clone(path), err
	case b.paths != nil && b.paths.IsValid(row):
		return strings.Clone(textAt(b.paths, row)), nil // readers reuse the memory of paths
	}
	return "", nil
}

// textAt returns a string of any array that isText accepts, without copying it.
func textAt(a arrow.Array, i int) string {
	switch a := a.(type) {
	case *array.String:
		return a.Value(i)
	case *array.LargeString:
		return a.Value(i)
	case *array.Binary:
		return a.ValueString(i)
	case *array.LargeBinary:
		return a.ValueString(i)
	case *array.StringView:
		return a.Value(i)
	case *array.Dictionary:
		return textAt(a.Dictionary(), a.GetValueIndex(i))
	}
	panic(fmt.Sprintf("colstats: text of a %s array", a.DataType())) // a bug: isText wasn't called
}

// isText reports whether an array holds strings, or bytes that may be strings.
func isText(t arrow.DataType) bool {
	switch t.ID() {
	case arrow.STRING, arrow.LARGE_STRING, arrow.BINARY, arrow.LARGE_BINARY, arrow.STRING_VIEW:
		return true
	case arrow.DICTIONARY:
		return isText(t.(*arrow.DictionaryType).ValueType)
	}
	return false
}

// Record returns the batch as Arrow columns. The first is "path", if there are paths that aren't read on demand. Then
// each demand i has "i.lower" and "i.upper" if it has bounds, which are null where nothing is proven, followed by
// "i.noNull" and "i.allNull". The batch owns the record.
func (b *Batch) Record() arrow.RecordBatch {
	b.once.Do(func() {
		var fields []arrow.Field
		var columns []arrow.Array
		add := func(name string, a arrow.Array) {
			fields = append(fields, arrow.Field{Name: name, Type: a.DataType(), Nullable: true})
			columns = append(columns, a)
		}
		if b.paths != nil {
			add("path", b.ownPaths())
		}
		for i := range b.facts {
			f, name := &b.facts[i], strconv.Itoa(i)
			if f.Lower != nil {
				add(name+".lower", masked(b.mem, f.Lower, f.Bounded))
				add(name+".upper", masked(b.mem, f.Upper, f.Bounded))
			}
			add(name+".noNull", newArray(arrow.FixedWidthTypes.Boolean, b.n, bitsBuffer(b.mem, f.NoNull, 0, b.n)))
			add(name+".allNull", newArray(arrow.FixedWidthTypes.Boolean, b.n, bitsBuffer(b.mem, f.AllNull, 0, b.n)))
		}
		b.record = array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, int64(b.n))
		for _, a := range columns {
			a.Release()
		}
	})
	return b.record
}

// ownPaths returns the paths in memory that no reader reuses, because Arrow hands out strings without copying them.
func (b *Batch) ownPaths() arrow.Array {
	if arrow.IsBinaryLike(b.paths.DataType().ID()) {
		if own, err := array.Concatenate([]arrow.Array{b.paths}, b.mem); err == nil {
			return own
		}
	}
	b.paths.Retain()
	return b.paths
}

// Bytes returns how much memory the facts and paths of the batch take. Batches from [Batch.Select] share theirs.
func (b *Batch) Bytes() (n int64) {
	if b.paths != nil {
		n = int64(b.paths.Data().SizeInBytes())
	}
	for i := range b.facts {
		f := &b.facts[i]
		for _, a := range []arrow.Array{f.Lower, f.Upper} {
			if a != nil {
				n += int64(a.Data().SizeInBytes())
			}
		}
		n += 8 * int64(len(f.LowerHeads)+len(f.UpperHeads)+len(f.Bounded)+len(f.NoNull)+len(f.AllNull)+len(f.MayNaN))
		if s := f.Sketch; s != nil {
			n += int64(8*len(s.Codes) + 2*(len(s.Lower)+len(s.Upper)+len(s.Ranks)+len(s.Reach)) + len(s.LowerFences) +
				len(s.UpperFences))
		}
	}
	return n
}

// Retain adds a reference.
func (b *Batch) Retain() {
	if refs := b.refs.Add(1); asserting && refs <= 1 {
		panic("colstats: a batch was retained after its last release")
	}
}

// Release drops a reference. The last one also releases the reader of paths on demand.
func (b *Batch) Release() {
	refs := b.refs.Add(-1)
	if asserting && refs < 0 {
		panic("colstats: a batch was released too often")
	}
	if refs != 0 {
		return
	}
	if b.record != nil {
		b.record.Release()
	}
	if b.owner != nil {
		b.owner.Release()
		return
	}
	if b.paths != nil {
		b.paths.Release()
	}
	if b.late != nil {
		b.late.Release()
	}
	if b.lines != nil {
		b.lines.Release()
	}
	for i := range b.facts {
		b.facts[i].release()
	}
}

// minSketched is the number of files from which on a search in a sketch is faster than reading all bounds.
const minSketched = 1024

// sketched returns the batch with sketches of its columns. It shares everything else with b, which it retains.
func (b *Batch) sketched() *Batch {
	b.Retain()
	s := &Batch{
		layout: b.layout, n: b.n, paths: b.paths, late: b.late, lines: b.lines, facts: slices.Clone(b.facts),
		mem: b.mem, owner: b,
	}
	s.refs.Store(1)
	for i := range s.facts {
		if f := &s.facts[i]; f.Sketch == nil && b.n >= minSketched {
			f.Sketch = NewSketch(f, b.n)
		}
	}
	return s
}

// Select returns the batch with the columns of another layout of the same table. It shares everything with b, which it
// retains. It returns nil if b lacks one of the columns, or something that the layout demands of it.
func (b *Batch) Select(layout *Layout) *Batch {
	places := b.layout.places(layout)
	if places == nil {
		return nil
	}
	return b.chosen(layout, places)
}

// places returns where the demands of another layout are in l, or nil if l lacks one.
func (l *Layout) places(of *Layout) []int {
	places := make([]int, len(of.Demands))
	for i, want := range of.Demands {
		places[i] = slices.IndexFunc(l.Demands, func(d Demand) bool {
			return d.Column == want.Column && (d.Bounds || !want.Bounds) && (d.Nulls || !want.Nulls)
		})
		if places[i] < 0 {
			return nil
		}
	}
	return places
}

// chosen returns the batch with some of its columns.
func (b *Batch) chosen(layout *Layout, places []int) *Batch {
	b.Retain()
	s := &Batch{
		layout: layout, n: b.n, paths: b.paths, late: b.late, lines: b.lines, facts: make([]Facts, len(places)),
		mem: b.mem, owner: b,
	}
	s.refs.Store(1)
	for i, place := range places {
		s.facts[i] = b.facts[place]
	}
	return s
}
