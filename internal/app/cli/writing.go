package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/term"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/rowfile"
	"github.com/deltaskip/deltaskip/schema"
)

// writing holds the flags of commands that change a table after a question.
type writing struct{ dryRun, yes bool }

func (w *writing) addTo(flags *pflag.FlagSet) {
	flags.BoolVar(&w.dryRun, "dry-run", false, "change nothing, and show what would be done")
	flags.BoolVarP(&w.yes, "yes", "y", false, "don't ask before the table is changed")
}

var errDryRunAndYes = usagef("give --dry-run or --yes, not both")

// checkWriting refuses a command that has to ask, but can't. It is called before any work.
func (a *app) checkWriting(w writing) error {
	switch {
	case w.dryRun && w.yes:
		return errDryRunAndYes
	case !w.dryRun && !w.yes && a.answers == nil:
		return usagef(
			"%s changes the table, and can't ask you first, because standard input is no terminal: add --yes, or "+
				"look with --dry-run", a.command)
	}
	return nil
}

// terminalInput returns standard input if it is a terminal, and otherwise nil.
func terminalInput() io.Reader {
	if !term.IsTerminal(int(os.Stdin.Fd())) {
		return nil
	}
	return os.Stdin
}

// errDeclined ends a command whose question was answered with no.
var errDeclined = errors.New(unchanged)

// confirm asks whether to go on.
func (a *app) confirm(ctx context.Context, question string) error {
	fmt.Fprintf(a.stderr, "%s [y/N] ", question)
	answer, err := await(ctx, func() (string, error) { return a.answers.ReadString('\n') })
	if err != nil {
		fmt.Fprintln(a.stderr) // the answer ended without a new line
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	switch strings.ToLower(strings.TrimSpace(answer)) {
	case "y", "yes":
		return nil
	}
	return errDeclined
}

// notes prints to stderr, for people. Scripts read only the answer on stdout.
func (a *app) notes(write func(*bufio.Writer)) {
	_ = buffered(a.stderr, func(w *bufio.Writer) error { write(w); return nil }) // there is no other place to report to
}

// note tells the user something once, however often it comes up.
func (a *app) note(text string) {
	if !slices.Contains(a.noted, text) {
		a.noted = append(a.noted, text)
		a.notes(func(w *bufio.Writer) { wrap(w, 0, 0, text) })
	}
}

// The size of the sample in a question.
const (
	sampleRows      = 5
	sampleCellWidth = 28
)

// showRows prints a few of the n rows that a question is about, and returns the number of rows in the table. If the
// rows can't be read, it says so: a delete may not need to read them.
func (a *app) showRows(ctx context.Context, t *writable, q live.Query, n int64) (total int64, err error) {
	zone, err := a.location()
	if err != nil {
		return 0, err
	}
	q.Limit, q.Ordered = sampleRows, true
	s, err := t.Schema()
	if err == nil {
		err = rowfile.Write(a.stderr, rowfile.Table, s, t.Scan(ctx, q),
			rowfile.WriteOptions{Zone: zone, MaxCell: sampleCellWidth, MaxLine: width})
	}
	if err != nil && ctx.Err() == nil {
		a.note("The rows can't be shown: " + oneLine(err))
	} else if err == nil && n > sampleRows {
		fmt.Fprintf(a.stderr, "and %d more\n", n-sampleRows)
	}
	return t.Count(ctx, live.Query{Version: q.Version})
}

// warn reports an error that changes no result.
func (a *app) warn(err error) { fmt.Fprintf(a.stderr, "deltaskip: %s\n", oneLine(err)) }

// A writable is a table that is open for work on its rows.
type writable struct {
	*live.Table
	name  string // as on the command line
	log   *deltalog.Log
	store Store
}

// Close waits for work in the background, and closes the table.
func (t *writable) Close() {
	t.Table.Close()
	_ = t.store.Close() // everything has been written
}

// schema returns the table's columns.
func (t *writable) schema() (*schema.Table, error) {
	m := t.Head().Metadata
	return schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
}

// explain adds the name of a table to an error of the library. It returns nil for nil.
func explain(table string, err error) error {
	if errors.Is(err, errDeclined) {
		return errDeclined
	}
	if err == nil {
		return nil
	}
	return tableError{table, err}
}

func (t *writable) explain(err error) error { return explain(t.name, err) }

type tableError struct {
	table string
	err   error
}

func (e tableError) Error() string {
	return e.table + ": " + strings.TrimPrefix(e.err.Error(), "deltaskip: ")
}
func (e tableError) Unwrap() error { return e.err }

// validate returns the error with which the table would refuse a commit that removes some files. It writes nothing.
func (t *writable) validate(ctx context.Context, removes ...action.Action) error {
	txn, err := t.Begin(ctx)
	if err != nil {
		return err
	}
	txn.Actions = removes
	return t.Validate(ctx, txn)
}

// openReading opens a table to read its rows. The caller closes it.
func (a *app) openReading(ctx context.Context, name string) (*writable, error) {
	return a.openWriting(ctx, name, writing{dryRun: true})
}

// openWriting opens a table to change it. The caller closes it. In a dry run nothing is written, so the table may be
// read-only.
func (a *app) openWriting(ctx context.Context, name string, w writing) (*writable, error) {
	zone, err := a.location()
	if err != nil {
		return nil, err
	}
	store, log, err := a.openLog(ctx, name)
	if err != nil {
		return nil, err
	}
	source, err := a.source(ctx, name, store)
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	// The command does the upkeep itself, so that it can report it.
	o := live.Options{Zone: zone, NoMaintenance: w.dryRun || !inCatalog(name), Log: a.logOptions(), OnError: a.warn}
	o.Commit.Options = conflict.Options{
		Roots: source.Roots, Limits: source.Limits, PartitionZone: a.writers(zone),
		MaxMemoryBytes: a.limits.maxMemoryBytes,
	}
	o.Commit.SkipProbe = w.dryRun
	table, err := live.Open(ctx, store, o)
	if err != nil {
		return nil, errors.Join(explain(name, err), store.Close())
	}
	return &writable{table, name, log, store}, nil
}
