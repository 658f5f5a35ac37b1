package conflict

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// refusedCommitter returns a committer whose store is slow, and refuses all names with a prefix.
func (o office) refusedCommitter(prefix string) *Committer {
	store := storetest.Faulty(o.store, func(c storetest.Call) storetest.Fault {
		return func(_ context.Context, do func() error) error {
			time.Sleep(50 * time.Millisecond)
			if strings.HasPrefix(c.Name, prefix) {
				return logstore.ErrDenied
			}
			return do()
		}
	})
	c := newCommitter(o, store, CommitOptions{Mode: Stats})
	c.line.ReportTo(nil)
	return c
}

func TestLockedOffersAmongOthersSuspendNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		k := &collector{c: o.refusedCommitter("locked")}
		for _, name := range []string{"locked-1", "free", "locked-2"} {
			o.put(name, "an offer")
			k.deleteFile(t.Context(), name)
		}
		if k.c.isSuspended() {
			t.Error("sharing is suspended")
		}
	})
}

func TestSharingResumesWithinAnHourOfALongRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newOffice(t).refusedCommitter(offerfile.Dir)
		for range 100 {
			c.suspendIfRefused(logstore.ErrDenied)
			time.Sleep(time.Hour)
			if c.isSuspended() {
				t.Fatal("sharing is still suspended")
			}
		}
	})
}
