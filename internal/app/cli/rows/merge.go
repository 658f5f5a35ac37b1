package rows

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/table/assign"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/clauses"
	"github.com/deltaskip/deltaskip/internal/table/private"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// mergeFlags are the flags of deltaskip merge.
type mergeFlags struct {
	loadFlags
	sql, sqlFile string
}

func (a *app) mergeCommand() *cobra.Command {
	var f mergeFlags
	f.readsSource = true
	cmd := &cobra.Command{
		Use:   "merge TABLE [FILE …] --sql STATEMENT",
		Short: "Insert, update and delete rows by a MERGE statement",
		Long: `merge runs a MERGE statement in Spark's SQL, in one commit. TABLE is the target, and the input is
the source. The names after INTO and USING only qualify columns. Other programs can write to the
table meanwhile; if they change the same rows, the work is done again for these.

The statement may have any number of WHEN MATCHED, WHEN NOT MATCHED and WHEN NOT MATCHED BY SOURCE
clauses, in this order. It may begin with MERGE WITH SCHEMA EVOLUTION, to add columns. It can't have
subqueries.

  MERGE INTO t USING s ON t.id = s.id
  WHEN MATCHED AND s.op = 'D' THEN DELETE
  WHEN MATCHED THEN UPDATE SET views = t.views + s.views
  WHEN NOT MATCHED THEN INSERT *

If several rows of the input match one row of the table, merge fails. If they match none, all are
inserted, even with the same key. If the input has no rows, WHEN NOT MATCHED BY SOURCE applies to
all rows that its condition allows, also with --yes. All of this is as in Spark.

Unlike in append and upsert, values are assigned by Spark's casts: the double 1.005 becomes 1.01 in
a decimal(9,2), and 2.7 becomes 2 in an integer. A column of CSV or JSON is first read with the type
of the table's column that has its name, or that the statement assigns it to or equates it with.
The values decide the other types. --schema overrides both, and adds the keys that JSON lacks.

It counts the rows, and asks first. Scripts add --yes. The rows of the input stay in memory, within
the limit MaxUpsertBytes: see upsert.`,
		Example: `  deltaskip merge ./customers changes.jsonl --sql-file apply.sql --dry-run
  deltaskip merge ./ids new.csv --sql "MERGE INTO t USING s ON t.id = s.id WHEN MATCHED THEN DELETE"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.CheckWriting(f.Writing); err != nil {
				return err
			}
			statement, err := f.readStatement(cmd.Context(), args[1:])
			if err != nil {
				return err
			}
			f.Unchecked = true
			f.LiteralsAsText = true
			f.MaxUpsertBytes = a.maxUpsertBytes()
			return a.runLoad(cmd, args, &f.loadFlags, func(ctx context.Context, l *load) error {
				return (&merging{load: l, sql: f.sql, statement: statement}).merge(ctx)
			})
		},
	}
	f.addInputTo(cmd)
	flags := cmd.Flags()
	f.Writing.AddTo(flags)
	flags.StringVar(&f.sql, "sql", "", "the MERGE `STATEMENT`; - is standard input")
	flags.StringVar(&f.sqlFile, "sql-file", "", "read the statement from this `FILE`")
	a.AddRepeatFlags(cmd)
	return cmd
}

// readStatement puts the text into f.sql, and parses it before any row is read. files are those of the input.
func (f *mergeFlags) readStatement(ctx context.Context, files []string) (*predicate.Merge, error) {
	switch {
	case (f.sql == "") == (f.sqlFile == ""):
		return nil, base.Usagef("give either --sql STATEMENT or --sql-file FILE")
	case f.sql == "-":
		f.sqlFile = f.sql
	}
	if f.sqlFile == "-" && (len(files) == 0 || slices.Contains(files, "-")) {
		return nil, base.Usagef("standard input can have the statement or the rows: put one of them into a file")
	}
	if f.sqlFile != "" {
		text, _, err := base.ReadInput(ctx, f.sqlFile, base.OpenText)
		if err != nil {
			return nil, err
		}
		f.sql = string(text)
	}
	statement, err := predicate.ParseMerge(f.sql, nil)
	if err != nil {
		return nil, f.explainSyntax(err)
	}
	return statement, nil
}

// explainSyntax returns an error of the parser in the terms of the command.
func (f *mergeFlags) explainSyntax(err error) error {
	if info, statErr := os.Stat(f.sql); f.sqlFile == "" && statErr == nil && !info.IsDir() {
		return base.Usagef("--sql takes the statement itself, and %s is a file: use --sql-file", f.sql)
	}
	if bad, ok := errors.AsType[*predicate.SyntaxError](err); ok && bad.Class == "UNBOUND_SQL_PARAMETER" {
		bad.Message = "the command has no parameters: write the value in place of ?"
	}
	return base.InputError{Err: errors.New("the statement: " + strings.TrimPrefix(err.Error(), "predicate: "))}
}

// merging is one run of deltaskip merge.
type merging struct {
	*load
	sql       string
	statement *predicate.Merge
	target    *schema.Table
	env       predicate.Env // for the types of expressions, and the texts of values
	source    arrow.RecordBatch
}

func (m *merging) merge(ctx context.Context) (err error) {
	metadata := m.metadata()
	m.target, err = schema.Parse(metadata.SchemaString, metadata.PartitionColumns, metadata.Configuration)
	if err != nil {
		return m.table.Explain(err)
	}
	m.env = predicate.Env{Zone: cmp.Or(m.Options.Zone, time.UTC), Now: time.Now()}
	if err := m.findSourceColumns(ctx); err != nil {
		return err
	}
	if m.columns.NumFields() == 0 { // JSON lines without a row
		return m.mergeNothing(ctx)
	}
	defer collectBesideRows()()
	if m.source, err = m.readSource(ctx); err != nil {
		return err
	}
	defer m.source.Release()
	if err := m.checkGuesses(ctx); err != nil {
		return err
	}
	m.out.SourceRows = new(m.source.NumRows())
	m.out.AddedColumns = declarations(clauses.NewColumns(m.statement, m.target, m.source.Schema()).Fields()...)
	done, err := m.askAndMerge(ctx)
	if err != nil {
		return m.explainMerge(err)
	}
	m.out.Version = done.Version
	m.out.RowsInserted, m.out.RowsUpdated, m.out.RowsDeleted = mergedRows(done)
	if !m.DryRun {
		m.committed(ctx, done.Committed)
	}
	return nil
}

// mergeNothing handles an input without columns, for which the statement can't be bound.
func (m *merging) mergeNothing(ctx context.Context) error {
	if m.statement.Has(predicate.NotMatchedBySource) {
		return errors.New("the input is empty, and WHEN NOT MATCHED BY SOURCE would apply to all rows: " +
			"if you mean that, give CSV with only a header")
	}
	m.out.SourceRows = new(int64(0))
	if m.DryRun {
		return nil
	}
	return m.commitNoRows(ctx)
}

func mergedRows(r live.ChangeResult) (inserted, updated, deleted int64) {
	return r.RowsInserted, r.RowsReplaced, r.RowsDeleted - r.RowsReplaced
}

// askAndMerge commits only the numbers of rows that the user has confirmed. If they differ by then, it asks again.
func (m *merging) askAndMerge(ctx context.Context) (live.ChangeResult, error) {
	if m.Yes {
		return m.run(ctx, func(*change.MergeCall) {})
	}
	for {
		planned, err := m.run(ctx, func(c *change.MergeCall) { c.DryRun = true })
		changes := planned.RowsInserted+planned.RowsDeleted > 0 || len(m.out.AddedColumns) > 0
		if err != nil || m.DryRun {
			return planned, err
		}
		if changes {
			if err := m.Confirm(ctx, m.question(planned)); err != nil {
				return live.ChangeResult{}, err
			}
		}
		confirm := func(r live.ChangeResult) error {
			if m.question(r) != m.question(planned) {
				return errUnconfirmed
			}
			return nil
		}
		done, err := m.run(ctx, func(c *change.MergeCall) { c.Confirm = confirm })
		if !errors.Is(err, errUnconfirmed) {
			return done, err
		}
		m.Notes(func(w *bufio.Writer) {
			base.Wrap(w, 0, 0, "Nothing was merged: the numbers of rows have changed. To merge into whatever the "+
				"table has at the time of the commit, add --yes.")
		})
	}
}

func (m *merging) question(r live.ChangeResult) (text string) {
	if m.source.NumRows() == 0 {
		text += "The source has no rows. "
	}
	if len(m.out.AddedColumns) > 0 {
		text += "This adds to the table's columns: " + base.OnOneLine(strings.Join(m.out.AddedColumns, ", ")) + ". "
	}
	inserted, updated, deleted := mergedRows(r)
	return text + fmt.Sprintf("Insert %s, update %d, and delete %d?", base.Count(inserted, "row"), updated, deleted)
}

// run carries out the statement once, with a progress bar. adjust sets the options of the call.
func (m *merging) run(ctx context.Context, adjust func(*change.MergeCall)) (live.ChangeResult, error) {
	defer m.input.bar.End()
	o := live.ChangeOptions{Progress: m.input.bar.Files, UserMetadata: m.userMetadata, Actions: m.Batch()}
	call, err := change.NewMerge(m.sql, m.source, o)
	if err != nil {
		return live.ChangeResult{}, err
	}
	defer call.Release()
	call.ZoneUnknown = m.App.Zone == ""
	adjust(call)
	return private.Of(m.table).Merge(ctx, call)
}

// explainMerge is like [load.explain], and also knows the errors about the statement.
func (m *merging) explainMerge(err error) error {
	if _, needsZone := errors.AsType[*assign.ZoneError](err); needsZone {
		return base.Usagef("%s", withFlags.Replace(err.Error()))
	}
	if _, isWrong := errors.AsType[*change.StatementError](err); isWrong {
		return base.InputError{Err: m.adviseSchema(err)}
	}
	if errors.Is(err, base.ErrDeclined) {
		return err
	}
	return m.explain(err, 0)
}
