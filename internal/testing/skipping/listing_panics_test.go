package skipping

import (
	"testing"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/predicate"
)

func TestPanicOfTheScanIsAnError(t *testing.T) {
	_, s := openSnapshot(t, events)
	withoutLog := &deltalog.Snapshot{}
	withoutLog.Metadata = s.Metadata
	onlyError(t.Context(), t, withoutLog, "true")
}

func TestPanicOfTheLoopReachesItsCaller(t *testing.T) {
	const want = "of the loop"
	_, s := openSnapshot(t, events)
	defer func() {
		if got := recover(); got != want {
			t.Errorf("got the panic %v, want %q", got, want)
		}
	}()
	for range conflict.ListFiles(t.Context(), s, predicate.Env{}, conflict.Read{SQL: "true"}) {
		panic(want)
	}
}
