package change_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A write is one upsert in a rolling deployment. It sets the column k to its own number.
type write struct {
	IDs    []int
	LacksX bool
	X      any
}

func (w write) batch(t *testing.T, number int) arrow.RecordBatch {
	fields := columns.Fields()
	if w.LacksX {
		fields = fields[:2]
	}
	var rows []object
	for _, id := range w.IDs {
		row := object{"id": id, "k": number}
		if !w.LacksX {
			row["x"] = w.X
		}
		rows = append(rows, row)
	}
	return batchOfObjects(t, fields, rows...)
}

// upsertAsGroup makes the writes in order, while another call keeps the queue busy. It returns their lost columns.
func (d *distantTable) upsertAsGroup(writes []write) []string {
	lost := make([]string, len(writes))
	together(d.t, int64(len(writes))+1, func(i int64) error {
		time.Sleep(time.Duration(i) * time.Microsecond)
		if i == 0 {
			_, err := d.Upsert(d.t.Context(), batchOf(row{-1, 0, 0}), "id")
			return err
		}
		_, err := d.Upsert(d.t.Context(), writes[i-1].batch(d.t, int(i)), "id")
		lost[i-1] = lostColumn(err)
		return nil
	})
	return lost
}

// Invariants 6 and 11.
func TestGroupRefusesTheUpsertsThatWouldFailOneByOne(t *testing.T) {
	const stored, keys = 3, 6
	drawWrite := rapid.Custom(func(r *rapid.T) write {
		return write{
			IDs:    rapid.SliceOfNDistinct(rapid.IntRange(0, keys-1), 1, 3, rapid.ID).Draw(r, "ids"),
			LacksX: rapid.Bool().Draw(r, "lacks"),
			X:      rapid.SampledFrom([]any{nil, 7}).Draw(r, "x"),
		}
	})
	seen := map[bool]int{} // upserts that lack the column, by whether they must fail
	rapid.Check(t, func(r *rapid.T) {
		way := rapid.SampledFrom([]string{"vectors", "rewriting"}).Draw(r, "way")
		writes := rapid.SliceOfN(drawWrite, 2, 12).Draw(r, "writes")
		model := map[int]string{-1: "-1 0 0"}
		hasX := map[int]bool{}
		for id := range stored {
			model[id] = fmt.Sprint(id, id, 0)
			hasX[id] = true
		}
		want := make([]string, len(writes))
		for i, w := range writes {
			mustFail := w.LacksX && slices.ContainsFunc(w.IDs, func(id int) bool { return hasX[id] })
			if w.LacksX {
				seen[mustFail]++
			}
			if mustFail {
				want[i] = "x"
				continue
			}
			for _, id := range w.IDs {
				hasX[id] = !w.LacksX && w.X != nil
				model[id] = fmt.Sprint(id, i+1, " (null)")
				if hasX[id] {
					model[id] = fmt.Sprint(id, i+1, w.X)
				}
			}
		}
		synctest.Test(t, func(t *testing.T) {
			d := newDistantTable(t, ways[way], stored)
			if got := d.upsertAsGroup(writes); !slices.Equal(got, want) {
				t.Errorf("%+v: got errors about %q, want %q", writes, got, want)
			}
			checkRows(t, d.Table, slices.Sorted(maps.Values(model))...)
			d.Close()
			checkFiles(t, d.store)
		})
	})
	if seen[true] == 0 || seen[false] == 0 {
		t.Errorf("%d upserts had to fail, and %d to pass", seen[true], seen[false])
	}
}

func TestRefusedUpsertsCostTheirGroupFewRoundTrips(t *testing.T) {
	const pairs = 20
	older := func(id int) write { return write{IDs: []int{id}, LacksX: true} }
	newer := func(id int) write { return write{IDs: []int{id}, X: 7} }
	for name, pair := range map[string]func(i int) []write{
		"stored rows":            func(i int) []write { return []write{newer(pairs + i), older(i)} },
		"one stored row":         func(i int) []write { return []write{newer(pairs + i), older(0)} },
		"one row of both":        func(int) []write { return []write{newer(0), older(0)} },
		"rows of the same group": func(i int) []write { return []write{newer(pairs + i), older(pairs + i)} },
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistantTable(t, ways["vectors"], pairs)
			var writes []write
			for i := range pairs {
				writes = append(writes, pair(i)...)
			}
			before := d.Head().Version
			began := time.Now()
			if got := d.upsertAsGroup(writes); !slices.Equal(got, slices.Repeat([]string{"", "x"}, pairs)) {
				t.Errorf("%s: got errors about %q", name, got)
			}
			trips := int(time.Since(began) / trip)
			versions := d.Head().Version - before
			t.Logf("%s: %d versions and %d round trips", name, versions, trips)
			if versions != 2 || trips > pairs {
				t.Errorf("%s: want one version for the group, and no round trip for each refusal", name)
			}
		})
	}
}

// Invariants 7 and 11.
func TestGroupRefusesByTheNewestVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 2)
		other := create(t, d.store, ways["vectors"])
		var lost []string
		together(t, 2, func(i int64) error {
			if i == 0 {
				lost = d.upsertAsGroup([]write{{IDs: []int{0}, LacksX: true}, {IDs: []int{1}, LacksX: true}})
				return nil
			}
			for d.Head().Version < 2 { // the call before the group commits
				time.Sleep(trip / 10)
			}
			_, err := other.Upsert(t.Context(), write{IDs: []int{0}}.batch(t, 9), "id")
			return err
		})
		if !slices.Equal(lost, []string{"", "x"}) {
			t.Errorf("got errors about %q, want one for the row that still has its value", lost)
		}
	})
}

// A bundle refuses a transaction without a split. Invariant 11.
func TestRefusedUpdatesLeaveTheirGroupTogether(t *testing.T) {
	const callers = 40
	type older struct{ S struct{ A int64 } }
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 1)
		fields := structOf("id", bigint, "s", structOf("a", bigint, "b", bigint)).Fields()
		var rows []object
		for id := range callers {
			rows = append(rows, object{"id": id + 1, "s": object{"b": []any{nil, 7}[id%2]}})
		}
		o := deltaskip.AppendOptions{AddColumns: true}
		appended, err := d.AppendWith(t.Context(), o, batchOfObjects(t, fields, rows...))
		if err != nil {
			t.Fatal(err)
		}
		together(t, callers, func(id int64) error {
			_, err := d.Update(t.Context(), fmt.Sprint("id = ", id+1), deltaskip.Set(older{}))
			if _, refused := errors.AsType[*deltaskip.RowError](err); refused != (id%2 == 1) {
				return fmt.Errorf("row %d: %v", id+1, err)
			}
			return nil
		})
		if versions := d.Head().Version - appended.Version; versions > callers/8 {
			t.Errorf("%d versions", versions)
		}
	})
}

// The third call would erase what the second one writes, so it waits for that commit. Its caller needn't.
func TestACallThatWaitsForItsGroupCanLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 1)
		var hasLeft atomic.Bool
		stall := func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.PutIfAbsent && c.Name == deltalog.CommitName(3) {
				time.Sleep(30 * time.Second)
				if !hasLeft.Load() {
					t.Error("the caller still waits")
				}
			}
			return nil
		}
		d.trouble.Store(&stall)
		batches := []arrow.RecordBatch{
			batchOf(row{-1, 0, 0}), // the others gather behind it
			write{IDs: []int{5}, X: 7}.batch(t, 1),
			write{IDs: []int{5}, LacksX: true}.batch(t, 2),
		}
		together(t, 3, func(i int64) error {
			time.Sleep(time.Duration(i) * time.Microsecond)
			if i < 2 {
				_, err := d.Upsert(t.Context(), batches[i], "id")
				return err
			}
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			_, err := d.Upsert(ctx, batches[i], "id")
			hasLeft.Store(true)
			if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, deltaskip.ErrOutcomeUnknown) {
				t.Errorf("got %v, want the deadline", err)
			}
			return nil
		})
	})
}
