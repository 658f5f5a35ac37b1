package rowfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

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

// The first bytes of files.
const (
	parquetMagic     = "PAR1"
	arrowFileMagic   = "ARROW1\x00\x00"
	arrowStreamMagic = "\xff\xff\xff\xff"
	gzipMagic        = "\x1f\x8b"
	zstdMagic        = "\x28\xb5\x2f\xfd"
)

func begins(head []byte, magic string) bool { return bytes.HasPrefix(head, []byte(magic)) }

// textOf returns the start of a text without byte order marks, leading white space, and the zeros of UTF-16.
func textOf(head []byte) []byte {
	return bytes.TrimLeft(bytes.ReplaceAll(head, []byte{0}, nil), "\ufeff\xff\xfe \t\r\n")
}

// namedJSON reports whether the name of a file, which may be compressed, stands for JSON.
func namedJSON(name string) bool {
	return ByExtension(strings.TrimSuffix(strings.TrimSuffix(name, ".gz"), ".zst")) == JSONL
}

var (
	arrayOfObjects = regexp.MustCompile(`^\[\s*(?:\{|\]\s*$)`) // unlike a header such as [id],[name]
	laterObject    = regexp.MustCompile(`\n[\s\[]*\{\s*"[^"\n]+"\s*:`)
	// webPage matches the usual beginnings of HTML and XML, but not a header such as <title>,<year> or <Error Code>,n.
	webPage = regexp.MustCompile(`^(?i)<(?:!doctype|!--|\?xml|\?php|` +
		`(?:html|head|body|title|meta|link|style|script|div|table|center|h[1-6]|br|pre|p|a|error|errorresponse)` +
		`(?:\s[^>]*|/)?(?:> *[^ ,;|\t]|>?$))`)
)

// detect returns the format of input that begins with head. Any text would pass for CSV of one column, so it
// rejects what failed downloads leave. The name only keeps a malformed file from being read as CSV.
func detect(head []byte, name string) (Format, error) {
	text := textOf(head)
	switch {
	case begins(head, parquetMagic) && bytes.ContainsAny(head, "\x00\x15"): // Thrift follows, and no name of a column
		return Parquet, nil
	case begins(head, arrowFileMagic), begins(head, arrowStreamMagic):
		return Arrow, nil
	case begins(head, "PK\x03\x04"), begins(head, "\xd0\xcf\x11\xe0"):
		return "", errors.New("it is a workbook or a ZIP archive: save the sheet as CSV, or unpack the archive")
	case begins(text, "{"), arrayOfObjects.Match(text):
		return JSONL, nil
	case webPage.Match(text):
		return "", errors.New("it is HTML or XML, perhaps the error page of a download: get the file again, " +
			"or add --format csv if it is CSV")
	case begins(text, "version https://git-lfs."):
		return "", errors.New("it is only a pointer of Git LFS: get the file with git lfs pull")
	case ByExtension(name).Binary() && !bytes.ContainsAny(text, delimiters):
		return "", fmt.Errorf("it begins with %.40q, and not like the format %s: get the file again, "+
			"or add --format csv if it is CSV", text, ByExtension(name))
	case begins(text, "```"):
		return "", errors.New("line 1 is a Markdown code fence: remove the lines with ```")
	case namedJSON(name) && laterObject.Match(text):
		return "", errors.New("line 1 is not JSON: remove the text before the first object")
	case namedJSON(name) && begins(text, "["):
		return JSONL, nil
	case tableRule.Match(head):
		return "", errors.New("it is a table for people: add --format arrow to the deltaskip read that wrote it, " +
			"or --format csv here if it is CSV")
	}
	return CSV, nil
}

// tableRule matches the line below the header of the format [Table].
var tableRule = regexp.MustCompile(`^[^\n]*\n─[─ ]*\r?(?:\n|.?.?$)`)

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

// texts returns the values of a batch as text, column by column. NULL has the empty text.
func texts(batch arrow.RecordBatch, zone *time.Location) (columns [][]string, err error) {
	columns = make([][]string, batch.NumCols())
	for i, a := range batch.Columns() {
		if columns[i], err = records.Texts(a); err != nil {
			return nil, fmt.Errorf("column %s: %w", batch.ColumnName(i), err)
		}
		if t, ok := a.DataType().(*arrow.TimestampType); !ok || t.TimeZone == "" || zone == time.UTC {
			continue
		}
		for row, v := range a.(*array.Timestamp).TimestampValues() {
			t := time.UnixMicro(int64(v)).In(zone)
			// RFC 3339 can't express the offset of a mean solar time, or a year of five digits. These stay in UTC.
			if _, offset := t.Zone(); a.IsValid(row) && offset%60 == 0 && t.Year() >= 0 && t.Year() <= 9999 {
				columns[i][row] = t.Format(time.RFC3339Nano)
			}
		}
	}
	return columns, nil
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
