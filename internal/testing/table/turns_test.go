package table

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A crowd is some processes that append without a pause, in simulated time.
type crowd struct {
	t      *testing.T
	bucket *bucket.Bucket
	tables []*deltaskip.Table
	calls  []atomic.Int64 // that each process has got an answer to
	stop   func()
}

var onlyCommits = deltaskip.Options{NoMaintenance: true, NoChecksums: true, OnError: func(error) {}}

func newCrowd(t *testing.T, processes, callers int, p properties) *crowd {
	c := &crowd{t: t, bucket: &bucket.Bucket{}, calls: make([]atomic.Int64, processes)}
	s := storm{processes: processes, properties: p}
	c.tables = s.open(t.Context(), c.bucket, onlyCommits)
	var over atomic.Bool
	var working sync.WaitGroup
	var numbers atomic.Int64
	for i := range processes * callers {
		working.Go(func() {
			for process := i % processes; !over.Load(); c.calls[process].Add(1) {
				if err := s.call(t.Context(), c.tables[process], int64(process), numbers.Add(1)); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	c.stop = func() {
		over.Store(true)
		working.Wait()
		for _, table := range c.tables {
			table.Close()
		}
	}
	return c
}

func (c *crowd) log() *deltalog.Log {
	return deltalog.Open(c.bucket.Store(bucket.Line{}), deltalog.Options{})
}

func (c *crowd) version() int64 {
	files := must(c.log().Since(c.t.Context(), -1))
	return files[len(files)-1].Version
}

func (c *crowd) counts() (each []int64, total int) {
	for i := range c.calls {
		each = append(each, c.calls[i].Load())
		total += int(each[i])
	}
	return each, total
}

// open opens the table in one more process.
func (c *crowd) open(store logstore.Store) *deltaskip.Table {
	if store == nil {
		store = c.bucket.Store(bucket.Line{Trip: 50 * time.Millisecond})
	}
	table := must(deltaskip.Open(c.t.Context(), store, onlyCommits))
	c.t.Cleanup(table.Close)
	return table
}

// commitLikeSpark follows the commit loop of Delta on Spark, 30 ms from the store. The statement works for ten seconds.
// After each lost race, it lists the log, and reads and checks the winners one after the other. It never waits. The
// check of a statement that has read something is a job of its own.
func (c *crowd) commitLikeSpark(limit time.Duration) (attempts int, committed bool) {
	const work, check = 10 * time.Second, 250 * time.Millisecond
	ctx, store := c.t.Context(), c.bucket.Store(bucket.Line{Trip: 30 * time.Millisecond})
	log, next, began := deltalog.Open(store, deltalog.Options{}), c.version()+1, time.Now()
	for time.Sleep(work); time.Since(began) < limit; {
		attempts++
		if _, _, err := store.Get(ctx, deltalog.CommitName(next), 1<<20); errors.Is(err, logstore.ErrNotFound) &&
			store.PutIfAbsent(ctx, deltalog.CommitName(next), []byte(`{"commitInfo":{"operation":"DELETE"}}`)) == nil {
			return attempts, true
		}
		for _, winner := range must(log.Since(ctx, next-1)) {
			if time.Since(began) < limit {
				must(log.Commit(ctx, winner.Version))
				time.Sleep(check)
				next++
			}
		}
	}
	return attempts, false
}

func TestSparkNeedsAnInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd(t, 2, 1, nil)
		defer c.stop()
		if attempts, committed := c.commitLikeSpark(20 * time.Second); committed {
			t.Errorf("the model is too kind: it commits after %d attempts", attempts)
		}
	})
}

func TestAnIntervalLeavesRoomForSpark(t *testing.T) {
	const interval, processes, callers = 2 * time.Second, 4, 5
	for _, shared := range []string{"", "false"} {
		t.Run("sharedVersions="+shared, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCrowd(t, processes, callers, properties{
					conflict.IntervalProperty: interval.String(), conflict.SharedVersionsProperty: shared,
				})
				most := 0
				trials := allcases.Share(8, 20)
				for trial := range trials {
					time.Sleep(time.Duration(trial) * interval / time.Duration(trials))
					attempts, committed := c.commitLikeSpark(time.Minute)
					if most = max(most, attempts); !committed {
						t.Errorf("trial %d: not committed after %d attempts", trial, attempts)
					}
				}
				c.stop()
				writes, reads := c.bucket.Requests()
				versions := c.checkInterval(interval)
				each, total := c.counts()
				t.Logf("Spark needed up to %d attempts; calls %v in %d versions; %d PUT or LIST and %d GET",
					most, each, versions, writes, reads)
				// Without sharing, a version has the callers of one process. With it, most have those of several.
				if perVersion := total / versions; perVersion < 2 || shared == "" && perVersion <= callers ||
					slices.Min(each) < int64(total/processes/10) {
					t.Error("the calls don't share the versions")
				}
				storm{}.verify(t, c.bucket, total)
			})
		})
	}
}

// checkInterval checks the time between the versions of this library, and returns their number.
func (c *crowd) checkInterval(interval time.Duration) (versions int) {
	const jitter = 100 * time.Millisecond // of the way to the store
	var last time.Time
	for _, f := range must(c.log().Since(c.t.Context(), 0)) {
		commit := must(c.log().Commit(c.t.Context(), f.Version))
		if commit.Info.Operation() == "DELETE" {
			continue
		}
		if gap := commit.Entry.ModTime.Sub(last); gap < interval-jitter {
			c.t.Errorf("version %d follows after %v", f.Version, gap)
		}
		last = commit.Entry.ModTime
		versions++
	}
	return versions
}

func TestProgramsThatOpenTheTableForEachCommitKeepTheInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd(t, 0, 0, properties{conflict.IntervalProperty: "interval 3 seconds"})
		for i := range int64(4) {
			must(c.open(nil).Append(t.Context(), rowsFrom(i, 1, 0)))
		}
		if versions := c.checkInterval(3 * time.Second); versions != 4 {
			t.Errorf("%d versions", versions)
		}
		for _, bad := range []string{"5", "-1s", "2m", "soon"} {
			_, err := c.open(nil).SetProperties(t.Context(), properties{conflict.IntervalProperty: bad})
			if !errors.Is(err, deltaskip.ErrInvalidDefinition) {
				t.Errorf("%s: %v", bad, err)
			}
		}
	})
}

// The pause is longer than the budget of a commit, and than the life of an offer.
func TestAPauseHoldsAllWriters(t *testing.T) {
	for name, p := range map[string]properties{
		"racing":  {conflict.SharedVersionsProperty: "false"},
		"sharing": nil,
		"paced":   {conflict.IntervalProperty: "1s"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCrowd(t, 3, 2, p)
				time.Sleep(3 * time.Second)
				var late sync.WaitGroup
				err := c.tables[0].Pause(t.Context(), func(ctx context.Context) error {
					paused := c.version()
					if attempts, _ := c.commitLikeSpark(time.Minute); attempts != 1 {
						t.Errorf("Spark needed %d attempts", attempts)
					}
					newcomer := c.open(nil)
					short, cancel := context.WithTimeout(t.Context(), time.Second)
					defer cancel()
					_, err := newcomer.Append(short, rowsFrom(0, 1, 0))
					if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, deltaskip.ErrOutcomeUnknown) {
						t.Errorf("a call with a deadline: %v", err)
					}
					newcomer.Close()
					late.Go(func() { must(c.open(nil).Append(t.Context(), rowsFrom(0, 1, 0))) })
					if time.Sleep(11 * time.Minute); c.version() != paused+1 {
						t.Errorf("the log went from version %d to %d", paused, c.version())
					}
					return errors.ErrUnsupported
				})
				if err != errors.ErrUnsupported {
					t.Errorf("the error of the work became %v", err)
				}
				late.Wait()
				c.stop() // each caller has got its answer
				_, total := c.counts()
				storm{}.verify(t, c.bucket, total+1)
			})
		})
	}
}

func TestAPauseEndsWithItsHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd(t, 2, 1, nil)
		defer c.stop()
		var dead atomic.Bool
		holder := c.open(storetest.Faulty(c.bucket.Store(bucket.Line{}), func(storetest.Call) storetest.Fault {
			if dead.Load() {
				return storetest.Fail(errors.ErrUnsupported)
			}
			return nil
		}))
		err := holder.Pause(t.Context(), func(ctx context.Context) error {
			must(holder.Commit(ctx, must(holder.Begin(ctx)))) // the holder itself may commit
			paused := c.version()
			dead.Store(true)
			if time.Sleep(claims.PauseLease / 2); c.version() != paused {
				t.Error("the writers didn't wait")
			}
			if time.Sleep(claims.PauseLease); c.version() == paused {
				t.Error("the writers still wait")
			}
			return nil
		})
		if !errors.Is(err, deltaskip.ErrPauseLapsed) {
			t.Errorf("the pause has returned %v", err)
		}
	})
}

func TestTheWorkOfNestedPausesCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newStock(t, deltaskip.Definition{}), newStock(t, deltaskip.Definition{})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		work := func(ctx context.Context) error {
			_, errA := a.SetProperties(ctx, properties{"owner": "a"})
			_, errB := b.SetProperties(ctx, properties{"owner": "b"})
			return errors.Join(errA, errB)
		}
		for _, paused := range []stock{a, b, a} {
			inner := work
			work = func(ctx context.Context) error { return paused.Pause(ctx, inner) }
		}
		if err := work(ctx); err != nil {
			t.Error(err)
		}
	})
}

func TestARestoreGetsItsTurn(t *testing.T) {
	for _, shared := range []string{"true", "false"} {
		for _, own := range []bool{false, true} {
			t.Run(fmt.Sprintf("sharedVersions=%s/ownAppends=%t", shared, own), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newCrowd(t, 3, 2, properties{conflict.SharedVersionsProperty: shared})
					defer c.stop()
					time.Sleep(time.Second)
					table := c.tables[0]
					if !own {
						table = c.open(nil)
					}
					// The writers give way within a run of commits, and a restore then needs one attempt.
					ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
					defer cancel()
					began := time.Now()
					result, err := table.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64)})
					t.Logf("restored after %v", time.Since(began))
					if err != nil || result.RowsAfter != 0 {
						t.Errorf("%+v, %v", result, err)
					}
				})
			})
		}
	}
}

// A writer that commits seldom looks for claims seldom, but each attempt of a distant restore takes longer than that.
func TestASlowRestoreIsAnnounced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd(t, 0, 0, properties{conflict.SharedVersionsProperty: "false"})
		var over atomic.Bool
		var appending sync.WaitGroup
		appender, appends := c.open(nil), 0
		appending.Go(func() {
			for ; !over.Load(); appends++ {
				must(appender.Append(t.Context(), rowsFrom(0, 1, 0)))
				time.Sleep(time.Second)
			}
		})
		slow := c.open(storetest.Faulty(c.bucket.Store(bucket.Line{}), func(call storetest.Call) storetest.Fault {
			if call.Op == storetest.List && call.Name == deltalog.Dir {
				time.Sleep(time.Second)
			}
			return nil
		}))
		result, err := slow.Restore(t.Context(), deltaskip.RestoreOptions{Version: new(int64)})
		over.Store(true)
		if appending.Wait(); err != nil || result.RowsBefore == 0 || appends >= 50 {
			t.Errorf("after %d appends: %+v, %v", appends, result, err)
		}
	})
}
