package simulator

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/table/change"
)

// TestUnrecordedReadsAreFound plants a bug: transactions scan their version without recording it.
func TestUnrecordedReadsAreFound(t *testing.T) {
	for seed := range uint64(200) {
		var err error
		synctest.Test(t, func(t *testing.T) {
			p := newProgram(t, seed)
			p.forgetsReads = true
			err = p.play()
		})
		if err != nil {
			if !strings.Contains(err.Error(), "(transaction) would have made") {
				t.Fatal(err)
			}
			t.Logf("seed %d: %v", seed, err)
			return
		}
	}
	t.Error("no run found the bug")
}

// An overwriting replaces the rows for which replaces is true.
type overwriting struct {
	o        deltaskip.OverwriteOptions
	rows     []row
	replaces func(*row) bool
}

// overwriting draws an overwrite. Few replace all rows, so that the table keeps some.
func (p *planner) overwriting() overwriting {
	w := overwriting{rows: p.newRows(p.d.IntN(6)), replaces: func(*row) bool { return true }}
	w.o.AllowEmpty = true
	switch {
	case p.d.once(8):
	case p.world.partitioned && p.d.once(2):
		w.o.Partitions = true
		w.replaces = func(old *row) bool {
			return slices.ContainsFunc(w.rows, func(r row) bool { return r.p == old.p })
		}
	default:
		c := or(p.condition(), in([]int32{p.d.small(keys)}))
		if len(w.rows) > 0 {
			c = or(c, idIn([]int64{w.rows[0].id}))
		}
		w.o.Where, w.replaces = c.sql, c.matches
		w.rows = slices.DeleteFunc(w.rows, func(r row) bool { return !c.matches(&r) })
	}
	return w
}

func (w overwriting) does(visible []row) changes {
	out := changes{}
	for _, r := range visible {
		if w.replaces(&r) {
			out[r.id] = opt[row]{}
		}
	}
	maps.Copy(out, puts(w.rows...))
	return out
}

// stream returns the new rows in batches of two.
func (w overwriting) stream(yield func(arrow.RecordBatch, error) bool) {
	for rows := range slices.Chunk(w.rows, 2) {
		batch := batchOf(rows, false)
		more := yield(batch, nil)
		if batch.Release(); !more {
			return
		}
	}
}

// A statement is a part of a transaction, for the library and for the model. Both get the sum of what the transaction
// has read so far, which decides what it writes.
type statement struct {
	run  func(ctx context.Context, tx *deltaskip.Tx, sum *int32) error
	does func(visible []row, sum *int32) changes
}

// transact reads, decides and writes.
func (w *writer) transact(ctx context.Context, p *planner, t *work) (change.Result, error) {
	statements := []statement{w.scanning(p, w.forgetsReads)}
	for i := range 1 + p.d.IntN(4) {
		if i > 0 && p.d.once(3) {
			statements = append(statements, w.scanning(p, false))
		}
		statements = append(statements, p.writing())
		p.firstID += 5
	}
	t.kind = "transaction"
	t.does = func(visible []row) changes {
		out, rows := changes{}, puts(visible...).apply(nil)
		var sum int32
		for _, s := range statements {
			c := s.does(sorted(rows), &sum)
			rows = c.apply(rows)
			maps.Copy(out, c)
		}
		before := puts(visible...)
		maps.DeleteFunc(out, func(id int64, r opt[row]) bool { return r == before[id] })
		return out
	}
	result, err := w.table.Transact(ctx, func(tx *deltaskip.Tx) error {
		var sum int32
		for _, s := range statements {
			if err := s.run(ctx, tx, &sum); err != nil {
				return err
			}
		}
		return nil
	})
	if c := result.Committed.Written; c != nil && c.Info.IsolationLevel() != conflict.Serializable.String() {
		w.fail(fmt.Errorf("%s ran at %s", t, c.Info.IsolationLevel()))
	}
	return result, err
}

// scanning draws a scan or a count.
func (w *writer) scanning(p *planner, forgets bool) statement {
	c, counts := p.condition(), p.d.once(3)
	weight := func(r row) int32 {
		if counts {
			return 1
		}
		return 1 + r.k + r.x.v + int32(r.id%7)
	}
	return statement{
		run: func(ctx context.Context, tx *deltaskip.Tx, sum *int32) error {
			q := deltaskip.Where(c.sql)
			var table interface {
				Scan(context.Context, deltaskip.Query) iter.Seq2[arrow.RecordBatch, error]
				Count(context.Context, deltaskip.Query) (int64, error)
			} = tx
			if forgets {
				table, q.Version = w.table, new(tx.Version())
				// Without any read, an overwrite would fail after a conflict, before the bug is found.
				if _, err := tx.Count(ctx, deltaskip.Where("false")); err != nil {
					return err
				}
			}
			if counts {
				n, err := table.Count(ctx, q)
				*sum += int32(n)
				return err
			}
			for batch, err := range table.Scan(ctx, q) {
				if err != nil {
					return err
				}
				rows, err := rowsOf(batch, false, opt[int32]{})
				if err != nil {
					return err
				}
				for _, r := range rows {
					*sum += weight(r)
				}
			}
			return nil
		},
		does: func(visible []row, sum *int32) changes {
			for _, r := range visible {
				if c.matches(&r) {
					*sum += weight(r)
				}
			}
			return nil
		},
	}
}

// writing draws a write. The rows of appends and updates show what was read.
func (p *planner) writing() statement {
	showing := func(r row, sum int32) row {
		r.by = fmt.Sprint(r.by, " after ", sum)
		return r
	}
	var s statement
	switch p.d.IntN(8) {
	case 0, 1:
		r := p.newRows(1)[0]
		s.does = func(_ []row, sum *int32) changes { return puts(showing(r, *sum)) }
		s.run = func(ctx context.Context, tx *deltaskip.Tx, sum *int32) error {
			batch := batchOf([]row{showing(r, *sum)}, false)
			defer batch.Release()
			return tx.Append(ctx, batch)
		}
	case 2, 3, 4:
		c, assign := p.condition(), p.assignment()
		set := func(sum int32) func(row) row { return func(r row) row { return showing(assign(r), sum) } }
		s.does = func(visible []row, sum *int32) changes { return updating(c, set(*sum))(visible) }
		s.run = func(ctx context.Context, tx *deltaskip.Tx, sum *int32) error {
			_, err := tx.Update(ctx, c.sql, settingRows(set(*sum)))
			return err
		}
	case 5:
		t := &work{}
		p.delete(t)
		s.does = func(visible []row, _ *int32) changes { return t.does(visible) }
		s.run = func(ctx context.Context, tx *deltaskip.Tx, _ *int32) error {
			_, err := tx.Delete(ctx, t.conds[0].sql)
			return err
		}
	case 6:
		b := p.keyed()
		s.does = func(visible []row, _ *int32) changes { return b.does(visible) }
		s.run = func(ctx context.Context, tx *deltaskip.Tx, _ *int32) error {
			batch := b.batch()
			defer batch.Release()
			_, err := tx.UpsertWith(ctx, b.options(), batch)
			return err
		}
	default:
		o := p.overwriting()
		s.does = func(visible []row, _ *int32) changes { return o.does(visible) }
		s.run = func(ctx context.Context, tx *deltaskip.Tx, _ *int32) error {
			_, err := tx.Overwrite(ctx, o.o, o.stream)
			return err
		}
	}
	return s
}
