package table

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/maintenance"
)

const tenth = "0.10000000149011612" // the float 0.1

func (s stock) adds() (adds []*deltaskip.Add) {
	s.t.Helper()
	s.newest()
	snapshot := must(s.Snapshot(s.t.Context()))
	defer snapshot.Close()
	for add, err := range snapshot.Adds(s.t.Context()) {
		s.ok(nil, err)
		adds = append(adds, add)
	}
	return adds
}

// addRounded appends rows with the bounds that Spark gives the float 0.1.
func (s stock) addRounded(objects ...string) {
	s.t.Helper()
	ctx := s.t.Context()
	txn := must(s.Begin(ctx))
	table := must(datafile.NewTable(txn.Protocol, txn.Metadata))
	w := table.NewWriter(ctx, s.Store(), datafile.Options{})
	s.ok(nil, w.Write(s.batch(objects...)))
	for _, add := range must(w.Close()) {
		add.Stats = strings.ReplaceAll(add.Stats, tenth, "0.1")
		txn.Actions = append(txn.Actions, add)
	}
	s.ok(s.Commit(ctx, txn))
}

// tenths returns all spellings of 0.1 in the statistics of the table's files, sorted.
func (s stock) tenths() (all []string) {
	for _, add := range s.adds() {
		all = append(all, regexp.MustCompile(`0\.1\d*`).FindAllString(add.Stats, -1)...)
	}
	slices.Sort(all)
	return all
}

func (s stock) widen(column string) deltaskip.Committed {
	s.t.Helper()
	committed, err := s.ChangeType(s.t.Context(), column, arrow.PrimitiveTypes.Float64, deltaskip.TypeOptions{})
	s.ok(nil, err)
	return committed
}

func TestOwnBoundsOfFloatsAreRightForDoubles(t *testing.T) {
	s := stockOf(t, "id int, v float", deltaskip.Definition{}, `{"v":0.1}`)
	s.expect(s.tenths(), tenth, tenth)
	for add := range s.widen("v").Written.Adds() {
		t.Errorf("%s is added again", add.Path)
	}
}

func TestWideningCompletesRoundedBounds(t *testing.T) {
	for _, given := range []properties{
		{},
		{mapping: "name", vectorsOn: "true", "delta.enableRowTracking": "true", feedOn: "true"},
		{"delta.checkpoint.writeStatsAsJson": "false", "delta.checkpoint.writeStatsAsStruct": "true"},
	} {
		t.Run(fmt.Sprint(given), func(t *testing.T) {
			s := stockOf(t, "id int, s struct<v: float>, v double", deltaskip.Definition{Properties: given})
			s.addRounded(`{"id":1,"s":{"v":0.1},"v":0.1}`, `{"id":2}`)
			s.ok(s.Delete(t.Context(), "id = 2"))
			log := deltalog.Open(s.Store(), deltalog.Options{})
			s.ok(maintenance.Checkpoint(t.Context(), log, maintenance.CheckpointOptions{}))
			s = stock{must(deltaskip.Open(t.Context(), s.Store(), onlyCommits)), t}
			defer s.Close()
			want := s.adds()[0]
			files := s.parquetFiles()
			s.widen("s.v")
			s.expect(s.tenths(), "0.1", "0.1", tenth, tenth) // the other column was a double all along
			got := s.adds()[0]
			want.Stats, want.DataChange = got.Stats, got.DataChange
			s.expect([]string{string(action.Append(nil, got))}, string(action.Append(nil, want)))
			s.counts("s.v > 0.1d", 1)
			if s.parquetFiles() != files {
				t.Error("files were written")
			}
		})
	}
}

func TestWideningBesideOtherWriters(t *testing.T) {
	for name, rival := range map[string]func(stock){
		"append":  func(s stock) { s.addRounded(`{"id":4,"v":0.1}`) },
		"delete":  func(s stock) { s.ok(s.Delete(t.Context(), "id = 1")) },
		"compact": func(s stock) { s.ok(s.Compact(t.Context(), deltaskip.CompactOptions{})) },
	} {
		t.Run(name, func(t *testing.T) {
			other := stockOf(t, "id int, v float", deltaskip.Definition{
				Properties: properties{vectorsOn: "true", "delta.isolationLevel": "WriteSerializable"},
			})
			other.addRounded(`{"id":1,"v":0.1}`, `{"id":2,"v":0.1}`)
			other.addRounded(`{"id":3,"v":0.1}`)
			store := &racedStore{Store: other.Store()}
			var rows int
			store.rivals.Store(deltalog.CommitName(3), func() {
				rival(other)
				rows = len(other.rows())
			})
			o := onlyCommits
			o.Commit.Mode = conflict.Exact
			o.Commit.RowLevel, o.Commit.RemovedRows, o.Commit.Rearranged, o.Commit.Compaction = true, true, true, true
			s := stock{must(deltaskip.Open(t.Context(), store, o)), t}
			defer s.Close()
			s.widen("v")
			s.expect(slices.Compact(s.tenths()), tenth)
			if got := s.rows(); len(got) != rows {
				t.Errorf("%d rows have become %v", rows, got)
			}
		})
	}
}

func TestWideningOfManyFilesTakesSeveralCommits(t *testing.T) {
	const files = 22_001
	s := stockOf(t, "v float", deltaskip.Definition{})
	txn := must(s.Begin(t.Context()))
	for i := range files {
		txn.Actions = append(txn.Actions, &deltaskip.Add{
			Path: fmt.Sprint(i), Size: 1, DataChange: true, Stats: `{"numRecords":1,"maxValues":{"v":0.1}}`,
		})
	}
	s.ok(s.Commit(t.Context(), txn))
	committed := s.widen("v")
	if committed.Version != 3 || !slices.Equal(s.tenths(), slices.Repeat([]string{tenth}, files)) {
		t.Errorf("version %d has the bounds %v", committed.Version, slices.Compact(s.tenths()))
	}
}
