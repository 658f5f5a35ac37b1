package diagnose

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/exception"
	"github.com/deltaskip/deltaskip/internal/app/history"
	"github.com/deltaskip/deltaskip/internal/app/remedy"
	"github.com/deltaskip/deltaskip/internal/commit/reach"
	"github.com/deltaskip/deltaskip/predicate"
)

// A checking is the check of one transaction, and the facts that explain its result.
type checking struct {
	table string
	log   *deltalog.Log
	txn   *conflict.Transaction
	// selecting are predicates that selected files at the version that was read. These files count as read.
	selecting []*predicate.Predicate
	filter    predicate.Expr     // as in [remedy.Job]
	snapshot  *deltalog.Snapshot // the version that the transaction read; nil if there was no table
	last      int64
	options   conflict.Options
	assumed   string // the session's time zone, if a read depends on it and --zone is not set
	steps     *base.Steps

	loss      *loss    // what the error message of the job says; nil without one
	overruled bool     // the answer is the conflict of that message, which the check didn't find
	recorded  bool     // the transaction is one of a program, which hints of the library help
	writers   []string // engines of the commits since the start, as they name themselves

	seen events // of the check
	// facts describe the files of the winners. They are nil if reading them failed; the result is valid without them.
	facts      *conflict.Explanation
	whatIf     []whatIf
	cures      []remedy.Remedy
	clustering *clusteringJSON // of the columns that could have separated the files; nil if that is not the problem
}

// A whatIf is the answer to the same transaction in another mode or at another level.
type whatIf struct {
	question history.Question
	verdict  history.Verdict
}

// check checks the transaction.
func (c *checking) check(ctx context.Context) (*conflict.Checker, conflict.Result, error) {
	if c.snapshot != nil {
		if err := c.lookBack(ctx); err != nil {
			return nil, conflict.Result{}, err
		}
	}
	checker, err := conflict.NewChecker(c.log, c.options)
	if err != nil {
		return nil, conflict.Result{}, err
	}
	result, err := checker.Check(ctx, c.txn, c.last)
	return checker, result, err
}

// run checks the transaction and gathers what explains the answer.
func (c *checking) run(ctx context.Context) (result conflict.Result, err error) {
	if c.loss == nil || c.snapshot != nil { // otherwise the job was creating the table, and had read nothing
		c.options.Observer = conflict.Observers(&c.seen, c.steps)
		var checker *conflict.Checker
		if checker, result, err = c.check(ctx); err != nil {
			return result, err
		}
		if c.facts, err = checker.Explain(ctx, c.txn, c.last); err != nil {
			c.facts = nil
		}
	}
	if c.loss != nil {
		if result, err = c.reconcile(ctx, result); err != nil {
			return conflict.Result{}, err
		}
	}
	if c.facts != nil && len(c.facts.Winners) > 0 && c.facts.Isolation.Level != conflict.SnapshotIsolation &&
		!c.overruled {
		c.ask(ctx)
	}
	c.clustering = c.measure(ctx, result.Conflict)
	if !c.recorded {
		c.cures = c.remedies(ctx, result.Conflict)
	}
	return result, ctx.Err()
}

// lookBack completes the transaction by what the commits since its start show: the files that it read and others
// removed, and the isolation level of Databricks.
func (c *checking) lookBack(ctx context.Context) error {
	since, err := commitsSince(ctx, c.log, c.snapshot.Version, c.last, c.steps)
	if err != nil {
		return err
	}
	c.steps.Begin("commits checked", int64(len(since.infos)))
	for _, info := range since.infos {
		c.writers = append(c.writers, info.EngineInfo())
	}
	if c.txn.Isolation == nil {
		level := history.IsolationOf(c.txn.Metadata, append([]*action.CommitInfo{c.snapshot.Info}, since.infos...)...)
		if empty := c.txn.Actions != nil && len(c.txn.Actions) == 0; empty && c.options.Mode == conflict.Off {
			level = level.For(nil, c.txn.CommitInfo.Operation()) // Delta's answer for a commit without actions
		}
		c.txn.Isolation = &level
	}
	s, err := selectRemoved(ctx, since.removed, c.snapshot, c.selecting,
		colstats.Options{Zone: c.options.PartitionZone})
	if c.txn.ReadFiles == nil && len(c.selecting) > 0 {
		c.txn.ReadFiles = []conflict.ReadFile{} // no longer unknown
	}
	c.txn.ReadFiles = append(c.txn.ReadFiles, s.files...)
	return err
}

// ask checks the transaction again in modes off and stats, and in its own mode, at both isolation levels.
func (c *checking) ask(ctx context.Context) {
	asked := history.Question{Mode: c.options.Mode, Level: c.facts.Isolation.Level}
	questions := slices.Clone(history.Questions[:])
	if !slices.ContainsFunc(questions, func(q history.Question) bool { return q.Mode == asked.Mode }) {
		questions = append(questions, history.Question{
			Mode: asked.Mode, Level: conflict.Serializable + conflict.WriteSerializable - asked.Level,
		})
	}
	for _, q := range questions {
		if q == asked {
			continue
		}
		o, txn := c.options, *c.txn
		o.Mode, o.Observer = q.Mode, nil
		txn.Isolation = &conflict.Isolation{Level: q.Level, Source: "what if"}
		checker, err := conflict.NewChecker(c.log, o)
		if err != nil {
			continue // that mode does not support the options
		}
		result, err := checker.Check(ctx, &txn, c.last)
		c.whatIf = append(c.whatIf, whatIf{
			q, history.Verdict{Outcome: result.Outcome, Conflict: result.Conflict, Err: err},
		})
	}
}

// judgements returns the results of the checks against single winners.
func (e events) judgements() (list []conflict.Judged) {
	for _, event := range e {
		if j, ok := event.(conflict.Judged); ok {
			list = append(list, j)
		}
	}
	return list
}

// judged returns the result of the check against one winner, if the check got that far.
func (e events) judged(version int64) (conflict.Judged, bool) {
	for _, event := range e {
		if j, ok := event.(conflict.Judged); ok && j.Winner.Version == version {
			return j, true
		}
	}
	return conflict.Judged{}, false
}

// print says the answer first, then what to do, and what would have changed the answer. With verbose, the facts behind
// it follow: the reads, and the files of each winner.
func (c *checking) print(
	w *bufio.Writer, r conflict.Result, verbose bool, coloured func(*bufio.Writer, text.Color, func()),
) {
	if r.Outcome == conflict.Clear {
		coloured(w, text.FgGreen, func() { w.WriteString("No conflict") })
		fmt.Fprintf(w, ": the transaction can commit as version %d.\n", r.Version)
		if c.loss != nil {
			base.Wrap(w, 0, 0, c.loss.whyClear(c.options.Mode))
		}
		if !verbose && c.facts != nil {
			c.printTotal(w)
		}
	} else {
		coloured(w, text.FgRed, func() {
			answer := fmt.Sprintf("Conflict with version %d: %s",
				r.Conflict.Winner.Version, r.Conflict.Kind.Exception())
			if verbose {
				answer += fmt.Sprintf(" [%s], SQLSTATE %s", r.Conflict.ErrorClass(), conflict.SQLState)
			}
			base.Wrap(w, 0, 2, answer)
		})
		if c.statisticsClear() {
			coloured(w, text.FgGreen, func() { w.WriteString("Statistics prove that there is no conflict") })
			fmt.Fprintln(w, ": Delta's check compares only partition values.")
			fmt.Fprintln(w, "  A writer that commits with deltaskip would succeed (--mode stats).")
		}
		found := *r.Conflict
		if c.loss != nil && c.loss.unknownReads {
			found.Predicate = "" // the job's own is unknown
		}
		faults := c.predicateFaults(&found)
		printConflict(w, &found, verbose, c.cures == nil && len(faults) == 0)
		for _, fault := range faults {
			fact(w, "cause", fault)
		}
		if len(faults) > 0 {
			fact(w, "what to do", "Correct the predicate, and check again. As it is, it excludes no file.")
		}
		if c.clustering != nil && (verbose || c.options.Mode != conflict.Off) {
			for i, column := range c.clustering.Columns {
				fact(w, []string{"clustering", ""}[min(i, 1)], column.advice(c.clustering.Files))
			}
		}
		if c.cures != nil {
			printRemedies(w, r.Conflict.Kind, c.cures)
		}
	}
	if c.loss != nil {
		c.loss.print(w)
	}
	c.printWhatIf(w, r, verbose)
	if !verbose {
		if n := len(c.seen.judgements()); n > 0 {
			base.Wrap(w, 0, 0, fmt.Sprintf("Add --verbose to see what was read, and the files of %s.",
				base.Count(n, "commit")))
		}
		return
	}
	fmt.Fprintln(w)
	c.printTransaction(w)
	if c.facts == nil {
		return
	}
	for _, r := range c.facts.Winners {
		c.printWinner(w, r)
	}
	if len(c.facts.Winners) == 0 {
		fmt.Fprintln(w, "No commits since then.")
	}
	c.printTotal(w)
}

// statisticsClear reports whether the check was Delta's, and mode stats finds no conflict at the same level.
func (c *checking) statisticsClear() bool {
	return c.options.Mode == conflict.Off && slices.ContainsFunc(c.whatIf, func(other whatIf) bool {
		withStatistics := history.Question{Mode: conflict.Stats, Level: c.facts.Isolation.Level}
		return other.question == withStatistics && other.verdict.Outcome == conflict.Clear
	})
}

// printWhatIf prints the answers in other modes and at other levels: all of them, or those that differ.
func (c *checking) printWhatIf(w *bufio.Writer, r conflict.Result, all bool) {
	printed := false
	line := func(text string) {
		if !printed {
			fmt.Fprintln(w, "What if:")
			printed = true
		}
		base.Wrap(w, 2, 2, text)
	}
	for _, other := range c.whatIf {
		sameLevel := c.facts != nil && other.question.Level == c.facts.Isolation.Level
		// Only Databricks lets people choose the level.
		if all || other.verdict.Outcome != r.Outcome &&
			(sameLevel || slices.Contains(c.engines(), exception.Databricks)) {
			line(fmt.Sprintf("mode %s, %s: %s", other.question.Mode, other.question.Level, inWords(other.verdict)))
		}
	}
	// Mode exact alone never clears a file that was read, and that the winner has marked.
	isAdded := r.Conflict != nil && r.Conflict.Kind == conflict.ConcurrentAppend && !r.Conflict.Marked
	if n := c.reached(); isAdded && n > 0 &&
		(c.options.Mode == conflict.Stats || all && c.options.Mode == conflict.Off) {
		line(fmt.Sprintf(
			"mode exact: not tried; it would read the rows of %s. That helps where ranges don't, as with UUIDs or "+
				"e-mail addresses", base.Count(n, "file")))
	}
}

func (c *checking) printTransaction(w *bufio.Writer) {
	what := "A transaction"
	if c.txn.CommitInfo != nil && c.txn.CommitInfo.Operation() != "" {
		what = c.txn.CommitInfo.Operation()
	}
	found := fmt.Sprintf("read version %d of %s", c.txn.ReadVersion, c.table)
	if c.txn.ReadVersion < 0 {
		found = fmt.Sprintf("found no table in %s", c.table)
	}
	base.Wrap(w, 0, 2, fmt.Sprintf("%s that %s, checked in mode %s", what, found, c.options.Mode))
	if c.facts != nil {
		base.Wrap(w, 2, 2, fmt.Sprintf("isolation level %s", c.facts.Isolation))
	}
	for i, read := range c.txn.Reads {
		base.Wrap(w, 2, 4, fmt.Sprintf("read %d: %s", i, read))
		if c.facts == nil {
			continue
		}
		for _, u := range c.facts.Unusable {
			if u.Read == i {
				base.Wrap(w, 4, 2, fmt.Sprintf("not usable: %s: %s", u.Conjunct, u.Reason))
			}
		}
	}
	if c.txn.ReadWholeTable {
		fmt.Fprintln(w, "  read the whole table")
	}
	if n := len(c.txn.ReadFiles); n > 0 {
		fmt.Fprintf(w, "  read %s\n", base.Count(n, "file"))
	}
}

// maxShown is how many files of a winner the text names.
const maxShown = 3

func (c *checking) printWinner(w *bufio.Writer, r reach.Winner) {
	commit := c.facts.Commits[r.Version]
	blind := ""
	if commit.BlindAppend {
		blind = ", a blind append"
	}
	base.Wrap(w, 0, 2, fmt.Sprintf("%s%s", commit, blind))
	if r.Rearranged {
		base.Wrap(w, 2, 2, "only rearranged rows: all files that it adds or removes have dataChange=false")
	}
	if r.Marked > 0 {
		base.Wrap(w, 2, 2, fmt.Sprintf("deleted rows of %s by deletion vectors; the log has each such file as removed "+
			"and added again", base.Count(r.Marked, "file")))
	}
	if r.Err == nil {
		c.printAdded(w, r)
		if r.Removes > 0 {
			base.Wrap(w, 2, 2, removed(r, c.txn))
		}
		for _, f := range r.Shared[:min(len(r.Shared), maxShown)] {
			base.Wrap(w, 4, 2, c.shared(f))
		}
	}
	verdict := "not checked: an earlier commit already conflicts"
	if j, ok := c.seen.judged(r.Version); ok {
		verdict = judgement(j)
	}
	base.Wrap(w, 2, 2, verdict)
}

func (c *checking) printAdded(w *bufio.Writer, r reach.Winner) {
	switch {
	case r.Adds == 0:
		fmt.Fprintln(w, "  added no files")
		return
	case r.Exempt != "":
		base.Wrap(w, 2, 2, fmt.Sprintf("added %s, which can't conflict: %s", base.Count(r.Adds, "file"), r.Exempt))
		return
	}
	base.Wrap(w, 2, 2,
		fmt.Sprintf("added %s: skipped %d by partition, %d by statistics; %d of %s of version %d may contain rows "+
			"that you read (%d of %d going by partition alone)",
			base.Count(r.Adds, "file"), r.SkippedByPartition, r.SkippedByStats, r.Reached(), base.Count(r.Adds, "file"),
			r.Version, int64(r.Adds)-r.SkippedByPartition, r.Adds))
	if r.Failure != nil {
		base.Wrap(w, 2, 2, fmt.Sprintf("data skipping failed, so only partition values are compared: %v", r.Failure))
	}
	for i, f := range r.Files {
		if i == maxShown {
			break
		}
		base.Wrap(w, 4, 2, reached(f))
	}
	if n := r.Reached() - maxShown; n > 0 {
		fmt.Fprintf(w, "    and %d more\n", n)
	}
}

// reached explains why a file may contain rows that the transaction read.
func reached(f reach.File) string {
	var b strings.Builder
	b.WriteString(f.Path)
	if f.Partition != "" {
		b.WriteString(" in partition " + f.Partition)
	}
	if f.Ranges != "" {
		b.WriteString(" has " + f.Ranges)
	}
	fmt.Fprintf(&b, ": %s", f.Reason)
	if f.Predicate != "" {
		fmt.Fprintf(&b, ", read %d (%s)", f.Read, f.Predicate)
	}
	if f.Conjunct != "" && f.Conjunct != f.Predicate {
		fmt.Fprintf(&b, ": %s excludes nothing", f.Conjunct)
	}
	return b.String()
}

// removed describes which of the winner's removed files this transaction also read or removes.
func removed(r reach.Winner, txn *conflict.Transaction) string {
	s := fmt.Sprintf("removed %s", base.Count(r.Removes, "file"))
	switch {
	case txn.ReadWholeTable:
		return s + ", and this transaction read the whole table"
	case r.RemovedRead == 0 && r.RemovedTwice == 0:
		return s + ", none that this transaction read or removes"
	}
	if n := len(txn.ReadFiles); n > 0 {
		s += fmt.Sprintf(", %d of the %d that this transaction read", r.RemovedRead, n)
	}
	if r.RemovedTwice > 0 {
		s += fmt.Sprintf(", %d that it also removes", r.RemovedTwice)
	}
	if rest := removes(txn) - r.RemovedTwice; r.RemovedTwice > 0 && rest > 0 && !changesData(txn) {
		s += fmt.Sprintf(": with CommitOptions.PartialCompaction, it could still commit the other %d", rest)
	}
	return s
}

// shared describes what both sides did to a file, and what prevents a merge, if anything.
func (c *checking) shared(f reach.SharedFile) string {
	if f.Yours == 0 && f.Theirs == 0 && f.Obstacle != nil {
		return fmt.Sprintf("both changed %s: %v", f.Path, f.Obstacle)
	}
	s := fmt.Sprintf("both deleted rows of %s by deletion vectors, you %s and the winner %d: ",
		f.Path, base.Count(f.Yours, "row"), f.Theirs)
	switch {
	case f.Common.Count > 0:
		return s + "both deleted " + f.Common.String()
	case f.Obstacle != nil:
		return s + fmt.Sprintf("no row in common, but %v", f.Obstacle)
	case c.options.RowLevel:
		return s + "no row in common"
	}
	return s + "no row in common. --row-level merges them, unless you read a row that the winner deleted"
}

func removes(txn *conflict.Transaction) (n int64) {
	for _, a := range txn.Actions {
		if _, ok := a.(*action.Remove); ok {
			n++
		}
	}
	return n
}

// changesData reports whether some file action does more than rearrange rows.
func changesData(txn *conflict.Transaction) bool {
	return slices.ContainsFunc(txn.Actions, func(a action.Action) bool {
		switch a := a.(type) {
		case *action.Add:
			return a.DataChange
		case *action.Remove:
			return a.DataChange
		}
		return false
	})
}

// reached returns the number of added files, over all winners, that may contain rows that the transaction read.
func (c *checking) reached() (n int64) {
	if c.facts != nil {
		for _, r := range c.facts.Winners {
			n += r.Reached()
		}
	}
	return n
}

// printTotal prints totals if there are several winners.
func (c *checking) printTotal(w *bufio.Writer) {
	if len(c.facts.Winners) < 2 {
		return
	}
	var files, partitions int64
	for _, r := range c.facts.Winners {
		if r.Err == nil && r.Exempt == "" {
			files += int64(r.Adds)
			partitions += int64(r.Adds) - r.SkippedByPartition
		}
	}
	base.Wrap(w, 0, 2,
		fmt.Sprintf("All winners: of %s that can conflict, %d may contain rows that you read (%d going by "+
			"partition alone)", base.Count(files, "added file"), c.reached(), partitions))
}

// inWords describes a verdict in one line.
func inWords(v history.Verdict) string {
	switch {
	case v.Conflict != nil:
		return fmt.Sprintf("conflict with version %d: %s, %s",
			v.Conflict.Winner.Version, v.Conflict.Kind.Exception(), v.Conflict.Reason)
	case v.Outcome == conflict.Clear:
		return "no conflict"
	}
	return fmt.Sprintf("undetermined: %v", v.Err)
}

// judgement describes the result of the check against one winner.
func judgement(e conflict.Judged) string {
	var c *conflict.Conflict
	switch {
	case errors.As(e.Err, &c):
		return fmt.Sprintf("conflict: %s, %s", c.Kind.Exception(), c.Reason)
	case e.Err != nil:
		return e.Err.Error()
	}
	if e.Settled > 0 {
		return fmt.Sprintf("no conflict: %s compatible with yours, going by the rows in the files",
			base.Count(e.Settled, "of its file actions is", "of its file actions are"))
	}
	if n := e.Counts.FilesRead; n > 0 {
		return fmt.Sprintf("no conflict: read %s of %s; %s no row that you read", base.Count(e.Counts.RowsRead, "row"),
			base.Count(n, "file"),
			base.Count(e.Counts.SkippedByRows, "file contains", "files contain"))
	}
	return "no conflict"
}

// fact writes one labelled line about a conflict, unless the value is empty.
func fact(w *bufio.Writer, name, value string) {
	if value != "" {
		base.Wrap(w, 2, 11, fmt.Sprintf("%-10s %s", name, value))
	}
}

// printConflict describes the conflict, one fact per line. With hint, it says what to do.
func printConflict(w *bufio.Writer, c *conflict.Conflict, verbose, hint bool) {
	fact := func(name, value string) { fact(w, name, value) }
	fact("what", c.What())
	if verbose {
		fact("file", c.Path)
		fact("partition", c.Partition)
		fact("range", c.Ranges)
		fact("rows", c.Rows)
	}
	fact("note", c.Note)
	if verbose && c.Predicate != "" {
		fact(fmt.Sprintf("read %d", c.Read), c.Predicate)
		fact("conjunct", c.Conjunct)
	}
	fact("winner", c.Winner.String())
	fact("isolation", c.Isolation.String())
	fact("reason", string(c.Reason))
	if hint {
		fact("what to do", c.Hint())
	}
}

// unusableReadJSON and reachJSON are the documented form of the facts.
type unusableReadJSON struct {
	Read     int    `json:"read"`
	Conjunct string `json:"conjunct"`
	Reason   string `json:"reason"`
}

type reachJSON struct {
	commitJSON
	Adds         int               `json:"adds"`
	Removes      int               `json:"removes"`
	Marked       int               `json:"marked,omitempty"` // files among both that only got a deletion vector
	Rearranged   bool              `json:"rearranged,omitempty"`
	Exempt       string            `json:"exempt,omitempty"` // why the added files don't count
	Skipped      skippedJSON       `json:"skipped"`
	Reached      int64             `json:"reached"` // added files that could hold a row that was read
	Files        []reachedFileJSON `json:"files,omitempty"`
	RemovedRead  int64             `json:"removedRead"`
	RemovedTwice int64             `json:"removedTwice"`
	Shared       []sharedFileJSON  `json:"shared,omitempty"`   // files that both sides changed
	Fallback     string            `json:"fallback,omitempty"` // why statistics were not used
	Error        string            `json:"error,omitempty"`    // why its files were not read
}

type sharedFileJSON struct {
	Path     string  `json:"path"`
	Yours    int64   `json:"yours"`              // rows that the transaction marked by a deletion vector
	Theirs   int64   `json:"theirs"`             // rows that the winner marked
	Common   int64   `json:"common"`             // rows that both marked
	Rows     []int64 `json:"rows,omitempty"`     // the first of those
	Obstacle string  `json:"obstacle,omitempty"` // why the marks cannot be merged
}

type reachedFileJSON struct {
	Path      string `json:"path"`
	Partition string `json:"partition,omitempty"`
	Read      int    `json:"read"` // -1: the reads of the transaction are unknown
	Predicate string `json:"predicate,omitempty"`
	Reason    string `json:"reason"`
	Conjunct  string `json:"conjunct,omitempty"`
	Ranges    string `json:"ranges,omitempty"`
}

// explain adds the facts to an answer.
func (out *CheckJSON) explain(c *checking) {
	for _, other := range c.whatIf {
		out.WhatIf = append(out.WhatIf, newVerdictJSON(other.question, other.verdict))
	}
	out.Clustering, out.Remedies = c.clustering, c.cures
	if c.facts == nil {
		return
	}
	out.IsolationLevel = c.facts.Isolation.Level.String()
	for _, u := range c.facts.Unusable {
		out.Unusable = append(out.Unusable, unusableReadJSON(u))
	}
	for _, r := range c.facts.Winners {
		out.Winners = append(out.Winners, newReachJSON(c.facts.Commits[r.Version], r))
	}
}

func newReachJSON(commit conflict.WinnerInfo, r reach.Winner) reachJSON {
	out := reachJSON{
		commitJSON: newCommitJSON(commit), Adds: r.Adds, Removes: r.Removes, Rearranged: r.Rearranged,
		Marked: r.Marked, Exempt: r.Exempt,
		Skipped: skippedJSON{r.SkippedByPartition, r.SkippedByStats}, Reached: r.Reached(), RemovedRead: r.RemovedRead,
		RemovedTwice: r.RemovedTwice,
	}
	for _, f := range r.Files {
		out.Files = append(out.Files, reachedFileJSON{
			f.Path, f.Partition, f.Read, f.Predicate, f.Reason, f.Conjunct, f.Ranges,
		})
	}
	for _, f := range r.Shared {
		s := sharedFileJSON{Path: f.Path, Yours: f.Yours, Theirs: f.Theirs, Common: f.Common.Count, Rows: f.Common.Rows}
		if f.Obstacle != nil {
			s.Obstacle = f.Obstacle.Error()
		}
		out.Shared = append(out.Shared, s)
	}
	if r.Failure != nil {
		out.Fallback = r.Failure.Error()
	}
	if r.Err != nil {
		out.Error = r.Err.Error()
	}
	return out
}
