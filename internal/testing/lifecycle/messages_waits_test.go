package lifecycle

import (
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
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/log/backlog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

type waitingRow struct{ ID, N int64 }

// A waitingService has a table, a committer and a joiner on a remote store that can fall silent.
type waitingService struct {
	mem          *storetest.Mem
	silent       atomic.Pointer[string] // requests whose names contain this text get no response
	rejects      atomic.Bool            // the store is too busy for commits
	silentWrites atomic.Bool            // commits get no response
	serial       *atomic.Int64
	table        *deltaskip.Table
	collector    *deltaskip.Collector
	committer    *conflict.GroupCommitter
	joiner       *conflict.Joiner[int, int]
	logged       lockedText
}

type lockedText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lockedText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *lockedText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func (s *waitingService) fault(c storetest.Call) storetest.Fault {
	return func(ctx context.Context, do func() error) error {
		time.Sleep(20*time.Millisecond + time.Microsecond) // no response comes exactly at a deadline
		isCommit := c.Op == storetest.PutIfAbsent && strings.HasSuffix(c.Name, ".json")
		part := s.silent.Load()
		if part != nil && strings.Contains(c.Name, *part) || isCommit && s.silentWrites.Load() {
			<-ctx.Done()
			return context.Cause(ctx) // as net/http does
		}
		if isCommit && s.rejects.Load() {
			return logstore.ErrNotWritten
		}
		return do()
	}
}

func newWaitingService(t *testing.T, properties map[string]string) *waitingService {
	s := &waitingService{mem: &storetest.Mem{}, serial: &atomic.Int64{}}
	var err error
	d := deltaskip.Definition{Keys: []string{"ID"}}
	s.table, err = deltaskip.CreateFor[waitingRow](t.Context(), s.store(), d, s.options())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.table.Close)
	for id := range int64(2) {
		if _, err := deltaskip.AppendRows(t.Context(), s.table, []waitingRow{{ID: id}}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.table.SetProperties(t.Context(), properties); len(properties) > 0 && err != nil {
		t.Fatal(err)
	}
	s.start(t)
	return s
}

// replica returns another process on the same table.
func (s *waitingService) replica(t *testing.T) *waitingService {
	other := &waitingService{mem: s.mem, serial: s.serial}
	var err error
	if other.table, err = deltaskip.Open(t.Context(), other.store(), other.options()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(other.table.Close)
	other.start(t)
	return other
}

func (s *waitingService) store() deltaskip.Store { return storetest.Faulty(s.mem, s.fault) }

func (s *waitingService) options() deltaskip.Options {
	o := deltaskip.Options{NoChecksums: true, NoMaintenance: true}
	o.Commit.Observer = conflict.Log(slog.New(slog.NewTextHandler(&s.logged, nil)))
	return o
}

// start sets up all that the service has beside its table.
func (s *waitingService) start(t *testing.T) {
	var err error
	if s.committer, err = conflict.OpenCommitter(t.Context(), s.store(), s.options().Commit); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.committer.Close)
	t.Cleanup(func() {
		s.silent.Store(nil)
		s.rejects.Store(false)
		s.silentWrites.Store(false)
	})
	s.collector = &deltaskip.Collector{Table: s.table, MaxDelay: time.Millisecond}
	s.joiner = &conflict.Joiner[int, int]{Committer: s.committer}
	s.joiner.Build = func(ctx context.Context, _ []int) (*deltaskip.Transaction, error) { return s.begin(ctx) }
}

// begin returns a transaction of the committer that appends a file.
func (s *waitingService) begin(ctx context.Context) (*deltaskip.Transaction, error) {
	txn, err := s.committer.Begin(ctx)
	if err != nil {
		return nil, err
	}
	txn.Actions = []deltaskip.Action{&deltaskip.Add{
		Path: fmt.Sprintf("%d.parquet", s.serial.Add(1)), Size: 1, DataChange: true,
		PartitionValues: map[string]*string{},
	}}
	return txn, nil
}

func failureOf[T any](_ T, err error) error { return err }

// waitingCalls are the routes by which a call commits.
var waitingCalls = map[string]func(context.Context, *waitingService) error{
	"Append": func(ctx context.Context, s *waitingService) error {
		return failureOf(deltaskip.AppendRows(ctx, s.table, []waitingRow{{ID: 9}}))
	},
	"Upsert": func(ctx context.Context, s *waitingService) error {
		return failureOf(deltaskip.UpsertRows(ctx, s.table, []waitingRow{{ID: 1, N: 1}}, "ID"))
	},
	"Delete": func(ctx context.Context, s *waitingService) error { return failureOf(s.table.Delete(ctx, "ID = 1")) },
	"Update": func(ctx context.Context, s *waitingService) error {
		return failureOf(s.table.Update(ctx, "ID = 1", deltaskip.Set(struct{ N int64 }{2})))
	},
	"Overwrite": func(ctx context.Context, s *waitingService) error {
		noRows := func(func(arrow.RecordBatch, error) bool) {}
		return failureOf(s.table.Overwrite(ctx, deltaskip.OverwriteOptions{AllowEmpty: true}, noRows))
	},
	"Transact": func(ctx context.Context, s *waitingService) error {
		deleteOne := func(tx *deltaskip.Tx) error { return failureOf(tx.Delete(ctx, "ID = 1")) }
		return failureOf(s.table.Transact(ctx, deleteOne))
	},
	"Alter": func(ctx context.Context, s *waitingService) error {
		return failureOf(s.table.SetProperties(ctx, map[string]string{"owner": "me"}))
	},
	"Compact": func(ctx context.Context, s *waitingService) error {
		return failureOf(s.table.Compact(ctx, deltaskip.CompactOptions{}))
	},
	"Pause": func(ctx context.Context, s *waitingService) error {
		return s.table.Pause(ctx, func(context.Context) error { return nil })
	},
	"Collector": func(ctx context.Context, s *waitingService) error {
		batch, err := records.Batch([]waitingRow{{ID: 9}})
		if err != nil {
			return err
		}
		defer batch.Release()
		return failureOf(s.collector.Append(ctx, "", 0, batch))
	},
	"Committer": func(ctx context.Context, s *waitingService) error {
		txn, err := s.begin(ctx)
		if err != nil {
			return err
		}
		return failureOf(s.committer.Commit(ctx, txn))
	},
	"Joiner": func(ctx context.Context, s *waitingService) error {
		return failureOf(s.joiner.Commit(ctx, []int{1}, 0))
	},
}

// expectWait makes several calls, so that most wait behind others, and checks what they say at their deadlines.
func (s *waitingService) expectWait(t *testing.T, route, want string) {
	var calls sync.WaitGroup
	limits := []time.Duration{3000, 3000}
	for limit := time.Duration(3010); limit < 4500; limit += 17 { // some end between two groups of a queue
		limits = append(limits, limit)
	}
	if route == "Pause" { // further ones would wait for the first
		limits = limits[:1]
	}
	for _, limit := range limits {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), limit*time.Millisecond)
			defer cancel()
			expectCause(t, waitingCalls[route](ctx, s), context.DeadlineExceeded, want)
		})
		synctest.Wait()
	}
	calls.Wait()
}

func expectCause(t *testing.T, err, end error, want string) {
	t.Helper()
	if !errors.Is(err, end) {
		t.Errorf("the error is %v, want %v", err, end)
		return
	}
	if text := err.Error(); strings.Count(text, "while waiting for ") != 1 || !strings.Contains(text, "for "+want) {
		t.Errorf("want a wait for %s: %v", want, err)
	}
}

// pauseByOther pauses the table from another process while work runs.
func (s *waitingService) pauseByOther(t *testing.T, work func()) {
	other, err := deltaskip.Open(t.Context(), s.mem, deltaskip.Options{NoChecksums: true, NoMaintenance: true})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	err = other.Pause(t.Context(), func(context.Context) error {
		time.Sleep(time.Second)
		work()
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestWaitsNameTheirCauses(t *testing.T) {
	const otherPause = "the end of a pause (by another writer, since 2000-01-01T"
	causes := map[string]struct {
		properties map[string]string
		play       func(t *testing.T, s *waitingService, route string)
	}{
		"pause": {play: func(t *testing.T, s *waitingService, route string) {
			s.pauseByOther(t, func() { s.expectWait(t, route, otherPause) })
		}},
		"pause with shared versions": {
			properties: map[string]string{conflict.SharedVersionsProperty: "true"},
			play: func(t *testing.T, s *waitingService, route string) {
				s.pauseByOther(t, func() { s.expectWait(t, route, otherPause) })
			},
		},
		"own pause": {play: func(t *testing.T, s *waitingService, route string) {
			pause := s.table.Pause
			if route == "Committer" || route == "Joiner" {
				pause = s.committer.Pause
			}
			_ = pause(t.Context(), func(context.Context) error {
				time.Sleep(time.Second)
				s.expectWait(t, route, "the end of a pause (by this process")
				return nil
			})
		}},
		"claim": {play: func(t *testing.T, s *waitingService, route string) {
			if route == "Pause" { // it comes before all claims
				return
			}
			ctx, turns := claims.NewLine(s.mem, nil).Exclusive(t.Context())
			claim := turns.(*claims.Claim)
			defer claim.End()
			if err := claim.Raise(ctx); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3 * time.Second) // claims of about the same age race with each other
			announcement := claims.Announcement(ctx)
			next := deltalog.CommitName(s.table.Head().Version + 1)
			if err := s.mem.Put(ctx, next, action.Append(nil, announcement)); err != nil {
				t.Fatal(err)
			}
			s.expectWait(t, route, "the end of a claim (by another writer")
		}},
		"interval": {
			properties: map[string]string{conflict.IntervalProperty: "1m"},
			play: func(t *testing.T, s *waitingService, route string) {
				s.expectWait(t, route, "its turn (the table has "+conflict.IntervalProperty)
			},
		},
		"silent store": {play: func(t *testing.T, s *waitingService, route string) {
			s.silent.Store(new(""))
			s.expectWait(t, route, "the store (")
		}},
		"silent commit": {play: func(t *testing.T, s *waitingService, route string) {
			s.silentWrites.Store(true)
			s.expectWait(t, route, "the store (")
		}},
		"busy store": {play: func(t *testing.T, s *waitingService, route string) {
			s.rejects.Store(true)
			s.expectWait(t, route, "the store (")
		}},
		"silent store after a pause": {play: func(t *testing.T, s *waitingService, route string) {
			s.pauseByOther(t, func() { s.expectWait(t, route, otherPause) })
			s.silent.Store(new("_delta_log"))
			s.expectWait(t, route, "the store (")
		}},
	}
	for i, name := range slices.Sorted(maps.Keys(causes)) {
		cause := causes[name]
		for j, route := range slices.Sorted(maps.Keys(waitingCalls)) {
			if !allcases.Includes(3, i+j) {
				continue
			}
			t.Run(name+"/"+route, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { cause.play(t, newWaitingService(t, cause.properties), route) })
			})
		}
	}
}

func TestWaitForCheckpointsIsNamed(t *testing.T) {
	for _, route := range []string{"Committer", "Joiner"} { // the tests of package deltaskip have that of a table
		synctest.Test(t, func(t *testing.T) {
			s := newWaitingService(t, nil)
			meter := &s.committer.Log().SharedState().Backlog
			defer meter.End(meter.Begin(0), true)
			time.Sleep(10 * time.Second)
			meter.SetTail(backlog.Tail{Version: 100, Weight: 1 << 40})
			_, _ = meter.Wait(t.Context(), 1<<40)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			expectCause(t, waitingCalls[route](ctx, s), context.DeadlineExceeded, "maintenance")
		})
	}
}

func TestCanceledWaitIsLogged(t *testing.T) {
	for _, route := range []string{"Append", "Upsert", "Committer", "Joiner"} {
		synctest.Test(t, func(t *testing.T) {
			s := newWaitingService(t, nil)
			s.pauseByOther(t, func() {
				ctx, cancel := context.WithCancelCause(t.Context())
				time.AfterFunc(time.Second, func() { cancel(deltaskip.ErrAlreadyCommitted) })
				err := waitingCalls[route](ctx, s)
				expectCause(t, err, context.Canceled, "the end of a pause")
				if errors.Is(err, deltaskip.ErrAlreadyCommitted) {
					t.Errorf("%s matches the error of another call: %v", route, err)
				}
			})
			if logged := s.logged.String(); !strings.Contains(logged, "while waiting for the end of a pause") {
				t.Errorf("%s: the log lacks the pause:\n%s", route, logged)
			}
		})
	}
}

func TestUnknownOutcomeKeepsItsTypeAndNamesTheRequest(t *testing.T) {
	for _, route := range []string{"Append", "Upsert", "Collector", "Committer", "Joiner"} {
		synctest.Test(t, func(t *testing.T) {
			s := newWaitingService(t, nil)
			next := deltalog.CommitName(s.table.Head().Version + 1)
			s.silentWrites.Store(true)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			err := waitingCalls[route](ctx, s)
			expectCause(t, err, context.DeadlineExceeded, "the store (writing "+next)
			if _, ok := err.(*deltaskip.OutcomeUnknownError); !ok {
				t.Errorf("%s: the error is a %T", route, err)
			}
		})
	}
}

func TestReadsDoNotBlameAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newWaitingService(t, nil)
		s.pauseByOther(t, func() {
			var calls sync.WaitGroup
			calls.Go(func() { s.expectWait(t, "Upsert", "the end of a pause") })
			time.Sleep(time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := s.table.Transact(ctx, func(*deltaskip.Tx) error {
				<-ctx.Done()
				return ctx.Err()
			})
			if err != context.DeadlineExceeded {
				t.Errorf("a slow function has waited for nothing: %v", err)
			}
			calls.Wait()
		})
		s.silent.Store(new(""))
		var calls sync.WaitGroup
		for range 3 {
			calls.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
				defer cancel()
				_, err := s.table.Count(ctx, deltaskip.Where("N = 0"))
				expectCause(t, err, context.DeadlineExceeded, "the store (")
			})
		}
		calls.Wait()
	})
}

func TestConflictWithinATableNamesItsRead(t *testing.T) {
	reads := map[string]struct {
		query deltaskip.Query
		want  string
	}{
		"keys":      {deltaskip.Where("ID IN (0, 1)"), "id IN (1L)"},
		"predicate": {deltaskip.Where("ID > 0"), "ID > 0"},
	}
	for name, read := range reads {
		for _, thinking := range []time.Duration{0, time.Second} { // in one bundle, or after the winner's commit
			synctest.Test(t, func(t *testing.T) {
				s := newWaitingService(t, nil)
				var calls sync.WaitGroup
				var losses atomic.Int64
				for i := range 4 {
					calls.Go(func() {
						result, err := s.table.Transact(t.Context(), func(tx *deltaskip.Tx) error {
							if _, err := tx.Count(t.Context(), read.query); err != nil {
								return err
							}
							time.Sleep(time.Duration(i) * thinking)
							rows := []waitingRow{{ID: 1, N: s.serial.Add(1)}}
							byID := deltaskip.UpsertOptions{Keys: []string{"ID"}}
							return failureOf(deltaskip.UpsertRowsIn(t.Context(), tx, byID, rows))
						})
						if err != nil {
							t.Error(err)
						}
						for _, c := range result.Conflicts {
							losses.Add(1)
							if !strings.Contains(c.Error(), read.want) || c.Winner.Operation != "MERGE" {
								t.Errorf("%s: want %s and a MERGE: %v", name, read.want, c)
							}
						}
					})
				}
				calls.Wait()
				logged := s.logged.String()
				if n := losses.Load(); n == 0 || strings.Count(logged, read.want) != int(n) {
					t.Errorf("%s: %d conflicts, and the log:\n%s", name, n, logged)
				}
				if strings.Contains(logged, `txnId=""`) || strings.Contains(logged, `operation=""`) {
					t.Errorf("%s: a record lacks its id or the winner's operation:\n%s", name, logged)
				}
			})
		}
	}
}

// otherCalls are the routes that read, and those that commit less often. All make a request.
var otherCalls = map[string]func(context.Context, *waitingService) error{
	"Open": func(ctx context.Context, s *waitingService) error {
		return failureOf(deltaskip.Open(ctx, s.table.Store(), deltaskip.Options{}))
	},
	"OpenCommitter": func(ctx context.Context, s *waitingService) error {
		return failureOf(conflict.OpenCommitter(ctx, s.table.Store(), conflict.GroupOptions{}))
	},
	"OpenIndex": func(ctx context.Context, s *waitingService) error {
		return failureOf(conflict.OpenIndex(ctx, s.committer.Log(), conflict.IndexOptions{}))
	},
	"Refresh": func(ctx context.Context, s *waitingService) error { return s.table.Refresh(ctx) },
	"Scan": func(ctx context.Context, s *waitingService) error {
		return lastError(s.table.Scan(ctx, deltaskip.Query{}))
	},
	"Count": func(ctx context.Context, s *waitingService) error {
		return failureOf(s.table.Count(ctx, deltaskip.Where("N = 0")))
	},
	"History": func(ctx context.Context, s *waitingService) error { return lastError(s.table.History(ctx)) },
	"Changes": func(ctx context.Context, s *waitingService) error {
		return lastError(s.table.Changes(ctx, deltaskip.ChangeQuery{From: 1}))
	},
	"ChangesSchema": func(ctx context.Context, s *waitingService) error {
		return failureOf(s.table.ChangesSchema(ctx, deltaskip.ChangeQuery{From: 1}))
	},
	"Restore": func(ctx context.Context, s *waitingService) error {
		return failureOf(s.table.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(1))}))
	},
	"AddColumnWith": func(ctx context.Context, s *waitingService) error {
		column := arrow.Field{Name: "m", Type: arrow.PrimitiveTypes.Int64, Nullable: true}
		return failureOf(s.table.AddColumnWith(ctx, column, "1"))
	},
}

func lastError[T any](all iter.Seq2[T, error]) (last error) {
	for _, err := range all {
		last = err
	}
	return last
}

// In an errgroup, the cause of a context is the error of another call. A store on net/http returns that cause.
func TestCallDoesNotMatchTheCauseOfItsContext(t *testing.T) {
	routes := maps.Clone(otherCalls)
	maps.Copy(routes, waitingCalls)
	delete(routes, "Collector") // it ignores cancellation
	for route, call := range routes {
		for _, cause := range []error{deltaskip.ErrAlreadyCommitted, deltaskip.ErrConflict, logstore.ErrNotFound} {
			t.Run(route, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newWaitingService(t, nil)
					s.silent.Store(new(""))
					ctx, cancel := context.WithCancelCause(t.Context())
					time.AfterFunc(time.Second, func() { cancel(cause) })
					err := call(ctx, s)
					expectCause(t, err, context.Canceled, "the store (")
					if errors.Is(err, cause) {
						t.Errorf("the error matches %q: %v", cause, err)
					}
				})
			})
		}
	}
}

func TestOtherCallsNameASilentStore(t *testing.T) {
	for route, call := range otherCalls {
		t.Run(route, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newWaitingService(t, nil)
				s.silent.Store(new(""))
				var calls sync.WaitGroup
				for range 20 {
					calls.Go(func() {
						ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
						defer cancel()
						expectCause(t, call(ctx, s), context.DeadlineExceeded, "the store (")
					})
				}
				calls.Wait()
			})
		})
	}
}

// Busy replicas take turns, or offer their transactions for shared versions. Some calls have too little time for that.
func TestWaitsAmongReplicasAreNamed(t *testing.T) {
	for _, c := range []struct{ busy, route, shares, want string }{
		{"Upsert", "Transact", "false", "its turn (several busy processes"},
		{"Append", "Append", "true", "its turn (it was offered"},
		{"Joiner", "Joiner", "true", "its turn (it was offered"},
	} {
		t.Run(c.route, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				first := newWaitingService(t, map[string]string{conflict.SharedVersionsProperty: c.shares})
				var failures lockedText
				var calls sync.WaitGroup
				end := time.Now().Add(8 * time.Second)
				call := func(s *waitingService, route string, limit time.Duration) {
					for time.Now().Before(end) {
						ctx, cancel := context.WithTimeout(t.Context(), limit)
						if err := waitingCalls[route](ctx, s); err != nil {
							expectCause(t, err, context.DeadlineExceeded, "")
							fmt.Fprintln(&failures, err)
						}
						cancel()
					}
				}
				for i := range time.Duration(4) {
					s := first.replica(t)
					for range 2 {
						calls.Go(func() { call(s, c.busy, time.Minute) })
					}
					calls.Go(func() { call(s, c.route, (150-25*i)*time.Millisecond) })
				}
				calls.Wait()
				if text := failures.String(); !strings.Contains(text, c.want) {
					t.Errorf("no call has waited for %s:\n%s", c.want, text)
				}
			})
		})
	}
}

func TestWaitForReservedRowsIsNamed(t *testing.T) {
	for _, route := range []string{"Upsert", "Update", "Transact"} {
		t.Run(route, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newWaitingService(t, nil)
				slow := func(tx *deltaskip.Tx) error {
					if _, err := tx.Count(t.Context(), deltaskip.Where("ID = 1")); err != nil {
						return err
					}
					time.Sleep(10 * time.Second)
					rows := []waitingRow{{ID: 1, N: -1}}
					byID := deltaskip.UpsertOptions{Keys: []string{"ID"}}
					return failureOf(deltaskip.UpsertRowsIn(t.Context(), tx, byID, rows))
				}
				var calls sync.WaitGroup
				defer calls.Wait()
				calls.Go(func() {
					if _, err := s.table.Transact(t.Context(), slow); err != nil {
						t.Error(err)
					}
				})
				for range 60 { // until the function has lost so often that it reserves its row
					time.Sleep(time.Second)
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					_, err := deltaskip.UpsertRows(ctx, s.table, []waitingRow{{ID: 1, N: s.serial.Add(1)}}, "ID")
					cancel()
					if err != nil {
						break
					}
				}
				s.expectWait(t, route, "its turn (another call of this process needs the same rows)")
			})
		})
	}
}

func TestConflictOverARemovedFileNamesItsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newWaitingService(t, nil)
		txn, files, err := s.table.BeginWhere(t.Context(), deltaskip.Read{SQL: "ID = 1"})
		if err != nil {
			t.Fatal(err)
		}
		txn.Actions = []deltaskip.Action{files[0].Remove()}
		if _, err := s.table.Delete(t.Context(), "ID > 0"); err != nil {
			t.Fatal(err)
		}
		_, err = s.table.Commit(t.Context(), txn)
		if !errors.Is(err, deltaskip.ErrConflict) || !strings.Contains(err.Error(), "chosen by read 0 (ID = 1)") {
			t.Errorf("got %v", err)
		}
		if logged := s.logged.String(); !strings.Contains(logged, `predicate="ID = 1"`) {
			t.Errorf("the log lacks the read:\n%s", logged)
		}
	})
}
