// Package tablestate has the facts about a table that all users of one log share. Unlike the State of package live,
// it owns no caches or jobs, and exists without an open table.
//
// A program creates its index, its committer and its maintenance separately, and their deltalog.Log is all that they
// share. So the log holds the [State], and the packages of its fields must not import deltalog.
package tablestate

import (
	"sync/atomic"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/log/backlog"
	"github.com/deltaskip/deltaskip/internal/log/hazards"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// A State is what the users of one log know together. It holds no files and no versions: indexes and committers keep
// their own. It is safe for concurrent use.
type State struct {
	Ledger  *ledger.Ledger // what the log has shown lately, to notice when it contradicts that
	End     logtail.Memory // where the log has ended lately
	Strays  *strays.Recent // the removes since the checkpoint that may have missed their files
	Hazards hazards.Record // the VACUUMs, pauses and commits by Spark in the log
	Backlog backlog.Meter  // how far checkpoints are behind the commits
	Label   labels.Table   // the table's name, for alerts

	// Disk is the log's store behind the cache of a table's CacheDir, or nil. Tables share that cache by their ids, so
	// it is set after the first version has been read.
	Disk atomic.Pointer[logstore.Store]

	// Damaged is set when a reader meets a damaged page of a checkpoint. The next checkpoint clears it, and verifies
	// the sidecars that it reuses. If that checkpoint fails, it sets Damaged again.
	Damaged atomic.Bool

	// Added is about how many files the versions of this process have added. It only decides when to compact.
	Added atomic.Int64

	// Committer is what [State.ExpectCommit] calls. The newest open committer of the log sets it.
	Committer atomic.Pointer[func(polls bool) int64]
}

// ExpectCommit tells the log's committer that a transaction begins, so that it confirms the table meanwhile. It returns
// the number of that confirmation, or 0 if there is none. polls says that the transaction polls the log itself.
func (s *State) ExpectCommit(polls bool) int64 {
	if expect := s.Committer.Load(); expect != nil {
		return (*expect)(polls)
	}
	return 0
}

// Cached returns the store for the contents of commits, checksum files and checkpoints, given the log's own. If that
// is uncached, so is the result.
func (s *State) Cached(own logstore.Store) logstore.Store {
	disk := s.Disk.Load()
	switch {
	case disk == nil:
		return own
	case caching.IsUncached(own):
		return caching.Uncached(*disk) // unlike own, it can still drop the cache's files
	}
	return *disk
}

// CountAdded counts a version that this process may have written. If it only removes files, it counts as one.
func (s *State) CountAdded(actions []action.Action) {
	var files, least int64
	for _, a := range actions {
		switch a.(type) {
		case *action.Add:
			files++
		case *action.Remove:
			least = 1
		}
	}
	s.Added.Add(max(files, least))
}

// New returns the state of the table in a store, before anything has been read.
func New(store logstore.Store) *State {
	return &State{Ledger: ledger.New(storekind.SparkOverwrites(store)), Strays: strays.NewRecent()}
}
