package deltaskip

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// Create opens the table in a store, and creates it before if there is none. If several programs create it at the same time, one
// definition counts, and all of them get the same table.
//
// Create never changes an existing table. If that table contradicts the definition, for example in the type of a column or in its
// partition columns, the error matches [definition.ErrMismatch]. Either side may have more columns. [definition.Check] has the rules.
func Create(ctx context.Context, store logstore.Store, s *arrow.Schema, d definition.Options, o Options) (*Table, error) {
	if store == nil {
		return Open(ctx, store, o)
	}
	if _, err := definition.Create(ctx, deltalog.Open(store, o.Log), s, d); err != nil {
		return nil, fmt.Errorf("deltaskip: creating the table: %w", err)
	}
	t, err := Open(ctx, store, o)
	if err != nil {
		return nil, err
	}
	if err := definition.Check(t.Head().Metadata, s, d); err != nil {
		t.Close()
		return nil, fmt.Errorf("deltaskip: %w", err)
	}
	return t, nil
}

// AppendOptions control how rows are appended. The zero value works.
type AppendOptions struct {
	// AddColumns adds the columns that the batches have and the table lacks. Otherwise such columns are an error.
	AddColumns bool
	// Actions are committed together with the rows, such as an [action.Txn] that makes the append happen once.
	Actions []action.Action
	Files   datafile.Options
}

// Append writes rows to new data files and commits them. It is [Table.AppendWith] without options.
func (t *Table) Append(ctx context.Context, batches ...arrow.RecordBatch) (conflict.Committed, error) {
	return t.AppendWith(ctx, AppendOptions{}, batches...)
}

// AppendWith writes rows to new data files, one for each partition, and commits them. All batches have the same schema. If rows
// don't fit the table, the error is a [*datafile.RowError], and nothing is written. After an error that matches
// [conflict.ErrOutcomeUnknown], the rows may be in the table: call [Table.Resolve]. After any other error they are not.
//
// Each call makes a file, and small files make a table slow to read. So collect rows for some seconds before you append them. A
// [Collector] does this for many callers.
func (t *Table) AppendWith(ctx context.Context, o AppendOptions, batches ...arrow.RecordBatch) (conflict.Committed, error) {
	for {
		committed, err := t.append(ctx, o, batches)
		// Another writer changed the table's definition. The rows were checked against the old one, and their files have its
		// columns, so write them again.
		if !errors.Is(err, conflict.MetadataChanged) && !errors.Is(err, conflict.ProtocolChanged) {
			return committed, err
		}
		if err := t.Refresh(ctx); err != nil {
			return conflict.Committed{}, err
		}
	}
}

func (t *Table) append(ctx context.Context, o AppendOptions, batches []arrow.RecordBatch) (committed conflict.Committed, err error) {
	if err := checkBatches(batches); err != nil {
		return committed, err
	}
	txn, err := t.Begin(ctx)
	if err != nil {
		return committed, err
	}
	protocol, metadata := txn.Protocol, txn.Metadata
	txn.Actions = slices.Clone(o.Actions)
	if o.AddColumns && len(batches) > 0 {
		added, err := definition.AddColumns(protocol, metadata, batches[0].Schema())
		if err != nil {
			return committed, fmt.Errorf("deltaskip: %w", err)
		}
		for _, a := range added {
			switch a := a.(type) {
			case *action.Protocol:
				protocol = a
			case *action.Metadata:
				metadata = a
			}
		}
		txn.Actions = append(txn.Actions, added...)
	}
	table, err := t.rows.tableFor(protocol, metadata)
	if err != nil {
		return committed, fmt.Errorf("deltaskip: %w", err)
	}
	adds, err := table.Write(ctx, t.rows.store, o.Files, func(yield func(arrow.RecordBatch, error) bool) {
		for _, batch := range batches {
			if !yield(batch, nil) {
				return
			}
		}
	})
	if err != nil {
		return committed, fmt.Errorf("deltaskip: %w", err)
	}
	for _, a := range adds {
		txn.Actions = append(txn.Actions, a)
	}
	if len(txn.Actions) == 0 { // there are no rows
		return conflict.Committed{Version: txn.ReadVersion}, nil
	}
	committed, err = t.Commit(ctx, txn)
	if err != nil && !errors.Is(err, conflict.ErrOutcomeUnknown) {
		if failed := datafile.Delete(context.WithoutCancel(ctx), t.rows.store, adds...); failed != nil {
			t.report(fmt.Errorf("deleting data files that were not committed: %w", failed))
		}
	}
	return committed, err
}

// checkBatches refuses record batches that are missing.
func checkBatches(batches []arrow.RecordBatch) error {
	if i := slices.Index(batches, nil); i >= 0 {
		return fmt.Errorf("deltaskip: record batch %d is nil", i)
	}
	return nil
}

// A rowWriter has what appends need of the newest version.
type rowWriter struct {
	store logstore.Store

	mu       sync.Mutex
	protocol *action.Protocol
	metadata *action.Metadata
	table    *datafile.Table // for these two
}

// tableFor returns what writing to a table with this definition needs. It is kept for the next append.
func (w *rowWriter) tableFor(p *action.Protocol, m *action.Metadata) (*datafile.Table, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.table == nil || w.protocol != p || w.metadata != m {
		table, err := datafile.NewTable(p, m)
		if err != nil {
			return nil, err
		}
		w.protocol, w.metadata, w.table = p, m, table
	}
	return w.table, nil
}
