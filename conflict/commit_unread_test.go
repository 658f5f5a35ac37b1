package conflict

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// These tests go through everything that a committer learns from commits. In each, another writer commits something
// that the committer doesn't read, because its next transaction begins on a later version.

// A stamping store gives its files the time of the test. Spark may overwrite its commits.
type stamping struct{ *storetest.Mem }

func (stamping) SparkOverwrites() bool { return true }

func (s stamping) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	err := s.Mem.PutIfAbsent(ctx, name, data)
	if err == nil {
		s.SetModTime(name, time.Now())
	}
	return err
}

// An unreadLog has a committer that has committed version 1, and knows no later one.
type unreadLog struct {
	t         *testing.T
	store     stamping
	log       *deltalog.Log
	committer opened
	begin     func() *Transaction
	filler    int // how many appends follow the commits of a test
	sighted
}

// bypasses are the ways in which a transaction begins without its committer.
var bypasses = map[string]func(*unreadLog) func() *Transaction{
	"a snapshot": func(u *unreadLog) func() *Transaction {
		return func() *Transaction { return readTxn(u.t, u.store) }
	},
	"an index of the same log": func(u *unreadLog) func() *Transaction { return u.beginByIndex(u.log) },
	"an index of another log": func(u *unreadLog) func() *Transaction {
		return u.beginByIndex(deltalog.Open(u.store, deltalog.Options{}))
	},
}

func (u *unreadLog) beginByIndex(log *deltalog.Log) func() *Transaction {
	index, err := OpenIndex(u.t.Context(), log, IndexOptions{})
	if err != nil {
		u.t.Fatal(err)
	}
	u.t.Cleanup(index.Close)
	return func() *Transaction {
		txn, err := index.Begin(u.t.Context())
		if err != nil {
			u.t.Fatal(err)
		}
		return txn
	}
}

// eachBypass runs a test for both committers, each bypass, and with and without many later versions.
func eachBypass(t *testing.T, o CommitOptions, version0 []string, test func(*testing.T, *unreadLog)) {
	for kind, open := range openers {
		for name, bypass := range bypasses {
			for _, filler := range []int{0, 50} {
				t.Run(fmt.Sprintf("%s/%s/%d later", kind, name, filler), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						u := &unreadLog{t: t, store: stamping{tableOf(t, version0...)}, filler: filler}
						o := o
						o.Observer = &u.sighted
						u.committer = open(t, u.store, o)
						defer u.close()
						u.log = u.core().log
						u.begin = bypass(u)
						if _, err := u.commit(parse(t, add("first", stats(1)))...); err != nil {
							t.Fatal(err)
						}
						time.Sleep(time.Second)
						test(t, u)
					})
				})
			}
		}
	}
}

func (u *unreadLog) core() *Committer {
	if g, ok := u.committer.(*GroupCommitter); ok {
		return g.c
	}
	return u.committer.(*Committer)
}

func (u *unreadLog) close() { u.committer.(interface{ Close() }).Close() }

// others writes the next version as another writer, a moment later.
func (u *unreadLog) others(lines ...string) {
	time.Sleep(10 * time.Millisecond)
	name := deltalog.CommitName(readTxn(u.t, u.store).ReadVersion + 1)
	if err := u.store.PutIfAbsent(u.t.Context(), name, []byte(strings.Join(lines, "\n")+"\n")); err != nil {
		u.t.Fatal(err)
	}
}

// fill writes the later versions.
func (u *unreadLog) fill() {
	next := readTxn(u.t, u.store).ReadVersion + 1
	for version := next; version < next+int64(u.filler); version++ {
		time.Sleep(time.Millisecond)
		line := add(fmt.Sprint("filler", version))
		if err := u.store.PutIfAbsent(u.t.Context(), deltalog.CommitName(version), []byte(line)); err != nil {
			u.t.Fatal(err)
		}
	}
	time.Sleep(time.Millisecond)
}

// writeFile writes a data file, and returns its add.
func (u *unreadLog) writeFile(name string) *action.Add {
	if err := u.store.Put(u.t.Context(), name, nil); err != nil {
		u.t.Fatal(err)
	}
	file := newFile(name)
	file.ModificationTime = time.Now().UnixMilli()
	return file
}

func (u *unreadLog) commit(actions ...action.Action) (Committed, error) {
	txn := u.begin()
	txn.Actions = actions
	return u.committer.Commit(u.t.Context(), txn)
}

func vacuumStart(retention time.Duration) string {
	return fmt.Sprintf(
		`{"commitInfo":{"operation":"VACUUM START","operationParameters":{"specifiedRetentionMillis":"%d"}}}`,
		retention.Milliseconds())
}

const vacuumEnd = `{"commitInfo":{"operation":"VACUUM END"}}`

func TestUnreadCommitsHideNoDangerToFiles(t *testing.T) {
	pause := fmt.Sprintf(`{"commitInfo":{"operation":"PAUSE",%q:"0-1-pause-v1-ended"}}`, claims.AnnouncementKey)
	keepsNothing := table("delta.deletedFileRetentionDuration=interval 0 hours")
	for name, c := range map[string]struct {
		before, after []string // commits around the write of the file
		deleted, gone bool
	}{
		"a running VACUUM":                {after: []string{vacuumStart(0)}, gone: true},
		"a VACUUM of unknown retention":   {after: []string{`{"commitInfo":{"operation":"VACUUM START"}}`}, gone: true},
		"a VACUUM that keeps a day":       {after: []string{vacuumStart(24 * time.Hour)}},
		"a VACUUM from before the file":   {before: []string{vacuumStart(0)}},
		"a VACUUM that has left the file": {after: []string{vacuumStart(0), vacuumEnd}},
		"a VACUUM that has ended":         {after: []string{vacuumStart(0), vacuumEnd}, deleted: true, gone: true},
		"the end of an earlier VACUUM": {
			before: []string{vacuumStart(0), add("between")}, after: []string{vacuumStart(0), vacuumEnd}, gone: true,
		},
		"a pause":                  {after: []string{pause}, deleted: true, gone: true},
		"a retention that was low": {after: []string{keepsNothing, table()}, deleted: true, gone: true},
	} {
		t.Run(name, func(t *testing.T) {
			eachBypass(t, CommitOptions{}, []string{basicProtocol, table()}, func(t *testing.T, u *unreadLog) {
				for _, commit := range c.before {
					u.others(commit)
				}
				time.Sleep(time.Second)
				file := u.writeFile("new")
				for _, commit := range c.after {
					u.others(commit)
				}
				u.fill()
				if c.deleted {
					_ = u.store.Delete(t.Context(), file.Path)
				}
				if _, err := u.commit(file); errors.Is(err, ErrFilesGone) != c.gone || err != nil && !c.gone {
					t.Errorf("got %v", err)
				}
			})
		})
	}
}

func TestUnreadCommitsHideNoSpark(t *testing.T) {
	version0 := []string{basicProtocol, table()}
	t.Run("refuse", func(t *testing.T) {
		eachBypass(t, CommitOptions{Spark: RefuseSpark}, version0, func(t *testing.T, u *unreadLog) {
			u.others(sparkCommit("s"))
			u.fill()
			u.fill() // more versions than a new committer examines
			if _, err := u.commit(u.writeFile("new")); !errors.Is(err, ErrSpark) {
				t.Errorf("got %v", err)
			}
		})
	})
	t.Run("warn", func(t *testing.T) {
		eachBypass(t, CommitOptions{Spark: WarnOfSpark}, version0, func(t *testing.T, u *unreadLog) {
			u.others(sparkCommit("s"))
			u.fill()
			_, err := u.commit(u.writeFile("new"))
			u.close()
			if err != nil || u.warn != 1 {
				t.Errorf("%d warnings, error: %v", u.warn, err)
			}
		})
	})
}

func TestUnreadCommitsHideNoRunningPause(t *testing.T) {
	eachBypass(t, CommitOptions{}, []string{basicProtocol, table()}, func(t *testing.T, u *unreadLog) {
		admin := newGroup(t, u.store, GroupOptions{})
		defer admin.Close()
		err := admin.Pause(t.Context(), func(context.Context) error {
			u.fill()
			txn := u.begin()
			txn.Actions = []action.Action{u.writeFile("new")}
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			_, err := u.committer.Commit(ctx, txn)
			return err
		})
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the commit during the pause returned %v", err)
		}
	})
}

func TestUnreadCommitsHideNoInterval(t *testing.T) {
	const interval = 10 * time.Second
	version0 := []string{basicProtocol, table(IntervalProperty + "=10s")}
	eachBypass(t, CommitOptions{}, version0, func(t *testing.T, u *unreadLog) {
		time.Sleep(interval)
		paced := time.Now()
		u.others(fmt.Sprintf(`{"commitInfo":{%q:%d}}`, pacedKey, paced.UnixMilli()))
		u.fill()
		if _, err := u.commit(u.writeFile("new")); err != nil || time.Since(paced) < interval {
			t.Errorf("committed after %v, error: %v", time.Since(paced), err)
		}
	})
}

// The rest is part of the state of a version, which the transaction brings along.
func TestUnreadCommitsHideNoState(t *testing.T) {
	properties := []string{"delta.enableRowTracking=true", "delta.enableInCommitTimestamps=true"}
	future := time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli() // for the clock of a bubble
	stamp := func(millis int64) string { return fmt.Sprintf(`{"commitInfo":{"inCommitTimestamp":%d}}`, millis) }
	const features = "appendOnly rowTracking domainMetadata inCommitTimestamp"
	version0 := []string{stamp(1), listing("", features), table(properties...)}
	eachBypass(t, CommitOptions{}, version0, func(t *testing.T, u *unreadLog) {
		u.others(stamp(future-1), table(append(properties, "delta.appendOnly=true")...), batch("app", 7), mark(99))
		u.fill()
		u.others(stamp(future))
		again := parse(t, batch("app", 7), add("again", stats(1)))
		if _, err := u.commit(again...); !errors.Is(err, ErrAlreadyCommitted) {
			t.Errorf("a repeated batch: %v", err)
		}
		if _, err := u.commit(parse(t, remove("first"))...); !errors.Is(err, ErrTransaction) {
			t.Errorf("a remove from an append-only table: %v", err)
		}
		got, err := u.commit(parse(t, add("new", stats(1)))...)
		if err != nil {
			t.Fatal(err)
		}
		file, err := got.Written.Add(0)
		if err != nil || *file.BaseRowID != 100 || got.Written.Timestamp() <= future {
			t.Errorf("committed %+v at %d, error: %v", file, got.Written.Timestamp(), err)
		}
		u.others(stamp(future+1000), listing("", features+" unknownFeature"))
		u.others(stamp(future + 2000))
		if _, err := u.commit(parse(t, add("late", stats(1)))...); err == nil {
			t.Error("committed to a table with an unknown writer feature")
		}
	})
}

// A search reads neither the commits that the index has read, nor all those from before the files.
func TestSearchForVacuumsReadsOnlyWhatIsUnread(t *testing.T) {
	const earlier, later = 300, 40
	for _, sameLog := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			u := &unreadLog{t: t, store: stamping{newTable(t)}, filler: earlier}
			distant := storetest.Distant(u.store)
			c := newCommitter(t, distant, CommitOptions{Spark: TrustSpark})
			u.begin = u.beginByIndex(deltalog.Open(u.store, deltalog.Options{}))
			least, most := later, later+2*maxFollowed+3
			if sameLog {
				u.begin = u.beginByIndex(c.log)
				least, most = 0, 2 // the confirmation of the table, and the commit
			}
			u.fill()
			file := u.writeFile("new")
			u.filler = later
			u.fill()
			txn := u.begin()
			txn.Actions = []action.Action{file}
			_, sent := distant.Trips(func() {
				if _, err := c.Commit(t.Context(), txn); err != nil {
					t.Fatal(err)
				}
			})
			if len(sent) < least || len(sent) > most {
				t.Errorf("same log: %t: %d requests", sameLog, len(sent))
			}
		})
	}
}

// Callers that need the same unread commits at the same time read them once.
func TestConcurrentSearchesForVacuumsShareTheirReads(t *testing.T) {
	const callers, later = 20, 100
	synctest.Test(t, func(t *testing.T) {
		u := &unreadLog{t: t, store: stamping{newTable(t)}, filler: later}
		distant := storetest.Distant(u.store)
		g := newGroup(t, distant, GroupOptions{Spark: TrustSpark})
		defer g.Close()
		var files []*action.Add
		for i := range callers {
			files = append(files, u.writeFile(fmt.Sprint("new", i)))
		}
		u.fill()
		_, sent := distant.Trips(func() {
			var committing sync.WaitGroup
			for _, file := range files {
				txn := readTxn(t, u.store)
				txn.Actions = []action.Action{file}
				committing.Go(func() {
					if _, err := g.Commit(t.Context(), txn); err != nil {
						t.Error(err)
					}
				})
			}
			committing.Wait()
		})
		if len(sent) < later || len(sent) > later+callers {
			t.Errorf("%d requests for %d unread commits", len(sent), later)
		}
	})
}

// S3 and Azure give times in whole seconds, so a VACUUM can seem older than a file that it has chosen.
func TestWholeSecondsHideNoVacuum(t *testing.T) {
	eachBypass(t, CommitOptions{}, []string{basicProtocol, table()}, func(t *testing.T, u *unreadLog) {
		second := time.Now().Add(time.Second).Truncate(time.Second)
		time.Sleep(time.Until(second) + 100*time.Millisecond)
		chosen := u.writeFile("chosen")
		u.others(fmt.Sprintf(`{"commitInfo":{"operation":"VACUUM START","timestamp":%d}}`, time.Now().UnixMilli()+1))
		u.fill()
		for version := readTxn(t, u.store).ReadVersion; version > 1; version-- {
			u.store.SetModTime(deltalog.CommitName(version), second)
		}
		if _, err := u.commit(chosen); !errors.Is(err, ErrFilesGone) {
			t.Errorf("a file from before the VACUUM: %v", err)
		}
		if _, err := u.commit(u.writeFile("later")); err != nil {
			t.Errorf("a file from after its start: %v", err)
		}
	})
}
