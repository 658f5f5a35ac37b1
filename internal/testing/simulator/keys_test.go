package simulator

import (
	"cmp"
	"context"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/table/change"
)

// A keyed is a batch of rows that replace or delete the rows of the table with the same keys. No two of its rows have
// the same key.
type keyed struct {
	columns     []string
	rows        []row
	deleted     []bool // rows that only delete
	keepNewer   bool   // rows of the table with a larger x stay
	replacesAll bool   // a row may replace several rows, or one with another declared key
}

// A key has the values of the key columns.
type key [2]int64

// keyOf returns the key of a row. It returns false if a value is NULL, because NULL equals no value.
func keyOf(columns []string, r row) (k key, ok bool) {
	for i, name := range columns {
		switch name {
		case "id":
			k[i] = r.id
		case "k":
			k[i] = int64(r.k)
		case "p":
			if !r.p.ok {
				return k, false
			}
			k[i] = int64(r.p.v)
		default:
			panic("no key column " + name)
		}
	}
	return k, true
}

// Writers upsert the same few ids that no other operation inserts, so that they race to insert a new key.
const (
	sharedIDs   = 4
	firstShared = 500
)

// keyed draws a batch.
func (p *planner) keyed() keyed {
	b := keyed{columns: pick(p.d, []string{"id"}, []string{"k"}, []string{"k", "p"}), keepNewer: p.d.once(3)}
	declared := cmp.Or(p.world.properties["deltaskip.keys"], "id")
	b.replacesAll = b.columns[0] != "id" || declared != "id" // only the ids are unique
	has, ids := map[key]bool{}, map[int64]bool{}
	for _, r := range p.newRows(1 + p.d.IntN(5)) {
		if b.columns[0] == "id" && !p.d.once(4) {
			r.id = pick(p.d, p.d.Int64N(idsOfOne), firstShared+p.d.Int64N(sharedIDs))
		}
		if k, ok := keyOf(b.columns, r); ok && !has[k] && !ids[r.id] {
			has[k], ids[r.id] = true, true
			b.rows, b.deleted = append(b.rows, r), append(b.deleted, p.d.once(5))
		}
	}
	return b
}

// does returns the changes that an upsert of the batch makes.
func (b keyed) does(visible []row) changes {
	at := map[key]int{}
	for i, r := range b.rows {
		k, _ := keyOf(b.columns, r)
		at[k] = i
	}
	out, stays := changes{}, map[int]bool{}
	for _, r := range visible {
		k, ok := keyOf(b.columns, r)
		i, found := at[k]
		if !ok || !found {
			continue
		}
		if x := b.rows[i].x; b.keepNewer && r.x.ok && (!x.ok || r.x.v > x.v) {
			stays[i] = true
		} else {
			out[r.id] = opt[row]{}
		}
	}
	for i, r := range b.rows {
		if !stays[i] && !b.deleted[i] {
			out[r.id] = some(r)
		}
	}
	return out
}

// upsert replaces rows by their keys.
func (w *writer) upsert(ctx context.Context, p *planner, t *work) (change.Result, error) {
	b := p.keyed()
	t.kind, t.does = "upsert", b.does
	batch := b.batch()
	defer batch.Release()
	return w.table.UpsertWith(ctx, b.options(), batch)
}

func (b keyed) options() change.UpsertOptions {
	o := change.UpsertOptions{Keys: b.columns, Deleted: "gone", ReplaceAllMatches: b.replacesAll}
	if b.keepNewer {
		o.OrderBy, o.KeepNewer = "x", true
	}
	return o
}

// batch returns the rows with a column that says which of them only delete.
func (b keyed) batch() arrow.RecordBatch {
	rows := batchOf(b.rows, false)
	defer rows.Release()
	gone := array.NewBooleanBuilder(memory.DefaultAllocator)
	defer gone.Release()
	gone.AppendValues(b.deleted, nil)
	column := gone.NewArray()
	defer column.Release()
	fields := append(rows.Schema().Fields(), arrow.Field{Name: "gone", Type: arrow.FixedWidthTypes.Boolean})
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), append(rows.Columns(), column), rows.NumRows())
}

// deleteKeys deletes rows by their keys.
func (w *writer) deleteKeys(ctx context.Context, p *planner, t *work) (change.Result, error) {
	b := p.keyed()
	b.keepNewer = false
	for i := range b.deleted {
		b.deleted[i] = true
	}
	t.kind, t.does = "delete keys", b.does
	rows := batchOf(b.rows, false)
	defer rows.Release()
	var fields []arrow.Field
	var columns []arrow.Array
	for _, name := range b.columns {
		i := rows.Schema().FieldIndices(name)[0]
		fields, columns = append(fields, rows.Schema().Field(i)), append(columns, rows.Column(i))
	}
	batch := array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, rows.NumRows())
	defer batch.Release()
	return w.table.DeleteKeys(ctx, batch)
}
