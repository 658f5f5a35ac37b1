package simulator

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// The source's columns are called new_id, new_k and so on. So the planner's conditions name only the target.

// A pairing is a condition on a target row and a source row, as SQL and as a function.
type pairing struct {
	sql   string
	holds func(t, s row) bool
}

func (a pairing) and(b pairing) pairing {
	return pairing{a.sql + " AND (" + b.sql + ")", func(t, s row) bool { return a.holds(t, s) && b.holds(t, s) }}
}

// A mergeClause is one WHEN.
type mergeClause struct {
	when   pairing
	action string
	result func(t, s row) opt[row]
}

// A merging is a MERGE statement with its source. No target row matches two source rows.
type merging struct {
	source                        []row
	on                            pairing
	matched, notMatched, bySource []mergeClause
}

// merging draws a MERGE. Its keys are spelled in all ways that lead to another join or another read.
func (p *planner) merging() merging {
	keyed := p.keyed()
	name := keyed.columns[0]
	m := merging{}
	for _, r := range keyed.rows {
		if !slices.ContainsFunc(m.source, func(other row) bool { return name == "k" && other.k == r.k }) {
			m.source = append(m.source, r)
		}
	}
	spelling := pick(p.d,
		"t.# = s.new_#", "s.new_# = #", "# <=> new_#", "# + 1 = new_# + 1", "# BETWEEN new_# AND new_#")
	m.on = pairing{strings.ReplaceAll(spelling, "#", name), func(t, s row) bool {
		return name == "id" && t.id == s.id || name == "k" && t.k == s.k
	}}
	if name == "k" && p.d.once(2) { // a source row with a shared id must match, or the id would be there twice
		m.on = m.on.and(p.pairing())
	}
	for range p.d.IntN(3) {
		m.matched = append(m.matched, p.changing(p.pairing(), true))
	}
	if len(m.matched) == 0 || p.d.once(2) {
		m.notMatched = append(m.notMatched, mergeClause{
			pick(p.d, sourceHasX, always),
			"INSERT (id, k, x, f, s, p, by) VALUES (new_id, new_k, new_x, new_f, new_s, new_p, new_by)",
			func(_, s row) opt[row] { return some(s) },
		})
	}
	if p.d.once(4) {
		m.bySource = append(m.bySource, p.changing(p.ofTarget(), false))
	}
	return m
}

var (
	always     = pairing{"true", func(_, _ row) bool { return true }}
	sourceHasX = pairing{"new_x IS NOT NULL", func(_, s row) bool { return s.x.ok }}
)

func (p *planner) ofTarget() pairing {
	c := p.condition()
	return pairing{c.sql, func(t, _ row) bool { return c.matches(&t) }}
}

func (p *planner) pairing() pairing {
	return pick(p.d, always, sourceHasX, p.ofTarget(),
		pairing{"p = new_p", func(t, s row) bool { return t.p.ok && t.p == s.p }},
		pairing{"p <=> new_p", func(t, s row) bool { return t.p.ok == s.p.ok && (!t.p.ok || t.p == s.p) }},
		pairing{"x < new_x", func(t, s row) bool { return t.x.ok && s.x.ok && t.x.v < s.x.v }})
}

// changing draws a clause for rows of the target.
func (p *planner) changing(when pairing, hasSource bool) mergeClause {
	signed := func(set func(t *row, s row)) func(t, s row) opt[row] {
		return func(t, s row) opt[row] {
			set(&t, s)
			t.by = p.name
			return some(t)
		}
	}
	update := "UPDATE SET by = '" + p.name + "', "
	choices := []mergeClause{
		{when, "DELETE", func(_, _ row) opt[row] { return opt[row]{} }},
		{when, update + "x = coalesce(x, 0) + 1", signed(func(t *row, _ row) { t.x = some(t.x.v + 1) })},
	}
	if hasSource {
		choices = append(choices,
			mergeClause{when, update + "x = new_x, p = new_p", signed(func(t *row, s row) { t.x, t.p = s.x, s.p })})
	}
	return pick(p.d, choices...)
}

func (m merging) sql() string {
	text := "MERGE INTO t USING s ON " + m.on.sql
	for i, list := range [][]mergeClause{m.matched, m.notMatched, m.bySource} {
		for _, c := range list {
			rows := [...]string{"MATCHED", "NOT MATCHED", "NOT MATCHED BY SOURCE"}[i]
			text += fmt.Sprintf(" WHEN %s AND %s THEN %s", rows, c.when.sql, c.action)
		}
	}
	return text
}

// does returns the changes of the statement, by a loop over all pairs.
func (m merging) does(visible []row) changes {
	out := changes{}
	decide := func(list []mergeClause, id int64, t, s row) {
		if i := slices.IndexFunc(list, func(c mergeClause) bool { return c.when.holds(t, s) }); i >= 0 {
			out[id] = list[i].result(t, s)
		}
	}
	for _, t := range visible {
		if i := slices.IndexFunc(m.source, func(s row) bool { return m.on.holds(t, s) }); i >= 0 {
			decide(m.matched, t.id, t, m.source[i])
		} else {
			decide(m.bySource, t.id, t, row{})
		}
	}
	for _, s := range m.source {
		if !slices.ContainsFunc(visible, func(t row) bool { return m.on.holds(t, s) }) {
			decide(m.notMatched, s.id, row{}, s)
		}
	}
	return out
}

func (m merging) batch() arrow.RecordBatch {
	rows := batchOf(m.source, false)
	defer rows.Release()
	fields := rows.Schema().Fields()
	for i := range fields {
		fields[i].Name = "new_" + fields[i].Name
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), rows.Columns(), rows.NumRows())
}

// merge runs a MERGE, by itself or as a transaction, which may keep its rows in memory.
func (w *writer) merge(ctx context.Context, p *planner, t *work) (change.Result, error) {
	m := p.merging()
	t.kind, t.does = "merge", m.does
	source := m.batch()
	defer source.Release()
	if p.d.once(3) {
		return w.table.Transact(ctx, func(tx *deltaskip.Tx) error {
			_, err := tx.Merge(ctx, m.sql(), source)
			return err
		})
	}
	result, err := w.table.Merge(ctx, m.sql(), source)
	return result.Change, err
}

// Each process has its own keys, which lie between those of the others in the same files and partitions.
func TestMergesOfDifferentKeysNeverRedoTheirWork(t *testing.T) {
	const processes, rounds, keysEach = 4, 5, 10
	type counter struct {
		ID, Part, N int64
		Tag         *string
	}
	for _, on := range []string{
		"t.id = s.id", "t.id = s.id AND t.part = s.part", "t.id = s.id AND t.n >= 0", "t.id + 1 = s.id + 1",
		"t.id = s.id AND t.tag <=> s.tag", "t.id BETWEEN s.id AND s.id",
	} {
		for _, partitionBy := range [][]string{nil, {"part"}} {
			synctest.Test(t, func(t *testing.T) {
				ctx := t.Context()
				store := storetest.Faulty(&storetest.Mem{}, func(storetest.Call) storetest.Fault {
					time.Sleep(10 * time.Millisecond)
					return nil
				})
				d := deltaskip.Definition{
					PartitionBy: partitionBy, Properties: map[string]string{"delta.enableDeletionVectors": "true"},
				}
				open := func() *deltaskip.Table {
					table, err := deltaskip.CreateFor[counter](ctx, store, d, deltaskip.Options{NoMaintenance: true})
					if err != nil {
						t.Fatal(err)
					}
					t.Cleanup(table.Close)
					return table
				}
				var old []counter
				for id := range int64(processes * keysEach) {
					old = append(old, counter{ID: id, Part: id % 3})
				}
				table := open()
				if _, err := deltaskip.AppendRows(ctx, table, old); err != nil {
					t.Fatal(err)
				}
				sql := "MERGE INTO t USING s ON " + on +
					" WHEN MATCHED THEN UPDATE SET n = t.n + s.n WHEN NOT MATCHED THEN INSERT *"
				var running sync.WaitGroup
				passed := make([]int, processes)
				for process := range int64(processes) {
					own := open()
					running.Go(func() {
						for round := range int64(rounds) {
							var source []counter
							for _, key := range []int64{0, round + 1, keysEach + round} { // the last is new
								id := key*processes + process
								source = append(source, counter{ID: id, Part: id % 3, N: 1})
							}
							result, err := own.MergeRows(ctx, sql, source)
							if err != nil || result.Change.Attempts != 1 {
								t.Errorf("ON %s, by %v: %v, after %v", on, partitionBy, err, result.Change.Conflicts)
							}
							passed[process] += int(result.Change.Committed.Passed)
						}
					})
				}
				running.Wait()
				var sum int64
				for c, err := range deltaskip.ScanRows[counter](ctx, table, deltaskip.Query{}) {
					if err != nil {
						t.Fatal(err)
					}
					sum += c.N
				}
				if sum != processes*rounds*3 || slices.Max(passed) == 0 {
					t.Errorf("ON %s: the sum is %d, and the processes have passed %v commits", on, sum, passed)
				}
			})
		}
	}
}
