package ledger

import (
	"github.com/zeebo/xxh3"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Verdict is the result of [Compare].
type Verdict uint8

const (
	Unknown   Verdict = iota // proves nothing: only the contents can decide
	Same                     // the store has shown one commit twice
	Different                // the commit was overwritten, or the table was replaced
)

// A Fingerprint is what is known of a commit. Each field is zero if it is unknown.
type Fingerprint struct {
	size     int64
	modified int64 // Unix nanoseconds, by the store's clock

	tag, txnID, text uint64 // hashes of the ETag, the transaction id and the contents
}

// noTxnID is the txnID of a commit that is known to have none.
var noTxnID = xxh3.HashString("")

// Compare reports whether two fingerprints of one version describe the same commit.
//
// An ETag or a time can only prove that they do (invariant 3). Some servers send other ETags in listings than with
// downloads, or round times differently. Both also change when a file is copied or encrypted again.
func Compare(a, b Fingerprint) Verdict {
	switch {
	case match(a.text, b.text):
		return Same
	case differ(a.text, b.text), differ(a.txnID, b.txnID), differ(a.size, b.size):
		return Different
	case match(a.txnID, b.txnID) && a.txnID != noTxnID:
		return Same
	case a.size != b.size, a.tag != b.tag:
		return Unknown
	case match(a.tag, b.tag), match(a.modified, b.modified):
		return Same
	}
	return Unknown
}

func match[T int64 | uint64](a, b T) bool  { return a != 0 && a == b }
func differ[T int64 | uint64](a, b T) bool { return a != 0 && b != 0 && a != b }

// SameEntry reports whether two entries of one name prove equal contents. False proves nothing.
func SameEntry(a, b logstore.Entry) bool { return Compare(OfEntry(a), OfEntry(b)) == Same }

// OfEntry returns what the store's entry shows of a commit.
func OfEntry(e logstore.Entry) Fingerprint {
	f := Fingerprint{size: e.Size}
	if !e.ModTime.IsZero() {
		f.modified = e.ModTime.UnixNano()
	}
	if e.ETag != "" {
		f.tag = xxh3.HashString(e.ETag)
	}
	return f
}

// OfInfo returns what its commitInfo shows of a commit. info is nil if the commit has none.
func OfInfo(info *action.CommitInfo) Fingerprint {
	f := Fingerprint{txnID: noTxnID}
	if info == nil {
		return f
	}
	return f.WithTxnID(info.TxnID())
}

// WithTxnID adds a transaction id. An empty one is unknown.
func (f Fingerprint) WithTxnID(id string) Fingerprint {
	if id != "" {
		f.txnID = xxh3.HashString(id)
	}
	return f
}

// WithText adds the XXH64 hash of the contents. XXH3 would use AVX-512 for a text of a kilobyte or more. Skylake
// processors then lower their clock, which slows the whole check, and the caller's own work.
func (f Fingerprint) WithText(hash uint64) Fingerprint {
	f.text = hash
	return f
}

// Size returns the bytes of the commit.
func (f Fingerprint) Size() int64 { return f.size }

// Text returns the hash of the contents.
func (f Fingerprint) Text() uint64 { return f.text }
