package rows

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/text/encoding/htmlindex"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/rowfile"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// inputHelp is the part of their help that is about the input. Its gap says which values are rejected.
const inputHelp = `

Each FILE has Parquet, Arrow, CSV, JSON lines or a JSON array of objects, perhaps compressed by gzip
or zstd. Without a FILE, or for -, the rows come from standard input. Columns are found by name. If
%s, or the input is cut off, nothing is committed.

A FILE may be a directory of Parquet files, or of the files that --format names. Subdirectories
such as site=oslo give a column to the rows below them. Such directories in the path of a FILE fill
a column that the table has and the file lacks.`

// rowInput holds the flags that say how to read rows.
type rowInput struct {
	rowfile.Options
	format, encoding, delimiter, decimalMark string
}

func (in *rowInput) addTo(cmd *cobra.Command) {
	cmd.Annotations = map[string]string{base.TakesRows: "true"}
	flags := cmd.Flags()
	flags.StringVar(&in.format, "format", "",
		"`FORMAT` of the input: "+strings.Join(base.InputFormats, ", ")+"; by default, its first bytes decide")
	flags.StringVar(&in.encoding, "encoding", "",
		"`NAME` of the encoding of text, such as windows-1252; by default UTF-8")
	flags.StringVar(&in.delimiter, "delimiter", "",
		"CSV: the `CHARACTER` between fields, or tab; by default, the header decides")
	flags.IntVar(&in.CSV.SkipLines, "skip-lines", 0, "CSV: skip `N` lines above the header")
	flags.BoolVar(&in.CSV.NoHeader, "no-header", false,
		"CSV: there is no header, and rows have the table's columns in order")
	flags.StringArrayVar(&in.CSV.Null, "null", nil,
		"CSV: this `TEXT` means NULL, as an empty field without quotes does; may be repeated")
	flags.StringVar(&in.decimalMark, "decimal-mark", "",
		"CSV: `.|,` comes before the fraction of a number, and digits may be in groups of three")
	flags.StringVar(&in.CSV.DateOrder, "date-order", "",
		"CSV: read dates such as 01/02/2026 as `dmy|mdy`; by default, the other dates of the column decide")
	flags.IntVar(&in.CSV.FirstYear, "first-year", 0,
		"CSV: the two digits that end a date such as 6/28/19 mean this `YEAR` or one of the next 99")
	flags.BoolVar(&in.CSV.PadRows, "pad-rows", false, "CSV: a row may lack its last fields, which are then NULL")
	flags.BoolVar(&in.CSV.Trim, "trim", false, "CSV: drop the spaces around text that has no quotes")
	flags.BoolVar(&in.CSV.Verbatim, "verbatim", false,
		"CSV: keep apostrophes before formulas, lines without values, repeated headers, and a last row of totals")
}

// check completes the options from the flags.
func (in *rowInput) check(a *app) (err error) {
	switch {
	case in.format == "json": // that is the format of the answer, as for all commands
		a.Format = in.format
	case slices.Contains(base.InputFormats, in.format):
		in.Format = rowfile.Format(in.format)
	case in.format != "" && in.format != "text":
		return base.Usagef("--format %q: give one of %s", in.format, strings.Join(base.InputFormats, ", "))
	}
	if in.delimiter == "tab" || in.delimiter == `\t` {
		in.delimiter = "\t"
	}
	switch {
	case len(in.delimiter) > 1 || strings.ContainsAny(in.delimiter, "\" \r\n"):
		return base.Usagef("--delimiter %q: give tab, or one ASCII character other than a quote or a space",
			in.delimiter)
	case !slices.Contains([]string{"", ".", ","}, in.decimalMark):
		return base.Usagef("--decimal-mark %q: give . or ,", in.decimalMark)
	case !slices.Contains([]string{"", "dmy", "mdy"}, in.CSV.DateOrder):
		return base.Usagef("--date-order %q: give dmy or mdy", in.CSV.DateOrder)
	case in.CSV.FirstYear != 0 && (in.CSV.FirstYear < 1000 || in.CSV.FirstYear > 9900):
		return base.Usagef("--first-year %d: give a year from 1000 to 9900, such as 1950", in.CSV.FirstYear)
	case in.CSV.SkipLines < 0:
		return base.Usagef("--skip-lines %d: give a number of lines", in.CSV.SkipLines)
	}
	if in.delimiter != "" {
		in.CSV.Delimiter = in.delimiter[0]
	}
	if in.decimalMark != "" {
		in.CSV.DecimalMark = in.decimalMark[0]
	}
	if in.encoding != "" {
		if in.Encoding, err = htmlindex.Get(in.encoding); err != nil {
			return base.Usagef("--encoding %q: give a name such as windows-1252, utf-16le or shift_jis", in.encoding)
		}
		if name, _ := htmlindex.Name(in.Encoding); name == "utf-8" { // its decoder would hide invalid bytes
			in.Encoding = nil
		}
	}
	if a.Zone != "" {
		in.Zone, err = a.Location()
	}
	l := &a.Limits
	in.MaxLineBytes = l.MaxLineBytes
	in.MaxBatchBytes = l.MaxBatchBytes
	in.MaxColumns = l.MaxColumns
	in.Parquet = leaf.Limits{MaxFooterBytes: l.MaxFooterBytes, MaxPageBytes: l.MaxPageBytes, MaxRows: l.MaxRows}
	return err
}

// tableAndFiles checks the arguments of commands that take rows.
func tableAndFiles(cmd *cobra.Command, args []string) error {
	return base.OneTable(cmd, args[:min(len(args), 1)])
}

// A source is the input of a command that takes rows.
type source struct {
	*rowfile.Reader
	bar   base.Steps
	bytes int64 // of all files; -1 if there is a pipe
	read  int64 // in the current pass
	pipes []string
}

// megabyte is the unit of a source's progress bar.
const megabyte = 1e6

// openSource checks that the files exist. The caller closes the result.
func (a *app) openSource(ctx context.Context, files []string, o rowfile.Options) (*source, error) {
	if len(files) == 0 {
		if a.Answers != nil {
			return nil, base.Usagef("give a FILE with the rows, or pipe them to standard input")
		}
		files = []string{"-"}
	}
	files, err := base.ExpandWildcards(files)
	if err != nil {
		return nil, err
	}
	s := &source{bar: base.Steps{App: a.App}}
	var sources []rowfile.Source
	for i, name := range files {
		from := rowfile.Source{Name: name, Open: func(ctx context.Context) (io.ReadCloser, error) {
			in, _, err := base.OpenInput(ctx, name)
			return in, err
		}}
		switch info, err := os.Stat(name); {
		case name == "-" && slices.Contains(files[:i], name):
			return nil, base.Usagef("standard input can be read only once: give - only once")
		case name == "-":
			from.Name, s.bytes = "standard input", -1
			s.pipes = append(s.pipes, name)
		case errors.Is(err, fs.ErrNotExist) && strings.Contains(name, "://"):
			return nil, fmt.Errorf("%s: a FILE must be local: download it, or pipe it to standard input", name)
		case err != nil:
			return nil, err
		case info.IsDir():
			inFolder, bytes, err := rowfile.FilesIn(ctx, name)
			if err != nil {
				return nil, err
			}
			sources = append(sources, inFolder...)
			s.expect(bytes)
			continue
		case !info.Mode().IsRegular():
			s.bytes = -1
			s.pipes = append(s.pipes, name)
		default:
			from.Open = func(context.Context) (io.ReadCloser, error) { return os.Open(name) }
			from.Folders = rowfile.FoldersAbove(filepath.Dir(name))
			from.IsPart = len(files) > 1
			s.expect(info.Size())
		}
		sources = append(sources, from)
	}
	o.Note, o.Progress = a.Note, s.advance
	s.Reader = rowfile.NewReader(sources, o)
	return s, nil
}

// drain reads the pipes of an input that isn't needed. Otherwise their writers would fail, and so would the script.
func (s *source) drain(ctx context.Context) error {
	for _, name := range s.pipes {
		in, _, err := base.OpenInput(ctx, name)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, in)
		if err = errors.Join(err, in.Close()); err != nil {
			return err
		}
	}
	return nil
}

// expect adds the size of a file to that of the input, unless that is unknown.
func (s *source) expect(bytes int64) {
	if s.bytes >= 0 {
		s.bytes += bytes
	}
}

// begin shows the progress of a pass over the input.
func (s *source) begin(what string) {
	total := s.bytes
	s.read = 0
	if total >= 0 {
		total = total/megabyte + 1
	}
	s.bar.Begin("MB "+what, total)
}

func (s *source) advance(bytes int) {
	before := s.read / megabyte
	s.read += int64(bytes)
	if s.read/megabyte > before {
		s.bar.Add(int(s.read/megabyte - before))
	}
}

// Close removes the progress bar and the temporary files.
func (s *source) Close() {
	s.bar.End()
	s.Reader.Close()
}
