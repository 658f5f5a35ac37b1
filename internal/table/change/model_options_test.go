package change_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// optionSetters has a function for each option that decides what becomes of rows.
var optionSetters = []func(*change.UpsertOptions){
	func(o *change.UpsertOptions) { o.InsertOnly = true },
	func(o *change.UpsertOptions) { o.UpdateOnly = true },
	func(o *change.UpsertOptions) { o.Deleted = "gone" },
	func(o *change.UpsertOptions) { o.KeepNewer = true },
	func(o *change.UpsertOptions) { o.KeepUnchanged = true },
	func(o *change.UpsertOptions) { o.Partial = true },
	func(o *change.UpsertOptions) { o.EraseMissing = true },
	func(o *change.UpsertOptions) { o.Unchanged = "same" },
	func(o *change.UpsertOptions) { o.OrderBy = "k" },
	func(o *change.UpsertOptions) { o.InsertNullKeys = true },
	func(o *change.UpsertOptions) { o.ReplaceAllMatches = true },
}

// modelKeys is small, so that calls meet the rows of other calls.
const modelKeys = 4

// modelRoutes make some calls on a table that has the model's rows, compare their answers, and return the new rows.
var modelRoutes = map[string]func(*testing.T, *deltaskip.Table, model, []*modelCall) model{
	"alone":   callAlone,
	"group":   callAsGroup,
	"memory":  callInTransaction(deltaskip.ChangeOptions{}),
	"sandbox": callInTransaction(deltaskip.ChangeOptions{OwnVersion: true}),
}

// Invariants 6, 8, 11 and 13.
func TestAllCombinationsOfOptionsEqualTheModel(t *testing.T) {
	const callsOfATable = 16
	combinations := rand.New(rand.NewPCG(allcases.Seed(), 0)).Perm(1 << len(optionSetters))
	for name, route := range modelRoutes {
		for i, some := range slices.Collect(slices.Chunk(combinations, callsOfATable)) {
			if !allcases.Includes(4, i) {
				continue
			}
			t.Run(fmt.Sprint(name, "/", i), func(t *testing.T) {
				random := rand.New(rand.NewPCG(allcases.Seed(), uint64(i)))
				synctest.Test(t, func(t *testing.T) {
					table, rows := randomTable(t, random)
					checkTable(t, table, rows, route(t, table, rows, randomCalls(random, some)))
				})
			})
		}
	}
}

func randomRow(random *rand.Rand, id int) row {
	return row{int64(id), random.Int64N(3), random.Int64N(3)}
}

// randomTable makes a table behind a slow store. Its only file has some keys twice, and lacks others.
func randomTable(t *testing.T, random *rand.Rand) (*deltaskip.Table, model) {
	d := with(ways[[]string{"vectors", "rewriting"}[random.IntN(2)]],
		"delta.enableChangeDataFeed", fmt.Sprint(random.IntN(4) > 0),
		"delta.enableRowTracking", fmt.Sprint(random.IntN(2) > 0))
	first := &modelCall{kind: "append"}
	rows := model{}
	for position := range modelKeys + 1 {
		r := randomRow(random, 1+random.IntN(modelKeys))
		first.rows = append(first.rows, r)
		rows[r.id] = append(rows[r.id], modelRow{row: r, first: 1 + position})
	}
	store := storetest.Faulty(&storetest.Mem{}, func(storetest.Call) storetest.Fault {
		time.Sleep(trip)
		return nil
	})
	o := deltaskip.Options{NoMaintenance: true}
	table, err := deltaskip.Create(t.Context(), store, first.batch(t).Schema(), d, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	if first.run(t, table); first.err != nil {
		t.Fatal(first.err)
	}
	return table, rows.committed()
}

// randomCalls returns an upsert for each combination, whose bits choose among optionSetters, and some deletes.
func randomCalls(random *rand.Rand, combinations []int) (calls []*modelCall) {
	for _, bits := range combinations {
		c := &modelCall{kind: "upsert", o: change.UpsertOptions{Keys: byID}, lacksX: random.IntN(3) == 0}
		for i, set := range optionSetters {
			if bits>>i&1 != 0 {
				set(&c.o)
			}
		}
		calls = append(calls, c)
		if random.IntN(12) == 0 {
			calls = append(calls, &modelCall{kind: "delete"})
		}
	}
	for i, c := range calls {
		c.arrival = i
		c.drawRows(random)
	}
	return calls
}

// drawRows fills the batch. It rarely has keys that the options don't allow.
func (c *modelCall) drawRows(random *rand.Rand) {
	c.gone = map[int]bool{}
	c.unchanged = map[int][]string{}
	allows := func(allowed bool) bool { return allowed || c.kind == "delete" || random.IntN(16) == 0 }
	for range 1 + random.IntN(6) {
		r := randomRow(random, random.IntN(modelKeys+1))
		repeats := slices.ContainsFunc(c.rows, func(other row) bool { return other.id == r.id })
		if r.id == 0 && !allows(c.o.InsertNullKeys) || repeats && !allows(c.o.OrderBy != "") {
			continue
		}
		i := len(c.rows)
		c.rows = append(c.rows, r)
		c.gone[i] = c.o.Deleted != "" && random.IntN(3) == 0
		if c.o.Unchanged != "" && !c.gone[i] && random.IntN(2) == 0 {
			c.unchanged[i] = [][]string{{"x"}, {"k"}, {"k", "x"}}[random.IntN(3)]
		}
	}
}

func callAlone(t *testing.T, table *deltaskip.Table, rows model, calls []*modelCall) model {
	for _, c := range calls {
		c.run(t, table)
		before := rows.committed()
		rows = c.check(t, before)
		if c.result.Committed.Version > 0 {
			checkChanges(t, table.Store(), c.result.Version, before, rows)
		}
	}
	return rows
}

// callAsGroup lets the calls gather behind one that keeps the queue busy.
func callAsGroup(t *testing.T, table *deltaskip.Table, rows model, calls []*modelCall) model {
	busy := &modelCall{kind: "upsert", o: change.UpsertOptions{Keys: byID}, rows: []row{{-1, 1, 1}}, arrival: -1}
	calls = append([]*modelCall{busy}, calls...)
	together(t, int64(len(calls)), func(i int64) error {
		time.Sleep(time.Duration(i) * time.Microsecond)
		calls[i].run(t, table)
		return nil
	})
	rows, _ = checkCalls(t, table.Store(), rows, calls)
	return rows
}

func callInTransaction(o deltaskip.ChangeOptions) func(*testing.T, *deltaskip.Table, model, []*modelCall) model {
	return func(t *testing.T, table *deltaskip.Table, before model, calls []*modelCall) model {
		result, err := table.TransactWith(t.Context(), o, func(tx *deltaskip.Tx) error {
			for _, c := range calls {
				c.runOn(t, tx)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		rows := before
		for _, c := range calls {
			rows = c.check(t, rows)
		}
		if result.Committed.Version == 0 {
			return rows
		}
		check := checkChanges
		if !slices.ContainsFunc(changesOf(t, table.Store(), result.Version), isUpdate) {
			check = checkNetChanges // a sandbox reports an update as a delete and an insert
		}
		check(t, table.Store(), result.Version, before, rows)
		return rows
	}
}

// checkTable compares the rows of a table with the model's. With row tracking, a row that descends from one of the
// first rows has that row's id.
func checkTable(t *testing.T, table *deltaskip.Table, first, rows model) {
	t.Helper()
	if got, want := allRows(t, table.Store(), table), rows.list(); !slices.Equal(got, want) {
		t.Fatalf("the table has %v, want %v", got, want)
	}
	all := slices.Concat(slices.Collect(maps.Values(rows))...)
	firstRows := int64(len(first.list()))
	readFiles(t, table.Store(), table, func(_ string, batch *datafile.Rows) {
		if batch.IDs == nil {
			return
		}
		for i, r := range rowsOf(batch.RecordBatch) {
			position := 0
			if id := batch.IDs.Value(i); id < firstRows {
				position = 1 + int(id)
			}
			if !slices.ContainsFunc(all, func(m modelRow) bool { return m.row == r && m.first == position }) {
				t.Errorf("%v has the row id %d, but the model has %+v", r, batch.IDs.Value(i), rows[r.id])
			}
		}
	})
}
