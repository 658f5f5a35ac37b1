package vectorized

import (
	"context"
	"errors"
	"iter"

	"github.com/deltaskip/deltaskip/colstats"
)

// A Survivor is a file that no proof excludes. Some of its rows may be deleted: conflict.ListFiles also yields the
// deletion vector.
type Survivor struct {
	Path    string  // percent-encoded, as in the log; action.FileName returns the name of the file
	Verdict Verdict // Some, or All if [Options].Verdicts is set and every live row matches
}

// errStopped ends a scan whose caller needs no more files.
var errStopped = errors.New("stopped")

// Survivors yields the files that may match, in log order. It is [Program.Scan], one file at a time. Leaving the loop
// stops the scan. Iteration ends at the first error, and then any file that was not yielded may match as well.
//
// Leaving waits for the batch that src is reading. To leave at once, cancel the context of src first.
func (p *Program) Survivors(ctx context.Context, src iter.Seq2[*colstats.Batch, error]) iter.Seq2[Survivor, error] {
	return func(yield func(Survivor, error) bool) {
		_, err := p.Scan(ctx, src, func(b *colstats.Batch, _ int64, r Result) error {
			for i := range colstats.EachSet(r.May) {
				path, err := b.Path(i)
				if err != nil {
					return err
				}
				if !yield(Survivor{Path: path, Verdict: r.Verdict(i)}, nil) {
					return errStopped
				}
			}
			return nil
		})
		if err != nil && !errors.Is(err, errStopped) {
			yield(Survivor{}, err)
		}
	}
}
