package colstats

import "testing"

// The columns of a batch must not depend on whether one of its files survives.
func TestRefiningWithoutFilesKeepsTheTypes(t *testing.T) {
	layout := newLayout(t, "b boolean, d decimal(12,2), s string")
	for _, trust := range []Trust{0, BooleanBounds} {
		batch := func(n int) *Batch {
			b, err := NewBatch(layout, &Raw{Len: n, Demands: make([]RawDemand, 3)}, Options{Trust: trust})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(b.Release)
			return b
		}
		b := batch(5)
		refined := b.Refined(batch(0), []int{})
		defer refined.Release()
		if got, want := refined.Record().Schema(), b.Record().Schema(); !got.Equal(want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
