package colstats

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"unsafe"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
)

// ErrNoLines is returned by [Batch.Lines] and [ReadAdds] if [Options.Lines] was not set.
var ErrNoLines = errors.New("the batch was made without Options.Lines")

// Lines returns the whole adds in the given rows, which must ascend, as lines of JSON. The caller may keep the lines.
// It requires [Options.Lines]. For rows of several batches, [ReadAdds] is faster.
func (b *Batch) Lines(rows []int) ([][]byte, error) {
	if b.lines == nil {
		return nil, ErrNoLines
	}
	ctx := context.Background()
	if stored, ok := b.lines.(storedadds.Source); ok {
		ctx = stored.Context()
	}
	return ReadAdds(ctx, []Selection{b.Adds().Select(rows)})
}

// An AddSource provides the whole adds of a batch, without keeping its facts in memory. It is safe for concurrent use,
// and needs no release.
type AddSource storedadds.Adds

// Adds returns the source of the batch's whole adds, which requires [Options.Lines]. The source stays valid after the
// batch is released, until the batch's checkpoint is closed. If the caller made the batch with its own [LateLines], the
// source is valid only as long as the batch.
func (b *Batch) Adds() AddSource { return AddSource(storedadds.NewAdds(b.lines, b.n)) }

// Bytes returns how much memory the source keeps. For a batch of commits, that includes all its lines.
func (s AddSource) Bytes() int64 {
	source, _ := storedadds.Adds(s).Lines()
	switch lines := source.(type) {
	case storedadds.Source:
		return lines.Bytes()
	case keptLines:
		return lines.bytes()
	}
	return 0
}

// A Selection names some adds for [ReadAdds]. It keeps nothing of other adds in memory. The zero value is empty.
type Selection struct {
	n      int
	stored storedadds.Selection // nil if the lines are in memory
	lines  [][]byte
	err    error
}

// Select selects the adds in the given rows, which must ascend. It doesn't keep rows. [ReadAdds] reports any error.
func (s AddSource) Select(rows []int) Selection {
	if len(rows) == 0 {
		return Selection{}
	}
	source, n := storedadds.Adds(s).Lines()
	if source == nil {
		return Selection{err: ErrNoLines}
	}
	previous := -1
	for _, row := range rows {
		if row <= previous || row >= n {
			return Selection{err: fmt.Errorf("row %d is out of order, or not in a batch of %d", row, n)}
		}
		previous = row
	}
	if stored, ok := source.(storedadds.Source); ok {
		return Selection{n: len(rows), stored: stored.Select(rows)}
	}
	lines, err := source.Lines(rows)
	return Selection{n: len(lines), lines: lines, err: err}
}

// ReadAdds returns the selected adds in order, as lines of JSON. Each line has memory of its own. The selections may
// come from any checkpoints and commits. ReadAdds reads only their pages, and requests these together. It is safe
// for concurrent use.
func ReadAdds(ctx context.Context, selections []Selection) ([][]byte, error) {
	clone := func(line []byte) ([]byte, error) { return bytes.Clone(line), nil }
	return readSelected(ctx, selections, storedadds.Selection.ReadAll, clone)
}

// DecodeAdds is like ReadAdds, but returns actions. Two selections of one add may get the same pointer.
func DecodeAdds(ctx context.Context, selections []Selection) ([]*action.Add, error) {
	return readSelected(ctx, selections, storedadds.Selection.DecodeAll, storedadds.Parse)
}

// readSelected returns the selected adds in order. fetch reads the stored ones, and convert takes those in memory.
func readSelected[Add any](
	ctx context.Context, selections []Selection,
	fetch func(storedadds.Selection, context.Context, []storedadds.Selection) ([]Add, error),
	convert func(line []byte) (Add, error),
) ([]Add, error) {
	var stored []storedadds.Selection
	total := 0
	for _, s := range selections {
		if s.err != nil {
			return nil, s.err
		}
		if s.stored != nil {
			stored = append(stored, s.stored)
		}
		total += s.n
	}
	var read []Add
	if len(stored) > 0 {
		var err error
		if read, err = fetch(stored[0], ctx, stored); err != nil {
			return nil, err
		}
	}
	adds := make([]Add, 0, total)
	for _, s := range selections {
		if s.stored != nil {
			adds = append(adds, read[:s.n]...)
			read = read[s.n:]
		}
		for _, line := range s.lines {
			add, err := convert(line)
			if err != nil {
				return nil, err
			}
			adds = append(adds, add)
		}
	}
	return adds, nil
}

// keptLines are the lines of a batch in memory.
type keptLines [][]byte

func (k keptLines) Lines(rows []int) ([][]byte, error) {
	lines := make([][]byte, len(rows))
	for i, row := range rows {
		lines[i] = k[row]
		if lines[i] == nil {
			return nil, ErrNoLines
		}
	}
	return lines, nil
}

func (k keptLines) Release() {}

func (k keptLines) bytes() (n int64) {
	for _, line := range k {
		n += int64(unsafe.Sizeof(line)) + int64(cap(line))
	}
	return n
}
