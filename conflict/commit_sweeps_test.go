package conflict

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A file is older than many unread commits, of which one is damaged and one is missing. One may start a VACUUM.
func TestSearchForVacuumsIsBounded(t *testing.T) {
	const limit, versions, slack = 1000, 1300, 10
	for name, c := range map[string]struct {
		openedFirst bool
		back        int64 // how many commits a search has to read to find the VACUUM; 0 if there is none
		idle        time.Duration
		deleted     bool
		want        error
		reads       int64
	}{
		"no VACUUM":                      {reads: limit},
		"a VACUUM at the limit":          {back: limit, want: ErrFilesGone, reads: limit},
		"a deletion beyond the limit":    {back: limit + 1, deleted: true, want: ErrFilesGone, reads: limit},
		"a VACUUM since the opening":     {openedFirst: true, back: versions, want: ErrFilesGone, reads: versions},
		"old commits since the opening":  {openedFirst: true, idle: 2 * time.Hour, reads: limit},
		"commits before any live VACUUM": {idle: 25 * time.Hour},
	} {
		for kind, open := range openers {
			t.Run(name+"/"+kind, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					u := &unreadLog{t: t, store: stamping{newTable(t)}, filler: versions}
					var reads atomic.Int64
					counting := storetest.Faulty(u.store, func(call storetest.Call) storetest.Fault {
						if call.Op == storetest.Get && strings.HasSuffix(call.Name, ".json") {
							reads.Add(1)
						}
						return nil
					})
					u.committer = open(t, counting, CommitOptions{Spark: TrustSpark})
					defer u.close()
					if c.openedFirst {
						u.core().Start(readTxn(t, u.store).head)
					}
					file := u.writeFile("new")
					u.fill()
					if c.back > 0 {
						u.replace(versions+1-c.back, vacuumStart(0))
					}
					time.Sleep(c.idle)
					txn := readTxn(t, u.store)
					txn.Actions = []action.Action{file}
					rnd := rand.New(rand.NewPCG(uint64(len(name)), uint64(len(kind))))
					u.replace(versions-1-rnd.Int64N(limit/2), `{"commitInfo":{"oper`)
					_ = u.store.Delete(t.Context(), deltalog.CommitName(versions-1-rnd.Int64N(limit/2)))
					if c.deleted {
						_ = u.store.Delete(t.Context(), file.Path)
					}
					_, err := u.committer.Commit(t.Context(), txn)
					if !errors.Is(err, c.want) || reads.Load() > c.reads+slack {
						t.Errorf("got %v after %d reads, want %v after %d", err, reads.Load(), c.want, c.reads)
					}
				})
			})
		}
	}
}

// replace gives a commit another text.
func (u *unreadLog) replace(version int64, text string) {
	name := deltalog.CommitName(version)
	if err := u.store.Put(u.t.Context(), name, []byte(text)); err != nil {
		u.t.Fatal(err)
	}
	u.store.SetModTime(name, time.Now())
}

func TestLongVacuums(t *testing.T) {
	start := func(files int64) string {
		const format = `{"commitInfo":{"operation":"VACUUM START","operationMetrics":{"numFilesToDelete":"%d"}}}`
		return fmt.Sprintf(format, files)
	}
	type step struct {
		commit  string
		minutes time.Duration // until the next step
	}
	for name, c := range map[string]struct {
		steps []step
		want  error
	}{
		"a large one still runs":      {[]step{{start(100_000), 300}}, ErrFilesGone},
		"a large one has ended":       {[]step{{start(100_000), 10}, {vacuumEnd, 120}}, nil},
		"a small one has crashed":     {[]step{{start(10), 61}}, nil},
		"an absurd one still runs":    {[]step{{start(1 << 62), 23 * 60}}, ErrFilesGone},
		"an absurd one has crashed":   {[]step{{start(1 << 62), 24 * 60}}, nil},
		"a negative count":            {[]step{{start(-1 << 40), 59}}, ErrFilesGone},
		"the end of an overdue one":   {[]step{{start(10), 180}, {start(10), 1}, {vacuumEnd, 1}}, ErrFilesGone},
		"an end long after a crash":   {[]step{{start(10), 24 * 60}, {start(10), 1}, {vacuumEnd, 1}}, nil},
		"a small one in a large one":  {[]step{{start(100_000), 1}, {start(10), 1}, {vacuumEnd, 120}}, ErrFilesGone},
		"overlapping ones have ended": {[]step{{start(10), 180}, {start(10), 1}, {vacuumEnd, 1}, {vacuumEnd, 1}}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			eachBypass(t, CommitOptions{}, []string{basicProtocol, table()}, func(t *testing.T, u *unreadLog) {
				file := u.writeFile("new")
				for _, s := range c.steps {
					u.others(s.commit)
					u.fill()
					time.Sleep(s.minutes * time.Minute)
				}
				if _, err := u.commit(file); !errors.Is(err, c.want) {
					t.Errorf("got %v, want %v", err, c.want)
				}
			})
		})
	}
}

// S3 dates an upload by its beginning, while an add may have the time of its end.
func TestVacuumsGoByTheDateInTheStore(t *testing.T) {
	for took, want := range map[time.Duration]error{50 * time.Minute: nil, 70 * time.Minute: ErrFilesGone} {
		eachBypass(t, CommitOptions{}, []string{basicProtocol, table()}, func(t *testing.T, u *unreadLog) {
			file := u.writeFile("slow")
			u.store.SetModTime(file.Path, time.Now().Add(-took))
			u.others(vacuumStart(time.Hour))
			u.fill()
			undated := &action.Txn{AppID: "app"} // it must not hide the date of the action before it
			if _, err := u.commit(file, undated, u.writeFile("quick")); !errors.Is(err, want) {
				t.Errorf("an upload of %v: got %v, want %v", took, err, want)
			}
		})
	}
}

// A caller that fills in a transaction may have written the files before it read the version.
func TestUnknownBeginningHidesNoVacuum(t *testing.T) {
	eachBypass(t, CommitOptions{}, []string{basicProtocol, table()}, func(t *testing.T, u *unreadLog) {
		file := u.writeFile("new")
		u.others(vacuumStart(0))
		u.fill()
		txn := u.begin()
		txn.began = time.Time{}
		txn.Actions = []action.Action{file}
		if _, err := u.committer.Commit(t.Context(), txn); !errors.Is(err, ErrFilesGone) {
			t.Errorf("got %v", err)
		}
	})
}

// The unread commits seem older than the file, which a VACUUM among them has deleted.
func TestSlowClockOfTheStoreHidesNoVacuum(t *testing.T) {
	o := CommitOptions{Spark: TrustSpark}
	eachBypass(t, o, []string{basicProtocol, table()}, func(t *testing.T, u *unreadLog) {
		written := time.Now()
		u.others(vacuumStart(0))
		u.others(vacuumEnd)
		u.fill()
		for version := readTxn(t, u.store).ReadVersion; version > 1; version-- {
			u.store.SetModTime(deltalog.CommitName(version), written.Add(-time.Hour))
		}
		txn := u.begin()
		txn.WrittenSince = written
		txn.Actions = []action.Action{newFile("deleted")}
		if _, err := u.committer.Commit(t.Context(), txn); !errors.Is(err, ErrFilesGone) {
			t.Errorf("got %v", err)
		}
	})
}
