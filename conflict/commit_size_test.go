package conflict

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

// limited returns a committer with a limit for commits. It knows the newest version.
func (o office) limited(bytes int) *GroupCommitter {
	log := deltalog.Open(o.store, deltalog.Options{MaxCommitBytes: int64(bytes)})
	g, err := NewGroupCommitter(o.Context(), log, GroupOptions{ShareVersions: true})
	if err == nil {
		o.Cleanup(g.Close)
		err = g.Refresh(o.Context())
	}
	if err != nil {
		o.Fatal(err)
	}
	return g
}

// sizeAlone returns the size of a transaction's own commit.
func (o office) sizeAlone(txn *Transaction) int {
	return len(encode(queued(o.T, o.limited(0), txn).candidate))
}

// collectWithin is like collect, for a process with a limit for commits.
func (o office) collectWithin(bytes int) (accepted []string, refused int) {
	c := o.limited(bytes).c
	before := c.Head().Version
	c.startCollector(maxSingles)
	c.sharing.running.Wait()
	commits, _ := c.tail.since("t", before+1)
	for _, commit := range commits {
		if commit.Entry.Size > int64(bytes) {
			o.Errorf("version %d has %d bytes, and the limit is %d", commit.Version, commit.Entry.Size, bytes)
		}
		accepted = append(accepted, Members(commit)...)
		refused += len(SharedVersionOf(commit).Refused)
	}
	return accepted, refused
}

func longName(id string, bytes int) string { return id + strings.Repeat("x", bytes) }

// Invariant 17.
func TestAGroupThatIsTooLargeIsCommittedInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t, basicProtocol, table())
		txnOf := func(id string, bytes int) *Transaction { return o.txn(id, add(longName(id, bytes))) }
		g := o.limited(o.sizeAlone(txnOf("a", 2000)))
		sizes := map[string]int{"a": 2000, "b": 0, "c": 0, "d": 0, "e": 2001, "f": 2000, "g": 0, "h": 0}
		var members []*member
		for id := range strings.SplitSeq("abcdefgh", "") {
			members = append(members, queued(t, g, txnOf(id, sizes[id])))
		}

		g.commit(members).Answer()
		var versions []int64
		for _, m := range members {
			if id := m.candidate.info.TxnID(); errors.Is(m.err, action.ErrLimit) != (id == "e") {
				t.Errorf("%s: %v", id, m.err)
			}
			versions = append(versions, m.committed.Version)
		}
		if want := []int64{1, 2, 3, 4, 0, 5, 6, 7}; !slices.Equal(versions, want) {
			t.Errorf("the versions are %v, want %v", versions, want)
		}
	})
}

func TestTheEarlierMemberStillWinsInAGroupThatIsTooLarge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const batch = `{"txn":{"appId":"source","version":1}}`
		o := newOffice(t, basicProtocol, table())
		first := o.txn("first", add(longName("first", 2000)), batch)
		g := o.limited(o.sizeAlone(first))
		members := []*member{queued(t, g, first), queued(t, g, o.txn("second", add("second"), batch))}

		g.commit(members).Answer()
		if members[0].err != nil || !errors.Is(members[1].err, ErrConflict) {
			t.Errorf("the first got %v, and the second %v", members[0].err, members[1].err)
		}
	})
}

// Invariant 17.
func TestALoneMemberIsNotRefusedForTheCommitInfoOfItsGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t, basicProtocol, table())
		large := o.txn("large", add(longName("large", 2000)))
		g := o.limited(o.sizeAlone(large))
		members := []*member{queued(t, g, large), queued(t, g, o.txn("gone", add("gone")))}
		_, _ = members[1].ticket.leave()

		g.commit(members).Answer()
		if m := members[0]; m.err != nil || m.committed.Version != 1 {
			t.Errorf("%+v, %v", m.committed, m.err)
		}
	})
}

// A write that is repeated in doubt may have more hints than the first one.
func TestHintsYieldToTheLimitOfACommit(t *testing.T) {
	o := newOffice(t)
	txn := o.txn("a", add(longName("a", 2000)))
	size := o.sizeAlone(txn)
	for _, key := range []string{turnKey, collectingKey} {
		for room, isKept := range map[int]bool{0: false, len(fmt.Sprintf(",%q:true", key)): true} {
			g := o.limited(size + room)
			hinted := queued(t, g, txn).candidate
			hinted.info.SetBool(key, true)
			data, err := g.c.encodeWithinLimit(hinted)
			if err != nil || strings.Contains(string(data), key) != isKept {
				t.Errorf("%s with %d bytes of room: %d bytes, %v", key, room, len(data), err)
			}
		}
	}
}

// Invariant 17.
func TestACollectorKeepsTheLimitOfACommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const (
			limit   = 2000
			damaged = 40
		)
		o := newOffice(t)
		o.offer(o.txn("a", add(longName("a", limit/2))))
		o.offer(o.txn("large", add(longName("large", limit))))
		o.offer(o.txn("b", add(longName("b", limit/2))))
		for range damaged { // their refusals need several versions
			name, _ := o.file(o.txn("damaged", add("damaged")), Options{})
			o.put(name.Path(), "no offer")
		}
		o.offer(o.txn("c", add("c")))
		accepted, refused := o.collectWithin(limit)
		if !slices.Equal(accepted, []string{"a", "b", "c"}) || refused != damaged+1 {
			t.Errorf("accepted %q, and refused %d", accepted, refused)
		}
	})
}

func TestACollectorStopsIfNoRefusalFits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		o.offer(o.txn("a", add("a")))
		if accepted, refused := o.collectWithin(200); len(accepted)+refused > 0 {
			t.Errorf("accepted %q, and refused %d", accepted, refused)
		}
	})
}

// A collector with a higher limit would accept it.
func TestATransactionThatIsTooLargeIsNotOffered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 2000
		o := newOffice(t)
		g := o.limited(limit)
		o.put(deltalog.CommitName(1),
			fmt.Sprintf(`{"commitInfo":{"timestamp":%d,%q:true}}`, time.Now().UnixMilli(), collectingKey))
		if g.Refresh(t.Context()) != nil || !g.c.collectorAtWork() {
			t.Fatal("no collector is known")
		}
		txn := o.txn("large", add(longName("large", limit)))
		began := time.Now()
		_, err := g.Commit(t.Context(), txn)
		if !errors.Is(err, action.ErrLimit) || time.Since(began) > 0 || g.Head().Version != 1 {
			t.Errorf("got %v after %s, at version %d", err, time.Since(began), g.Head().Version)
		}
	})
}
