// Package feed reads the rows that the commits of a table inserted, deleted and updated, as Spark's table_changes does.
// Programs use it by deltaskip.Table.Changes.
//
//	Query ── bounds.go ──► versions ── Log.WalkTable ──► commit ── commit.go ──► parts ── read.go ──► record batches
//	                                                       │
//	                                schema.go: is the schema still compatible?
//
//	a commit has                       its changes are
//	change data files                  their rows, and nothing else
//	a remove                           deletes: the rows outside its deletion vector
//	an add                             inserts: the rows outside its deletion vector
//	a remove and an add of one file    deletes for rows that only the new vector has, inserts for the reverse
//
// Adds and removes without dataChange don't count.
//
// Sources: Delta protocol, "Add CDC File", "Reader Requirements for AddCDCFile"; the behavior of Delta on Spark.
//
// Invariants:
//
//  1. The rows of a version, less its deletes and preimages, plus its inserts and postimages, are the rows of the next.
//  2. Versions come in order, and no batch has rows of two. Query.AfterVersion is called once for each version, after
//     all of its rows. So a reader that resumes after that version misses nothing.
//  3. A version whose changes aren't known exactly is an error that names it. All earlier versions come first.
//  4. Memory holds a few commits, and one batch for each of a few files, however many rows changed. The files
//     are reserved from the table's budget.
package feed
