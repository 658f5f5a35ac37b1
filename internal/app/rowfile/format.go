package rowfile

import (
	"io"
	"iter"
	"path/filepath"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/records"
)

// A Stream yields record batches. A batch is valid until the next iteration. Iteration stops at the first error.
type Stream = iter.Seq2[arrow.RecordBatch, error]

// A Format is a way to store rows, by its name on the command line.
type Format string

// The formats.
const (
	Table   Format = "table" // aligned columns for people; it can't be read
	JSONL   Format = "jsonl"
	CSV     Format = "csv"
	Arrow   Format = "arrow" // an IPC stream or file
	Parquet Format = "parquet"
)

// Binary reports whether the format would garble a terminal.
func (f Format) Binary() bool { return f == Arrow || f == Parquet }

// ByExtension returns the format that the name of a file stands for, or "".
func ByExtension(name string) Format {
	switch strings.ToLower(filepath.Ext(name)) {
	case ".csv":
		return CSV
	case ".jsonl", ".ndjson", ".json":
		return JSONL
	case ".arrows", ".arrow", ".feather", ".ipc":
		return Arrow
	case ".parquet", ".pq":
		return Parquet
	}
	return ""
}

// IsArrowFile reports whether a name stands for Arrow's file format. A stream ends with .arrows.
func IsArrowFile(name string) bool {
	return ByExtension(name) == Arrow && !strings.EqualFold(filepath.Ext(name), ".arrows")
}

// WriteOptions control how rows are written. The zero value works.
type WriteOptions struct {
	Zone      *time.Location // in which CSV and Table show instants; nil means UTC
	Verbatim  bool           // don't guard text in CSV that a spreadsheet would take for a formula
	ArrowFile bool           // write Arrow's file format instead of a stream
	// MaxCell and MaxLine cut the cells and the lines of a Table to a number of terminal columns; 0 means no limit.
	MaxCell, MaxLine int
	// Note is called with what the user should know about the output; nil means never.
	Note func(string)
}

// Write writes rows, which have the stored form of a table's columns. Text formats and Arrow write each batch before
// they ask for the next one. After an error, the output of Arrow and Parquet lacks its end.
func Write(w io.Writer, f Format, s *arrow.Schema, rows Stream, o WriteOptions) error {
	if o.Zone == nil {
		o.Zone = time.UTC
	}
	switch f {
	case JSONL:
		return records.WriteJSON(w, rows)
	case CSV:
		return writeCSV(w, s, rows, o)
	case Arrow:
		return writeArrow(w, s, rows, o.ArrowFile)
	case Parquet:
		return writeParquet(w, s, rows)
	}
	return writeTable(w, s, rows, o)
}

// each calls visit for the batches of a stream, until the first error.
func each(rows Stream, visit func(arrow.RecordBatch) error) error {
	for batch, err := range rows {
		if err == nil {
			err = visit(batch)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
