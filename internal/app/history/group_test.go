package history_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/history"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// TestGroupedAppendsAreHealthy: sources that append one batch after another through two group committers never
// conflict.
func TestGroupedAppendsAreHealthy(t *testing.T) {
	store := &storetest.Mem{}
	if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(0), []byte(people)); err != nil {
		t.Fatal(err)
	}
	log := deltalog.Open(store, deltalog.Options{})
	s, err := log.Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var group sync.WaitGroup
	for p := range 2 {
		g, err := conflict.NewGroupCommitter(t.Context(), log, conflict.GroupOptions{MaxDelay: time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		defer g.Close()
		for source := range 4 {
			group.Go(func() {
				read := int64(0)
				for batch := range int64(10) {
					txn := &conflict.Transaction{Actions: []action.Action{
						&action.Add{
							Path:            fmt.Sprintf("%d-%d-%d", p, source, batch),
							PartitionValues: map[string]*string{}, DataChange: true,
						},
						&action.Txn{AppID: fmt.Sprint("source-", p, source), Version: batch + 1},
					}}
					if err := txn.ReadFrom(s); err != nil {
						t.Error(err)
						return
					}
					txn.ReadVersion = read
					got, err := g.Commit(context.Background(), txn)
					if err != nil {
						t.Error(err)
						return
					}
					read = got.Version
				}
			})
		}
	}
	group.Wait()
	report, err := history.Replay(t.Context(), log, history.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if total := report.Total(); total.Races == 0 || total.Conflicting > 0 {
		t.Errorf("%d of %d races are called conflicts: %v",
			total.Conflicting, total.Races, report.Races[0].Verdicts[0].Conflict)
	}
}

// A shared version is no race, and each of its members is found.
func TestSharedVersionsShowTheirMembers(t *testing.T) {
	store := &storetest.Mem{}
	for version, text := range []string{people,
		`{"commitInfo":{"operation":"MERGE","txnId":"v","deltaskip.members":["a","b"],` +
			`"deltaskip.offers":{"collector":"c","accepted":[{"txnId":"a"},{"txnId":"b"}],"refused":[{"offer":"o",` +
			`"reason":"r"}]}}}`} {
		if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(int64(version)), []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	log := deltalog.Open(store, deltalog.Options{})
	report, err := history.Replay(t.Context(), log, history.Options{})
	if err != nil || report.Untold > 0 || len(report.Shared) != 1 {
		t.Fatalf("%+v, %v", report, err)
	}
	if s := report.Shared[0]; s.Version != 1 || len(s.TxnIDs) != 2 || s.Offers.Collector != "c" ||
		len(s.Offers.Refused) != 1 {
		t.Errorf("%+v", s)
	}
	for _, id := range report.Shared[0].TxnIDs {
		if found, err := history.Find(t.Context(), log, id, history.Options{}); err != nil || found.Commit == nil {
			t.Errorf("%s: %+v, %v", id, found, err)
		}
	}
}
