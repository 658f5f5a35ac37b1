package change

import (
	"cmp"
	"context"
	"errors"
	"slices"
)

// The whole queue waits for a batch, so a batch repeats its attempts only while a claim may get it a turn. Then it
// dismisses the candidates whose rows other writers keep changing. That only decides which of them run again, and
// where. The others are checked as in any attempt.

// endedByLosing reports whether the batch has given way or spent its budget.
func (b *batch) endedByLosing(err error) bool {
	lost := b.x.result.Conflicts
	return len(lost) > 0 && errors.Is(err, lost[len(lost)-1])
}

// dismissCauses dismisses the candidates whose rows have changed since the last attempt began. It dismisses all if it
// finds none, or if the batch has lost again without the first causes. It returns how many are left.
//
// The oldest goes on by itself, where it can lose without holding up others. The rest come back to the queue: by
// themselves, each would need a version, and they might conflict with each other.
func (b *batch) dismissCauses(ctx context.Context, again bool) (left int, err error) {
	var all []*candidate
	for _, c := range b.calls {
		if !c.dismissed {
			all = append(all, c.candidate)
		}
	}
	causes, err := b.overtaken(ctx, all)
	if err != nil {
		return 0, err
	}
	if len(causes) == 0 || again { // the engine may decide by files or statistics
		causes = all
	}
	slices.SortFunc(causes, func(x, y *candidate) int { return cmp.Compare(x.tx.t.number, y.tx.t.number) })
	lost := b.x.result.Conflicts
	for i, c := range causes {
		c.lose(lost[len(lost)-1])
		c.dismissed = true
		c.firstLoss = b.x.firstLoss
		c.goesAlone = i == 0
	}
	return len(all) - len(causes), nil
}

// overtaken returns the candidates whose reads have other rows in the newest version than in the batch's.
func (b *batch) overtaken(ctx context.Context, all []*candidate) (changed []*candidate, err error) {
	newest, err := b.begin(ctx, true)
	if err != nil {
		return nil, err
	}
	otherDefinition := func(c *candidate) bool { return !c.tx.snapshot.definition.Same(b.snapshot.definition) }
	candidates := slices.DeleteFunc(slices.Clone(all), otherDefinition)
	for i, reason := range b.changedFor(ctx, b.snapshot.Txn, newest, candidates...) {
		if reason != nil {
			changed = append(changed, candidates[i])
		}
	}
	return changed, nil
}
