package conflict

import (
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/internal/base/ledger"
	"github.com/deltaskip/deltaskip/logstore"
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
