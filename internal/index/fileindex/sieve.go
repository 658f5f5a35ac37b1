package fileindex

import (
	"cmp"
	"context"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A Sieve settles most files of a selection by a few columns, and gets the whole adds of only the others.
type Sieve struct {
	Fields storedadds.Fields
	// Reset is called before the first batch. It is called again if the selection starts over, because the checkpoint
	// has turned out to be damaged.
	Reset func()
	// Settle returns the files of a batch whose whole adds are needed, in ascending order. It must not keep the
	// columns.
	Settle func(*Batch) (unsettled []int, err error)
	// Visit gets these adds in log order, in parts of about [PartFiles]. It may keep and change them.
	Visit func(part []Match) error
}

// Sift passes the files of a snapshot that a program keeps through a sieve. A nil program keeps all. An error of the
// sieve is returned as it is.
func Sift(ctx context.Context, s *deltalog.Snapshot, p *vectorized.Program, o colstats.Options, sieve Sieve) error {
	o.Lines = true
	var shield Shield
	sieve = sieve.Behind(&shield)
	err := s.WithFallback(ctx, func(s *deltalog.Snapshot) error {
		request := storedadds.Request{Fields: sieve.Fields, ToEnd: true}
		return sieve.passStream(ctx, p, prunedBatches(ctx, s, p, deltalog.BatchOptions{Stats: o}, request))
	})
	return cmp.Or(shield.Err, err)
}

// Behind returns a sieve that leaves its errors in a shield.
func (s Sieve) Behind(shield *Shield) Sieve {
	shielded := s
	shielded.Settle = func(b *Batch) ([]int, error) {
		unsettled, err := s.Settle(b)
		return unsettled, shield.hide(err)
	}
	shielded.Visit = func(part []Match) error { return shield.hide(s.Visit(part)) }
	return shielded
}

// passStream passes the files that a program keeps of a stream through the sieve.
func (s Sieve) passStream(ctx context.Context, p *vectorized.Program, files batches) error {
	s.Reset()
	var part nextPart
	err := visitBatches(ctx, p, files, func(b *Batch) error {
		defer b.Recycle()
		unsettled, err := s.Settle(b)
		if err != nil || len(unsettled) == 0 {
			return err
		}
		b.Keep(unsettled)
		part.add(b)
		if len(part.files) < PartFiles {
			return nil
		}
		return part.end(ctx, s.Visit)
	})
	if err != nil || len(part.files) == 0 {
		return err
	}
	return part.end(ctx, s.Visit)
}

// Pass passes files that are in memory through the sieve.
func (s Sieve) Pass(matches []Match) error {
	s.Reset()
	b := &Batch{
		Columns: storedadds.NewColumns(len(matches), s.Fields),
		result:  &vectorized.Result{May: bitset.Range(0, len(matches)), All: bitset.New(len(matches))},
	}
	for i, m := range matches {
		b.Set(i, m.Add, s.Fields)
		bitset.SetIf(b.result.All, i, m.All)
	}
	files, err := s.Settle(b)
	if err != nil || len(files) == 0 {
		return err
	}
	return s.Visit(storedadds.Take(matches, files))
}

// Sift is like [Sift], for the files that [Index.SelectParts] visits. It streams if more than a part of them are in a
// local checkpoint: reading their columns again is much faster than selecting their whole adds, even from memory. For a
// remote one, each call would pay for the requests.
func (x *Index) Sift(ctx context.Context, at Version, p *vectorized.Program, sieve Sieve) error {
	maxFiles := x.cacheableFiles()
	limits := byProgram{maxFiles: maxFiles, maxStored: maxFiles}
	if !storekind.IsRemote(x.log.Guarded()) {
		limits.maxStored = PartFiles
	}
	matches, err := x.selectInMemory(ctx, query{Version: at, program: p, finder: limits})
	if needed, ok := err.(scanNeeded); ok {
		sift := func(s *deltalog.Snapshot) error { return Sift(ctx, s, p, x.o.Stats, sieve) }
		return x.withSnapshot(ctx, at, needed.cause, sift)
	}
	if err != nil {
		return err
	}
	return sieve.Pass(matches)
}
