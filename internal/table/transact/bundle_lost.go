package transact

import (
	"context"
	"errors"
	"slices"
)

// The whole queue waits for a bundle, so a bundle repeats its attempts only while a claim may get it a turn. Then it
// sends back the transactions whose rows other writers keep changing. That only decides which of them run again, and
// where. The others are checked as in any attempt.

// endedByLosing reports whether the bundle has given way or spent its budget.
func (b *bundle) endedByLosing(err error) bool {
	losses := b.losses
	return len(losses) > 0 && errors.Is(err, losses[len(losses)-1])
}

// sendBackCauses sends back the transactions whose rows have changed since the last attempt began, and lets the others
// begin again. It sends back all if it finds no cause, or if they have begun again before.
//
// The oldest goes on by itself, where it can lose without holding up others. The rest come back to the queue: by
// themselves, each would need a version, and they might conflict with each other.
func (b *bundle) sendBackCauses(ctx context.Context) ([]answer, error) {
	var all []*transaction
	for _, c := range b.calls {
		if c.t.now.inQueue() {
			all = append(all, c.t)
		}
	}
	causes, err := b.causesAmong(ctx, all)
	if err != nil {
		return b.answers(Result{}, err), err
	}
	if len(causes) == 0 || b.run.again { // the engine may decide by files or statistics
		causes = all
	}
	slices.SortFunc(causes, byAge)
	losses := b.losses
	for i, t := range causes {
		t.budget.LoseWith(b.budget)
		t.lose(ctx, losses[len(losses)-1])
		if i == 0 && !t.budget.Spent() {
			t.on(outrun)
		} else {
			t.on(sentBack)
		}
	}
	answers := slices.Repeat([]answer{goOn}, len(b.calls))
	for i, c := range b.calls {
		if c.t.now.inQueue() {
			answers[i].route = sameGroup
		}
	}
	return answers, nil
}

// causesAmong returns the transactions whose reads have other rows in the newest version than in the bundle's.
func (b *bundle) causesAmong(ctx context.Context, all []*transaction) ([]*transaction, error) {
	newest, err := b.begin(ctx, true)
	if err != nil {
		return nil, err
	}
	otherDefinition := func(t *transaction) bool { return !t.tx.snapshot.Definition().Same(b.snapshot.Definition()) }
	suspects := slices.DeleteFunc(slices.Clone(all), otherDefinition)
	d, free := b.compare(ctx, b.snapshot.Txn, newest, suspects)
	defer free()
	return slices.DeleteFunc(suspects, func(t *transaction) bool { return !d.touches(t.tx.reads) }), nil
}
