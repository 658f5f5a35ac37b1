package colstats

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/log/storedadds"
)

// A Batch holds the facts for a layout's demands in up to [MaxBatchLen] files, in log order. It is immutable and safe
// for concurrent use. A new batch has one reference. The last Release frees its arrays.
type Batch struct {
	// Columns has the fields of the adds that one of deltaskip's own scans has asked for. Otherwise it is nil.
	Columns *storedadds.Columns

	layout *Layout
	n      int
	paths  arrow.Array // a type that isText accepts; nil if paths are read on demand, or not at all
	late   LatePaths   // nil unless paths are read on demand
	lines  LateLines   // nil unless whole adds are available
	facts  []*Encoded  // by demand; the batch has a reference to each
	mem    memory.Allocator
	refs   atomic.Int64
	owner  *Batch // the batch that owns the paths and lines, if that is another one

	once   sync.Once
	record arrow.RecordBatch
}

// Len returns the number of files.
func (b *Batch) Len() int { return b.n }

// Layout returns the layout that the batch was made for.
func (b *Batch) Layout() *Layout { return b.layout }

// Facts returns what is known about the column of demand i. The batch owns it.
func (b *Batch) Facts(i int) *Facts { return b.facts[i].Facts() }

// Encoded is like [Batch.Facts], but returns the form that kernels read.
func (b *Batch) Encoded(i int) *Encoded { return b.facts[i] }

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
			f, name := b.Facts(i), strconv.Itoa(i)
			if f.Lower != nil {
				add(name+".lower", masked(b.mem, f.Lower, f.Bounded))
				add(name+".upper", masked(b.mem, f.Upper, f.Bounded))
			}
			add(name+".noNull", booleanArray(b.mem, f.NoNull, b.n))
			add(name+".allNull", booleanArray(b.mem, f.AllNull, b.n))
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
	for _, e := range b.facts {
		n += e.bytes()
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
	for _, e := range b.facts {
		e.release()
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
}

// derived returns a batch of the same files with other columns, whose references it takes over. It retains b.
func (b *Batch) derived(layout *Layout, column func(demand int) *Encoded) *Batch {
	b.Retain()
	d := &Batch{
		layout: layout, n: b.n, paths: b.paths, late: b.late, lines: b.lines,
		facts: make([]*Encoded, len(layout.Demands)), mem: b.mem, owner: b,
	}
	d.refs.Store(1)
	for i := range d.facts {
		d.facts[i] = column(i)
	}
	return d
}

// Refined returns the batch with the facts of another one, which has some of its demands and some of its files. rows
// has the position of each of these files in b, in ascending order, and may be nil if they are all. The other files
// keep their facts. other must come from [NewBatch]. The caller releases the result.
func (b *Batch) Refined(other *Batch, rows []int) *Batch {
	return b.derived(b.layout, func(i int) *Encoded {
		switch j := slices.Index(other.layout.Demands, b.layout.Demands[i]); {
		case j < 0, other.n == 0 && !b.facts[i].Pending:
			return b.facts[i].retained()
		case other.n == 0:
			var o Options
			if other.facts[j].Entries.Lower != nil {
				o.Trust = BooleanBounds // without it, a boolean column would lose its arrays
			}
			r := newReader(other.layout, o)
			return r.unknown(&r.columns[j], b.n, b.mem)
		case other.n == b.n:
			return other.facts[j].retained()
		case b.facts[i].blank:
			return other.facts[j].scattered(b.mem, rows, b.n)
		default:
			return b.facts[i].with(b.mem, rows, other.facts[j])
		}
	})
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
	if of == nil {
		return nil
	}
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

// check returns an error for a layout for which no batch can be made.
func (l *Layout) check() error {
	if l == nil {
		return errors.New("the layout is nil: pass the Layout of a program")
	}
	if i := slices.IndexFunc(l.Demands, func(d Demand) bool { return d.Column == nil }); i >= 0 {
		return fmt.Errorf("demand %d of the layout has no column: pass the Layout of a program", i)
	}
	return nil
}

// chosen returns the batch with some of its columns.
func (b *Batch) chosen(layout *Layout, places []int) *Batch {
	return b.derived(layout, func(i int) *Encoded { return b.facts[places[i]].retained() })
}
