package conflict

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
	"github.com/deltaskip/deltaskip/predicate"
)

// An offerName identifies an offer. Structs embed it, and Name alone would say too little there.
type offerName = offerfile.Name

// offerOf describes a transaction for other processes. A blind append is offered as rebased so far, since it read
// nothing. Any other transaction is offered as the caller gave it, and the collector does all the rebasing.
func (c *Committer) offerOf(t *candidate) (*offerfile.Txn, error) {
	txn, o := t.txn, c.checker.checks(t.txn).o
	f := &offerfile.Txn{
		Info: t.info, Actions: txn.Actions,
		TableID: txn.tableID(), Definition: offerfile.DefinitionHash(t.protocol, t.metadata), TxnIDs: t.ids,
		ReadVersion: t.offeredFrom() - 1, ReadTimestamp: txn.ReadTimestamp, RowIDMark: txn.RowIDHighWaterMark,
		ReadWholeTable: txn.ReadWholeTable, ReadAppIDs: t.appIDs, ReadDomains: txn.ReadDomains,
		MarksRowsRead: txn.MarksRowsRead, SameKindOnly: t.kind().needsSameKind(),
		Env: offerfile.Env{
			UTC: txn.Env.Zone == time.UTC, Now: txn.Env.Now.UTC(), Since: txn.Env.Since.UTC(), Alias: txn.Env.Alias,
		},
		Check: offerfile.Check{
			Isolation: t.isolation.Level.String(), Mode: o.Mode.String(), PartitionsUTC: o.PartitionZone == time.UTC,
			RemovedRows: o.RemovedRows, RowLevel: o.RowLevel, Rearranged: o.Rearranged, Compaction: o.Compaction,
		},
	}
	if t.blind {
		f.Actions = t.actions
		f.ReadTimestamp = nil
		f.RowIDMark = &t.mark
	}
	if read := c.tail.at(f.TableID, f.ReadVersion); read != nil {
		f.ReadTxnID = read.TxnID
	}
	for _, file := range txn.ReadFiles {
		f.ReadFiles = append(f.ReadFiles, offerfile.ReadFile(file))
	}
	for _, read := range txn.Reads {
		sql, err := c.sqlOf(read, txn)
		if err != nil {
			return nil, err
		}
		f.Reads = append(f.Reads, sql)
	}
	return f, nil
}

// offeredFrom returns the first version that a collector has to check the transaction against.
func (t *candidate) offeredFrom() int64 {
	if t.blind {
		return t.next
	}
	return t.txn.ReadVersion + 1
}

// sqlOf returns a read as text. The text of an expression is meant for people, and may say less than the expression, or
// something else. So it is used only if binding it gives the very same expression. The text for a large batch of values
// may cover more rows. That can only cause a refusal, after which the writer checks the transaction itself.
func (c *Committer) sqlOf(read Read, txn *Transaction) (string, error) {
	table, err := parsedTable(txn.Metadata)
	if err != nil {
		return "", err
	}
	env := txn.env()
	parsed := read.parse(table, env)
	if read.Expr == nil && read.err == nil && !parsed.isWidened() { // older collectors cover only one meaning
		return read.SQL, nil
	}
	parsed.expr = predicate.Covering(parsed.expr, table, env)
	want := parsed.bind(table, env)
	if want.Err != nil {
		return "", want.Err
	}
	for _, e := range []predicate.Expr{want.Whole.Root, parsed.expr} {
		again := Read{SQL: e.String()}
		got := again.parse(table, env).bind(table, env)
		if got.Err == nil && sameExpr(got.Whole.Root, want.Whole.Root) {
			return again.SQL, nil
		}
	}
	return "", errors.New("a read predicate cannot be written as SQL")
}

// sameExpr reports whether two bound expressions certainly mean the same. It ignores how constants were spelled in the
// expressions that keys and ranges consist of.
func sameExpr(a, b predicate.Expr) bool {
	if reflect.TypeOf(a) != reflect.TypeOf(b) {
		return false
	}
	switch a := a.(type) {
	case *predicate.Literal:
		return reflect.DeepEqual(a.Value, b.(*predicate.Literal).Value)
	case *predicate.Compare:
		b := b.(*predicate.Compare)
		return a.Op == b.Op && sameExpr(a.L, b.L) && sameExpr(a.R, b.R)
	case *predicate.In:
		b := b.(*predicate.In)
		return sameExpr(a.X, b.X) && slices.EqualFunc(a.List, b.List, sameExpr)
	case *predicate.Batch: // text only binds to a batch that is a list, whose text has all values
		return a.String() == b.String()
	case *predicate.And:
		return slices.EqualFunc(a.Args, b.(*predicate.And).Args, sameExpr)
	case *predicate.Or:
		return slices.EqualFunc(a.Args, b.(*predicate.Or).Args, sameExpr)
	case *predicate.Not:
		return sameExpr(a.X, b.(*predicate.Not).X)
	}
	return reflect.DeepEqual(a, b)
}

// encodeOffered returns a transaction's part of an offer. inGroup says that the offer may have others.
func encodeOffered(f *offerfile.Txn, inGroup bool) ([]byte, error) {
	commit := encode(&candidate{info: f.Info, actions: f.Actions})
	return offerfile.Encode(f.Header, commit, inGroup)
}

// offeredTransaction returns a transaction of an offer, for a table whose definition is the one that it read.
func offeredTransaction(f *offerfile.Txn, table *deltalog.Head) (*Transaction, error) {
	level, err := ParseLevel(f.Check.Isolation)
	if err != nil {
		return nil, err
	}
	env := predicate.Env{Now: f.Env.Now, Since: f.Env.Since, Alias: f.Env.Alias}
	if f.Env.UTC {
		env.Zone = time.UTC
	}
	txn := &Transaction{
		ReadVersion: f.ReadVersion, ReadTimestamp: f.ReadTimestamp, RowIDHighWaterMark: f.RowIDMark,
		Protocol: table.Protocol, Metadata: table.Metadata,
		ReadWholeTable: f.ReadWholeTable, ReadAppIDs: f.ReadAppIDs, ReadDomains: f.ReadDomains,
		MarksRowsRead: f.MarksRowsRead, Isolation: &Isolation{Level: level}, Env: env,
		Actions: f.Actions, CommitInfo: f.Info,
	}
	for _, sql := range f.Reads {
		txn.Reads = append(txn.Reads, Read{SQL: sql})
	}
	txn.ReadFiles = make([]ReadFile, 0, len(f.ReadFiles)) // never nil: offers list all of them
	for _, file := range f.ReadFiles {
		txn.ReadFiles = append(txn.ReadFiles, ReadFile(file))
	}
	txn.ConfirmPaths()
	return txn, nil
}

// offeredOptions returns the collector's options with the writer's in their place.
func offeredOptions(o Options, k offerfile.Check) (_ Options, err error) {
	o.RemovedRows = k.RemovedRows
	o.RowLevel = k.RowLevel
	o.Rearranged = k.Rearranged
	o.Compaction = k.Compaction
	o.PartitionZone = nil
	if k.PartitionsUTC {
		o.PartitionZone = time.UTC
	}
	if o.Mode, err = ParseMode(k.Mode); err == nil && o.RemovedRows && o.Mode != Exact {
		err = fmt.Errorf("removedRows needs mode %s", Exact)
	}
	return o, err
}
