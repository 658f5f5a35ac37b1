package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

const partitions = 12

var spreadSchema = arrow.NewSchema([]arrow.Field{
	{Name: "id", Type: arrow.PrimitiveTypes.Int64},
	{Name: "p", Type: arrow.PrimitiveTypes.Int64},
	{Name: "x", Type: arrow.PrimitiveTypes.Float32},
}, nil)

// spread returns rows with some ids in each partition.
func spread(ids ...int64) arrow.RecordBatch {
	b := array.NewRecordBuilder(memory.DefaultAllocator, spreadSchema)
	for p := range int64(partitions) {
		for _, id := range ids {
			b.Field(0).(*array.Int64Builder).Append(id)
			b.Field(1).(*array.Int64Builder).Append(p)
			b.Field(2).(*array.Float32Builder).Append(0.1)
		}
	}
	return b.NewRecordBatch()
}

func streamOf(batch arrow.RecordBatch) func(func(arrow.RecordBatch, error) bool) {
	return func(yield func(arrow.RecordBatch, error) bool) { yield(batch, nil) }
}

func limitedTo(bytes int64) deltaskip.Options {
	o := quiet
	o.NoMaintenance = true
	o.Log.MaxCommitBytes = bytes
	return o
}

// spreadWorld returns a table whose versions 1 and 2 each add a file to every partition. They have the ids 1 to 4.
// A checkpoint spares readers these commits.
func spreadWorld() *world {
	w := &world{files: &storetest.Mem{}}
	d := deltaskip.Definition{PartitionBy: []string{"p"}, Properties: map[string]string{
		"delta.enableDeletionVectors": "true",
		"delta.enableTypeWidening":    "true",
	}}
	table := must(deltaskip.Create(ctx, w.files, spreadSchema, d, limitedTo(0)))
	defer table.Close()
	must(table.Append(ctx, spread(1, 2)))
	must(table.Append(ctx, spread(3, 4)))
	must(maintenance.Checkpoint(ctx, deltalog.Open(w.files, deltalog.Options{}), maintenance.CheckpointOptions{}))
	return w
}

// commitsAfter returns the commits after a version.
func (w *world) commitsAfter(version int64) (commits [][]byte) {
	contents := w.contents()
	for v := version + 1; contents[deltalog.CommitName(v)] != nil; v++ {
		commits = append(commits, contents[deltalog.CommitName(v)])
	}
	return commits
}

func (w *world) names() []string { return slices.Sorted(maps.Keys(w.contents())) }

// A job opens a store, makes one call, and closes what it has opened.
type job func(logstore.Store, deltaskip.Options) error

func tableJob[T any](call func(*deltaskip.Table) (T, error)) job {
	return func(store logstore.Store, o deltaskip.Options) error {
		table := must(deltaskip.Open(ctx, store, o))
		defer table.Close()
		_, err := call(table)
		return err
	}
}

// A committer begins and commits transactions.
type committer interface {
	Begin(context.Context) (*conflict.Transaction, error)
	Commit(context.Context, *conflict.Transaction) (conflict.Committed, error)
}

// filling returns a transaction that adds a file with a long name.
func filling(c committer) *conflict.Transaction {
	txn := must(c.Begin(ctx))
	file := fileOf(9)
	file.Path += strings.Repeat("x", 5000)
	file.PartitionValues = map[string]*string{"p": new("0")}
	txn.Actions = []action.Action{file}
	return txn
}

// atomicJobs make one commit on a spreadWorld.
var atomicJobs = map[string]job{
	"Append": tableJob(func(t *deltaskip.Table) (any, error) { return t.Append(ctx, spread(5)) }),
	"AppendStream": tableJob(func(t *deltaskip.Table) (any, error) {
		return t.AppendStream(ctx, deltaskip.AppendOptions{}, streamOf(spread(5)))
	}),
	"Collector": tableJob(func(t *deltaskip.Table) (any, error) {
		return (&deltaskip.Collector{Table: t}).Append(ctx, "source", 1, spread(5))
	}),
	"Delete of files": tableJob(func(t *deltaskip.Table) (any, error) { return t.Delete(ctx, "true") }),
	"Delete of rows":  tableJob(func(t *deltaskip.Table) (any, error) { return t.Delete(ctx, "id = 1") }),
	"DeleteKeys":      tableJob(func(t *deltaskip.Table) (any, error) { return t.DeleteKeys(ctx, rowOf(1)) }),
	"Update": tableJob(func(t *deltaskip.Table) (any, error) {
		return t.Update(ctx, "id = 1", deltaskip.Set(struct{ ID int64 }{5}))
	}),
	"Upsert": tableJob(func(t *deltaskip.Table) (any, error) { return t.Upsert(ctx, spread(1), "id", "p") }),
	"Overwrite": tableJob(func(t *deltaskip.Table) (any, error) {
		return t.Overwrite(ctx, deltaskip.OverwriteOptions{}, streamOf(spread(5)))
	}),
	"Transact": tableJob(func(t *deltaskip.Table) (any, error) {
		return t.Transact(ctx, func(tx *deltaskip.Tx) error {
			_, err := tx.Delete(ctx, "id = 1")
			return errors.Join(err, tx.Append(ctx, spread(5)))
		})
	}),
	"Restore": tableJob(func(t *deltaskip.Table) (any, error) {
		return t.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(0))})
	}),
	"ChangeType": tableJob(func(t *deltaskip.Table) (any, error) {
		return t.ChangeType(ctx, "id", arrow.BinaryTypes.String, deltaskip.TypeOptions{Rewrite: true})
	}),
	"SetProperties": tableJob(func(t *deltaskip.Table) (any, error) {
		return t.SetProperties(ctx, map[string]string{"note": strings.Repeat("x", 5000)})
	}),
	"Table.Commit": tableJob(func(t *deltaskip.Table) (any, error) { return t.Commit(ctx, filling(t)) }),
	"Table.Validate": tableJob(func(t *deltaskip.Table) (any, error) {
		txn := filling(t)
		if err := t.Validate(ctx, txn); err != nil {
			return nil, err
		}
		return must(t.Commit(ctx, txn)), nil
	}),
	"Committer": func(store logstore.Store, o deltaskip.Options) error {
		c := must(conflict.NewCommitter(ctx, deltalog.Open(store, o.Log), conflict.CommitOptions{}))
		defer c.Close()
		_, err := c.Commit(ctx, filling(c))
		return err
	},
	"GroupCommitter": func(store logstore.Store, o deltaskip.Options) error {
		g := must(conflict.NewGroupCommitter(ctx, deltalog.Open(store, o.Log), conflict.GroupOptions{}))
		defer g.Close()
		_, err := g.Commit(ctx, filling(g))
		return err
	},
}

// checkRefusal fails unless an error is the refusal of a commit for its size.
func checkRefusal(t *testing.T, err error, limit int64) {
	t.Helper()
	refusal, ok := errors.AsType[*action.LimitError](err)
	if !ok || refusal.Max != limit || errors.Is(err, conflict.ErrOutcomeUnknown) {
		t.Fatalf("got %v, want a refusal", err)
	}
	for _, text := range []string{"not committed", "MaxCommitBytes", "raise the limit"} {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("%q lacks %q", err, text)
		}
	}
}

// Invariant 17 of package conflict.
func TestEveryRouteWritesUpToTheLimitOfACommit(t *testing.T) {
	for name, run := range atomicJobs {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // the times in a commit are then the same in each run
				twin := spreadWorld()
				if err := run(twin.connect(), limitedTo(0)); err != nil {
					t.Fatal(err)
				}
				size := int64(len(twin.commitsAfter(2)[0]))

				w := spreadWorld()
				before := w.names()
				checkRefusal(t, run(w.connect(), limitedTo(size-1)), size-1)
				if after := w.names(); !slices.Equal(after, before) {
					t.Errorf("the store had %d files, and has %d", len(before), len(after))
				}
				if err := run(w.connect(), limitedTo(size)); err != nil {
					t.Fatal(err)
				}
				must(deltalog.Open(w.files, limitedTo(size).Log).Commit(ctx, 3))
			})
		})
	}
}

func TestCreateKeepsTheLimitOfACommit(t *testing.T) {
	w := &world{files: &storetest.Mem{}}
	_, err := deltaskip.Create(ctx, w.files, spreadSchema, deltaskip.Definition{}, limitedTo(300))
	checkRefusal(t, err, 300)
	if left := w.names(); len(left) > 0 {
		t.Errorf("the store has %q", left)
	}
}

// splittingJobs may take several commits on a spreadWorld.
var splittingJobs = map[string]job{
	"Compact": tableJob(func(t *deltaskip.Table) (any, error) {
		done, err := t.Compact(ctx, deltaskip.CompactOptions{})
		if err == nil && done.FilesAdded != partitions {
			err = fmt.Errorf("got %+v", done)
		}
		return nil, err
	}),
	"row tracking": tableJob(func(t *deltaskip.Table) (any, error) {
		return t.SetProperties(ctx, map[string]string{"delta.enableRowTracking": "true"})
	}),
	"float to double": tableJob(func(t *deltaskip.Table) (any, error) {
		for p := range partitions { // other engines log the digits of a float, which are wrong for a double
			txn := must(t.Begin(ctx))
			file := fileOf(9)
			file.Stats = `{"numRecords":1,"minValues":{"x":0.1},"maxValues":{"x":0.1}}`
			file.PartitionValues = map[string]*string{"p": new(fmt.Sprint(p))}
			txn.Actions = []action.Action{file}
			if _, err := t.Commit(ctx, txn); err != nil {
				return nil, err
			}
		}
		return t.ChangeType(ctx, "x", arrow.PrimitiveTypes.Float64, deltaskip.TypeOptions{})
	}),
}

// checkCommits fails unless there are several commits after a version, and all are within a limit.
func (w *world) checkCommits(t *testing.T, version, limit int64) {
	t.Helper()
	commits := w.commitsAfter(version)
	if len(commits) < 2 {
		t.Errorf("there are %d commits", len(commits))
	}
	for _, commit := range commits {
		if int64(len(commit)) > limit {
			t.Errorf("a commit has %d bytes, and the limit is %d", len(commit), limit)
		}
	}
}

func TestJobsSplitThemselvesAtTheLimitOfACommit(t *testing.T) {
	const limit = 3000
	for name, run := range splittingJobs {
		t.Run(name, func(t *testing.T) {
			w := spreadWorld()
			if err := run(w.connect(), limitedTo(limit)); err != nil {
				t.Fatal(err)
			}
			w.checkCommits(t, 2, limit)
			checkRefusal(t, run(spreadWorld().connect(), limitedTo(200)), 200)
		})
	}
}

func TestCompactionSplitsAtTheLimitOfACommit(t *testing.T) {
	tests := []struct {
		name         string
		appends      int
		userMetadata string
	}{
		{name: "a partition with too many files", appends: 40},
		{name: "a commit that is larger than estimated", userMetadata: strings.Repeat("x", 6000)},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			const limit = 8 << 10
			w := spreadWorld()
			table := must(deltaskip.Open(ctx, w.files, limitedTo(limit)))
			defer table.Close()
			for range tt.appends {
				must(table.Append(ctx, spread(5).NewSlice(0, 1)))
			}
			version := table.Head().Version
			done, err := table.Compact(ctx, deltaskip.CompactOptions{UserMetadata: tt.userMetadata})
			if err != nil || done.FilesRemoved < 2*partitions {
				t.Fatalf("got %+v, %v", done, err)
			}
			w.checkCommits(t, version, limit)
			if rows := must(table.Count(ctx, deltaskip.Query{Where: "x > 0"})); rows != int64(4*partitions+tt.appends) {
				t.Errorf("the table has %d rows", rows)
			}
		})
	}
}

// padding returns an action of about some bytes.
func padding(id int64, bytes int) action.Action {
	return &action.Txn{AppID: fmt.Sprint(id, strings.Repeat("x", bytes))}
}

// A padded call commits an id and an action.
type padded func(id int64, pad action.Action) error

// joiningRoutes put concurrent calls into one version.
var joiningRoutes = map[string]func(logstore.Store, deltaskip.Options) (_ padded, close func()){
	"Append": func(store logstore.Store, o deltaskip.Options) (padded, func()) {
		t := must(deltaskip.Open(ctx, store, o))
		return func(id int64, pad action.Action) error {
			_, err := t.AppendWith(ctx, deltaskip.AppendOptions{Actions: []action.Action{pad}}, rowOf(id))
			return err
		}, t.Close
	},
	"Upsert": func(store logstore.Store, o deltaskip.Options) (padded, func()) {
		t := must(deltaskip.Open(ctx, store, o))
		return func(id int64, pad action.Action) error {
			o := deltaskip.UpsertOptions{Keys: []string{"id"}, Actions: []action.Action{pad}}
			_, err := t.UpsertWith(ctx, o, rowOf(id))
			return err
		}, t.Close
	},
	"Transact": func(store logstore.Store, o deltaskip.Options) (padded, func()) {
		t := must(deltaskip.Open(ctx, store, o))
		return func(id int64, pad action.Action) error {
			o := deltaskip.ChangeOptions{Actions: []action.Action{pad}}
			_, err := t.TransactWith(ctx, o, func(tx *deltaskip.Tx) error {
				_, err := tx.Upsert(ctx, rowOf(id), "id")
				return err
			})
			return err
		}, t.Close
	},
	"blind transactions":     grouping(false),
	"transactions that read": grouping(true),
	"Joiner": func(store logstore.Store, o deltaskip.Options) (padded, func()) {
		g := must(conflict.NewGroupCommitter(ctx, deltalog.Open(store, o.Log), conflict.GroupOptions{}))
		build := func(ctx context.Context, calls [][]action.Action) (*conflict.Transaction, error) {
			txn := must(g.Begin(ctx))
			txn.Actions = slices.Concat(calls...)
			return txn, nil
		}
		joiner := &conflict.Joiner[int, []action.Action]{Committer: g, Build: build}
		return func(id int64, pad action.Action) error {
			_, err := joiner.Commit(ctx, []int{0}, []action.Action{fileOf(id), pad})
			return err
		}, g.Close
	},
}

func grouping(reads bool) func(logstore.Store, deltaskip.Options) (padded, func()) {
	return func(store logstore.Store, o deltaskip.Options) (padded, func()) {
		options := conflict.GroupOptions{ShareVersions: true, Mode: conflict.Stats}
		g := must(conflict.NewGroupCommitter(ctx, deltalog.Open(store, o.Log), options))
		return func(id int64, pad action.Action) error {
			txn := must(g.Begin(ctx))
			if reads {
				txn.Reads = []conflict.Read{{SQL: fmt.Sprint("id = ", id)}}
				txn.ReadFiles = []conflict.ReadFile{}
			}
			txn.Actions = []action.Action{fileOf(id), pad}
			_, err := g.Commit(ctx, txn)
			return err
		}, g.Close
	}
}

// Invariant 17 of package conflict.
func TestJoinedCallsKeepTheLimitOfACommit(t *testing.T) {
	const (
		limit     = 4000
		oversized = 7 // every seventh call
	)
	calls := allcases.Share(12, 36)
	for name, open := range joiningRoutes {
		for _, processes := range []int{1, 6} {
			t.Run(fmt.Sprintf("%s/processes=%d", name, processes), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := &world{files: &storetest.Mem{}, trip: 20 * time.Millisecond}
					w.properties = map[string]string{conflict.SharedVersionsProperty: fmt.Sprint(processes > 1)}
					w.create()
					writers := make([]padded, processes)
					for i := range writers {
						write, close := open(w.connect(), limitedTo(limit))
						defer close()
						writers[i] = write
					}
					errs := make([]error, calls)
					var running sync.WaitGroup
					for id := range int64(calls) {
						bytes := int(id%5) * 600
						if id%oversized == 3 {
							bytes = limit
						}
						running.Go(func() { errs[id] = writers[int(id)%processes](id, padding(id, bytes)) })
					}
					running.Wait()
					for id, err := range errs {
						if id%oversized == 3 {
							checkRefusal(t, err, limit)
						} else if has := must(w.has(int64(id))); err != nil || !has {
							t.Errorf("call %d: %v; found: %t", id, err, has)
						}
					}
					w.checkCommits(t, 0, limit)
				})
			})
		}
	}
}

// scanned returns how many rows a new reader finds in the data files.
func (w *world) scanned(t *testing.T) (rows int64) {
	t.Helper()
	table := must(deltaskip.Open(ctx, w.files, limitedTo(0)))
	defer table.Close()
	for batch, err := range table.Scan(ctx, deltaskip.Query{}) {
		if err != nil {
			t.Fatal(err)
		}
		rows += batch.NumRows()
	}
	return rows
}

func TestACompactionInHalvesLosesNoRowIfACommitFails(t *testing.T) {
	faults := map[string]storetest.Fault{
		"denied":      storetest.Fail(logstore.ErrDenied),
		"lost answer": storetest.LoseAnswer(logstore.ErrOutcomeUnknown),
		"not durable": storetest.LoseAnswer(errors.Join(logstore.ErrOutcomeUnknown, logstore.ErrNotDurable)),
	}
	for name, fault := range faults {
		for version := int64(3); version <= 5; version++ {
			t.Run(fmt.Sprintf("%s/version=%d", name, version), func(t *testing.T) {
				w := spreadWorld()
				var struck atomic.Bool
				store := storetest.Faulty(w.files, func(c storetest.Call) storetest.Fault {
					if c.Op == storetest.PutIfAbsent && c.Name == deltalog.CommitName(version) && !struck.Swap(true) {
						return fault
					}
					return nil
				})
				table := must(deltaskip.Open(ctx, store, limitedTo(10_000)))
				_, err := table.Compact(ctx, deltaskip.CompactOptions{UserMetadata: strings.Repeat("x", 8000)})
				table.Close()
				if rows := w.scanned(t); rows != 4*partitions || !struck.Load() {
					t.Errorf("%d rows are left after %v; the fault has struck: %t", rows, err, struck.Load())
				}
			})
		}
	}
}

// The deletes mark the same files, so a commit that is refused for its size may have merged their vectors.
func TestRacingDeletesKeepTheLimitOfACommit(t *testing.T) {
	const deletes = 8
	for limit := int64(1000); limit <= 5000; limit += 500 {
		t.Run(fmt.Sprint("limit=", limit), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := spreadWorld()
				w.trip = 20 * time.Millisecond
				var deleted atomic.Int64
				var running sync.WaitGroup
				for id := 1; id <= 2; id++ {
					table := must(deltaskip.Open(ctx, w.connect(), limitedTo(limit)))
					defer table.Close()
					for p := range deletes / 2 {
						running.Go(func() {
							_, err := table.Delete(ctx, fmt.Sprintf("id = %d AND p = %d", id, p))
							if err == nil {
								deleted.Add(1)
							} else if !errors.Is(err, action.ErrLimit) || limit >= 2000 {
								t.Error(err)
							}
						})
					}
				}
				running.Wait()
				if rows := w.scanned(t); rows != 4*partitions-deleted.Load() {
					t.Errorf("%d rows are left after %d deletes", rows, deleted.Load())
				}
				for _, commit := range w.commitsAfter(2) {
					if int64(len(commit)) > limit {
						t.Errorf("a commit has %d bytes", len(commit))
					}
				}
			})
		})
	}
}
