package clustering

import "slices"

// A window collects the values of one pass that lie between two cuts. One pass after the other, it visits all values in
// ascending order. Without cuts, it collects all values at once.
type window[T any] struct {
	compare func(a, b T) int
	clone   func(T) T // nil if a value refers to no memory

	after *T   // the window begins after this value; nil for the first window
	cuts  []T  // ascending; the window ends with the first one, unless none is left
	ended bool // the last window has been read

	values []T
	atEnd  int64 // values that equal the cut. They are only counted, because any number of files may share a value
}

// quantiles returns the cuts that divide a sample into some equal windows, or fewer. It sorts the sample.
func quantiles[T any](sample []T, windows int, compare func(a, b T) int) (cuts []T) {
	if len(sample) == 0 {
		return nil
	}
	slices.SortFunc(sample, compare)
	for i := 1; i < windows; i++ {
		cuts = append(cuts, sample[i*len(sample)/windows])
	}
	return slices.CompactFunc(cuts, func(a, b T) bool { return compare(a, b) == 0 })
}

// cutAt drops the values, and begins the first window.
func (w *window[T]) cutAt(cuts []T) {
	w.cuts = cuts
	w.reset()
}

func (w *window[T]) reset() {
	clear(w.values)
	w.values = w.values[:0]
	w.atEnd = 0
}

// add collects a value if it is in the window.
func (w *window[T]) add(v T) {
	if w.ended || w.after != nil && w.compare(v, *w.after) <= 0 {
		return
	}
	order := -1
	if len(w.cuts) > 0 {
		order = w.compare(v, w.cuts[0])
	}
	switch {
	case order < 0:
		w.values = append(w.values, w.keep(v))
	case order == 0:
		w.atEnd++
	}
}

// keep returns a copy of a value that outlives its batch.
func (w *window[T]) keep(v T) T {
	if w.clone == nil {
		return v
	}
	return w.clone(v)
}

// sorted returns the values before the cut. They are valid until the window advances.
func (w *window[T]) sorted() []T {
	slices.SortFunc(w.values, w.compare)
	return w.values
}

// advance begins the next window.
func (w *window[T]) advance() {
	w.reset()
	if len(w.cuts) == 0 {
		w.ended = true
		return
	}
	w.after = &w.cuts[0]
	w.cuts = w.cuts[1:]
}
