package checkpoint

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/recycle"
)

// A Scan defines which adds Batches yields, and how it reads them.
type Scan struct {
	Layout *colstats.Layout
	// Stats controls how statistics are read. If its Allocator is nil, the Checkpoint's is used. Leave NaN at
	// NaNUnknown: a checkpoint doesn't record which writer made an add.
	Stats colstats.Options

	Seen Seen // adds to leave out

	// Prune receives row groups, and ranges of rows within their pages, as if each were one add (colstats.Raw.Hull). It
	// returns a bitmap, LSB first, of those that may hold a surviving add; nil keeps all. It may also receive adds, of
	// which only some columns may be known. If it excludes an add, the yielded batch may have no facts about its
	// data columns. With Seen and without Left, such adds are left out, so that their paths need not be read. Calls
	// never overlap, but come from other goroutines than the caller's.
	Prune func(rowGroups *colstats.Batch) []uint64

	// Paths announces that the caller asks for the path of every add that Prune keeps, or of all adds if Prune is
	// nil. These paths are read ahead, so damage to them fails the scan instead of Batch.Path. Without Paths and Seen,
	// paths are read on demand.
	Paths bool

	Left *Left // optional: receives the adds that Prune excluded

	Report *Report // optional: the costs of reading are added to it

	c          *Checkpoint
	call       *call
	delivered  *delivered         // records what was yielded or given to Left; may be nil
	request    storedadds.Request // for the adds that survive
	tally      *tally             // may be nil
	memory     memory.Allocator   // recycles the memory of batches
	lateMisses []atomic.Uint32    // by demand: consecutive batches with too many adds left to read single rows
}

// partitioned reports whether the scan demands a partition column.
func (s *Scan) partitioned() bool {
	return slices.ContainsFunc(s.Layout.Demands, func(d colstats.Demand) bool { return d.Column.Partition })
}

// prunesPartitions reports whether partition values may exclude adds before their statistics are read.
func (s *Scan) prunesPartitions() bool { return s.Prune != nil && s.partitioned() }

// prunesRegions reports whether Prune may exclude whole row groups and pages.
func (s *Scan) prunesRegions() bool {
	return s.Prune != nil && len(s.Layout.Demands) > 0 && !s.request.AllRows
}

// A Left receives the adds that pruning excludes, for callers that count adds. It costs the leaves of its layout. If
// the layout is empty and there is no Seen, it costs nothing, because the footer has the number of adds.
type Left struct {
	Layout *colstats.Layout // nil demands no statistics

	// Take receives batches without paths, in checkpoint order, before Batches yields the batches of later rows. A
	// batch is valid only during the call. Take runs on the goroutine that iterates over Batches. An error ends the
	// scan.
	Take func(*colstats.Batch) error
}

const (
	// The first pieces are small, so that the first answer comes soon. Later ones grow, so that data which they share
	// is read once.
	firstPieceRows = 1 << 10
	pieceGrows     = 4
	maxPieceRows   = 4 * colstats.MaxBatchLen

	linesPerPiece = 4 << 10 // for a top level in JSON

	// maxBatchText limits the paths of one batch, and its partition values, in bytes. A dictionary can repeat a long
	// text in every row of a small file.
	maxBatchText = 256 << 20
)

// A pieceKind says where the first step finds the adds of a piece.
type pieceKind int

const (
	rowsPiece    pieceKind = iota // in the columns of its row group
	givenPiece                    // in piece.given, without any facts. Only the later steps read the row group
	countedPiece                  // nowhere: they have no facts, and the footer has their number
	linesPiece                    // in piece.lines
)

// A piece is the unit of work of one worker: some rows of a row group, or some lines.
type piece struct {
	kind     pieceKind
	scan     *Scan
	group    *groupPlan // nil for a linesPiece
	from, to int64      // rows
	left     bool       // read for scan.Left

	given []placedAdds // of a givenPiece
	adds  int64        // of a countedPiece
	lines []textAction // of a linesPiece

	selections []*selection // what the steps so far have left
	counts     counts
	pageBytes  int64 // memory of one page of each leaf that the next step reads

	// The rest is for remote files.
	pages download     // what the next step reads
	kept  ahead.Blocks // what earlier steps have downloaded for later ones
}

// readsGroup reports whether the adds of the piece are read from a row group.
func (p *piece) readsGroup() bool { return p.kind == rowsPiece || p.kind == givenPiece }

// release frees what a piece holds. p may be nil.
func (p *piece) release() {
	if p == nil {
		return
	}
	p.pages.release()
	p.kept.Release()
	p.kept = nil
	p.dropSelections()
}

func (p *piece) dropSelections() {
	for _, s := range p.selections {
		s.release()
	}
	p.selections = nil
}

// Batches yields the adds that a scan selects, in checkpoint order. A batch is valid only until the next iteration;
// call Retain to keep it. If the caller stops early, all reading stops before Batches returns. Iteration stops at the
// first error. Until the loop ends, ctx also bounds what batches read on demand.
func (c *Checkpoint) Batches(ctx context.Context, s Scan) iter.Seq2[*colstats.Batch, error] {
	s.Stats.Allocator = zeroed.Allocator(cmp.Or(s.Stats.Allocator, c.o.Allocator))
	if s.Report == nil {
		s.Report = new(Report)
	}
	if s.Layout == nil {
		s.Layout = &colstats.Layout{}
	}
	s.c = c
	s.lateMisses = make([]atomic.Uint32, len(s.Layout.Demands))
	if prune := s.Prune; prune != nil && !s.decodesAdds() {
		turn := make(chan struct{}, 1) // no mutex, because the callback may read paths from a remote file
		s.Prune = func(b *colstats.Batch) []uint64 {
			turn <- struct{}{}
			defer func() { <-turn }()
			return slices.Clone(prune(b)) // a caller's own Prune may reuse the bitmap in its next call
		}
	}
	return whileOpen(c, func(yield func(*colstats.Batch, error) bool) {
		pool := recycle.Inheriting(c.o.Allocator, 16<<20)
		defer pool.Close()
		s := s // retained batches of an earlier loop still use theirs
		s.memory = pool
		s.tally = s.newTally()
		s.call = beginCall(ctx)
		defer s.call.end()
		caller := ctx
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		loadIndexes(ctx, c.files)
		pieces := func(context.Context) iter.Seq2[*piece, error] { return c.pieces(&s) }
		for p, err := range stopping(c.run(ctx, &s, pieces), stop) {
			if err != nil {
				if caller.Err() != nil {
					err = caller.Err()
				}
				yield(nil, err)
				return
			}
			if more, err := s.deliver(p, yield); !more {
				if err != nil {
					yield(nil, err)
				}
				return
			}
		}
		if caller.Err() == nil {
			s.tally.keep(c)
		}
	})
}

// deliver passes the batches of a piece to the caller, and releases the piece.
func (s *Scan) deliver(p *piece, yield func(*colstats.Batch, error) bool) (more bool, err error) {
	s.delivered.add(p)
	batches := p.batches()
	p.release()
	defer func() { releaseAll(batches) }() // the remaining batches, after a stop or a panic
	for more = true; more && len(batches) > 0; batches = batches[1:] {
		b := batches[0]
		if p.left {
			err = s.Left.Take(b)
			more = err == nil
		} else {
			s.Report.Adds.Add(int64(b.Len()))
			more = yield(b, nil)
		}
		b.Release()
	}
	return more, err
}

// countedOnly makes batches of adds without any facts.
func countedOnly(s *Scan, adds int64) (batches []*colstats.Batch, err error) {
	for n := adds; n > 0; n -= colstats.MaxBatchLen {
		b, err := colstats.NewBatch(s.Layout, &colstats.Raw{Len: int(min(n, colstats.MaxBatchLen))}, s.Stats)
		if err != nil {
			releaseAll(batches)
			return nil, err
		}
		batches = append(batches, b)
	}
	return batches, nil
}

func releaseAll(batches []*colstats.Batch) {
	for _, b := range batches {
		b.Release()
	}
}

// pieces divides the checkpoint into pieces, without the row groups that Prune excludes.
func (c *Checkpoint) pieces(s *Scan) iter.Seq2[*piece, error] {
	return func(yield func(*piece, error) bool) {
		if c.text != nil {
			for lines := c.text.actions; len(lines) > 0; {
				n := min(len(lines), linesPerPiece)
				if !yield(&piece{kind: linesPiece, scan: s, lines: lines[:n]}, nil) {
					return
				}
				lines = lines[n:]
			}
		}
		k := &cutter{s: s, size: firstPieceRows, share: c.workerShare(), yield: yield}
		if s.request.ToEnd {
			k.size = min(maxPieceRows, k.share)
		}
		for _, p := range c.files {
			s.Report.Files.Add(1)
			if more, err := k.cutFile(p); err != nil {
				yield(nil, err)
				return
			} else if !more {
				return
			}
		}
	}
}

// batches reads the adds among the given lines.
func (t *textFile) batches(s *Scan, lines []textAction) (_ []*colstats.Batch, err error) {
	defer recovered(t.name, &err)
	b := colstats.NewBuilder(s.Layout, s.Stats)
	defer b.Close()
	var line logline.Line
	var live []textAction
	for _, a := range lines {
		if a.kind != logline.Add {
			continue
		}
		if err := b.AppendLine(a.text, &line); err != nil {
			b.Flush().Release()
			return nil, t.fail(a.line, corrupt("%v", err))
		}
		if s.Seen != nil && s.Seen(line.Path, line.DeletionVector) {
			b.DropLast()
			s.Report.Dead.Add(1)
			continue
		}
		live = append(live, a)
	}
	if b.Len() == 0 {
		b.Flush().Release()
		return nil, nil
	}
	batch := b.Flush()
	if err := t.setColumns(s, batch, live); err != nil {
		batch.Release()
		return nil, err
	}
	return []*colstats.Batch{batch}, nil
}

// setColumns gives the batch of some adds the fields that the scan's caller has requested.
func (t *textFile) setColumns(s *Scan, batch *colstats.Batch, adds []textAction) error {
	if !s.decodesAdds() {
		return nil
	}
	lines := make([][]byte, len(adds))
	for i, a := range adds {
		lines[i] = a.text
	}
	var kept []uint64
	if s.Prune != nil {
		kept = s.Prune(batch)
	}
	columns, invalid, err := storedadds.FromLines(lines, kept, s.request.Fields)
	if err != nil {
		return t.fail(adds[invalid].line, corrupt("%v", err))
	}
	batch.Columns = columns
	return nil
}
