package change

import (
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// finishDrafts completes and checks the drafts that members insert, even if a later member replaces them. Then it lets
// the outcome refer to the finished rows.
func (u *upsert) finishDrafts(o *outcome) error {
	var steps []int32 // those of each member are together
	for s, step := range u.steps {
		if u.members[step.member].hasDrafts() && o.replaced[s].inserts {
			steps = append(steps, int32(s))
		}
	}
	if len(steps) == 0 {
		return nil
	}
	gathered, err := u.gather(o, steps)
	if err != nil {
		return err
	}
	defer gathered.Release()
	batches := []arrow.RecordBatch{u.rows}
	o.finished = make([]uint32, len(u.steps))
	for from, to := 0, 0; from < len(steps); from = to {
		one := u.steps[steps[from]].member
		for ; to < len(steps) && u.steps[steps[to]].member == one; to++ {
			o.finished[steps[to]] = uint32(u.rows.NumRows()) + uint32(to)
		}
		rows := gathered.NewSlice(int64(from), int64(to))
		finished, err := u.members[one].finish(o, steps[from:to], rows)
		rows.Release()
		if err != nil {
			return err
		}
		defer finished.Release()
		batches = append(batches, finished)
	}
	o.rows, err = u.concatenate(batches)
	return err
}

// gather returns the rows of some steps, with the values that they inherit. The caller releases the result.
func (u *upsert) gather(o *outcome, steps []int32) (arrow.RecordBatch, error) {
	columns := make([]arrow.Array, u.rows.NumCols())
	defer datacolumn.Release(columns)
	for c := range columns {
		var err error
		if columns[c], err = u.gatherValues(o, steps, fieldPath{c}); err != nil {
			return nil, err
		}
	}
	return array.NewRecordBatch(u.rows.Schema(), columns, int64(len(steps))), nil
}

// gatherValues is like gather for one column or field.
func (u *upsert) gatherValues(o *outcome, steps []int32, path fieldPath) (arrow.Array, error) {
	positions := make([]int, len(steps))
	for i, s := range steps {
		if earlier := o.replaced[s].step; earlier != noStep && u.inherits(&u.steps[s], path) {
			if at, found := slices.BinarySearch(steps, earlier); found { // don't walk a popular key's steps again
				positions[i] = positions[at]
				continue
			}
		}
		positions[i] = u.positionOf(o, s, path)
	}
	values, err := u.collect(o, path, positions)
	if err != nil || !slices.ContainsFunc(u.members, func(one *member) bool { return one.keepsBelow(path) }) {
		return values, err
	}
	defer values.Release()
	return u.gatherFields(o, steps, path, values.(*array.Struct))
}

// collect returns the values of a column or field at some positions of outcome.values. The caller releases the result.
func (u *upsert) collect(o *outcome, path fieldPath, positions []int) (arrow.Array, error) {
	all := path.in(o.values[path[0]])
	taken, err := datacolumn.Take(all, positions, u.mem)
	if err != nil {
		return nil, err
	}
	defer taken.Release()
	return datacolumn.Relabel(taken, all.DataType()), nil
}

// finish computes the generated columns of the rows of some steps, and checks the rows. The caller releases the result.
func (m *member) finish(o *outcome, steps []int32, rows arrow.RecordBatch) (arrow.RecordBatch, error) {
	table, err := m.upsert.view.forInserts()
	if err != nil {
		return nil, err
	}
	drafts := m.withComputedMissing(o, steps, rows)
	defer drafts.Release()
	var old arrow.RecordBatch
	var replaces []uint64
	if m.keepsGenerated {
		if old, replaces, err = m.predecessors(o, steps); err != nil {
			return nil, err
		}
		defer old.Release()
	}
	finished, err := table.Finish(drafts, old, replaces, m.upsert.mem)
	if bad, ok := errors.AsType[*datafile.RowError](err); ok && bad.Row >= 0 {
		bad.Row = int64(m.upsert.steps[steps[bad.Row]].row)
	}
	return finished, err
}

// withComputedMissing returns the rows of some steps without the values that they leave to the table: generated ones,
// and the identity values that they could not inherit. The caller releases the result.
func (m *member) withComputedMissing(o *outcome, steps []int32, rows arrow.RecordBatch) arrow.RecordBatch {
	identities := m.upsert.view.Files.IdentityColumns()
	columns := slices.Clone(rows.Columns())
	for _, g := range m.computed {
		c := g.position
		isIdentity := slices.Contains(identities, rows.ColumnName(c))
		missing := bitset.New(len(steps))
		for i, s := range steps {
			inherited := isIdentity && (columns[c].IsValid(i) || m.upsert.positionOf(o, s, fieldPath{c}) >= o.firstOld)
			bitset.SetIf(missing, i, g.lacks(int(m.upsert.steps[s].row)) && !inherited)
		}
		columns[c] = datacolumn.MarkMissing(columns[c], missing)
		defer columns[c].Release()
	}
	return array.NewRecordBatch(rows.Schema(), columns, rows.NumRows())
}

// predecessors returns the generated columns and their sources in the rows that some steps replace, as
// [datafile.Table.Finish] takes them. The caller releases the batch.
func (m *member) predecessors(o *outcome, steps []int32) (old arrow.RecordBatch, replaces []uint64, err error) {
	all := m.upsert.rows.Schema()
	replaces = bitset.New(len(steps))
	positions := make([]int, len(steps))
	for i, s := range steps {
		position, exists := m.upsert.predecessor(o, s)
		positions[i] = position
		bitset.SetIf(replaces, i, exists)
	}
	fields := make([]arrow.Field, len(m.generating))
	columns := make([]arrow.Array, len(m.generating))
	defer datacolumn.Release(columns)
	for i, name := range m.generating {
		c := all.FieldIndices(name)[0]
		fields[i] = all.Field(c)
		if columns[i], err = m.upsert.collect(o, fieldPath{c}, positions); err != nil {
			return nil, nil, err
		}
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, int64(len(steps))), replaces, nil
}

// predecessor returns the last row before that of step s that is no draft, and so has its generated values. If there is
// none, it returns the step's own row, and false.
func (u *upsert) predecessor(o *outcome, s int32) (position int, exists bool) {
	for replaced := o.replaced[s]; ; replaced = o.replaced[replaced.step] {
		switch {
		case replaced.old != noRow:
			return o.firstOld + int(replaced.old), true
		case replaced.step == noStep:
			return int(u.steps[s].stored), false
		case !u.members[u.steps[replaced.step].member].hasDrafts():
			return int(u.steps[replaced.step].stored), true
		}
	}
}
