package compaction

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/rows"
)

// A sorter writes the rows of a group in the order of a key: the declared one, or the clustering columns. It is an
// external merge sort:
//
//	unsorted files ── the rows that fit into memory ── sort ──► runs, on the local disk if large ─┐
//	                                                                                              ├─ merge ─► output
//	sorted files ──── those that follow each other are one run ───────────────────────────────────┘
//
// Merging sorts too: in each step, it takes from all runs the rows that no unread row can precede.
type sorter struct {
	*compactor
	ctx    context.Context
	mem    memory.Allocator
	g      *group
	adds   map[*file]*action.Add // of the group's sources
	moves  *moves
	memory int64 // bytes

	buffer buffer
	pieces []stageRows // where the rows of the buffer are from
	keys   keyList
	radix  radixSorter
	places []place

	runs      []*sortedRun
	temp      *tempStore // nil until a run is spilled
	bytesRead int64      // of the sources
	reported  int64      // bytes of the sources that count as done
	pending   []*action.Add
}

// stageRows counts consecutive rows of the buffer that come from one stage.
type stageRows struct {
	from *stage
	rows int
}

// sortedRows are rows on their way to the next stage.
type sortedRows struct {
	batch
	keys   *keyList
	order  []int   // positions in the batch
	places []place // by position in the batch; set by arrive
}

// key returns the key of the row with a rank.
func (r *sortedRows) key(rank int) []byte { return r.keys.at(r.order[rank]) }

// arrive notes that some rows, given by their positions, are the next ones of a stage.
func (r *sortedRows) arrive(at *stage, positions []int) {
	for _, position := range positions {
		r.places[position] = at.arrive()
	}
}

// rowsIn returns how many of the rows have about the given size in memory; at least one.
func (r *sortedRows) rowsIn(bytes int64) int {
	return int(max(1, min(bytes*int64(r.len())/max(r.bytes(), 1), int64(r.len()))))
}

const (
	// sortBytes is the memory for sorting a row, besides its values and its key.
	sortBytes = 56
	// maxBufferBytes keeps the strings of a column within the offsets of an Arrow array.
	maxBufferBytes = 1 << 30
	// A sorted file is a run if it is larger than 1/runShare of the memory. Smaller ones are sorted again, because
	// they can be downloaded together.
	runShare = 64
	// sourceRunBytes and tempRunBytes are the memory for reading a run from the table, and from the local disk.
	sourceRunBytes = 16 << 20
	tempRunBytes   = 2 << 20
)

// errUnsorted means that a file with a sortedTag isn't sorted.
var errUnsorted = errors.New("the rows of a sorted file are not in the order of the key")

// sort is like merge, but sorts the rows. It takes about the given memory.
func (c *compactor) sort(ctx context.Context, g *group, memory int64) error {
	s := &sorter{compactor: c, ctx: ctx, mem: c.o.Files.Allocator, g: g, memory: memory, pending: g.sources}
	var files []*file
	files, s.adds = c.filesOf(g)
	runs, others := chooseRuns(files, memory)
	var unsorted []*action.Add
	for _, f := range others {
		unsorted = append(unsorted, s.adds[f])
	}
	err := s.sort(runs, unsorted)
	if errors.Is(err, errUnsorted) {
		c.discard(ctx, []*group{g})
		c.closeMoves(g)
		return s.sort(nil, g.sources)
	}
	return err
}

// chooseRuns divides files into the runs that can be read together in the given memory, and files that have to be
// sorted.
func chooseRuns(files []*file, memory int64) (runs [][]*file, others []*file) {
	sorted, others := divide(files, func(f *file) bool { return f.sorted && f.size > memory/runShare })
	runs = runsOf(sorted)
	slices.SortStableFunc(runs, func(a, b []*file) int { return cmp.Compare(bytesIn(b), bytesIn(a)) })
	most := int(min(max(memory/2/sourceRunBytes, 2), int64(len(runs))))
	return runs[:most], append(others, slices.Concat(runs[most:]...)...)
}

func (s *sorter) sort(sorted [][]*file, unsorted []*action.Add) error {
	defer s.release()
	s.moves = newMoves(s.o.TempDir, s.trailRoom)
	s.g.moves = s.moves
	s.bytesRead = 0
	if err := s.makeRuns(unsorted); err != nil {
		return err
	}
	if err := s.reduceRuns(); err != nil {
		return err
	}
	for _, files := range sorted {
		s.runs = append(s.runs, s.runOfSources(files))
	}
	out := s.newOutput()
	defer out.abort()
	if err := s.mergeRuns(s.runs, out.write); err != nil {
		return err
	}
	if err := out.close(); err != nil {
		return err
	}
	s.report(1)
	return nil
}

// release frees the runs.
func (s *sorter) release() {
	s.buffer.release()
	s.pieces = nil
	for _, r := range s.runs {
		r.release()
	}
	s.runs = nil
	if s.temp != nil {
		s.table.Report(s.temp.file.Close())
		s.temp = nil
	}
}

// report counts sources as done. Reading them is half of the work, and writing the new files is the other half.
func (s *sorter) report(written float64) {
	done := int64((float64(s.bytesRead) + written*float64(s.g.Bytes)) / 2)
	for len(s.pending) > 0 && (s.reported+s.pending[0].Size <= done || written >= 1) {
		s.reported += s.pending[0].Size
		s.reportRead(s.pending[0])
		s.pending = s.pending[1:]
	}
}

// makeRuns sorts the rows of some files into runs.
func (s *sorter) makeRuns(files []*action.Add) error {
	var bytes int64 // for sorting the buffer
	for f, err := range s.download(s.ctx, files) {
		if err != nil {
			return err
		}
		for b, err := range s.readSource(f) {
			if err != nil {
				return err
			}
			s.add(b, 0, b.len())
			bytes += b.bytes() + sortBytes*int64(b.len())
			for _, column := range s.keyColumns(b.batch) {
				bytes += datacolumn.SizeOf(column.values)
			}
			if bytes < min(s.memory/2, maxBufferBytes) {
				continue
			}
			if err := s.spillBuffer(); err != nil {
				return err
			}
			bytes = 0
		}
		s.report(0)
	}
	keep := s.holdBuffer
	if bytes > s.memory/4 { // it would be in memory twice
		keep = s.spillBuffer
	}
	if s.buffer.empty() {
		return nil
	}
	err := keep()
	s.keys, s.radix, s.places = keyList{}, radixSorter{}, nil // merging needs far smaller buffers
	return err
}

// A stageBatch has the next rows of a stage.
type stageBatch struct {
	batch
	from *stage
}

// readSource returns the live rows of a source. Each batch is valid until the next iteration.
func (s *sorter) readSource(f input) iter.Seq2[stageBatch, error] {
	return func(yield func(stageBatch, error) bool) {
		from := s.moves.addSource(f.Add, f.deleted)
		for b, err := range s.read(f.source, f.Add) {
			if err == nil {
				from.rows += int64(b.len())
			}
			if !yield(stageBatch{b, from}, err) {
				return
			}
		}
		s.bytesRead += f.Size
	}
}

// read returns the live rows of a file, in batches that aren't empty.
func (s *sorter) read(source rows.Source, add *action.Add) iter.Seq2[batch, error] {
	return func(yield func(batch, error) bool) {
		for r, err := range s.files.Read(s.ctx, source, add, s.readOptions()) {
			if err == nil && s.tracked && (r.IDs == nil || r.CommitVersions == nil) {
				err = fmt.Errorf("%s: %w", add.Path, errNoIDs)
			}
			if err != nil {
				yield(batch{}, err)
				return
			}
			if r.NumRows() > 0 && !yield(batchOf(r), nil) {
				return
			}
		}
	}
}

// keyColumns returns the columns by which rows are sorted.
func (s *sorter) keyColumns(b batch) []keyColumn {
	columns := make([]keyColumn, len(s.order.columns))
	for i, c := range s.order.columns {
		column := keyColumn{values: b.columns[b.schema.FieldIndices(c.Path[0])[0]]}
		for _, name := range c.Path[1:] {
			parent := column.values.(*array.Struct)
			field, _ := parent.DataType().(*arrow.StructType).FieldIdx(name)
			column.parents = append(column.parents, parent)
			column.values = parent.Field(field)
		}
		columns[i] = column
	}
	return columns
}

// add puts some rows into the buffer.
func (s *sorter) add(b stageBatch, from, to int) {
	s.buffer.add(b.batch, from, to)
	s.pieces = append(s.pieces, stageRows{b.from, to - from})
}

// sortBuffer empties the buffer, passes its rows on, and records where they went.
func (s *sorter) sortBuffer(pass func(*sortedRows) error) error {
	b, err := s.buffer.join(s.mem)
	if err != nil {
		return err
	}
	defer b.release()
	s.keys.reset(s.keyColumns(b))
	s.places = slices.Grow(s.places[:0], b.len())[:b.len()]
	if err := pass(&sortedRows{b, &s.keys, s.radix.sort(&s.keys), s.places}); err != nil {
		return err
	}
	places := s.places
	for _, p := range s.pieces {
		if err := s.moves.trail.record(p.from, places[:p.rows]); err != nil {
			return err
		}
		places = places[p.rows:]
	}
	s.pieces = s.pieces[:0]
	return nil
}
