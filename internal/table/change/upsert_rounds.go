package change

import (
	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/assign"
	"github.com/deltaskip/deltaskip/internal/table/clauses"
)

// A step sees what the earlier steps of its key have left, so clauses can't decide all steps at once. They decide in
// rounds: the first step of every key, then the second. The search does so for the rows of the table (upsert_find.go),
// and play for the rows that steps write (upsert_play.go).

// A pair is a step with the row that it matches.
type pair struct {
	step int32
	row  int32 // of a target; noRow if the step matches none
}

// A target has the rows that steps match.
type target struct {
	columns []arrow.Array // by their positions in the stored form; only those that the upsert reads are valid
	// positionOf returns where a row has its value of a column or field.
	positionOf func(row int32, path fieldPath) int
	atRisk     []bool // by column: it is guarded, and has a value. nil if no column is
}

// newTarget returns a target. Statistics may be false, so only the columns themselves say which of them are empty.
func (u *upsert) newTarget(columns []arrow.Array, positionOf func(row int32, path fieldPath) int) *target {
	t := &target{columns: columns, positionOf: positionOf}
	for _, c := range u.guarded {
		if columns[c].NullN() == columns[c].Len() {
			continue
		}
		if t.atRisk == nil {
			t.atRisk = make([]bool, len(columns))
		}
		t.atRisk[c] = true
	}
	return t
}

// locate returns the value of a column or field in a row.
func (t *target) locate(row int32, path fieldPath) (arrow.Array, int) {
	return path.in(t.columns[path[0]]), t.positionOf(row, path)
}

// inRounds passes each pair to apply, with the action of its clause. If apply returns true, the pair's row, which it
// may have changed, meets the next step of the key in the next round. inRounds overwrites the pairs.
func (u *upsert) inRounds(round []pair, t *target, apply func(*pair, clauses.Action) (bool, error)) (err error) {
	var run []pair
	var actions []clauses.Action
	pairs := &clauses.Pairs{Locate: func(i int, path []int) (arrow.Array, int) { return t.locate(run[i].row, path) }}
	for len(round) > 0 {
		next := round[:0]
		for ; len(round) > 0; round = round[len(run):] {
			list := u.selectRun(round, &pairs.Source)
			run = round[:pairs.Len()]
			if actions, err = list.Actions(actions, pairs); err != nil {
				return err
			}
			for i := range run {
				goesOn, err := apply(&run[i], actions[i])
				if err != nil {
					return err
				}
				if s := u.steps[run[i].step].next; goesOn && s != noStep {
					next = append(next, pair{s, run[i].row})
				}
			}
		}
		round = next
	}
	return nil
}

// selectRun returns the clauses of the first pair, and selects the source rows of the leading pairs that have them.
func (u *upsert) selectRun(round []pair, source *assign.Selection) clauses.List {
	const maxRun = 4096 // so that a run stays in the processor's cache
	member := u.steps[round[0].step].member
	matches := round[0].row != noRow
	source.Batch = u.members[member].batch
	source.Rows = source.Rows[:0]
	for _, p := range round[:min(len(round), maxRun)] {
		if u.steps[p.step].member != member || (p.row != noRow) != matches {
			break
		}
		source.Rows = append(source.Rows, int(u.steps[p.step].row))
	}
	if matches {
		return u.members[member].matched
	}
	return u.members[member].notMatched
}
