package table

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/randomrows"
	"github.com/deltaskip/deltaskip/schema"
)

// A loan is a batch in memory of its own, as a program has it that fills the same slices again and again.
type loan struct {
	arrow.RecordBatch
	mem     *memory.CheckedAllocator
	buffers [][]byte
}

func newLoan(batch arrow.RecordBatch) *loan {
	l := &loan{mem: memory.NewCheckedAllocator(memory.NewGoAllocator())}
	var columns []arrow.Array
	for _, a := range batch.Columns() {
		data := l.copy(a.Data())
		defer data.Release()
		column := array.MakeFromData(data)
		defer column.Release()
		columns = append(columns, column)
	}
	l.RecordBatch = array.NewRecordBatch(batch.Schema(), columns, batch.NumRows())
	return l
}

func (l *loan) copy(d arrow.ArrayData) *array.Data {
	buffers := make([]*memory.Buffer, len(d.Buffers()))
	for i, b := range d.Buffers() {
		if b != nil {
			buffers[i] = memory.NewResizableBuffer(l.mem)
			defer buffers[i].Release()
			buffers[i].Resize(b.Len())
			copy(buffers[i].Bytes(), b.Bytes())
			l.buffers = append(l.buffers, buffers[i].Bytes())
		}
	}
	if d.DataType().ID() == arrow.DICTIONARY {
		words := l.copy(d.Dictionary())
		defer words.Release()
		return array.NewDataWithDictionary(d.DataType(), d.Len(), buffers, d.NullN(), d.Offset(), words)
	}
	children := make([]arrow.ArrayData, len(d.Children()))
	for i, child := range d.Children() {
		children[i] = l.copy(child)
		defer children[i].Release()
	}
	return array.NewData(d.DataType(), d.Len(), buffers, children, d.NullN(), d.Offset())
}

// end overwrites the batch, and checks that nothing has retained a part of it. l may be nil.
func (l *loan) end(t *testing.T) {
	if l == nil {
		return
	}
	for _, b := range l.buffers {
		clear(b)
	}
	l.Release()
	if n := l.mem.CurrentAlloc(); n != 0 {
		t.Errorf("%d bytes of a borrowed batch were not released", n)
	}
}

// A lender has batches with the columns id and c, in random layouts. The table has a file with the ids of each batch.
type lender struct {
	stock
	ctx     context.Context
	batches []arrow.RecordBatch
	keys    []arrow.RecordBatch // the ids of each batch
	batchOf map[string]int      // by id
	rows    []string            // of all batches
}

const lentBatches = 3

func newLender(t *testing.T, random randomrows.Source, ddl string, rows int, d deltaskip.Definition) *lender {
	l := &lender{stock: stockOf(t, "id string, c "+ddl, d), ctx: t.Context(), batchOf: map[string]int{}}
	typ := must(schema.ParseType(ddl))
	for b := range lentBatches {
		values := random.Values(typ, rows)
		var ids []any
		for i, v := range values {
			id := fmt.Sprintf("row %d of batch %d", i, b)
			ids = append(ids, id)
			l.batchOf[id] = b
			l.rows = append(l.rows, id+" "+randomrows.Text(v))
		}
		columns := []arrow.Array{random.Array(schema.Type{Kind: schema.String}, ids), random.Array(typ, values)}
		fields := []arrow.Field{
			{Name: "id", Type: columns[0].DataType(), Nullable: true},
			{Name: "c", Type: columns[1].DataType(), Nullable: true},
		}
		l.batches = append(l.batches, array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, int64(rows)))
		l.keys = append(l.keys, array.NewRecordBatch(arrow.NewSchema(fields[:1], nil), columns[:1], int64(rows)))
	}
	slices.Sort(l.rows)
	return l
}

// addKeys gives the table a file with the ids of each batch.
func (l *lender) addKeys() {
	for _, keys := range l.keys {
		l.ok(l.Append(l.ctx, keys))
	}
}

// stream lends batches, each until the next iteration.
func (l *lender) stream(batches []arrow.RecordBatch) iter.Seq2[arrow.RecordBatch, error] {
	return func(yield func(arrow.RecordBatch, error) bool) {
		for _, batch := range batches {
			lent := newLoan(batch)
			more := yield(lent.RecordBatch, nil)
			lent.end(l.t)
			if !more {
				return
			}
		}
	}
}

// each lends batches, each for one call.
func (l *lender) each(batches []arrow.RecordBatch, call func(arrow.RecordBatch) error) error {
	for batch := range l.stream(batches) {
		if err := call(batch); err != nil {
			return err
		}
	}
	return nil
}

// setting runs an update whose function lends each result until its next call.
func (l *lender) setting(update func(set func(arrow.RecordBatch) (arrow.RecordBatch, error)) error) error {
	var lent *loan
	defer func() { lent.end(l.t) }()
	return update(func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
		lent.end(l.t)
		lent = newLoan(l.batches[l.batchOf[old.Column(0).ValueStr(0)]])
		lent.Retain() // the update releases it
		return lent.RecordBatch, nil
	})
}

func (l *lender) texts(batches iter.Seq2[arrow.RecordBatch, error]) (rows []string) {
	for batch, err := range batches {
		l.ok(nil, err)
		for i := range int(batch.NumRows()) {
			rows = append(rows, batch.Column(0).ValueStr(i)+" "+randomrows.Text(randomrows.At(batch.Column(1), i)))
		}
	}
	slices.Sort(rows)
	return rows
}

func errorOf(_ any, err error) error { return err }

// tableCalls leave a table with the rows of a lender's batches.
var tableCalls = map[string]func(*lender) error{
	"Append": func(l *lender) error {
		return l.each(l.batches, func(b arrow.RecordBatch) error { return errorOf(l.Append(l.ctx, b)) })
	},
	"AppendStream": func(l *lender) error {
		return errorOf(l.AppendStream(l.ctx, deltaskip.AppendOptions{}, l.stream(l.batches)))
	},
	"Collector": func(l *lender) error {
		c := &deltaskip.Collector{Table: l.Table, MaxRows: 1}
		return l.each(l.batches, func(b arrow.RecordBatch) error { return errorOf(c.Append(l.ctx, "", 0, b)) })
	},
	"Overwrite": func(l *lender) error {
		l.addKeys()
		return errorOf(l.Overwrite(l.ctx, deltaskip.OverwriteOptions{}, l.stream(l.batches)))
	},
	"Upsert": func(l *lender) error {
		l.addKeys()
		return l.each(l.batches, func(b arrow.RecordBatch) error { return errorOf(l.Upsert(l.ctx, b, "id")) })
	},
	"Update": func(l *lender) error {
		l.addKeys()
		return l.setting(func(set func(arrow.RecordBatch) (arrow.RecordBatch, error)) error {
			return errorOf(l.UpdateWith(l.ctx, "true", set, deltaskip.ChangeOptions{OwnVersion: true}))
		})
	},
	"Reader": func(l *lender) error {
		l.ok(l.Append(l.ctx, l.batches...))
		var found []string
		for _, keys := range l.keys {
			lent := newLoan(keys)
			r := must(l.Reader(l.ctx, deltaskip.Query{Keys: lent.RecordBatch}))
			lent.end(l.t)
			found = append(found, l.texts(array.IterFromReader(r))...)
			r.Release()
		}
		slices.Sort(found)
		l.expect(found, l.rows...)
		return nil
	},
}

// txCalls do the same in a transaction, on a table that has the ids.
var txCalls = map[string]func(*lender, *deltaskip.Tx) error{
	"DeleteKeys and Append": func(l *lender, tx *deltaskip.Tx) error {
		err := l.each(l.keys, func(b arrow.RecordBatch) error { return errorOf(tx.DeleteKeys(l.ctx, b)) })
		if err != nil {
			return err
		}
		return l.each(l.batches, func(b arrow.RecordBatch) error { return tx.Append(l.ctx, b) })
	},
	"Upsert": func(l *lender, tx *deltaskip.Tx) error {
		return l.each(l.batches, func(b arrow.RecordBatch) error { return errorOf(tx.Upsert(l.ctx, b, "id")) })
	},
	"partial Upsert": func(l *lender, tx *deltaskip.Tx) error {
		o := deltaskip.UpsertOptions{Keys: []string{"id"}, Partial: true}
		upsert := func(b arrow.RecordBatch) error { return errorOf(tx.UpsertWith(l.ctx, o, b)) }
		return l.each(slices.Concat(l.batches, l.keys), upsert)
	},
	"Update": func(l *lender, tx *deltaskip.Tx) error {
		return l.setting(func(set func(arrow.RecordBatch) (arrow.RecordBatch, error)) error {
			for b := range lentBatches {
				if _, err := tx.Update(l.ctx, fmt.Sprintf("id LIKE '%% %d'", b), set); err != nil {
					return err
				}
			}
			return nil
		})
	},
	"Overwrite": func(l *lender, tx *deltaskip.Tx) error {
		return errorOf(tx.Overwrite(l.ctx, deltaskip.OverwriteOptions{}, l.stream(l.batches)))
	},
}

// inTransaction makes a call, and then reads its rows by lent keys.
func inTransaction(call func(*lender, *deltaskip.Tx) error, o deltaskip.ChangeOptions) func(*lender) error {
	return func(l *lender) error {
		l.addKeys()
		var found []string
		_, err := l.TransactWith(l.ctx, o, func(tx *deltaskip.Tx) error {
			if err := call(l, tx); err != nil {
				return err
			}
			found = nil
			return l.each(l.keys, func(keys arrow.RecordBatch) error {
				found = append(found, l.texts(tx.Scan(l.ctx, deltaskip.Query{Keys: keys}))...)
				return nil
			})
		})
		if slices.Sort(found); err == nil {
			l.expect(found, l.rows...)
		}
		return err
	}
}

// declarable replaces the types that schema.ToArrow lacks.
var declarable = strings.NewReplacer("void", "int", "variant", "struct<value:binary,metadata:binary>")

func TestWhatOutlivesACallOwnsItsBytes(t *testing.T) {
	calls := maps.Clone(tableCalls)
	for name, call := range txCalls {
		calls["small transaction: "+name] = inTransaction(call, deltaskip.ChangeOptions{})
		calls["own version: "+name] = inTransaction(call, deltaskip.ChangeOptions{OwnVersion: true})
	}
	for i, name := range slices.Sorted(maps.Keys(calls)) {
		for seed := range allcases.Share(2, 30) {
			random := randomrows.New(uint64(seed*len(calls) + i))
			ddl := declarable.Replace(random.Type(2))
			d := deltaskip.Definition{Properties: properties{vectorsOn: fmt.Sprint(seed%2 == 0)}}
			t.Run(fmt.Sprint(name, " ", seed, " ", ddl), func(t *testing.T) {
				l := newLender(t, random, ddl, 1+random.IntN(4), d)
				l.ok(nil, calls[name](l))
				l.expect(l.texts(l.Scan(l.ctx, deltaskip.Query{})), l.rows...)
			})
		}
	}
}

// A writer has few files open, and the rows of other partitions wait for later batches.
func TestRowsThatWaitForAFileOwnTheirBytes(t *testing.T) {
	for seed, ddl := range []string{"array<bigint>", "map<string,array<string>>", "struct<l:array<int>,s:string>"} {
		l := newLender(t, randomrows.New(uint64(seed)), ddl, 40, deltaskip.Definition{PartitionBy: []string{"id"}})
		l.ok(nil, tableCalls["AppendStream"](l))
		l.expect(l.texts(l.Scan(l.ctx, deltaskip.Query{})), l.rows...)
	}
}
