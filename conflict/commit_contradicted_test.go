package conflict

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestGroupLooksForEveryCheckpointThatIsNewToAMember(t *testing.T) {
	const versions = 3
	var members []*member
	for version := range int64(versions) {
		for _, size := range []int64{1, 2} { // one checkpoint has replaced the other
			m := new(member)
			m.candidate = &candidate{txn: &Transaction{ReadVersion: versions}}
			m.basis.Checkpoint = ledger.CheckpointOf(version, logstore.Entry{Size: size})
			members = append(members, m)
		}
	}
	for _, a := range members {
		for _, b := range members {
			from := oldestCheckpoint([]*member{a, b})
			for _, other := range members {
				c := other.basis.Checkpoint
				if isNew := !a.heeds(c) || !b.heeds(c); c.Supersedes(from) != isNew {
					t.Fatalf("the members know %v and %v, and search from %v; %v is new: %t",
						a.basis.Checkpoint, b.basis.Checkpoint, from, c, isNew)
				}
			}
		}
	}
}

func TestOnlyEscapedPathsOfExistingFilesAreFragile(t *testing.T) {
	const restated = `"dataChange":false`
	actions := parse(t, remove("a"), remove("b%20"), add("c", restated), add("d%20", restated), add("e%20"))
	m := new(member)
	m.candidate = &candidate{actions: actions}
	if got, want := m.fragilePaths(), []string{"b%20", "d%20"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The commit that has overwritten a batch may have other batches.
func TestOnlyTheSameBatchConfirmsARefusal(t *testing.T) {
	commit := &deltalog.Commit{Txns: []*action.Txn{{AppID: "ours", Version: 1}, {AppID: "theirs", Version: 2}}}
	for number, want := range map[int64]bool{1: true, 2: false} {
		if got := wroteBatch(commit, "ours", number); got != want {
			t.Errorf("batch %d: got %t, want %t", number, got, want)
		}
	}
}

// A winner turns out to be overwritten while a write fails. If that write may still arrive, a redo could double rows.
func TestOverwrittenWinnerRefusesOnlyAnUnwrittenCommit(t *testing.T) {
	for failure, want := range map[error]error{logstore.ErrNotWritten: ErrCleanedUp, errNetwork: nil} {
		synctest.Test(t, func(t *testing.T) {
			o := newOffice(t, basicProtocol, table())
			var c *Committer
			var failed atomic.Bool
			store := storetest.Faulty(o.store, func(call storetest.Call) storetest.Fault {
				if call.Op != storetest.PutIfAbsent || call.Name != deltalog.CommitName(2) || failed.Swap(true) {
					return nil
				}
				c.ledger.Contradict(1)
				return storetest.Fail(failure)
			})
			c = newCommitter(t, store, CommitOptions{})
			defer c.Close()
			txn := begin(t, c)
			txn.Actions = parse(t, add("ours"))
			o.put(deltalog.CommitName(1), add("theirs"))
			if _, err := c.Commit(t.Context(), txn); !errors.Is(err, want) || !failed.Load() {
				t.Errorf("after %q: got %v, want %v", failure, err, want)
			}
		})
	}
}
