package colstats

import (
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// Encoded has the facts about one column of a batch, as kernels read them. Files may share an entry, like the rows of
// a dictionary array. So a partition value is converted and tested once, and files without facts cost nothing.
//
// It serves package vectorized. Most programs need only [Batch.Facts].
type Encoded struct {
	// Entries has Len rows, and may lack heads. Without Codes, its strings are only valid as long as the batch, and
	// decimals may have 64 bits.
	Entries Facts
	Len     int
	// Codes has the entry of each file. It is nil if entry i belongs to file i.
	Codes []uint16
	// Pending means that the column has not been read yet: see [RawDemand].
	Pending bool

	blank bool // nothing is known about any file

	refs atomic.Int64
	mem  memory.Allocator
	// lasting is the allocator for strings that callers may keep, if the memory of the entries is reused; else nil.
	lasting memory.Allocator

	codeMemory *memory.Buffer // nil if the garbage collector frees Codes

	keysOnce sync.Once
	keys     Keys

	factsOnce sync.Once
	facts     atomic.Pointer[Facts] // nil until needed
}

// newEncoded returns a column with one reference. It takes over the caller's references to the bounds.
func newEncoded(entries Facts, n int, mem memory.Allocator) *Encoded {
	e := &Encoded{Entries: entries, Len: n, mem: mem}
	e.refs.Store(1)
	return e
}

func (e *Encoded) retained() *Encoded {
	e.refs.Add(1)
	return e
}

func (e *Encoded) release() {
	if e == nil || e.refs.Add(-1) != 0 {
		return
	}
	e.Entries.release()
	if e.codeMemory != nil {
		e.codeMemory.Release()
	}
	e.keys.release()
	if f := e.facts.Load(); f != nil {
		f.release()
	}
}

// Facts returns the facts with a row for each file. The first call may copy them. The batch owns the result.
func (e *Encoded) Facts() *Facts {
	if e.isPlain() && (e.Entries.LowerHeads != nil || !e.Entries.hasTexts()) {
		return &e.Entries
	}
	e.factsOnce.Do(func() {
		f := e.Entries
		switch {
		case e.Codes != nil:
			f = f.gather(e.mem, e.Codes)
		case isNarrow(f.Lower):
			t, _ := ArrowType(f.Column.Type)
			f.Lower = widened(e.mem, t, fixedValues[int64](f.Lower))
			f.Upper = widened(e.mem, t, fixedValues[int64](f.Upper))
		case e.lasting != nil:
			f.Lower = withTexts(e.lasting, f.Lower, nil, nil)
			f.Upper = withTexts(e.lasting, f.Upper, nil, nil)
		default:
			f.retain()
		}
		f.addHeads()
		e.facts.Store(&f)
	})
	return e.facts.Load()
}

// isPlain reports whether the entries are the files, with bounds of the type [ArrowType].
func (e *Encoded) isPlain() bool { return e.Codes == nil && !isNarrow(e.Entries.Lower) }

// byFile is like Facts, for callers that need no heads and keep no strings.
func (e *Encoded) byFile() *Facts {
	if e.isPlain() {
		return &e.Entries
	}
	return e.Facts()
}

// firstEntry has the codes of files that all share one entry. It is never modified.
var firstEntry [MaxBatchLen]uint16

// scattered returns a column of n files, in which the given rows have the facts of e's files. There is at least one
// other row, and nothing is known about these.
func (e *Encoded) scattered(mem memory.Allocator, rows []int, n int) *Encoded {
	codes := make([]uint16, n)
	sources := make([]uint16, 1+len(rows)) // entry 0 is for the other rows
	for i, row := range rows {
		codes[row] = uint16(1 + i)
		sources[1+i] = uint16(i)
	}
	s := newEncoded(e.byFile().gather(mem, sources), len(sources), mem)
	s.Codes = codes
	for _, b := range s.Entries.bitmaps() {
		if *b != nil {
			bitset.Clear(*b, 0)
		}
	}
	return s
}

// with is [Facts.with] for the files of two columns.
func (e *Encoded) with(mem memory.Allocator, rows []int, other *Encoded) *Encoded {
	files := e.Len
	if e.Codes != nil {
		files = len(e.Codes)
	}
	return newEncoded(e.byFile().with(mem, rows, other.byFile()), files, mem)
}

// taken returns a column of some files.
func (e *Encoded) taken(mem memory.Allocator, files []uint16) *Encoded {
	entries := files
	if e.Codes != nil {
		entries = make([]uint16, len(files))
		for i, file := range files {
			entries[i] = e.Codes[file]
		}
	}
	var t *Encoded
	if e.Codes != nil && e.Len <= len(files) { // the files still share their entries
		t = newEncoded(e.Entries, e.Len, mem)
		t.Entries.retain()
		t.Codes = entries
	} else {
		t = newEncoded(e.Entries.gather(mem, entries), len(files), mem)
	}
	t.Pending = e.Pending
	t.blank = e.blank
	return t
}

// bytes returns how much memory the column takes. It counts keys and heads even before they are made.
func (e *Encoded) bytes() int64 {
	n := e.Entries.bytes() + 2*int64(len(e.Codes))
	if e.Entries.hasKeys() && e.Entries.LowerHeads == nil && !isNarrow(e.Entries.Lower) {
		n += 16 * int64(e.Len)
	}
	if f := e.facts.Load(); f != nil && f.Lower != e.Entries.Lower {
		n += f.bytes()
	} else if e.Entries.hasTexts() && e.Entries.LowerHeads == nil {
		n += 16 * int64(e.Len)
	}
	return n
}

func (f *Facts) bytes() (n int64) {
	for _, a := range []arrow.Array{f.Lower, f.Upper} {
		if a != nil {
			n += int64(a.Data().SizeInBytes())
		}
	}
	n += 8 * int64(len(f.LowerHeads)+len(f.UpperHeads)+len(f.Bounded)+len(f.NoNull)+len(f.AllNull)+len(f.MayNaN))
	return n
}
