// Package deltaskip is for programs that read and write the rows of a Delta table beside other writers. It proves from
// column statistics that their transactions don't conflict. Start with [Open] or [Create].
//
// A program needs this package and a [Store]. In the subpackage logstore, OpenLocal opens a directory, and CreateLocal
// also creates it. The module cloud opens S3, Google Cloud Storage, Azure and HDFS.
//
// # Open a table
//
// [Create] opens a table, and creates it if there is none. [Open] opens one that exists. [InMemory] makes one for a
// test. Keep the [Table] open, and use it from as many goroutines as you like.
//
//	store, err := logstore.CreateLocal("/data/events")
//	table, err := deltaskip.Create(ctx, store, schema, deltaskip.Definition{}, deltaskip.Options{})
//	defer table.Close()
//
// # Write rows
//
// Rows are Arrow record batches. Each call is atomic. A value is stored exactly, or rejected with a [RowError].
//
//	committed, err := table.Append(ctx, batch)
//	result, err := table.Upsert(ctx, batch, "id")
//	result, err := table.Delete(ctx, "id < 500")
//
// Rows can also be Go structs: see [CreateFor], [AppendRows], [UpsertRows] and [ScanRows]. The subpackage records
// converts them, and JSON lines, for all other calls.
//
//	batch, err := records.Batch([]Event{{ID: 1}})
//
// [Table.Merge] runs a MERGE statement. [Table.UpdateExpr] changes rows by SQL expressions, and [Table.Update] by a
// function. [Table.AppendStream] and [Table.Overwrite] take any number of rows. [Table.Transact] makes one commit of a
// function that reads, decides and writes. [Table.Compact] merges small files. A [Collector] appends the rows of many
// callers as one file. These calls repeat their work after a conflict.
//
// # Read rows
//
// [Table.Scan] yields the rows of a [Query]. [Table.Reader] returns them as an Arrow RecordReader, and [Table.Count]
// counts them.
//
//	for batch, err := range table.Scan(ctx, deltaskip.Where("id < ?", 500)) { … }
//
// # Follow and alter a table
//
// [Table.Changes] yields the rows that versions inserted, deleted and updated, and [Table.History] lists the commits.
// [Table.SetProperties], [Table.AddColumns] and their neighbors alter the table. [Table.Restore] undoes versions.
//
// # Commit your own transactions
//
// A program that writes its data files itself adds them to a [Transaction]. [Table.Begin] returns one that read
// nothing. [Table.BeginWhere] returns the files in which rows may match a [Read], and a transaction that records it.
//
//	txn, files, err := table.BeginWhere(ctx, deltaskip.Read{SQL: "id < 500"})
//	add := rewrite(files[0]) // your code, which keeps the other rows
//	txn.Actions = append(txn.Actions, files[0].Remove(), add)
//	committed, err := table.Commit(ctx, txn)
//
// # Handle errors
//
// After [ErrOutcomeUnknown], the change may be in the table: call [Table.Resolve]. After any other error, nothing was
// written. [ErrConflict] means that the work has to be done again. A source that commits a [Txn] with each batch gets
// [ErrAlreadyCommitted] for a batch that the table has, and can ask [Table.LastBatch] where to go on.
//
// # The engine
//
// The other packages can be used on their own. To list the files that may match a predicate, call
// [github.com/deltaskip/deltaskip/conflict.ListFiles]. To commit files that your program writes, start with package
// [github.com/deltaskip/deltaskip/conflict].
package deltaskip

// Design notes
//
// The table follows its log, so Begin usually waits for no request, and BeginWhere only for a poll:
//
//	Open ──► head of the log ──► Begin ───────► transaction ─► your work ─► Commit ──► one request
//	             ▲               BeginWhere ──► … and the files                │
//	             │                    ▲            that may match              │
//	             │             files in memory                                 │
//	             └────────────────────┴─────── every commit, own and others' ◄─┘
//
// Invariants:
//
//  1. A transaction describes one version of the table: its files, schema and protocol belong together, whatever is
//     committed meanwhile.
//  2. The files of BeginWhere are all files of that version in which a row may match. A file that lacks statistics may
//     match.
//  3. A transaction is in the log at most once. [conflict.GroupCommitter] has the rules.
//  4. Files in memory are a copy. If they can't be kept, the log is read instead, and answers are the same.
//  5. Work in the background only makes later work cheaper. Its failure changes no result. No goroutine is left after
//     [Table.Close].
//  6. No result comes from an old version. A result, an empty result and a rejection are about a version that was the
//     newest at some moment during the call. Only Head, Schema, CheckRows and Begin may lag.
//  7. Each call that reads or writes rows reports one event to the observer, and that event has no value of a row.
