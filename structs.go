package deltaskip

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/scan"
	"github.com/deltaskip/deltaskip/internal/value/govalue"
	"github.com/deltaskip/deltaskip/records"
)

// Schema returns the columns of the table as record batches have them, at the newest version that the Table knows.
func (t *Table) Schema() (*arrow.Schema, error) { return t.schemaOf(t.state.Known()) }

func (t *Table) schemaOf(d live.Version) (*arrow.Schema, error) {
	table, err := t.live.Rules(d.Protocol, d.Metadata)
	if err != nil { // the table takes no new rows
		table, err = datafile.NewTableWith(d.Protocol, d.Metadata, datafile.TableOptions{Stored: true})
	}
	if err != nil {
		return nil, err
	}
	return table.ArrowSchema(), nil
}

// CreateFor is like [Create], with a column for each field of the struct T. [records.Schema] explains the types and the
// field tags. An existing table may have other types if T's values can be converted to them, such as int for an int64.
// CreateFor adds no columns to it: if T has gained a field, call [AddColumnsFor].
func CreateFor[T any](ctx context.Context, store Store, d Definition, o Options) (*Table, error) {
	s, err := records.Schema[T]()
	if err != nil {
		return nil, err
	}
	t, err := Create(ctx, store, s, d, o)
	if !errors.Is(err, ErrMismatch) {
		return t, err
	}
	if t, err = Open(ctx, store, o); err != nil {
		return nil, err
	}
	err = withBatch(ctx, t, converting[T](nil), nil, func(none arrow.RecordBatch) error {
		return definition.Check(t.Head().Metadata, none.Schema(), d)
	})
	if e, ok := errors.AsType[*RowError](err); ok {
		err = fmt.Errorf("%w: column %s: %s", ErrMismatch, e.Column, e.Reason)
	}
	if err != nil {
		t.Close()
		return nil, err
	}
	warnOfUnapplied(o, t.Head(), d)
	return t, nil
}

// AddColumnsFor adds a column for each field of the struct T that has none, also inside structs. A field finds its
// column as in [AppendRows]: OrderID has the column order_id or OrderID, of any type that its values convert to.
// Existing rows have NULL in new columns, so give their fields a type that can be nil. In all else it is like
// [Table.AddColumns].
func AddColumnsFor[T any](ctx context.Context, t *Table) (Committed, error) {
	return t.alter(ctx, func(d *definition.Draft) error {
		existing, err := t.Schema()
		if err != nil {
			return err
		}
		none, err := records.BatchFor[T](nil, existing)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrInvalidDefinition, err)
		}
		defer none.Release()
		return d.AddColumns(none.Schema().Fields()...)
	})
}

// checkTwins refuses a new column such as order_id beside OrderID. A field OrderID prefers the new name, so it would
// lose all the values that it has stored. Callers who pass both columns know that there are two.
func (t *Table) checkTwins(columns []arrow.Field) error {
	existing, err := t.Schema()
	if err != nil {
		return nil // no struct can read or write such a table
	}
	return checkTwinsIn(existing.Fields(), columns)
}

func checkTwinsIn(existing, given []arrow.Field) error {
	find := func(fields []arrow.Field, name string) int {
		return slices.IndexFunc(fields, func(f arrow.Field) bool { return strings.EqualFold(f.Name, name) })
	}
	for _, old := range existing {
		if i := find(given, old.Name); i >= 0 {
			if err := checkTwinsIn(fieldsBelow(old.Type), fieldsBelow(given[i].Type)); err != nil {
				return err
			}
			continue
		}
		twin := slices.IndexFunc(given, func(f arrow.Field) bool {
			return govalue.AreTwins(old.Name, f.Name) && find(existing, f.Name) < 0
		})
		if twin >= 0 {
			return fmt.Errorf("%w: the table has the column %s, and Go structs would use the new column %s "+
				"instead: call AddColumnsFor, or pass both columns to have both",
				ErrInvalidDefinition, old.Name, given[twin].Name)
		}
	}
	return nil
}

// fieldsBelow returns the fields of a struct, or those of the structs in a list or in the values of a map.
func fieldsBelow(t arrow.DataType) []arrow.Field {
	switch t := t.(type) {
	case *arrow.StructType:
		return t.Fields()
	case *arrow.MapType:
		return fieldsBelow(t.ItemType())
	case arrow.ListLikeType:
		return fieldsBelow(t.Elem())
	}
	return nil
}

// maxRowsAtOnce is the most rows that AppendRows converts to one batch. It streams more, to save memory.
const maxRowsAtOnce = 1 << 15

// AppendRows is [Table.Append] for structs, whose fields are as in [records.Schema]. Each value is converted exactly to
// the type of its column, or rejected with a [*RowError].
func AppendRows[T any](ctx context.Context, t *Table, rows []T) (Committed, error) {
	return AppendRowsWith(ctx, t, AppendOptions{}, rows)
}

// AppendRowsWith is [AppendRows] with the options of [Table.AppendWith].
func AppendRowsWith[T any](ctx context.Context, t *Table, o AppendOptions, rows []T) (Committed, error) {
	if len(rows) > maxRowsAtOnce {
		committed, err := t.AppendStream(ctx, o, func(yield func(arrow.RecordBatch, error) bool) {
			if s, err := t.Schema(); err != nil {
				yield(nil, err)
			} else {
				records.Batches(rows, s)(yield)
			}
		})
		return committed, asRowError(err)
	}
	return t.observeAppend(ctx, func(ctx context.Context) (result ChangeResult, err error) {
		err = withBatch(ctx, t, converting(rows), o.Actions, func(batch arrow.RecordBatch) (err error) {
			result, err = t.appendBatches(ctx, o, []arrow.RecordBatch{batch})
			return err
		})
		return result, err
	})
}

// UpsertRows is [Table.Upsert] for structs. The keys are names of columns. It replaces whole rows, so it fails if a
// replaced row would lose a value in a column or a field that T lacks.
//
// If a value of type any or json.RawMessage goes to a struct, the same holds for each field that its JSON lacks.
func UpsertRows[T any](ctx context.Context, t *Table, rows []T, keys ...string) (ChangeResult, error) {
	return UpsertRowsWith(ctx, t, UpsertOptions{Keys: keys}, rows)
}

// UpsertRowsWith is [UpsertRows] with the options of [Table.UpsertWith]. With Partial, columns that T lacks keep their
// values.
func UpsertRowsWith[T any](ctx context.Context, t *Table, o UpsertOptions, rows []T) (ChangeResult, error) {
	return t.observeChange(ctx, opUpsert, func(ctx context.Context) (result ChangeResult, err error) {
		err = withBatch(ctx, t, converting(rows), o.Options.Actions, func(batch arrow.RecordBatch) (err error) {
			result, err = t.upsert(ctx, o, batch)
			return err
		})
		return result, err
	})
}

// Set returns a function for [Table.Update] and [Tx.Update] that gives each row the values of a struct. Its fields are
// as in [AppendRows], and a field that is nil sets NULL. Other columns keep their values.
//
// The update fails if a row would lose a value in a field that a new struct value lacks, be it a Go struct or JSON.
//
//	result, err := table.Update(ctx, "status = 'new'", deltaskip.Set(struct{ Status string }{"paid"}))
func Set[T any](values T) func(arrow.RecordBatch) (arrow.RecordBatch, error) {
	return func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
		row, err := records.BatchFor([]T{values}, old.Schema())
		if err != nil {
			return nil, asRowError(err)
		}
		defer row.Release()
		return change.Repeat(row, old.NumRows())
	}
}

// A conversion converts some structs to the columns of a table.
type conversion func(table *arrow.Schema) (arrow.RecordBatch, error)

func converting[T any](rows []T) conversion {
	return func(table *arrow.Schema) (arrow.RecordBatch, error) { return records.BatchFor(rows, table) }
}

// withBatch converts structs to the columns of a table, and calls use with them. The names and types of the batch come
// from the version that is known, so a refusal of the batch may be about an old version, too. actions are those that
// use commits.
func withBatch(
	ctx context.Context, t *Table, convert conversion, actions []Action, use func(arrow.RecordBatch) error,
) error {
	numbers := t.live.Batches() // a higher number may commit during the conversion
	err := t.live.Do(ctx, func(c *live.Call) error {
		c.ExpectNoCommit() // use has a call of its own
		known := t.state.Known()
		c.BeginAt(known.Number, known.Metadata)
		s, err := t.schemaOf(known)
		if err != nil {
			return err
		}
		batch, err := convert(s)
		if err != nil {
			return asRowError(err)
		}
		defer batch.Release()
		// use has polled the log if it fails. So the batch was right if the definition is still the same.
		if err = use(batch); err == nil || t.Head().Metadata == known.Metadata {
			c.PassOn()
		}
		return err
	})
	return numbers.UnlessOvertaken(ctx, actions, err)
}

// asRowError gives a refused value the error type that all calls for writing have.
func asRowError(err error) error {
	if e, ok := errors.AsType[*records.ValueError](err); ok {
		return &RowError{Row: e.Row, Column: e.Column, Reason: e.Reason}
	}
	return err
}

// ScanRows is [Table.Scan] for structs. It reads only the columns that T has fields for, so leave Query.Columns empty.
// A value that its field can't hold exactly, such as NULL in a field that is no pointer, is a [*records.ValueError].
//
//	for order, err := range deltaskip.ScanRows[Order](ctx, table, deltaskip.Where("id = ?", 7)) { … }
func ScanRows[T any](ctx context.Context, t *Table, q Query) iter.Seq2[T, error] {
	open := func(ctx context.Context, v scan.Version, q Query) (*Reader, error) {
		return scan.Open(ctx, v, withColumnsOf[T](t, live.Version{Protocol: v.Protocol, Metadata: v.Metadata}, q))
	}
	return observeLoop(ctx, t, opScan, oneRow, func(ctx context.Context) iter.Seq2[T, error] {
		return records.Structs[T](t.batches(ctx, q, open))
	})
}

// withColumnsOf gives a query the columns that T has fields for, unless it names some. The names are spelled as in the
// version that is read.
func withColumnsOf[T any](t *Table, v live.Version, q Query) Query {
	if len(q.Columns) == 0 {
		s, _ := t.schemaOf(v)                // the scan reports its errors
		q.Columns, _ = records.Columns[T](s) // Structs checks T
	}
	return q
}

// Schema is like [Table.Schema], at the version that the transaction reads.
func (tx *Tx) Schema() (*arrow.Schema, error) { return tx.t.schemaOf(tx.tx.Version()) }

// ScanRowsIn is [ScanRows] within a transaction.
//
//	for account, err := range deltaskip.ScanRowsIn[Account](ctx, tx, deltaskip.Where("id = ?", 7)) { … }
func ScanRowsIn[T any](ctx context.Context, tx *Tx, q Query) iter.Seq2[T, error] {
	query := func(v live.Version) Query { return withColumnsOf[T](tx.t, v, q) }
	read := func(ctx context.Context) iter.Seq2[arrow.RecordBatch, error] {
		return tx.tx.Scan(ctx, tx.tx.QueryFor(ctx, query))
	}
	return observeLoop(ctx, tx.t, opScan, oneRow, func(ctx context.Context) iter.Seq2[T, error] {
		return records.Structs[T](tx.t.labelLoop(ctx, read))
	})
}

// AppendRowsIn is [AppendRows] within a transaction.
func AppendRowsIn[T any](ctx context.Context, tx *Tx, rows []T) error {
	batch, err := batchIn(tx, converting(rows))
	if err != nil {
		return err
	}
	defer batch.Release()
	return tx.Append(ctx, batch)
}

// UpsertRowsIn is [UpsertRowsWith] within a transaction.
func UpsertRowsIn[T any](ctx context.Context, tx *Tx, o UpsertOptions, rows []T) (ChangeResult, error) {
	batch, err := batchIn(tx, converting(rows))
	if err != nil {
		return ChangeResult{}, err
	}
	defer batch.Release()
	return tx.UpsertWith(ctx, o, batch)
}

// batchIn converts structs to the columns of a transaction's version.
func batchIn(tx *Tx, convert conversion) (arrow.RecordBatch, error) {
	s, err := tx.Schema()
	if err != nil {
		return nil, err
	}
	batch, err := convert(s)
	return batch, asRowError(err)
}
