package conflict

import (
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
	"github.com/deltaskip/deltaskip/internal/delta/commitsize"
	"github.com/deltaskip/deltaskip/internal/log/hazards"
)

// This file keeps commits within deltalog.Options.MaxCommitBytes. Only the bytes of a write decide, because rebasing
// and folding can make a transaction larger or smaller. A version of several transactions that is too large is tried
// again with half of them. So a transaction is refused only if it is too large by itself.

// maxCommitBytes returns the limit of the committer's log.
func (c *Committer) maxCommitBytes() int64 { return c.log.Options().MaxCommitBytes }

// encodeWithinLimit returns the content of a commit file, or the refusal of one that is too large.
func (c *Committer) encodeWithinLimit(t *candidate) ([]byte, error) {
	limit := c.maxCommitBytes()
	data := encode(t)
	if int64(len(data)) > limit {
		// These hints only affect speed, and differ between attempts. They must not fail a transaction, least of all
		// one whose earlier write may still take effect.
		t.info.Set(turnKey, nil)
		t.info.Set(collectingKey, nil)
		t.info.Set(hazards.SafeKey, nil)
		data = encode(t)
	}
	if err := commitsize.Check(int64(len(data)), limit); err != nil {
		return nil, notCommitted(err)
	}
	return data, nil
}

// refuseTooLarge answers the only member of a version that is too large. Several members are all postponed, and so is
// one that only has the commitInfo of a group.
func (g *commitGroup) refuseTooLarge(refusal error) {
	if g.isAlone() || g.state != idle {
		g.failAll(refusal)
		return
	}
	g.tooMany = len(g.members)
	later := g.postponed // they may depend on the members, as a batch does on the one before it
	g.postponed = nil
	for len(g.members) > 0 {
		g.postpone(g.members[0])
	}
	g.postponed = append(g.postponed, later...)
}

// shrink makes the next version smaller than one that was too large. It returns the refusal if that is impossible.
func (k *collector) shrink(v *collection, refusal error) error {
	switch offers := v.decided(); {
	case offers > 1:
		k.mostOffers = offers / 2
	case len(v.accepted) == 1: // its writer then tries a version of its own, which has a smaller commitInfo
		v.accepted[0].refuse(refusal)
	default:
		return refusal
	}
	return nil
}

// offerRoom returns how many bytes of transactions this committer puts into an offer. A collector may have a higher
// limit, so it must not get what this committer would refuse. And a version that refuses the offer must fit, too.
func (c *Committer) offerRoom() int {
	return int(min(int64(offerfile.MaxBody), c.maxCommitBytes()-maxRefusalBytes))
}
