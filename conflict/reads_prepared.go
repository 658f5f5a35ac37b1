package conflict

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// ErrStaleRead matches the error about a [PreparedRead] that uses a column which the table has since dropped, renamed
// or given another type. Prepare the read again.
var ErrStaleRead = errors.New("the read was prepared for another schema")

var errNotPrepared = errors.New("the read was not made by conflict.Prepare")

// A PreparedRead is a read predicate that is parsed once, and used with other values for each transaction. It is safe
// for concurrent use.
//
// It remains valid when the table's metadata changes, as long as the columns that it uses keep their names and types.
// Otherwise a check fails with [ErrStaleRead].
type PreparedRead struct {
	statement *predicate.Statement
	table     *schema.Table
	columns   []*schema.Column // that the statement names

	constant bool // it has no parameters, and doesn't read the clock
	compiled atomic.Pointer[compiledRead]
}

// A compiledRead is the question of a constant read, with everything that it depends on.
type compiledRead struct {
	question *question
	under    compilation
}

// A compilation has the circumstances in which a read is compiled.
type compilation struct {
	table               *schema.Table
	zone, partitionZone *time.Location
	options             vectorized.Options
	statsBytes          int
	joined              bool
}

// Prepare parses a predicate in Spark SQL for a table with the given metadata. Each ? in it stands for a value, see
// [PreparedRead.With]. It fails for a syntax error, for a column that the table doesn't have, and for the name of a
// column in double quotes, which Spark SQL reads as text.
func Prepare(metadata *action.Metadata, sql string) (*PreparedRead, error) {
	if metadata == nil {
		return nil, errors.New("conflict: preparing a read: the table's metadata is nil")
	}
	p, err := prepareRead(metadata, sql)
	if err != nil {
		return nil, fmt.Errorf("preparing a read: %w", err)
	}
	return p, nil
}

func prepareRead(metadata *action.Metadata, sql string) (_ *PreparedRead, err error) {
	defer host.Recover(&err)
	s, err := schemaOf(metadata)
	if err != nil {
		return nil, err
	}
	statement, err := predicate.Prepare(sql)
	if err != nil {
		return nil, err
	}
	e := statement.WithNulls()
	if err := predicate.CheckQuotes(e, s.table); err != nil {
		return nil, err
	}
	// Types can only be checked together with the values.
	_, err = predicate.Bind(e, s.table, predicate.Env{})
	if err != nil && (statement.NumParameters() == 0 || isAboutNames(err)) {
		return nil, err
	}
	return &PreparedRead{
		statement: statement,
		table:     s.table,
		columns:   appendNamed(nil, e, s.table),
		constant:  statement.NumParameters() == 0 && !predicate.ReadsClock(e),
	}, nil
}

// isAboutNames reports whether binding failed because a name is unknown or ambiguous.
func isAboutNames(err error) bool {
	class := predicate.ErrorClass(err)
	return strings.HasPrefix(class, "UNRESOLVED_") || strings.HasPrefix(class, "AMBIGUOUS_") ||
		class == "FIELD_NOT_FOUND"
}

// appendNamed appends the columns of a table that a parsed expression names.
func appendNamed(columns []*schema.Column, e predicate.Expr, table *schema.Table) []*schema.Column {
	if name, ok := e.(*predicate.Column); ok {
		if c, err := table.Lookup(name.Name...); err == nil && !slices.Contains(columns, c) {
			columns = append(columns, c)
		}
	}
	for _, child := range e.Children() {
		columns = appendNamed(columns, child, table)
	}
	return columns
}

// With returns the read with a value for each ?, in order. The values are those of [predicate.ParseWith]: numbers,
// strings, times, nil for NULL, and a slice for IN (?). They are copied. A value of another type than its column is
// compared as in Spark.
//
// If a value is missing or has no SQL type, the check of the transaction reports it.
func (p *PreparedRead) With(values ...any) Read {
	e, err := p.expression(values)
	if err != nil {
		return Read{SQL: p.String(), err: err}
	}
	return Read{Expr: e, prepared: p}
}

func (p *PreparedRead) expression(values []any) (_ predicate.Expr, err error) {
	if p == nil || p.statement == nil {
		return nil, errNotPrepared
	}
	defer host.Recover(&err) // a value's own methods may panic
	return p.statement.WithLists(values, p.table)
}

// WithBatch returns one read for all rows of the batches: it covers a file if [PreparedRead.With] would for some row.
// Column i has the values of the i-th ?. They are copied, so the caller may reuse or release the batches at once.
//
// If values have another type than their column, a check covers both With's conversion and Spark's comparison of two
// columns: see [predicate.BothCoercions].
//
// A predicate that compares columns with its parameters, joined by AND, OR and NOT, is compiled once for any number of
// rows. Any other costs as much as a read for each row, and so does an AND of many ORs. If that is too large, the read
// leaves out the conjuncts that are in the way, and covers more files.
//
// If a column is missing or has no SQL type with an order, the check of the transaction reports it.
func (p *PreparedRead) WithBatch(batches ...arrow.RecordBatch) Read {
	if p == nil || p.statement == nil {
		return Read{err: errNotPrepared}
	}
	e, err := withBatch(p.statement, batches)
	if err != nil {
		return Read{SQL: p.String(), err: err}
	}
	return Read{Expr: e, prepared: p, batch: true}
}

func withBatch(s *predicate.Statement, batches []arrow.RecordBatch) (_ predicate.Expr, err error) {
	defer host.Recover(&err) // Arrow panics for a batch that is damaged or was released
	return s.WithBatch(batches...)
}

// String returns the predicate's text.
func (p *PreparedRead) String() string {
	if p == nil || p.statement == nil {
		return ""
	}
	return p.statement.String()
}

// checkTable returns an error unless the read means the same in a table as in the one that it was prepared for. Values
// were converted for the types of their columns.
func (p *PreparedRead) checkTable(table *schema.Table) error {
	if table == p.table {
		return nil
	}
	for _, was := range p.columns {
		now, err := table.Lookup(was.Path...)
		if err != nil {
			return fmt.Errorf("%w: the table no longer has column %s: prepare the read again", ErrStaleRead, was)
		}
		if !now.Type.Equal(was.Type) {
			return fmt.Errorf("%w: column %s was a %s and is now a %s: prepare the read again",
				ErrStaleRead, was, was.Type, now.Type)
		}
		if !slices.Equal(now.Physical, was.Physical) {
			return fmt.Errorf("%w: the name %s now belongs to another column: prepare the read again",
				ErrStaleRead, was)
		}
	}
	return nil
}

// question returns the question of a constant read. It compiles the read again only for other circumstances.
func (p *PreparedRead) question(reads *probe) (*question, error) {
	o := &reads.checker.o
	now := compilation{
		table:         reads.table,
		zone:          reads.txn.Env.Zone,
		partitionZone: o.PartitionZone,
		options:       reads.options,
		statsBytes:    o.MaxStatsBytes,
		joined:        reads.joined(),
	}
	if last := p.compiled.Load(); last != nil && last.under == now {
		return last.question, nil
	}
	// The program outlives this check, so it is bound without a clock. Prepare recognizes current_date() and 'today',
	// but not a word that folding puts together, as in concat('to', 'day'). Such a day then counts as unknown.
	filter := reads.parsed[0].bind(now.table, predicate.Env{Zone: now.zone, Joined: now.joined})
	if filter.Err != nil {
		return nil, filter.Err
	}
	program, err := vectorized.Compile([]*predicate.Predicate{filter.Whole}, now.options)
	if err != nil {
		return nil, err
	}
	q := new(reads.checker.questionOf(program))
	q.infallible = !slices.ContainsFunc(filter.Conjuncts(), func(c predicate.Conjunct) bool {
		return c.Err != nil || predicate.MayRaise(c.Bound.Root)
	})
	p.compiled.Store(&compiledRead{question: q, under: now})
	return q, nil
}

// isConstant reports whether a read has the same program in every check with the same compilation.
func (r Read) isConstant() bool {
	return r.prepared != nil && r.prepared.constant && r.Expr == r.prepared.statement.WithNulls()
}

// ErrKeyType is returned by [ReadKeys] for a key column whose type has no order, such as a list.
var ErrKeyType = keys.ErrType

// ReadKeys returns the read of a MERGE whose condition compares columns of the table with columns of its source for
// equality. The condition t.k = s.k restricts nothing by itself, but the keys in the source do. columns are the table's
// columns, as spelled in SQL. The i-th column of each batch contains the values that columns[i] is compared with,
// whatever its name is. The keys are copied, so the caller may reuse or release the batches at once.
//
// The read covers exactly the rows that have one of the keys, for any number of keys and columns. It is the same as
// [PreparedRead.WithBatch] for `a = ? AND b = ?`, also for keys of another type than their column. A NULL key equals
// nothing.
//
// A MERGE with WHEN NOT MATCHED BY SOURCE reads every row of the table, and no key restricts it: set
// Transaction.ReadWholeTable.
func ReadKeys(columns []string, batches ...arrow.RecordBatch) (Read, error) {
	if len(columns) == 0 {
		return Read{}, errors.New("no key columns")
	}
	conditions := make([]string, len(columns))
	for i, name := range columns {
		column, err := predicate.Parse(name, predicate.ParseOptions{})
		if err != nil {
			return Read{}, err
		}
		if _, ok := column.(*predicate.Column); !ok {
			return Read{}, fmt.Errorf("key %d: %s is not a column", i, name)
		}
		conditions[i] = column.String() + " = ?"
	}
	statement, err := predicate.Prepare(strings.Join(conditions, " AND "))
	if err != nil {
		return Read{}, err
	}
	e, err := withBatch(statement, batches)
	if errors.Is(err, predicate.ErrBatchType) {
		return Read{}, fmt.Errorf("%w: %w", ErrKeyType, err)
	}
	if err != nil {
		return Read{}, fmt.Errorf("the keys of %s: %w", strings.Join(columns, ", "), err)
	}
	return Read{Expr: e, batch: true}, nil
}
