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

// Invariant 12. Only the first member has to be checked against the commit that can't be read.
func TestAnUnreadableWinnerFailsOnlyTheMembersThatNeedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newTable(t)
		q := gathering(t, storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
			if c.Name == deltalog.CommitName(1) && c.Op != storetest.PutIfAbsent {
				return storetest.Fail(logstore.ErrTooLarge)
			}
			return nil
		}), sharingChanges())
		q.submit(t.Context(), "early", replacing(t, store, "early", 1))
		for version := int64(1); version <= 2; version++ {
			winner := add(fmt.Sprint("w", version), statsOfID(9))
			if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(version), []byte(winner)); err != nil {
				t.Fatal(err)
			}
		}
		q.submit(t.Context(), "late", replacing(t, store, "late", 2))
		if err := q.err("early"); err == nil || errors.Is(err, ErrOutcomeUnknown) {
			t.Errorf("early: %v", err)
		}
		if version := q.version("late"); version != 3 {
			t.Errorf("late: version %d", version)
		}
	})
}

// The committer's first write is slow, and loses to a collector that has gone since. That write must not set the time
// after which the writer collects its offer itself.
func TestASlowFirstWriteDoesNotStrandAnOffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		slow := storetest.OnCall(storetest.PutIfAbsent, 1, func(_ context.Context, do func() error) error {
			time.Sleep(4900 * time.Millisecond)
			return do()
		})
		q := gathering(t, storetest.Distant(storetest.Faulty(o.store, slow)), sharingChanges())
		q.submit(t.Context(), "a", replacing(t, o.store, "a", 1))
		o.put(deltalog.CommitName(1),
			fmt.Sprintf(`{"commitInfo":{"timestamp":%d,%q:true}}`, time.Now().UnixMilli(), collectingKey))
		if got := <-q.answers["a"]; got.err != nil || !got.Shared {
			t.Errorf("%+v", got)
		}
	})
}
