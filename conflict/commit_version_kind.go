package conflict

import (
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
)

// This file decides which transactions may share a version, before any is checked against another.

// shareable reports whether a transaction may be a member of a shared version. It must change nothing but data and the
// progress of applications. Maintenance is left out, because one commit must not mix dataChange true and false.
func (t *candidate) shareable() bool {
	operation := t.txn.operation()
	if t.txn.OwnVersion || t.txn.lacksReadFiles() || t.compacted != nil || takesOverFiles(operation) ||
		replacesTable(operation) {
		return false
	}
	return !slices.ContainsFunc(t.actions, func(a action.Action) bool {
		switch a := a.(type) {
		case *action.Add:
			return !a.DataChange
		case *action.Remove:
			return !a.DataChange
		case *action.Txn, *action.CDC:
			return false
		case *action.DomainMetadata:
			return a.Domain != rowTrackingDomain
		}
		return true
	})
}

// memberConstraints records what the members of a version require of further ones. The zero value has no members.
type memberConstraints struct {
	size    int
	kind    memberKind        // of all members
	summary operation.Summary // of the version
	txnIDs  map[string]bool   // of the members
	appIDs  map[string]bool   // whose progress they write
}

// fits reports whether a shareable transaction may be the next member. If not, it waits for a later version.
func (r *memberConstraints) fits(t *candidate) bool {
	switch {
	case r.size == 0:
		return true
	case t.kind() != r.kind:
		return false
	case t.kindWith(r.summaryWith(t)) != r.kind:
		return false // readers would conclude something else from the version's commitInfo than from each member's
	case slices.ContainsFunc(t.ids, func(id string) bool { return r.txnIDs[id] }):
		return false // it was sent twice, and the next check finds it in the log
	case slices.ContainsFunc(t.appIDs, func(id string) bool { return r.appIDs[id] }):
		return false
	}
	return !slices.ContainsFunc(t.actions, func(a action.Action) bool {
		txn, ok := a.(*action.Txn)
		return ok && r.appIDs[txn.AppID]
	})
}

// summaryWith returns the summary that the version has with one more member.
func (r *memberConstraints) summaryWith(t *candidate) operation.Summary {
	if r.size == 0 {
		return t.summary()
	}
	return r.summary.Plus(t.summary(), t.blind)
}

// summary returns the summary of the transaction's commitInfo. Rebasing doesn't change it.
func (t *candidate) summary() operation.Summary {
	if t.summarized == nil {
		t.summarized = new(operation.SummaryOf(t.info))
	}
	return *t.summarized
}

// enter records a member.
func (r *memberConstraints) enter(t *candidate) {
	if r.size == 0 {
		r.kind = t.kind()
	}
	r.summary = r.summaryWith(t)
	r.size++
	for _, id := range t.ids {
		put(&r.txnIDs, id, true)
	}
	r.reserveBatches(t)
}

// reserveBatches keeps out later batches of a transaction's applications. A transaction that has to wait needs that,
// too: if a later batch overtook it, it would count as committed, and its rows would be lost.
func (r *memberConstraints) reserveBatches(t *candidate) {
	for _, a := range t.actions {
		if txn, ok := a.(*action.Txn); ok {
			put(&r.appIDs, txn.AppID, true)
		}
	}
}

// Streams and readers of changes judge a version as a whole. So a version has members of only one kind: these readers
// then treat it as they would have treated each member.
//
//	effect        Spark's stream passes it     skipChangeCommits    its changes without change data files
//	addsFiles     always                       delivers its rows    are exact
//	dropsFiles    with ignoreDeletes           skips it             are exact
//	marksRows     with ignoreChanges           skips it             are exact
//	replacesRows  with ignoreChanges           skips it             are exact, which only its commitInfo shows
//	rewritesRows  with ignoreChanges           skips it             are unknown
//
// For example, an insert and a delete in one version would look like an update. A stream would skip the inserted rows,
// and a reader of changes could not tell them from copies.

// An effect is what a transaction does to the files of a table.
type effect uint8

const (
	addsFiles    effect = iota // removes nothing
	dropsFiles                 // removes files, and adds none
	marksRows                  // only adds the files that it removes, with other deletion vectors
	replacesRows               // removes rows and adds new files, in which all rows are new
	rewritesRows               // removes rows and adds new files, which may have old rows
)

// A memberKind is what all members of a shared version have in common.
type memberKind struct {
	effect effect
	// blind keeps blind appends among themselves, so that their version is a blind append for other engines.
	blind bool
	// changeData is set if the members have change data files. A reader that finds one ignores all adds and removes.
	changeData bool
	// mergedNothing is set if readers of changes ignore the adds and removes, because the counts show no change.
	mergedNothing bool
}

// kind returns the kind of a shareable transaction.
func (t *candidate) kind() memberKind { return t.kindWith(t.summary()) }

// kindWith returns the kind that the transaction's actions have in a commit with a given summary.
func (t *candidate) kindWith(s operation.Summary) memberKind {
	k := memberKind{effect: effectOf(t.actions), blind: t.blind, changeData: first[*action.CDC](t.actions) != nil}
	if k.changeData {
		return k
	}
	k.mergedNothing = s.MergedNothing()
	if k.effect == rewritesRows && s.ReplacesRows(t.protocol, t.metadata) {
		k.effect = replacesRows
	}
	return k
}

// effectOf returns the effect of some actions. It never returns replacesRows, which only commitInfo can show.
func effectOf(actions []action.Action) effect {
	removed := map[dataFile]bool{}
	for _, a := range actions {
		if r, ok := a.(*action.Remove); ok {
			removed[dataFileOf(r.Path)] = true
		}
	}
	if len(removed) == 0 {
		return addsFiles
	}
	result := dropsFiles
	for _, a := range actions {
		if add, ok := a.(*action.Add); ok {
			if !removed[dataFileOf(add.Path)] {
				return rewritesRows
			}
			result = marksRows
		}
	}
	return result
}

// needsSameKind reports whether readers could lose something if a collector knew only blind appends and change data,
// as the first collectors did.
func (k memberKind) needsSameKind() bool { return !k.blind && k.effect != rewritesRows }
