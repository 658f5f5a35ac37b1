package base

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/term"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/rowfile"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// Writing holds the flags of commands that change a table after a question.
type Writing struct{ DryRun, Yes bool }

func (w *Writing) AddTo(flags *pflag.FlagSet) {
	flags.BoolVar(&w.DryRun, "dry-run", false, "change nothing, and show what would be done")
	flags.BoolVarP(&w.Yes, "yes", "y", false, "don't ask before the table is changed")
}

var ErrDryRunAndYes = Usagef("give --dry-run or --yes, not both")

// CheckWriting refuses a command that has to ask, but can't. It is called before any work.
func (a *App) CheckWriting(w Writing) error {
	switch {
	case w.DryRun && w.Yes:
		return ErrDryRunAndYes
	case !w.DryRun && !w.Yes && a.Answers == nil:
		return Usagef(
			"%s changes the table, and can't ask you first, because standard input is not a terminal: add --yes, or "+
				"look with --dry-run", a.Command)
	}
	return nil
}

// TerminalInput returns standard input if it is a terminal, and otherwise nil.
func TerminalInput() io.Reader {
	if !term.IsTerminal(int(os.Stdin.Fd())) {
		return nil
	}
	return os.Stdin
}

// ErrDeclined ends a command whose question was answered with no.
var ErrDeclined = errors.New(Unchanged)

// Confirm asks whether to go on.
func (a *App) Confirm(ctx context.Context, question string) error {
	fmt.Fprintf(a.Stderr, "%s [y/N] ", question)
	answer, err := Await(ctx, func() (string, error) { return a.Answers.ReadString('\n') })
	if err != nil {
		fmt.Fprintln(a.Stderr) // the answer ended without a new line
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	switch strings.ToLower(strings.TrimSpace(answer)) {
	case "y", "yes":
		return nil
	}
	return ErrDeclined
}

// Notes prints to stderr, for people. Scripts read only the answer on stdout.
func (a *App) Notes(write func(*bufio.Writer)) {
	_ = Buffered(a.Stderr, func(w *bufio.Writer) error { write(w); return nil }) // there is no other place to report to
}

// Note tells the user something once, however often it comes up.
func (a *App) Note(text string) {
	if !slices.Contains(a.noted, text) {
		a.noted = append(a.noted, text)
		a.Notes(func(w *bufio.Writer) { Wrap(w, 0, 0, text) })
	}
}

// The size of the sample in a question.
const (
	sampleRows      = 5
	sampleCellWidth = 28
)

// ShowRows prints a few of the n rows that a question is about, and returns a text such as "70 rows" for all rows of
// the table. If the rows can't be read, it says so: a delete may not need to read them.
func (a *App) ShowRows(ctx context.Context, t *Writable, q live.Query, n int64) (total string, err error) {
	zone, err := a.Location()
	if err != nil {
		return "", err
	}
	q.Limit, q.Ordered = sampleRows, true
	s, err := t.Schema()
	if err == nil {
		err = rowfile.Write(a.Stderr, rowfile.Table, s, t.Scan(ctx, q),
			rowfile.WriteOptions{Zone: zone, MaxCell: sampleCellWidth, MaxLine: Width})
	}
	if err != nil && ctx.Err() == nil {
		a.Note("The rows can't be shown: " + OneLine(err))
	} else if err == nil && n > sampleRows {
		fmt.Fprintf(a.Stderr, "and %d more\n", n-sampleRows)
	}
	count, err := t.Count(ctx, live.Query{Version: q.Version})
	if err != nil { // a lost file may have no statistics
		return "the table's rows", ctx.Err()
	}
	return Count(count, "row"), nil
}

// Warn reports an error that changes no result, unless it is nil.
func (a *App) Warn(err error) {
	if err != nil {
		fmt.Fprintf(a.Stderr, "deltaskip: %s\n", OneLine(err))
	}
}

// A Writable is a table that is open for work on its rows.
type Writable struct {
	*live.Table
	Name    string // as on the command line
	Log     *deltalog.Log
	Source  rows.Source // of its data files
	store   Store
	figures *figures
}

// Close waits for work in the background, and closes the table.
func (t *Writable) Close() {
	t.Table.Close()
	_ = t.store.Close() // everything has been written
}

// Columns returns the table's columns.
func (t *Writable) Columns() (*schema.Table, error) {
	m := t.Head().Metadata
	return schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
}

// Explain adds the name of a table to an error of the library. It returns nil for nil.
func Explain(table string, err error) error {
	if errors.Is(err, ErrDeclined) {
		return ErrDeclined
	}
	if err == nil {
		return nil
	}
	// An error that ends with its cause has no remedy yet.
	if errors.Is(err, fs.ErrPermission) && strings.HasSuffix(err.Error(), fs.ErrPermission.Error()) {
		err = refusal.Advise(err, "check the owner and the permissions of the file and its directory")
	}
	return tableError{table, err}
}

func (t *Writable) Explain(err error) error { return Explain(t.Name, err) }

type tableError struct {
	table string
	err   error
}

func (e tableError) Error() string { return e.table + ": " + e.err.Error() }
func (e tableError) Unwrap() error { return e.err }

// CheckCommit returns the error with which the table would refuse any commit. It writes nothing.
func (t *Writable) CheckCommit(ctx context.Context) error {
	txn, err := t.Begin(ctx)
	if err != nil {
		return err
	}
	return t.Validate(ctx, txn)
}

// OpenReading opens a table to read its rows. The caller closes it.
func (a *App) OpenReading(ctx context.Context, name string) (*Writable, error) {
	return a.OpenWriting(ctx, name, Writing{DryRun: true})
}

// OpenWriting opens a table to change it. The caller closes it. In a dry run nothing is written, so the table may be
// read-only. It applies the flags of [App.AddRepeatFlags].
func (a *App) OpenWriting(ctx context.Context, name string, w Writing) (*Writable, error) {
	zone, err := a.Location()
	if err != nil {
		return nil, err
	}
	store, log, err := a.OpenLog(ctx, name)
	if err != nil {
		return nil, err
	}
	source, err := a.Source(ctx, name, store)
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	// The command does the upkeep itself, so that it can report it.
	o := live.Options{Zone: zone, NoMaintenance: w.DryRun || !InCatalog(name), Log: a.logOptions(), OnError: a.Warn}
	o.Logger = slog.New(warningHandler{a.Warn})
	if a.cacheRows {
		o.CacheDir = filepath.Join(a.CacheDir, "rows") // a folder has one limit
	}
	o.Commit.Options = conflict.Options{
		Roots: source.Roots, Limits: source.Limits, PartitionZone: a.Writers(zone),
		MaxMemoryBytes: a.Limits.MaxMemoryBytes,
	}
	o.Commit.SkipProbe = w.DryRun
	figures := &figures{}
	o.Commit.Observer = conflict.Observers(&commitNotices{app: a}, figures)
	table, err := live.Open(ctx, store, o)
	if err != nil {
		return nil, errors.Join(Explain(name, err), store.Close())
	}
	t := &Writable{Table: table, Name: name, Log: log, Source: source, store: store, figures: figures}
	if err := a.checkRepeat(ctx, table); err != nil {
		t.Close()
		return nil, t.Explain(err)
	}
	return t, nil
}
