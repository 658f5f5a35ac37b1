package colstats

import "iter"

// Batches decodes the statistics of adds that the caller holds. Like the batches of a snapshot, a batch is valid only
// until the next iteration; call Retain to keep it. Iteration stops at the first error.
func Batches(layout *Layout, files iter.Seq[File], o Options) iter.Seq2[*Batch, error] {
	return func(yield func(*Batch, error) bool) {
		if err := layout.check(); err != nil {
			yield(nil, err)
			return
		}
		b := NewBuilder(layout, o)
		defer b.Close()
		flush := func() bool {
			batch := b.Flush()
			defer batch.Release()
			return yield(batch, nil)
		}
		for f := range files {
			if err := b.Append(&f); err != nil {
				yield(nil, err)
				return
			}
			if b.Len() == MaxBatchLen && !flush() {
				return
			}
		}
		if b.Len() > 0 {
			flush()
		}
	}
}
