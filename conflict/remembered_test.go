package conflict

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// These tests have the log change behind a committer's back. Whatever the committer remembers, it must not write a
// version that doesn't follow on the log, and must not go on from a state that the table no longer has.

// everyOpener runs a test in a bubble for each kind of committer.
func everyOpener(t *testing.T, test func(t *testing.T, open func(logstore.Store, CommitOptions) opened)) {
	for name, open := range openers {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, func(s logstore.Store, o CommitOptions) opened { return open(t, s, o) })
			})
		})
	}
}

func mustCommit(t *testing.T, c opened, txn *Transaction, lines ...string) Committed {
	t.Helper()
	txn.Actions = parse(t, lines...)
	got, err := c.Commit(t.Context(), txn)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// A program that fills in a transaction by itself may give a version that the table never had.
func TestAReadVersionThatNeverExistedMakesNoGap(t *testing.T) {
	everyOpener(t, func(t *testing.T, open func(logstore.Store, CommitOptions) opened) {
		s := newTimedStore(t)
		c := open(s, CommitOptions{Budget: time.Second})
		read := readTxn(t, s.Mem)
		mustCommit(t, c, read, add("a"))
		txn := &Transaction{
			ReadVersion: 7, Protocol: read.Protocol, Metadata: read.Metadata, Actions: parse(t, add("b")),
		}
		if got, err := c.Commit(t.Context(), txn); err == nil || errors.Is(err, ErrOutcomeUnknown) {
			t.Errorf("%+v, %v", got, err)
		}
		checkLog(t, s.Mem, map[string]int64{"a": 1})
	})
}

// replace deletes all versions of a table and creates another one in its place.
func (s *timedStore) replace(t *testing.T) {
	t.Helper()
	snapshot := s.snapshot(t)
	defer snapshot.Close()
	for v := range snapshot.Version + 1 {
		if err := s.Delete(t.Context(), deltalog.CommitName(v)); err != nil {
			t.Fatal(err)
		}
	}
	created := basicProtocol + "\n" +
		`{"metaData":{"id":"another","format":{"provider":"parquet"},"schemaString":"{\"type\":\"struct\",` +
		`\"fields\":[]}","partitionColumns":[],"configuration":{}}}` + "\n"
	if err := s.Mem.PutIfAbsent(t.Context(), deltalog.CommitName(0), []byte(created)); err != nil {
		t.Fatal(err)
	}
	s.SetModTime(deltalog.CommitName(0), time.Now())
}

// The committer has seen the new table for one caller, when another caller commits what it read of the old one.
func TestATransactionOnAReplacedTableMakesNoGap(t *testing.T) {
	everyOpener(t, func(t *testing.T, open func(logstore.Store, CommitOptions) opened) {
		s := newTimedStore(t)
		c := open(s, CommitOptions{Budget: time.Second})
		for i := range 4 {
			mustCommit(t, c, begin(t, c), add(fmt.Sprint("f", i)))
		}
		old := begin(t, c)
		time.Sleep(time.Second)
		s.replace(t)
		time.Sleep(time.Second)
		mustCommit(t, c, readTxn(t, s.Mem), add("new"))
		old.Actions = parse(t, add("late"))
		if got, err := c.Commit(t.Context(), old); err == nil || errors.Is(err, ErrOutcomeUnknown) {
			t.Errorf("%+v, %v", got, err)
		}
		checkLog(t, s.Mem, map[string]int64{"new": 1})
		if txn := begin(t, c); txn.ReadVersion != 1 || txn.Metadata.ID != "another" {
			t.Errorf("begins at version %d of table %s", txn.ReadVersion, txn.Metadata.ID)
		}
	})
}

// The new table has just as many versions as the old one had, and the program fills in its transaction by itself.
func TestAReplacedTableOfTheSameLengthIsNotMixedUp(t *testing.T) {
	everyOpener(t, func(t *testing.T, open func(logstore.Store, CommitOptions) opened) {
		s, f := newTimedStore(t), &follower{}
		c := open(s, CommitOptions{Moved: f.moved})
		mustCommit(t, c, begin(t, c), add("a"))
		s.replace(t)
		s.others(t, 1)
		f.versions = nil
		read := readTxn(t, s.Mem)
		txn := &Transaction{ReadVersion: 1, Protocol: read.Protocol, Metadata: read.Metadata}
		mustCommit(t, c, txn, add("b"))
		f.expect(t, "another table", -1, 2)
		if txn := begin(t, c); txn.ReadVersion != 2 || txn.Metadata.ID != "another" {
			t.Errorf("begins at version %d of table %s", txn.ReadVersion, txn.Metadata.ID)
		}
	})
}

// A table is restored from a backup, and others write to it until it has as many versions as before. A program that
// reads it again gets the new versions, not those that the committer remembers.
func TestARestoredTableOfTheSameLengthIsNoticed(t *testing.T) {
	everyOpener(t, func(t *testing.T, open func(logstore.Store, CommitOptions) opened) {
		s, f := &timedStore{Mem: tableOf(t, rowTracking, table())}, &follower{}
		c := open(s, CommitOptions{Moved: f.moved})
		for i := range 4 {
			mustCommit(t, c, begin(t, c), batch("s", i), add(fmt.Sprint("f", i), stats(10)))
		}
		for v := int64(3); v <= 4; v++ {
			if err := s.Delete(t.Context(), deltalog.CommitName(v)); err != nil {
				t.Fatal(err)
			}
		}
		other := newCommitter(t, s.Mem, CommitOptions{})
		for i := range 2 {
			mustCommit(t, other, readTxn(t, s.Mem), add(fmt.Sprint("g", i), stats(1000)))
		}
		time.Sleep(time.Second)
		f.versions = nil
		mustCommit(t, c, readTxn(t, s.Mem), add("next", stats(10)))
		f.expect(t, "the restored table", -1, 5)
		mustCommit(t, c, begin(t, c), batch("s", 3), add("last", stats(10))) // the backup lacks this batch
		checkRowIDs(t, s, 6)
	})
}

// One of two sources in a transaction may be further than the other. Then the transaction isn't in the table, and must
// not be skipped.
func TestATransactionIsThereOnlyIfAllOfItsBatchesAre(t *testing.T) {
	for _, reads := range []bool{true, false} {
		for own, already := range map[int]bool{3: false, 2: true} {
			t.Run(fmt.Sprint(reads, own), func(t *testing.T) {
				everyOpener(t, func(t *testing.T, open func(logstore.Store, CommitOptions) opened) {
					s := newTimedStore(t)
					txn := readTxn(t, s.Mem)
					mustCommit(t, newCommitter(t, s, CommitOptions{}), readTxn(t, s.Mem), batch("a", 5),
						batch("b", 2), add("first"))
					if reads {
						txn = readTxn(t, s.Mem)
					}
					txn.Actions = parse(t, batch("a", 5), batch("b", own), add("again"))
					_, err := open(s, CommitOptions{}).Commit(t.Context(), txn)
					if !errors.Is(err, ErrConflict) || errors.Is(err, ErrAlreadyCommitted) != already {
						t.Errorf("%v; want already committed: %t", err, already)
					}
				})
			})
		}
	}
}

// A program that tries a transaction again reads the table again, and sets ReadVersion back to what the transaction had
// read. Its files have the old schema.
func TestAnOlderReadVersionBringsItsOwnMetadata(t *testing.T) {
	everyOpener(t, func(t *testing.T, open func(logstore.Store, CommitOptions) opened) {
		s := newTimedStore(t)
		c := open(s, CommitOptions{})
		mustCommit(t, newCommitter(t, s, CommitOptions{}), readTxn(t, s.Mem),
			table("delta.constraints.positive=id > 0"), listing("", "checkConstraints"))
		txn := readTxn(t, s.Mem, add("a"))
		txn.ReadVersion = 0
		if got, err := c.Commit(t.Context(), txn); !errors.Is(err, ErrConflict) {
			t.Errorf("%+v, %v; want a conflict", got, err)
		}
	})
}

// While one goroutine opens the log, another one commits newer versions, on a state that the committer doesn't know.
func TestBeginWhileOthersMoveOn(t *testing.T) {
	everyOpener(t, func(t *testing.T, open func(logstore.Store, CommitOptions) opened) {
		s := newTimedStore(t)
		var c opened
		c = open( // its first listing is that of the claims
			storetest.Faulty(s, storetest.OnCall(storetest.List, 2, func(_ context.Context, do func() error) error {
				err := do()
				s.others(t, 2)
				read := readTxn(t, s.Mem)
				mustCommit(t, c, &Transaction{
					ReadVersion: 2, Protocol: read.Protocol, Metadata: read.Metadata,
				}, add("a"))
				return err
			})), CommitOptions{})
		if txn := begin(t, c); txn.ReadVersion != 3 {
			t.Errorf("begins at version %d", txn.ReadVersion)
		}
	})
}

// The version that a transaction had read is gone when it is tried again. It is not written then, and
// no error says that it failed if the log still has it.
func TestATransactionIsFoundWhenItsReadVersionIsGone(t *testing.T) {
	for _, landed := range []bool{true, false} {
		t.Run(fmt.Sprint(landed), func(t *testing.T) {
			everyOpener(t, func(t *testing.T, open func(logstore.Store, CommitOptions) opened) {
				s := newTimedStore(t)
				txn := readTxn(t, s.Mem, add("a"), `{"commitInfo":{"txnId":"ours"}}`)
				time.Sleep(time.Hour)
				if landed {
					if _, err := newCommitter(t, s, CommitOptions{}).Commit(t.Context(), txn); err != nil {
						t.Fatal(err)
					}
				}
				s.others(t, 2)
				s.cleanUp(t, time.Minute)
				again := readTxn(t, s.Mem)
				again.ReadVersion, again.Actions, again.CommitInfo = 0, txn.Actions, txn.CommitInfo
				got, err := open(s, CommitOptions{}).Commit(t.Context(), again)
				if want := map[bool]error{true: ErrOutcomeUnknown, false: ErrCleanedUp}[landed]; !errors.Is(err, want) {
					t.Errorf("%+v, %v; want %v", got, err, want)
				}
				if s.has(t, "a") != landed {
					t.Error("the table has the wrong files")
				}
			})
		})
	}
}

// A table is restored from a backup that is shorter. A transaction that began before that must not leave a gap.
func TestATransactionOnARestoredTableMakesNoGap(t *testing.T) {
	everyOpener(t, func(t *testing.T, open func(logstore.Store, CommitOptions) opened) {
		s := newTimedStore(t)
		c := open(s, CommitOptions{Budget: time.Second})
		for i := range 4 {
			mustCommit(t, c, begin(t, c), add(fmt.Sprint("f", i)))
		}
		old := begin(t, c)
		time.Sleep(time.Second)
		for v := int64(2); v <= 4; v++ {
			if err := s.Delete(t.Context(), deltalog.CommitName(v)); err != nil {
				t.Fatal(err)
			}
		}
		mustCommit(t, c, readTxn(t, s.Mem), add("new"))
		time.Sleep(time.Second)
		old.Actions = parse(t, add("late"))
		if got, err := c.Commit(t.Context(), old); err == nil || errors.Is(err, ErrOutcomeUnknown) {
			t.Errorf("%+v, %v", got, err)
		}
		checkLog(t, s.Mem, map[string]int64{"new": 2})
	})
}
