package main

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/internal/app/workload"
)

// A comparison is only meaningful if all contestants do the same work, so their answers must be equal. This test covers
// the Go contestants. Each run of the command checks the others.
func TestContestantsAgree(t *testing.T) {
	dir := t.TempDir()
	s := &settings{Adds: 2000, Large: 3000, Commit: 500, DeltaRS: transactionKeys, Winners: 5, Appends: 8}
	if err := s.make(dir, t.Logf); err != nil {
		t.Fatal(err)
	}
	likeDeltaRS := workload.Workload{Adds: 1000, Wide: true, UnorderedKeys: true} // the real one needs Python
	if _, err := likeDeltaRS.WriteLog(filepath.Join(dir, "deltars"), 0, nil); err != nil {
		t.Fatal(err)
	}
	if err := harness.Link(filepath.Join(dir, "deltars"), filepath.Join(dir, sparkTable)); err != nil {
		t.Fatal(err)
	}
	if err := writeTexts(dir); err != nil {
		t.Fatal(err)
	}
	mine := ours(dir, s, 2)
	compared := 0
	for _, st := range steps {
		if st.name == "append 8" {
			continue // the step starts this program as separate processes, which a test binary can't do
		}
		prepare := mine[st.name]
		if prepare == nil {
			t.Errorf("deltaskip doesn't take part in %q", st.name)
			continue
		}
		want := answer(t, st.name, prepare)
		if want == 0 {
			t.Errorf("%s: the answer is 0, which anybody can find", st.name)
		}
		for _, name := range slices.Sorted(maps.Keys(goPeers)) {
			prepare := goPeers[name](dir, s)[st.name]
			if prepare == nil || !st.agree {
				continue
			}
			compared++
			if got := answer(t, st.name, prepare); got != want {
				t.Errorf("%s: %s answers %d, deltaskip %d", st.name, name, got, want)
			}
		}
	}
	if compared < 8 {
		t.Errorf("only %d answers compared", compared)
	}
}

func answer(t *testing.T, step string, prepare preparation) int64 {
	t.Helper()
	run, err := prepare()
	if err != nil {
		t.Fatalf("%s: %v", step, err)
	}
	n, err := run()
	if err != nil {
		t.Fatalf("%s: %v", step, err)
	}
	return n
}
