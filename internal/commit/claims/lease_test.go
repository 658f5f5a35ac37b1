package claims

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/memstore"
)

func TestLeaseLastsAsLongAsItsHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		take := func(want bool, when string) (release func()) {
			t.Helper()
			release, err := NewLine(store, nil).LeaseCompaction(t.Context(), store)
			if err != nil || (release != nil) != want {
				t.Fatalf("%s: got the lease: %t, %v", when, release != nil, err)
			}
			return release
		}
		release := take(true, "at first")
		time.Sleep(time.Hour)
		take(false, "during a long compaction")
		release()
		take(true, "after it")()

		if err := store.Put(t.Context(), leaseName, []byte("of a process that dies")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(leaseTime - time.Second)
		take(false, "soon after a death")
		time.Sleep(time.Second)
		take(true, "when the lease has run out")()
	})
}
