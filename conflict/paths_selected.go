package conflict

import (
	"maps"

	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/strays"
)

// A selection takes its paths from the log, so a commit needn't look them up. Those that a caller has put into
// ReadFiles prove nothing.

// ConfirmPaths records that the read version has the files in ReadFiles, and the given ones, under exactly these paths.
// It doesn't affect earlier copies of the transaction. Programs must not call it: a wrong promise doubles rows.
func (t *Transaction) ConfirmPaths(paths ...string) {
	confirmed := map[string]bool{}
	maps.Copy(confirmed, t.confirmed)
	keep := func(path string) {
		if !strays.HasOneSpelling(path) {
			confirmed[path] = true
		}
	}
	for _, f := range t.ReadFiles {
		keep(f.Path)
	}
	for _, path := range paths {
		keep(path)
	}
	t.confirmed = confirmed
}

// hasSelection reports whether a selection has chosen files of the read version for the transaction.
func (t *Transaction) hasSelection() bool {
	return !t.reused() && (t.selected != nil || t.confirmed != nil)
}

// doubtsPath reports whether the read version may have a file under another spelling of its path.
func (t *Transaction) doubtsPath(path string) bool {
	if strays.HasOneSpelling(path) {
		return false
	}
	_, selected := t.selected[path]
	return t.reused() || !selected && !t.confirmed[path]
}

// Basis returns the basis of the view that the transaction has read. It is zero if the caller has set the fields.
func (t *Transaction) Basis() ledger.Basis {
	if t.head == nil {
		return ledger.Basis{}
	}
	return ledger.BasisOf(t.head)
}
