package compaction_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/table/compaction"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

type entry struct {
	ID   int64
	Part string
}

// createSpread creates a table with a file for each row. partitions has the number of files in each.
func createSpread(t *testing.T, properties map[string]string, partitions ...int) (*deltaskip.Table, *storetest.Mem) {
	store := &storetest.Mem{}
	d := deltaskip.Definition{PartitionBy: []string{"part"}, Properties: properties}
	table := must(deltaskip.CreateFor[entry](t.Context(), store, d, reporting(t)))
	t.Cleanup(table.Close)
	id := int64(0)
	for round := range slices.Max(partitions) {
		var entries []entry
		for p, files := range partitions {
			if round < files {
				entries = append(entries, entry{id, fmt.Sprintf("%03d", p)})
				id++
			}
		}
		must(deltaskip.AppendRows(t.Context(), table, entries))
		time.Sleep(time.Second)
	}
	return table, store
}

// Invariants 1 and 11. Another process deletes rows and writes checkpoints meanwhile, so the places of adds change.
func TestCompactInPartsCoversTheJob(t *testing.T) {
	for seed := range allcases.Share[uint64](8, 32) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(allcases.Seed(), seed))
			properties := map[string]string{
				"deltaskip.keys": []string{"", "id"}[seed%2], "delta.enableDeletionVectors": fmt.Sprint(seed/2%2 == 0),
			}
			table, store := createSpread(t, properties, 4, 60, 10, 2, 30)
			checkpoint := func() {
				log := deltalog.Open(store, deltalog.Options{})
				must(maintenance.Checkpoint(t.Context(), log, maintenance.CheckpointOptions{}))
			}
			checkpoint()
			other := must(deltaskip.Open(t.Context(), store, reporting(t)))
			defer other.Close()
			const filesInCommit = 12
			compaction.LimitMemory(t, 4<<10+r.Int64N(8<<10), filesInCommit)
			want, files := contents(t, store, false)
			planned := must(table.Compact(t.Context(), deltaskip.CompactOptions{DryRun: true}))
			isBusy := seed/4%2 == 1
			deleteOne := func(deltaskip.CompactProgress) {
				if isBusy && r.IntN(8) == 0 {
					id := fmt.Sprint(r.IntN(len(files)))
					must(other.Delete(t.Context(), "id = "+id))
					want = slices.DeleteFunc(want, func(row string) bool { return strings.Fields(row)[0] == id })
					checkpoint()
				}
			}
			done := must(table.Compact(t.Context(), deltaskip.CompactOptions{Progress: deleteOne}))
			got, left := contents(t, store, false)
			sameRows(t, got, want)
			if isBusy {
				return
			}
			plannedFiles := 0
			for _, g := range planned.Groups {
				plannedFiles += g.Files
			}
			if plannedFiles < len(files)*9/10 || done.FilesRemoved < plannedFiles || len(left) > len(files)/4 {
				t.Errorf("seed %d: %d of %d files were planned, and %d are left: %+v", seed, plannedFiles, len(files),
					len(left), done)
			}
			if done.Commits < done.FilesRemoved/filesInCommit {
				t.Errorf("seed %d: %d files were merged in %d commits", seed, done.FilesRemoved, done.Commits)
			}
		})
	}
}

// The first partitions fill the census, and can never be improved. Invariant 11.
func TestAutomaticCompactionReachesEveryPart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hopeless = 40
		table, _ := createSpread(t, nil, append(slices.Repeat([]int{3}, hopeless), 20, 3, 20)...)
		compaction.LimitMemory(t, 8<<10, 100)
		must(table.SetProperties(t.Context(), map[string]string{"delta.autoOptimize.autoCompact": "true"}))
		for i := range 400 {
			must(deltaskip.AppendRows(t.Context(), table, []entry{{int64(-i), "000"}}))
			time.Sleep(time.Minute)
		}
		files := map[string]int{}
		for _, f := range filesOf(t, table) {
			for _, value := range f.PartitionValues {
				files[*value]++
			}
		}
		if files["040"] != 1 || files["042"] != 1 || files["000"] > 30 {
			t.Errorf("files by partition: %v", files)
		}
	})
}

// Another process removes all files but one of the second group, while the first is merged.
func TestGroupThatHasLostItsFilesIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, store := createSpread(t, nil, 4, 4)
		other := must(deltaskip.Open(t.Context(), store, reporting(t)))
		defer other.Close()
		var last deltaskip.CompactProgress
		o := deltaskip.CompactOptions{CommitBytes: 1, Progress: func(p deltaskip.CompactProgress) {
			if last = p; p.FilesDone == 1 {
				must(other.Delete(t.Context(), "part = '001' AND id > 1"))
			}
		}}
		got := must(table.Compact(t.Context(), o))
		if got.FilesRemoved != 4 || got.FilesLeft != 4 || last.FilesDone != 4 {
			t.Errorf("got %+v after %+v", got, last)
		}
	})
}
