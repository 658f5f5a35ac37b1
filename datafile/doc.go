// Package datafile is for programs that commit their own transactions, and have no Parquet code of their own. It writes
// rows to data files, makes their add actions with statistics, and reads the files back.
//
// Call [NewTable] with the table's protocol and metadata. Then [Table.Write] or a [Writer] writes record batches,
// [Table.Read] reads the live rows of a file, and [Table.AddFile] makes the add action for a file that exists.
// [Table.ReadListed] reads a file from [conflict.ListFiles].
//
// Every value is stored exactly, and every row must meet the table's constraints. Otherwise the error is a [*RowError],
// which names the row and the column.
package datafile

// Design notes
//
//	record batches ── Table.Write, Writer ──► parquet files, one for each partition ──┐
//	                                                                                  ├─► add actions: partition values
//	files of other writers ── Table.AddFile: their rows, or only their footers ───────┤   and statistics
//	                  and ── Table.AddRows: the batches that the caller wrote ────────┘
//
//	All of them pass one gate, Table.Conform: values get their stored form, then the table's rules are checked on it.
//
//	a constraint      ── vectorized.Program ──► lanes.Expression.Match ──► predicate.Eval, for doubtful rows
//	a generated value ────────────────────────► lanes.Expression.Append
//
//	add action ── Table.Read ──► record batches as the table is now
//
// Statistics let readers skip files. So a bound that is wrong hides rows, and every bound here is a proof: what is in
// doubt is left out. The form is that of Delta on Spark, with one difference: a maximum of a timestamp is rounded up to
// milliseconds.
//
// Sources: Delta protocol, "Per-file Statistics", "Partition Value Serialization", "Column Mapping"; Hive's names of
// folders.
//
// Invariants:
//
//  1. No row lies outside the bounds of its file, in Spark's order: strings by their bytes. A column with a NaN has
//     no bounds.
//  2. The statistics of a footer never say more than those of the rows.
//  3. After an error, a [Writer] leaves no data file behind, unless the store failed to delete it.
//  4. An error about rows is a [*RowError], which names the column and, if there is one, the row.
//  5. Every row meets the table's constraints: NOT NULL, CHECK, invariants, lengths, and the expressions of generated
//     columns. A table with a constraint that can't be evaluated here is refused by [NewTable].
//  6. [Table.Read] returns each row that isn't deleted once, with its values, or an error that names the file.
//  7. Every value is stored exactly, in whatever representation of Arrow it comes, or refused. The one exception is an
//     empty string in a partition column, which the log can only hold as NULL.
//  8. Between calls, a [Writer] holds at most MemoryBytes and 64 open files, with any number of partitions.
