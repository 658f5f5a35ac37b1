package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
)

// Limits of a version that a collector writes. Its first offer may exceed the number of members.
const (
	maxSharedMembers = 1000
	maxSharedBytes   = 8 << 20
	maxRefused       = 1000
)

// refuseOperation is the operation of a version that only refuses offers.
const refuseOperation = "REFUSE OFFERS"

// A collection is a version that decides offers.
type collection struct {
	version           versionBuilder
	accepted, refused []*pendingOffer // refused has those of which no transaction is accepted
	record            offerfile.Record
	bytes             int        // of the accepted offers
	calls             int        // see [commitGroup.calls]
	folded            *candidate // what is written
	singles           int        // collector.singles after this version
}

// assemble returns the version after head, or nil if no offer needs one. The oldest offer comes first, so none waits
// forever.
func (k *collector) assemble(ctx context.Context, head *deltalog.Head) (*collection, error) {
	v := &collection{}
	defer v.version.release()
	checking, cancel := alarm.WithTimeout(ctx, k.c.writer.Timeout(checkTime))
	defer cancel()
	room := int(min(maxSharedBytes, k.c.maxCommitBytes()))
	for _, p := range k.pending {
		switch {
		case !p.ready(head):
		case k.mostOffers > 0 && v.decided() == k.mostOffers:
		case p.refusal != "":
			v.refuse(p, p.refusal)
		case v.hasRoomFor(p, room) && checking.Err() == nil:
			v.take(checking, p)
		}
	}
	if v.decided() == 0 || ctx.Err() != nil {
		return nil, ctx.Err()
	}
	v.singles = min(k.singles+1, maxSingles)
	if len(v.accepted) > 1 {
		v.singles = 0
	}
	if k.c.isSuspended() { // so that no writer relies on this collector
		v.singles = maxSingles
	}
	err := v.fold(ctx, k.c, head)
	if err != nil && len(v.accepted) > 0 { // each writer then checks its own transactions, and gets its own errors
		for _, p := range v.accepted {
			p.refuse(err)
		}
		return nil, nil
	}
	return v, err
}

// decided returns how many offers the version decides.
func (v *collection) decided() int { return len(v.accepted) + len(v.refused) }

func (v *collection) hasRoomFor(p *pendingOffer, bytes int) bool {
	return len(v.accepted) == 0 ||
		v.version.size+len(p.members) <= maxSharedMembers && v.bytes+len(p.data) <= bytes
}

func (v *collection) refuse(p *pendingOffer, reason string) {
	if len(v.refused) < maxRefused {
		v.refused = append(v.refused, p)
		v.record.Refused = append(v.record.Refused, offerfile.Refusal{Offer: p.String(), Reason: reason})
	}
}

// errMisfit is the reason for refusing a transaction that would wait for a later version if it were offered alone.
var errMisfit = errors.New("it can't share a version with the others")

// take makes the transactions of an offer members, as far as they can be. One version decides all of them, so the offer
// can only wait as a whole. These refusals hold only if the version is written: otherwise the offer is checked again.
func (v *collection) take(ctx context.Context, p *pendingOffer) {
	failure := p.failure
	taken, waits := 0, false
	for _, m := range p.members {
		joined, err := v.version.add(ctx, m.checker, m.candidate)
		switch {
		case joined:
			taken++
			v.calls += m.calls
			v.record.Accepted = append(v.record.Accepted, recordOf(m.candidate, p.String()))
		case err == nil:
			waits = true
		default:
			failure = cmp.Or(failure, err)
		}
	}
	if taken == 0 {
		if !waits {
			v.refuse(p, refusalOf(failure))
		}
		return
	}
	v.accepted = append(v.accepted, p)
	v.bytes += len(p.data)
	if left := len(p.offered) - taken; left > 0 {
		reason := fmt.Sprintf("%d of its %d transactions, such as: %s",
			left, len(p.offered), refusalOf(cmp.Or(failure, errMisfit)))
		v.record.Refused = append(v.record.Refused, offerfile.Refusal{Offer: p.String(), Reason: reason})
	}
}

// fold makes the one transaction that is written. It gets its timestamp as any other that read head.
func (v *collection) fold(ctx context.Context, c *Committer, head *deltalog.Head) (err error) {
	txn := &Transaction{CommitInfo: v.describe(c)}
	if err := txn.readHead(head); err != nil {
		return err
	}
	if v.folded, err = v.version.fold(c.checker, txn); err != nil {
		return err
	}
	v.folded.now = c.o.Clock.Now().UnixMilli()
	return v.folded.stamp(ctx, c)
}

// describe returns the commitInfo of the version.
func (v *collection) describe(c *Committer) *action.CommitInfo {
	info := &action.CommitInfo{}
	if len(v.accepted) > 0 {
		info = v.version.describe()
	} else {
		info.SetString("operation", refuseOperation)
		info.SetString("engineInfo", "deltaskip")
		info.SetBool("isBlindAppend", true)
	}
	info.SetString("txnId", uuid.NewV4().String())
	info.SetInt("timestamp", c.o.Clock.Now().UnixMilli())
	info.Set("inCommitTimestamp", nil)
	info.SetBool(collectingKey, v.singles < maxSingles)
	v.record.Collector = c.writer.Name()
	writeRecord(info, &v.record)
	return info
}
