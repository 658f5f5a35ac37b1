package conflict

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
)

// offering returns a table in which a collector seems to be at work, and a queue whose groups are offered to it.
func offering(t *testing.T, options GroupOptions) (office, *queue) {
	o := newOffice(t, listing("", "domainMetadata"), table(sharesVersions))
	q := gathering(t, o.store, options)
	if err := q.g.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	o.put(deltalog.CommitName(1),
		fmt.Sprintf(`{"commitInfo":{"timestamp":%d,%q:true}}`, time.Now().UnixMilli(), collectingKey))
	if err := q.g.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	return o, q
}

// awaitOffer waits until the group of a queue is offered, and returns the only offer.
func (o office) awaitOffer() (name string, data []byte) {
	time.Sleep(time.Second + time.Millisecond)
	for e := range o.store.List(o.Context(), offerfile.Dir, "") {
		if data != nil {
			o.Fatal("there are several offers")
		}
		name = e.Name
		data, _, _ = o.store.Get(o.Context(), name, offerfile.MaxBytes)
	}
	return name, data
}

// Invariant 12.
func TestARefusedMemberOfAnOfferFailsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, q := offering(t, sharingChanges())
		rival := replacing(t, o.store, "rival", 2)
		for id, name := range []string{"a", "b", "loses", "c"} {
			q.submit(t.Context(), name, replacing(t, o.store, name, id))
		}
		ctx, leave := context.WithCancel(t.Context())
		q.submit(ctx, "leaves and wins", replacing(t, o.store, "d", 4))
		q.submit(ctx, "leaves and loses", replacing(t, o.store, "e", 0))
		name, _ := o.awaitOffer()
		leave()
		o.offer(rival)
		o.store.SetModTime(name, time.Now().Add(time.Millisecond)) // so that the rival comes first
		o.wantVersions("[rival a b c d]-1")

		for _, name := range []string{"a", "b", "c"} {
			if got := <-q.answers[name]; got.err != nil || got.Version != 2 || got.TxnID != name || !got.Shared {
				t.Errorf("%s: %+v", name, got)
			}
		}
		if err := q.err("loses"); !errors.Is(err, ErrConflict) {
			t.Errorf("loses: %v", err)
		}
		for name, want := range map[string]Fate{"leaves and wins": Landed, "leaves and loses": Lost} {
			unknown, ok := errors.AsType[*OutcomeUnknownError](q.err(name))
			if !ok {
				t.Fatalf("%s: the outcome is known", name)
			}
			if fate, err := q.g.Resolve(t.Context(), unknown); fate != want || err != nil {
				t.Errorf("%s: %v, %v", name, fate, err)
			}
		}
	})
}

// Earlier collectors know only offers of one transaction. They must refuse a group, and not commit its first member
// with the actions of all.
func TestAGroupIsCommittedIfTheCollectorDoesNotKnowGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, q := offering(t, sharingChanges())
		q.submit(t.Context(), "a", replacing(t, o.store, "a", 1))
		q.submit(t.Context(), "b", replacing(t, o.store, "b", 2))
		name, data := o.awaitOffer()
		seal, body, _ := bytes.Cut(data, []byte("\n"))
		header, _, _ := bytes.Cut(body, []byte("\n"))
		const member = `"groupMemberBytes"`
		if !bytes.Contains(seal, []byte(`Offer":1,`)) || !bytes.Contains(header, []byte(member)) {
			t.Fatalf("the offer is %s", data)
		}
		o.put(name, string(offerfile.Seal(bytes.ReplaceAll(body, []byte(member), []byte(`"unknown"`)))))
		o.wantVersions("[]-1", "[a b]-0") // the writer has tried again
		if a, b := q.version("a"), q.version("b"); a != 3 || b != 3 {
			t.Errorf("versions %d and %d", a, b)
		}
	})
}

func TestAMemberThatCannotBeOfferedHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, q := offering(t, sharingChanges())
		binary := replacing(t, o.store, "binary", 2)
		binary.ReadDomains = []string{"\xff"}
		q.submit(t.Context(), "a", replacing(t, o.store, "a", 1))
		q.submit(t.Context(), "binary", binary)
		q.submit(t.Context(), "b", replacing(t, o.store, "b", 3))
		o.awaitOffer()
		o.wantVersions("[a b]-0")
		if q.version("a") != 2 || q.version("b") != 2 || q.version("binary") != 3 {
			t.Error("the versions are wrong")
		}
	})
}

// Invariant 12.
func TestAGroupOfAppendsIsOfferedWithWhatItsMembersRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, q := offering(t, GroupOptions{})
		reader := o.txn("reader", add("r"))
		reader.ReadDomains = []string{"d"}
		q.submit(t.Context(), "other", o.txn("other", add("o")))
		q.submit(t.Context(), "reader", reader)
		o.awaitOffer()
		o.put(deltalog.CommitName(2), domain("d", "{}"))
		if err := q.err("reader"); !errors.Is(err, ConcurrentTransaction) {
			t.Errorf("reader: %v", err)
		}
		q.version("other")
	})
}

// The second member has read a VACUUM that its committer hasn't seen yet.
func TestAnOfferHasNoFileThatAVacuumHasDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		options := sharingChanges()
		o, q := offering(t, options)
		o.put("a", "rows")
		q.submit(t.Context(), "a", replacing(t, o.store, "a", 1))
		began := time.Now()
		o.put(deltalog.CommitName(2), fmt.Sprintf(`{"commitInfo":{"timestamp":%d,"operation":"VACUUM END"}}`,
			began.UnixMilli()))
		vacuumed := replacing(t, o.store, "b", 2)
		vacuumed.WrittenSince = began
		q.submit(t.Context(), "vacuumed", vacuumed)
		if name, _ := o.awaitOffer(); name != "" {
			o.collect()
		}
		if err := q.err("vacuumed"); !errors.Is(err, ErrFilesGone) {
			t.Errorf("vacuumed: %v", err)
		}
		q.version("a")
	})
}

func TestACollectorCatchesUpWithTheNewestMemberOfAnOffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, q := offering(t, sharingChanges())
		behind := newCommitter(t, o.store, CommitOptions{})
		if err := behind.Refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
		q.submit(t.Context(), "a", replacing(t, o.store, "a", 1))
		o.put(deltalog.CommitName(2), add("w", statsOfID(9)))
		q.submit(t.Context(), "b", replacing(t, o.store, "b", 2))
		o.awaitOffer()
		behind.startCollector(maxSingles)
		behind.sharing.running.Wait()
		if a, b := q.version("a"), q.version("b"); a != 3 || b != 3 {
			t.Errorf("versions %d and %d", a, b)
		}
	})
}
