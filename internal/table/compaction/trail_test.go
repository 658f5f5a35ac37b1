package compaction

import (
	"errors"
	"math"
	"os"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/table/live"
)

// recordSpread records a block of rows whose places span the given distance, and checks that the trail finds them.
func recordSpread(t *testing.T, spread, roomBytes int64) *trail {
	var room atomic.Int64
	room.Store(roomBytes)
	tr := &trail{folder: t.TempDir(), room: &room}
	t.Cleanup(func() { _ = tr.close() })
	from, to := tr.newStage(), tr.newStage()
	positionOf := func(row int64) int64 { return 7 + (blockPlaces-1-row)*spread/(blockPlaces-1) }
	places := make([]place, blockPlaces)
	for row := range places {
		places[row] = int64(to.number)<<rowBits | positionOf(int64(row))
	}
	if err := tr.record(from, places); err != nil {
		t.Fatal(err)
	}
	for row := range int64(blockPlaces) {
		if at, position, err := tr.follow(from, row); at != to || position != positionOf(row) || err != nil {
			t.Fatalf("row %d is at %d, want %d: %v", row, position, positionOf(row), err)
		}
	}
	return tr
}

func TestPlacesNearEachOtherTakeLessMemory(t *testing.T) {
	for _, c := range []struct {
		spread, room int64
		spills       bool
	}{
		{math.MaxUint16, blockPlaces * distanceBytes, false},
		{math.MaxUint16, blockPlaces*distanceBytes - 1, true},
		{math.MaxUint16 + 1, blockPlaces * placeBytes, false},
		{math.MaxUint16 + 1, blockPlaces*placeBytes - 1, true},
	} {
		if tr := recordSpread(t, c.spread, c.room); (tr.file != nil) != c.spills {
			t.Errorf("%+v: the file is %v", c, tr.file)
		}
	}
}

// If the trail were closed with the commit, the writers that lose to a large sort would have to search again.
func TestATrailOnDiskOutlastsItsCommit(t *testing.T) {
	m := &moves{}
	m.trail.room = &atomic.Int64{}
	m.trail.folder = t.TempDir()
	from, to := m.trail.newStage(), m.trail.newStage()
	if err := errors.Join(m.trail.record(from, []place{to.arrive()}), m.trail.flush()); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		report := func(err error) {
			if err != nil {
				t.Error(err)
			}
		}
		(&compactor{table: &live.Table{Report: report}}).closeMoves(&group{moves: m, committed: true})
		if left, err := os.ReadDir(m.trail.folder); len(left) > 0 || err != nil {
			t.Errorf("the folder has %v: %v", left, err)
		}
		if at, _, err := m.trail.follow(from, 0); at != to && runtime.GOOS != "windows" {
			t.Errorf("after the commit: %v", err)
		}
		time.Sleep(followTime + time.Second)
		if _, _, err := m.trail.follow(from, 0); err != errTrailClosed {
			t.Errorf("later: %v", err)
		}
	})
}
