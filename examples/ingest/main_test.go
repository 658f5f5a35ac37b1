package main

import (
	"testing"
	"time"

	"github.com/deltaskip/deltaskip"
)

func TestBothModesIngest(t *testing.T) {
	for _, likeDelta := range []bool{true, false} {
		const writers = 4
		r, err := run(t.Context(), deltaskip.Options{LikeDelta: likeDelta}, writers, 100*time.Millisecond)
		if err != nil {
			t.Fatal(err)
		}
		appends := r.appends.Load()
		deletes := r.deletes.Load() + r.aborts.Load()
		if appends < writers || deletes == 0 {
			t.Errorf("like Delta %t: %d appends and %d attempts to delete", likeDelta, appends, deletes)
		}
	}
}
