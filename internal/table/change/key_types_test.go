package change_test

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A keyType makes the values of a key column from numbers. Different numbers give different keys.
type keyType struct {
	field arrow.Field
	most  int // values; 0 means no limit
	// text returns a value for Arrow's builders. other asks for another spelling of the same key.
	text func(n int, other bool) string
}

func signedText(n int, _ bool) string { return fmt.Sprint(n - 50) }

func floatText(n int, other bool) string {
	special := []string{"0", "NaN", "+Inf", "-Inf"}
	switch {
	case n == 0 && other:
		return "-0"
	case n < len(special):
		return special[n]
	}
	return fmt.Sprint(float64(n) - 50.5)
}

func timeText(layout string, step time.Duration) func(int, bool) string {
	return func(n int, _ bool) string {
		return time.Unix(0, 0).UTC().Add(time.Duration(n-50) * step).Format(layout)
	}
}

var keyTypes = []keyType{
	{arrow.Field{Type: arrow.PrimitiveTypes.Int64}, 0, func(n int, _ bool) string {
		return fmt.Sprint(int64(n-50) << 45)
	}},
	{arrow.Field{Type: arrow.PrimitiveTypes.Int32}, 0, signedText},
	{arrow.Field{Type: arrow.PrimitiveTypes.Int16}, 0, signedText},
	{arrow.Field{Type: arrow.PrimitiveTypes.Int8}, 150, signedText},
	{arrow.Field{Type: arrow.FixedWidthTypes.Boolean}, 2, func(n int, _ bool) string { return fmt.Sprint(n == 1) }},
	{arrow.Field{Type: arrow.PrimitiveTypes.Float64}, 0, floatText},
	{arrow.Field{Type: arrow.PrimitiveTypes.Float32}, 0, floatText},
	{arrow.Field{Type: &arrow.Decimal128Type{Precision: 9, Scale: 2}}, 0, signedText},
	{arrow.Field{Type: &arrow.Decimal128Type{Precision: 38, Scale: 25}}, 0, signedText},
	{arrow.Field{Type: arrow.FixedWidthTypes.Date32}, 0, timeText(time.DateOnly, 24*time.Hour)},
	{arrow.Field{Type: arrow.FixedWidthTypes.Timestamp_us}, 0, timeText(time.RFC3339Nano, 333*time.Microsecond)},
	{arrow.Field{Type: arrow.BinaryTypes.String}, 0, func(n int, _ bool) string {
		return strings.Repeat("long é", n%3*20) + fmt.Sprint(n)
	}},
	{arrow.Field{Type: arrow.BinaryTypes.Binary}, 0, func(n int, _ bool) string {
		return base64.StdEncoding.EncodeToString(append([]byte{byte(n / 7), byte(n / 7 >> 8)}, make([]byte, n%7)...))
	}},
	{
		arrow.Field{
			Type:     arrow.BinaryTypes.String,
			Metadata: arrow.MetadataFrom(map[string]string{"__CHAR_VARCHAR_TYPE_STRING": "char(8)"}),
		},
		0, func(n int, other bool) string { return fmt.Sprint(n) + map[bool]string{true: "  "}[other] },
	},
}

// A numberedKey has the number of the value in each key column.
type numberedKey [3]int

const nullValue = -1

func (k numberedKey) hasNull() bool { return slices.Contains(k[:], nullValue) }

// A keyedRow has an id that no other row has.
type keyedRow struct {
	key     numberedKey
	id, age int64
	gone    bool
}

// A keyedCall is a call and its answer.
type keyedCall struct {
	deletes bool
	rows    []keyedRow
	batch   arrow.RecordBatch
	result  deltaskip.ChangeResult
}

// A keyWorld has a table with random key columns, and the map that it must equal.
type keyWorld struct {
	*testing.T
	random *rand.Rand
	types  []keyType
	sizes  []int // how many values each column has
	names  []string
	fields []arrow.Field
	model  map[numberedKey][]int64 // the ids of each key's rows
	keyOf  []string                // by id: the row's key as it was given
}

// TestKeysOfEachTypeActAsInAMap makes upserts and deletes of all sizes, some of which share a version.
func TestKeysOfEachTypeActAsInAMap(t *testing.T) {
	seeds := len(keyTypes) * allcases.Share(1, 4)
	shared := false
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { shared = newKeyWorld(t, seed).play(seed) || shared })
		})
	}
	if !shared && !t.Failed() {
		t.Error("no calls shared a version")
	}
}

func newKeyWorld(t *testing.T, seed int) *keyWorld {
	w := &keyWorld{T: t, random: rand.New(rand.NewPCG(uint64(seed), 1)), model: map[numberedKey][]int64{}}
	for range w.random.IntN(3) {
		w.types = append(w.types, keyTypes[w.random.IntN(len(keyTypes))])
		w.sizes = append(w.sizes, 2)
	}
	w.types = append(w.types, keyTypes[seed%len(keyTypes)])
	w.sizes = append(w.sizes, cmp.Or(keyTypes[seed%len(keyTypes)].most, 6000))
	for i, kind := range w.types {
		w.names = append(w.names, fmt.Sprint("key", i))
		kind.field.Name, kind.field.Nullable = w.names[i], true
		w.fields = append(w.fields, kind.field)
	}
	w.fields = append(w.fields,
		arrow.Field{Name: "id", Type: arrow.PrimitiveTypes.Int64},
		arrow.Field{Name: "age", Type: arrow.PrimitiveTypes.Int64},
		arrow.Field{Name: "gone", Type: arrow.FixedWidthTypes.Boolean})
	return w
}

// play reports whether some calls shared a version.
func (w *keyWorld) play(seed int) (shared bool) {
	d := ways[[]string{"vectors", "rewriting"}[(seed+seed/len(keyTypes))%2]]
	first := w.fields[0].Type.ID()
	if len(w.types) > 1 && first != arrow.BINARY && !arrow.IsFloating(first) && w.random.IntN(3) > 0 {
		d.PartitionBy = w.names[:1]
	}
	store := storetest.Faulty(&storetest.Mem{}, func(storetest.Call) storetest.Fault {
		time.Sleep(10 * time.Millisecond)
		return nil
	})
	o := deltaskip.Options{NoMaintenance: true, Logger: slog.New(slog.DiscardHandler)}
	if w.random.IntN(2) == 0 {
		o.MaxCacheBytes = -1 // no index replaces the search of pages
	}
	table, err := deltaskip.Create(w.Context(), store, arrow.NewSchema(w.fields[:len(w.types)+1], nil), d, o)
	w.check(err)
	defer table.Close()
	old := w.newRows(9000) // enough for the bounds of pages to be used
	slices.SortFunc(old, func(a, b keyedRow) int { return slices.Compare(a.key[:], b.key[:]) })
	_, err = table.Append(w.Context(), w.batchOf(old, len(w.types)+1))
	w.check(err)
	for _, r := range old {
		w.model[r.key] = append(w.model[r.key], r.id)
	}
	for range 3 {
		calls := w.callTogether(table)
		slices.SortStableFunc(calls, func(a, b *keyedCall) int {
			commitsNothing := func(c *keyedCall) int64 { return 1 - min(c.result.Committed.Version, 1) }
			return cmp.Or(
				cmp.Compare(a.result.Version, b.result.Version),
				cmp.Compare(commitsNothing(a), commitsNothing(b)),
				cmp.Compare(a.result.Position, b.result.Position))
		})
		for _, c := range calls {
			w.apply(c)
			shared = shared || c.result.Shared > 0
		}
		w.compare(table)
	}
	return shared
}

func (w *keyWorld) check(err error) {
	w.Helper()
	if err != nil {
		w.Fatalf("%v: %v", w.fields, err)
	}
}

// newRows returns rows whose keys are from a random range, which often has the special values.
func (w *keyWorld) newRows(n int) []keyedRow {
	rows := make([]keyedRow, n)
	width := 1 + 2*n
	from := w.random.IntN(2) * w.random.IntN(6000)
	for i := range rows {
		r := &rows[i]
		for c, size := range w.sizes {
			r.key[c] = (from + w.random.IntN(width)) % size
			if w.random.IntN(100) == 0 {
				r.key[c] = nullValue
			}
		}
		r.id = int64(len(w.keyOf))
		r.age = w.random.Int64N(3)
		r.gone = w.random.IntN(8) == 0
		w.keyOf = append(w.keyOf, "")
	}
	return rows
}

// batchOf returns the first columns of some rows.
func (w *keyWorld) batchOf(rows []keyedRow, columns int) arrow.RecordBatch {
	b := array.NewRecordBuilder(memory.NewGoAllocator(), arrow.NewSchema(w.fields[:columns], nil))
	for _, r := range rows {
		var texts []string
		for c, kind := range w.types {
			text := array.NullValueStr
			if r.key[c] != nullValue {
				text = kind.text(r.key[c], w.random.IntN(2) == 0)
			}
			texts = append(texts, text)
		}
		texts = append(texts, fmt.Sprint(r.id), fmt.Sprint(r.age), fmt.Sprint(r.gone))
		for c, column := range b.Fields() {
			w.check(column.AppendValueFromString(texts[c]))
		}
	}
	batch := b.NewRecordBatch()
	for i, r := range rows {
		w.keyOf[r.id] = w.keyText(batch, i)
	}
	return batch
}

func (w *keyWorld) keyText(batch arrow.RecordBatch, row int) (text string) {
	for _, column := range batch.Columns()[:len(w.types)] {
		text += strings.TrimRight(column.ValueStr(row), " ") + ","
	}
	return text
}

// callTogether makes calls faster than they can be committed.
func (w *keyWorld) callTogether(table *deltaskip.Table) []*keyedCall {
	o := deltaskip.UpsertOptions{Keys: w.names, OrderBy: "age", Deleted: "gone", InsertNullKeys: true}
	o.ReplaceAllMatches = true // the first rows of the table repeat keys
	var calls []*keyedCall
	for _, i := range w.random.Perm(5) {
		c := &keyedCall{deletes: w.random.IntN(4) == 0, rows: w.newRows([]int{1, 2, 10, 300, 1600}[i])}
		if c.deletes {
			c.batch = w.batchOf(c.rows, len(w.types))
		} else {
			c.batch = w.batchOf(c.rows, len(w.fields))
		}
		calls = append(calls, c)
	}
	var callers sync.WaitGroup
	for _, c := range calls {
		callers.Go(func() {
			var err error
			if c.deletes {
				c.result, err = table.DeleteKeys(w.Context(), c.batch)
			} else {
				c.result, err = table.UpsertWith(w.Context(), o, c.batch)
			}
			if err != nil {
				w.Errorf("%v: %v", w.fields, err)
			}
		})
		time.Sleep(time.Millisecond)
	}
	callers.Wait()
	return calls
}

// apply runs a call on the map, and compares the counts.
func (w *keyWorld) apply(c *keyedCall) {
	var deleted, inserted int64
	newest := map[numberedKey]keyedRow{}
	for _, r := range c.rows {
		before, repeated := newest[r.key]
		switch {
		case r.key.hasNull() && !c.deletes && !r.gone:
			w.model[r.key] = append(w.model[r.key], r.id)
			inserted++
		case !r.key.hasNull() && (!repeated || r.age >= before.age):
			newest[r.key] = r
		}
	}
	for key, r := range newest {
		deleted += int64(len(w.model[key]))
		delete(w.model, key)
		if !c.deletes && !r.gone {
			w.model[key] = []int64{r.id}
			inserted++
		}
	}
	if c.result.RowsDeleted != deleted || c.result.RowsInserted != inserted {
		w.Fatalf("%v: %+v, want %d deleted and %d inserted", w.fields, c.result, deleted, inserted)
	}
}

// compare compares the rows of the table with the map.
func (w *keyWorld) compare(table *deltaskip.Table) {
	var got []int64
	for batch, err := range table.Scan(w.Context(), deltaskip.Query{}) {
		w.check(err)
		for row, id := range batch.Column(len(w.types)).(*array.Int64).Values() {
			if key := w.keyText(batch, row); key != w.keyOf[id] {
				w.Fatalf("%v: row %d has the key %s, want %s", w.fields, id, key, w.keyOf[id])
			}
			got = append(got, id)
		}
	}
	want := slices.Concat(slices.Collect(maps.Values(w.model))...)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		w.Fatalf("%v: the table has other rows than the map: %d and %d", w.fields, len(got), len(want))
	}
}
