package strays

import (
	"math/rand/v2"
	"testing"
)

var (
	bare   = FileOf([]byte("f"), nil)
	marked = FileOf([]byte("f"), []byte("vector"))
	other  = FileOf([]byte("g"), nil)
)

func removing(version int64, files ...File) *Commit { return &Commit{Version: version, Removed: files} }

func adding(version int64, f File) *Commit { return &Commit{Version: version, Added: []File{f}} }

func recentOf(commits ...*Commit) *Recent {
	r := NewRecent()
	for _, c := range commits {
		r.See(c)
	}
	return r
}

func TestRemover(t *testing.T) {
	for name, tt := range map[string]struct {
		commits []*Commit
		want    int64 // -1 if the file is not in doubt
	}{
		"a remove without the vector":   {[]*Commit{removing(2, bare)}, 2},
		"a remove with the vector":      {[]*Commit{removing(2, marked)}, -1},
		"a remove of another file":      {[]*Commit{removing(2, other)}, -1},
		"a remove after the version":    {[]*Commit{removing(6, bare)}, -1},
		"a later add":                   {[]*Commit{removing(2, bare), adding(3, marked)}, -1},
		"an earlier add, seen later":    {[]*Commit{removing(2, bare), adding(1, marked)}, 2},
		"an earlier remove, seen later": {[]*Commit{removing(2, bare), removing(1, marked)}, 2},
		"an add in the same commit":     {[]*Commit{{Version: 2, Removed: []File{bare}, Added: []File{marked}}}, -1},
		"a sibling in the same commit":  {[]*Commit{{Version: 2, Removed: []File{bare}, Added: []File{bare}}}, 2},
	} {
		version, found := recentOf(tt.commits...).View(5).Remover(marked)
		if found != (tt.want >= 0) || found && version != tt.want {
			t.Errorf("%s: %d, %t", name, version, found)
		}
	}
}

func TestAViewKeepsWhatACheckpointEnds(t *testing.T) {
	r := recentOf(&Commit{}, removing(1, bare), removing(2, other))
	before := r.View(2)
	r.SeeCheckpoint(1, Range{0, 2})
	if _, found := before.Remover(marked); !found || !before.IsComplete() {
		t.Error("the earlier view has lost the remove")
	}
	after := r.View(2)
	if _, found := after.Remover(marked); found || !after.IsComplete() || r.Bytes() != EntryBytes {
		t.Errorf("the later view has the remove, or lacks another one: %d bytes", r.Bytes())
	}
	if r.Renew(before).IsComplete() || r.View(0).ForOwnList().IsComplete() || after.ForOwnList().IsComplete() {
		t.Error("a view that needs the ended remove is complete")
	}
	r.See(&Commit{Version: 3})
	if !r.View(3).ForOwnList().IsComplete() {
		t.Error("a version from after the checkpoint was seen needs the ended remove")
	}
}

func TestADeletedCheckpointEndsNothing(t *testing.T) {
	r := NewRecent()
	r.SeeCheckpoint(10, Range{0, 10})
	r.SeeCheckpoint(-1, Range{11, 12})
	if first := r.View(12).Commits().First; first != 11 {
		t.Errorf("after a listing of later versions: %d", first)
	}
	r.SeeCheckpoint(-1, Range{10, 12})
	if first := r.View(12).Commits().First; first != 0 {
		t.Errorf("after a listing without the checkpoint: %d", first)
	}
}

func TestForgettingMakesAViewIncomplete(t *testing.T) {
	for name, forget := range map[string]func(*Recent){
		"eviction": (*Recent).Evict,
		"restart":  (*Recent).Restart,
		"release":  func(r *Recent) { r.Own(MaxBytes, func(int64) {})() },
		"a limit":  func(r *Recent) { r.Own(0, func(int64) {}) },
		"growth": func(r *Recent) {
			r.Own(EntryBytes, func(int64) {})
			r.See(removing(1, other))
		},
		"a larger record": func(r *Recent) {
			r.Own(EntryBytes, func(int64) {})
			larger := NewRecord()
			larger.See(removing(1, other))
			r.Merge(larger)
		},
		"a record that has overflowed": func(r *Recent) {
			full := newRecord(0)
			full.See(removing(1, other))
			r.Merge(full)
		},
	} {
		r := recentOf(removing(0, bare))
		forget(r)
		r.See(&Commit{Version: 1})
		if r.View(1).IsComplete() {
			t.Errorf("%s: the view is complete", name)
		}
	}
}

func TestALookupOutlastsLaterReplays(t *testing.T) {
	r := NewRecent()
	r.Own(EntryBytes, func(int64) {})
	replayed := NewRecord()
	replayed.See(removing(0, bare, other))
	r.Merge(replayed)
	r.Settle(replayed.View(Range{0, 0}), []uint64{marked.Data})
	r.Merge(replayed)
	if _, found := r.View(0).Remover(marked); !found || !r.View(0).IsComplete() {
		t.Error("the result of the lookup is gone")
	}
}

func TestALaterOwnerTakesOverTheCount(t *testing.T) {
	r := recentOf(removing(0, bare))
	var first, second int64
	releaseFirst := r.Own(MaxBytes, func(bytes int64) { first = bytes })
	releaseSecond := r.Own(MaxBytes, func(bytes int64) { second = bytes })
	releaseFirst()
	if first != 0 || second != EntryBytes {
		t.Errorf("the owners count %d and %d bytes", first, second)
	}
	if releaseSecond(); second != 0 || r.Bytes() != 0 {
		t.Errorf("the released owner counts %d of %d bytes", second, r.Bytes())
	}
}

func TestVersionsAgreeWithAMap(t *testing.T) {
	const end = 2 * maxRanges // no range is dropped
	r := rand.New(rand.NewPCG(1, 1))
	someRange := func() Range {
		first := r.Int64N(end - 2)
		return Range{first, first + r.Int64N(3)}
	}
	for range 200 {
		var set versions
		model := map[int64]bool{}
		for range 12 {
			added := someRange()
			set.add(added)
			for version := added.First; version <= added.Last; version++ {
				model[version] = true
			}
			wanted := someRange()
			missing := wanted.First
			for model[missing] {
				missing++
			}
			if set.firstMissing(wanted) != missing || set.hasAll(wanted) != (missing > wanted.Last) {
				t.Fatalf("%v lacks %d of %v first", set, missing, wanted)
			}
		}
	}
}

func TestIsFragile(t *testing.T) {
	for path, want := range map[string]bool{
		"p=1/part-0.c000_a.parquet": false, "s3://bucket/t/f": false, "s3://bucket/a b": true, "s3://bucket/ü": true,
		"p=a%20b/f": true, "p=a b/f": true, "p=12:00/f": true, "/t/f": true, "file:/t/f": true, "file:///t/f": true,
	} {
		if IsFragile(path, false) != want || IsFragile([]byte(path), false) != want || !IsFragile(path, true) {
			t.Errorf("%s: want %t", path, want)
		}
	}
}
