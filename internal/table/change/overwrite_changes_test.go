package change_test

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// beforeCommit returns a store that calls f just before it writes its first commit to an existing table.
func beforeCommit(store logstore.Store, f func()) logstore.Store {
	var once sync.Once
	return storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
		isCommit := strings.HasPrefix(c.Name, "_delta_log/0") && strings.HasSuffix(c.Name, ".json")
		if c.Op == storetest.PutIfAbsent && isCommit && c.Name != "_delta_log/00000000000000000000.json" {
			once.Do(f)
		}
		return nil
	})
}

type stream = iter.Seq2[arrow.RecordBatch, error]

// An overwriteRoute is a way in which an overwrite reaches a table.
type overwriteRoute = func(*testing.T, *deltaskip.Table, deltaskip.OverwriteOptions, stream) error

var overwriteRoutes = map[string]overwriteRoute{
	"table": func(t *testing.T, table *deltaskip.Table, o deltaskip.OverwriteOptions, rows stream) error {
		_, err := table.Overwrite(t.Context(), o, rows)
		return err
	},
	"transaction": overwriteIn(deltaskip.ChangeOptions{}),
	"sandbox":     overwriteIn(deltaskip.ChangeOptions{OwnVersion: true}),
}

func overwriteIn(options deltaskip.ChangeOptions) overwriteRoute {
	return func(t *testing.T, table *deltaskip.Table, o deltaskip.OverwriteOptions, rows stream) error {
		_, err := table.TransactWith(t.Context(), options, func(tx *deltaskip.Tx) error {
			_, err := tx.Overwrite(t.Context(), o, rows)
			return err
		})
		return err
	}
}

// A rival changes a table and a model of it.
type rival struct {
	t     *testing.T
	table *deltaskip.Table
	model map[int64]row
}

// A move is one call of a rival. The column k of a row follows from its id.
type move struct {
	Verb string
	ID   int64
}

var drawMoves = rapid.SliceOfN(rapid.Custom(func(r *rapid.T) move {
	verb := rapid.SampledFrom([]string{"append", "compact", "update", "delete", "rewrite"}).Draw(r, "verb")
	return move{verb, rapid.Int64Range(0, 11).Draw(r, "id")}
}), 0, 3)

func (v rival) play(moves []move) {
	ctx := v.t.Context()
	for _, m := range moves {
		var err error
		old, exists := v.model[m.ID]
		where := fmt.Sprint("id = ", m.ID)
		switch {
		case m.Verb == "compact":
			_, err = v.table.Compact(ctx, deltaskip.CompactOptions{Purge: true})
		case m.Verb == "delete":
			delete(v.model, m.ID)
			_, err = v.table.Delete(ctx, where)
		case !exists:
			v.model[m.ID] = row{m.ID, m.ID % 3, 50}
			_, err = v.table.Append(ctx, batchOf(v.model[m.ID]))
		case m.Verb == "rewrite":
			_, err = v.table.Upsert(ctx, batchOf(old), "id")
		default:
			v.model[m.ID] = row{old.id, old.k, old.x + 1}
			_, err = v.table.Update(ctx, where, plus(1))
		}
		if err != nil {
			v.t.Error(err)
		}
	}
}

// Invariant 12.
func TestOverwriteFailsExactlyIfItsRowsHaveChanged(t *testing.T) {
	seen := map[bool]int{} // overwrites beside other commits, by whether they must fail
	rapid.Check(t, func(r *rapid.T) {
		d := ways[rapid.SampledFrom([]string{"vectors", "rewriting"}).Draw(r, "way")]
		o := deltaskip.OverwriteOptions{Files: deltaskip.FileOptions{Allocator: arrowtest.Allocator(t)}}
		replaced := func(r row) bool { return r.k == 1 }
		switch rapid.SampledFrom([]string{"where", "partitions", "all"}).Draw(r, "scope") {
		case "where":
			o.Where = "k = 1"
		case "partitions":
			d.PartitionBy = []string{"k"}
			o.Partitions = true
		default:
			replaced = func(row) bool { return true }
		}
		o.ReplaceConcurrent = rapid.IntRange(0, 5).Draw(r, "replaces concurrent") == 5
		if rapid.Bool().Draw(r, "confirms") {
			o.Confirm = func(deltaskip.ChangeResult) error { return nil }
		}
		route := rapid.SampledFrom(slices.Sorted(maps.Keys(overwriteRoutes))).Draw(r, "route")
		earlier := drawMoves.Draw(r, "earlier")
		inStream := drawMoves.Draw(r, "stream")
		atCommit := drawMoves.Draw(r, "commit")

		store := &storetest.Mem{}
		other := rival{t, create(t, store, d), map[int64]row{}}
		defer other.table.Close()
		for id := range int64(8) {
			other.model[id] = row{id, id % 3, 0}
		}
		all := sorted(slices.Collect(maps.Values(other.model)))
		appendRows(t, other.table, all[:4]...)
		appendRows(t, other.table, all[4:]...)
		inScope := func() []row {
			stays := func(r row) bool { return !replaced(r) }
			return sorted(slices.DeleteFunc(slices.Collect(maps.Values(other.model)), stays))
		}
		table := create(t, beforeCommit(store, func() { other.play(atCommit) }), d)
		defer table.Close()
		other.play(earlier) // so the table's view is old
		began := inScope()
		version := other.table.Head().Version

		var streamed []row
		playInStream := sync.OnceFunc(func() {
			other.play(inStream)
			streamed = inScope()
		})
		err := overwriteRoutes[route](t, table, o, func(yield func(arrow.RecordBatch, error) bool) {
			streamOf(t, batchOf(row{100, 1, 0}), playInStream)(yield)
		})
		if !o.ReplaceConcurrent && !slices.Equal(began, streamed) && slices.Equal(began, inScope()) {
			return // the rival has undone its change, so both outcomes are right
		}
		mustFail := !o.ReplaceConcurrent && !slices.Equal(began, inScope())
		if other.table.Head().Version > version {
			seen[mustFail]++
		}
		if _, isConflict := errors.AsType[*deltaskip.Conflict](err); mustFail != isConflict || !mustFail && err != nil {
			r.Fatalf("the rows were %v, and are %v: %v", began, inScope(), err)
		}
		if !mustFail {
			maps.DeleteFunc(other.model, func(_ int64, r row) bool { return replaced(r) })
			other.model[100] = row{100, 1, 0}
		}
		if got := allRows(t, store, table); !slices.Equal(got, sorted(slices.Collect(maps.Values(other.model)))) {
			r.Fatalf("the table has %v, want %v", got, other.model)
		}
		table.Close()
		checkFiles(t, store)
	})
	if seen[true] == 0 || seen[false] == 0 {
		t.Errorf("%d overwrites had to fail, and %d to pass", seen[true], seen[false])
	}
}

// The same Table compacts, and changes one value, so the numbers of rows are the same. Invariant 12.
func TestOverwriteComparesValuesOfEveryType(t *testing.T) {
	types := []any{
		"id", bigint, "b", arrow.FixedWidthTypes.Boolean, "f", arrow.PrimitiveTypes.Float32,
		"d", arrow.PrimitiveTypes.Float64, "t", varchar, "y", arrow.BinaryTypes.Binary,
		"day", arrow.FixedWidthTypes.Date32, "n", &arrow.Decimal128Type{Precision: 20, Scale: 2},
		"s", structOf("a", bigint), "l", arrow.ListOf(varchar), "m", arrow.MapOf(varchar, bigint),
	}
	const values = `"b":true,"f":1,"d":"NaN","t":"a","y":"AQ==","day":"2026-01-01","n":"1.50","s":{"a":0},` +
		`"l":["a","b"],"m":[{"key":"a","value":1}]`
	rowWith := func(id int, edit ...string) arrow.RecordBatch {
		return parse(t, fmt.Sprintf(`[{"id":%d,%s}]`, id, strings.NewReplacer(edit...).Replace(values)), types...)
	}
	for _, edit := range [][]string{
		nil, {"true", "false"}, {`"f":1`, `"f":2`}, {`"NaN"`, "0"}, {`"t":"a"`, `"t":null`}, {"AQ==", "Ag=="},
		{"01-01", "01-02"}, {"1.50", "1.51"}, {`{"a":0}`, `{"a":null}`}, {`["a","b"]`, `["ab",""]`},
		{`"value":1`, `"value":2`},
	} {
		table := tableOf(t, rowWith(1), ways["vectors"])
		_, appended := table.Append(t.Context(), rowWith(2))
		_, err := table.Overwrite(t.Context(), deltaskip.OverwriteOptions{}, streamOf(t, rowWith(3), func() {
			_, upserted := table.Upsert(t.Context(), rowWith(2, edit...), "id")
			_, compacted := table.Compact(t.Context(), deltaskip.CompactOptions{})
			if err := errors.Join(appended, upserted, compacted); err != nil {
				t.Error(err)
			}
		}))
		if errors.Is(err, deltaskip.ErrConflict) != (edit != nil) || edit == nil && err != nil {
			t.Errorf("%q: %v", edit, err)
		}
	}
}

// Invariant 12.
func TestOverwriteComparesFilesWithoutTheirGeometryColumn(t *testing.T) {
	ctx := t.Context()
	only := func(id int) arrow.RecordBatch { return parse(t, fmt.Sprintf(`[{"id":%d}]`, id), "id", bigint) }
	for id, mustFail := range map[int]bool{1: true, 3: false} { // row 1 loses its value
		table := geometryTable(t)
		_, appended := table.Append(ctx, only(3))
		_, err := table.Overwrite(ctx, deltaskip.OverwriteOptions{}, streamOf(t, only(4), func() {
			_, moved := table.UpsertWith(ctx, deltaskip.UpsertOptions{Keys: byID, EraseMissing: true}, only(id))
			if err := errors.Join(appended, moved); err != nil {
				t.Error(err)
			}
		}))
		if errors.Is(err, deltaskip.ErrConflict) != mustFail || !mustFail && err != nil {
			t.Errorf("row %d has moved to another file: %v", id, err)
		}
	}
}

// Invariant 12.
func TestOverwriteFailsExactlyIfAColumnIsRenamedOrDropped(t *testing.T) {
	ctx := t.Context()
	point := structOf("a", bigint, "b", bigint)
	rows := parse(t, `[{"id":1,"n":1,"v":"a","s":{"a":1},"l":[{"a":1}]}]`, "id", bigint,
		"n", arrow.PrimitiveTypes.Int32, "v", varchar, "s", point, "l", arrow.ListOf(point))
	type step = func(*deltaskip.Table) (deltaskip.Committed, error)
	rename := func(from, to string) step {
		return func(table *deltaskip.Table) (deltaskip.Committed, error) { return table.RenameColumn(ctx, from, to) }
	}
	drop := func(name string) step {
		return func(table *deltaskip.Table) (deltaskip.Committed, error) { return table.DropColumns(ctx, name) }
	}
	add := func(name string, typ arrow.DataType) step {
		column := structOf(name, typ).Field(0)
		return func(table *deltaskip.Table) (deltaskip.Committed, error) { return table.AddColumns(ctx, column) }
	}
	widen := func(o deltaskip.TypeOptions) step {
		return func(table *deltaskip.Table) (deltaskip.Committed, error) {
			return table.ChangeType(ctx, "n", bigint, o)
		}
	}
	track := func(table *deltaskip.Table) (deltaskip.Committed, error) {
		return table.SetProperties(ctx, map[string]string{"delta.enableRowTracking": "true"})
	}
	for name, c := range map[string]struct {
		steps []step
		lost  string
	}{
		"rename":               {[]step{rename("v", "w")}, "v"},
		"rename and add":       {[]step{rename("v", "w"), add("v", varchar)}, "v"},
		"rename in Where":      {[]step{rename("id", "key")}, "id"},
		"rename a field":       {[]step{rename("s.a", "c")}, "s.a"},
		"drop":                 {[]step{drop("v")}, "v"},
		"drop and add":         {[]step{drop("v"), add("v", varchar)}, "v"},
		"drop in a list":       {[]step{drop("l.element.b")}, "l.b"},
		"add":                  {[]step{add("w", varchar), add("s", structOf("c", bigint))}, ""},
		"add and drop":         {[]step{add("w", varchar), drop("w")}, ""},
		"widen":                {[]step{widen(deltaskip.TypeOptions{})}, ""},
		"widen with a rewrite": {[]step{widen(deltaskip.TypeOptions{Rewrite: true})}, ""},
		"track rows":           {[]step{track}, ""},
	} {
		for route, overwrite := range overwriteRoutes {
			for _, when := range []string{"stream", "commit"} {
				other := tableOf(t, rows, with(ways["vectors"], "delta.columnMapping.mode", "name"))
				migrate := sync.OnceFunc(func() {
					for _, step := range c.steps {
						if _, err := step(other); err != nil {
							t.Error(err)
						}
					}
				})
				table, err := deltaskip.Open(ctx, beforeCommit(other.Store(), migrate), deltaskip.Options{})
				if err != nil {
					t.Fatal(err)
				}
				o := deltaskip.OverwriteOptions{Where: "id > 0"}
				err = overwrite(t, table, o, func(yield func(arrow.RecordBatch, error) bool) {
					if yield(rows, nil) && when == "stream" {
						migrate()
					}
				})
				named := errors.Is(err, deltaskip.ErrConflict) && strings.Contains(err.Error(), "column "+c.lost+",")
				if c.lost == "" && err != nil || c.lost != "" && !named {
					t.Errorf("%s, at the %s, %s: %v", name, when, route, err)
				}
				table.Close()
				other.Close()
				checkFiles(t, other.Store())
			}
		}
	}
}

func TestOverwriteThatLosesToItsOwnCopyIsAlreadyCommitted(t *testing.T) {
	store := &storetest.Mem{}
	table, other := create(t, store, definition.Options{}), create(t, store, definition.Options{})
	o := deltaskip.OverwriteOptions{Actions: []deltaskip.Action{&deltaskip.Txn{AppID: "job", Version: 1}}}
	_, err := table.Overwrite(t.Context(), o, streamOf(t, batchOf(row{1, 1, 1}), func() {
		if _, err := other.Overwrite(t.Context(), o, streamOf(t, batchOf(row{1, 1, 1}))); err != nil {
			t.Error(err)
		}
	}))
	if !errors.Is(err, deltaskip.ErrAlreadyCommitted) {
		t.Errorf("got %v, want ErrAlreadyCommitted", err)
	}
}

// Invariant 8.
func TestOverwriteInATransactionScansAgain(t *testing.T) {
	store := &storetest.Mem{}
	other := create(t, store, definition.Options{})
	appendRows(t, other, row{1, 1, 1})
	table := create(t, beforeCommit(store, func() { appendRows(t, other, row{2, 2, 2}) }), definition.Options{})
	result, err := table.Transact(t.Context(), func(tx *deltaskip.Tx) error {
		_, err := tx.Overwrite(t.Context(), deltaskip.OverwriteOptions{}, tx.Scan(t.Context(), deltaskip.Query{}))
		return err
	})
	if err != nil || result.Attempts != 2 {
		t.Errorf("%+v, %v", result, err)
	}
	wantRows(t, store, table, row{1, 1, 1}, row{2, 2, 2})
}

// The rival appends a row to partition 1 before the first commit. Invariants 8 and 12.
func TestRerunOverwritesOnlyWhatItMay(t *testing.T) {
	ctx := t.Context()
	old, rivals, own := row{1, 1, 1}, row{2, 1, 2}, row{7, 2, 7}
	type options = deltaskip.OverwriteOptions
	accept := func(deltaskip.ChangeResult) error { return nil }
	count := func(tx *deltaskip.Tx) error {
		_, err := tx.Count(ctx, deltaskip.Query{})
		return err
	}
	clear1 := func(tx *deltaskip.Tx) error { // it conflicts with the rival, and shows the function no row
		_, err := tx.Overwrite(ctx, options{Where: "k = 1", AllowEmpty: true, ReplaceConcurrent: true}, streamOf(t))
		return err
	}
	clearAndAppend := func(tx *deltaskip.Tx) error {
		return errors.Join(clear1(tx), tx.Append(ctx, batchOf(row{8, 2, 8})))
	}
	countOnce := func() func(*deltaskip.Tx) error {
		var once sync.Once
		return func(tx *deltaskip.Tx) (err error) {
			once.Do(func() { err = count(tx) })
			return err
		}
	}
	const changed, exhausted, empty = "have changed rows", "no longer has rows", "set AllowEmpty"
	for _, ownVersion := range []bool{false, true} {
		for name, c := range map[string]struct {
			before  func(*deltaskip.Tx) error
			o       options
			oneShot bool
			refusal string
		}{
			"blind":                    {refusal: changed},
			"only the first run reads": {before: countOnce(), refusal: changed},
			"confirmed":                {o: options{Confirm: accept}, refusal: changed},
			"replacing others' rows":   {o: options{ReplaceConcurrent: true}},
			"after a count":            {before: count},
			"after its own writes":     {before: clearAndAppend, o: options{Where: "k = 2"}},
			"exhausted":                {oneShot: true, refusal: exhausted},
			"exhausted, after a count": {before: count, oneShot: true, refusal: empty},
			"exhausted, with both options": {
				o: options{AllowEmpty: true, ReplaceConcurrent: true}, oneShot: true, refusal: exhausted,
			},
			"exhausted, by partitions": {
				before: clear1, o: options{Partitions: true}, oneShot: true, refusal: exhausted,
			},
		} {
			store := &storetest.Mem{}
			d := definition.Options{PartitionBy: []string{"k"}}
			other := create(t, store, d)
			appendRows(t, other, old)
			table := create(t, beforeCommit(store, func() { appendRows(t, other, rivals) }), d)
			runs := 0
			o := deltaskip.ChangeOptions{OwnVersion: ownVersion}
			_, err := table.TransactWith(ctx, o, func(tx *deltaskip.Tx) (err error) {
				runs++
				rows := streamOf(t, batchOf(own))
				if c.oneShot && runs > 1 {
					rows = streamOf(t)
				}
				if c.before != nil {
					err = c.before(tx)
				}
				if err == nil {
					_, err = tx.Overwrite(ctx, c.o, rows)
				}
				return err
			})
			kind := deltaskip.ErrConflict
			if c.refusal == empty {
				kind = deltaskip.ErrEmptyStream
			}
			refused := errors.Is(err, kind) && strings.Contains(err.Error(), c.refusal)
			if runs != 2 || c.refusal == "" && err != nil || c.refusal != "" && !refused {
				t.Errorf("%s: %d runs, %v", name, runs, err)
			}
			if c.refusal == "" {
				wantRows(t, store, table, own)
			} else {
				wantRows(t, store, other, old, rivals)
			}
			table.Close()
			checkFiles(t, store)
		}
	}
}

// One of two streams is empty on purpose, and the second run takes them in the other order.
func TestRerunMayOverwriteInAnotherOrder(t *testing.T) {
	ctx := t.Context()
	store := &storetest.Mem{}
	table, other := create(t, store, ways["vectors"]), create(t, store, ways["vectors"])
	appendRows(t, table, row{1, 1, 0}, row{2, 2, 0}, row{9, 9, 0})
	fresh := map[int][]row{1: {{1, 1, 5}}}
	orders := [][]int{{1, 2}, {2, 1}}
	runs := 0
	_, err := table.Transact(ctx, func(tx *deltaskip.Tx) error {
		for _, k := range orders[runs%2] {
			o := deltaskip.OverwriteOptions{Where: fmt.Sprint("k = ", k), AllowEmpty: true}
			if _, err := tx.Overwrite(ctx, o, streamOf(t, batchOf(fresh[k]...), func() {})); err != nil {
				return err
			}
		}
		runs++
		_, err := tx.Upsert(ctx, batchOf(row{9, 9, 1}), "id")
		if err == nil && runs == 1 {
			_, err = other.Upsert(ctx, batchOf(row{9, 9, 2}), "id")
		}
		return err
	})
	if err != nil || runs != 2 {
		t.Errorf("%v after %d runs", err, runs)
	}
}
