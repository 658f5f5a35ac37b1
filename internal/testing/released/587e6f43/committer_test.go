package released

import (
	"maps"
	"testing"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

func TestRace(t *testing.T) {
	for _, tt := range []struct {
		name        string
		engine      conflict.Engine
		distance    int64
		leastAborts int64 // 0 means none
	}{
		{"partition values alone", conflict.Engine{PartitionsOnly: true}, rowsEach, rounds * (committers - 1)},
		{"the engine", conflict.Engine{}, rowsEach, 0},
		{"the engine, and neighbors share a row", conflict.Engine{}, rowsEach - 1, rounds},
	} {
		t.Run(tt.name, func(t *testing.T) {
			table := table{t.TempDir()}
			aborts, err := race(t.Context(), table, tt.engine, tt.distance)
			if err != nil {
				t.Fatal(err)
			}
			if aborts < tt.leastAborts || aborts > 0 && tt.leastAborts == 0 {
				t.Errorf("%d aborts, want %d or more, and none if that is 0", aborts, tt.leastAborts)
			}
			want := map[int64]int64{}
			for i := range int64(committers) {
				for row := range int64(rowsEach) {
					want[i*tt.distance+row] += rounds
				}
			}
			if got := visitsIn(t, table); !maps.Equal(got, want) {
				t.Errorf("the table has the visits %v, want %v", got, want)
			}
		})
	}
}

// visitsIn returns the rows of a table. It replays the log with the library, not with the example's code.
func visitsIn(t *testing.T, table table) map[int64]int64 {
	store, err := logstore.OpenLocal(table.dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	visits := map[int64]int64{}
	for add, err := range s.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		rows, err := table.readRows(add)
		if err != nil {
			t.Fatal(err)
		}
		for id, count := range rows {
			if _, twice := visits[id]; twice {
				t.Errorf("two files have id %d", id)
			}
			visits[id] = count
		}
	}
	return visits
}
