package skipping

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// The files falsehoods_*_test.go test one law: false statistics in the log may hide rows from a change or a query, but
// never make it take others. They also test what that costs, and that missing files can still be deleted.

// A falsehood is a false statistic of the first file, and a predicate that it misleads.
type falsehood struct {
	column  string // empty for the number of rows
	edits   edits
	where   string
	matches func(id int64) bool
}

// falsehoodsAt returns all kinds of falsehoods. Their predicates divide the first file at an id.
func falsehoodsAt(at int64) (all []falsehood) {
	below := func(id int64) bool { return id < at }
	above := func(id int64) bool { return id > at }
	equal := func(id int64) bool { return id == at }
	for _, column := range []string{"ID", "Label", "Score", "Inner.Amount"} {
		value := func(id int64) any { return id }
		if column == "Label" {
			value = func(id int64) any { return rowOf(id, 0).Label }
		}
		where := func(op string) string { return fmt.Sprintf("%s %s %#v", column, op, value(at)) }
		all = append(all,
			falsehood{column, edits{"maxValues": value(at - 1)}, where("<"), below},
			falsehood{column, edits{"minValues": value(at + 1)}, where(">") + " OR Part = 7", above},
			falsehood{column, edits{"minValues": value(at), "maxValues": value(at)}, where("="), equal})
	}
	onlyNulls := edits{"nullCount": fileRows, "minValues": nil, "maxValues": nil}
	all = append(all,
		falsehood{"Note", edits{"nullCount": 0}, "Note IS NOT NULL", func(id int64) bool { return id%4 != 0 }},
		falsehood{"Note", onlyNulls, "Note IS NULL", func(id int64) bool { return id%4 == 0 }})
	for _, n := range []int64{0, at, at + 2, fileRows + 5} {
		all = append(all,
			falsehood{"", edits{"numRecords": n}, fmt.Sprint("ID < ", at), below},
			falsehood{"", edits{"numRecords": n}, fmt.Sprint("ID = ", at), equal},
			falsehood{"", edits{"numRecords": n}, "ID < 30", func(id int64) bool { return id < 30 }},
			falsehood{"", edits{"numRecords": n}, "Part = 0", func(id int64) bool { return id < 2*fileRows }})
	}
	return all
}

// A call changes the rows of a predicate, or the same rows by their keys.
type call struct {
	ctx   context.Context
	table *deltaskip.Table
	where string
	rows  []row
}

type result = deltaskip.ChangeResult

var setMark = deltaskip.Set(struct{ Mark int64 }{1})

func noRows(func(arrow.RecordBatch, error) bool) {}

func (c call) transact(f func(*deltaskip.Tx) (result, error)) (result, error) {
	return c.table.Transact(c.ctx, func(tx *deltaskip.Tx) error {
		_, err := f(tx)
		return err
	})
}

var routes = []struct {
	name string
	run  func(call) (result, error)
}{
	{"delete", func(c call) (result, error) { return c.table.Delete(c.ctx, c.where) }},
	{"update", func(c call) (result, error) { return c.table.Update(c.ctx, c.where, setMark) }},
	{"upsert", func(c call) (result, error) { return deltaskip.UpsertRows(c.ctx, c.table, c.rows, "ID") }},
	{"overwrite", func(c call) (result, error) { return c.table.Overwrite(c.ctx, likeADelete(c.where), noRows) }},
	{"delete in a transaction", func(c call) (result, error) {
		return c.transact(func(tx *deltaskip.Tx) (result, error) { return tx.Delete(c.ctx, c.where) })
	}},
	{"update in a transaction", func(c call) (result, error) {
		return c.transact(func(tx *deltaskip.Tx) (result, error) { return tx.Update(c.ctx, c.where, setMark) })
	}},
	{"upsert in a transaction", func(c call) (result, error) {
		return c.transact(func(tx *deltaskip.Tx) (result, error) {
			return deltaskip.UpsertRowsIn(c.ctx, tx, deltaskip.UpsertOptions{Keys: []string{"ID"}}, c.rows)
		})
	}},
	{"overwrite in a transaction", func(c call) (result, error) {
		return c.transact(func(tx *deltaskip.Tx) (result, error) {
			return tx.Overwrite(c.ctx, likeADelete(c.where), noRows)
		})
	}},
	{"compact, then delete", func(c call) (result, error) {
		if _, err := c.table.Compact(c.ctx, deltaskip.CompactOptions{}); err != nil {
			return result{}, err
		}
		return c.table.Delete(c.ctx, c.where)
	}},
}

func drawDefinition(random *rand.Rand) (d deltaskip.Definition) {
	coin := func() bool { return random.IntN(2) == 0 }
	d.Properties = map[string]string{
		"delta.enableDeletionVectors": strconv.FormatBool(coin()),
		"delta.enableChangeDataFeed":  strconv.FormatBool(coin()),
		"delta.enableRowTracking":     strconv.FormatBool(random.IntN(4) == 0),
		"delta.columnMapping.mode":    []string{"none", "name", "id"}[random.IntN(3)],
	}
	if coin() {
		d.Keys = []string{"ID"}
	}
	if coin() {
		d.PartitionBy = []string{"Part"}
	}
	return d
}

// With all cases, each route meets each falsehood, on a random kind of table. Invariant 10 of package change.
func TestChangesTakeOnlyMatchingRows(t *testing.T) {
	for seed := range allcases.Share(1, 8) {
		random := rand.New(rand.NewPCG(uint64(seed), 1))
		for i, route := range routes {
			for j, f := range falsehoodsAt(5 + random.Int64N(10)) {
				d := drawDefinition(random)
				deletesFirst := random.IntN(2) == 0
				if !allcases.Includes(5, i+j) { // the share has each route and each falsehood
					continue
				}
				t.Run(fmt.Sprintf("%s/%s/%v", route.name, f.where, f.edits), func(t *testing.T) {
					t.Logf("%+v, with a deleted row: %t", d, deletesFirst)
					checkLaw(t, d, deletesFirst, f, route.run)
				})
			}
		}
	}
}

func checkLaw(t *testing.T, d deltaskip.Definition, deletesFirst bool, f falsehood, run func(call) (result, error)) {
	table, store := create(t, d, 3)
	if deletesFirst {
		_, err := table.Delete(t.Context(), "ID = 1")
		check(t, err)
	}
	before := unchanged(t, table)
	path := strings.FieldsFunc(f.column, func(r rune) bool { return r == '.' })
	victim := falsify(t, table, store, f.edits, path...)

	c := call{ctx: t.Context(), table: open(t, store, deltaskip.Options{}), where: f.where}
	for id := range int64(3 * fileRows) {
		if f.matches(id) {
			c.rows = append(c.rows, rowOf(id, 1))
		}
	}
	done, err := run(c)
	check(t, err)

	after := unchanged(t, c.table)
	for id := range before {
		mayBeHidden := id < fileRows && f.column != ""
		if !f.matches(id) && !after[id] {
			t.Errorf("row %d was taken, and doesn't match", id)
		} else if f.matches(id) && after[id] && !mayBeHidden {
			t.Errorf("row %d was missed", id)
		}
	}
	taken := int64(len(before) - len(after))
	unopened := d.PartitionBy != nil && f.where == "Part = 0" && done.RowsReplaced == 0
	if done.RowsDeleted != taken && !unopened {
		t.Errorf("%d rows were taken, and the result says %d", taken, done.RowsDeleted)
	}
	if d.Properties["delta.enableChangeDataFeed"] == "true" && taken > 0 {
		if n := oldRowsInFeed(t, c.table, done.Version); n != taken {
			t.Errorf("%d rows were taken, and the change data has %d", taken, n)
		}
	}
	checkCounts(t, c.table, victim)
}

func oldRowsInFeed(t *testing.T, table *deltaskip.Table, version int64) (n int64) {
	for batch, err := range table.Changes(t.Context(), deltaskip.ChangeQuery{From: version, To: &version}) {
		check(t, err)
		types := batch.Column(batch.Schema().FieldIndices("_change_type")[0])
		for i := range types.Len() {
			if kind := types.ValueStr(i); kind == "delete" || kind == "update_preimage" {
				n++
			}
		}
	}
	return n
}

// checkCounts checks that the log has the true number of rows once the false add is gone. Other readers need that
// number for a file with a deletion vector.
func checkCounts(t *testing.T, table *deltaskip.Table, victim *deltaskip.Add) {
	_, files, err := table.BeginWhere(t.Context(), deltaskip.Read{SQL: "true"})
	check(t, err)
	var logged, read int64
	for _, f := range files {
		if f.Key() == victim.Key() {
			return
		}
		n, _ := colstats.Statistics(f.Stats).NumRecords()
		logged += n
		if f.DeletionVector != nil {
			logged -= f.DeletionVector.Cardinality
		}
	}
	for batch, err := range table.Scan(t.Context(), deltaskip.Query{}) {
		check(t, err)
		read += batch.NumRows()
	}
	if logged != read {
		t.Errorf("the table has %d rows, and its log says %d", read, logged)
	}
}

// likeADelete returns the options of an overwrite without rows. It goes on after a conflict, as the other routes do.
func likeADelete(where string) deltaskip.OverwriteOptions {
	return deltaskip.OverwriteOptions{Where: where, AllowEmpty: true, ReplaceConcurrent: true}
}
