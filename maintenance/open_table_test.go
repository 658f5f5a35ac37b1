package maintenance_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

// These tests run open tables beside vacuums, in the time of package synctest.

type item struct {
	ID int64 `delta:"id"`
}

const autoVacuum = "deltaskip.autoVacuum"

// A shop is a table that keeps its files for an hour, and its administrator's process.
type shop struct {
	*deltaskip.Table
	t *testing.T
}

// newShop creates a table with the items 1 and 2 in one file, and 3 in another. properties are names and values.
func newShop(t *testing.T, properties ...string) shop {
	d := deltaskip.Definition{Properties: map[string]string{"delta.deletedFileRetentionDuration": "1 hour"}}
	for pair := range slices.Chunk(properties, 2) {
		d.Properties[pair[0]] = pair[1]
	}
	s := shop{t: t, Table: must(deltaskip.InMemory(t.Context(), must(records.Schema[item]()), d))}
	t.Cleanup(s.Close)
	s.add(1, 2)
	s.add(3)
	return s
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func items(ids ...int64) (all []item) {
	for _, id := range ids {
		all = append(all, item{id})
	}
	return all
}

// streamOf yields one batch, and calls then before it ends.
func streamOf(then func(), ids ...int64) iter.Seq2[arrow.RecordBatch, error] {
	return func(yield func(arrow.RecordBatch, error) bool) {
		batch := must(records.Batch(items(ids...)))
		defer batch.Release()
		if yield(batch, nil) {
			then()
		}
	}
}

func (s shop) add(ids ...int64) int64 {
	return must(deltaskip.AppendRows(context.Background(), s.Table, items(ids...))).Version
}

// process opens the table once more. plan chooses the faults of its requests, and may be nil.
func (s shop) process(o deltaskip.Options, plan func(storetest.Call) storetest.Fault) shop {
	store := s.Store()
	if plan != nil {
		store = walkable{storetest.Faulty(store, plan), store.(logstore.Walker)}
	}
	table := must(deltaskip.Open(s.t.Context(), store, o))
	s.t.Cleanup(table.Close)
	return shop{table, s.t}
}

type walkable struct {
	logstore.Store
	walker logstore.Walker
}

func (w walkable) Walk(ctx context.Context, skip func(string) bool) iter.Seq2[logstore.Entry, error] {
	return w.walker.Walk(ctx, skip)
}

func (s shop) vacuum() {
	if _, _, err := must(s.UnusedFiles(context.Background())).Delete(context.Background()); err != nil {
		s.t.Error(err)
	}
}

// files returns the names of the files outside the log.
func (s shop) files() map[string]bool {
	names := map[string]bool{}
	isLog := func(dir string) bool { return dir == deltalog.Dir }
	for e := range s.Store().(logstore.Walker).Walk(s.t.Context(), isLog) {
		names[e.Name] = true
	}
	return names
}

// deleteAllBut deletes data files as another engine's VACUUM without a retention does.
func (s shop) deleteAllBut(kept map[string]bool) {
	for name := range s.files() {
		if !kept[name] {
			_ = s.Store().Delete(s.t.Context(), name)
		}
	}
}

// logVacuum commits the START or the END of another engine's VACUUM.
func (s shop) logVacuum(step string, kept time.Duration) {
	txn := must(s.Begin(context.Background()))
	txn.CommitInfo = &action.CommitInfo{}
	txn.CommitInfo.SetInt("timestamp", time.Now().UnixMilli())
	txn.CommitInfo.SetString("operation", "VACUUM "+step)
	txn.CommitInfo.Set("operationParameters", fmt.Appendf(nil, `{"specifiedRetentionMillis":%d}`, kept.Milliseconds()))
	must(s.Commit(context.Background(), txn))
}

// expect reads a query without caches.
func (s shop) expect(q deltaskip.Query, want ...int64) {
	s.t.Helper()
	var got []int64
	for row, err := range deltaskip.ScanRows[item](s.t.Context(), s.process(deltaskip.Options{}, nil).Table, q) {
		if err != nil {
			s.t.Fatal(err)
		}
		got = append(got, row.ID)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		s.t.Errorf("the table has %v, want %v", got, want)
	}
}

// slowly delays the chosen requests.
func slowly(d time.Duration, chosen func(storetest.Call) bool) func(storetest.Call) storetest.Fault {
	return func(c storetest.Call) storetest.Fault {
		if chosen(c) {
			time.Sleep(d)
		}
		return nil
	}
}

func deletesData(c storetest.Call) bool {
	return c.Op == storetest.Delete && !strings.HasPrefix(c.Name, deltalog.Dir)
}

// ownFiles returns a transaction with a data file that the caller has written.
func (s shop) ownFiles(ids ...int64) *deltaskip.Transaction {
	ctx := context.Background()
	txn := must(s.Begin(ctx))
	files := must(datafile.NewTable(txn.Protocol, txn.Metadata))
	for _, add := range must(files.Write(ctx, s.Store(), datafile.Options{}, streamOf(func() {}, ids...))) {
		txn.Actions = append(txn.Actions, add)
	}
	return txn
}

func errorOf[T any](_ T, err error) error { return err }

// writers are the ways to commit new files, with the items that the table has afterwards.
var writers = map[string]struct {
	write func(context.Context, shop) error
	want  []int64
}{
	"append": {func(ctx context.Context, s shop) error {
		return errorOf(deltaskip.AppendRows(ctx, s.Table, items(4)))
	}, []int64{1, 2, 3, 4}},
	"stream": {func(ctx context.Context, s shop) error {
		return errorOf(s.AppendStream(ctx, deltaskip.AppendOptions{}, streamOf(func() {}, 4)))
	}, []int64{1, 2, 3, 4}},
	"upsert": {func(ctx context.Context, s shop) error {
		return errorOf(deltaskip.UpsertRows(ctx, s.Table, items(2, 4), "id"))
	}, []int64{1, 2, 3, 4}},
	"delete": {func(ctx context.Context, s shop) error {
		return errorOf(s.Delete(ctx, "id = 2"))
	}, []int64{1, 3}},
	"transaction": {func(ctx context.Context, s shop) error {
		return errorOf(s.Transact(ctx, func(tx *deltaskip.Tx) error {
			return errors.Join(errorOf(tx.Delete(ctx, "id = 2")), deltaskip.AppendRowsIn(ctx, tx, items(4)))
		}))
	}, []int64{1, 3, 4}},
	"overwrite": {func(ctx context.Context, s shop) error {
		return errorOf(s.Overwrite(ctx, deltaskip.OverwriteOptions{}, streamOf(func() {}, 4)))
	}, []int64{4}},
	"compaction": {func(ctx context.Context, s shop) error {
		return errorOf(s.Compact(ctx, deltaskip.CompactOptions{}))
	}, []int64{1, 2, 3}},
	"rewrite": {func(ctx context.Context, s shop) error {
		column := arrow.Field{Name: "twice", Type: arrow.PrimitiveTypes.Int64, Nullable: true}
		return errorOf(s.AddColumnWith(ctx, column, "id * 2"))
	}, []int64{1, 2, 3}},
	"own files": {func(ctx context.Context, s shop) error {
		return errorOf(s.Commit(ctx, s.ownFiles(4)))
	}, []int64{1, 2, 3, 4}},
}

// Invariant 5.
func TestWritersAfterAPause(t *testing.T) {
	tables := map[string][]string{
		"plain":                    {"deltaskip.sharedVersions", "true"},
		"with vectors and changes": {"delta.enableDeletionVectors", "true", "delta.enableChangeDataFeed", "true"},
	}
	for kind, properties := range tables {
		for name, w := range writers {
			for _, vacuums := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%s/vacuum=%t", kind, name, vacuums), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						admin := newShop(t, properties...)
						service := admin.process(deltaskip.Options{}, nil)
						committed := admin.files()
						result := make(chan error, 1)
						paused := admin.Pause(t.Context(), func(context.Context) error {
							go func() { result <- w.write(t.Context(), service) }()
							time.Sleep(5 * time.Second)
							if vacuums {
								admin.deleteAllBut(committed)
							}
							return nil
						})
						switch err := errors.Join(paused, <-result); {
						case err == nil:
							admin.expect(deltaskip.Query{}, w.want...)
						case vacuums && errors.Is(err, deltaskip.ErrFilesGone):
							admin.expect(deltaskip.Query{}, 1, 2, 3)
						default:
							t.Error(err)
						}
					})
				})
			}
		}
	}
}

// Invariant 5.
func TestOwnFilesAfterAVacuum(t *testing.T) {
	for name, vacuum := range map[string]func(shop, map[string]bool){
		"they have expired": func(admin shop, _ map[string]bool) {
			time.Sleep(2 * time.Hour)
			admin.vacuum()
		},
		"another engine has logged it": func(admin shop, committed map[string]bool) {
			admin.deleteAllBut(committed)
			admin.logVacuum("END", 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				admin := newShop(t)
				service := admin.process(deltaskip.Options{}, nil)
				committed := admin.files()
				txn := service.ownFiles(4)
				vacuum(admin, committed)
				if _, err := service.Commit(t.Context(), txn); !errors.Is(err, deltaskip.ErrFilesGone) {
					t.Error(err)
				}
				admin.expect(deltaskip.Query{}, 1, 2, 3)
			})
		})
	}
}

// Its own process spares the files of a stream. The vacuum of another one makes it fail.
func TestStreamOfTenDays(t *testing.T) {
	for _, own := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			admin := newShop(t, "delta.deletedFileRetentionDuration", "7 days")
			service := admin.process(deltaskip.Options{}, nil)
			o := deltaskip.AppendOptions{Files: deltaskip.FileOptions{FileBytes: 1}}
			_, err := service.AppendStream(t.Context(), o, streamOf(func() {
				time.Sleep(10 * day)
				map[bool]shop{true: service, false: admin}[own].vacuum()
			}, 4))
			switch {
			case own && err == nil:
				admin.expect(deltaskip.Query{}, 1, 2, 3, 4)
			case !own && errors.Is(err, deltaskip.ErrFilesGone):
				admin.expect(deltaskip.Query{}, 1, 2, 3)
			default:
				t.Errorf("the vacuum is its own: %t: %v", own, err)
			}
		})
	}
}

func TestUsualCommitLooksForNoFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		admin := newShop(t)
		var looks atomic.Int64
		service := admin.process(deltaskip.Options{}, func(c storetest.Call) storetest.Fault {
			if strings.Contains(c.Name, "notices") {
				looks.Add(1)
			}
			return nil
		})
		if err := admin.Pause(t.Context(), func(context.Context) error { return nil }); err != nil {
			t.Fatal(err)
		}
		service.add(4)
		time.Sleep(time.Second)
		looks.Store(0)
		for range 3 {
			must(deltaskip.UpsertRows(t.Context(), service.Table, items(2), "id"))
			for range 40 { // so many that the service skips them
				admin.add(5)
			}
			time.Sleep(day)
			service.add(6)
		}
		if looks.Load() > 0 {
			t.Errorf("%d requests for notices", looks.Load())
		}
	})
}

// Whichever of the two is first, the restore fails or has its files.
//
// Invariant 5.
func TestRestoreBesideAVacuum(t *testing.T) {
	commits := func(c storetest.Call) bool {
		return c.Op == storetest.PutIfAbsent && strings.HasSuffix(c.Name, ".json")
	}
	for _, restoreFirst := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			admin := newShop(t)
			good := admin.Head().Version
			must(admin.Delete(t.Context(), "true"))
			time.Sleep(2 * time.Hour)
			cleaner := admin.process(deltaskip.Options{}, slowly(2*time.Second, deletesData))
			restorer := admin.process(deltaskip.Options{}, slowly(2*time.Second, commits))
			var vacuuming sync.WaitGroup
			vacuuming.Go(func() {
				if restoreFirst {
					time.Sleep(time.Second)
				}
				cleaner.vacuum()
			})
			if !restoreFirst {
				time.Sleep(time.Second)
			}
			_, err := restorer.Restore(t.Context(), deltaskip.RestoreOptions{Version: &good})
			vacuuming.Wait()
			switch {
			case restoreFirst && err == nil:
				admin.expect(deltaskip.Query{}, 1, 2, 3)
			case !restoreFirst && errors.Is(err, deltaskip.ErrFilesGone):
				admin.expect(deltaskip.Query{})
			default:
				t.Errorf("the restore is first: %t: %v", restoreFirst, err)
			}
		})
	}
}

// The scan outlasts the retention, and its files are removed meanwhile.
func TestReadersOfTheProcessKeepTheirFiles(t *testing.T) {
	const files = 100 // more than are read ahead
	type batches = iter.Seq2[arrow.RecordBatch, error]
	for name, read := range map[string]func(shop, func(batches) error) error{
		"scan": func(s shop, use func(batches) error) error {
			return use(s.Scan(context.Background(), deltaskip.Query{}))
		},
		"changes": func(s shop, use func(batches) error) error {
			return use(s.Changes(context.Background(), deltaskip.ChangeQuery{From: 1}))
		},
		"transaction": func(s shop, use func(batches) error) error {
			ctx := context.Background()
			scan := func(tx *deltaskip.Tx) error { return use(tx.Scan(ctx, deltaskip.Query{})) }
			return errorOf(s.Transact(ctx, scan))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShop(t, autoVacuum, "true", "delta.logRetentionDuration", "1 hour")
				for range files {
					s.add(4)
				}
				meanwhile := sync.OnceFunc(func() {
					must(s.Delete(t.Context(), "true"))
					for range 30 {
						time.Sleep(10 * time.Minute)
						s.add(5)
					}
					s.vacuum()
				})
				var rows int64
				err := read(s, func(all batches) error {
					for batch, err := range all {
						if err != nil {
							return err
						}
						rows += batch.NumRows()
						meanwhile()
					}
					return nil
				})
				if err != nil || rows != files+3 {
					t.Errorf("%d rows: %v", rows, err)
				}
			})
		})
	}
}

// The commit comes long after the times in its actions and of its files, by which its version seems expired.
//
// Invariant 5.
func TestVersionsAroundALateCommitStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		admin := newShop(t, "delta.enableChangeDataFeed", "true", "delta.checkpointInterval", "1")
		first := admin.Head().Version
		must(admin.Delete(t.Context(), "true"))
		time.Sleep(2 * time.Hour)
		restored := must(admin.Restore(t.Context(), deltaskip.RestoreOptions{Version: &first})).Version
		service := admin.process(deltaskip.Options{}, nil)
		var deleting sync.WaitGroup
		paused := admin.Pause(t.Context(), func(context.Context) error {
			deleting.Go(func() { must(service.Delete(t.Context(), "id >= 2")) })
			time.Sleep(50 * time.Minute)
			return nil
		})
		deleting.Wait()
		time.Sleep(15 * time.Minute)
		last := admin.add(4) // its checkpoint drops the tombstones
		synctest.Wait()
		admin.vacuum()
		admin.expect(deltaskip.Query{Version: &restored}, 1, 2, 3)
		for _, err := range admin.Changes(t.Context(), deltaskip.ChangeQuery{From: last - 1}) {
			if err = errors.Join(paused, err); err != nil {
				t.Error(err)
			}
		}
	})
}

// Invariant 6.
func TestTableAmongOtherFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := newShop(t)
		other.Close()
		for e := range other.Store().List(t.Context(), deltalog.Dir, "") {
			_ = other.Store().Delete(t.Context(), e.Name)
		}
		theirs := other.files()
		time.Sleep(8 * day)

		var logged bytes.Buffer
		o := deltaskip.Options{Logger: slog.New(slog.NewTextHandler(&logged, nil))}
		d := deltaskip.Definition{Properties: map[string]string{autoVacuum: "true", "delta.checkpointInterval": "1"}}
		s := shop{must(deltaskip.CreateFor[item](t.Context(), other.Store(), d, o)), t}
		if !strings.Contains(logged.String(), "directory that has other files") {
			t.Errorf("no warning: %s", &logged)
		}
		stray := s.ownFiles(1).Actions[0].(*action.Add).Path
		time.Sleep(8 * day)
		s.add(2)
		s.Close()

		left := s.files()
		if left[stray] || len(left) != len(theirs)+1 || !strings.Contains(logged.String(), stray) {
			t.Errorf("the folder has %v, and the log says: %s", left, &logged)
		}
		foreign := must(s.UnusedFiles(t.Context())).Foreign
		if !slices.Equal(foreign, slices.Sorted(maps.Keys(theirs))) {
			t.Errorf("foreign files: %q", foreign)
		}
	})
}

func TestExpiredVersionsAreNotCalledCorrupt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, autoVacuum, "true", "delta.checkpointPolicy", "v2", "delta.checkpointInterval", "2",
			"delta.logRetentionDuration", "2 hours")
		for range 20 {
			time.Sleep(11 * time.Minute)
			s.add(4)
		}
		synctest.Wait()
		expired := 0
		for v := range s.Head().Version {
			_, err := s.Count(t.Context(), deltaskip.Query{Version: &v})
			if _, ok := errors.AsType[*deltalog.VersionError](err); ok {
				expired++
			} else if err != nil {
				t.Errorf("version %d: %v", v, err)
			}
			for _, err := range s.Changes(t.Context(), deltaskip.ChangeQuery{From: v, To: &v}) {
				if err != nil && (!errors.Is(err, deltaskip.ErrChangesGone) || errors.Is(err, deltalog.ErrCorrupt)) {
					t.Errorf("the changes of version %d: %v", v, err)
				}
			}
		}
		if expired == 0 {
			t.Error("no version has expired")
		}
	})
}

// The log is cleaned between the listing of the missed commits and the reading of the first.
func TestIdleTableBesideACleanUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		writer := newShop(t, autoVacuum, "true", "delta.checkpointInterval", "1",
			"delta.logRetentionDuration", "1 hour")
		missed := deltalog.CommitName(writer.Head().Version + 1)
		idle := writer.process(deltaskip.Options{}, func(c storetest.Call) storetest.Fault {
			if c.Name == missed {
				writer.add(6)
				time.Sleep(time.Second)
			}
			return nil
		})
		writer.add(4)
		writer.add(5)
		time.Sleep(3 * time.Hour)
		if n, err := idle.Count(t.Context(), deltaskip.Query{}); err != nil || n < 5 {
			t.Errorf("%d rows: %v", n, err)
		}
	})
}
