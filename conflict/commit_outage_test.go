package conflict

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/notice"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// The outage lasts longer than files are safe, and leaves a write in doubt. When it ends, the group must neither commit
// a file that a vacuum has deleted meanwhile, nor hold up the queue for the rest of its budget.
func TestDoubtThatOutlastsTheFilesEndsWithTheOutage(t *testing.T) {
	outages := map[string]func(storetest.Call) bool{
		"commits": func(c storetest.Call) bool {
			return c.Op == storetest.PutIfAbsent && strings.HasSuffix(c.Name, ".json")
		},
		"everything": func(storetest.Call) bool { return true },
	}
	for name, fails := range outages {
		for _, shared := range []bool{false, true} {
			for _, vacuumed := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/shared=%t/vacuumed=%t", name, shared, vacuumed), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { playLongOutage(t, fails, shared, vacuumed) })
				})
			}
		}
	}
}

func playLongOutage(t *testing.T, fails func(storetest.Call) bool, shared, vacuumed bool) {
	o := newOffice(t, listing("", "domainMetadata"), table(sharesVersions))
	if !shared {
		o = newOffice(t, basicProtocol, table())
	}
	end := time.Now().Add(notice.Valid + 5*time.Minute)
	if vacuumed { // a notice may be posted just before the vacuum, and other engines ignore it
		end = end.Add(notice.Valid)
	}
	var begun atomic.Bool
	store := storetest.Faulty(o.store, func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.PutIfAbsent && strings.HasSuffix(c.Name, ".json") {
			begun.Store(true)
		}
		if begun.Load() && fails(c) && time.Now().Before(end) {
			return storetest.Fail(errNetwork)
		}
		return nil
	})
	options := sharingChanges()
	options.Budget = 10 * time.Hour
	options.Retries = math.MaxInt32
	options.MaxWait = 30 * time.Second
	q := gathering(t, store, options)
	if err := q.g.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	if shared { // another process collects, so the group makes an offer
		info := fmt.Sprintf(`{"commitInfo":{"timestamp":%d,%q:true}}`, time.Now().UnixMilli(), collectingKey)
		o.put(deltalog.CommitName(1), info)
	}
	if err := q.g.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	submit := func(file string, id int) {
		o.put(file, "rows")
		txn := replacing(t, o.store, file, id)
		txn.began = time.Now()
		txn.WrittenSince = time.Now()
		q.submit(t.Context(), file, txn)
	}
	submit("a", 1)
	submit("b", 2)
	time.Sleep(notice.Valid + time.Minute)
	if vacuumed {
		if err := o.store.Delete(t.Context(), "a"); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(time.Until(end))
	submit("c", 3)

	a, b, c := q.err("a"), q.err("b"), q.err("c")
	if waited := time.Since(end); c != nil || waited > 5*time.Minute {
		t.Errorf("a commit after the outage took %v: %v", waited, c)
	}
	switch {
	case !vacuumed:
		if a != nil || b != nil {
			t.Errorf("the files exist, but the commits failed: %v, %v", a, b)
		}
	case shared: // the log refuses the offer, which ends the doubt
		if !errors.Is(a, ErrFilesGone) || b != nil {
			t.Errorf("want only the member without its file to fail: %v, %v", a, b)
		}
	case !errors.Is(a, ErrOutcomeUnknown), !errors.Is(b, ErrOutcomeUnknown), errors.Is(a, ErrFilesGone):
		t.Errorf("want an unknown outcome for both members: %v, %v", a, b)
	}
}
