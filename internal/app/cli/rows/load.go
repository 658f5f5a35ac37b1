package rows

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/rowfile"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/table/unapplied"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// loadFlags are the flags that append, upsert, merge and overwrite share.
type loadFlags struct {
	base.Writing
	rowInput
	mayCreate          bool // the command has --create
	readsSource        bool // the input is the source of a statement, so its types may differ from the table's
	create, addColumns bool
	schema             []string
	userMetadata       string
	properties, key    []string
	definition         live.Definition
}

// addInputTo adds the flags that say nothing about the table's columns.
func (f *loadFlags) addInputTo(cmd *cobra.Command) {
	rejected := "a value doesn't fit its column exactly"
	types := "types of new `COLUMNS`"
	if f.readsSource {
		rejected = "text doesn't fit the type that it is read as"
		types = "types by which to read `COLUMNS` of CSV and JSON"
	}
	cmd.Long += fmt.Sprintf(inputHelp, rejected)
	cmd.Args = tableAndFiles
	f.rowInput.addTo(cmd)
	addUserMetadata(cmd, &f.userMetadata)
	cmd.Flags().StringArrayVar(&f.schema, "schema", nil,
		types+", such as 'zip string, price decimal(9,2)'; the values decide the others. "+
			"Only a column of numbers that is named here takes text such as 007. May be repeated")
}

// addTo adds all flags.
func (f *loadFlags) addTo(cmd *cobra.Command) {
	f.addInputTo(cmd)
	f.mayCreate = true
	flags := cmd.Flags()
	flags.BoolVar(&f.IgnoreExtra, "ignore-extra", false, "skip the columns that the table lacks")
	flags.BoolVar(&f.create, "create", false, "create the table if there is none, with the columns of the input")
	flags.BoolVar(&f.addColumns, "add-columns", false, "add the columns that the table lacks")
	flags.Var(base.NameList{Names: &f.definition.PartitionBy}, "partition-by",
		"with --create: partition by these `NAMES`")
	flags.Var(base.NameList{Names: &f.definition.ClusterBy, AsSQL: true}, "cluster-by",
		"with --create: cluster by these `NAMES`")
	flags.Var(base.NameList{Names: &f.definition.Keys}, "keyed-by",
		"with --create: make changes by these `NAMES` cheap, with deletion vectors and compaction")
	flags.Var(base.NameList{Names: &f.key, AsSQL: true}, "declare-key",
		"with --create: only declare these `NAMES` as the key, which all readers support")
	flags.StringArrayVar(&f.properties, "property", nil, "with --create: set a table property, `KEY=VALUE`")
}

// check checks the flags, and returns the columns of --schema.
func (f *loadFlags) check(a *app, cmd *cobra.Command) (columns []arrow.Field, err error) {
	for _, name := range []string{"partition-by", "cluster-by", "keyed-by", "declare-key", "property"} {
		if !f.create && cmd.Flags().Changed(name) {
			return nil, base.Usagef("--%s describes a new table: add --create, or use deltaskip alter", name)
		}
	}
	if f.addColumns && f.IgnoreExtra {
		return nil, base.Usagef("give --add-columns or --ignore-extra, not both")
	}
	properties := f.properties
	if len(f.key) > 0 {
		properties = append(properties, declared.Property+"="+strings.Join(f.key, ","))
	}
	if f.definition.Properties, err = base.KeysAndValues("--property", properties); err != nil {
		return nil, err
	}
	for _, list := range f.schema { // each error advises a flag of its own
		named, err := base.ParseColumns("--schema", list)
		if err != nil {
			return nil, err
		}
		columns = slices.DeleteFunc(columns, func(c arrow.Field) bool { return base.HasColumn(named, c.Name) })
		columns = append(columns, named...)
	}
	return columns, f.rowInput.check(a)
}

// A load brings the rows of some files into a table.
type load struct {
	*app
	*loadFlags
	name     string
	input    *source
	declared []arrow.Field    // by --schema
	table    *base.Writable   // nil until the table exists
	columns  *arrow.Schema    // by which the input is read
	planned  *action.Protocol // what the table would have after a dry run
	out      loadJSON
}

// runLoad opens the input and the table, calls write, and prints the answer. With --create, write may find no table.
func (a *app) runLoad(
	cmd *cobra.Command, args []string, f *loadFlags, write func(context.Context, *load) error,
) (err error) {
	ctx := cmd.Context()
	l := &load{app: a, loadFlags: f, name: args[0], out: loadJSON{DryRun: f.DryRun}}
	if l.declared, err = f.check(a, cmd); err != nil {
		return err
	}
	f.Declared = l.declared
	if l.input, err = a.openSource(ctx, args[1:], f.Options); err != nil {
		return err
	}
	defer l.input.Close()
	defer func() {
		if l.table != nil {
			l.table.Close()
		}
	}()
	if err := l.open(ctx); errors.Is(err, live.ErrAlreadyCommitted) {
		return cmp.Or(l.input.drain(ctx), err)
	} else if err != nil {
		return err
	}
	before := l.protocol()
	oldMetadata := l.metadata()
	err = write(ctx, l)
	l.input.bar.End()
	if err == nil || l.out.Created {
		defer a.NoteLostReaders(before, l.protocol())
	}
	if err != nil && l.out.Created && !f.DryRun && !errors.Is(err, live.ErrOutcomeUnknown) {
		return fmt.Errorf("%w; %s", err, a.Changed)
	} else if err != nil {
		return err
	}
	defer a.NoteSpecialNames(oldMetadata, l.metadata())
	defer l.noteUnusedTypes()
	return l.print()
}

// tableColumns returns the columns of the table, or none if there is no table.
func (l *load) tableColumns() []arrow.Field {
	if l.table == nil {
		return nil
	}
	own, err := l.table.Schema()
	if err != nil { // writing will fail, too
		return nil
	}
	return own.Fields()
}

// noteUnusedTypes notes the columns of --schema that an existing table has not got by the load.
func (l *load) noteUnusedTypes() {
	used := slices.Concat(l.tableColumns(), l.columns.Fields())
	for _, f := range l.declared {
		if !l.out.Created && !base.HasColumn(used, f.Name) {
			l.Note("--schema has no effect on " + schema.QuoteName(f.Name) + ", because the table has no such column.")
		}
	}
}

// metadata returns the metadata of the table, or nil if there is no table.
func (l *load) metadata() *action.Metadata {
	if l.table == nil {
		return nil
	}
	return l.table.Head().Metadata
}

// protocol returns the protocol that the table has, or would have after a dry run. It is nil if there is no table.
func (l *load) protocol() *action.Protocol {
	if l.table == nil || l.DryRun && l.planned != nil {
		return l.planned
	}
	return l.table.Head().Protocol
}

// open opens the table, unless there is none and it may be created.
func (l *load) open(ctx context.Context) (err error) {
	if l.create && !base.InCatalog(l.name) {
		if err := l.checkFolder(ctx); err != nil {
			return err
		}
	}
	l.table, err = l.OpenWriting(ctx, l.name, l.Writing)
	switch absent := isMissingTable(err) && !base.InCatalog(l.name); {
	case absent && l.create && l.RequiresVersion():
		return base.Usagef("%w; to create it, leave out --if-version", err)
	case absent && l.create:
		l.columns = arrow.NewSchema(l.declared, nil)
		return nil
	case absent && l.mayCreate:
		return fmt.Errorf("%w; to create it, add --create", err)
	case err != nil:
		return err
	}
	if l.columns, err = l.table.Schema(); err != nil {
		return l.table.Explain(err)
	}
	l.out.Version = l.table.Head().Version
	if l.DryRun {
		if err := l.table.CheckCommit(ctx); err != nil {
			return l.table.Explain(err)
		}
	}
	if l.readsSource {
		return nil
	}
	return l.agrees(merged(l.declared, l.columns.Fields()))
}

func isMissingTable(err error) bool {
	return errors.Is(err, live.ErrNoTable) || errors.Is(err, logstore.ErrNotFound)
}

// agrees returns an error if the table contradicts some columns, or the flags that describe a new table. It notes
// the flags that have no effect.
func (l *load) agrees(columns *arrow.Schema) error {
	head := l.table.Head()
	if err := definition.Check(head.Metadata, columns, l.definition); err != nil {
		return l.table.Explain(err)
	}
	if ignored := unapplied.Settings(head, l.definition); len(ignored) > 0 && !l.out.Created {
		l.Note("Warning: the table already exists, so these settings have no effect: " + strings.Join(ignored, "; ") +
			". To change the table, use deltaskip alter.")
	}
	return nil
}

// merged returns the fields of first, and those of second that have other names.
func merged(first, second []arrow.Field) *arrow.Schema {
	all := slices.Clone(first)
	for _, f := range second {
		if !base.HasColumn(first, f.Name) {
			all = append(all, f)
		}
	}
	return arrow.NewSchema(all, nil)
}

// findColumns replaces the known columns by the columns of the input.
func (l *load) findColumns(ctx context.Context) (err error) {
	l.input.begin("looked at")
	known := merged(l.columns.Fields(), l.declared)
	if l.table == nil || l.addColumns {
		d := l.definition
		l.input.AddColumnsOfFolders(slices.Concat(d.PartitionBy, d.ClusterBy, d.Keys, l.key))
	}
	if l.columns, err = l.input.Columns(ctx, known); err != nil {
		return err
	}
	if unclear := l.input.Unclear(); unclear != nil && l.table == nil { // a new table gets all columns
		l.Note(fmt.Sprintf("Some columns become strings, because %v.", unclear))
	}
	return nil
}

// rows returns the rows of the input. It notes the columns of the table that they lack.
func (l *load) rows(ctx context.Context, what string) rowfile.Stream {
	return func(yield func(arrow.RecordBatch, error) bool) {
		l.input.begin(what)
		defer l.input.bar.End()
		var last *arrow.Schema
		for batch, err := range l.input.Rows(ctx, l.columns) {
			if err == nil && (last == nil || !last.Equal(batch.Schema())) {
				if last = batch.Schema(); len(l.lacking(last)) > 0 {
					l.Note("The input lacks these columns, which get NULL or their default: " +
						strings.Join(l.lacking(last), ", "))
				}
			}
			if err != nil {
				err = sourceError{err}
			}
			if !yield(batch, err) {
				return
			}
		}
	}
}

// lacking returns the names of the lackingColumns.
func (l *load) lacking(s *arrow.Schema) (names []string) {
	for _, f := range l.lackingColumns(s) {
		names = append(names, schema.QuoteName(f.Name))
	}
	return names
}

// lackingColumns returns the columns of the table that s lacks, except those whose values the table computes.
func (l *load) lackingColumns(s *arrow.Schema) (columns []arrow.Field) {
	have := s.Fields()
	for _, f := range l.tableColumns() {
		computed := f.Metadata.FindKey("delta.generationExpression") >= 0 ||
			f.Metadata.FindKey("delta.identity.start") >= 0
		if !computed && !base.HasColumn(have, f.Name) {
			columns = append(columns, f)
		}
	}
	return columns
}

// A sourceError is an error of reading the input. It names the file.
type sourceError struct{ error }

func (e sourceError) Unwrap() error { return e.error }

// explain says where in the input the cause of an error is. first is the row of the input from which the error counts.
func (l *load) explain(err error, first int64) error {
	if bad, ok := errors.AsType[sourceError](err); ok {
		return bad.error
	}
	if bad, ok := errors.AsType[*live.KeyError](err); ok {
		reason := withFlags.Replace(bad.Reason)
		if m := otherRow().FindStringSubmatch(reason); m != nil {
			row, _ := strconv.ParseInt(m[1], 10, 64) // the library has printed it
			reason = l.input.PlaceAfter(row, int64(bad.Row)) + reason[len(m[0]):]
		}
		return fmt.Errorf("%s, key %s: %s", l.input.Place(int64(bad.Row)), bad.Key, reason)
	}
	if bad, ok := errors.AsType[*live.RowError](err); ok && bad.Row >= 0 && !errors.Is(err, live.ErrConflict) {
		what := *bad
		what.Row = -1
		if strings.HasPrefix(bad.Reason, "the batch lacks") { // other reasons may quote the user's values
			what.Reason = withPartial.Replace(bad.Reason)
		}
		if rest, ok := strings.CutSuffix(bad.Reason, "writers in the options"); ok {
			what.Reason = rest + "writers with --zone"
		}
		return fmt.Errorf("%s: %s", l.input.Place(first+bad.Row), what.Error())
	}
	return base.Explain(l.name, err)
}

// otherRow matches the position by which a [live.KeyError] names a row with the same key.
var otherRow = lazy.Regexp(`^row (\d+)`)

// withFlags puts flags in place of the options that the library's messages name.
var withFlags = strings.NewReplacer(
	"OrderBy", "--order-by",
	"InsertNullKeys", "--insert-null-keys",
	"set ReplaceAllMatches", "add --replace-all-matches",
	"set Options.Zone of the table", "add --zone NAME, such as --zone UTC",
	"so set a time zone", "so add --zone",
)

// withPartial does the same for the error about a value that an upsert would erase.
var withPartial = strings.NewReplacer(
	"the batch lacks", "the input lacks",
	"set Partial to keep", "add --partial to keep",
	"with NULL", "with null",
	"Partial can't keep", "--partial can't keep",
	"set EraseMissing", "add --partial=false",
)

// loadJSON is the answer of append, upsert, merge and overwrite.
type loadJSON struct {
	DryRun bool `json:"dryRun"`
	// Version has the rows. If nothing was committed, it is the newest one.
	Version      int64    `json:"version"`
	Created      bool     `json:"created"`
	Columns      []string `json:"columns,omitempty"` // of a table that was created, with their types
	RowsInserted int64    `json:"rowsInserted"`
	RowsUpdated  int64    `json:"rowsUpdated"`
	RowsDeleted  int64    `json:"rowsDeleted"`
	// These are only set by merge. AddedColumns have their types, and a struct has only its new fields.
	SourceRows   *int64   `json:"sourceRows,omitempty"`
	AddedColumns []string `json:"addedColumns,omitempty"`
	// Work is nil in a dry run, and if the command has found nothing to do beforehand.
	Work *base.ChangeJSON `json:"work,omitempty"`
	base.UndoJSON
	base.UpkeepJSON
}

// committed notes the version and the figures of the command, and does the upkeep. c is zero if nothing was committed.
func (l *load) committed(ctx context.Context, c live.Committed) {
	l.out.Work = l.table.LastChange()
	if c.TxnID == "" {
		return
	}
	l.out.Version = c.Version
	l.Changed = fmt.Sprintf("the rows are written, as version %d", c.Version)
	l.out.UpkeepJSON = l.Upkeep(ctx, l.table, c.Version, c.Version)
	if l.out.RowsUpdated+l.out.RowsDeleted > 0 {
		l.out.UndoJSON = l.table.Undo(c.Version, l.out.UpkeepJSON)
	}
}

// commitNoRows commits only the number of the batch, if there is one.
func (l *load) commitNoRows(ctx context.Context) error {
	if l.Batch() == nil {
		return nil
	}
	done, err := l.table.AppendWith(ctx, live.AppendOptions{Actions: l.Batch(), UserMetadata: l.userMetadata})
	if err == nil {
		l.committed(ctx, done)
	}
	return l.table.Explain(err)
}

func (l *load) print() error {
	out := &l.out
	if l.WantsJSON() {
		return base.PrintJSON(l.Stdout, out)
	}
	defer l.Notes(func(w *bufio.Writer) { out.UpkeepJSON.Print(w); out.UndoJSON.Print(w) })
	verb := func(done, planned string) string {
		if out.DryRun {
			return "would " + planned
		}
		return done
	}
	return base.Buffered(l.Stdout, func(w *bufio.Writer) error {
		if out.Created {
			columns := strings.Join(out.Columns, ", ")
			base.Wrap(w, 0, 2, verb("created", "create")+" the table, with the columns "+columns)
		}
		if out.SourceRows != nil && *out.SourceRows == 0 {
			w.WriteString("the source has no rows\n")
		}
		if len(out.AddedColumns) > 0 {
			base.Wrap(w, 0, 2, verb("added", "add")+" to the table's columns: "+strings.Join(out.AddedColumns, ", "))
		}
		switch l.Command {
		case "append":
			fmt.Fprintf(w, "%s %s", verb("appended", "append"), base.Count(out.RowsInserted, "row"))
		case "overwrite":
			fmt.Fprintf(w, "%s %s with %d", verb("replaced", "replace"), base.Count(out.RowsDeleted, "row"),
				out.RowsInserted)
		default:
			fmt.Fprintf(w, "%s %s, ", verb("inserted", "insert"), base.Count(out.RowsInserted, "row"))
			if out.DryRun {
				fmt.Fprintf(w, "update %d, delete %d", out.RowsUpdated, out.RowsDeleted)
			} else {
				fmt.Fprintf(w, "updated %d, deleted %d", out.RowsUpdated, out.RowsDeleted)
			}
		}
		if !out.DryRun {
			fmt.Fprintf(w, ": version %d", out.Version)
		}
		return w.WriteByte('\n')
	})
}
