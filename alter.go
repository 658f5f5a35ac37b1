package deltaskip

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/compaction"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/schema"
)

// ErrInvalidDefinition means that a table can't have the schema, property or constraint that was asked for.
var ErrInvalidDefinition = definition.ErrInvalid

// SetProperties sets table properties, and upgrades the protocol if they need it. Other engines must support the new
// protocol, which is never lowered again. The key "comment" sets the table's description.
//
//	committed, err := table.SetProperties(ctx, map[string]string{"delta.enableDeletionVectors": "true"})
//
// Like all calls that alter a table, SetProperties works on the newest version, and starts again after a conflict. If
// the properties are as asked already, nothing is committed, and the result has that version and no TxnID. A rejection
// matches [ErrInvalidDefinition]. After an error that matches [ErrOutcomeUnknown], call [Table.Resolve].
//
// Turning on row tracking takes several commits, because existing files get row ids first. After an error, some of
// them may have their ids already: repeat the call.
func (t *Table) SetProperties(ctx context.Context, properties map[string]string) (Committed, error) {
	set := func(d *definition.Draft) error { return d.SetProperties(properties) }
	return t.alterAndCheck(ctx, set, t.prepareRowTracking)
}

// UnsetProperties removes table properties, so that their defaults apply. The protocol stays as it is.
func (t *Table) UnsetProperties(ctx context.Context, keys ...string) (Committed, error) {
	return t.alter(ctx, func(d *definition.Draft) error { return d.UnsetProperties(keys...) })
}

// AddColumns adds columns at the end of the table. They are nullable, and NULL in existing rows. To add a field to a
// struct, pass the struct's column with that field alone. A column that exists must have the given type.
//
// For the fields of a Go struct, use [AddColumnsFor]. A new column order_id beside OrderID is rejected unless both are
// passed, because a field OrderID would move to the new column.
func (t *Table) AddColumns(ctx context.Context, columns ...arrow.Field) (Committed, error) {
	return t.alter(ctx, func(d *definition.Draft) error {
		if err := d.AddColumns(columns...); err != nil {
			return err
		}
		return t.checkTwins(columns)
	})
}

// RenameColumn gives a column another name, without changing any file. The table needs the property
// delta.columnMapping.mode. column is written as in SQL, such as "address.zip", "items.element.price" or "`a b`". name
// is the new name of that field alone, without quotes.
//
// A column that a constraint or a generated column uses can't be renamed.
func (t *Table) RenameColumn(ctx context.Context, column, name string) (Committed, error) {
	return t.alter(ctx, func(d *definition.Draft) error { return d.RenameColumn(column, name) })
}

// DropColumns removes columns from the schema, under the conditions of [Table.RenameColumn]. Partition and clustering
// columns can't be dropped. The values stay in the data files until these are rewritten and vacuumed.
func (t *Table) DropColumns(ctx context.Context, columns ...string) (Committed, error) {
	return t.alter(ctx, func(d *definition.Draft) error { return d.DropColumns(columns...) })
}

// AddConstraint adds a CHECK constraint: a predicate that must be TRUE for every row. If it is FALSE or NULL for a row
// of the table, the error matches [ErrConstraintViolated]. That includes rows which others add during the call.
func (t *Table) AddConstraint(ctx context.Context, name, sql string) (Committed, error) {
	add := func(d *definition.Draft) error { return d.AddConstraint(name, sql) }
	return t.alterAndCheck(ctx, add, func(ctx context.Context, txn *Transaction) error {
		return t.checkConstraint(ctx, txn, name, sql)
	})
}

// DropConstraint removes a CHECK constraint. It is an error if there is none of that name.
func (t *Table) DropConstraint(ctx context.Context, name string) (Committed, error) {
	return t.alter(ctx, func(d *definition.Draft) error { return d.DropConstraint(name) })
}

// ClusterBy sets the columns by which [Table.Compact] sorts rows, up to four. Without any, it turns clustering off. No
// file changes until the next compaction.
func (t *Table) ClusterBy(ctx context.Context, columns ...string) (Committed, error) {
	return t.alter(ctx, func(d *definition.Draft) error { return d.ClusterBy(columns...) })
}

func (t *Table) alter(ctx context.Context, operation func(*definition.Draft) error) (Committed, error) {
	return t.alterAndCheck(ctx, operation, func(context.Context, *Transaction) error { return nil })
}

// errBeginAgain means that an attempt has committed a preparation, and wants a transaction on the version after it.
var errBeginAgain = errors.New("the table changed")

// alterAndCheck commits an operation on the newest version. check gets the transaction before each commit.
func (t *Table) alterAndCheck(
	ctx context.Context, operation func(*definition.Draft) error, check func(context.Context, *Transaction) error,
) (committed Committed, err error) {
	err = t.onNewest(ctx, func(ctx context.Context, txn *Transaction) error {
		if err := t.draft(txn, operation); err != nil || len(txn.Actions) == 0 {
			committed = Committed{Version: txn.ReadVersion}
			return err
		}
		if err := check(ctx, txn); err != nil {
			return err
		}
		clusteredBy := t.live.ClusterBy()
		if committed, err = t.Commit(ctx, txn); err == nil {
			t.warnOfOrder(txn, clusteredBy)
		}
		return err
	})
	if err != nil {
		return Committed{}, err
	}
	return committed, nil
}

// warnOfOrder reports if a transaction has made the declared key contradict the clustering columns. clusteredBy are
// those before it.
func (t *Table) warnOfOrder(txn *Transaction, clusteredBy [][]string) {
	check := func(m *action.Metadata, clusterBy [][]string) error {
		s, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
		if err != nil {
			return nil // the draft has parsed it
		}
		return compaction.CheckOrder(s, clusterBy)
	}
	if warning := check(altered(txn), t.live.ClusterBy()); warning != nil && check(txn.Metadata, clusteredBy) == nil {
		t.live.Report(warning)
	}
}

// draft puts an operation into a transaction.
func (t *Table) draft(txn *Transaction, operation func(*definition.Draft) error) error {
	d, err := definition.Alter(txn, t.Head().Domains)
	if err != nil {
		return err
	}
	if err := operation(d); err != nil {
		return err
	}
	return d.Fill()
}

// onNewest calls attempt with a transaction on the newest version, and again after a conflict. If it keeps losing, all
// commits wait for it, except those with the context that attempt gets.
func (t *Table) onNewest(ctx context.Context, attempt func(context.Context, *Transaction) error) (err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	ctx, turns := t.live.Turns.Exclusive(t.live.Cleanups.Adopt(ctx))
	budget := &retry.Budget{Clock: t.o.Commit.Clock, SincePause: t.live.Turns.SincePause}
	policy := retry.Policy{Budget: budget, Clock: t.o.Commit.Clock, Random: t.o.Commit.Random, Turns: turns}
	outrun := 0 // attempts that lost to a change of rows
	again := func(err error) bool {
		if !errors.Is(err, conflict.MetadataChanged) && !errors.Is(err, conflict.ProtocolChanged) {
			outrun++
		}
		return errors.Is(err, ErrConflict)
	}
	return t.live.Do(ctx, func(c *live.Call) error {
		return policy.Do(ctx, func() error {
			if outrun == announceAfter {
				outrun++
				t.announceClaim(ctx)
			}
			for {
				if err := c.Poll(ctx); err != nil {
					return err
				}
				txn, err := c.Begin(ctx)
				if err == nil {
					err = attempt(ctx, txn)
				}
				if err != errBeginAgain {
					return err
				}
			}
		}, again)
	})
}

// announceAfter is after how many lost attempts a claim is announced. Writers that commit seldom also poll seldom.
const announceAfter = 4

// announceClaim commits a version by which all writers learn of the claim in ctx. A failure only costs time.
func (t *Table) announceClaim(ctx context.Context) {
	if txn, err := t.Begin(ctx); err == nil {
		txn.OwnVersion = true
		txn.CommitInfo = claims.Announcement(ctx)
		_, _ = t.Commit(ctx, txn)
	}
}
