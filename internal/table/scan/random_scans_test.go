package scan_test

import (
	"bytes"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/randomrows"
	"github.com/deltaskip/deltaskip/predicate"
)

// predicatesPerTable are each tried in all orders of their conjuncts.
const predicatesPerTable = 5

// Invariant 1. Invariant 2. Invariant 4. It also upholds invariants 1 to 3 of package filter.
func TestScansOfRandomTablesEqualTheScalarEvaluator(t *testing.T) {
	eachRandomTable(t, 1, allcases.Share(6, 300), func(t *testing.T, table *randomTable) {
		store := table.store(t)
		near := open(t, store)
		far := open(t, &farStore{Store: store})
		nearAndTight := openWithShare(t, store, 20_000)
		farAndTight := openWithShare(t, &farStore{Store: store}, 20_000)
		for range predicatesPerTable {
			var kept keptStrings
			for where := range table.drawConjunction(t).permutations() {
				opened := pick(table.random, near, near, near, far, far, nearAndTight, farAndTight)
				checkQuery(t, table, opened, where, &kept)
			}
			kept.check(t)
		}
	})
}

// A sieve has a limited number of conditions, and its last one gets all further conjuncts. Invariant 1.
func TestManyConjunctsEqualTheScalarEvaluator(t *testing.T) {
	eachRandomTable(t, 3, allcases.Share(2, 30), func(t *testing.T, table *randomTable) {
		where := table.drawLongConjunction(t)
		var kept keptStrings
		checkQuery(t, table, open(t, table.store(t)), where, &kept)
		kept.check(t)
		checkHits(t, table, where)
	})
}

// checkQuery scans and counts the rows of a predicate, with random columns and options.
func checkQuery(t *testing.T, table *randomTable, opened *deltaskip.Table, where conjunction, kept *keptStrings) {
	c := &scanCheck{T: t, table: table, opened: opened, where: where, kept: kept}
	c.expect()
	c.drawQuery()
	c.checkScan()
	c.checkCount()
}

// A scanCheck compares one query with the scalar evaluator.
type scanCheck struct {
	*testing.T
	table  *randomTable
	opened *deltaskip.Table
	where  conjunction
	query  deltaskip.Query
	kept   *keptStrings

	matches   []int // ids, ascending
	undecided bool  // some live row is
}

func (c *scanCheck) failf(format string, args ...any) {
	c.Helper()
	q := c.query
	c.Fatalf("%v where %s, limit %d, ordered %t, %d workers: %s",
		q.Columns, q.Where, q.Limit, q.Ordered, q.Workers, fmt.Sprintf(format, args...))
}

func (c *scanCheck) expect() {
	for number, f := range c.table.files {
		for row := range f.rows {
			if f.deleted.Contains(int64(row)) {
				continue
			}
			o := c.where.outcome(number, row)
			c.undecided = c.undecided || o.failure != nil
			if o.match {
				c.matches = append(c.matches, number*idsPerFile+row)
			}
		}
	}
}

func (c *scanCheck) drawQuery() {
	random := c.table.random
	q := deltaskip.Query{Where: c.where.String(), Ordered: oneIn(random, 3), Workers: pick(random, 1, 3)}
	q.Columns = []string{"id"}
	for _, field := range c.table.fields[1:] {
		tested := slices.ContainsFunc(strings.FieldsFunc(q.Where, isNoName), func(word string) bool {
			return word == field.Name
		})
		if oneIn(random, 4) || tested && oneIn(random, 2) {
			q.Columns = append(q.Columns, field.Name)
		}
	}
	random.Shuffle(len(q.Columns), reflect.Swapper(q.Columns))
	if !c.undecided && oneIn(random, 6) { // a limit may end a scan before its error
		q.Limit = 1 + random.Int64N(int64(2*len(c.matches)+1))
	}
	if oneIn(random, 2) {
		q.Allocator = arrowtest.Allocator(c.T)
	}
	c.query = q
}

func isNoName(r rune) bool { return strings.ContainsRune(" .,()[]", r) }

// wantedRows returns the number of rows in the result.
func (c *scanCheck) wantedRows() int {
	if c.query.Limit > 0 {
		return min(len(c.matches), int(c.query.Limit))
	}
	return len(c.matches)
}

func (c *scanCheck) checkScan() {
	var got []int
	var failure error
	for batch, err := range c.opened.Scan(c.Context(), c.query) {
		if failure = err; err == nil {
			got = append(got, c.checkBatch(batch)...)
		}
	}
	c.checkError(failure)
	if c.query.Ordered {
		c.checkOrder(got)
	}
	slices.Sort(got)
	for i, id := range got {
		if _, matches := slices.BinarySearch(c.matches, id); !matches {
			c.failf("row %d doesn't match", id)
		}
		if i > 0 && got[i-1] == id {
			c.failf("row %d came twice", id)
		}
	}
	if failure == nil && len(got) != c.wantedRows() {
		c.failf("scanned %d rows, want %d", len(got), c.wantedRows())
	}
}

// checkBatch compares a batch with the written values, and returns its ids.
func (c *scanCheck) checkBatch(batch arrow.RecordBatch) (ids []int) {
	idColumn := batch.Column(slices.Index(c.query.Columns, "id"))
	for _, id := range idColumn.(*array.Int64).Int64Values() {
		ids = append(ids, int(id))
	}
	for column, name := range c.query.Columns {
		values := batch.Column(column)
		for i, id := range ids {
			got := randomrows.At(values, i)
			want := c.table.files[id/idsPerFile].values[name][id%idsPerFile]
			if !reflect.DeepEqual(got, want) && randomrows.Text(got) != randomrows.Text(want) { // NaN has an equal text
				c.failf("%s of row %d is %.200s, want %.200s", name, id, randomrows.Text(got), randomrows.Text(want))
			}
		}
		if c.query.Allocator == nil {
			c.kept.add(values.Data())
		}
	}
	return ids
}

// checkOrder checks that each file's rows ascend, and come together.
func (c *scanCheck) checkOrder(ids []int) {
	changes := 0
	for i := 1; i < len(ids); i++ {
		if ids[i]/idsPerFile != ids[i-1]/idsPerFile {
			changes++
		} else if ids[i] < ids[i-1] {
			c.failf("row %d came after row %d", ids[i], ids[i-1])
		}
	}
	if changes >= len(c.table.files) {
		c.failf("the scan changed its file %d times", changes)
	}
}

func (c *scanCheck) checkCount() {
	count, err := c.opened.Count(c.Context(), c.query)
	c.checkError(err)
	if err == nil && count != int64(c.wantedRows()) {
		c.failf("counted %d rows, want %d", count, c.wantedRows())
	}
}

var placeOfError = regexp.MustCompile(`file-(\d)\.parquet.*?row (\d+)`)

// checkError checks that a query fails if a live row is undecided, and with the error of such a row. Row groups run in
// parallel, so it needn't be the first.
func (c *scanCheck) checkError(err error) {
	c.Helper()
	if c.undecided != (err != nil) {
		c.failf("got the error %.300v; some row is undecided: %t", err, c.undecided)
	}
	if err == nil {
		return
	}
	place := placeOfError.FindStringSubmatch(err.Error())
	if place == nil {
		c.failf("the error names no row: %.300v", err)
	}
	file, _ := strconv.Atoi(place[1])
	row, _ := strconv.Atoi(place[2])
	want := c.where.outcome(file, row).failure
	if want == nil || c.table.files[file].deleted.Contains(int64(row)) {
		c.failf("the error is about an excluded or matching row: %.300v", err)
	}
	if predicate.ErrorClass(err) != predicate.ErrorClass(want) {
		c.failf("got the error %.300v, want %.300v", err, want)
	}
}

// keptStrings are the bytes of strings in released batches. With the default allocator, programs may keep such strings.
type keptStrings struct{ originals, copies [][]byte }

func (k *keptStrings) add(data arrow.ArrayData) {
	if arrow.IsBaseBinary(data.DataType().ID()) {
		values := array.MakeFromData(data)
		defer values.Release()
		original := values.(array.BinaryLike).ValueBytes()
		k.originals = append(k.originals, original)
		k.copies = append(k.copies, bytes.Clone(original))
	}
	for _, child := range data.Children() {
		k.add(child)
	}
}

func (k *keptStrings) check(t *testing.T) {
	if !slices.EqualFunc(k.originals, k.copies, bytes.Equal) {
		t.Fatal("the strings of a released batch have changed")
	}
}
