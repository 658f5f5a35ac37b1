package faults

import (
	"context"
	"database/sql/driver"
	"fmt"
	"maps"
	"slices"
	"time"
	"uuid"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// The files defaults_*_test.go test that no route to a commit loses a row with default options, and that harmless work
// goes on.

var (
	ctx      = context.Background()
	idSchema = arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)
	// quiet has the default options, but logs nothing.
	quiet = deltaskip.Options{OnError: func(error) {}}
)

func rowOf(id int64) arrow.RecordBatch {
	b := array.NewRecordBuilder(memory.DefaultAllocator, idSchema)
	b.Field(0).(*array.Int64Builder).Append(id)
	return b.NewRecordBatch()
}

// fileOf returns an add whose statistics have an id. The file isn't written.
func fileOf(id int64) *action.Add {
	const stats = `{"numRecords":1,"minValues":{"id":%[1]d},"maxValues":{"id":%[1]d},"nullCount":{"id":0}}`
	return &action.Add{Path: uuid.New().String(), Size: 1, DataChange: true, Stats: fmt.Sprintf(stats, id)}
}

// A world is a table's folder in a bucket.
type world struct {
	files       *storetest.Mem
	trip        time.Duration
	overwritten bool // Spark overwrites commits in this store
	properties  map[string]string
}

// likeS3 is a bucket in which Spark overwrites commits.
type likeS3 struct{ *bucket.Connection }

func (likeS3) SparkOverwrites() bool { return true }

// connect returns the store of one more process.
func (w *world) connect() logstore.Store {
	store := bucket.Over(w.files).Connect(bucket.Line{Trip: w.trip})
	if w.overwritten {
		return likeS3{store}
	}
	return store
}

// create makes a table with a version for each id. It takes no time.
func (w *world) create(ids ...int64) {
	must(deltaskip.Create(ctx, w.files, idSchema, deltaskip.Definition{Properties: w.properties}, quiet)).Close()
	w.append(ids...)
}

// append commits ids from another process, and takes no time.
func (w *world) append(ids ...int64) {
	table := must(deltaskip.Open(ctx, w.files, quiet))
	defer table.Close()
	for _, id := range ids {
		must(table.Append(ctx, rowOf(id)))
	}
}

// contents returns all files.
func (w *world) contents() map[string][]byte {
	contents := map[string][]byte{}
	for e, err := range bucket.Over(w.files).Connect(bucket.Line{}).Walk(ctx, func(string) bool { return false }) {
		if data, _, err := w.files.Get(ctx, must(e, err).Name, 1<<30); err == nil {
			contents[e.Name] = data
		}
	}
	return contents
}

// drop deletes the files that exist now, in the order of their names, with a pause after each.
func (w *world) drop(pause time.Duration) {
	for _, name := range slices.Sorted(maps.Keys(w.contents())) {
		_ = w.files.Delete(ctx, name) // a writer may have deleted it
		if pause > 0 {
			time.Sleep(pause)
		}
	}
}

// has reports whether a new reader finds a file that may have an id.
func (w *world) has(id int64) (bool, error) {
	table, err := deltaskip.Open(ctx, w.files, quiet)
	if err != nil {
		return false, err
	}
	defer table.Close()
	_, files, err := table.BeginWhere(ctx, deltaskip.Read{SQL: fmt.Sprint("id = ", id)})
	return len(files) > 0, err
}

// A writer commits ids by one route. The function work stands for the time that the program takes within the call.
type writer struct {
	write func(id int64, work func(), actions ...action.Action) error
	close func()
}

// routes open a writer with default options, by name.
var routes = map[string]func(logstore.Store) writer{
	"AppendStream": onTable(func(t *deltaskip.Table, id int64, work func(), actions []action.Action) error {
		rows := func(yield func(arrow.RecordBatch, error) bool) {
			work()
			yield(rowOf(id), nil)
		}
		_, err := t.AppendStream(ctx, deltaskip.AppendOptions{Actions: actions}, rows)
		return err
	}),
	"Append": onTable(func(t *deltaskip.Table, id int64, _ func(), actions []action.Action) error {
		_, err := t.AppendWith(ctx, deltaskip.AppendOptions{Actions: actions}, rowOf(id))
		return err
	}),
	"Upsert": onTable(func(t *deltaskip.Table, id int64, _ func(), actions []action.Action) error {
		o := deltaskip.UpsertOptions{Keys: []string{"id"}, Options: deltaskip.ChangeOptions{Actions: actions}}
		_, err := t.UpsertWith(ctx, o, rowOf(id))
		return err
	}),
	"UpsertRows": onTable(func(t *deltaskip.Table, id int64, work func(), actions []action.Action) error {
		o := deltaskip.UpsertOptions{Keys: []string{"id"}, Options: deltaskip.ChangeOptions{Actions: actions}}
		_, err := deltaskip.UpsertRowsWith(ctx, t, o, []struct{ ID slowID }{{slowID{id, work}}})
		return err
	}),
	"Transact": onTable(func(t *deltaskip.Table, id int64, work func(), actions []action.Action) error {
		_, err := t.TransactWith(ctx, deltaskip.ChangeOptions{Actions: actions}, func(tx *deltaskip.Tx) error {
			work()
			_, err := tx.Upsert(ctx, rowOf(id), "id")
			return err
		})
		return err
	}),
	"Overwrite": onTable(func(t *deltaskip.Table, id int64, work func(), actions []action.Action) error {
		o := deltaskip.OverwriteOptions{Where: fmt.Sprint("id = ", id)}
		o.Actions = actions
		_, err := t.Overwrite(ctx, o, func(yield func(arrow.RecordBatch, error) bool) {
			work()
			yield(rowOf(id), nil)
		})
		return err
	}),
	"Table.Commit": func(store logstore.Store) writer {
		t := must(deltaskip.Open(ctx, store, quiet))
		return committing(t.Begin, t.Commit, t.Close)
	},
	"NewCommitter": func(store logstore.Store) writer {
		c := must(conflict.NewCommitter(ctx, deltalog.Open(store, deltalog.Options{}), conflict.CommitOptions{}))
		return committing(c.Begin, c.Commit, c.Close)
	},
	"NewGroupCommitter": func(store logstore.Store) writer {
		g := must(conflict.NewGroupCommitter(ctx, deltalog.Open(store, deltalog.Options{}), conflict.GroupOptions{}))
		return committing(g.Begin, g.Commit, g.Close)
	},
	"OpenCommitter": func(store logstore.Store) writer {
		g := must(conflict.OpenCommitter(ctx, store, conflict.GroupOptions{}))
		return committing(g.Index().Begin, g.Commit, g.Close)
	},
	"Joiner": joining,
}

// A slowID works while it is converted.
type slowID struct {
	id   int64
	work func() // may be nil
}

func (s slowID) Value() (driver.Value, error) {
	if s.work != nil {
		s.work()
	}
	return s.id, nil
}

// callsWork reports whether a route runs code of the program within its call.
func callsWork(route string) bool { return route != "Append" && route != "Upsert" }

func drawRoute(t *rapid.T) string {
	return rapid.SampledFrom(slices.Sorted(maps.Keys(routes))).Draw(t, "route")
}

func onTable(write func(*deltaskip.Table, int64, func(), []action.Action) error) func(logstore.Store) writer {
	return func(store logstore.Store) writer {
		t := must(deltaskip.Open(ctx, store, quiet))
		return writer{
			write: func(id int64, work func(), actions ...action.Action) error { return write(t, id, work, actions) },
			close: t.Close,
		}
	}
}

func committing(
	begin func(context.Context) (*conflict.Transaction, error),
	commit func(context.Context, *conflict.Transaction) (conflict.Committed, error),
	close func(),
) writer {
	write := func(id int64, work func(), actions ...action.Action) error {
		txn, err := begin(ctx)
		if err != nil {
			return err
		}
		work()
		txn.Actions = append([]action.Action{fileOf(id)}, actions...)
		_, err = commit(ctx, txn)
		return err
	}
	return writer{write: write, close: close}
}

func joining(store logstore.Store) writer {
	type call struct {
		work    func()
		actions []action.Action
	}
	g := must(conflict.OpenCommitter(ctx, store, conflict.GroupOptions{}))
	build := func(ctx context.Context, calls []call) (*conflict.Transaction, error) {
		var actions []action.Action
		for _, c := range calls {
			c.work()
			actions = append(actions, c.actions...)
		}
		txn, err := g.Index().Begin(ctx) // after the work, so the version is later than the call
		if err == nil {
			txn.Actions = actions
		}
		return txn, err
	}
	joiner := &conflict.Joiner[int64, call]{Committer: g, Build: build}
	write := func(id int64, work func(), actions ...action.Action) error {
		_, err := joiner.Commit(ctx, []int64{id}, call{work, append([]action.Action{fileOf(id)}, actions...)})
		return err
	}
	return writer{write: write, close: g.Close}
}

func noWork() {}
