// Package rowfile reads and writes rows in the formats of the command deltaskip.
//
//	file or pipe ── gzip, zstd ──► Parquet, Arrow, JSON lines, CSV ── Reader.Rows ──► record batches
//	                                                               └─ Reader.Columns ► names and types
//	record batches ── Write ──► Parquet, Arrow, JSON lines, CSV, or a table for people
//
// CSV and JSON lines are cut into blocks of whole records, which several goroutines parse (blocks.go). A row of CSV
// takes one of two paths. csv_grid.go finds the fields of ordinary rows, which are then classified (csv_infer.go) or
// converted (csv_quick.go) column by column. All other rows are read one by one (csv_read.go, csv_batches.go).
// A block from a pipe also ends after a second (impatient.go), so rows and errors don't wait for a slow writer.
//
// A new table is created only after its rows were checked. The batches of that pass are saved for the pass that writes
// them (saved.go). For a single file, the types are first inferred from one block, and that pass verifies them
// (trial.go). Only if it fails are they inferred from all rows.
//
// A JSON array becomes JSON lines as it is read (json_array.go).
//
// A file below folders such as site=oslo gets their values as columns (folders.go).
//
// Errors and notes name the flags of the command that help.
//
// Invariants:
//
//  1. A value is read exactly or refused. Text that has two readings, such as 01/02/2026, needs an option,
//     unless a date of the same spelling, column and file has only one. A type that was inferred changes no value.
//  2. Input that was cut off is an error, wherever its format shows the cut.
//  3. Rows that were written in any format but Table are read back equal, unless a row of CSV repeats the header.
//     NULL and the empty string stay apart.
//  4. Text stays text: no CSV field begins a formula, and no cell of a table has a control character.
//  5. Memory depends on the size of a batch, and not on the size of the input.
//  6. Rows, types, notes and errors don't depend on where blocks end, or on the number of goroutines. Rows and
//     errors don't depend on which batches are saved.
//  7. Rows, types, notes and errors don't depend on whether a trial is made, or succeeds.
package rowfile
