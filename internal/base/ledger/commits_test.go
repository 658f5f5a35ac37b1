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
