package main

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestStartReadsEachCommitOnce(t *testing.T) {
	const probeTrips = 4 // the log is read meanwhile
	synctest.Test(t, func(t *testing.T) {
		files := &storetest.Mem{}
		check(t, createTable(t.Context(), files))
		for version := int64(1); version <= 20; version++ {
			check(t, files.PutIfAbsent(t.Context(), deltalog.CommitName(version), []byte(`{"commitInfo":{}}`)))
		}
		store := storetest.Distant(files)
		trips, sent := store.Trips(func() {
			s, err := openService(t.Context(), store, arrowtest.Allocator(t))
			check(t, err)
			t.Cleanup(s.close)
		})
		reads := 0
		for _, request := range sent {
			if request.Name == deltalog.CommitName(10) {
				reads++
			}
		}
		if reads != 1 || trips > probeTrips {
			t.Errorf("the start read a commit %d times, and took %d round trips", reads, trips)
		}
	})
}

// Most processes skip their first look at the files, but all that stay catch up on it.
func TestAQuietServiceCompactsAfterItsStart(t *testing.T) {
	deferred := 0
	for left := int64(16); left < 20; left++ {
		synctest.Test(t, func(t *testing.T) {
			store := remoteStore()
			other, sent := start(t, store, 1)
			other.maintainer.close()
			for id := range left {
				check(t, sent.send(t.Context(), other, visits{1 + id: 1}))
			}
			s, err := openService(t.Context(), store, arrowtest.Allocator(t))
			check(t, err)
			defer s.close()
			check(t, sent.send(t.Context(), s, visits{100: 1}))
			isCompacted := func() bool { return int64(len(liveFiles(t, s))) < left }

			time.Sleep(startUp / 2)
			if !isCompacted() {
				deferred++
			}
			time.Sleep(startUp)
			if !isCompacted() {
				t.Errorf("%d small files stay", left)
			}
		})
	}
	if deferred < 2 {
		t.Errorf("only %d of 4 processes have put off their first compaction", deferred)
	}
}
