package rows

import (
	"context"
	"fmt"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/parquet/recycle"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// reusedBytes holds the strings of a few batches.
const reusedBytes = 8 << 20

// readFlags are the flags of deltaskip read.
type readFlags struct {
	rowOutput
	where   string
	columns []string
	at      base.Moment
	count   bool
}

func (a *app) readCommand() *cobra.Command {
	var f readFlags
	cmd := &cobra.Command{
		Use:   "read TABLE",
		Short: "Print rows, or write them as CSV, JSON lines, Arrow or Parquet",
		Long: `read prints the rows of a table, or of an earlier version. It opens only the files and pages that
may have matching rows, and writes each batch as soon as it has it.

In CSV, NULL is an empty field and the empty string is "". Nested values are JSON, and binary values
base64.`,
		Example: `  deltaskip read ./events --where "id < 50" --columns id,amount --limit 10
  deltaskip read ./events --version 3 -o events.parquet
  deltaskip read ./events --format arrow | python3 report.py`,
		Args: base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error { return a.read(cmd.Context(), args[0], &f) },
	}
	flags := cmd.Flags()
	f.addTo(a, cmd)
	f.at.AddTo(flags)
	flags.StringVar(&f.where, "where", "", "only the rows for which this `SQL` predicate is true; - is standard input")
	flags.Var(base.NameList{Names: &f.columns}, "columns",
		"only these `NAMES`, in this order, with commas between them")
	flags.BoolVar(&f.count, "count", false, "print only the number of rows")
	return cmd
}

func (a *app) read(ctx context.Context, name string, f *readFlags) error {
	const distantLog = false
	defer base.CollectForScan(distantLog)()
	zone, err := a.Location()
	if err != nil {
		return err
	}
	at, err := f.at.Options(zone)
	if err != nil {
		return err
	}
	t, err := a.OpenReading(ctx, name)
	if err != nil {
		return err
	}
	defer t.Close()
	q := live.Query{Columns: f.columns, Limit: max(f.limit.Rows, 0), Version: at.Version, Time: at.Time, Ordered: true}
	if f.where != "" {
		if q.Where, err = a.rowsToRead(ctx, t, at, f.where); err != nil {
			return err
		}
	}
	if f.limit.Rows == 0 {
		q.Where = "false"
	}
	defer a.NoteQuery(t) // after the reader's release, which ends a scan that has stopped early
	if f.count {
		n, err := t.Count(ctx, q)
		if err == nil {
			_, err = fmt.Fprintln(a.Stdout, n)
		}
		return t.Explain(err)
	}
	// A scan reuses no memory of strings, because programs may keep them. The writers of rows keep none.
	mem := &recycle.Allocator{Allocator: memory.DefaultAllocator, MaxFreeBytes: reusedBytes, Clear: true}
	defer mem.Close()
	q.Allocator = mem
	r, err := t.Reader(ctx, q)
	if err != nil {
		return t.Explain(err)
	}
	defer r.Release()
	return t.Explain(a.writeRows(ctx, &f.rowOutput, r.Schema(), func(yield func(arrow.RecordBatch, error) bool) {
		for r.Next() {
			if !yield(r.RecordBatch(), nil) {
				return
			}
		}
		if r.Err() != nil {
			yield(nil, r.Err())
		}
	}))
}

// rowsToRead returns the predicate that a user gave, in SQL, for the columns of a version.
func (a *app) rowsToRead(
	ctx context.Context, t *base.Writable, at deltalog.SnapshotOptions, where string,
) (string, error) {
	where, err := base.ReadSQL(ctx, where)
	if err != nil {
		return "", err
	}
	table, err := schemaAt(ctx, t, at)
	if err != nil {
		return "", t.Explain(err)
	}
	c, err := a.parsePredicate(where, table)
	if err != nil {
		return "", err
	}
	bound, err := c.bind()
	if err != nil {
		return "", err
	}
	if a.Zone == "" && bound.NeedsZone() {
		base.NoteZone(a.Stderr, base.AssumedZone)
	}
	return c.Text, nil
}

// schemaAt returns the table's columns at a version.
func schemaAt(ctx context.Context, t *base.Writable, at deltalog.SnapshotOptions) (*schema.Table, error) {
	if at.Version == nil && at.Time.IsZero() {
		return t.Columns()
	}
	then, err := t.Log.Snapshot(ctx, at)
	if err != nil {
		return nil, err
	}
	defer then.Close()
	return then.Table()
}

// A condition is the parsed flag --where, with the columns and the time zone that it refers to.
type condition struct {
	*base.Condition
	table *schema.Table
	zone  *time.Location
}

// parseWhere reads the flag --where of a command that works on rows.
func (a *app) parseWhere(where string, table *schema.Table) (*condition, error) {
	zone, err := a.Location()
	if err != nil {
		return nil, err
	}
	c, err := base.ParseCondition(where, table, predicate.Env{Zone: a.Writers(zone)})
	if err != nil {
		return nil, base.InputError{Err: fmt.Errorf("--where: %w", err)}
	}
	return &condition{Condition: c, table: table, zone: zone}, nil
}

// parsePredicate is like parseWhere, but refuses a whole statement.
func (a *app) parsePredicate(where string, table *schema.Table) (*condition, error) {
	c, err := a.parseWhere(where, table)
	if err == nil && c.Operation != "" {
		return nil, base.Usagef("--where has the statement %s: give a predicate", c.Operation)
	}
	return c, err
}

// bind binds the predicate. It refuses a name in double quotes, which Spark SQL takes for a string.
func (c *condition) bind() (bound *predicate.Predicate, err error) {
	if err = predicate.CheckQuotes(c.Expr, c.table); err == nil {
		bound, err = c.Bind(c.table, predicate.Env{Zone: c.zone})
	}
	if err != nil {
		return nil, base.InputError{Err: fmt.Errorf("--where: %w", err)}
	}
	return bound, nil
}
