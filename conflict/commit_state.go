package conflict

import (
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/logstore"
)

// A writeState is what a unit knows about the effect of its writes. Exactly once rests on two rules:
//
//   - A unit moves on to another version, or tells a caller "not committed", only in state idle.
//   - A caller is told "committed" only if the commit is in force: in the log, and not in its cleaned-up past.
//
// A unit that gives up in any other state answers with an [OutcomeUnknownError]. The package comment has a picture.
type writeState uint8

const (
	// idle means that no write has taken effect, and none still can.
	idle writeState = iota
	// sending: the only write that can take effect is under way. A unit stays here if the store panics.
	sending
	// contested: the store answered that the version exists. The commit there may still be the unit's own, because the
	// store's library may have repeated a request whose first answer was lost. No request is under way.
	contested
	// inDoubt: a write got no answer, and may take effect at any later time. Not finding it in the log proves nothing.
	// Only a commit of that version ends the doubt, so the unit writes the same version again.
	inDoubt
	// offered: other processes may commit the transaction as a member of any version in the offer's window. Only the
	// log takes an offer back: see shared.go.
	offered
	// written: the unit's commit exists under the name of a version. That name may have been free only because a
	// clean-up had deleted another commit: see commit_buried.go.
	written
	// committed: the unit's commit is a part of the table.
	committed
)

// A writeEvent is something that a unit does or learns.
type writeEvent uint8

const (
	send      writeEvent = iota // a write begins
	makeOffer                   // an offer is made

	// Answers of the store to a write.
	accepted
	exists
	rejected // any failure that certainly had no effect
	noAnswer

	// What reading the log shows.
	foundOwn   // the unit's commit
	foundOther // another commit has the version that was tried, so no write of that version can take effect any more
	notFound   // the log doesn't have the unit's commit now
	returned   // a version has refused the offer, or the last version of its window is another commit
	inForce    // the unit's commit is a part of the table
	buried     // it lies in the log's past, where no reader looks
)

// transitions has the next state for every event that can occur in a state.
var transitions = [...]map[writeEvent]writeState{
	// An idle unit finds its own commit if an earlier call committed a transaction with the same id.
	idle:      {send: sending, makeOffer: offered, foundOwn: written, foundOther: idle, notFound: idle},
	sending:   {accepted: written, exists: contested, rejected: idle, noAnswer: inDoubt},
	contested: {send: inDoubt, foundOwn: written, foundOther: idle, notFound: idle},
	// The answer to a repeated write says nothing about the earlier one, unless it is a success.
	inDoubt: {
		send: inDoubt, accepted: written, exists: inDoubt, rejected: inDoubt, noAnswer: inDoubt,
		foundOwn: written, foundOther: idle, notFound: inDoubt,
	},
	offered:   {foundOwn: written, returned: idle},
	written:   {inForce: committed, buried: idle},
	committed: {},
}

// on moves the unit to its next state. Nothing else assigns u.state. An event that the table lacks is a bug. The panic
// ends the unit, with an unknown outcome unless it is idle.
func (u *unit) on(e writeEvent) {
	next, ok := transitions[u.state][e]
	if !ok {
		panic(fmt.Sprintf("event %d cannot occur in write state %d", e, u.state))
	}
	u.state = next
	if next == sending || next == inDoubt {
		return
	}
	u.doubt.end()
	for _, m := range u.members {
		if next == idle && m.ticket != nil {
			m.ticket.endWrite()
		}
	}
}

// eventOf classifies the store's answer to a write.
func eventOf(answer error) writeEvent {
	switch {
	case answer == nil:
		return accepted
	case errors.Is(answer, logstore.ErrOutcomeUnknown):
		return noAnswer
	case errors.Is(answer, logstore.ErrExists):
		return exists
	}
	return rejected
}
