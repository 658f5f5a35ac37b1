package conflict

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/notice"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

const halfTheRetention = 7 * 24 * time.Hour / 2

func TestOldFilesOfEveryKindAreConfirmed(t *testing.T) {
	const changeData = `{"cdc":{"path":"changes","partitionValues":{},"size":1,"dataChange":false}}`
	marks := []*deletionvector.Vector{deletionvector.Of(1)}
	packed, vectors, err := deletionvector.Pack(marks, deletionvector.PackOptions{})
	if err != nil {
		t.Fatal(err)
	}
	marked := parse(t, remove("old"), add("old", stats(5)))
	first[*action.Add](marked).ModificationTime = time.Now().UnixMilli() // it says nothing about the vector
	first[*action.Add](marked).DeletionVector = &vectors[0]

	for file, actions := range map[string][]action.Action{
		"rows":         parse(t, add("rows", stats(5))),
		"changes":      parse(t, remove("old"), changeData),
		packed[0].Path: marked,
	} {
		for _, dated := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				o := newOffice(t, listing("deletionVectors", "deletionVectors changeDataFeed"), add("old", stats(5)),
					table(propDeletionVectors+"=true", fmt.Sprint("delta.enableChangeDataFeed=", file == "changes")))
				c := newCommitter(t, o.store, CommitOptions{})
				defer c.Close()
				txn := begin(t, c)
				txn.Actions = actions
				if dated {
					txn.WrittenSince = time.Now()
					time.Sleep(notice.Valid)
				} else { // the files are as old as the transaction
					time.Sleep(halfTheRetention)
				}
				if _, err := c.Commit(t.Context(), txn); !errors.Is(err, ErrFilesGone) {
					t.Fatalf("without %s, dated=%t: %v", file, dated, err)
				}
				o.put(file, string(packed[0].Data))
				if _, err := c.Commit(t.Context(), txn); err != nil {
					t.Errorf("with %s, dated=%t: %v", file, dated, err)
				}
			})
		}
	}
}

// The file exists at first. Attempts to commit fail, its notice expires, and a vacuum deletes it.
func TestFilesAreConfirmedAgainAfterTheirNoticeExpires(t *testing.T) {
	loseFileDuringOutage(t, logstore.ErrNotWritten, ErrFilesGone)
}

func TestMissingFileDoesNotEndADoubt(t *testing.T) {
	loseFileDuringOutage(t, errNetwork, ErrOutcomeUnknown)
}

func loseFileDuringOutage(t *testing.T, failure, want error) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t, basicProtocol, table())
		var attempted atomic.Bool
		store := storetest.Faulty(o.store, func(c storetest.Call) storetest.Fault {
			if c.Op != storetest.PutIfAbsent || c.Name != deltalog.CommitName(1) {
				return nil
			}
			attempted.Store(true)
			return storetest.Fail(failure)
		})
		c := newCommitter(t, store, CommitOptions{Budget: 4 * notice.Valid, MaxWait: time.Minute})
		defer c.Close()
		txn := begin(t, c)
		txn.Actions = parse(t, add("rows"))
		o.put("rows", "")
		time.Sleep(halfTheRetention)
		vacuum := time.AfterFunc(notice.Valid, func() {
			if err := o.store.Delete(t.Context(), "rows"); err != nil {
				t.Error(err)
			}
		})
		defer vacuum.Stop()
		if _, err := c.Commit(t.Context(), txn); !errors.Is(err, want) || !attempted.Load() {
			t.Errorf("got %v, want %v after an attempt", err, want)
		}
	})
}

func TestVacuumsSpareFilesWhileTheirCommitMayStillArrive(t *testing.T) {
	for _, tt := range []struct {
		fault storetest.Fault
		want  error
	}{
		{nil, nil},
		{storetest.Fail(logstore.ErrDenied), logstore.ErrDenied},
		{storetest.Fail(errNetwork), ErrOutcomeUnknown},
	} {
		synctest.Test(t, func(t *testing.T) {
			o := newOffice(t, basicProtocol, table())
			txn := o.txn("ours", add("rows"))
			txn.WrittenSince = time.Now()
			o.put("rows", "")
			time.Sleep(notice.Valid)
			store := storetest.Faulty(o.store, func(c storetest.Call) storetest.Fault {
				if c.Op == storetest.PutIfAbsent && c.Name == deltalog.CommitName(1) {
					return tt.fault
				}
				return nil
			})
			c := newCommitter(t, store, CommitOptions{Budget: time.Second})
			defer c.Close()
			if _, err := c.Commit(t.Context(), txn); !errors.Is(err, tt.want) {
				t.Fatalf("got %v, want %v", err, tt.want)
			}
			vacuum, err := notice.Post(t.Context(), o.store, notice.Delete, []string{"rows"})
			if err != nil {
				t.Fatal(err)
			}
			if spared := vacuum.Contested["rows"]; spared != (tt.want == ErrOutcomeUnknown) {
				t.Errorf("after %v, a notice protects the file: %t", tt.want, spared)
			}
		})
	}
}
