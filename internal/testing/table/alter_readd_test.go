package table

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
)

// readdedFiles take about ten commits of the table that crampedBeside opens.
const readdedFiles = 80

// readdings are the alterations that add files again. Each checks that it has reached all files.
var readdings = map[string]func(stock){
	"row tracking": func(s stock) {
		s.ok(s.SetProperties(s.t.Context(), properties{"delta.enableRowTracking": "true"}))
		ids := s.rowIDs()
		if distinct := slices.Compact(slices.Sorted(maps.Values(ids))); len(distinct) != len(s.rows()) {
			s.t.Errorf("%d rows have %d ids", len(s.rows()), len(distinct))
		}
	},
	"widening": func(s stock) {
		s.widen("v")
		s.expect(slices.Compact(s.tenths()), tenth)
	},
}

// crampedBeside returns a table with many files, and opens it again with a small limit on commits.
func crampedBeside(t *testing.T, wrap func(deltaskip.Store) deltaskip.Store) (s, other stock) {
	other = stockOf(t, "id int, v float", deltaskip.Definition{Properties: properties{vectorsOn: "true"}})
	for i := range readdedFiles {
		other.addRounded(fmt.Sprintf(`{"id":%d,"v":0.1}`, 2*i), fmt.Sprintf(`{"id":%d,"v":0.1}`, 2*i+1))
	}
	o := onlyCommits
	o.Log.MaxCommitBytes = 6 << 10
	s = stock{must(deltaskip.Open(t.Context(), wrap(other.Store()), o)), t}
	t.Cleanup(s.Close)
	return s, other
}

// The rival changes files that a later commit of the alteration would add again.
func TestAddingFilesAgainKeepsTheChangesOfOthers(t *testing.T) {
	const last = 2*readdedFiles - 1
	rivals := map[string]func(stock){
		"marks a row":    func(s stock) { s.ok(s.Delete(t.Context(), fmt.Sprint("id = ", last))) },
		"removes a file": func(s stock) { s.ok(s.Delete(t.Context(), fmt.Sprint("id >= ", last-1))) },
		"appends":        func(s stock) { s.addRounded(`{"id":-1,"v":0.1}`) },
		"sets a property": func(s stock) {
			s.ok(s.SetProperties(t.Context(), properties{"delta.logRetentionDuration": "interval 40 days"}))
		},
	}
	for i, name := range slices.Sorted(maps.Keys(readdings)) {
		for j, does := range slices.Sorted(maps.Keys(rivals)) {
			if !allcases.Includes(2, i+j) {
				continue
			}
			t.Run(name+", and a rival "+does, func(t *testing.T) {
				store := &racedStore{}
				s, other := crampedBeside(t, func(s deltaskip.Store) deltaskip.Store {
					store.Store = s
					return store
				})
				var want []string
				store.rivals.Store(deltalog.CommitName(readdedFiles+3), func() {
					other.newest()
					rivals[does](other)
					want = slices.Sorted(maps.Keys(other.ids()))
				})
				readdings[name](s)
				if got := slices.Sorted(maps.Keys(s.ids())); !slices.Equal(got, want) || len(s.rows()) != len(want) {
					t.Errorf("%d rows have the ids %v, want %v", len(s.rows()), got, want)
				}
			})
		}
	}
}

// ids returns the values of the column id.
func (s stock) ids() map[string]bool {
	s.t.Helper()
	ids := map[string]bool{}
	for batch, err := range s.Scan(s.t.Context(), deltaskip.Query{Columns: []string{"id"}}) {
		s.ok(nil, err)
		for i := range int(batch.NumRows()) {
			ids[batch.Column(0).ValueStr(i)] = true
		}
	}
	return ids
}

// A replayedStore counts how often the first commit of files is read.
type replayedStore struct {
	deltaskip.Store
	replays atomic.Int64
}

func (s *replayedStore) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	if name == deltalog.CommitName(1) {
		s.replays.Add(1)
	}
	return s.Store.Get(ctx, name, limit)
}

func TestAddingFilesAgainDoesntReadTheLogForEachCommit(t *testing.T) {
	for name, alter := range readdings {
		t.Run(name, func(t *testing.T) {
			store := &replayedStore{}
			s, _ := crampedBeside(t, func(s deltaskip.Store) deltaskip.Store {
				store.Store = s
				return store
			})
			store.replays.Store(0)
			alter(s)
			const mostReplays = 5 // with those of the checks
			commits := s.Head().Version - readdedFiles
			if replays := store.replays.Load(); replays > mostReplays || commits <= mostReplays {
				t.Errorf("%d commits took %d replays of the log", commits, replays)
			}
		})
	}
}
