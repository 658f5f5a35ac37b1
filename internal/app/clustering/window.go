package clustering

import "slices"

// A window collects the values of one pass that lie between two cuts. One pass after the other, it visits all values in
// ascending order. Without cuts, it collects all values at once.
type window[K key] struct {
	kind keyKind[K]

	after *K   // the window begins after this value; nil for the first window
	cuts  []K  // ascending; the window ends with the first one, unless none is left
	ended bool // the last window has been read

	values []K
	atEnd  int64 // values that equal the cut. They are only counted, because any number of files may share a value
}

// quantiles returns the cuts that divide a sample into some equal windows, or fewer. It sorts the sample.
func (k keyKind[K]) quantiles(sample []K, windows int) (cuts []K) {
	if len(sample) == 0 {
		return nil
	}
	k.sort(sample)
	for i := 1; i < windows; i++ {
		cuts = append(cuts, sample[i*len(sample)/windows])
	}
	return slices.Compact(cuts)
}

// cutAt drops the values, and begins the first window.
func (w *window[K]) cutAt(cuts []K) {
	w.cuts = cuts
	w.reset()
}

func (w *window[K]) reset() {
	clear(w.values)
	w.values = w.values[:0]
	w.atEnd = 0
}

// add collects copies of the values that are in the window.
func (w *window[K]) add(values []K) {
	if w.ended {
		return
	}
	had := len(w.values)
	for _, v := range values {
		switch {
		case w.after != nil && v <= *w.after:
		case len(w.cuts) == 0 || v < w.cuts[0]:
			w.values = append(w.values, v)
		case v == w.cuts[0]:
			w.atEnd++
		}
	}
	w.kind.own(w.values[had:])
}

// sorted returns the values before the cut. They are valid until the window advances.
func (w *window[K]) sorted() []K {
	w.kind.sort(w.values)
	return w.values
}

// advance begins the next window.
func (w *window[K]) advance() {
	w.reset()
	if len(w.cuts) == 0 {
		w.ended = true
		return
	}
	w.after = &w.cuts[0]
	w.cuts = w.cuts[1:]
}
