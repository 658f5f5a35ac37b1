package filecache

import (
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestHoldTakesNoMoreMemoryThanTheAddStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1000
		store := storetest.Distant(&storetest.Mem{})
		if err := store.Put(t.Context(), nameOf(1), make([]byte, size)); err != nil {
			t.Fatal(err)
		}
		for stated, want := range map[int64]bool{0: false, size - 1: false, size: true, size + 1: true} {
			got, err := Hold(t.Context(), store, &action.Add{Path: nameOf(1), Size: stated})
			if _, held := got.(holding); held != want || err != nil {
				t.Errorf("with a stated size of %d: held is %t, %v", stated, held, err)
			}
		}
	})
}
