package diagnose

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	pretty "github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/history"
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
)

// historyFlags are the flags of deltaskip history.
type historyFlags struct {
	from, to int64
	txnID    string
	tables   string
	draw     drawFlags
}

func (a *app) historyCommand() *cobra.Command {
	var f historyFlags
	cmd := &cobra.Command{
		Use:   "history {TABLE … | DIR … | --tables FILE}",
		Short: "Show which commits raced, and which conflicts were avoidable",
		Long: `history finds commits that raced: other writers committed between the version that such a commit
read and its own version. history checks these commits again: in mode off (partition values, as
Delta does) and in mode stats (column statistics as well), under Serializable and under
WriteSerializable.

What a commit read is an estimate. It comes from the operation and predicate in commitInfo, which
engines write for people. The results are therefore estimates, too. If commitInfo doesn't show
what a commit read, the result is ? if the commit would conflict after reading the whole table.

For several tables, or for a directory of tables, history shows one line per table, the table
with the most avoidable conflicts first.

The log only contains commits that succeeded. Aborted transactions leave no trace in it. So history
shows contention and what-if results, not which jobs were aborted.

If a commit failed, but its rows may be in the table, look for its transaction with --txn-id.
history then searches all commits that are still in the log. There are three answers:

  committed as version N  exit code 0. Don't write the rows again.
  not in versions A to B  exit code 0. Not committed so far, but the write may be in progress.
  unknown                 exit code 1. Older versions are gone from the log, and the transaction
                          may be in one of them. Look for its rows in the table.

The id may also be that of a member of a shared version. history lists such versions, too.

In the JSON output, version is N or null, and gone lists the versions that can't be searched.`,
		Example: `  deltaskip history ./events
  deltaskip history ./warehouse
  deltaskip history ./events --from 1200 --to 1300 --format json
  deltaskip history ./events --html history.html --svg history.svg
  deltaskip history ./events --txn-id 9f2c1b1e-5d0c-4a52-9c59-2f5e8f6f2a11`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && f.tables == "" {
				return base.Usagef(
					"give at least one TABLE, the directory that contains _delta_log, or a directory with tables")
			}
			tables, err := findTables(cmd.Context(), args, f.tables)
			if err != nil {
				return err
			}
			switch {
			case len(tables) == 0:
				return base.Usagef("--tables %s names no tables: give one on each line", f.tables)
			case len(tables) > 1 && (f.txnID != "" || f.draw.asked()):
				return base.Usagef("--txn-id, --html and --svg are about one table, not %d", len(tables))
			case f.from < 0 || f.to < base.Latest:
				return base.Usagef("--from %d --to %d: versions begin at 0", f.from, f.to)
			case f.to != base.Latest && f.to < f.from:
				return base.Usagef("--to %d is before --from %d", f.to, f.from)
			case f.draw.asked() && f.txnID != "":
				return base.Usagef("--html and --svg draw the whole history: leave out --txn-id")
			case f.txnID == "" && cmd.Flags().Changed("txn-id"):
				return base.Usagef("--txn-id is empty: give the id of the transaction")
			}
			if len(tables) > 1 {
				return a.manyHistories(cmd.Context(), tables, f)
			}
			return a.history(cmd.Context(), tables[0], f)
		},
	}
	flags := cmd.Flags()
	flags.Int64Var(&f.from, "from", 0, "first `VERSION` to include; by default, the oldest in the log")
	flags.Int64Var(&f.to, "to", base.Latest, "last `VERSION` to include; by default, the latest")
	base.Newest(flags, "to")
	flags.StringVar(&f.tables, "tables", "", "read the tables from `FILE`, one on each line; - is standard input")
	f.draw.addTo(flags, "a timeline of the commits and their conflicts")
	flags.StringVar(&f.txnID, "txn-id", "",
		"look for the transaction with this `ID` (commitInfo.txnId), or with its first 8 digits, which Spark prints")
	return cmd
}

func (a *app) manyHistories(ctx context.Context, tables []string, f historyFlags) error {
	zone, err := a.Location()
	if err != nil {
		return err
	}
	o := history.Options{From: f.from, Zone: a.Writers(zone)}
	if f.to != base.Latest {
		o.To = &f.to
	}
	return a.histories(ctx, tables, o)
}

func (a *app) history(ctx context.Context, dir string, f historyFlags) error {
	zone, err := a.Location()
	if err != nil {
		return err
	}
	store, log, err := a.OpenLog(ctx, dir)
	if err != nil {
		return err
	}
	defer store.Close()
	steps := &base.Steps{App: a.App}
	defer steps.End()
	o := history.Options{Table: dir, From: f.from, Zone: a.Writers(zone), Step: steps.Named, Progress: steps.One}
	if f.to != base.Latest {
		o.To = &f.to
	}
	if f.txnID != "" {
		steps.Begin("commits read", -1)
		found, err := history.Find(ctx, log, f.txnID, o)
		steps.End()
		if err != nil {
			return fmt.Errorf("%s: %w", dir, err)
		}
		return a.printFound(dir, f.txnID, found, f)
	}
	report, err := history.Replay(ctx, log, o)
	steps.End()
	if err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	if f.draw.asked() {
		if err := chartHistory(ctx, f.draw, dir, report); err != nil {
			return err
		}
	}
	if a.WantsJSON() {
		return base.PrintJSON(a.Stdout, newHistoryJSON(report))
	}
	return base.Buffered(a.Stdout, func(w *bufio.Writer) error { printHistory(w, dir, report); return nil })
}

// foundJSON is the documented form of the answer to --txn-id.
type foundJSON struct {
	TxnID   string      `json:"txnId"`
	Version *int64      `json:"version"` // null: in none of the versions that were searched
	From    int64       `json:"from"`
	To      int64       `json:"to"`
	Commit  *commitJSON `json:"commit,omitempty"`
	Gone    []rangeJSON `json:"gone,omitempty"`         // versions no longer in the log, if it may be one of them
	Unnamed int         `json:"withoutTxnId,omitempty"` // commits that have no id, if it may be one of them
}

type rangeJSON struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// printFound prints where a transaction is. An unknown outcome is an error, so that scripts don't mistake it for "not
// committed".
func (a *app) printFound(dir, txnID string, found *history.Found, f historyFlags) error {
	unknown := found.Commit == nil && len(found.Gone()) > 0
	if a.WantsJSON() {
		out := foundJSON{TxnID: txnID, From: found.From, To: found.To}
		if found.Commit != nil {
			c := newCommitJSON(*found.Commit)
			out.Version, out.Commit = &c.Version, &c
		} else if !unknown {
			out.Unnamed = found.Unnamed
		}
		if unknown {
			for _, r := range found.Gone() {
				out.Gone = append(out.Gone, rangeJSON{r.First, r.Last})
			}
		}
		if err := base.PrintJSON(a.Stdout, out); err != nil {
			return err
		}
	}
	switch {
	case unknown:
		return errors.New(unknownOutcome(dir, txnID, found))
	case a.WantsJSON():
		return nil
	}
	return base.Buffered(a.Stdout, func(w *bufio.Writer) error {
		if found.Commit != nil {
			base.Wrap(w, 0, 0,
				fmt.Sprintf("Transaction %s is committed: %s. Its rows have been in the table since version %d: "+
					"don't write them again.",
					txnID, found.Commit, found.Commit.Version))
			return nil
		}
		searched := "which are all versions of the table"
		if f.from > 0 || f.to != base.Latest {
			searched = "and no others were searched (--from, --to)"
		}
		base.Wrap(w, 0, 0, fmt.Sprintf("Transaction %s is not in versions %d to %d, %s.",
			txnID, found.From, found.To, searched))
		base.Wrap(w, 0, 0,
			"If the writer got no response to its commit, the commit may still be in progress. Search again "+
				"before you write the rows again or delete the files.")
		if found.Unnamed > 0 {
			base.Wrap(w, 0, 0,
				fmt.Sprintf(
					"%s no transaction id. If your writer doesn't log ids, look for the rows in the table instead.",
					base.Count(found.Unnamed, "of these commits has", "of these commits have")))
		}
		return nil
	})
}

// unknownOutcome explains why it is unknown whether a transaction is committed.
func unknownOutcome(dir, txnID string, found *history.Found) string {
	var gone []string
	for _, r := range found.Gone() {
		gone = append(gone, r.String())
	}
	searched := "no commits are left to search"
	if found.From <= found.To {
		searched = fmt.Sprintf("it is in none of the remaining commits of versions %d to %d", found.From, found.To)
	}
	return fmt.Sprintf(
		"%s: unknown whether transaction %s is committed: %s, and it may be in one that is gone from the log "+
			"(versions %s). "+
			"Look for its rows in the table before you write them again", dir, txnID, searched,
		strings.Join(gone, ", "))
}

const historyNote = "The log only contains commits that succeeded. Aborted transactions leave no trace in it, so " +
	"this report shows " +
	"contention and what-if results, not which jobs were aborted. " + estimateNote

const estimateNote = "What a commit read is an estimate: it comes from commitInfo, which engines write for people."

// commitJSON, verdictJSON, raceJSON, groupJSON and historyJSON are the documented form of the answer.
type commitJSON struct {
	Version     int64     `json:"version"`
	Operation   string    `json:"operation,omitempty"`
	Engine      string    `json:"engine,omitempty"`
	ReadVersion *int64    `json:"readVersion,omitempty"`
	TxnID       string    `json:"txnId,omitempty"`
	Timestamp   time.Time `json:"timestamp"`
}

func newCommitJSON(i conflict.WinnerInfo) commitJSON {
	return commitJSON{i.Version, i.Operation, i.Engine, i.ReadVersion, i.TxnID, i.Timestamp.UTC()}
}

type verdictJSON struct {
	Mode      string `json:"mode"`
	Isolation string `json:"isolationLevel"`
	Outcome   string `json:"outcome"` // commit, conflict, or unknown
	Error     string `json:"error,omitempty"`
	Reason    string `json:"reason,omitempty"`
	Winner    *int64 `json:"winner,omitempty"`
	Path      string `json:"path,omitempty"`
	Message   string `json:"message,omitempty"`
}

type raceJSON struct {
	commitJSON
	Winners   int64         `json:"winners"`
	Isolation string        `json:"tableIsolationLevel,omitempty"`
	ReadsFrom string        `json:"readsFrom"`
	Predicate string        `json:"predicate,omitempty"`
	Estimate  bool          `json:"estimate,omitempty"` // the reads, and so the verdicts, are estimated from commitInfo
	Note      string        `json:"note,omitempty"`
	Verdicts  []verdictJSON `json:"verdicts"`
}

type groupJSON struct {
	Operation   string `json:"operation"`
	Engine      string `json:"engine"`
	Commits     int    `json:"commits"`
	Races       int    `json:"races"`
	Conflicting int    `json:"conflicting"` // in mode off at the table's level
	Avoidable   int    `json:"avoidable"`   // of these, in mode stats
}

type HistoryJSON struct {
	From      int64        `json:"from"`
	To        int64        `json:"to"`
	Commits   int          `json:"commits"`
	Untold    int          `json:"withoutReadVersion"`
	Isolation string       `json:"isolationLevel"` // that the table asks for at version to
	Races     []raceJSON   `json:"races"`
	Groups    []groupJSON  `json:"groups"`
	Shared    []sharedJSON `json:"sharedVersions,omitempty"`
	Note      string       `json:"note"`
}

type sharedJSON struct {
	Version int64    `json:"version"`
	Members []string `json:"members"`
	*offerfile.Record
}

func newHistoryJSON(r *history.Report) HistoryJSON {
	out := HistoryJSON{
		From: r.From, To: r.To, Commits: r.Commits(), Untold: r.Untold, Isolation: r.Isolation.Level.String(),
		Races: []raceJSON{}, Groups: []groupJSON{}, Note: historyNote,
	}
	for _, race := range r.Races {
		j := raceJSON{
			commitJSON: newCommitJSON(race.Commit), Winners: race.Winners(),
			ReadsFrom: race.Reads.Source.String(), Predicate: race.Reads.Predicate, Estimate: race.Reads.Estimate,
			Note: race.Reads.Note,
		}
		if race.Isolation.Source != "" {
			j.Isolation = race.Isolation.Level.String()
		}
		for i, q := range history.Questions {
			j.Verdicts = append(j.Verdicts, newVerdictJSON(q, race.Verdicts[i]))
		}
		out.Races = append(out.Races, j)
	}
	for _, s := range r.Shared {
		out.Shared = append(out.Shared, sharedJSON{s.Version, append([]string{}, s.TxnIDs...), s.Offers})
	}
	for _, g := range r.Groups {
		out.Groups = append(out.Groups, groupJSON{
			g.Operation, g.Engine, g.Commits, g.Races, g.Conflicting, g.Avoidable,
		})
	}
	return out
}

func newVerdictJSON(q history.Question, v history.Verdict) verdictJSON {
	out := verdictJSON{Mode: q.Mode.String(), Isolation: q.Level.String(), Outcome: outcomeWord(v)}
	if c := v.Conflict; c != nil {
		out.Error = c.Kind.Exception()
		out.Reason = string(c.Reason)
		out.Winner = &c.Winner.Version
		out.Path = c.Path
	}
	if v.Err != nil {
		out.Message = v.Err.Error()
	}
	return out
}

func outcomeWord(v history.Verdict) string {
	switch v.Outcome {
	case conflict.Clear:
		return "commit"
	case conflict.Conflicting:
		return "conflict"
	}
	return "unknown"
}

// short returns the word for a verdict in the table.
func short(v history.Verdict) string {
	switch v.Outcome {
	case conflict.Clear:
		return "ok"
	case conflict.Conflicting:
		return "conflict"
	}
	return "?"
}

func printHistory(w *bufio.Writer, dir string, r *history.Report) {
	if r.Commits() == 0 {
		base.Wrap(w, 0, 0, fmt.Sprintf("%s has no commits after version %d, so none raced.", dir, r.To))
		return
	}
	base.Wrap(w, 0, 0, fmt.Sprintf("Versions %d to %d of %s: %s, %d of them raced.",
		r.From, r.To, dir, base.Count(r.Commits(), "commit"), len(r.Races)))
	base.Wrap(w, 0, 0, fmt.Sprintf("Isolation level: %s.", r.Isolation))
	if r.Untold > 0 {
		base.Wrap(w, 0, 0, base.Count(r.Untold, "commit has no readVersion, so it is unknown whether it raced.",
			"commits have no readVersion, so it is unknown whether they raced."))
	}
	if len(r.Races) > 0 {
		printRaces(w, r.Races)
		printGroups(w, r)
		fmt.Fprintln(w)
		base.Wrap(w, 0, 0,
			"S: Serializable. WS: WriteSerializable. Avoidable: conflicts of mode off, at the isolation level of the "+
				"table, that "+
				"column statistics rule out. ?: the log doesn't show what the commit read; it would conflict "+
				"if it had "+
				"read the whole table.")
	}
	printShared(w, r.Shared)
	base.Wrap(w, 0, 0, historyNote)
}

// printShared lists the members of the newest versions that several transactions share.
func printShared(w *bufio.Writer, shared []history.Shared) {
	if len(shared) == 0 {
		return
	}
	members := 0
	for _, s := range shared {
		members += len(s.TxnIDs)
	}
	base.Wrap(w, 0, 0, fmt.Sprintf("%s, with %s. --txn-id finds each of them.",
		base.Count(len(shared), "version is shared", "versions are shared"), base.Count(members, "member")))
	const versions, idsEach = 5, 3
	if len(shared) > versions {
		fmt.Fprintf(w, "The last %d of them; --format json lists all:\n", versions)
	}
	t := base.NewTable()
	t.AppendHeader(pretty.Row{"version", "collector", "members", "refused", "transaction ids"})
	for _, s := range shared[max(len(shared)-versions, 0):] {
		var ids []string
		for _, id := range s.TxnIDs[:min(len(s.TxnIDs), idsEach)] {
			ids = append(ids, base.OnOneLine(id))
		}
		if more := len(s.TxnIDs) - len(ids); more > 0 {
			ids = append(ids, fmt.Sprintf("and %d more", more))
		}
		offers := cmp.Or(s.Offers, &offerfile.Record{})
		t.AppendRow(pretty.Row{
			s.Version, base.OnOneLine(offers.Collector), len(s.TxnIDs), len(offers.Refused), strings.Join(ids, "\n"),
		})
	}
	t.SetColumnConfigs([]pretty.ColumnConfig{
		{Name: "collector", WidthMax: 12}, {Name: "transaction ids", WidthMax: 44},
	})
	fmt.Fprintf(w, "\n%s\n\n", t.Render())
}

const readColumn = "what it read (estimate)"

func printRaces(w *bufio.Writer, races []*history.Race) {
	if n := len(races) - maxListed; n > 0 {
		fmt.Fprintf(w, "The last %d of them; --format json lists all:\n", maxListed)
		races = races[n:]
	}
	t := base.NewTable()
	t.AppendHeader(pretty.Row{
		"version", "read", "winners", "operation", readColumn, "off S", "off WS", "stats S", "stats WS",
	})
	for _, race := range races {
		row := pretty.Row{
			race.Commit.Version, race.ReadVersion, base.Count(race.Winners(), "commit"),
			base.OnOneLine(race.Commit.Operation),
			base.OnOneLine(race.Reads.String()),
		}
		for _, v := range race.Verdicts {
			row = append(row, short(v))
		}
		t.AppendRow(row)
	}
	t.SetColumnConfigs([]pretty.ColumnConfig{
		{Name: "operation", WidthMax: 16, WidthMaxEnforcer: text.WrapSoft},
		{Name: readColumn, WidthMax: 24, WidthMaxEnforcer: text.WrapSoft},
	})
	fmt.Fprintf(w, "\n%s\n", t.Render())
}

func printGroups(w *bufio.Writer, r *history.Report) {
	t := base.NewTable()
	t.AppendHeader(pretty.Row{"operation", "engine", "commits", "raced", "conflicts, off", "avoidable"})
	row := func(g history.Group) pretty.Row {
		share := fmt.Sprint(g.Avoidable)
		if g.Conflicting > 0 {
			share += fmt.Sprintf(" (%d %%)", g.Avoidable*100/g.Conflicting)
		}
		return pretty.Row{
			base.OnOneLine(g.Operation), base.OnOneLine(g.Engine), g.Commits, g.Races, g.Conflicting, share,
		}
	}
	for _, g := range r.Groups {
		if g.Races > 0 {
			t.AppendRow(row(g))
		}
	}
	total := r.Total()
	total.Operation = "all"
	t.AppendFooter(row(total))
	t.SetColumnConfigs([]pretty.ColumnConfig{
		{Name: "operation", WidthMax: 16, WidthMaxEnforcer: text.WrapSoft},
		{Name: "engine", WidthMax: 38, WidthMaxEnforcer: text.WrapSoft},
	})
	fmt.Fprintf(w, "\n%s\n", t.Render())
}

// readsInWords describes what a commit read, and marks estimates.
func readsInWords(r history.Reads) string {
	if r.Estimate {
		return r.String() + " (estimate)"
	}
	return r.String()
}
