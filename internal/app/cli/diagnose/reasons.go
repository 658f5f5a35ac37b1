package diagnose

import (
	"bufio"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/vectorized"
)

// reasons prints why a search has kept its files: their ranges in the columns of the first read that may match.
//
// [vectorized.Program.Why] evaluates one read after the other on a single file. That is too slow for each file of a
// long list, so it is only asked once for the columns of a read.
type reasons struct {
	program *vectorized.Program
	demands [][]int // by read: the places of its columns in the layout; nil until a file needs them

	facts   *colstats.Batch // the current batch
	matches [][]uint64      // by read: the files of the batch that it may match
	scratch vectorized.Scratch
}

func newReasons(s *search) *reasons {
	return &reasons{program: s.program, demands: make([][]int, len(s.reads)), matches: make([][]uint64, len(s.reads))}
}

// begin moves on to a batch.
func (r *reasons) begin(facts *colstats.Batch) error {
	r.facts = facts
	return r.program.EvalEach(r.matches, facts, &r.scratch)
}

// print prints the ranges of a file that may match.
func (r *reasons) print(w *bufio.Writer, row int) error {
	demands, err := r.demandsOf(row)
	separator := "  "
	for _, demand := range demands {
		w.WriteString(separator)
		w.WriteString(base.OnOneLine(rangeOf(r.facts.Facts(demand), row).String()))
		separator = ", "
	}
	return err
}

// demandsOf returns the places in the layout of the columns that explain a file.
func (r *reasons) demandsOf(row int) ([]int, error) {
	read := slices.IndexFunc(r.matches, func(files []uint64) bool { return colstats.IsSet(files, row) })
	if read < 0 {
		return nil, nil
	}
	if r.demands[read] != nil {
		return r.demands[read], nil
	}
	reason, ok, err := r.program.Why(r.facts, row)
	if err != nil || !ok {
		return nil, err
	}
	r.demands[read] = []int{}
	for _, known := range reason.Ranges {
		isColumn := func(d colstats.Demand) bool { return d.Column == known.Column }
		r.demands[read] = append(r.demands[read], slices.IndexFunc(r.program.Layout().Demands, isColumn))
	}
	return r.demands[read], nil
}

// rangeOf returns as much of a file's range as its text shows.
func rangeOf(f *colstats.Facts, row int) vectorized.Range {
	r := vectorized.Range{Column: f.Column, AllNull: colstats.IsSet(f.AllNull, row)}
	if f.Lower == nil || !colstats.IsSet(f.Bounded, row) {
		return r
	}
	r.Bounded = true
	r.Lower = cell.At(f.Lower, f.Column.Type, row)
	r.Upper = cell.At(f.Upper, f.Column.Type, row)
	r.MayNaN = colstats.IsSet(f.MayNaN, row)
	return r
}
