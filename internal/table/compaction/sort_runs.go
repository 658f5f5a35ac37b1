package compaction

import (
	"bytes"
	"cmp"
	"context"
	"iter"
	"slices"
	"sort"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/rows"
)

// A sortedRun has rows in the order of the key.
type sortedRun struct {
	rows    int64
	batches iter.Seq2[stageBatch, error]
	held    []batch       // the rows, if they are in memory
	spilled []*action.Add // their files, if they are on the local disk
}

func (r *sortedRun) release() {
	for _, b := range r.held {
		b.release()
	}
	r.held = nil
}

const (
	// runBatchBytes is the size of the batches and row groups of runs. A merge holds one of each run.
	runBatchBytes = 384 << 10
	// runFileBytes limits the footers that a merge holds.
	runFileBytes = 128 << 20
)

// runOfSources returns the run of sorted files that follow each other.
func (s *sorter) runOfSources(files []*file) *sortedRun {
	r := &sortedRun{}
	for _, f := range files {
		r.rows += f.rows()
	}
	r.batches = func(yield func(stageBatch, error) bool) {
		for _, f := range files {
			deleted, err := s.vectorOf(s.ctx, s.adds[f])
			if err != nil {
				yield(stageBatch{}, err)
				return
			}
			for b, err := range s.readSource(input{s.adds[f], s.table.Source, deleted}) {
				if !yield(b, err) {
					return
				}
			}
		}
	}
	return r
}

// holdBuffer turns the buffer into a run in memory.
func (s *sorter) holdBuffer() error {
	r := &sortedRun{}
	at := s.moves.trail.newStage()
	r.batches = func(yield func(stageBatch, error) bool) {
		for _, b := range r.held {
			if !yield(stageBatch{b, at}, nil) {
				return
			}
		}
	}
	s.runs = append(s.runs, r)
	return s.sortBuffer(func(sorted *sortedRows) error {
		r.rows = int64(sorted.len())
		sorted.arrive(at, sorted.order)
		for some := range slices.Chunk(sorted.order, sorted.rowsIn(runBatchBytes)) {
			b, err := sorted.take(some, s.mem)
			if err != nil {
				return err
			}
			r.held = append(r.held, b)
		}
		return nil
	})
}

// spillBuffer turns the buffer into a run on the local disk.
func (s *sorter) spillBuffer() error { return s.spill(s.sortBuffer) }

// spill makes a run on the local disk of the rows that fill passes on.
func (s *sorter) spill(fill func(pass func(*sortedRows) error) error) error {
	if s.temp == nil {
		temp, err := newTempStore(s.o.TempDir)
		if err != nil {
			return tempError(err)
		}
		s.temp = temp
	}
	o := s.writeOptions()
	o.FileBytes = runFileBytes
	o.RowGroupBytes = runBatchBytes / 2 // a row group ends with the batch that fills it
	o.Parquet = []parquet.WriterProperty{
		parquet.WithCompression(compress.Codecs.Snappy), parquet.WithDictionaryDefault(false),
		parquet.WithStats(false), parquet.WithPageIndexEnabled(false),
	}
	w := s.files.NewMover(s.ctx, s.temp, o, &action.Add{PartitionValues: s.g.Partition})
	defer w.Abort()
	at := s.moves.trail.newStage()
	err := fill(func(sorted *sortedRows) error {
		sorted.arrive(at, sorted.order)
		for some := range slices.Chunk(sorted.order, sorted.rowsIn(runBatchBytes)) {
			if err := sorted.write(w, some, s.mem); err != nil {
				return cmp.Or(s.ctx.Err(), tempError(err))
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	files, err := w.Close()
	if err != nil {
		return cmp.Or(s.ctx.Err(), tempError(err))
	}
	s.runs = append(s.runs, &sortedRun{rows: at.rows, batches: s.readSpilled(files, at), spilled: files})
	return s.moves.trail.flush()
}

func (s *sorter) readSpilled(files []*action.Add, at *stage) iter.Seq2[stageBatch, error] {
	return func(yield func(stageBatch, error) bool) {
		for _, f := range files {
			for b, err := range s.read(rows.Source{Table: s.temp, Limits: s.table.Source.Limits}, f) {
				if !yield(stageBatch{b, at}, err) {
					return
				}
			}
		}
	}
}

// reduceRuns merges the oldest runs until the memory suffices for reading all at once.
func (s *sorter) reduceRuns() error {
	most := int(min(max(s.memory/tempRunBytes, 4), maxOpenRuns))
	for len(s.runs) > most {
		oldest := s.runs[:min(most, len(s.runs)-most+1)]
		if err := s.spill(func(pass func(*sortedRows) error) error { return s.mergeRuns(oldest, pass) }); err != nil {
			return err
		}
		for _, r := range oldest {
			r.release()
			s.table.Report(datafile.Delete(context.WithoutCancel(s.ctx), s.temp, r.spilled...))
		}
		s.runs = s.runs[len(oldest):]
	}
	return nil
}

// maxOpenRuns limits the runs of one merge, each of whose steps visits them all.
const maxOpenRuns = 192

// A cursor reads a run.
type cursor struct {
	next func() (stageBatch, error, bool)
	stageBatch
	keys []keyColumn // of the batch; nil at the end of the run
	at   int         // its first row that isn't merged yet
	last []byte      // its last key
}

// advance reads the next batch.
func (s *sorter) advance(c *cursor) error {
	b, err, ok := c.next()
	if !ok || err != nil {
		c.keys = nil
		return err
	}
	c.stageBatch = b
	c.keys = s.keyColumns(b.batch)
	c.at = 0
	c.last = appendKey(c.last[:0], c.keys, b.len()-1)
	return nil
}

// mergeRuns passes on the rows of some runs in the order of the key.
func (s *sorter) mergeRuns(runs []*sortedRun, pass func(*sortedRows) error) error {
	var cursors []*cursor
	for _, r := range runs {
		next, stop := iter.Pull2(r.batches)
		defer stop()
		c := &cursor{next: next}
		if err := s.advance(c); err != nil {
			return err
		}
		cursors = append(cursors, c)
	}
	for {
		cursors = slices.DeleteFunc(cursors, func(c *cursor) bool { return c.keys == nil })
		if len(cursors) == 0 {
			return s.moves.trail.flush()
		}
		if err := s.fillBuffer(cursors); err != nil {
			return err
		}
		if err := s.sortBuffer(pass); err != nil {
			return err
		}
	}
}

// fillBuffer adds the rows that no unread row precedes: those up to the least of the cursors' last keys.
func (s *sorter) fillBuffer(cursors []*cursor) error {
	least := slices.MinFunc(cursors, func(a, b *cursor) int { return bytes.Compare(a.last, b.last) })
	bound := bytes.Clone(least.last)
	var key []byte
	for _, c := range cursors {
		end := c.len()
		if c != least {
			end = c.at + sort.Search(c.len()-c.at, func(i int) bool {
				key = appendKey(key[:0], c.keys, c.at+i)
				return bytes.Compare(key, bound) > 0
			})
		}
		if end > c.at {
			s.add(c.stageBatch, c.at, end)
		}
		c.at = end
		if end < c.len() {
			continue
		}
		if err := s.advance(c); err != nil {
			return err
		}
	}
	return nil
}
