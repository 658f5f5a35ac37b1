package change_test

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestKeptFieldsFollowTheOrderOfChanges(t *testing.T) {
	whole := structOf("p", bigint, "q", bigint)
	for route, upsert := range upsertRoutes {
		old := parse(t, `[{"id":1,"s":{"p":1,"q":1}},{"id":2,"s":{"p":2,"q":2}},{"id":3,"s":{"p":3,"q":3}}]`,
			"id", bigint, "s", whole)
		table := tableOf(t, old, ways["vectors"])
		o := deltaskip.UpsertOptions{Keys: byID, Partial: true, OrderBy: "at", Deleted: "gone"}
		o.Files.Allocator = arrowtest.Allocator(t)
		changes := parse(t, `[
			{"id":1,"at":2,"s":{"p":9}}, {"id":1,"at":1,"s":{"p":8}},
			{"id":2,"at":2,"s":{"p":9}}, {"id":2,"at":1,"s":null},
			{"id":3,"at":2,"s":{"p":9}}, {"id":3,"at":1,"gone":true},
			{"id":4,"at":1,"s":{"p":9}}]`,
			"id", bigint, "at", bigint, "s", structOf("p", bigint), "gone", arrow.FixedWidthTypes.Boolean)
		if err := upsert(t, table, o, changes); err != nil {
			t.Fatalf("%s: %v", route, err)
		}
		checkRows(t, table, `1 {"p":9,"q":1}`, `2 {"p":9,"q":null}`, `3 {"p":9,"q":null}`, `4 {"p":9,"q":null}`)
	}
}

func TestKeepUnchangedComparesOnlyTheGivenFields(t *testing.T) {
	const full = `{"p":1,"in":{"q":1,"r":1}}`
	whole := structOf("p", bigint, "in", structOf("q", bigint, "r", bigint))
	given := structOf("p", bigint, "in", structOf("q", bigint))
	for _, c := range []struct{ old, next, want string }{
		{full, `{"p":1,"in":{"q":1}}`, full},
		{full, `{"p":2,"in":{"q":1}}`, `{"p":2,"in":{"q":1,"r":1}}`},
		{full, `{"p":1,"in":{"q":2}}`, `{"p":1,"in":{"q":2,"r":1}}`},
		{`{"p":1,"in":{"q":null,"r":1}}`, `{"p":1,"in":null}`, `{"p":1,"in":null}`},
		{`{"p":1,"in":null}`, `{"p":1,"in":{}}`, `{"p":1,"in":{"q":null,"r":null}}`},
		{`{"p":1,"in":null}`, `{"p":1,"in":null}`, `{"p":1,"in":null}`},
	} {
		batch := func(value string, s arrow.DataType) arrow.RecordBatch {
			return parse(t, `[{"id":1,"s":`+value+`}]`, "id", bigint, "s", s)
		}
		table := tableOf(t, batch(c.old, whole), ways["vectors"])
		o := deltaskip.UpsertOptions{Keys: byID, Partial: true, KeepUnchanged: true}
		done, err := table.UpsertWith(t.Context(), o, batch(c.next, given))
		if err != nil || (done.RowsUpdated == 0) != (c.want == c.old) {
			t.Errorf("%s after %s: updated %d rows, %v", c.next, c.old, done.RowsUpdated, err)
		}
		checkRows(t, table, "1 "+batch(c.want, whole).Column(1).ValueStr(0))
	}
}

func TestLaterCallsOfAGroupSeeKeptFields(t *testing.T) {
	batch := func(rows string, s arrow.DataType) arrow.RecordBatch { return parse(t, rows, "id", bigint, "s", s) }
	whole := structOf("p", bigint, "q", bigint)
	narrow := structOf("p", bigint)
	for _, c := range []struct {
		o          deltaskip.UpsertOptions
		rows       arrow.RecordBatch
		lost, want string
	}{
		{
			deltaskip.UpsertOptions{Keys: byID, KeepUnchanged: true}, batch(`[{"id":1,"s":{"p":2}}]`, whole),
			"", `1 {"p":2,"q":null}`,
		},
		{deltaskip.UpsertOptions{Keys: byID}, batch(`[{"id":1,"s":{"p":3}}]`, narrow), "s.q", `1 {"p":2,"q":1}`},
	} {
		synctest.Test(t, func(t *testing.T) {
			store := storetest.Faulty(&storetest.Mem{}, func(storetest.Call) storetest.Fault {
				time.Sleep(trip)
				return nil
			})
			old := batch(`[{"id":1,"s":{"p":1,"q":1}}]`, whole)
			table, err := deltaskip.Create(t.Context(), store, old.Schema(), ways["vectors"], deltaskip.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer table.Close()
			if _, err := table.Append(t.Context(), old); err != nil {
				t.Fatal(err)
			}
			together(t, 3, func(i int64) (err error) {
				time.Sleep(time.Duration(i) * time.Microsecond)
				switch i {
				case 0: // keeps the queue busy
					_, err = table.Upsert(t.Context(), batch(`[{"id":0}]`, whole), "id")
				case 1:
					o := deltaskip.UpsertOptions{Keys: byID, Partial: true}
					_, err = table.UpsertWith(t.Context(), o, batch(`[{"id":1,"s":{"p":2}}]`, narrow))
				default:
					if _, err := table.UpsertWith(t.Context(), c.o, c.rows); lostColumn(err) != c.lost {
						t.Errorf("got %v, want an error about %q", err, c.lost)
					}
				}
				return err
			})
			checkRows(t, table, "0 (null)", c.want)
		})
	}
}

func TestPartialErasesAFieldInAListOnlyIfAsked(t *testing.T) {
	batch := func(element string, fields ...any) arrow.RecordBatch {
		s := structOf("list", arrow.ListOf(structOf(fields...)))
		return parse(t, `[{"id":1,"s":{"list":[`+element+`]}}]`, "id", bigint, "s", s)
	}
	table := tableOf(t, batch(`{"p":1,"q":1}`, "p", bigint, "q", bigint), ways["vectors"])
	o := deltaskip.UpsertOptions{Keys: byID, Partial: true}
	_, err := table.UpsertWith(t.Context(), o, batch(`{"p":2}`, "p", bigint))
	if err == nil || !strings.Contains(err.Error(), "can't keep a field in a list") {
		t.Errorf("got %v", err)
	}
	checkRows(t, table, `1 {"list":[{"p":1,"q":1}]}`)

	o.EraseMissing = true
	if _, err := table.UpsertWith(t.Context(), o, batch(`{"p":2}`, "p", bigint)); err != nil {
		t.Error(err)
	}
	checkRows(t, table, `1 {"list":[{"p":2,"q":null}]}`)
}

func TestRulesApplyOnlyToRowsThatAreWritten(t *testing.T) {
	type options = deltaskip.UpsertOptions
	for name, c := range map[string]struct {
		o       options
		rows    string
		want    []string
		refused string // its second row breaks the constraint, and would be written
	}{
		"InsertOnly": {
			options{InsertOnly: true}, `[{"id":1,"x":-1},{"id":3,"x":1}]`,
			[]string{"1 5 5", "2 5 5", "3 (null) 1"}, `[{"id":1,"x":-1},{"id":4,"x":-1}]`,
		},
		"UpdateOnly": {
			options{UpdateOnly: true}, `[{"id":3,"x":-1},{"id":1,"x":1}]`,
			[]string{"1 (null) 1", "2 5 5"}, `[{"id":3,"x":-1},{"id":2,"x":-1}]`,
		},
		"KeepNewer": {
			options{OrderBy: "k", KeepNewer: true}, `[{"id":1,"k":4,"x":-1},{"id":2,"k":6,"x":1}]`,
			[]string{"1 5 5", "2 6 1"}, `[{"id":1,"k":4,"x":-1},{"id":2,"k":7,"x":-1}]`,
		},
	} {
		for route, upsert := range upsertRoutes {
			batch := func(rows string) arrow.RecordBatch {
				return parse(t, rows, "id", bigint, "k", bigint, "x", bigint)
			}
			d := with(ways["vectors"], "delta.constraints.positive", "x > 0")
			table := tableOf(t, batchOf(row{1, 5, 5}, row{2, 5, 5}), d)
			c.o.Keys = byID
			c.o.Files.Allocator = arrowtest.Allocator(t)
			if err := upsert(t, table, c.o, batch(c.rows)); err != nil {
				t.Errorf("%s, %s: %v", name, route, err)
			}
			err := upsert(t, table, c.o, batch(c.refused))
			if bad, ok := errors.AsType[*deltaskip.RowError](err); !ok || bad.Row != 1 {
				t.Errorf("%s, %s: got %v, want an error about row 1", name, route, err)
			}
			checkRows(t, table, c.want...)
		}
	}
}

func TestCompareTextOrdersChangesAndStoredRows(t *testing.T) {
	o := deltaskip.UpsertOptions{Keys: byID, OrderBy: "at", KeepNewer: true}
	o.CompareText = func(a, b string) (int, error) {
		first, errA := strconv.Atoi(a)
		second, errB := strconv.Atoi(b)
		return cmp.Compare(first, second), cmp.Or(errA, errB)
	}
	batch := func(rows string) arrow.RecordBatch { return parse(t, rows, "id", bigint, "at", varchar) }
	for route, upsert := range upsertRoutes {
		table := tableOf(t, batch(`[{"id":1,"at":"9"},{"id":2,"at":"10"}]`), ways["vectors"])
		changes := batch(`[{"id":1,"at":"10"},{"id":2,"at":"9"},{"id":3,"at":"10"},{"id":3,"at":"9"}]`)
		if err := upsert(t, table, o, changes); err != nil {
			t.Errorf("%s: %v", route, err)
		}
		for _, rows := range []string{`[{"id":5},{"id":1,"at":"x"}]`, `[{"id":4,"at":"1"},{"id":4,"at":"x"}]`} {
			bad, ok := errors.AsType[*deltaskip.KeyError](upsert(t, table, o, batch(rows)))
			if !ok || bad.Row != 1 || !strings.Contains(bad.Reason, `"x"`) {
				t.Errorf("%s, %s: got %v, want an error about row 1", route, rows, bad)
			}
		}
		checkRows(t, table, "1 10", "2 10", "3 10")
	}
}
