package fileindex

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// A follower keeps the listed fields of all files.
type follower struct {
	cursor      Cursor
	files       map[uint64]*action.Add
	refs        map[uint64]Ref
	resets      int
	added       int
	countsNoRow bool // it needs no number of rows
}

func (f *follower) Reset() {
	f.files = map[uint64]*action.Add{}
	f.refs = map[uint64]Ref{}
	f.resets++
}

func (f *follower) Remove(file uint64) {
	delete(f.files, file)
	delete(f.refs, file)
}

func (f *follower) Choose(c *storedadds.Columns) []int {
	return slices.Collect(bitset.Each(bitset.Range(0, c.Len)))
}

func (f *follower) NeedsRecords(*storedadds.Columns, int) bool { return !f.countsNoRow }

func (f *follower) Add(c *storedadds.Columns, i int, ref Ref) {
	add := &action.Add{Stats: fmt.Sprintf(`{"numRecords":%d}`, max(c.Records[i], 0))}
	c.Fill(add, i)
	f.files[ref.File] = add
	f.refs[ref.File] = ref
	f.added++
}

func listedText(add *action.Add) string {
	rows, _ := colstats.Statistics(add.Stats).NumRecords()
	return fmt.Sprint(add.Key(), add.Size, add.PartitionValues["p"] == nil, rows)
}

// scan returns the files of the newest version that a predicate keeps, and their listing.
func (o *owner) scan(sql string) ([]Match, Listing) {
	s := must(o.h.log.Snapshot(o.h.t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	q := o.h.questionOn(s, sql)
	return must(Scan(o.h.t.Context(), s, q.program, colstats.Options{})), o.Listing(q.at, q.program, nil)
}

// isInjected reports whether a call has met an injected fault. It fails the test for any other error.
func (o *owner) isInjected(err error) bool {
	if err != nil && (!errors.Is(err, errInjected) || o.faults.Load() == nil) {
		o.h.t.Fatal(err)
	}
	return err != nil
}

// checkFollow moves a follower on, and reports whether that has worked.
func (o *owner) checkFollow(f *follower, sql string) bool {
	files, listing := o.scan(sql)
	if o.isInjected(listing.Follow(o.h.t.Context(), &f.cursor, f)) {
		return false
	}
	var got, want []string
	for _, add := range f.files {
		got = append(got, listedText(add))
	}
	for _, m := range files {
		want = append(want, listedText(m.Add))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		o.h.t.Fatalf("version %d, %s:\n got %v\nwant %v", o.h.version, sql, got, want)
	}
	return true
}

// checkAdds compares the adds of some files with those of a new snapshot.
func (o *owner) checkAdds(cursor Cursor, refs []Ref) {
	files, listing := o.scan("true")
	files = slices.DeleteFunc(files, func(m Match) bool {
		return !slices.ContainsFunc(refs, func(r Ref) bool { return r.Path == PathHash(m.Add.Path) })
	})
	adds, err := listing.Adds(o.h.t.Context(), cursor, refs)
	if o.isInjected(err) {
		return
	}
	var found []Match
	for _, add := range adds {
		found = append(found, Match{Add: add, All: true})
	}
	if got, want := describe(found), describe(files); !slices.Equal(got, want) {
		o.h.t.Fatalf("version %d, after %+v:\n got %v\nwant %v", o.h.version, cursor, got, want)
	}
}

// Invariant 10. Each round asks for files that the follower had before the table has changed.
func TestListingEqualsANewSnapshot(t *testing.T) {
	lower(t, &minChangesToRebuild, 30)
	lower(t, &windowBytes, 2<<10)
	limits := []int64{0, 0, 50 << 10, 10 << 10, 1, -1}
	for seed := range allcases.Share(len(limits), 12*len(limits)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			h := newHistory(t, uint64(seed))
			for range h.rnd.IntN(40) {
				h.step()
			}
			o := newOwner(h, limits[seed%len(limits)])
			sql := []string{"true", "p = '1' OR p IS NULL"}[h.rnd.IntN(2)]
			f := &follower{}
			for range allcases.Share(12, 30) {
				if !o.checkFollow(f, sql) {
					o.faults.Store(nil)
					o.checkFollow(f, sql)
				}
				var refs []Ref
				for file, add := range f.files {
					if len(add.Path)%2 == seed%2 || add.DeletionVector != nil {
						refs = append(refs, f.refs[file])
					}
				}
				o.checkAdds(f.cursor, refs)
				o.Wait()
				first := must(h.log.Commit(t.Context(), h.version)).Info
				version := h.version
				o.upset()
				again, err := h.log.Commit(t.Context(), version)
				isSameTable := err == nil && again.Info.TxnID() == first.TxnID()
				for range h.rnd.IntN(6) {
					h.step()
				}
				o.follow()
				if isSameTable {
					o.checkAdds(f.cursor, refs)
				}
			}
		})
	}
}

// The follower may have a file that Trino has removed. Its add must not be returned, or its rows would be there twice.
func TestAddsLackAFileThatOnlyTheNextCheckpointRemoves(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(3)
	h.live[0].DeletionVector = &action.DeletionVector{StorageType: "u", PathOrInlineDV: "vector", Cardinality: 1}
	marked := h.live[0]
	h.commit(&action.Remove{Path: marked.Path}, marked)
	o := newOwner(h, 0)
	h.optimizeLikeTrino()
	o.follow()
	f := &follower{}
	o.checkFollow(f, "true")
	h.checkpoint()
	_, listing := o.scan("true")
	if adds := must(listing.Adds(t.Context(), f.cursor, []Ref{f.refs[FileHash(marked)]})); len(adds) != 0 {
		t.Errorf("got %s", adds[0].Path)
	}
}

func TestFollowingCostsWhatHasChanged(t *testing.T) {
	h := largeHistory(t)
	o := newOwner(h, 0)
	f := &follower{countsNoRow: true}
	_, listing := o.scan("true")
	if err := listing.Follow(t.Context(), &f.cursor, f); err != nil || f.added != len(h.live) {
		t.Fatalf("the first call tells of %d files: %v", f.added, err)
	}
	h.commit(remove(h.take()))
	h.grow(3)
	o.follow()
	f.added = 0
	_, listing = o.scan("true")
	before := o.store.Calls()
	err := listing.Follow(t.Context(), &f.cursor, f)
	if requests := o.store.Calls() - before; err != nil || requests != 0 || f.added != 3 || len(f.refs) != len(h.live) {
		t.Errorf("the second tells of %d files in %d requests, and leaves %d: %v", f.added, requests, len(f.refs), err)
	}
}

// Without a checkpoint, nothing else would ever free the removes.
func TestFollowerStartsOverIfItsRemovesAreForgotten(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(1)
	o := newOwner(h, 0)
	f := &follower{}
	o.checkFollow(f, "true")
	const versions, files = 2000, 8
	for range versions / 2 {
		h.grow(files)
		var removes []action.Action
		for range files {
			removes = append(removes, remove(h.take()))
		}
		h.commit(removes...)
		o.follow()
	}
	o.checkFollow(f, "true")
	if kept := len(o.generation().recent.view.Load().removes); kept > versions/2*files/2 || f.resets != 2 {
		t.Errorf("%d removes are kept, and the follower was reset %d times", kept, f.resets)
	}
}

func TestLeaseCountsAndEndsWithTheGeneration(t *testing.T) {
	o := newOwner(largeHistory(t), 0)
	o.checkFollow(&follower{}, "true")
	_, listing := o.scan("true")
	before := o.o.Memory.Used()
	ends := 0
	lease := func() { listing.Lease(1<<20, func() { ends++ }) }
	for earlier := range 2 { // the second lease takes the place of the first
		lease()
		if used := o.o.Memory.Used() - before; ends != earlier || used != 1<<20 {
			t.Errorf("%d of %d leases have ended, and %d bytes count", ends, earlier+1, used)
		}
	}
	g := o.generation()
	o.evictAdds(1 << 30)
	if ends != 2 || o.generation() != g {
		t.Error("an eviction must end the lease, and leave the generation")
	}
	lease()
	o.Reset()
	if ends != 3 || o.o.Memory.Used() != 0 {
		t.Errorf("after a reset, %d of 3 leases have ended, and %d bytes count", ends, o.o.Memory.Used())
	}
	lease()
	if ends != 4 || o.o.Memory.Used() != 0 {
		t.Error("without a generation, a lease must end at once")
	}
}

func TestAddsAreFoundInCommitsAfterTheirCheckpointIsGone(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(3)
	h.checkpoint()
	o := newOwner(h, 0)
	f := &follower{}
	o.checkFollow(f, "true")
	h.eachCheckpointFile(func(name string) error { return h.store.Delete(t.Context(), name) })
	o.Reset()
	o.checkAdds(f.cursor, slices.Collect(maps.Values(f.refs)))
}
