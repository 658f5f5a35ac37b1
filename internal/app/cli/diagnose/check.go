package diagnose

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-json"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/exception"
	"github.com/deltaskip/deltaskip/internal/app/remedy"
	"github.com/deltaskip/deltaskip/internal/app/txnfile"
	"github.com/deltaskip/deltaskip/predicate"
)

// checkFlags are the flags of deltaskip check.
type checkFlags struct {
	txn           string
	readVersion   int64
	readTimestamp string
	wheres        wheres
	readFiles     []string
	wholeTable    bool
	isolation     string
	alias         string
	version       int64
	mode          string
	branch        string
	verbose       bool
	errorFile     string
	lostTo        int64

	rowLevel, removedRows, rearranged, compaction bool

	modeGiven bool
	zone      *time.Location         // of the job's session; nil without --zone
	messages  []*exception.Message   // from errorFile
	retries   []int64                // newest first: the commits that are later attempts of the job itself
	filter    predicate.Expr         // the ON condition of a MERGE that reads the whole table
	selecting []*predicate.Predicate // the predicates of the flags, bound to the version that was read

	assumptions []string // about those predicates
}

func (a *app) checkCommand() *cobra.Command {
	var f checkFlags
	cmd := &cobra.Command{
		Use:   "check TABLE {--where SQL … | --error FILE | --txn FILE | --branch OTHER}",
		Short: "Find the commit that a job conflicts with, why, and what helps",
		Long: `check takes a transaction that read some version of the table, and decides whether it can still
commit after the commits that were made since then. For a conflict, check names the commit and
the file, and says how to avoid the conflict with each engine that writes to the table. It writes
nothing.

Describe the transaction by what it read (--where, --read-file, --whole-table). Say which commit
it lost to: give the job's error message, or its whole log, as --error. If the message doesn't name
the commit, check lists those that fit, and --lost-to chooses one. Without a message, give --lost-to
or the job's start (--read-timestamp or --read-version). By default, the job lost to the newest
commit that isn't a later attempt of its own.

You can also give the transaction as JSON (--txn):

  {"readVersion": 4, "readPredicates": ["id < 50"], "readFiles": ["a.parquet"],
   "operation": "DELETE", "actions": [{"remove": {"path": "a.parquet", "dataChange": true}}]}

Without actions, its reads alone are checked. A file that lists no reads has read nothing.

Mode off compares partition values, as Delta on Spark does. Mode stats also uses column
statistics. Mode exact also reads the rows of the files that statistics cannot exclude.

By default, it is a conflict if both sides touch the same file. Each of these flags allows one
case:

  --row-level     both sides delete different rows of the file by deletion vectors
  --removed-rows  the winner deletes rows that this transaction did not read (mode exact)
  --rearranged    the winner only rewrites files, and this transaction did not read them
  --compaction    one side compacts the file, and the other deletes or changes rows of it

If the commit needs new deletion vectors, the JSON output lists them under files. check does not
write them.

With --branch, check examines the commits of another log: a copy of the table that diverged. Can
its commits follow the table's own? The log doesn't prove what a commit read, so each commit of
the copy counts as having read the whole table, except blind appends by engines that track
reads. If you know what the commits read, add --where SQL with a predicate that covers every row
that any of them read. deltaskip trusts this predicate.

Exit codes: 0, the transaction can commit; 3, it conflicts; 1, the outcome is undetermined, and a
committer must not commit; 2, the command line or a predicate can't be read.`,
		Example: `  deltaskip check ./events --where "site = 'a' AND id < 50"
  deltaskip check ./events --where "site = 'a' AND id < 50" --error message.txt
  deltaskip check ./events --where "DELETE FROM events WHERE id < 50" --lost-to 17
  deltaskip check ./events --where "id < 50" --read-timestamp '2026-01-31 12:00:00' --mode stats
  deltaskip check ./events --read-version 4 --where "t.id = s.id AND t.site = 'a'" --alias t
  deltaskip check ./events --read-version 4 --where-json predicate.json --mode stats
  deltaskip check ./events --txn txn.json --format json
  deltaskip check ./events --branch ./events-experiment --where "site = 'a'" --mode stats`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && f.errorFile != "" { // the message may name the table
				return nil
			}
			return base.OneTable(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			f.modeGiven = cmd.Flags().Changed("mode")
			if err := f.validate(cmd.Flags()); err != nil {
				return err
			}
			if f.errorFile != "" {
				if err := f.readMessages(cmd.Context()); err != nil {
					return err
				}
			}
			if len(args) == 0 {
				table, err := tableOf(f.messages[0])
				if err != nil {
					return err
				}
				args = []string{table}
			}
			return a.check(cmd.Context(), args[0], f)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.txn, "txn", "", "read the transaction as JSON from `FILE`; - is standard input")
	flags.Int64Var(&f.readVersion, "read-version", base.Latest,
		"`VERSION` that the transaction read; by default, the one before the newest commit")
	base.Newest(flags, "read-version")
	flags.StringVar(&f.readTimestamp, "read-timestamp", "",
		"`TIME` when the job started, such as '2026-01-31 12:00:00'; the transaction read the table as of this time")
	flags.StringVar(&f.errorFile, "error", "",
		"`FILE` with the error message of the job, or its log; - is standard input")
	flags.Int64Var(&f.lostTo, "lost-to", base.Latest, "`VERSION` of the commit that the transaction lost to")
	base.Newest(flags, "lost-to")
	f.wheres.addTo(flags,
		"what the transaction read: a predicate in Spark `SQL`; repeat the flag for each separate read")
	flags.StringArrayVar(&f.readFiles, "read-file", nil,
		"`PATH` of a file that the transaction read, as written in the log")
	flags.BoolVar(&f.wholeTable, "whole-table", false, "the transaction read the whole table")
	flags.StringVar(&f.branch, "branch", "", "check the commits of table `OTHER`, whose log forked from this one")
	flags.StringVar(&f.isolation, "isolation", "", "isolation `LEVEL`; by default, that of the table")
	flags.Var(base.OneName{Name: &f.alias}, "alias",
		"`NAME` of the table in the predicates, such as t in t.id; columns with other qualifiers belong to "+
			"other tables")
	flags.Int64Var(&f.version, "version", base.Latest,
		"check against the commits up to this `VERSION`; by default, the latest")
	base.Newest(flags, "version")
	flags.StringVar(&f.mode, "mode", "off",
		"what to compare the files that winners added by: `off|stats|exact`; with an error message of delta-rs, the "+
			"default is stats")
	flags.BoolVar(&f.verbose, "verbose", false, "show every commit that got in first, and which of its files count")
	flags.BoolVar(&f.rowLevel, "row-level", false,
		"merge the deletion vectors of a file if both sides delete different rows")
	flags.BoolVar(&f.removedRows, "removed-rows", false,
		"allow winners to delete rows that the transaction did not read from files that it read; needs --mode exact")
	flags.BoolVar(&f.rearranged, "rearranged", false,
		"ignore winners that only rewrite files (OPTIMIZE, REORG), unless this transaction read those files")
	flags.BoolVar(&f.compaction, "compaction", false,
		"apply deletions to the compacted file, if one side compacted files and recorded its sources, and the other "+
			"deleted rows of them")
	return cmd
}

// validate refuses flags that don't go together.
func (f *checkFlags) validate(flags *pflag.FlagSet) error {
	began := flags.Changed("read-version")
	lost := f.errorFile != "" || flags.Changed("lost-to")
	described := began || lost || f.readTimestamp != "" || len(f.readFiles) > 0 || f.wholeTable || f.isolation != ""
	switch {
	case f.branch != "" && (described || f.txn != "" || f.alias != "" || f.version != base.Latest ||
		f.rowLevel || f.removedRows || f.rearranged || f.compaction):
		return base.Usagef(
			"--branch OTHER checks the commits of another log: of the flags that describe a transaction, it only " +
				"accepts --mode, --where, --where-json and --where-substrait")
	case f.branch != "":
		return nil
	case f.txn != "" && described:
		return base.Usagef(
			"--txn FILE already describes the transaction: you can only add reads, with --where, --where-json and " +
				"--where-substrait")
	case lost && f.version != base.Latest:
		return base.Usagef("--version ends the check at a commit, and so does --lost-to: give one of them")
	case flags.Changed("lost-to") && f.lostTo < 1:
		return base.Usagef("--lost-to %d: the first commit that a job can lose to is 1", f.lostTo)
	case began && f.readTimestamp != "":
		return base.Usagef("give --read-version or --read-timestamp, not both")
	case began && f.readVersion < 0:
		return base.Usagef(
			"--read-version %d: versions begin at 0; to check a transaction that creates the table, use --txn",
			f.readVersion)
	case f.txn == "" && f.errorFile == "" && f.wheres.count()+len(f.readFiles) == 0 && !f.wholeTable:
		return base.Usagef(
			"say what the transaction read: --where SQL, --read-file PATH or --whole-table; or give it as --txn FILE")
	case f.removedRows && f.mode != conflict.Exact.String():
		return base.Usagef("--removed-rows has to read rows: add --mode exact")
	}
	return nil
}

func (a *app) check(ctx context.Context, dir string, f checkFlags) error {
	mode, err := conflict.ParseMode(f.mode)
	if err != nil {
		return base.Usagef("--mode: %v", err)
	}
	if err := f.wheres.load(ctx); err != nil {
		return err
	}
	if f.branch != "" {
		return a.checkBranch(ctx, dir, f, mode)
	}
	txn, err := f.transaction(ctx)
	if err != nil {
		return err
	}
	zone, err := a.Location()
	if err != nil {
		return err
	}
	store, log, err := a.OpenLog(ctx, dir)
	if err != nil {
		return err
	}
	defer store.Close()
	source, err := a.Source(ctx, dir, store)
	if err != nil {
		return err
	}
	txn.Env = predicate.Env{Zone: zone, Alias: f.alias}
	f.zone = a.Writers(zone)
	c := &checking{
		table: dir, log: log, txn: txn, recorded: f.txn != "", steps: &base.Steps{App: a.App},
		options: conflict.Options{
			PartitionZone: a.Writers(zone), Cache: conflict.NewWinnerCache(0),
			Roots: source.Roots, Limits: source.Limits, MaxMemoryBytes: a.Limits.MaxMemoryBytes,
			RowLevel: f.rowLevel, RemovedRows: f.removedRows, Rearranged: f.rearranged, Compaction: f.compaction,
		},
	}
	defer c.options.Cache.Close()
	defer c.steps.End()
	if f.messages != nil {
		c.loss, err = c.findLoss(ctx, &f)
	}
	if err == nil {
		err = c.begin(ctx, &f)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	defer c.close()
	if a.Zone == "" && c.snapshot != nil && (isLocal(f.readTimestamp) || readsLocalTimes(txn, c.snapshot)) {
		c.assumed = base.AssumedZone
	}
	result, err := c.run(ctx)
	c.steps.End()
	return a.printCheck(c, &f, result, withCommandsNames(err))
}

// withCommandsNames tells the user of the command how to set the fields that a refusal asks for.
func withCommandsNames(err error) error {
	refusal, ok := errors.AsType[*conflict.TransactionError](err)
	if !ok || !strings.Contains(refusal.Reason, "ReadWholeTable") {
		return err
	}
	const names = "--where and --whole-table, or readPredicates and readWholeTable in a file"
	return fmt.Errorf("%w. The command calls these %s", err, names)
}

// printCheck prints the answer, and returns the error that the command ends with.
func (a *app) printCheck(c *checking, f *checkFlags, result conflict.Result, err error) error {
	if f.txn == "" {
		result.Actions, result.Files = nil, nil // a transaction that flags describe has none
	}
	if a.WantsJSON() {
		out := newCheckJSON(result, err, c.seen)
		out.explain(c)
		out.AssumedZone = c.assumed
		out.Assumptions = f.assumptions
		if c.loss != nil {
			out.Reported = c.loss.json(result, c.options.Mode)
		}
		err = errors.Join(err, base.PrintJSON(a.Stdout, out))
	} else if err == nil {
		err = base.Buffered(a.Stdout, func(w *bufio.Writer) error {
			c.print(w, result, f.verbose, a.Coloured)
			base.NoteZone(w, c.assumed)
			base.NoteAssumptions(w, f.assumptions)
			if f.txn == "" && c.loss == nil {
				f.printStart(w)
			}
			return nil
		})
	}
	if err == nil && result.Outcome == conflict.Conflicting {
		err = base.ErrConflict
	}
	return err
}

// begin opens the version that the transaction read, and completes the check by the flags. Call close afterwards.
func (c *checking) begin(ctx context.Context, f *checkFlags) (err error) {
	if c.options.Mode, err = conflict.ParseMode(f.mode); err != nil {
		return err
	}
	c.last = conflict.Newest
	if f.lostTo != 0 { // a job that lost to version 0 had found no table
		c.snapshot, err = f.readState(ctx, c.log, c.txn, c.txn.Env.Zone)
	}
	c.selecting, c.filter = f.selecting, f.filter
	if f.version != base.Latest {
		c.last = f.version
	}
	if f.lostTo != base.Latest {
		c.last = f.lostTo
	}
	return err
}

func (c *checking) close() {
	if c.snapshot != nil {
		_ = c.snapshot.Close() // it was only read
	}
}

// isLocal reports whether a time depends on the zone that it is read in.
func isLocal(text string) bool {
	utc, err := base.ParseTime("", text, time.UTC)
	other, otherErr := base.ParseTime("", text, time.FixedZone("", 3600))
	return err == nil && otherErr == nil && !utc.Equal(other)
}

// readsLocalTimes reports whether some read depends on the session's time zone.
func readsLocalTimes(txn *conflict.Transaction, read *deltalog.Snapshot) bool {
	table, err := read.Table()
	if err != nil {
		return false
	}
	env := txn.Env
	env.Joined = true
	return slices.ContainsFunc(txn.Reads, func(r conflict.Read) bool {
		e := r.Expr
		if e == nil {
			if e, err = predicate.Parse(r.SQL, predicate.ParseOptions{}); err != nil {
				return false
			}
		}
		bound, err := predicate.Bind(e, table, env)
		return err == nil && bound.NeedsZone()
	})
}

// readState opens the version that the transaction read. It completes the transaction from it, and adds the predicates
// that need a schema. For read version -1 there was no table yet: the snapshot and the error are nil.
func (f *checkFlags) readState(
	ctx context.Context, log *deltalog.Log, txn *conflict.Transaction, zone *time.Location,
) (*deltalog.Snapshot, error) {
	if f.txn != "" && txn.ReadVersion < 0 {
		return nil, nil
	}
	at, err := f.began(ctx, log, txn, zone)
	if err != nil {
		return nil, err
	}
	snapshot, err := log.Snapshot(ctx, at)
	if err != nil {
		return nil, err
	}
	if err = txn.ReadFrom(snapshot); err == nil {
		err = f.addReads(ctx, txn, snapshot)
	}
	if err != nil {
		return nil, errors.Join(err, snapshot.Close())
	}
	return snapshot, nil
}

// addReads adds the predicates of the flags to a transaction. What can't be read is an error: a typing error must not
// become a conflict.
func (f *checkFlags) addReads(ctx context.Context, txn *conflict.Transaction, read *deltalog.Snapshot) error {
	if f.wheres.count() == 0 {
		return nil
	}
	table, err := read.Table()
	if err != nil {
		return err
	}
	for _, sql := range f.wheres.sql {
		given := txn.Env
		given.Zone = f.zone
		c, err := base.ParseRead(sql, table, given)
		if err != nil {
			return base.InputError{Err: fmt.Errorf("--where: %w", err)}
		}
		env := session(txn.Env, read)
		env.Joined = f.alias != "" || base.Joined(c.Expr, table)
		bound, err := c.Bind(table, env)
		var unknown *base.UnknownQualifier
		switch {
		case errors.As(err, &unknown) && f.alias == "" && c.Operation == "":
			return base.InputError{Err: fmt.Errorf(
				"--where: %s: which table is %[2]s? Say by which name the job calls this one, such as --alias %[2]s",
				predicate.Text(unknown.Name), unknown.Name.Name[0])}
		case err != nil:
			return base.InputError{Err: fmt.Errorf("--where: %w", err)}
		}
		f.assumptions = c.AddAssumption(f.assumptions)
		txn.Env.Alias = bound.Env.Alias
		if c.Operation != "" && txn.CommitInfo.Operation() == "" {
			txn.CommitInfo.SetString("operation", c.Operation)
		}
		if c.Operation == "OPTIMIZE" && txn.Isolation == nil {
			txn.Isolation = &conflict.Isolation{Level: conflict.SnapshotIsolation, Source: "OPTIMIZE changes no data"}
		}
		if c.Whole {
			txn.ReadWholeTable, f.filter = true, c.Filter
			continue
		}
		if err = f.selects(c.Expr, bound); err != nil {
			return err
		}
		txn.Reads = append(txn.Reads, conflict.Read{SQL: c.Text})
	}
	exprs, err := f.wheres.foreign(ctx, table)
	if err != nil {
		return err
	}
	for _, e := range exprs {
		bound, err := predicate.Bind(e, table, session(txn.Env, read))
		if err != nil {
			return err
		}
		if err = f.selects(e, bound); err != nil {
			return err
		}
		txn.Reads = append(txn.Reads, conflict.Read{Expr: e})
	}
	return nil
}

// selects notes a predicate that selected files. In mode off, these are the files that Delta on Spark reads, so that
// the answer is Delta's.
func (f *checkFlags) selects(e predicate.Expr, bound *predicate.Predicate) (err error) {
	if f.mode == conflict.Off.String() {
		e = asSpark(e)
	}
	bound, err = bindRead(e, bound.Table, bound.Env)
	f.selecting = append(f.selecting, bound)
	return err
}

// began returns the version that the transaction read. By default, that is the one before the newest commit.
func (f *checkFlags) began(
	ctx context.Context, log *deltalog.Log, txn *conflict.Transaction, zone *time.Location,
) (at deltalog.SnapshotOptions, err error) {
	switch {
	case f.readTimestamp != "":
		at.Time, err = base.ParseTime("--read-timestamp", f.readTimestamp, zone)
		return at, err
	case txn.ReadVersion != base.Latest:
		return deltalog.SnapshotOptions{Version: &txn.ReadVersion}, nil
	case f.version != base.Latest:
		at.Version = &f.version
	case f.lostTo != base.Latest:
		at.Version = &f.lostTo
	}
	newest, err := log.Snapshot(ctx, at)
	if err != nil {
		return at, err
	}
	before := max(newest.Version-1, 0)
	if f.version == base.Latest && f.lostTo == base.Latest {
		if err := f.skipRetries(ctx, log, newest, txn.Env); err != nil {
			return at, errors.Join(err, newest.Close())
		}
		if n := len(f.retries); n > 0 {
			f.lostTo = f.retries[n-1] - 1
			before = f.lostTo - 1
		}
	}
	return deltalog.SnapshotOptions{Version: &before}, newest.Close()
}

// transaction returns the transaction that the flags describe, or reads it from the file in --txn.
func (f checkFlags) transaction(ctx context.Context) (*conflict.Transaction, error) {
	if f.txn == "" {
		return f.described()
	}
	in, name, err := base.OpenText(ctx, f.txn)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	data, err := io.ReadAll(in)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	txn, err := txnfile.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return txn, nil
}

// described builds a transaction from flags. It is about to change data, but which data is unknown. So its only action
// is one that every table allows, and that conflicts with nothing. No output contains it.
func (f checkFlags) described() (*conflict.Transaction, error) {
	txn := &conflict.Transaction{
		ReadVersion:    f.readVersion,
		ReadWholeTable: f.wholeTable,
		Actions:        []action.Action{&action.Txn{AppID: "deltaskip check"}},
		CommitInfo:     &action.CommitInfo{},
	}
	txn.CommitInfo.SetBool("isBlindAppend", false)
	txn.CommitInfo.SetInt("timestamp", time.Now().UnixMilli())
	for _, path := range f.readFiles {
		txn.ReadFiles = append(txn.ReadFiles, conflict.ReadFile{Path: path})
	}
	if f.isolation != "" {
		level, err := conflict.ParseLevel(f.isolation)
		if err != nil {
			return nil, base.Usagef("--isolation: %v", err)
		}
		txn.Isolation = &conflict.Isolation{Level: level, Source: "given by --isolation"}
	}
	return txn, nil
}

// events collects the events of a check. They arrive in order, because only one transaction is checked.
type events []conflict.Event

func (e *events) Observe(_ context.Context, event conflict.Event) { *e = append(*e, event) }

// A CheckJSON is the documented JSON output. It omits members that belong to other outcomes.
type CheckJSON struct {
	Outcome string            `json:"outcome"`
	Version *int64            `json:"version,omitempty"`
	Actions []json.RawMessage `json:"actions,omitempty"`
	Files   []vectorFile      `json:"files,omitempty"` // deletion vectors that have to be written before the commit

	Error          string       `json:"error,omitempty"` // name of the exception; for the outcome "error", the message
	ErrorClass     string       `json:"errorClass,omitempty"`
	Reason         string       `json:"reason,omitempty"`
	Winner         *int64       `json:"winner,omitempty"`
	Operation      string       `json:"winnerOperation,omitempty"`
	Engine         string       `json:"winnerEngine,omitempty"`
	TxnID          string       `json:"winnerTxnId,omitempty"`
	IsolationLevel string       `json:"isolationLevel,omitempty"`
	Path           string       `json:"path,omitempty"`
	Marked         bool         `json:"marked,omitempty"` // the winner only gave that file a deletion vector
	Partition      string       `json:"partition,omitempty"`
	Read           *int         `json:"read,omitempty"`
	Predicate      string       `json:"predicate,omitempty"`
	Conjunct       string       `json:"conjunct,omitempty"`
	Ranges         string       `json:"ranges,omitempty"`
	Rows           string       `json:"rows,omitempty"`
	Note           string       `json:"note,omitempty"`
	Metadata       []difference `json:"metadata,omitempty"`
	Message        string       `json:"message,omitempty"`
	Hint           string       `json:"hint,omitempty"`

	Unusable   []unusableReadJSON `json:"unusable,omitempty"`
	Winners    []reachJSON        `json:"winners,omitempty"`
	WhatIf     []verdictJSON      `json:"whatIf,omitempty"`
	Remedies   []remedy.Remedy    `json:"remedies,omitempty"`
	Clustering *clusteringJSON    `json:"clustering,omitempty"` // by the columns that could have separated the files
	Reported   *reportedJSON      `json:"reported,omitempty"`   // with --error
	Events     []any              `json:"events"`
	// AssumedZone is the time zone of local times in predicates, if they depend on it and --zone is not set.
	AssumedZone string `json:"assumedZone,omitempty"`
	// Assumptions say how predicates with several meanings were read.
	Assumptions []string `json:"assumptions,omitempty"`
}

// A vectorFile is a file of deletion vectors that the actions refer to.
type vectorFile struct {
	Path string `json:"path"` // from the table's root
	Data []byte `json:"data"` // in base64
}

type difference struct {
	Field string `json:"field"`
	Was   string `json:"was"`
	Now   string `json:"now"`
}

func newCheckJSON(r conflict.Result, err error, seen events) CheckJSON {
	out := CheckJSON{Events: seen.json()}
	switch {
	case err != nil || r.Outcome == conflict.Undetermined:
		out.Outcome = "error"
		out.Error = fmt.Sprint(err)
	case r.Outcome == conflict.Clear:
		out.Outcome = "commit"
		out.Version = &r.Version
		for _, f := range r.Files {
			out.Files = append(out.Files, vectorFile{f.Path, f.Data})
		}
		for _, a := range r.Actions {
			out.Actions = append(out.Actions, action.Append(nil, a))
		}
	default:
		c := r.Conflict
		out.Outcome = "conflict"
		out.Error = c.Kind.Exception()
		out.ErrorClass = c.ErrorClass()
		out.Reason = string(c.Reason)
		out.Winner = &c.Winner.Version
		out.Operation = c.Winner.Operation
		out.Engine = c.Winner.Engine
		out.TxnID = c.Winner.TxnID
		out.IsolationLevel = c.Isolation.Level.String()
		out.Path = c.Path
		out.Marked = c.Marked
		out.Partition = c.Partition
		out.Predicate = c.Predicate
		out.Conjunct = c.Conjunct
		out.Ranges = c.Ranges
		out.Rows, out.Note = c.Rows, c.Note
		if c.Read >= 0 && c.Predicate != "" {
			out.Read = &c.Read
		}
		for _, d := range c.Metadata {
			out.Metadata = append(out.Metadata, difference{d.Field, d.Was, d.Now})
		}
		out.Message, out.Hint = c.Error(), c.Hint()
	}
	return out
}

// json returns the events that the answer lists: fallbacks, and conflicts that skipping removed.
func (e events) json() []any {
	list := []any{}
	for _, event := range e {
		switch event := event.(type) {
		case conflict.Fallback:
			list = append(list, map[string]any{
				"event": "fallback", "winner": event.Winner, "class": event.Class, "message": event.Message,
			})
		case conflict.NoConflict:
			list = append(list, map[string]any{"event": "noConflict", "winner": event.Winner,
				"filesConsidered": event.FilesConsidered,
				"filesSkipped":    event.FilesSkipped, "tier": event.Tier.String()})
		}
	}
	return list
}
