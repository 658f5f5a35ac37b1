package deltaskip

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/delta/nesting"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/load"
	"github.com/deltaskip/deltaskip/internal/table/unapplied"
	"github.com/deltaskip/deltaskip/maintenance"
)

// Create opens the table in a store, and creates it before if there is none. If several programs create it at the same
// time, one definition counts, and all of them get the same table.
//
// Create never changes an existing table. If that table contradicts the definition, for example in the type of a column
// or in its partition columns, the error matches [ErrMismatch]. Either side may have more columns.
// [definition.Check] has the rules. If the table has another key, or other properties or clustering columns,
// Options.Logger gets a warning.
func Create(
	ctx context.Context, store Store, s *arrow.Schema, d Definition, o Options,
) (_ *Table, err error) {
	if store == nil {
		return Open(ctx, store, o)
	}
	log := o.openLog(store)
	ctx, explain := conflict.TrackCall(ctx, hedge.Requests(log.Guarded()))
	defer explain(&err)
	txn, err := definition.Transaction(s, d)
	var head *deltalog.Head
	var created bool
	line := claims.NewLine(log.Guarded(), o.Commit.Clock)
	if err == nil {
		var requests sync.WaitGroup
		requests.Go(func() { line.Poll(ctx) }) // an existing table may be paused
		creation := conflict.CommitOptions{SkipProbe: o.Commit.SkipProbe, Engine: o.Commit.Engine}
		searching, stop := context.WithCancel(ctx)
		defer stop()
		var other string
		requests.Go(func() { other, _ = maintenance.FirstFile(searching, log) }) // only a warning depends on it
		if head, created, err = conflict.CreateTable(ctx, log, txn, creation); !created {
			stop()
		}
		requests.Wait()
		if created && err == nil {
			warnOfOtherFile(o, head, other)
			warnOfNesting(o, head, s)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("creating the table: %w", err)
	}
	if err := definition.Check(head.Metadata, s, d); err != nil {
		return nil, err
	}
	if !created {
		warnOfUnapplied(o, head, d)
	}
	o.Commit.SkipProbe = true // the store has passed
	return openAt(ctx, log, line, o, head)
}

// warnOfNesting warns if a new table has a column that nests too deeply.
func warnOfNesting(o Options, created *deltalog.Head, s *arrow.Schema) {
	if warning := nesting.Warning(s); warning != "" {
		o.loggerFor(created).Warn("deltaskip: " + warning)
	}
}

// warnOfUnapplied warns if an existing table lacks settings of the definition that it was to be created with.
func warnOfUnapplied(o Options, existing *deltalog.Head, d Definition) {
	if ignored := unapplied.Settings(existing, d); len(ignored) > 0 {
		logger := o.loggerFor(existing)
		logger.Warn("deltaskip: the table already exists, so some settings of the definition have no effect: "+
			"correct the definition, or call SetProperties or ClusterBy", "settings", ignored)
	}
}

// AppendOptions control how rows are appended. The zero value works.
type AppendOptions struct {
	// AddColumns adds the columns that the batches have and the table lacks. Otherwise such columns are an error.
	AddColumns bool
	// Actions are committed together with the rows, such as an [Txn] that makes the append happen once.
	Actions []Action
	Files   FileOptions
	// OwnVersion changes nothing, because an append never shares a version with a change of rows.
	OwnVersion bool
	// UserMetadata is a text for the table's history, as in [ChangeOptions].
	UserMetadata string
}

// Append writes rows to new data files and commits them. It is [Table.AppendWith] without options.
func (t *Table) Append(ctx context.Context, batches ...arrow.RecordBatch) (Committed, error) {
	return t.AppendWith(ctx, AppendOptions{}, batches...)
}

// AppendWith writes rows to new data files, one for each partition, and commits them. Batches may have other columns
// than those before them. If rows don't fit the table, the error is a [*RowError], and nothing is written.
// After an error that matches [ErrOutcomeUnknown], the rows may be in the table: call [Table.Resolve]. After
// any other error they are not.
//
// An append shares a version only with other appends, so a stream that skips changes of rows still gets its rows.
//
// Each call makes a file, except that small appends beside upserts may share one. Small files make a table slow to
// read, so collect rows for some seconds before you append them. A [Collector] does this for many callers.
func (t *Table) AppendWith(ctx context.Context, o AppendOptions, batches ...arrow.RecordBatch) (Committed, error) {
	return t.observeAppend(ctx, func(ctx context.Context) (ChangeResult, error) {
		return t.appendBatches(ctx, o, batches)
	})
}

func (t *Table) appendBatches(
	ctx context.Context, o AppendOptions, batches []arrow.RecordBatch,
) (_ ChangeResult, err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	if err := checkBatches(batches); err != nil {
		return ChangeResult{}, err
	}
	defer t.enter().Leave(ctx)
	numbers := t.live.Batches()
	result, shared, err := t.appendShared(ctx, o, batches)
	if !shared {
		result, err = t.appendAlone(ctx, o, batches)
	}
	return result, numbers.UnlessOvertaken(ctx, o.Actions, err)
}

// appendAlone writes batches to files of their own, and commits them.
func (t *Table) appendAlone(ctx context.Context, o AppendOptions, batches []arrow.RecordBatch) (ChangeResult, error) {
	a := t.newAppend(o, func(yield func(arrow.RecordBatch, error) bool) {
		for i := 0; i < len(batches) && yield(batches[i], nil); i++ {
		}
	})
	a.batches = batches
	return a.commit(ctx)
}

// AppendStream is like [Table.AppendWith] for any number of rows. It reads the stream once, writes data files as it
// goes, within [FileOptions].MemoryBytes, and commits all rows as one version. With AddColumns, any batch may bring new
// columns. If the stream yields an error, AppendStream returns it, and nothing is written.
//
// If another writer changes the table's definition meanwhile, the rows are read back from their files, checked against
// the new definition, and written again.
func (t *Table) AppendStream(
	ctx context.Context, o AppendOptions, batches iter.Seq2[arrow.RecordBatch, error],
) (Committed, error) {
	return t.observeAppend(ctx, func(ctx context.Context) (_ ChangeResult, err error) {
		ctx, explain := t.track(ctx)
		defer explain(&err)
		a := t.newAppend(o, batches)
		a.rows.Once = true
		numbers := t.live.Batches()
		result, err := a.commit(ctx)
		return result, numbers.UnlessOvertaken(ctx, o.Actions, err)
	})
}

// checkBatches refuses record batches that are nil or released.
func checkBatches(batches []arrow.RecordBatch) error {
	for i, batch := range batches {
		if err := datafile.CheckBatch(batch); err != nil {
			return fmt.Errorf("record batch %d: %w", i, err)
		}
	}
	return nil
}

// A blindAppend is an append that reads nothing of the table.
type blindAppend struct {
	t       *Table
	o       AppendOptions
	rows    load.Load
	batches []arrow.RecordBatch // the same rows; nil for a stream
	result  ChangeResult
}

func (t *Table) newAppend(o AppendOptions, batches iter.Seq2[arrow.RecordBatch, error]) *blindAppend {
	return &blindAppend{t: t, o: o, rows: load.Load{
		Batches:    batches,
		AddColumns: o.AddColumns,
		Options:    o.Files,
		Source:     t.state.SourceForAppends(),
		Table:      t.live.Inserting,
		Report:     t.live.Report,
	}}
}

func (a *blindAppend) commit(ctx context.Context) (ChangeResult, error) {
	ctx = a.t.live.Cleanups.Adopt(ctx)
	err := a.t.live.Do(ctx, func(c *live.Call) error { return a.run(ctx, c) })
	a.rows.Finish(ctx, err)
	return a.result, err
}

// run writes and commits the rows. If another writer changes the definition, it writes them again: they were checked
// against the old one, and their files have its columns.
func (a *blindAppend) run(ctx context.Context, c *live.Call) error {
	if a.rows.Once {
		if err := c.Poll(ctx); err != nil { // rows that an old definition refuses can't be read again
			return err
		}
		c.BeginWriting()
		if err := a.rows.WriteFor(ctx, a.t.state.Definition()); err != nil { // it may take hours, so Begin comes later
			return err
		}
	}
	redefined := func(err error) bool {
		return errors.Is(err, conflict.MetadataChanged) || errors.Is(err, conflict.ProtocolChanged)
	}
	attempts := 0
	attempt := func() error {
		attempts++
		a.result.Attempts = attempts
		if attempts > 1 {
			if err := c.Poll(ctx); err != nil {
				return err
			}
		}
		return a.writeAndCommit(ctx, c)
	}
	return retry.Policy{Clock: a.t.o.Commit.Clock, Random: a.t.o.Commit.Random}.Do(ctx, attempt, redefined)
}

func (a *blindAppend) writeAndCommit(ctx context.Context, c *live.Call) error {
	txn, err := c.Begin(ctx)
	if err != nil {
		return err
	}
	if err := a.rows.WriteFor(ctx, live.DefinitionOf(txn)); err != nil {
		return err
	}
	txn.Actions = slices.Concat(a.o.Actions, a.rows.Actions())
	var bytes int64
	for _, add := range a.rows.Adds {
		txn.Actions = append(txn.Actions, add)
		bytes += add.Size
	}
	a.result.RowsInserted = a.rows.Rows
	a.result.FilesAdded = len(a.rows.Adds)
	a.result.BytesAdded = bytes
	if len(txn.Actions) == 0 { // there are no rows
		a.result.Version = txn.ReadVersion
		a.result.Committed = Committed{Version: txn.ReadVersion}
		return nil
	}
	metrics := map[string]int64{
		"numFiles": int64(len(a.rows.Adds)), "numOutputRows": a.rows.Rows, "numOutputBytes": bytes,
	}
	parameters := map[string]string{"mode": "Append", "partitionBy": operation.List(txn.Metadata.PartitionColumns...)}
	txn.CommitInfo = operation.Info("WRITE", parameters, metrics)
	operation.SetUserMetadata(txn.CommitInfo, a.o.UserMetadata)
	end, err := a.t.queue.AdmitAppend(ctx, a.batches)
	if err != nil {
		return err
	}
	defer end()
	a.result.Committed, err = c.Commit(ctx, txn)
	a.result.Version = a.result.Committed.Version
	return err
}

// CheckRows returns an error for each row of a batch that doesn't fit the table, in order, at the newest version that
// the Table knows. A call that writes rows reports only one of them. So a program that sets bad rows aside calls
// CheckRows after a [*RowError], and writes the other rows. The second result is an error about the whole batch, such
// as a column that the table lacks.
func (t *Table) CheckRows(batch arrow.RecordBatch) ([]*RowError, error) {
	if err := checkBatches([]arrow.RecordBatch{batch}); err != nil {
		return nil, err
	}
	d := t.state.Definition()
	table, err := t.live.Trying(d.Protocol, d.Metadata)
	if err != nil {
		return nil, err
	}
	var found []*RowError
	// Rows are checked column by column, so an error says nothing about the rows before it. Halve the range instead.
	var check func(from, to int64) error
	check = func(from, to int64) error {
		rows := batch.NewSlice(from, to)
		defer rows.Release()
		stored, err := table.Conform(rows, nil)
		bad, isRow := errors.AsType[*RowError](err)
		switch {
		case err == nil:
			stored.Release()
			return nil
		case !isRow || bad.Row < 0:
			return err
		case to-from == 1:
			bad.Row = from
			found = append(found, bad)
			return nil
		}
		if err := check(from, (from+to)/2); err != nil {
			return err
		}
		return check((from+to)/2, to)
	}
	if err := check(0, batch.NumRows()); err != nil {
		return nil, err
	}
	return found, nil
}
