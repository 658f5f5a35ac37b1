package change_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Invariant 12.
func TestEmptyOverwriteFailsExactlyIfItWouldDeleteRows(t *testing.T) {
	seen := map[bool]int{} // overwrites with an empty stream, by whether they must fail
	rapid.Check(t, func(r *rapid.T) {
		d := ways[rapid.SampledFrom([]string{"vectors", "rewriting"}).Draw(r, "way")]
		o := deltaskip.OverwriteOptions{
			AllowEmpty:        rapid.IntRange(0, 3).Draw(r, "allows empty") == 3,
			ReplaceConcurrent: rapid.Bool().Draw(r, "replaces concurrent"),
		}
		asked := false
		if rapid.Bool().Draw(r, "confirms") {
			o.Confirm = func(deltaskip.ChangeResult) error {
				asked = true
				return nil
			}
		}
		var items []any
		for range rapid.IntRange(0, 2).Draw(r, "empty batches") {
			items = append(items, batchOf())
		}
		var fresh []row
		if rapid.IntRange(0, 3).Draw(r, "has a row") == 3 {
			fresh = []row{{100, 1, 0}}
			items = slices.Insert(items, rapid.IntRange(0, len(items)).Draw(r, "place"), any(batchOf(fresh...)))
		}
		replaced := func(r row) bool { return r.k == 1 }
		switch rapid.SampledFrom([]string{"where", "partitions", "all"}).Draw(r, "scope") {
		case "where":
			o.Where = "k = 1"
		case "partitions":
			d.PartitionBy = []string{"k"}
			o.Partitions = true
			replaced = func(r row) bool { return r.k == 1 && fresh != nil }
		default:
			replaced = func(row) bool { return true }
		}
		var old []row
		for id, k := range rapid.SliceOfN(rapid.Int64Range(0, 2), 0, 4).Draw(r, "old") {
			old = append(old, row{int64(id), k, 0})
		}
		route := rapid.SampledFrom(slices.Sorted(maps.Keys(overwriteRoutes))).Draw(r, "route")

		store := &storetest.Mem{}
		table := create(t, store, d)
		defer table.Close()
		appendRows(t, table, append(slices.Clone(old), row{50, 1, 0})...)
		if _, err := table.Delete(t.Context(), "id = 50"); err != nil { // a deleted row is no reason to refuse
			r.Fatal(err)
		}
		err := overwriteRoutes[route](t, table, o, streamOf(t, items...))

		staying := slices.DeleteFunc(slices.Clone(old), replaced)
		deleted := len(old) - len(staying)
		mustFail := fresh == nil && deleted > 0 && !o.AllowEmpty
		if fresh == nil {
			seen[mustFail]++
		}
		want := append(staying, fresh...)
		switch {
		case mustFail:
			want = old
			isRefusal := errors.Is(err, deltaskip.ErrEmptyStream) && !errors.Is(err, deltaskip.ErrConflict)
			if !isRefusal || asked || !strings.Contains(err.Error(), fmt.Sprint("delete ", deleted, " row")) {
				r.Fatalf("got %v, and Confirm was called: %t", err, asked)
			}
		case err != nil:
			r.Fatal(err)
		}
		if got := allRows(t, store, table); !slices.Equal(got, want) {
			r.Fatalf("the table has %v, want %v", got, want)
		}
		table.Close()
		checkFiles(t, store)
	})
	if seen[true] == 0 || seen[false] == 0 {
		t.Errorf("%d empty overwrites had to fail, and %d to pass", seen[true], seen[false])
	}
}
