package main

import (
	"testing"
	"testing/synctest"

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

// The schedule heeds its first call, whatever the version is.
func TestAJobWithOneCommitCompacts(t *testing.T) {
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
			s.maintainer.background.Wait()
			if files := int64(len(liveFiles(t, s))); files >= left {
				t.Errorf("%d small files stay", files)
			}
		})
	}
}
