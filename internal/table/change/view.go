package change

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// A View is the version of the table that is being changed.
type View struct {
	Txn    *conflict.Transaction // the version, with its protocol and metadata. Don't change it
	Schema *schema.Table
	Files  *datafile.Table // reads data files
	Source rows.Source     // opens data files
	Zone   *time.Location  // of the table's writers, as in [rows.Options]

	table      *live.Table
	sandbox    *Sandbox         // nil outside a transaction
	proofs     *proofs          // of the call; nil if calls share the view
	definition retry.Definition // that of Txn, with the columns that the change adds

	// forInserts and forUpdates check rows against the table's rules. They are made on first use, because rows can be
	// deleted from a table whose rules can't be evaluated here.
	forInserts, forUpdates func() (*datafile.Table, error)
	insertRules            insertRules // of forInserts

	mu       sync.Mutex
	compiled []*compiledRead
}

// NewView prepares for the definition of the table that a transaction reads.
func NewView(t Target, txn *conflict.Transaction) (*View, error) {
	v := &View{
		Txn: txn, Source: t.Table.Source, Zone: t.Table.Zone,
		table: t.Table, sandbox: t.sandbox, proofs: t.proofs, insertRules: t.Table.InsertingReserved,
	}
	return v, v.define(live.DefinitionOf(txn))
}

// define sets the definition by which rows are read and written. A change that adds columns calls it while it plans.
func (v *View) define(d retry.Definition) error {
	t := v.table
	p := d.Protocol
	m := d.Metadata
	v.definition = d
	stored, err := t.Stored(p, m, v.Txn.Env.Zone)
	if err != nil {
		return err
	}
	v.Schema, v.Files = stored.Schema, stored.Files
	updated := datafile.TableOptions{Zone: v.Txn.Env.Zone, ClusterBy: t.ClusterBy(), KeepIdentity: true}
	v.forInserts = sync.OnceValues(func() (*datafile.Table, error) { return v.insertRules(p, m) })
	v.forUpdates = sync.OnceValues(func() (*datafile.Table, error) { return datafile.NewTableWith(p, m, updated) })
	return nil
}

// Definition returns the definition by which the view reads and writes rows.
func (v *View) Definition() retry.Definition { return v.definition }

// At returns the view of another transaction, which has the same definition of the table.
func (v *View) At(txn *conflict.Transaction) *View {
	return &View{
		Txn: txn, Schema: v.Schema, Files: v.Files, Source: v.Source, Zone: v.Zone,
		table: v.table, sandbox: v.sandbox, proofs: v.proofs, definition: v.definition,
		forInserts: v.forInserts, forUpdates: v.forUpdates, insertRules: v.insertRules,
	}
}

// ErrAppendOnly is returned for a change that would delete or replace rows of a table with delta.appendOnly.
var ErrAppendOnly = errors.New(
	"the table is append-only: to delete or change rows, set table property delta.appendOnly to false first")

func (v *View) appendOnly() bool { return v.Txn.Metadata.Enabled("delta.appendOnly") }

// TracksRows reports whether data files can store the ids of rows that are updated or moved.
func (v *View) TracksRows() bool {
	properties := v.Txn.Metadata.Configuration
	return v.Txn.Metadata.Enabled("delta.enableRowTracking") ||
		properties["delta.rowTracking.materializedRowIdColumnName"] != "" &&
			properties["delta.rowTracking.materializedRowCommitVersionColumnName"] != ""
}

// Bind binds the predicate of a change to the table's columns. It refuses a text that may be meant as a column, because
// the predicate would change other rows than its author meant.
func (v *View) Bind(read conflict.Read) (*predicate.Predicate, error) {
	return v.bindChecked(read, predicate.CheckTexts)
}

// bindRead is like Bind for a predicate that may be that of a scan.
func (v *View) bindRead(read conflict.Read) (*predicate.Predicate, error) {
	return v.bindChecked(read, predicate.CheckQuotes)
}

func (v *View) bindChecked(
	read conflict.Read, check func(predicate.Expr, *schema.Table) error,
) (bound *predicate.Predicate, err error) {
	e, err := exprOf(read)
	if err == nil {
		err = check(e, v.Schema)
	}
	if err == nil {
		bound, err = predicate.Bind(e, v.Schema, v.Txn.Env)
	}
	if err != nil {
		return nil, fmt.Errorf("the predicate %q: %w", shortened(read.String()), err)
	}
	return bound, nil
}

// exprOf returns the parsed predicate of a read.
func exprOf(read conflict.Read) (predicate.Expr, error) {
	if read.Expr != nil {
		return read.Expr, nil
	}
	return predicate.Parse(read.SQL, predicate.ParseOptions{})
}

// parse returns the read of a predicate with the values of its parameters.
func (v *View) parse(sql string, args []any) (conflict.Read, error) {
	e, err := predicate.ParseWith(sql, args, v.Schema)
	if err != nil {
		return conflict.Read{}, fmt.Errorf("the predicate %q: %w", shortened(sql), err)
	}
	return conflict.Read{Expr: e}, nil
}

// shortened returns the beginning of a long predicate, for messages.
func shortened(sql string) string {
	if short := fmt.Sprintf("%.500s", sql); len(short) < len(sql) {
		return short + "…"
	}
	return sql
}
