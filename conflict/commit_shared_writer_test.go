package conflict

import (
	"errors"
	"fmt"
	"path"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
)

// The log has a transaction in one version. The windows of its offers begin or end near that version, or near the end
// of the log. A window begins beyond the end if the table was restored from a backup.
func TestOnlyTheWindowOfItsOwnTableDecidesAnOffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const holder = offerfile.Window + 2
		const newest = holder + offerfile.Window + 1
		o := newOffice(t)
		c := newCommitter(t, o.store, CommitOptions{})
		defer c.Close()
		begin(t, c)
		for version := int64(1); version <= newest; version++ {
			o.put(deltalog.CommitName(version), fmt.Sprintf(`{"commitInfo":{"txnId":"%d"}}`, version))
		}
		if err := c.readToEnd(t.Context()); err != nil {
			t.Fatal(err)
		}
		id := fmt.Sprint(holder)
		for _, from := range []int64{1, 2, 3, holder, holder + 1, holder + 2, holder + 3, newest + 1, newest + 2} {
			offer := offerfile.NewName(from)
			d, err := c.newOfferSearch(offer, "t", id).advance(t.Context())
			accepted := from <= holder && holder <= offer.Last()
			decided := accepted || offer.Last() <= newest
			if err != nil || (d != nil) != decided || decided && (d.commits[id] != nil) != accepted {
				t.Fatalf("from version %d: %+v, %v", from, d, err)
			}
			d, err = c.newOfferSearch(offer, "an earlier table", id).advance(t.Context())
			if !errors.Is(err, errReplaced) {
				t.Fatalf("from version %d of an earlier table: %+v, %v", from, d, err)
			}
		}
	})
}

// The remaining commits can show that an offer was accepted, but not that it was lost.
func TestOfferWhoseWindowIsPartlyCleanedUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const oldest = 3
		o := newOffice(t)
		for version := int64(1); version <= oldest; version++ {
			o.put(deltalog.CommitName(version), fmt.Sprintf(`{"commitInfo":{"txnId":"%d"}}`, version))
		}
		s, err := deltalog.Open(o.store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		state, err := s.State(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := checkpoint.Write(t.Context(), o.store, state, checkpoint.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
		for version := range int64(oldest) {
			if err := o.store.Delete(t.Context(), deltalog.CommitName(version)); err != nil {
				t.Fatal(err)
			}
		}
		o.put(deltalog.CommitName(oldest+1), `{"commitInfo":{"txnId":"4"}}`)
		c := newCommitter(t, o.store, CommitOptions{})
		defer c.Close()
		offer := offerfile.NewName(1)
		for id, want := range map[string]Fate{"2": VersionGone, "4": Landed} {
			unknown := &OutcomeUnknownError{Version: offer.From, TxnID: id, Offer: offer.String()}
			if got, err := c.Resolve(t.Context(), unknown); got != want || err != nil {
				t.Errorf("the transaction of version %s: got %v, %v, want %v", id, got, err, want)
			}
		}
	})
}

// The member with the oldest read version can't be encoded, so it drops out while the offer is made.
func TestAnOfferIsNamedAfterTheMembersThatItHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, q := offering(t, sharingChanges())
		old := replacing(t, o.store, "old", 1)
		old.ReadVersion = 0
		old.ReadDomains = []string{"\xff"}
		q.submit(t.Context(), "new", replacing(t, o.store, "new", 2))
		q.submit(t.Context(), "old", old)
		name, _ := o.awaitOffer()
		if offer, ok := offerfile.ParseName(path.Base(name)); ok && offer.From != 2 {
			t.Errorf("the offer is from version %d", offer.From)
		}
		for _, name := range []string{"new", "old"} {
			q.version(name)
		}
	})
}
