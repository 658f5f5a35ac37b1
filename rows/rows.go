package rows

import (
	"context"
	"errors"
	"io"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filter"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// Options control how rows are read. The zero value works.
type Options struct {
	Allocator memory.Allocator // allocates all Arrow buffers; nil means memory.DefaultAllocator
	// Zone is the session time zone of the writers, as in [colstats.Options]; nil means unknown.
	Zone *time.Location
	// Program is the result of compiling the same reads, if the caller has done that; nil means that Compile does it.
	Program *vectorized.Program
	// AnyReader is for reads that another engine may have done. It makes a partition value an error if readers disagree
	// about it, such as the empty string, which is NULL only to some.
	AnyReader bool
	Limits
}

// A Matcher finds the rows that the reads of a transaction may have seen. It is immutable and safe for concurrent use.
type Matcher struct {
	reads   []*predicate.Predicate  // the reads, or groups of them; a nil read matches every row
	given   *predicate.Alternatives // nil unless reads has the groups of these
	program *vectorized.Program     // all reads, compiled; nil if there are none
	columns []*schema.Column        // columns of all reads, without duplicates
	inside  []*schema.Column        // those of them whose elements or fields a read needs
	anyNil  bool                    // some read is nil
	table   *schema.Table
	o       Options

	only       *filter.Filter            // of the first read, for the calls that take only one
	conditions func() *filter.Conditions // of that filter
	filters    *sync.Map                 // from the index of a read to its *filter.Filter, once it has had a candidate
}

// Compile prepares the reads of one transaction. All must be bound to the same table. A nil read reads the whole table.
func Compile(reads []*predicate.Predicate, o Options) (*Matcher, error) {
	o.Allocator = zeroed.Allocator(o.Allocator)
	m := &Matcher{reads: reads, o: o, filters: new(sync.Map)}
	if len(reads) == 0 {
		return m, nil
	}
	if m.program = o.Program; m.program == nil {
		var err error
		options := vectorized.Options{Verdicts: len(reads) == 1, Workers: 1}
		if m.program, err = vectorized.Compile(reads, options); err != nil {
			return nil, err
		}
	}
	m.only = filter.New(reads[0], m.program)
	m.conditions = sync.OnceValue(func() *filter.Conditions { return filter.Split(m.only) })
	for _, p := range reads {
		if p == nil {
			m.anyNil = true
			continue
		}
		m.table = p.Table
		for _, c := range p.Columns() {
			if !slices.Contains(m.columns, c) {
				m.columns = append(m.columns, c)
			}
			if p.LooksInside(c) && !slices.Contains(m.inside, c) {
				m.inside = append(m.inside, c)
			}
		}
	}
	return m, nil
}

// CompileAll is like [Compile], for the result of [predicate.BindAll]. That is faster for many reads, because a read is
// bound by itself only if it may match a row.
func CompileAll(reads *predicate.Alternatives, o Options) (m *Matcher, err error) {
	if reads.Err != nil {
		return nil, reads.Err
	}
	if o.Program == nil && reads.Len() > 0 {
		if o.Program, err = vectorized.CompileAll(reads, vectorized.Options{Workers: 1}); err != nil {
			return nil, err
		}
	}
	groups := make([]*predicate.Predicate, len(reads.Groups))
	for i, g := range reads.Groups {
		groups[i] = g.Predicate
	}
	if m, err = Compile(groups, o); err != nil {
		return nil, err
	}
	if len(groups) < reads.Len() { // otherwise each group is one read
		m.given = reads
	}
	return m, nil
}

func (m *Matcher) numReads() int {
	if m.given != nil {
		return m.given.Len()
	}
	return len(m.reads)
}

// read returns one read, which is nil if it matches every row.
func (m *Matcher) read(i int) (*predicate.Predicate, error) {
	if m.given == nil {
		return m.reads[i], nil
	}
	f := m.given.Read(i)
	return f.Whole, f.Err
}

// A File is a data file with the details from its add action.
type File struct {
	Data            Data
	PartitionValues map[string]*string     // by physical name, as in the add action; nil is NULL
	Deleted         *deletionvector.Vector // rows that were deleted from the table
	Among           *deletionvector.Vector // restricts the search to these rows; nil means all rows

	// Evaluated counts the rows on which predicates were evaluated, over all scans. Read it only after the scans have
	// ended.
	Evaluated int64
}

func (f *File) mask() datacolumn.Mask { return datacolumn.Mask{Among: f.Among, Deleted: f.Deleted} }

// Data is an open parquet file.
type Data interface {
	io.ReaderAt
	Size() int64 // bytes
}

// A Hit is a row that matches a read.
type Hit struct {
	Row  int64 // physical position in the data file, from 0
	Read int   // index of the first matching read, in the order given to Compile
	// Unsure is true if this engine can't evaluate the predicate for the row. The row may or may not match.
	Unsure bool
}

// First returns the first hit, if there is one. It stops reading after the block of rows that has the hit.
func (m *Matcher) First(ctx context.Context, f *File) (hit Hit, found bool, err error) {
	for hit, err := range m.All(ctx, f) {
		return hit, err == nil, err
	}
	return Hit{}, false, nil
}

// All iterates over the hits. Iteration stops at the first error; there may be more hits after it.
func (m *Matcher) All(ctx context.Context, f *File) iter.Seq2[Hit, error] {
	return func(yield func(Hit, error) bool) {
		_, err := m.EachHit(ctx, f, func(h Hit) error {
			if !yield(h, nil) {
				return errStopped
			}
			return nil
		})
		if err != nil && !errors.Is(err, errStopped) {
			yield(Hit{}, err)
		}
	}
}

// MayMatch reports whether some read may match a row of the file, including deleted rows. It uses only the statistics
// in the file and reads no rows.
func (m *Matcher) MayMatch(f *File) (may bool, err error) {
	if m.program == nil {
		return false, nil
	}
	whole := *f
	whole.Deleted, whole.Among = nil, nil
	s := m.newScan(&whole)
	defer s.putBuffers()
	err = leaf.Guard(func() error {
		if err := s.open(); err != nil {
			return err
		}
		groups, err := s.selectRows(host.NoCaller, (*scan).mayMatch) // the file has its own context
		may = len(groups) > 0
		return err
	})
	if err != nil {
		return false, err
	}
	return may, nil
}

// errStopped reports that the caller stopped the iteration.
var errStopped = errors.New("stopped")
