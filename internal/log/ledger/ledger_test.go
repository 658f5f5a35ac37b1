package ledger

import (
	"testing"
)

func TestAContradictionAffectsLaterVersionsAndEarlierChecksums(t *testing.T) {
	for contradicted := range int64(3) {
		l := New(true)
		if !l.TrustsChecksumsAfter(NoCheckpoint.Version) {
			t.Error("a new ledger suspects checksum files")
		}
		basis := l.Basis()
		basis.Contradict(contradicted)
		for version := range int64(4) {
			if got := basis.Contradicted(version); got != (version >= contradicted) {
				t.Errorf("%d is contradicted: version %d is affected: %t", contradicted, version, got)
			}
			if got := l.TrustsChecksumsAfter(version); got != (version > contradicted) {
				t.Errorf("%d is contradicted: checksums after checkpoint %d count: %t", contradicted, version, got)
			}
		}
	}
}

func TestAKnownContradictionSparesNewViews(t *testing.T) {
	l := New(true)
	l.SeeCommit(5, OfEntry(entry("a")).WithText(1))
	old := l.Basis()
	old.Contradict(5)
	fresh := l.Basis()
	old.Contradict(5)
	l.SeeCommit(5, OfEntry(entry("b")).WithText(2))
	if fresh.Outdated() {
		t.Error("the new view is outdated")
	}
}

func TestTheZeroBasisIsNeverOutdated(t *testing.T) {
	var basis Basis
	basis.Contradict(0)
	if basis.Outdated() {
		t.Error("it is outdated")
	}
}
