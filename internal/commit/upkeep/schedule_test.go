package upkeep

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/logstore"
)

// The next attempt reads the same commits again, so their time counts, too.
func TestFailedCheckpointsGetOnlyTheirShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		commits := []logstore.Entry{{Name: deltalog.CommitName(1), Size: 1e9}}
		log := deltalog.Open(sizedLog{memstore.New(), commits}, deltalog.Options{})
		errFull := errors.New("the disk is full")
		fail := func(Last) error {
			time.Sleep(time.Minute)
			return errFull
		}
		var s Schedule
		run := func() error { return s.Run(t.Context(), log, &action.Metadata{}, deltaInterval, time.Now(), fail) }
		if err := run(); !errors.Is(err, errFull) {
			t.Fatalf("the first attempt: %v", err)
		}
		time.Sleep((Share - 2) * time.Minute)
		if err := run(); err != nil {
			t.Fatalf("an attempt during the pause: %v", err)
		}
		time.Sleep(time.Minute)
		if err := run(); !errors.Is(err, errFull) {
			t.Errorf("the attempt after the pause: %v", err)
		}
	})
}

func TestHeavyTailEndsThePauseAfterASuccess(t *testing.T) {
	const heavyCommits = 500
	var commits []logstore.Entry
	for version := range int64(3 * heavyCommits) {
		commits = append(commits, logstore.Entry{Name: deltalog.CommitName(version), Size: heavyTail/heavyCommits + 1})
	}
	for result, want := range map[error][]int{nil: {10, 510, 1010}, errors.New("the disk is full"): {10}} {
		synctest.Test(t, func(t *testing.T) {
			var s Schedule
			var got []int
			for version := 1; version < len(commits); version++ {
				log := deltalog.Open(sizedLog{memstore.New(), commits[:version+1]}, deltalog.Options{})
				_ = s.Run(t.Context(), log, &action.Metadata{}, int64(version), time.Now(), func(Last) error {
					got = append(got, version)
					time.Sleep(time.Minute)
					return result
				})
			}
			if !slices.Equal(got, want) {
				t.Errorf("with the result %v, versions %v got a checkpoint, want %v", result, got, want)
			}
		})
	}
}

// A busy table writes heavyTail while it writes a large checkpoint. Its pause lasts for a share of that one's size.
func TestLargeCheckpointNeedsAHeavierTail(t *testing.T) {
	const heavyCommits = 500
	var commits []logstore.Entry
	for version := range int64(8 * heavyCommits) {
		commits = append(commits, logstore.Entry{Name: deltalog.CommitName(version), Size: heavyTail/heavyCommits + 1})
	}
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		hint := checkpoint.LastCheckpoint{Size: 1, SizeInBytes: 3 * heavyShare * heavyTail}
		if err := store.Put(t.Context(), deltalog.Dir+"/_last_checkpoint", hint.Append(nil)); err != nil {
			t.Fatal(err)
		}
		var s Schedule
		var got []int
		for version := longestTail; version < len(commits); version += busyInterval {
			log := deltalog.Open(sizedLog{store, commits[:version+1]}, deltalog.Options{})
			_ = s.Run(t.Context(), log, &action.Metadata{}, int64(version), time.Now(), func(Last) error {
				got = append(got, version)
				time.Sleep(time.Minute)
				return nil
			})
		}
		if want := []int{longestTail, longestTail + 3*heavyCommits}; !slices.Equal(got, want) {
			t.Errorf("versions %v got a checkpoint, want %v", got, want)
		}
	})
}
