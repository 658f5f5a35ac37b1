package deltaskip

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/commitsize"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/table/rewrite"
	"github.com/deltaskip/deltaskip/predicate"
)

// This file has the alterations that may write all rows again.

// ErrNeedsRewrite means that a column can get its new type only with [TypeOptions].Rewrite. Such an error also matches
// [ErrInvalidDefinition].
var ErrNeedsRewrite = definition.ErrNeedsRewrite

// TypeOptions control how a column gets another type. The zero value allows only type widening.
type TypeOptions struct {
	// Rewrite writes all rows again, unless the table has delta.enableTypeWidening and the new type is a wider one. So
	// the table gets no feature that some readers lack.
	Rewrite bool
	// Using is a SQL expression for the new value, over the columns of the old row, such as "timestamp_millis(at)". It
	// needs Rewrite, and is applied even if the type stays. "" means the old value.
	Using string
	// Progress is told how many rows a rewrite has written, and how many there are. Its calls don't overlap.
	Progress func(done, total int64)
}

// ChangeType gives a column another type, in one commit. column is written as for [Table.RenameColumn], and may end in
// element, key or value. Neither type is a struct, an array or a map. A column that a constraint or a generated column
// uses keeps its type.
//
// If [definition.Widens] holds for the types, no file changes. The table gets the property delta.enableTypeWidening,
// unless that is false, and other engines must support that feature to read the table. A string lifts the length of
// char(n) or varchar(n), and needs no feature. Any other change matches [ErrNeedsRewrite].
//
// When a float becomes a double, bounds in the log that other writers have rounded get their exact digits. In a large
// table, that takes several commits.
//
// In a rewrite, each value must convert back to what it was. Otherwise the error is a [*RowError], and nothing changes.
// Rows that others commit during the call are converted, too. Readers of changes can't read across another type.
//
//	committed, err := table.ChangeType(ctx, "id", arrow.PrimitiveTypes.Int64, deltaskip.TypeOptions{})
func (t *Table) ChangeType(ctx context.Context, column string, to arrow.DataType, o TypeOptions) (Committed, error) {
	when := definition.NeverRewrite
	switch {
	case o.Using != "" && !o.Rewrite:
		return Committed{}, fmt.Errorf("%w: column %s: %w, because an expression changes the values",
			ErrInvalidDefinition, column, ErrNeedsRewrite)
	case o.Using != "":
		when = definition.AlwaysRewrite
	case o.Rewrite:
		when = definition.MayRewrite
	}
	return t.alterRows(ctx, o.Progress, func(d *definition.Draft) (rewrite.Change, error) {
		path, err := d.ChangeType(column, to, when)
		return rewrite.Change{Path: path, Using: o.Using}, err
	})
}

// AddColumnWith adds one column or field as [Table.AddColumns] does, and gives it a value in all existing rows, in one
// commit. sql is an expression over the old row, such as "'new'" or "price * 100". It is no default for later rows. If
// the column exists, no row changes, so the call may be repeated.
//
// All rows are written again, as by [Table.ChangeType]. In the change data feed they are deleted and inserted.
func (t *Table) AddColumnWith(ctx context.Context, column arrow.Field, sql string) (Committed, error) {
	if strings.TrimSpace(sql) == "" {
		return Committed{}, fmt.Errorf("%w: column %s: the expression for its value is empty",
			ErrInvalidDefinition, column.Name)
	}
	return t.alterRows(ctx, nil, func(d *definition.Draft) (rewrite.Change, error) {
		err := d.AddColumns(column)
		if err == nil {
			err = t.checkTwins([]arrow.Field{column})
		}
		switch added := d.Added(); {
		case err != nil || len(added) == 0:
			return rewrite.Change{}, err
		case len(added) > 1:
			return rewrite.Change{}, fmt.Errorf("%w: column %s has %d new fields: add one at a time",
				ErrInvalidDefinition, column.Name, len(added))
		default:
			return rewrite.Change{Path: added[0], Using: sql, IsNew: true}, nil
		}
	})
}

// alterRows commits an operation on the newest version. If its change has a path, the commit replaces all files.
func (t *Table) alterRows(
	ctx context.Context, progress func(done, total int64), alter func(*definition.Draft) (rewrite.Change, error),
) (committed Committed, err error) {
	ctx = t.live.Cleanups.Adopt(ctx)
	r := &rewrite.Rewrite{
		Log:       t.log,
		Source:    t.state.Uncached(),
		Zone:      t.live.Zone,
		Env:       predicate.Env{Zone: cmp.Or(t.o.Zone, time.UTC), Now: t.state.Now()}, // as for new rows
		Allocator: t.o.Commit.Memory,
		Progress:  progress,
		Report:    t.live.Report,

		MemoryBytes: t.live.Cache.Work().Spare(),
	}
	var change rewrite.Change
	err = t.onNewest(ctx, func(ctx context.Context, txn *Transaction) error {
		err := t.draft(txn, func(d *definition.Draft) (err error) {
			change, err = alter(d)
			return err
		})
		if err != nil {
			return err
		}
		if change.Path != nil {
			r.Table = datafile.TableOptions{Zone: t.o.Zone, ClusterBy: t.live.ClusterBy()}
			if err := r.Fill(ctx, txn, change); err != nil {
				return err
			}
		}
		switch {
		case len(txn.Actions) == 0:
			committed = Committed{Version: txn.ReadVersion}
		case change.Path == nil:
			committed, err = t.commitTypes(ctx, txn)
		default:
			committed, err = t.Commit(ctx, txn)
		}
		return err
	})
	r.Finish(ctx, err == nil && change.Path != nil, err)
	if err != nil {
		return Committed{}, err
	}
	return committed, nil
}

// commitTypes commits a change of types that rewrites no file. If it widens a float, it adds those files again whose
// bounds in the log would be wrong for a double. If they are too many for one commit, it commits some of them first.
func (t *Table) commitTypes(ctx context.Context, txn *Transaction) (Committed, error) {
	column, err := rewrite.WidenedFloat(txn.Metadata, altered(txn))
	if err != nil {
		return Committed{}, err
	}
	if column == nil {
		return t.Commit(ctx, txn)
	}
	s, err := t.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &txn.ReadVersion, LowMemory: true})
	if err != nil {
		return Committed{}, fmt.Errorf("widening column %s: %w", column, err)
	}
	defer s.Close() // only read: nothing is lost when closing fails
	r := t.newReadding(txn, s, func(step *Transaction) {
		step.CommitInfo = operation.Info("COMPUTE STATS", map[string]string{"predicate": "[]"}, nil)
		step.YieldFiles()
	})
	if err := r.addAll(ctx, rewrite.WithDoubleDigits(ctx, s, column)); err != nil {
		return Committed{}, err
	}
	if r.commits > 0 { // the next attempt finds the waiting files again, and commits them with the new type
		return Committed{}, errBeginAgain
	}
	last := *txn
	addAgain(&last, r.waiting)
	last.ReadWholeTable = true // a file that another writer adds meanwhile may have such bounds
	last.Isolation = &conflict.Isolation{Level: conflict.Serializable, Source: "a float becomes a double"}
	if committed, err := t.Commit(ctx, &last); !commitsize.Exceeded(err) || len(r.waiting) == 0 {
		return committed, err
	}
	return Committed{}, cmp.Or(r.flush(ctx), errBeginAgain)
}
