package change

import (
	"errors"
	"slices"

	"github.com/deltaskip/deltaskip/internal/data/keys"
)

// During a rolling deployment, each group may have many upserts that would erase a value. Splitting the group until
// each of them fails alone would stall the others. So one pass finds them, commits nothing, and ends with errLosses.
// [live.Table.Do] confirms that the version is the newest. Then each member takes one of three routes:
//
//	final        It would erase a value of a stored row, so it is refused.
//	AfterGroup   It would only erase a value that an earlier member writes. That member may never commit, so the call
//	             waits for the outcome. Later members with one of its keys wait, too, and so stay in order.
//	AtOnce       The others begin again at once. A refused member may have hidden a loss, which the next pass finds.
//
// A row that a member replaces without naming it is a loss, too (upsert_match.go).

// errLosses says that members of a group would erase values. Their answers have the details.
var errLosses = errors.New("an upsert of the group would erase a value")

// A stepLoss is the error of a step that would erase a value.
type stepLoss struct {
	step int32
	err  error
}

// refuse notes that a member would erase a value. It returns the loss instead if the upsert has no other request.
func (u *upsert) refuse(one *member, loss error) error {
	if u.refusals == nil {
		return loss
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.refusals[one] == nil {
		u.refusals[one] = loss
	}
	return nil
}

// settleLosses returns an error if the search or the outcome has found a loss.
func (u *upsert) settleLosses() error {
	for _, loss := range u.outcome.losses {
		member := u.steps[loss.step].member
		refusal := u.wouldErase[loss.step]                    // as if the member had come first, which is a valid order
		if u.refusals == nil || member == u.steps[0].member { // there is no earlier member to wait for
			refusal = loss.err
		}
		if refusal == nil {
			continue
		}
		if err := u.refuse(u.members[member], refusal); err != nil {
			return err
		}
	}
	if len(u.refusals)+len(u.outcome.losses) > 0 {
		return errLosses
	}
	return nil
}

// answersAfterLosses returns the answers of an upsert that has ended with errLosses.
func (u *upsert) answersAfterLosses(result Result) []Answer {
	hasLoss := make([]bool, len(u.members))
	for _, loss := range u.outcome.losses {
		hasLoss[u.steps[loss.step].member] = true
	}
	waiting := map[int32]bool{} // the keys of the members that wait
	waits := func(key int32) bool { return key != keys.None && waiting[key] }
	answers := make([]Answer, len(u.members))
	for i, one := range u.members {
		switch {
		case u.refusals[one] != nil:
			answers[i] = Answer{Attempts: result.Attempts, Err: u.refusals[one]}
		case hasLoss[i] || slices.ContainsFunc(one.keyOf, waits):
			answers[i].Again = AfterGroup
			for _, key := range one.keyOf {
				waiting[key] = true
			}
		default:
			answers[i].Again = AtOnce
		}
	}
	return answers
}
