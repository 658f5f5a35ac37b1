package base

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/internal/app/rowfile"
)

// otherExtensions stand for formats that -o never writes. Text for people under such a name would mislead.
var otherExtensions = []string{
	".avro", ".br", ".bz2", ".db", ".duckdb", ".gz", ".htm", ".html", ".lz4", ".ods", ".orc", ".pdf", ".png", ".snappy",
	".sqlite", ".svg", ".tar", ".tgz", ".toml", ".tsv", ".xls", ".xlsx", ".xml", ".xz", ".yaml", ".yml", ".zip", ".zst",
	".zstd",
}

// chooseFormat checks --format and --json. Without them, the name after -o decides. For a command that prints rows, the
// format becomes one of rowFormats.
func (a *App) chooseFormat(cmd *cobra.Command) error {
	rows := cmd.Annotations[PrintsRows] != ""
	// For a command that takes rows, --format is that of the input.
	given := cmd.Flags().Changed("format") && cmd.Annotations[TakesRows] == ""
	switch {
	case a.asJSON && a.Format != "text" && a.Format != "json" && !(rows && a.Format == "jsonl"):
		return Usagef("give --json or --format %s, not both", a.Format)
	case a.asJSON:
		a.Format = "json"
	case !given:
		if err := a.formatByName(cmd, rows); err != nil {
			return err
		}
	}
	switch {
	case rows && a.Format == "json":
		a.Format = "jsonl"
		a.asJSON = true
	case rows && a.Format == "text":
		a.Format = "table"
	case rows && !slices.Contains(RowFormats, a.Format):
		return Usagef("--format %q: give one of %s", a.Format, strings.Join(RowFormats, ", "))
	case rows, a.Format == "text", a.Format == "json", a.Format == "arrow" && a.Command == "files":
	case a.Format == "arrow":
		return Usagef("only deltaskip files, read, changes and log support --format arrow: give text or json")
	default:
		return Usagef("--format %q: give text or json", a.Format)
	}
	return nil
}

// formatByName sets the format that the name after -o promises, or refuses a name whose promise it can't keep.
func (a *App) formatByName(cmd *cobra.Command, rows bool) error {
	promised := rowfile.ByExtension(a.Output)
	end := strings.ToLower(filepath.Ext(a.Output))
	if rows && cmd.Flags().Changed("count") { // a number is valid JSON and CSV
		if promised.Binary() {
			return Usagef("-o %s: --count prints a number, and no %s file: give another name", a.Output, end)
		}
		return nil
	}
	switch {
	case promised == "" && !slices.Contains(otherExtensions, end):
	case promised == "" && rows:
		return Usagef("-o %s: %s files can't be written: end the name with .csv, .jsonl, .arrow or .parquet, "+
			"or give --format", a.Output, end)
	case rows:
		a.Format = string(promised)
		if end == ".json" {
			a.Note(fmt.Sprintf("%s gets JSON lines, as Spark writes them: one object on each line.", a.Output))
		}
	case promised == rowfile.JSONL:
		a.Format = "json"
	case promised == rowfile.Arrow && a.Command == "files":
		a.Format = "arrow"
	default:
		return Usagef("-o %s: %s can't write %s files: end the name with .txt or .json", a.Output, a.Command, end)
	}
	return nil
}

// InputFormats are the values of --format for commands that take rows.
var InputFormats = RowFormats[1:]

// TakesRows is the annotation of these commands.
const TakesRows = "takes rows"

// RowFormats are the values of --format for commands that print rows. They also take text and json, as all others do.
var RowFormats = []string{"table", "jsonl", "csv", "arrow", "parquet"}

// PrintsRows is the annotation of these commands.
const PrintsRows = "prints rows"
