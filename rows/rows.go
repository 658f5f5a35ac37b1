package rows

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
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
	reads   []*predicate.Predicate // a nil read matches every row
	program *vectorized.Program    // all reads, compiled; nil if there are none
	columns []*schema.Column       // columns of all reads, without duplicates
	table   *schema.Table
	values  bool // the caller compares the values itself, see Candidates
	o       Options

	conditions func() conditions // of the only read, for a [Search]
}

// Compile prepares the reads of one transaction. All must be bound to the same table. A nil read reads the whole table.
func Compile(reads []*predicate.Predicate, o Options) (*Matcher, error) {
	if o.Allocator == nil {
		o.Allocator = memory.DefaultAllocator
	}
	m := &Matcher{reads: reads, o: o}
	if len(reads) == 0 {
		return m, nil
	}
	m.conditions = sync.OnceValue(func() conditions { return splitRead(reads[0]) })
	if m.program = o.Program; m.program == nil {
		var err error
		if m.program, err = vectorized.Compile(reads, vectorized.Options{Workers: 1}); err != nil {
			return nil, fmt.Errorf("rows: %w", err)
		}
	}
	for _, p := range reads {
		if p == nil {
			continue
		}
		m.table = p.Table
		for _, c := range p.Columns() {
			if !slices.Contains(m.columns, c) {
				m.columns = append(m.columns, c)
			}
		}
	}
	return m, nil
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
		if err := m.hits(ctx, f, func(h Hit) bool { return yield(h, nil) }); err != nil && !errors.Is(err, errStopped) {
			yield(Hit{}, fmt.Errorf("rows: %w", err))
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
	defer s.release()
	err = leaf.Guard(func() error {
		if err := s.open(); err != nil {
			return err
		}
		groups, err := s.selectRows(context.Background()) // the file has its own context
		may = len(groups) > 0
		return err
	})
	if err != nil {
		return false, fmt.Errorf("rows: %w", err)
	}
	return may, nil
}

// errStopped reports that the caller stopped the iteration.
var errStopped = errors.New("stopped")

// A scan is one pass over a file.
type scan struct {
	*Matcher
	file     *File
	parquet  *datacolumn.File
	likely   bool               // the row group has probably passed the same statistics in the log
	columns  []columnSource     // parallel to Matcher.columns
	cursor   *datacolumn.Cursor // nil if the caller fetches the pages
	may      [][]uint64         // by read: which files or rows of the latest evaluation may match
	*buffers                    // nil after putBuffers
}

// buffers are reused from file to file, because most files take less time to search than new memory takes to fill.
type buffers struct {
	scratch vectorized.Scratch
	matches []byte // by code
}

var freeBuffers = sync.Pool{New: func() any { return new(buffers) }}

func (m *Matcher) newScan(f *File) *scan {
	return &scan{Matcher: m, file: f, may: make([][]uint64, len(m.reads)), buffers: freeBuffers.Get().(*buffers)}
}

func (s *scan) putBuffers() {
	if s.buffers != nil {
		freeBuffers.Put(s.buffers)
		s.buffers = nil
	}
}

// hits calls emit for each hit, until emit returns false.
func (m *Matcher) hits(ctx context.Context, f *File, emit func(Hit) bool) error {
	return m.scan(ctx, f, func(s *scan, b *block, rows rowRange, reads []int) error {
		return s.block(b, rows, reads, emit)
	})
}

// A visitor looks at a block of rows that the given reads may match. It loads the rows itself.
type visitor func(s *scan, b *block, rows rowRange, reads []int) error

// scan visits all rows that some read may match, going by the statistics in the file.
//
// It holds memory of the file's budget meanwhile, so visit must not wait for more. Programs can't: only the files that
// a table opens for itself have a budget.
func (m *Matcher) scan(ctx context.Context, f *File, visit visitor) error {
	if m.program == nil {
		return ctx.Err()
	}
	s := m.newScan(f)
	defer s.release()
	var groups []*wantedGroup
	var plans []*datacolumn.Plan
	err := leaf.Guard(func() (err error) {
		if err := s.open(); err != nil {
			return err
		}
		if groups, err = s.selectRows(ctx); err != nil {
			return err
		}
		plans, err = s.plan(ctx, groups)
		return err
	})
	if err != nil {
		return err
	}
	s.cursor = datacolumn.NewCursor(plans)
	defer s.cursor.Close()
	for i, g := range groups {
		if err := s.visitGroup(ctx, g, plans[i], visit); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// plan plans reading the ranges of some row groups.
func (s *scan) plan(ctx context.Context, groups []*wantedGroup) ([]*datacolumn.Plan, error) {
	wanted := make([]datacolumn.GroupRuns, len(groups))
	var candidates int64
	for i, g := range groups {
		wanted[i].Number = g.number
		for rows := range s.blocks(g.ranges) {
			wanted[i].Runs.Add(rows.first-g.first, rows.end-g.first)
		}
		candidates += wanted[i].Runs.Count()
	}
	file := s.parquet.ForSearch()
	if s.values {
		file = s.parquet.ForKeys()
	}
	return file.Plan(ctx, s.dataColumns(), wanted, s.parquet.ShortRange(candidates))
}

// blocks divides ranges into the rows that are evaluated at once, each with its reads.
func (s *scan) blocks(ranges []wantedRange) iter.Seq2[rowRange, []int] {
	return func(yield func(rowRange, []int) bool) {
		for _, r := range ranges {
			for at := r.first; at < r.end; at += blockRows {
				rows := rowRange{at, min(at+blockRows, r.end)}
				if !s.anyWanted(rows) {
					continue
				}
				if among := s.file.Among; among != nil {
					first, _ := among.Select(among.Rank(rows.first))
					last, _ := among.Select(among.Rank(rows.end) - 1)
					rows = rowRange{first, last + 1}
				}
				if !yield(rows, r.reads) {
					return
				}
			}
		}
	}
}

func (s *scan) open() (err error) {
	if s.parquet, err = datacolumn.Open(s.file.Data, s.file.Data.Size(), s.o.parquet(), s.table, s.o.Zone); err != nil {
		return err
	}
	for _, v := range []*deletionvector.Vector{s.file.Deleted, s.file.Among} {
		if last, ok := v.Max(); ok && last >= s.parquet.Rows {
			return fmt.Errorf("a vector names row %d of a file with %d rows", last, s.parquet.Rows)
		}
	}
	s.columns, err = s.resolve()
	return err
}

func (s *scan) release() {
	s.putBuffers()
	for i := range s.columns {
		if s.columns[i].constant != nil {
			s.columns[i].constant.Release()
		}
		if s.columns[i].upper != nil {
			s.columns[i].upper.Release()
		}
	}
}

// A rowRange is a range of rows. It includes first and excludes end.
type rowRange struct{ first, end int64 }

// blockRows is the number of rows to evaluate at once.
const blockRows = 4096

// visitGroup visits the ranges of a row group. It only jumps to their pages if that saves much reading.
// Otherwise it also compares the pages before them with the index.
func (s *scan) visitGroup(ctx context.Context, g *wantedGroup, plan *datacolumn.Plan, visit visitor) error {
	o := datacolumn.GroupOptions{Expected: g.indexes}
	cheap := s.parquet.Small() && (s.parquet.Near() || !plan.Few)
	if !cheap && (plan.Few || plan.Skipped > plan.Needed) {
		o = datacolumn.GroupOptions{UseIndex: true}
	}
	done, err := s.visitRanges(ctx, g, o, visit)
	if !errors.Is(err, leaf.ErrIndex) {
		return err
	}
	// The pages up to done were as their indexes say. After that, the indexes prove nothing.
	g.ranges = s.unpruned(rowRange{done, g.end})
	_, err = s.visitRanges(ctx, g, datacolumn.GroupOptions{}, visit)
	return err
}

// visitRanges returns the end of the last block that it has visited without an error, or else the start of the row
// group.
func (s *scan) visitRanges(
	ctx context.Context, g *wantedGroup, o datacolumn.GroupOptions, visit visitor,
) (done int64, err error) {
	var block *block
	err = leaf.Guard(func() (err error) {
		block, err = s.newBlock(ctx, g.number, g.first, o)
		return err
	})
	if err != nil {
		return g.first, err
	}
	defer block.close()
	done = g.first
	for rows, reads := range s.blocks(g.ranges) {
		if err := ctx.Err(); err != nil {
			return done, err
		}
		if err := visit(s, block, rows, reads); err != nil {
			return done, err
		}
		done = rows.end
	}
	return done, nil
}

// anyWanted reports whether some of the rows may be live and in File.Among.
func (s *scan) anyWanted(rows rowRange) bool {
	count := func(v *deletionvector.Vector) int64 { return v.Rank(rows.end) - v.Rank(rows.first) }
	if s.file.Among != nil && count(s.file.Among) == 0 {
		return false
	}
	return count(s.file.Deleted) < rows.end-rows.first
}

// wanted returns a bitmap of the given rows. Bits are set for live rows that File.Among includes.
func (s *scan) wanted(rows rowRange) []uint64 {
	n := int(rows.end - rows.first)
	live := make([]uint64, (n+63)/64)
	if s.file.Among != nil {
		s.file.Among.Bitmap(live, rows.first)
	} else {
		for i := range live {
			live[i] = ^uint64(0)
		}
	}
	if s.file.Deleted.Cardinality() > 0 {
		deleted := make(datacolumn.RowSet, len(live))
		s.file.Deleted.Bitmap(deleted, rows.first)
		datacolumn.RowSet(live).Remove(0, deleted)
	}
	if n%64 != 0 {
		live[n/64] &= 1<<(n%64) - 1
	}
	return live
}

// block emits the hits among the given rows. Only the given reads may match some of them.
func (s *scan) block(b *block, rows rowRange, reads []int, emit func(Hit) bool) error {
	err := leaf.Guard(func() error {
		if err := b.load(rows); err != nil {
			return err
		}
		return s.evaluate(b)
	})
	if err != nil {
		return err
	}
	s.file.Evaluated += rows.end - rows.first
	for word, live := range s.wanted(rows) {
		var candidates uint64
		for _, read := range reads {
			candidates |= s.may[read][word] & live
		}
		for ; candidates != 0; candidates &= candidates - 1 {
			b.Index = 64*word + bits.TrailingZeros64(candidates)
			hit := Hit{Row: rows.first + int64(b.Index)}
			for _, hit.Read = range reads {
				if s.may[hit.Read][word]>>(b.Index%64)&1 == 0 {
					continue
				}
				match := maybe
				err := leaf.Guard(func() (err error) {
					if s.inDoubt(hit.Read) {
						return nil
					}
					match, err = matches(s.reads[hit.Read], b)
					return err
				})
				if err != nil {
					return fmt.Errorf("row %d: %w", hit.Row, err)
				}
				if match == no {
					continue
				}
				hit.Unsure = match == maybe
				if !emit(hit) {
					return errStopped
				}
				break
			}
		}
	}
	return nil
}

// inDoubt reports whether a read depends on a partition value that is not known exactly. Then only the bounds of the
// value are known, and the read may match.
func (s *scan) inDoubt(read int) bool {
	return s.reads[read] != nil && slices.ContainsFunc(s.columns, func(c columnSource) bool {
		return c.upper != nil && slices.Contains(s.reads[read].Columns(), c.Column)
	})
}

// An answer is the result of matching a row.
type answer uint8

const (
	no answer = iota
	maybe
	yes
)

// matches reports whether a predicate is TRUE for the current row of b. The answer is maybe if this engine can't
// evaluate the predicate.
func matches(p *predicate.Predicate, b *block) (answer, error) {
	if p == nil {
		return yes, nil
	}
	v, err := p.Eval(b)
	if _, unknown := errors.AsType[*predicate.UnsupportedError](err); unknown {
		return maybe, nil
	}
	if err != nil || v.Null || v.I == 0 {
		return no, err
	}
	return yes, nil
}
