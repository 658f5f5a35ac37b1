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
func (m *merge) finishDrafts(o *outcome) error {
	var steps []int32 // those of each member are together
	for s, step := range m.steps {
		if m.members[step.member].hasDrafts() && o.replaced[s].inserts {
			steps = append(steps, int32(s))
		}
	}
	if len(steps) == 0 {
		return nil
	}
	gathered, err := m.gather(o, steps)
	if err != nil {
		return err
	}
	defer gathered.Release()
	batches := []arrow.RecordBatch{m.rows}
	o.finished = make([]uint32, len(m.steps))
	for from, to := 0, 0; from < len(steps); from = to {
		one := m.steps[steps[from]].member
		for ; to < len(steps) && m.steps[steps[to]].member == one; to++ {
			o.finished[steps[to]] = uint32(m.rows.NumRows()) + uint32(to)
		}
		rows := gathered.NewSlice(int64(from), int64(to))
		finished, err := m.members[one].finish(o, steps[from:to], rows)
		rows.Release()
		if err != nil {
			return err
		}
		defer finished.Release()
		batches = append(batches, finished)
	}
	o.rows, err = m.concatenate(batches)
	return err
}

// gather returns the rows of some steps, with the values that they inherit. The caller releases the result.
func (m *merge) gather(o *outcome, steps []int32) (arrow.RecordBatch, error) {
	columns := make([]arrow.Array, m.rows.NumCols())
	defer datacolumn.Release(columns)
	for c := range columns {
		var err error
		if columns[c], err = m.gatherValues(o, steps, fieldPath{c}); err != nil {
			return nil, err
		}
	}
	return array.NewRecordBatch(m.rows.Schema(), columns, int64(len(steps))), nil
}

// gatherValues is like gather for one column or field.
func (m *merge) gatherValues(o *outcome, steps []int32, path fieldPath) (arrow.Array, error) {
	values, err := m.collect(steps, path, func(s int32) place { return m.fieldOf(o, s, path) })
	if err != nil || !slices.ContainsFunc(m.members, func(one *member) bool { return one.keepsBelow(path) }) {
		return values, err
	}
	defer values.Release()
	return m.gatherFields(o, steps, path, values.(*array.Struct))
}

// collect returns a value of a column or field for each of some steps. The caller releases the result.
func (m *merge) collect(steps []int32, path fieldPath, placeOf func(s int32) place) (arrow.Array, error) {
	own := path.in(m.rows.Column(path[0]))
	pieces := []arrow.Array{own}
	offsets := map[arrow.RecordBatch]int{}
	total := own.Len()
	positions := make([]int, len(steps))
	for i, s := range steps {
		p := placeOf(s)
		positions[i] = p.row
		if p.batch == m.rows {
			continue
		}
		if _, known := offsets[p.batch]; !known {
			pieces = append(pieces, path.in(p.column(m.rows.ColumnName(path[0]))))
			offsets[p.batch] = total
			total += int(p.batch.NumRows())
		}
		positions[i] += offsets[p.batch]
	}
	all, err := array.Concatenate(pieces, m.mem)
	if err != nil {
		return nil, err
	}
	taken, err := datacolumn.Take(all, positions, m.mem)
	all.Release()
	if err != nil {
		return nil, err
	}
	defer taken.Release()
	return datacolumn.Relabel(taken, own.DataType()), nil
}

// finish computes the generated columns of the rows of some steps, and checks the rows. The caller releases the result.
func (m *member) finish(o *outcome, steps []int32, rows arrow.RecordBatch) (arrow.RecordBatch, error) {
	table, err := m.merge.view.forInserts()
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
	finished, err := table.Finish(drafts, old, replaces, m.merge.mem)
	if bad, ok := errors.AsType[*datafile.RowError](err); ok && bad.Row >= 0 {
		bad.Row = int64(m.merge.steps[steps[bad.Row]].row)
	}
	return finished, err
}

// withComputedMissing returns the rows of some steps without the values that they leave to the table: generated ones,
// and the identity values that they could not inherit. The caller releases the result.
func (m *member) withComputedMissing(o *outcome, steps []int32, rows arrow.RecordBatch) arrow.RecordBatch {
	identities := m.merge.view.Files.IdentityColumns()
	columns := slices.Clone(rows.Columns())
	for _, g := range m.computed {
		c := g.position
		isIdentity := slices.Contains(identities, rows.ColumnName(c))
		missing := bitset.New(len(steps))
		for i, s := range steps {
			inherited := isIdentity && (columns[c].IsValid(i) || m.merge.valueOf(o, s, c).batch != m.merge.rows)
			bitset.SetIf(missing, i, g.lacks(int(m.merge.steps[s].row)) && !inherited)
		}
		columns[c] = datacolumn.MarkMissing(columns[c], missing)
		defer columns[c].Release()
	}
	return array.NewRecordBatch(rows.Schema(), columns, rows.NumRows())
}

// predecessors returns the generated columns and their sources in the rows that some steps replace, as
// [datafile.Table.Finish] takes them. The caller releases the batch.
func (m *member) predecessors(o *outcome, steps []int32) (old arrow.RecordBatch, replaces []uint64, err error) {
	all := m.merge.rows.Schema()
	replaces = bitset.New(len(steps))
	for i, s := range steps {
		_, exists := m.merge.predecessor(o, s)
		bitset.SetIf(replaces, i, exists)
	}
	placeOf := func(s int32) place {
		p, _ := m.merge.predecessor(o, s)
		return p
	}
	fields := make([]arrow.Field, len(m.generating))
	columns := make([]arrow.Array, len(m.generating))
	defer datacolumn.Release(columns)
	for i, name := range m.generating {
		c := all.FieldIndices(name)[0]
		fields[i] = all.Field(c)
		if columns[i], err = m.merge.collect(steps, fieldPath{c}, placeOf); err != nil {
			return nil, nil, err
		}
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, int64(len(steps))), replaces, nil
}

// predecessor returns the last row before that of step s that is no draft, and so has its generated values. If there is
// none, it returns the step's own row, and false.
func (m *merge) predecessor(o *outcome, s int32) (_ place, exists bool) {
	for replaced := o.replaced[s]; ; replaced = o.replaced[replaced.step] {
		switch {
		case replaced.old != noRow:
			return o.old.values(replaced.old), true
		case replaced.step == noStep:
			return place{m.rows, int(m.steps[s].stored)}, false
		case !m.members[m.steps[replaced.step].member].hasDrafts():
			return place{m.rows, int(m.steps[replaced.step].stored)}, true
		}
	}
}
