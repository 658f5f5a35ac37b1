package pacing

import (
	"strings"
	"testing"
	"time"
)

func TestRotationWaitsForOlderSigners(t *testing.T) {
	for _, tt := range []struct {
		name  string
		log   string // a capital letter gives up its place
		ahead int    // of a
	}{
		{"a lone writer", "a a a", 0},
		{"a newcomer races", "b c", 0},
		{"after its own version", "b a", 1},
		{"after the rival's version", "b a b", 0},
		{"four writers", "a b c d a", 3},
		{"their turns pass", "a b c d a b c", 1},
		{"a rival has left", "b a B a", 0},
		{"it has left itself", "a b A", 0},
		{"it keeps its own place when it is late", "c a b b b c", 0},
	} {
		for _, end := range []time.Duration{turnTrips * minTrip, -time.Hour} { // of the turn, or by a wrong clock
			w := newWriter()
			for name := range strings.FieldsSeq(tt.log) {
				writer := strings.ToLower(name)
				w.Saw(Signature{Writer: writer, Again: writer == name}, noon)
			}
			want := time.Duration(min(tt.ahead, 1)) * turnTrips * minTrip
			if wait := w.turnLeft(noon); wait != want || max(w.turns.place("a"), 0) != tt.ahead {
				t.Errorf("%s: waits for %v, in place %d", tt.name, wait, w.turns.place("a"))
			}
			if wait := w.turnLeft(noon.Add(end)); wait != 0 || w.turns.place("a") > 0 {
				t.Errorf("%s: after %v, waits for %v, in place %d", tt.name, end, wait, w.turns.place("a"))
			}
		}
	}
}

func TestOnlyBusyWritersWhoseCallersMoveAskForTurns(t *testing.T) {
	for _, tt := range []struct {
		name         string
		idle         time.Duration
		calls        []int // of each version
		lost, shared bool
		want         bool
	}{
		{name: "groups shrink", calls: []int{8, 4}, lost: true, want: true},
		{name: "groups stay small", calls: []int{8, 4, 4}, lost: true, want: true},
		{name: "callers stay", calls: []int{1, 8, 8}, lost: true},
		{name: "single calls", calls: []int{1, 1}, lost: true},
		{name: "a periodic job", idle: time.Second, calls: []int{8, 4}, lost: true},
		{name: "no rival", calls: []int{8, 4}},
		{name: "shared versions", calls: []int{8, 4}, lost: true, shared: true},
	} {
		w, now := newWriter(), noon
		var signature Signature
		var signs bool
		for _, calls := range tt.calls {
			now = now.Add(tt.idle)
			a := &Attempts{Began: now}
			w.Next(a, View{Stage: Gathering}, now)
			if tt.lost {
				w.Lost(a, now)
			}
			signature, signs = w.Sign(a, calls, tt.shared, now)
			w.Won(a, now)
		}
		if signs != tt.want || signature.Again != tt.want {
			t.Errorf("%s: signs %t with %+v", tt.name, signs, signature)
		}
	}

	w := newWriter()
	w.Saw(Signature{Writer: "a", Again: true}, noon)
	if s, signs := w.Sign(&Attempts{}, 2, false, noon); !signs || s.Again {
		t.Errorf("a writer that is no longer busy must give up its place: signs %t with %+v", signs, s)
	}
}

func TestOnlyRepeatedClashesCount(t *testing.T) {
	const window = MaxPatience * minTrip
	for _, tt := range []struct {
		name   string
		signed bool          // another writer has just asked for a turn
		gap    time.Duration // since an earlier clash
		want   bool
	}{
		{name: "two versions in a row", gap: window, want: true},
		{name: "two versions far apart", gap: window + 1},
		{name: "many losses to one version"},
		{name: "the signer has lost to this writer before", signed: true, gap: time.Hour, want: true},
	} {
		w := newWriter()
		w.Lost(&Attempts{}, noon)
		w.SawClash(noon.Add(-tt.gap))
		if tt.signed {
			w.Saw(Signature{Writer: "b", Again: true}, noon.Add(-minTrip))
		}
		w.SawClash(noon)
		if w.Clashing(noon) != tt.want || w.Clashing(noon.Add(Memory)) {
			t.Errorf("%s: clashing is %t, and then %t", tt.name, w.Clashing(noon), w.Clashing(noon.Add(Memory)))
		}
	}
}

func TestOnlyTheLastTurnsOfOthersOverlap(t *testing.T) {
	w := newWriter()
	for _, turn := range []string{"a1", "b1", "b2"} {
		w.Saw(Signature{Writer: turn[:1], Again: true, Files: map[string]bool{turn: true}}, noon)
	}
	for file, want := range map[string]bool{"a1": false, "b1": false, "b2": true} {
		changes := func(files map[string]bool) bool { return files[file] }
		if w.Overlaps("a", changes, noon) != want || w.Overlaps("a", changes, noon.Add(Memory)) {
			t.Errorf("a change of %s: want %t, and false later", file, want)
		}
	}
}

func TestATransactionThatIsBuiltKeepsTheTurn(t *testing.T) {
	w := newWriter()
	w.SawClash(noon.Add(-minTrip))
	w.SawClash(noon)
	w.HoldTurn()
	w.Built(time.Hour)
	const build = time.Second // an outlier counts as that
	w.ReleaseTurn(true)
	if s, signs := w.Sign(&Attempts{}, 2, true, noon); !signs || !s.Again {
		t.Errorf("with a backlog, a first version signs %t with %+v", signs, s)
	}
	w.Saw(Signature{Writer: "b", Again: true}, noon)
	w.Saw(Signature{Writer: "a", Again: true}, noon)
	w.HoldTurn()
	if limit := w.BuildLimit(); limit <= 2*build || limit >= w.turnLeft(noon) {
		t.Errorf("a build may take %v", limit)
	}
	if s, signs := w.Sign(&Attempts{}, 2, true, noon); !signs || s.Writer != "" || s.Holder != "a" {
		t.Errorf("another version signs %t with %+v", signs, s)
	}
	if wait := w.turnLeft(noon); wait != turnTrips*minTrip+2*build {
		t.Errorf("waits %v for the turn of a replica that builds, too", wait)
	}
}

func TestATurnMayHaveManyVersions(t *testing.T) {
	w := newWriter()
	w.Saw(Signature{Writer: "b", Again: true}, noon)
	w.Saw(Signature{Writer: "a", Again: true}, noon)
	later := noon.Add(time.Second)
	w.Saw(Signature{Holder: "b", Files: map[string]bool{"first": true}}, later)
	w.Saw(Signature{Holder: "b"}, later.Add(minTrip)) // only the first version extends the turn
	if wait := w.turnLeft(later); wait != turnTrips*minTrip {
		t.Errorf("waits %v for the rest of the turn", wait)
	}
	w.Saw(Signature{Writer: "b", Again: true, Files: map[string]bool{"last": true}}, later)
	w.Saw(Signature{Writer: "c", Again: true, Files: map[string]bool{"other": true}}, later)
	if wait := w.turnLeft(later); wait != 0 {
		t.Errorf("waits %v after the turn", wait)
	}
	for writer, want := range map[string]bool{"b": false, "c": true} {
		changes := func(files map[string]bool) bool { return files["first"] }
		if w.Overlaps(writer, changes, later) != want {
			t.Errorf("%s changes the first version of b's turn: want a clash: %t", writer, want)
		}
	}
}

func TestASignerKeepsItsPlaceIfGroupsAreEqualByChance(t *testing.T) {
	w := newWriter()
	for i, want := range []bool{true, true, true, false} {
		a := &Attempts{Began: noon}
		w.Saw(Signature{Writer: "b", Again: true}, noon)
		w.HoldTurn()
		w.ReleaseTurn(true)
		s, _ := w.Sign(a, 40, false, noon)
		if s.Again != want {
			t.Errorf("version %d asks for another turn: %t", i, s.Again)
		}
		w.Saw(s, noon)
		w.Won(a, noon)
	}
}
