package rows

import (
	"cmp"
	"context"
	"sync"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filter"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A scan is one pass over a file.
type scan struct {
	*Matcher
	file    *File
	parquet *datacolumn.File
	columns []columnSource      // parallel to Matcher.columns
	scratch *vectorized.Scratch // nil after putBuffers

	// These are by read, for the current batch.
	may      [][]uint64       // which rows may match; empty if none may
	outcomes []filter.Outcome // empty until one of the read's candidates is reached
}

// freeScratch is reused from file to file, because most files take less time to search than new memory takes to fill.
var freeScratch = sync.Pool{New: func() any { return new(vectorized.Scratch) }}

func (m *Matcher) newScan(f *File) *scan {
	return &scan{Matcher: m, file: f, scratch: freeScratch.Get().(*vectorized.Scratch)}
}

func (s *scan) putBuffers() {
	if s.scratch != nil {
		freeScratch.Put(s.scratch)
		s.scratch = nil
	}
}

type batchVisitor = func(*datacolumn.Batch) error

// scan decodes the rows of the zones that a filter keeps. It returns the number of physical rows in the file. prepare
// gives the decoder its columns or its sieve, and returns the visitor of its batches.
//
// It holds memory of the file's budget meanwhile, so the library's own visitor must not wait for more. A program's may,
// for example by a commit.
func (m *Matcher) scan(
	ctx context.Context, f *File, keep zoneFilter, prepare func(*scan, *datacolumn.Decoder) batchVisitor,
) (int64, error) {
	if m.program == nil {
		return 0, ctx.Err()
	}
	s := m.newScan(f)
	defer s.putBuffers()
	var groups []datacolumn.GroupRuns
	var plans []*datacolumn.Plan
	err := leaf.Guard(func() (err error) {
		if err := s.open(); err != nil {
			return err
		}
		if groups, err = s.selectRows(ctx, keep); err != nil {
			return err
		}
		sparse := s.parquet.ShortRange(datacolumn.CountRows(groups))
		plans, err = s.parquet.ForSearch().Plan(ctx, s.dataColumns(), groups, sparse)
		return err
	})
	if err != nil {
		return 0, err
	}
	d := &datacolumn.Decoder{File: s.parquet, Allocator: s.o.Allocator, Wanted: f.mask()}
	d.Cursor = datacolumn.NewCursor(plans)
	defer d.Cursor.Close()
	d.Cursor.Wary = true
	visit := prepare(s, d)
	cached, ok := f.Data.(interface{ Public() bool })
	mayWait := ok && cached.Public()
	err = d.Decode(ctx, groups, func(b *datacolumn.Batch) error {
		if mayWait {
			d.Cursor.Detach()
		}
		return visit(b)
	})
	if sieve, ok := d.Sieve.(*filter.Sieve); ok {
		f.Evaluated += sieve.Evaluated
	}
	return s.parquet.Rows, cmp.Or(err, ctx.Err())
}

func (s *scan) open() (err error) {
	if s.parquet, err = datacolumn.Open(s.file.Data, s.file.Data.Size(), s.o.parquet(), s.table, s.o.Zone); err != nil {
		return err
	}
	if err := s.file.mask().Check(s.parquet); err != nil {
		return err
	}
	s.columns, err = s.resolve()
	return err
}

// sources returns where the file has the columns of the reads.
func (s *scan) sources() []filter.Source {
	sources := make([]filter.Source, len(s.columns))
	for i := range s.columns {
		sources[i] = s.columns[i].Source
	}
	return sources
}

// dataColumns returns the columns as the file has them; nil for partition columns.
func (s *scan) dataColumns() []*datacolumn.Column { return filter.DataColumns(s.sources()) }

// newSieve returns the sieve of the only read. undecided is as in [filter.Sieve].
func (s *scan) newSieve(undecided func(row int64, cause error) error) *filter.Sieve {
	return &filter.Sieve{
		Conditions: s.conditions(), Sources: s.sources(), Allocator: s.o.Allocator, Undecided: undecided,
	}
}

// visitRows makes a decoder deliver all columns of the reads, for a visitor that evaluates them.
func (s *scan) visitRows(d *datacolumn.Decoder, visit func(*datacolumn.Batch, *filter.Rows) error) batchVisitor {
	d.Columns = s.dataColumns()
	return func(b *datacolumn.Batch) error {
		s.file.Evaluated += int64(b.Len)
		rows := &filter.Rows{Len: b.Len}
		defer rows.Release()
		for i, data := range b.Arrays {
			b.Arrays[i] = nil
			if err := rows.Add(&s.columns[i].Source, data, s.o.Allocator); err != nil {
				return err
			}
		}
		return visit(b, rows)
	}
}
