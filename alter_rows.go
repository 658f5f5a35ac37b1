package deltaskip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// This file has the alterations that depend on the rows or the files of a table.

// ErrConstraintViolated means that the table has a row for which a new constraint isn't TRUE.
var ErrConstraintViolated = errors.New("a row violates the constraint")

// altered returns the metadata that a transaction commits.
func altered(txn *Transaction) *action.Metadata {
	for _, a := range txn.Actions {
		if m, ok := a.(*action.Metadata); ok {
			return m
		}
	}
	return txn.Metadata
}

// maxCheckedFiles limits the files that a new constraint is checked against at once. Each takes a descriptor.
const maxCheckedFiles = 64

// checkConstraint checks a new constraint against the rows that a transaction sees. The transaction then reads the
// violations, so it conflicts with exactly the commits that add one.
func (t *Table) checkConstraint(ctx context.Context, txn *Transaction, name, sql string) error {
	violation, err := t.bindViolation(txn, sql)
	if err != nil {
		return fmt.Errorf("%w: constraint %s: %w", ErrInvalidDefinition, name, err)
	}
	o := t.o.Commit
	matcher, err := rows.Compile([]*predicate.Predicate{violation},
		rows.Options{Allocator: o.Memory, Zone: o.PartitionZone, Limits: o.Limits})
	if err != nil {
		return err
	}
	files, err := t.filesOnce(ctx, txn)
	if err != nil {
		return fmt.Errorf("checking constraint %s: %w", name, err)
	}
	work := t.live.Cache.Work()
	gate := budget.NewGate(min(4*runtime.GOMAXPROCS(0), maxCheckedFiles), work.Spare())
	var columns []*schema.Field
	for _, c := range violation.Columns() {
		columns = append(columns, c.Field)
	}
	var ahead int64
	if !logstore.IsLocal(t.live.Source.Table) {
		ahead = datacolumn.MaxReadAhead(work) / 4 // as in other searches
		ctx = datacolumn.LimitReadAhead(ctx, ahead)
	}
	g, ctx := errgroup.WithContext(ctx)
	for _, f := range files {
		leave, err := gate.Enter(ctx, datacolumn.DecodingBytes(f.Add, columns)+min(f.Size, ahead))
		if err != nil {
			return cmp.Or(g.Wait(), fmt.Errorf("checking constraint %s: %w", name, err))
		}
		g.Go(func() error {
			defer leave()
			if err := t.checkRows(ctx, f.Add, matcher); err != nil {
				return fmt.Errorf("constraint %s, which is %s: %w", name, sql, filename.Wrap("file", f.Add.Path, err))
			}
			return nil
		})
	}
	return g.Wait()
}

// filesOnce returns the files that a transaction's only read may match, without keeping the table's files in memory.
func (t *Table) filesOnce(ctx context.Context, txn *Transaction) ([]File, error) {
	s, err := t.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &txn.ReadVersion})
	if err != nil {
		return nil, err
	}
	defer s.Close()
	return t.state.FilesIn(ctx, s, txn.Env, txn.Reads[0].Expr)
}

// bindViolation returns the predicate for rows that violate a constraint, and makes it the read of the transaction.
func (t *Table) bindViolation(txn *Transaction, sql string) (*predicate.Predicate, error) {
	// A constraint that the writers here can't evaluate would make them refuse all rows.
	m := altered(txn)
	o := datafile.TableOptions{Zone: t.o.Zone, KeepIdentity: true}
	if _, err := datafile.NewTableWith(txn.Protocol, m, o); err != nil {
		return nil, err
	}
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return nil, err
	}
	holds, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err != nil {
		return nil, err
	}
	violation := predicate.AnyOf(predicate.Negate(holds), predicate.Null(holds))
	txn.Reads, txn.ByRows = []Read{{Expr: violation}}, true
	txn.ReadFiles = []conflict.ReadFile{}                                         // deleting a row violates nothing
	txn.Env = predicate.Env{Zone: cmp.Or(t.o.Zone, time.UTC), Now: t.state.Now()} // as for new rows
	return predicate.Bind(violation, table, txn.Env)
}

func (t *Table) checkRows(ctx context.Context, add *Add, violations *rows.Matcher) error {
	file, closeFile, err := t.state.Uncached().Open(ctx, add)
	if err != nil {
		return err
	}
	defer closeFile()
	switch hit, found, err := violations.First(ctx, file); {
	case !found:
		return err
	case hit.Unsure:
		return fmt.Errorf("row %d: this engine can't tell whether the row meets the constraint", hit.Row)
	default:
		return fmt.Errorf("row %d: %w: change or delete the rows for which it is FALSE or NULL",
			hit.Row, ErrConstraintViolated)
	}
}

// prepareRowTracking returns nil unless a transaction turns on row tracking while files may lack row ids. Then it takes
// the next step, as Spark does: first the table feature makes all writers number their new files, and then the existing
// files are added again with ids.
func (t *Table) prepareRowTracking(ctx context.Context, txn *Transaction) error {
	if txn.Metadata.Enabled(property.RowTracking) || !altered(txn).Enabled(property.RowTracking) {
		return nil
	}
	s, err := t.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &txn.ReadVersion, LowMemory: true})
	if err != nil {
		return fmt.Errorf("turning on row tracking: %w", err)
	}
	defer s.Close() // only read: nothing is lost when closing fails
	unnumbered, err := countUnnumbered(ctx, s)
	if err != nil {
		return fmt.Errorf("turning on row tracking: %w", err)
	}
	switch {
	case !slices.Contains(txn.Protocol.WriterFeatures, "rowTracking"):
		err = t.supportRowTracking(ctx, txn)
	case unnumbered > 0:
		err = t.numberFiles(ctx, txn, s)
	default:
		return nil
	}
	return cmp.Or(err, errBeginAgain)
}

// countUnnumbered returns the number of files without row ids. It fails if any such file can't get ids.
func countUnnumbered(ctx context.Context, s *deltalog.Snapshot) (n int64, _ error) {
	count := func(b *fileindex.Batch) error {
		for i, path := range b.Paths {
			if b.BaseRowIDs.At(i) != nil {
				continue
			}
			if b.Records[i] == storedadds.Unknown {
				return fmt.Errorf("%w: the statistics of %s lack the number of rows: compact the table first, or run "+
					"`deltaskip stats TABLE --recompute`", ErrInvalidDefinition, path)
			}
			n++
		}
		return nil
	}
	const fields = storedadds.Path | storedadds.Records | storedadds.RowIDs
	err := fileindex.EachBatch(ctx, s, nil, deltalog.BatchOptions{}, fields, count)
	return n, err
}

// supportRowTracking commits only the table feature, on the version that txn has read.
func (t *Table) supportRowTracking(ctx context.Context, txn *Transaction) error {
	step := *txn
	step.Actions = nil
	err := t.draft(&step, func(d *definition.Draft) error {
		return d.SetProperties(map[string]string{property.FeaturePrefix + "rowTracking": "supported"})
	})
	if err != nil {
		return err
	}
	_, err = t.Commit(ctx, &step)
	return preparationError(err)
}

// numberFiles adds the files of a snapshot again that lack row ids. The committer numbers them.
func (t *Table) numberFiles(ctx context.Context, txn *Transaction, s *deltalog.Snapshot) error {
	unnumbered := func(yield func(*Add, error) bool) {
		for add, err := range s.Adds(ctx) {
			if err != nil {
				yield(nil, fmt.Errorf("turning on row tracking: %w", err))
				return
			}
			if add.BaseRowID == nil && !yield(add, nil) {
				return
			}
		}
	}
	r := t.newReadding(txn, s, func(step *Transaction) {
		step.CommitInfo = operation.Info("ROW TRACKING BACKFILL", map[string]string{"batchId": "0"}, nil)
	})
	if err := r.addAll(ctx, unnumbered); err != nil {
		return err
	}
	return r.flush(ctx)
}
