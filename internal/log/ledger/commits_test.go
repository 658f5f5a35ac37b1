package ledger

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
)

func entry(tag string) logstore.Entry {
	return logstore.Entry{Size: 10, ETag: tag, ModTime: time.Unix(1, 0)}
}

func TestCompare(t *testing.T) {
	a := OfEntry(entry("a"))
	b := OfEntry(entry("b"))
	untagged := OfEntry(entry(""))
	sized := OfEntry(logstore.Entry{Size: 10})
	tests := []struct {
		name string
		x, y Fingerprint
		want Verdict
	}{
		{"nothing", Fingerprint{}, Fingerprint{}, Unknown},
		{"only sizes", sized, sized, Unknown},
		{"equal tags", a, OfEntry(logstore.Entry{Size: 10, ETag: "a"}), Same},
		{"other tags", a, b, Unknown},
		{"one tag", a, untagged, Unknown},
		{"equal times", untagged, untagged, Same},
		{"other times", untagged, OfEntry(logstore.Entry{Size: 10, ModTime: time.Unix(1, 5)}), Unknown},
		{"other sizes", a, OfEntry(logstore.Entry{Size: 11, ETag: "a"}), Different},
		{"one text", a.WithText(1), b, Unknown},
		{"equal texts", a.WithText(1), b.WithText(1), Same},
		{"other texts", a.WithTxnID("x").WithText(1), a.WithTxnID("x").WithText(2), Different},
		{"equal ids", a.WithTxnID("x"), b.WithTxnID("x"), Same},
		{"other ids", a.WithTxnID("x"), a.WithTxnID("y"), Different},
		{"an unknown id", a.WithTxnID("x"), b.WithTxnID(""), Unknown},
		{"an absent id", a.WithTxnID("x"), OfInfo(nil), Different},
		{"two absent ids", OfInfo(nil), OfInfo(nil), Unknown},
	}
	for _, tt := range tests {
		if got := Compare(tt.x, tt.y); got != tt.want || Compare(tt.y, tt.x) != got {
			t.Errorf("%s: got %d, want %d in both orders", tt.name, got, tt.want)
		}
	}
}

// A commit is read, listed, copied and overwritten in any order. Listings and downloads have unrelated ETags.
func TestOnlyOtherContentsContradict(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		l := New(true)
		basis := l.Basis()
		text := uint64(1)
		var writes, rereads int
		read := func() { l.SeeCommit(5, OfEntry(entry(fmt.Sprint("read", writes))).WithText(text)) }
		read()
		for !basis.Outdated() {
			listed := entry(fmt.Sprint("listed", writes))
			doubted, hasText := l.Doubts(5, listed)
			switch step := random.IntN(10); {
			case step == 0:
				text++
				fallthrough
			case step == 1:
				writes++
				continue
			case step < 5:
				read()
			case doubted:
				rereads++
				read()
				l.Settle(5, listed, hasText)
			default:
				l.SeeCommit(5, OfEntry(listed))
			}
			if basis.Contradicted(5) != (text > 1) || basis.Contradicted(4) || rereads > 1+writes {
				t.Fatalf("seed %d: text %d, outdated=%t, %d reads", seed, text, basis.Outdated(), rereads)
			}
		}
	}
}

func TestLateDownloadIsDoubted(t *testing.T) {
	l := New(true)
	l.SeeCommit(5, OfEntry(entry("new")))
	l.SeeCommit(5, OfEntry(entry("old")).WithText(1))
	if doubted, _ := l.Doubts(5, entry("new")); !doubted {
		t.Error("the new entry vouches for the old text")
	}
}

func TestCommitsAreWatchedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(true)
		l.SeeCommit(5, OfEntry(entry("a")))
		time.Sleep(WatchedFor + time.Second)
		if !l.RecheckDue() || l.Ranges(9)[0].First != 5 || len(l.Ranges(9000)) != 2 {
			t.Errorf("due=%t, ranges %v", l.RecheckDue(), l.Ranges(9000))
		}
		l.Rechecked(time.Now())
		time.Sleep(time.Hour)
		if l.RecheckDue() {
			t.Error("an old commit is still watched")
		}
	})
}

// A head has relied on a checksum file. If the entry of an unread commit then changes, nothing can confirm that head.
func TestAnotherEntryOfASkippedCommitOutdatesViews(t *testing.T) {
	for version, skipped := range map[int64]bool{3: false, 4: true, 5: true, 6: true, 7: false} {
		for _, read := range []string{"never", "before", "after"} {
			for _, tag := range []string{"same", "other"} {
				l := New(true)
				basis := l.Basis()
				first := OfEntry(entry("same"))
				l.SeeCommit(version, first)
				if read == "before" {
					l.SeeCommit(version, first.WithText(1))
				}
				l.Skip(Range{First: 4, Last: 6})
				if read == "after" {
					l.SeeCommit(version, first.WithText(1))
				}
				l.Settle(version, entry(tag), read != "never")
				want := skipped && read == "never" && tag == "other"
				if basis.Outdated() != want || basis.Contradicted(version) {
					t.Errorf("version %d, read %s, %s tag: outdated=%t", version, read, tag, basis.Outdated())
				}
			}
		}
	}
}

// Other goroutines may change the ledger between a listing and its call of Settle.
func TestAnEntryVouchesOnlyForContentsThatWereCompared(t *testing.T) {
	listed := entry("listed")
	for _, size := range []int64{listed.Size, listed.Size + 1} {
		for _, compared := range []bool{false, true} {
			l := New(true)
			basis := l.Basis()
			l.SeeCommit(5, OfEntry(logstore.Entry{Size: size, ETag: "read"}).WithText(1))
			l.Settle(5, listed, compared)
			doubted, _ := l.Doubts(5, listed)
			l.SeeCommit(5, OfEntry(listed))
			trusted := !doubted && !basis.Contradicted(5)
			if trusted != (compared && size == listed.Size) {
				t.Errorf("size %d, compared %t: trusted=%t", size, compared, trusted)
			}
		}
	}
}

// A listing ends with version 5. It proves that a later commit was deleted only if it began after that was seen.
func TestAListingEndsOnlyTheWatchOfDeletedCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		versions := []int64{5, 6, 7}
		for _, delay := range []time.Duration{-1, 0, 1} {
			for _, overwritten := range versions {
				l := New(true)
				basis := l.Basis()
				for _, version := range versions {
					l.SeeCommit(version, OfEntry(entry("a")).WithText(1))
				}
				l.SeeEnd(5, entry("a"), time.Now().Add(delay))
				l.SeeCommit(overwritten, OfEntry(entry("b")).WithText(2))
				deleted := overwritten > 5 && delay > 0
				if got := basis.Contradicted(overwritten); got == deleted {
					t.Errorf("version %d, listed %v later: contradicted=%t", overwritten, delay, got)
				}
			}
		}
	})
}

// A commit is overwritten when the log has much newer ones.
func TestAWatchedCommitIsComparedAtAnyAge(t *testing.T) {
	for _, watches := range []bool{false, true} {
		l := New(watches)
		basis := l.Basis()
		l.SeeCommit(5, OfEntry(entry("a")).WithText(1))
		l.SeeEnd(6, logstore.Entry{ModTime: entry("a").ModTime.Add(2 * WatchedFor)}, time.Now())
		l.SeeCommit(5, OfEntry(entry("b")).WithText(2))
		if got := basis.Contradicted(5); got != watches {
			t.Errorf("watches %t: contradicted=%t", watches, got)
		}
	}
}
