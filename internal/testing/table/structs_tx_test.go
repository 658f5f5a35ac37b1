package table

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

type ticket struct {
	ID     int32
	Status string
	Note   *string
	Tags   []string
}

type ticketStatus struct {
	ID     int
	Status string
}

func ticketsOf(t *testing.T, table *deltaskip.Table) string {
	var lines []string
	for row, err := range deltaskip.ScanRows[ticket](t.Context(), table, deltaskip.Query{}) {
		lines = append(lines, fmt.Sprintf("%d %s %v %v", must(row, err).ID, row.Status, row.Note != nil, row.Tags))
	}
	slices.Sort(lines)
	return fmt.Sprintf("%q", lines)
}

func TestChangesByStructsAndValues(t *testing.T) {
	ctx := t.Context()
	table := must(deltaskip.CreateFor[ticket](ctx, &storetest.Mem{}, deltaskip.Definition{}, deltaskip.Options{}))
	defer table.Close()
	must(deltaskip.AppendRows(ctx, table, []ticket{{1, "new", new("x"), []string{"a"}}, {2, "new", new("y"), nil}}))
	known := deltaskip.UpsertOptions{Keys: []string{"id"}, Partial: true, UpdateOnly: true}
	result := must(deltaskip.UpsertRowsWith(ctx, table, known, []ticketStatus{{1, "open"}, {7, "open"}}))
	if result.RowsUpdated != 1 || result.RowsInserted != 1 {
		t.Errorf("%+v", result)
	}
	must(table.Transact(ctx, func(tx *deltaskip.Tx) error {
		err := deltaskip.AppendRowsIn(ctx, tx, []ticket{{3, "new", new("z"), []string{"c"}}})
		must(deltaskip.UpsertRowsIn(ctx, tx, known, []ticketStatus{{3, "open"}, {8, "open"}}))
		for row, err := range deltaskip.ScanRowsIn[ticketStatus](ctx, tx, deltaskip.Where("status = 'open'")) {
			must(tx.Update(ctx, "id = ?", deltaskip.Set(struct{ Note *string }{}), must(row, err).ID))
		}
		return err
	}))
	must(table.Update(ctx, "id = 2", deltaskip.Set(struct{ Tags []string }{[]string{"b", "b"}})))
	_, err := table.Update(ctx, "true", deltaskip.Set(struct{ ID int64 }{1 << 40}))
	if _, refused := errors.AsType[*deltaskip.RowError](err); !refused {
		t.Errorf("a value that doesn't fit: %v", err)
	}
	if got, want := ticketsOf(t, table), `["1 open false [a]" "2 new true [b b]" "3 open false [c]"]`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// All writes wait together, and none may lose its text, or get another's.
func TestUserMetadataOfEveryWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		store := &storetest.Mem{}
		d := deltaskip.Definition{Properties: map[string]string{"delta.enableDeletionVectors": "true"}}
		near := must(deltaskip.CreateFor[ticketStatus](ctx, store, d, deltaskip.Options{}))
		defer near.Close()
		must(deltaskip.AppendRows(ctx, near, []ticketStatus{{0, ""}, {1, ""}, {2, ""}}))
		table := openDistant(t, store, deltaskip.Options{})
		check := func(text string, version int64) {
			commit := must(deltalog.Open(store, deltalog.Options{}).Commit(ctx, version))
			if got := string(commit.Info.Get("userMetadata")); got != fmt.Sprintf("%q", text) {
				t.Errorf("version %d has %s, want %s", version, got, text)
			}
		}
		writes := []func(o deltaskip.ChangeOptions, rows []ticketStatus) int64{
			func(o deltaskip.ChangeOptions, rows []ticketStatus) int64 {
				with := deltaskip.AppendOptions{UserMetadata: o.UserMetadata}
				return must(deltaskip.AppendRowsWith(ctx, table, with, rows)).Version
			},
			func(o deltaskip.ChangeOptions, rows []ticketStatus) int64 {
				with := deltaskip.UpsertOptions{Keys: []string{"id"}, Options: o}
				return must(deltaskip.UpsertRowsWith(ctx, table, with, rows)).Version
			},
			func(o deltaskip.ChangeOptions, rows []ticketStatus) int64 {
				return must(table.TransactWith(ctx, o, func(tx *deltaskip.Tx) error {
					return deltaskip.AppendRowsIn(ctx, tx, rows)
				})).Version
			},
			func(o deltaskip.ChangeOptions, _ []ticketStatus) int64 {
				return must(table.UpdateWith(ctx, "id = 0", deltaskip.Set(struct{ Status string }{"x"}), o)).Version
			},
			func(o deltaskip.ChangeOptions, rows []ticketStatus) int64 {
				with := deltaskip.OverwriteOptions{Where: fmt.Sprint("id = ", rows[0].ID), UserMetadata: o.UserMetadata}
				return must(table.Overwrite(ctx, with, records.Batches(rows, nil))).Version
			},
		}
		var callers sync.WaitGroup
		for i := range 3 * len(writes) {
			callers.Go(func() {
				time.Sleep(time.Duration(i) * time.Microsecond)
				o := deltaskip.ChangeOptions{UserMetadata: fmt.Sprint("call ", i)}
				check(o.UserMetadata, writes[i%len(writes)](o, []ticketStatus{{10 + i, ""}}))
			})
		}
		callers.Wait()
		check("tidy", must(table.Compact(ctx, deltaskip.CompactOptions{UserMetadata: "tidy"})).Version)
		undo := deltaskip.RestoreOptions{Version: new(int64(1)), UserMetadata: "undo"}
		check("undo", must(table.Restore(ctx, undo)).Version)
	})
}
