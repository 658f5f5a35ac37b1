package released

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

var errSilent = errors.New("no answer")

// unreliable returns a link that loses requests and answers. Some lost answers look as if the version was taken,
// because a client has repeated its request.
func unreliable() func(old, new string) error {
	var calls, created atomic.Int64
	return func(old, new string) error {
		if calls.Add(1)%5 == 0 {
			return errSilent
		}
		if err := os.Link(old, new); err != nil {
			return err
		}
		return []error{nil, errSilent, fs.ErrExist}[created.Add(1)%3]
	}
}

func newTable(t *testing.T) *table {
	table, err := createTable(t.Context(), t.TempDir(), idsFrom(0, committers*idsEach))
	if err != nil {
		t.Fatal(err)
	}
	table.memory = arrowtest.Allocator(t)
	t.Cleanup(func() { table.close() })
	return table
}

func TestRace(t *testing.T) {
	for _, tt := range allcases.Sample(3, []struct {
		name           string
		partitionsOnly bool
		link           func(old, new string) error
		distance       int64
		leastAborts    int64 // 0 means none
	}{
		{"partition values alone", true, os.Link, idsEach, rounds * (committers - 1)},
		{"the engine", false, os.Link, idsEach, 0},
		{"the engine, and answers get lost", false, unreliable(), idsEach, 0},
		{"neighbors share a row, and answers get lost", false, unreliable(), idsAtOnce - 1, rounds},
	}) {
		t.Run(tt.name, func(t *testing.T) {
			table := newTable(t)
			table.link = tt.link
			aborts, err := race(t.Context(), table, tt.partitionsOnly, tt.distance)
			if err != nil {
				t.Fatal(err)
			}
			if aborts < tt.leastAborts || aborts > 0 && tt.leastAborts == 0 {
				t.Errorf("%d aborts, want %d or more, and none if that is 0", aborts, tt.leastAborts)
			}
			table.background.Wait()
			if _, err := os.Stat(table.path("_delta_log/_last_checkpoint")); err != nil {
				t.Errorf("no checkpoint was written: %v", err)
			}
			want := map[int64]int64{}
			for id := range int64(committers * idsEach) {
				want[id] = 0
			}
			for i := range int64(committers * rounds) {
				for _, id := range idsFrom(i%committers*tt.distance+i/committers, idsAtOnce) {
					want[id]++
				}
			}
			if got := visitsIn(t, table); !maps.Equal(got, want) {
				t.Errorf("the table has the visits %v, want %v", got, want)
			}
		})
	}
}

func TestGivesUpWithoutAnswers(t *testing.T) {
	table := newTable(t)
	attempts := 0
	table.link = func(string, string) error {
		attempts++
		return errSilent
	}
	c, err := newCommitter(table, false)
	if err != nil {
		t.Fatal(err)
	}
	txn, err := table.index.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.countVisits(t.Context(), txn, idsFrom(0, 1))
	if !errors.Is(err, conflict.ErrOutcomeUnknown) || !errors.Is(err, errSilent) || attempts != maxAttempts {
		t.Errorf("after %d attempts: %v", attempts, err)
	}
}

// visitsIn returns the rows of a table.
func visitsIn(t *testing.T, table *table) map[int64]int64 {
	s, err := table.log.Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	visits := map[int64]int64{}
	for add, err := range s.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		rows, err := table.readRows(t.Context(), add)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range rows {
			if _, twice := visits[r.id]; twice {
				t.Errorf("two rows have id %d", r.id)
			}
			visits[r.id] = r.visits
		}
	}
	return visits
}
