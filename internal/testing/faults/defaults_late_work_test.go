package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// Close writes the checksum file that the last commit has left out, but only into the log of that commit.
func TestCloseLongAfterADrop(t *testing.T) {
	const versions, checksum = 103, "_delta_log/00000000000000000103.crc"
	for _, event := range []string{"nothing", "drop", "drop and create"} {
		t.Run(event, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &world{files: &storetest.Mem{}}
				w.create()
				table := must(deltaskip.Open(ctx, w.connect(), quiet))
				for _, id := range idsFrom(1, versions) {
					must(table.Append(ctx, rowOf(id)))
				}
				time.Sleep(time.Hour)
				w.undergo(event, idsFrom(200, versions+2), nil)
				if w.contents()[checksum] != nil {
					t.Fatal("the version has a checksum file already")
				}
				table.Close()
				if written := w.contents()[checksum] != nil; written != (event == "nothing") {
					t.Errorf("the checksum file is written: %t", written)
				}
			})
		})
	}
}

// A transaction that is filled in by hand has no commit to compare, so the id of its table decides.
func TestATransactionByHandAfterADrop(t *testing.T) {
	for _, committer := range []string{"new", "used", "refreshed"} {
		for _, event := range []string{"others commit", "drop and create"} {
			for _, versions := range []int{1, 2, 3} {
				t.Run(fmt.Sprintf("%s/%s/versions=%d", committer, event, versions), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						commitByHand(t, committer, event, idsFrom(100, versions))
					})
				})
			}
		}
	}
}

func commitByHand(t *testing.T, committer, event string, ids []int64) {
	w := &world{files: &storetest.Mem{}, trip: 20 * time.Millisecond}
	w.create(1)
	c := must(conflict.NewCommitter(ctx, deltalog.Open(w.connect(), deltalog.Options{}), conflict.CommitOptions{}))
	defer c.Close()
	if committer == "new" {
		w.append(2)
	} else if err := committing(c.Begin, c.Commit, c.Close).write(2, noWork); err != nil {
		t.Fatal(err)
	}
	read := must(deltalog.Open(w.files, deltalog.Options{}).Head(ctx))
	w.undergo(event, ids, nil)
	time.Sleep(w.window())
	if committer == "refreshed" {
		if err := c.Refresh(ctx); err != nil {
			t.Fatal(err)
		}
	}
	for _, id := range idsFrom(3, 2) { // after a refusal, the committer has forgotten the old table
		_, err := c.Commit(ctx, &conflict.Transaction{
			ReadVersion: read.Version, Protocol: read.Protocol, Metadata: read.Metadata,
			Actions: []action.Action{fileOf(id)},
		})
		has, unreadable := w.has(id)
		isHarmless := event == "others commit"
		if has != isHarmless || unreadable != nil || errors.Is(err, conflict.ErrCleanedUp) == isHarmless {
			t.Errorf("id %d: the commit returned %v; found: %t, %v", id, err, has, unreadable)
		}
	}
}

// Version 0 may be gone, or have an id that a later commit has changed.
func TestATransactionByHandWithoutTheFirstID(t *testing.T) {
	for _, isCleanedUp := range []bool{false, true} {
		w := &world{files: &storetest.Mem{}}
		w.create(1)
		log := deltalog.Open(w.files, deltalog.Options{})
		read := must(log.Head(ctx))
		renamed := *read.Metadata
		renamed.ID = "another"
		if err := w.files.PutIfAbsent(ctx, deltalog.CommitName(2), action.Append(nil, &renamed)); err != nil {
			t.Fatal(err)
		}
		if isCleanedUp {
			w.cleanUp()
		}
		c := must(conflict.NewCommitter(ctx, log, conflict.CommitOptions{}))
		defer c.Close()
		_, err := c.Commit(ctx, &conflict.Transaction{
			ReadVersion: 2, Protocol: read.Protocol, Metadata: &renamed, Actions: []action.Action{fileOf(2)},
		})
		if err != nil {
			t.Errorf("cleaned up: %t: %v", isCleanedUp, err)
		}
	}
}

// A clean-up that has chosen a checkpoint of the old table mustn't delete the versions before it in the new one.
func TestADropDuringACleanUp(t *testing.T) {
	expired := maintenance.LogOptions{Now: time.Date(2024, time.March, 1, 0, 0, 0, 0, time.UTC)} // by the clock of Mem
	for isLast, n := false, int64(1); !isLast; n++ {
		synctest.Test(t, func(t *testing.T) {
			w := &world{files: &storetest.Mem{}}
			w.create(idsFrom(1, 5)...)
			log := deltalog.Open(w.files, deltalog.Options{})
			must(maintenance.Checkpoint(ctx, log, maintenance.CheckpointOptions{}))
			var created []string
			store := storetest.Faulty(w.files, func(c storetest.Call) storetest.Fault {
				if c.N != n || c.Op != storetest.List {
					return nil
				}
				return func(_ context.Context, do func() error) error {
					w.undergo("drop and create", idsFrom(100, 2), nil)
					created = slices.Sorted(maps.Keys(w.contents()))
					return do()
				}
			})
			done, err := maintenance.CleanLog(ctx, deltalog.Open(store, deltalog.Options{}), expired)
			isLast = store.Calls() < n
			left := slices.Sorted(maps.Keys(w.contents()))
			switch {
			case created == nil && (err != nil || done.Files == 0):
				t.Errorf("without a drop: %+v, %v", done, err)
			case created != nil && !slices.Equal(left, created):
				t.Errorf("a drop before request %d: %v are left of %v", n, left, created)
			}
		})
	}
}
