package conflict

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/engine/notice"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestOldFilesOfEveryKindAreConfirmed(t *testing.T) {
	const changeData = `{"cdc":{"path":"changes","partitionValues":{},"size":1,"dataChange":false}}`
	marks := []*deletionvector.Vector{deletionvector.Of(1)}
	packed, vectors, err := deletionvector.Pack(marks, deletionvector.PackOptions{})
	if err != nil {
		t.Fatal(err)
	}
	marked := parse(t, remove("old"), add("old", stats(5)))
	first[*action.Add](marked).DeletionVector = &vectors[0]

	for file, actions := range map[string][]action.Action{
		"rows":         parse(t, add("rows", stats(5))),
		"changes":      parse(t, remove("old"), changeData),
		packed[0].Path: marked,
	} {
		synctest.Test(t, func(t *testing.T) {
			o := newOffice(t, listing("deletionVectors", "deletionVectors changeDataFeed"), add("old", stats(5)),
				table(propDeletionVectors+"=true", fmt.Sprint("delta.enableChangeDataFeed=", file == "changes")))
			c := newCommitter(t, o.store, CommitOptions{ConfirmFiles: true})
			defer c.Close()
			txn := o.txn("ours")
			txn.Actions = actions
			txn.WrittenSince = time.Now()
			time.Sleep(notice.Valid)
			if _, err := c.Commit(t.Context(), txn); !errors.Is(err, ErrFilesGone) {
				t.Fatalf("without %s: %v", file, err)
			}
			o.put(file, string(packed[0].Data))
			if _, err := c.Commit(t.Context(), txn); err != nil {
				t.Errorf("with %s: %v", file, err)
			}
		})
	}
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
			c := newCommitter(t, store, CommitOptions{ConfirmFiles: true, Budget: time.Second})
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
