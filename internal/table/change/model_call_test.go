package change_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/table/change"
)

// A model has the rows of a table by their column id. In all columns, 0 stands for NULL.
type model map[int64][]modelRow

// A modelRow is a row with its history.
type modelRow struct {
	row
	first   int        // 1 + the position of the table's first row from which it descends; 0 if there is none
	stored  int        // the same among the rows of its key in the last version
	writer  *modelCall // nil if the last version has the row
	updates bool       // it descends from a row that was there before its writer's call
}

func (m model) list() (list []row) {
	for _, r := range slices.Concat(slices.Collect(maps.Values(m))...) {
		list = append(list, r.row)
	}
	return sorted(list)
}

// committed returns the rows as those of a version.
func (m model) committed() model {
	next := model{}
	for id, rows := range m {
		for i, r := range rows {
			next[id] = append(next[id], modelRow{row: r.row, first: r.first, stored: i + 1})
		}
	}
	return next
}

// changesSince returns the change data that leads from the rows of a version to m, as changesOf has it.
func (m model) changesSince(before model) (lines []string) {
	note := func(changeType string, r modelRow) {
		lines = append(lines, fmt.Sprint(changeType, " ", r.id, r.k, r.x))
	}
	for id, rows := range m {
		for _, r := range rows {
			if r.stored == 0 {
				note("insert", r)
			} else if r.writer != nil {
				note("update_preimage", before[id][r.stored-1])
				note("update_postimage", r)
			}
		}
		for _, old := range before[id] {
			if !slices.ContainsFunc(rows, func(r modelRow) bool { return r.stored == old.stored }) {
				note("delete", old)
			}
		}
	}
	slices.Sort(lines)
	return lines
}

// A modelCall is an upsert, a delete by keys or an append, with its answer.
type modelCall struct {
	kind      string
	o         change.UpsertOptions // OrderBy is k, Deleted is gone, and Unchanged is same
	rows      []row
	lacksX    bool
	gone      map[int]bool     // by row
	unchanged map[int][]string // by row

	arrival int
	result  change.Result
	err     error
}

// String shows the options that are set, the batch and the answer.
func (c *modelCall) String() string {
	var set []string
	for field, value := range reflect.ValueOf(c.o).Fields() {
		if !value.IsZero() {
			set = append(set, field.Name)
		}
	}
	return fmt.Sprintf("call %d, %s %v of %v (lacks x: %t, gone: %v, unchanged: %v), in version %d: error %v",
		c.arrival, c.kind, set, c.rows, c.lacksX, c.gone, c.unchanged, c.result.Version, c.err)
}

// These are parts of the messages of refusals.
const (
	needsOrder   = "KeepNewer needs a column OrderBy"
	doesNothing  = "would do nothing"
	cannotDelete = "deletes no rows"
	nullKey      = "a NULL equals no row"
	repeatedKey  = "has the same key"
	severalRows  = "several rows with this key"
	erasesX      = "the batch lacks x"
)

// modelCounts are as in a result.
type modelCounts struct{ deleted, inserted, updated int64 }

// apply runs the call row by row. If there are refusals, the call must fail with one of them, and change nothing.
func (c *modelCall) apply(before model) (after model, counts modelCounts, refusals []string) {
	switch {
	case c.o.KeepNewer && c.o.OrderBy == "":
		return before, counts, []string{needsOrder}
	case c.o.InsertOnly && c.o.UpdateOnly:
		return before, counts, []string{doesNothing}
	case c.o.InsertOnly && c.o.Deleted != "":
		return before, counts, []string{cannotDelete}
	}
	byKey := map[int64][]int{}
	for i, r := range c.rows {
		byKey[r.id] = append(byKey[r.id], i)
	}
	refuse := func(reason string) { refusals = append(refusals, reason) }
	after = maps.Clone(before)
	for id, given := range byKey {
		after[id] = c.applyToKey(slices.Clone(before[id]), given, refuse)
		counts.deleted += int64(len(before[id]))
		for _, r := range after[id] {
			if r.writer != c {
				counts.deleted--
				continue
			}
			counts.inserted++
			if r.updates {
				counts.updated++
			}
		}
	}
	if len(refusals) > 0 {
		return before, modelCounts{}, refusals
	}
	return after, counts, nil
}

// applyToKey applies the given rows of the batch, which have one key, to the rows of the table with that key.
func (c *modelCall) applyToKey(rows []modelRow, given []int, refuse func(string)) []modelRow {
	isNull := c.rows[given[0]].id == 0
	switch {
	case c.kind == "delete" && isNull:
		return rows
	case c.kind == "delete":
		return nil
	case isNull && !c.o.InsertNullKeys:
		refuse(nullKey)
	case isNull || c.kind == "append":
		for _, i := range given {
			if !c.gone[i] && !c.o.UpdateOnly {
				rows = append(rows, modelRow{row: c.written(i), writer: c})
			}
		}
		return rows
	case len(given) > 1 && c.o.OrderBy == "":
		refuse(repeatedKey)
	}
	slices.SortStableFunc(given, func(a, b int) int { return cmp.Compare(c.rows[a].k, c.rows[b].k) })
	counting := given
	if !c.inherits() {
		counting = given[len(given)-1:]
	}
	for _, i := range counting {
		rows = c.applyRow(rows, i, given, refuse)
	}
	return rows
}

// applyRow is like applyToKey for row i, which is among the given ones.
func (c *modelCall) applyRow(rows []modelRow, i int, given []int, refuse func(string)) (left []modelRow) {
	var removed []modelRow
	for _, old := range rows {
		if c.o.InsertOnly || c.isLate(i, old) || c.o.KeepUnchanged && !c.gone[i] && c.replacing(i, old) == old.row {
			left = append(left, old)
			continue
		}
		removed = append(removed, old)
		deletes := func(j int) bool { return c.gone[j] && !c.isLate(j, old) }
		isDeleted := c.gone[i] || old.writer != c && slices.ContainsFunc(given, deletes)
		if !isDeleted && c.lacksX && !c.o.EraseMissing && c.replacing(i, old).x != old.x {
			refuse(erasesX)
		}
	}
	if len(removed) > 0 && len(rows) > 1 && !c.o.ReplaceAllMatches {
		refuse(severalRows)
	}
	switch {
	case len(left) > 0 || c.gone[i] || len(rows) == 0 && c.o.UpdateOnly:
		return left
	case len(rows) == 0:
		return []modelRow{{row: c.written(i), writer: c}}
	}
	next := removed[0]
	next.row = c.replacing(i, next)
	next.updates = next.updates || next.writer != c
	next.writer = c
	return []modelRow{next}
}

func (c *modelCall) isLate(i int, old modelRow) bool { return c.o.KeepNewer && old.k > c.rows[i].k }

// inherits reports whether any row of the batch keeps a value. Then all rows of a key count, and not only the newest.
func (c *modelCall) inherits() bool {
	return !c.o.InsertOnly && (c.o.Partial && c.lacksX || len(c.unchanged) > 0)
}

// written returns row i as it is inserted.
func (c *modelCall) written(i int) row {
	r := c.rows[i]
	if c.lacksX {
		r.x = 0
	}
	return r
}

// replacing returns row i as it takes the place of another.
func (c *modelCall) replacing(i int, old modelRow) row {
	r := c.written(i)
	if c.o.Partial && c.lacksX || slices.Contains(c.unchanged[i], "x") {
		r.x = old.x
	}
	if slices.Contains(c.unchanged[i], "k") {
		r.k = old.k
	}
	return r
}

func (c *modelCall) failedWith(refusals []string) bool {
	return slices.ContainsFunc(refusals, func(r string) bool { return strings.Contains(fmt.Sprint(c.err), r) })
}

// check compares the answer of the call with the model's, and returns the rows after it.
func (c *modelCall) check(t *testing.T, before model) model {
	t.Helper()
	after, want, refusals := c.apply(before)
	got := modelCounts{c.result.RowsDeleted, c.result.RowsInserted, c.result.RowsUpdated}
	isRight := c.failedWith(refusals) || c.err == nil && len(refusals) == 0 && (got == want || c.kind == "append")
	if !isRight {
		t.Fatalf("%v\non %v: got %v, want %v and the refusals %q", c, before.list(), got, want, refusals)
	}
	return after
}

// batch returns the rows of the call.
func (c *modelCall) batch(t *testing.T) arrow.RecordBatch {
	namesAndTypes := []any{"id", bigint}
	if c.kind != "delete" {
		namesAndTypes = append(namesAndTypes, "k", bigint)
	}
	if c.kind != "delete" && !c.lacksX {
		namesAndTypes = append(namesAndTypes, "x", bigint)
	}
	if c.o.Deleted != "" {
		namesAndTypes = append(namesAndTypes, "gone", arrow.FixedWidthTypes.Boolean)
	}
	if c.o.Unchanged != "" {
		namesAndTypes = append(namesAndTypes, "same", arrow.ListOf(varchar))
	}
	lines := make([]string, len(c.rows))
	for i, r := range c.rows {
		same := strings.ReplaceAll(fmt.Sprintf("%q", c.unchanged[i]), " ", ",")
		lines[i] = fmt.Sprintf(`{"id":%d,"k":%d,"x":%d,"gone":%t,"same":%s}`, r.id, r.k, r.x, c.gone[i], same)
	}
	return parse(t, "["+strings.ReplaceAll(strings.Join(lines, ","), ":0", ":null")+"]", namesAndTypes...)
}

// run makes the call, and keeps its answer.
func (c *modelCall) run(t *testing.T, table *deltaskip.Table) {
	if c.kind != "append" {
		c.runOn(t, table)
		return
	}
	c.result.Committed, c.err = table.Append(t.Context(), c.batch(t))
	c.result.Version = c.result.Committed.Version
}

// A keyedTarget is a table or a transaction.
type keyedTarget interface {
	UpsertWith(context.Context, change.UpsertOptions, arrow.RecordBatch) (change.Result, error)
	DeleteKeys(context.Context, arrow.RecordBatch) (change.Result, error)
}

// runOn is like run for an upsert or a delete.
func (c *modelCall) runOn(t *testing.T, target keyedTarget) {
	if c.kind == "delete" {
		c.result, c.err = target.DeleteKeys(t.Context(), c.batch(t))
	} else {
		c.result, c.err = target.UpsertWith(t.Context(), c.o, c.batch(t))
	}
}
