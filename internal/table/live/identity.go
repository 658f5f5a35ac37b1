package live

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/delta/idcolumn"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/schema"
)

// An open table reserves identity values before it gives them to rows, by a commit that only moves the high-water mark.
// If the mark were committed with the rows, as in Spark, all writers of new rows would conflict with each other. This
// way, rows are committed as in any other table, and only reservations conflict.
//
//	gate ── needs n values ──► pool ── has too few ──► commit: mark += n + the values used so far
//
// So reservations get rarer, and a process leaves no more values unused than it has used. Three rules keep them valid:
//
//  1. Work stays valid when a mark moves on: see [retry.Definition.Same].
//  2. No commit of this table takes a mark back: see keepingMarks.
//  3. If another writer does so, a new epoch begins, and work of the old one is redone: see [identityPools.observe].

// ErrNotReserved says that rows need identity values which the table has yet to reserve.
var ErrNotReserved = errors.New("the identity values are not reserved yet")

// Inserting is like [Table.Rules] for rows that are going to be committed. The result gives them their identity values,
// and reserves these within ctx. The caller must commit the rows for the same definition.
func (t *Table) Inserting(ctx context.Context, p *action.Protocol, m *action.Metadata) (*datafile.Table, error) {
	return t.rulesWith(p, m, func(f *schema.Field, dst []int64) error {
		return t.state.drawIdentities(ctx, m.ID, f, dst)
	})
}

// InsertingReserved is like [Table.Inserting], but never commits. Rows fail with [ErrNotReserved] instead.
func (t *Table) InsertingReserved(p *action.Protocol, m *action.Metadata) (*datafile.Table, error) {
	return t.rulesWith(p, m, func(f *schema.Field, dst []int64) error {
		c, err := idcolumn.Of(f)
		if err == nil && len(t.state.identities.take(poolID{m.ID, c.Sequence}, dst)) > 0 {
			return ErrNotReserved
		}
		return err
	})
}

// Trying is like [Table.Inserting] for rows that are only checked. Their identity values must not be committed.
func (t *Table) Trying(p *action.Protocol, m *action.Metadata) (*datafile.Table, error) {
	return t.rulesWith(p, m, idcolumn.Trial)
}

func (t *Table) rulesWith(
	p *action.Protocol, m *action.Metadata, source datafile.IdentitySource,
) (*datafile.Table, error) {
	rules, err := t.Rules(p, m)
	if err != nil {
		return nil, err
	}
	return rules.WithIdentities(source), nil
}

// noIdentities is the source of [State.Rules].
func noIdentities(*schema.Field, []int64) error { return ErrNotReserved }

// reservingPatience is how long a call waits for the reservation of another, before it makes its own. The other may be
// waiting for a pause that this call is part of.
const reservingPatience = 2 * time.Second

// drawIdentities fills dst with values of a column, in the table with some id.
func (s *State) drawIdentities(ctx context.Context, table string, f *schema.Field, dst []int64) error {
	c, err := idcolumn.Of(f)
	if err != nil {
		return err
	}
	id := poolID{table, c.Sequence}
	if dst = s.identities.take(id, dst); len(dst) == 0 {
		return nil
	}
	waiting, cancel := alarm.WithTimeout(ctx, reservingPatience)
	defer cancel()
	if s.identities.reserving.Acquire(waiting, 1) == nil {
		defer s.identities.reserving.Release(1)
	}
	attempt := func() error {
		if dst = s.identities.take(id, dst); len(dst) == 0 {
			return nil
		}
		return s.reserve(ctx, id, f, dst)
	}
	clock := s.o.Commit.Clock
	budget := &retry.Budget{Clock: clock, SincePause: s.table.Turns.SincePause}
	policy := retry.Policy{Budget: budget, Clock: clock, Random: s.o.Commit.Random}
	err = policy.Do(ctx, attempt, func(err error) bool {
		return errors.Is(err, conflict.MetadataChanged) || errors.Is(err, conflict.ProtocolChanged)
	})
	if unknown, ok := errors.AsType[*conflict.OutcomeUnknownError](err); ok {
		// Callers would take it for the outcome of their rows. If the values are reserved, they only leave a gap.
		s.Pending.Resolve(unknown.TxnID)
		return fmt.Errorf("not committed: reserving identity values: %w", unknown.Err)
	}
	return err
}

// reserve commits a new mark. It puts the first values into dst, and the others into the pool.
func (s *State) reserve(ctx context.Context, id poolID, f *schema.Field, dst []int64) error {
	txn, err := s.Begin(ctx)
	if err != nil {
		return err
	}
	c, found := idcolumn.Find(idcolumn.In(txn.Metadata), id.Sequence)
	if txn.Metadata.ID != id.table {
		return ErrReplaced
	}
	if !found {
		return fmt.Errorf("not committed: another writer has changed identity column %s: write the rows again",
			schema.QuoteName(f.Name))
	}
	needed := int64(len(dst))
	reserved := c.Free()
	if reserved.Len < needed {
		return idcolumn.Exhausted(f)
	}
	// The last values are left to the writers that need them.
	reserved.Len = needed + min(s.identities.used(id), (reserved.Len-needed)/2)
	c.Mark = new(reserved.Last())
	moved, err := idcolumn.Covering(txn.Metadata, c)
	if err != nil {
		return err
	}
	txn.Actions = []action.Action{moved}
	txn.CommitInfo = operation.Info("RESERVE IDENTITY VALUES", map[string]string{"column": f.Name}, nil)
	operation.SetTag(txn.CommitInfo, idcolumn.OnlyMarksTag)
	committed, err := s.commit(ctx, txn, prepares)
	if err != nil {
		return err
	}
	s.table.own.add(committed.Version)
	reserved.Take(dst)
	s.identities.add(id, committed.Version, *c.Mark, reserved, needed)
	head := s.Head() // it may have moved on before the pool knew the mark
	s.identities.observe(head.Version, head.Metadata)
	return nil
}

// keepingMarks returns a transaction whose new metadata, if any, has the marks of the version that it read. The
// metadata may come from an earlier version.
func keepingMarks(txn *conflict.Transaction) (*conflict.Transaction, error) {
	for i, a := range txn.Actions {
		m, _ := a.(*action.Metadata)
		if m == nil {
			continue
		}
		covering, err := idcolumn.Covering(m, idcolumn.In(txn.Metadata)...)
		if err != nil || covering == m {
			return txn, err
		}
		kept := *txn
		kept.Actions = slices.Clone(txn.Actions)
		kept.Actions[i] = covering
		return &kept, nil
	}
	return txn, nil
}

// Definition returns the newest definition that is known.
func (s *State) Definition() retry.Definition {
	head := s.Head()
	epoch := s.identities.observe(head.Version, head.Metadata)
	return retry.Definition{Protocol: head.Protocol, Metadata: head.Metadata, Epoch: epoch}
}
