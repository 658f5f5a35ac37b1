package change_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Spark's skipChangeCommits skips each version that removes a file. Invariant 6.
func TestAppendedRowsShareNoVersionWithChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		d := newDistantTable(t, ways["vectors"], 30)
		transact := func(f func(*deltaskip.Tx) error) (int64, error) {
			result, err := d.Transact(ctx, f)
			return result.Version, err
		}
		var mu sync.Mutex
		appended := map[int64]bool{} // by version: whether it has to be a blind append
		const kinds, callers, rounds = 6, 4, 5
		together(t, kinds*callers, func(i int64) (err error) {
			for round := int64(1); round <= rounds && err == nil; round++ {
				fresh := batchOf(row{100*round + i, 0, 0})
				var version int64
				var appends, blind bool
				switch i % kinds {
				case 0:
					_, err = d.Upsert(ctx, batchOf(row{i, 0, round}), "id")
				case 1:
					_, err = d.add(i, nothing)
				case 2:
					var committed deltaskip.Committed
					committed, err = d.Append(ctx, fresh)
					version, appends, blind = committed.Version, true, true
				case 3:
					version, err = transact(func(tx *deltaskip.Tx) error { return tx.Append(ctx, fresh) })
					appends, blind = true, true
				case 4:
					version, err = transact(func(tx *deltaskip.Tx) error {
						_, err := tx.Count(ctx, deltaskip.Where("id = -1"))
						return errors.Join(err, tx.Append(ctx, fresh))
					})
					appends = true
				case 5: // a rerun decides otherwise than the first run
					runs := 0
					version, err = transact(func(tx *deltaskip.Tx) error {
						runs++
						if appends = runs > 1; appends {
							return tx.Append(ctx, fresh)
						}
						return add(ctx, tx, 29, nothing)
					})
				}
				mu.Lock()
				if appends {
					appended[version] = appended[version] || blind
				}
				mu.Unlock()
			}
			return err
		})
		for version, blind := range appended {
			commit := commitOf(t, d.store, version)
			if flag := commit.Info.IsBlindAppend(); len(commit.Removes) > 0 || blind && (flag == nil || !*flag) {
				t.Errorf("version %d has appended rows, %d removes, and %v", version, len(commit.Removes), commit.Info)
			}
		}
		if versions := d.Head().Version; versions > kinds*callers*rounds/2 {
			t.Errorf("the calls took %d versions, so few have shared one", versions)
		}
	})
}

func TestAppendsBesideUpsertsShareFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 2)
		misfit := parse(t, `[{"id":"x"}]`, "id", varchar)
		const callers, rounds = 20, 10
		var appending atomic.Int64
		appending.Store(callers)
		var versions sync.Map
		together(t, 2*callers, func(i int64) (err error) {
			if i >= callers {
				for appending.Load() > 0 && err == nil {
					_, err = d.Upsert(t.Context(), batchOf(row{i, 0, 0}), "id")
				}
				return err
			}
			defer appending.Add(-1)
			time.Sleep(time.Millisecond) // so the upserts are under way
			for round := range int64(rounds) {
				var o deltaskip.AppendOptions
				if i%2 == 0 {
					o.Actions = []deltaskip.Action{&deltaskip.Txn{AppID: string(rune('a' + i)), Version: round}}
				}
				rows := batchOf(row{1000 + 100*round + i, 0, 0})
				committed, err := d.AppendWith(t.Context(), o, rows)
				if err != nil {
					return err
				}
				versions.Store(committed.Version, true)
				if i != 0 || round != rounds-1 {
					continue
				}
				if _, err := d.AppendWith(t.Context(), o, rows); !errors.Is(err, deltaskip.ErrAlreadyCommitted) {
					t.Errorf("a resent batch: %v", err)
				}
				if _, err := d.Append(t.Context(), misfit); err == nil {
					t.Error("a row that doesn't fit was appended")
				}
			}
			return nil
		})
		files := 0
		for version := range versions.Range {
			for range commitOf(t, d.store, version.(int64)).Adds() {
				files++
			}
		}
		n, err := d.Count(t.Context(), deltaskip.Where("id >= 1000"))
		if n != callers*rounds || err != nil || files > callers*rounds/4 {
			t.Errorf("%d appends have made %d rows in %d files: %v", callers*rounds, n, files, err)
		}
	})
}

func TestAppendsDoNotWaitBehindAGroupThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 2)
		release := make(chan struct{})
		var hangs atomic.Bool
		d.trouble.Store(new(func(c storetest.Call) storetest.Fault {
			isWrite := c.Op == storetest.Put || c.Op == storetest.PutIfAbsent
			if isWrite && hangs.Load() && strings.HasPrefix(c.Name, "part-") {
				return storetest.Delay(release)
			}
			return nil
		}))
		hangs.Store(true)
		together(t, 4, func(i int64) (err error) {
			time.Sleep(time.Duration(i) * 4 * trip)
			switch i {
			case 0:
				_, err = d.Upsert(t.Context(), batchOf(row{1, 1, 1}), "id")
			case 1:
				_, err = d.Append(t.Context(), batchOf(row{10, 0, 0}))
			case 2:
				hangs.Store(false)
				defer close(release)
				_, err = d.Append(t.Context(), batchOf(row{20, 0, 0}))
			case 3:
				ctx, cancel := context.WithTimeout(t.Context(), 4*trip)
				defer cancel()
				if _, err := d.Append(ctx, batchOf(row{30, 0, 0})); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("an append whose deadline passed in the queue: %v", err)
				}
			}
			return err
		})
		wantRows(t, d.store, d.Table, row{0, 0, 0}, row{1, 1, 1}, row{10, 0, 0}, row{20, 0, 0})
	})
}

func TestCollectedBatchThatIsOvertakenWhileItWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 2)
		collector := &deltaskip.Collector{Table: d.Table, MaxDelay: time.Minute}
		together(t, 2, func(i int64) error {
			if i == 0 {
				_, err := collector.Append(t.Context(), "job", 1, batchOf(row{10, 0, 0}))
				if !errors.Is(err, deltaskip.ErrOvertaken) || errors.Is(err, deltaskip.ErrAlreadyCommitted) {
					t.Errorf("got %v, want ErrOvertaken", err)
				}
				return nil
			}
			time.Sleep(time.Second)
			o := deltaskip.AppendOptions{Actions: []deltaskip.Action{&deltaskip.Txn{AppID: "job", Version: 2}}}
			_, err := d.AppendWith(t.Context(), o, batchOf(row{11, 0, 0}))
			return err
		})
	})
}

func TestUpsertsAndAppendsOfOneKeyTakeTurns(t *testing.T) {
	for _, numbered := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistantTable(t, ways["vectors"], 2)
			var done atomic.Bool
			together(t, 4, func(i int64) error {
				if i == 0 {
					defer done.Store(true)
					// The appends repeat the key.
					o := deltaskip.UpsertOptions{Keys: []string{"id"}, ReplaceAllMatches: true}
					for range 10 {
						result, err := d.UpsertWith(t.Context(), o, batchOf(row{1, 0, 0}))
						if err != nil {
							return err
						}
						if result.Attempts > 2 {
							t.Errorf("an upsert took %d attempts", result.Attempts)
						}
					}
					return nil
				}
				n := int64(0)
				for ; !done.Load(); n++ { // a commit is nearly always in flight
					time.Sleep(time.Duration(i) * 17 * time.Millisecond)
					var o deltaskip.AppendOptions
					if numbered {
						o.Actions = []deltaskip.Action{&deltaskip.Txn{AppID: string(rune('a' + i)), Version: n}}
					}
					if _, err := d.AppendWith(t.Context(), o, batchOf(row{1, i, n})); err != nil {
						return err
					}
				}
				if n < 5 {
					t.Errorf("only %d appends got through beside 10 upserts", n)
				}
				return nil
			})
		})
	}
}

func TestCollectorWithoutATableIsAnError(t *testing.T) {
	_, err := new(deltaskip.Collector).Append(t.Context(), "", 0)
	if err == nil || errors.Is(err, deltaskip.ErrOutcomeUnknown) {
		t.Errorf("got %v, want a refusal", err)
	}
}
