package clauses

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/table/assign"
	"github.com/deltaskip/deltaskip/params"
)

// NoRow stands for the source row of a target row that has none.
const NoRow = keys.None

// A Decision says what becomes of some rows of the target.
type Decision struct {
	Clauses []*Clause // by row; nil if the row stays as it is
	Sources []int32   // by row: the source row that it matches, or NoRow
	// Matches stand for all source rows that have matched, for [Merge.Unmatched]. A number may repeat.
	Matches []int64
}

// These limit a block of pairs. Each pair has a copy of its values, and a long value may be in all pairs.
const (
	pairsAtOnce = 1 << 13
	bytesAtOnce = 8 << 20
)

// Decide finds the clause for each row of a batch. keyOf has the number of each row's key among [Reads].Keys, or
// [keys.None]. If it is nil, the batch needs the key columns, too. compared is called after each block of pairs.
//
// If a row matches several source rows, the error is a [*params.KeyError].
func (m *Merge) Decide(
	ctx context.Context, target arrow.RecordBatch, keyOf []int32, compared func(pairs int),
) (*Decision, error) {
	n := int(target.NumRows())
	d := &deciding{Merge: m, target: target}
	pairBytes := 1 + m.widestSource + widestRow(target)
	d.blockLen = int(max(1, min(pairsAtOnce, bytesAtOnce/pairBytes)))
	d.Clauses = make([]*Clause, n)
	d.Sources = slices.Repeat([]int32{NoRow}, n)
	rows, keyOf, err := d.candidates(keyOf)
	if err != nil {
		return nil, err
	}
	if m.pairFilter == nil {
		err = d.matchByKeys(rows, keyOf)
	} else {
		err = d.matchPairs(ctx, rows, keyOf, compared)
	}
	if err != nil {
		return nil, err
	}
	return &d.Decision, d.chooseClauses()
}

// deciding is one call of Decide.
type deciding struct {
	*Merge
	Decision
	target   arrow.RecordBatch
	blockLen int // how many pairs are tested at once
}

// candidates returns the rows that pass the target's own conditions, with their keys.
func (d *deciding) candidates(given []int32) (rows []int, keyOf []int32, err error) {
	if len(d.first) == 0 {
		return nil, nil, nil
	}
	var among []int
	if given != nil { // the conditions must not fail for rows that only BY SOURCE has asked for
		among = make([]int, 0, len(given))
		for row, key := range given {
			if key != keys.None {
				among = append(among, row)
			}
		}
	}
	all := d.Pairs(d.target, among, nil)
	defer all.Release()
	if rows, err = passing(d.targetFilter, all); err != nil {
		return nil, nil, err
	}
	keyOf = make([]int32, len(rows))
	for i, position := range rows {
		rows[i] = all.Target.Row(position)
		if given != nil {
			keyOf[i] = given[rows[i]]
		}
	}
	if given != nil || d.hashed == nil {
		return rows, keyOf, nil
	}
	left := d.Pairs(d.target, rows, nil)
	defer left.Release()
	values, err := d.valuesOf(d.targetKeys, left)
	if err != nil {
		return nil, nil, err
	}
	defer datacolumn.Release(values)
	return rows, d.hashed.Find(values), nil
}

// matchByKeys matches rows if their keys alone decide. It notes keys, and not source rows, so many rows with one key on
// both sides cost their sum and not their product.
func (d *deciding) matchByKeys(rows []int, keyOf []int32) error {
	for i, key := range keyOf {
		if key == keys.None {
			continue
		}
		source := d.first[key]
		if other := d.next[source]; other != keys.None && !d.allowsSeveral() {
			return d.severalMatches(source, other)
		}
		d.Sources[rows[i]] = source
		d.Matches = append(d.Matches, int64(key))
	}
	return nil
}

func widestRow(batch arrow.RecordBatch) (bytes int64) {
	for _, a := range batch.Columns() {
		bytes += datacolumn.Widest(a)
	}
	return bytes
}

// matchPairs tests the pairs that have equal keys, block by block.
func (d *deciding) matchPairs(ctx context.Context, rows []int, keyOf []int32, compared func(pairs int)) error {
	var targets, sources []int
	for i, key := range keyOf {
		if key == keys.None {
			continue
		}
		for source := d.first[key]; source != keys.None; source = d.next[source] {
			targets = append(targets, rows[i])
			sources = append(sources, int(source))
			if len(targets) < d.blockLen {
				continue
			}
			if err := d.matchBlock(ctx, targets, sources); err != nil {
				return err
			}
			compared(len(targets))
			targets, sources = targets[:0], sources[:0]
		}
	}
	if len(targets) == 0 {
		return nil
	}
	return d.matchBlock(ctx, targets, sources)
}

func (d *deciding) matchBlock(ctx context.Context, targets, sources []int) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	block := d.Pairs(d.target, targets, sources)
	defer block.Release()
	matches, err := d.pairFilter.Holds(block, bitset.Range(0, len(targets)))
	if err != nil {
		return err
	}
	for i := range bitset.Each(matches) {
		source := int32(sources[i])
		if earlier := d.Sources[targets[i]]; earlier != NoRow && !d.allowsSeveral() {
			return d.severalMatches(earlier, source)
		}
		d.Sources[targets[i]] = source
		d.Matches = append(d.Matches, int64(source))
	}
	if len(d.Matches) > 2*len(d.next)+pairsAtOnce { // most of them repeat
		slices.Sort(d.Matches)
		d.Matches = slices.Compact(d.Matches)
	}
	return nil
}

// allowsSeveral reports whether a target row may match several source rows. Spark allows it if the statement only
// inserts, or if it deletes all rows that match.
func (m *Merge) allowsSeveral() bool {
	onlyInserts := len(m.Matched)+len(m.BySource) == 0
	return onlyInserts || len(m.Matched) == 1 && m.Matched[0].When == nil && m.Matched[0].Action == Delete
}

// severalMatches returns the error about two source rows that match one target row.
func (m *Merge) severalMatches(first, second int32) error {
	row := m.sourcePairs([]int{int(second)})
	defer row.Release()
	read, err := assign.Read(row, m.onColumns)
	if err != nil {
		return err
	}
	defer datacolumn.Release(read.Arrays)
	key := cmp.Or(describe(read, 0), "(none)")
	return &params.KeyError{Row: int(second), Key: key, Reason: fmt.Sprintf(
		"row %d matches the same row of the table: keep one source row for each key, or let ON tell them apart", first)}
}

// chooseClauses gives the rows their clauses, once their source rows are known.
func (d *deciding) chooseClauses() error {
	var matched, sources, unmatched []int
	for row, source := range d.Sources {
		switch {
		case source == NoRow && len(d.BySource) > 0:
			unmatched = append(unmatched, row)
		case source != NoRow && len(d.Matched) > 0:
			matched = append(matched, row)
			sources = append(sources, int(source))
		}
	}
	for start := 0; start < len(matched); start += d.blockLen {
		end := min(start+d.blockLen, len(matched))
		if err := d.choose(d.Matched, matched[start:end], sources[start:end]); err != nil {
			return err
		}
	}
	return d.choose(d.BySource, unmatched, nil)
}

func (d *deciding) choose(list List, rows, sources []int) error {
	if len(rows) == 0 {
		return nil
	}
	p := d.Pairs(d.target, rows, sources)
	defer p.Release()
	chosen, err := list.Decide(p)
	if err != nil {
		return err
	}
	for c, pairs := range chosen {
		for i := range bitset.Each(pairs) {
			d.Clauses[rows[i]] = list[c]
		}
	}
	return nil
}
