package conflict

import (
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/logstore"
)

// A versionBuilder builds a shared version, from a commit group's members or from a collector's offers. The result is
// that of committing the members one after the other. Each member is checked against those before it, as if they were
// winners, and rebased over them. The rebased actions are then composed.
//
//	commit_version_kind.go      which transactions may share a version at all
//	commit_version_compose.go   the actions of several members as those of one commit
//	commit_version_info.go      its commitInfo
//
// The zero versionBuilder has no members. Call release when done.
type versionBuilder struct {
	memberConstraints
	members  []*candidate  // rebased
	composed composition   // of all members
	ranges   []memberRange // cover the members, in order
	drafts   drafts        // of all members
	// unwritten has the merged deletion vectors that the members name, by unique id. They exist only in memory.
	unwritten map[string]*deletionvector.Vector
}

// A memberRange is a range of members that a later member is checked against as one winner, just as it would be checked
// against a shared version in the log. A winner is immutable, so one for all members would have to be made again for
// each new member. Instead, two ranges of one length are joined, like the digits of a binary counter:
//
//	13 members   ████████ ████ █
//	14 members   ████████ ████ ██
//
// So a version of a thousand members costs each of them five searches on average, and at most nine.
type memberRange struct {
	from, to int
	winner   *winner // nil until a check needs it
}

// add checks a transaction against the members so far, and makes it a member. The transaction must have been checked
// against all versions before this one. It stays as it is, in case another writer takes the version.
//
// If joined is false and there is no error, the transaction may still be a member of a later version.
func (v *versionBuilder) add(ctx context.Context, c *Checker, t *candidate) (joined bool, err error) {
	defer host.Recover(&err)
	if !v.fits(t) {
		return false, nil
	}
	rebased, err := v.rebase(ctx, c, t)
	if err != nil {
		return false, err
	}
	if err := c.checkRules(rebased); err != nil { // also packs merged vectors, which gives each an id of its own
		return false, err
	}
	if !v.composed.takes(rebased) {
		return false, nil
	}
	v.enter(t)
	v.members = append(v.members, rebased)
	v.composed.add(rebased)
	v.drafts.include(t.drafts)
	v.extendRanges()
	for _, a := range rebased.actions {
		if add, ok := a.(*action.Add); ok {
			if merged := v.composed.vectors[dataFileOf(add.Path)]; merged != nil {
				put(&v.unwritten, add.DeletionVector.UniqueID(), merged)
			}
		}
	}
	return true, nil
}

// rebase returns a transaction as it would be committed after the members so far.
func (v *versionBuilder) rebase(ctx context.Context, c *Checker, t *candidate) (*candidate, error) {
	if t.blind { // it read nothing that they could change
		return t, nil
	}
	quiet := *c
	quiet.o.Observer = nil // events would name a version that may never exist
	version := t.next
	t = t.clone()
	t.unwritten = v.unwritten
	t.earlierDrafts = v.drafts
	for i := range v.ranges {
		w, err := v.winnerOf(&v.ranges[i], version)
		if err != nil {
			return nil, err
		}
		if err := quiet.against(ctx, t, w); err != nil {
			return nil, err
		}
		t.next = version // all members are committed as the same version
	}
	return t, nil
}

// winnerOf returns the members of a range as one commit.
func (v *versionBuilder) winnerOf(s *memberRange, version int64) (_ *winner, err error) {
	if s.winner != nil {
		return s.winner, nil
	}
	var part composition
	engine := v.members[s.from].info.EngineInfo() // decides how far their statistics are trusted
	for _, t := range v.members[s.from:s.to] {
		part.add(t)
		if t.info.EngineInfo() != engine {
			engine = ""
		}
	}
	info := &action.CommitInfo{}
	info.SetString("engineInfo", engine)
	s.winner, err = unwrittenWinner(version, append(part.list(), info))
	return s.winner, err
}

// unwrittenWinner returns a winner that has some actions, and is in no log.
func unwrittenWinner(version int64, actions []action.Action) (*winner, error) {
	entry := logstore.Entry{Name: deltalog.CommitName(version)}
	commit, err := deltalog.ParseCommit(version, entry, encodeActions(actions))
	if err != nil {
		return nil, err
	}
	return newWinner(commit), nil
}

// extendRanges lets the ranges cover the last member, too.
func (v *versionBuilder) extendRanges() {
	last := memberRange{from: len(v.members) - 1, to: len(v.members)}
	for _, before := range slices.Backward(v.ranges) {
		if before.to-before.from != last.to-last.from {
			break
		}
		before.release()
		last.from = before.from
		v.ranges = v.ranges[:len(v.ranges)-1]
	}
	v.ranges = append(v.ranges, last)
}

func (s memberRange) release() {
	if s.winner != nil {
		s.winner.release()
	}
}

// release frees what the checks of members have decoded.
func (v *versionBuilder) release() {
	for _, s := range v.ranges {
		s.release()
	}
	v.ranges = nil
}

// fold returns the one transaction that is written. txn describes the version before, and has the commitInfo. The
// members' new files get their row ids as those of any transaction that read that version.
func (v *versionBuilder) fold(c *Checker, txn *Transaction) (*candidate, error) {
	txn.Actions = v.composed.list()
	for _, member := range v.members { // a group of appends may be offered, and checked again
		txn.ReadAppIDs = append(txn.ReadAppIDs, member.appIDs...)
		txn.ReadDomains = append(txn.ReadDomains, member.txn.ReadDomains...)
	}
	t, err := c.newCandidate(txn)
	if err != nil {
		return nil, err
	}
	t.ids = append([]string{t.info.TxnID()}, v.ids()...)
	t.drafts = v.drafts
	t.vectors, t.stale = v.composed.vectors, len(v.composed.vectors) > 0
	if err := t.number(); err != nil {
		return nil, err
	}
	return t, c.checkRules(t)
}
