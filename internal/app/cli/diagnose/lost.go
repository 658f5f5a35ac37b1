package diagnose

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/exception"
	"github.com/deltaskip/deltaskip/schema"
)

// readMessages reads the error messages of --error.
func (f *checkFlags) readMessages(ctx context.Context) error {
	in, name, err := base.OpenText(ctx, f.errorFile)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf(
			"--error: there is no file %s: save the message to a file and give its name, or give - and paste "+
				"the message", f.errorFile)
	}
	if err != nil {
		return err
	}
	defer in.Close()
	f.messages, err = exception.Read(in)
	switch {
	case errors.Is(err, exception.ErrNoMessage), errors.Is(err, exception.ErrOutOfAttempts),
		errors.Is(err, exception.ErrOwnError):
		return base.InputError{Err: fmt.Errorf("%s: %w", name, err)}
	case err != nil:
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// tableOf returns the folder of the table that a message names.
func tableOf(m *exception.Message) (string, error) {
	folder := base.TableFolder(m.Table)
	if strings.Contains(folder, "://") {
		return folder, nil
	}
	if !filepath.IsAbs(folder) && !strings.HasPrefix(filepath.ToSlash(folder), "/") {
		return "", base.Usagef("the message doesn't name the table's directory: give it as TABLE")
	}
	if _, err := os.Stat(folder); errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("the message names table %s, which is not on this machine: give its path here as TABLE",
			folder)
	}
	return folder, nil
}

// A loss is a conflict that the job's error message reports, with the commit that it most likely lost to.
type loss struct {
	*exception.Message
	search   exception.Search
	suspects *exception.Suspects // the first one is the winner
	messages int                 // the number of different conflicts in the text

	unknownReads bool // the user didn't say what the job read
	unexplained  bool // no suspect conflicts with what the job is said to have read
	stopped      bool // older suspects weren't checked
}

func (l *loss) winner() conflict.WinnerInfo { return l.suspects.Commits[0] }

// findLoss finds the winner, and completes the flags by it.
func (c checking) findLoss(ctx context.Context, f *checkFlags) (*loss, error) {
	head, err := c.log.Head(ctx)
	if err != nil {
		return nil, err
	}
	l := &loss{search: exception.Search{Log: c.log, Newest: head.Version}, messages: len(f.messages)}
	m := head.Metadata
	if l.search.Columns, err = schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration); err != nil {
		return nil, err
	}
	if f.lostTo != base.Latest {
		l.search.LostTo = new(f.lostTo)
	}
	if l.search.ReadVersion, err = f.givenStart(ctx, c.log, c.txn); err != nil {
		return nil, err
	}
	if err := l.choose(ctx, f.messages, c.table); err != nil {
		return nil, err
	}
	if l.Engine == exception.DeltaRS && !f.modeGiven {
		f.mode = conflict.Stats.String() // it compares minimum and maximum, too
	}
	l.unknownReads = f.wheres.count()+len(f.readFiles) == 0 && !f.wholeTable
	switch {
	case l.unknownReads && base.ParsePartition(l.Partition, l.search.Columns, c.txn.Env) != nil:
		f.wheres.sql = []string{l.Partition}
	case l.unknownReads:
		f.wheres.sql = []string{"true"}
	case !l.suspects.Identified && (l.dependsOnReads() || l.Vague):
		if err := c.rank(ctx, *f, l); err != nil {
			return nil, err
		}
	}
	f.lostTo = l.winner().Version
	return l, nil
}

// givenStart returns the version that the job read, if a flag gives it.
func (f *checkFlags) givenStart(ctx context.Context, log *deltalog.Log, txn *conflict.Transaction) (*int64, error) {
	if f.readVersion == base.Latest && f.readTimestamp == "" {
		return nil, nil
	}
	at, err := f.began(ctx, log, txn, txn.Env.Zone)
	if err != nil {
		return nil, err
	}
	snapshot, err := log.Snapshot(ctx, at)
	if err != nil {
		return nil, err
	}
	return &snapshot.Version, snapshot.Close()
}

// choose takes the last message that fits the table. Messages that name a table like this one come first, and those
// that name another one last.
func (l *loss) choose(ctx context.Context, messages []*exception.Message, table string) (first error) {
	lastName := func(name string) string {
		name = strings.Trim(filepath.ToSlash(base.TableFolder(name)), "/`")
		return strings.ToLower(name[strings.LastIndexAny(name, "/.`")+1:])
	}
	distance := func(m *exception.Message) int {
		return b2i(lastName(m.Table) != lastName(base.Absolute(table)) && m.Table != "")
	}
	messages = slices.Clone(messages)
	slices.SortStableFunc(messages, func(a, b *exception.Message) int { return distance(a) - distance(b) })
	for _, m := range messages {
		suspects, err := l.search.Find(ctx, m)
		if err == nil {
			l.Message, l.suspects = m, suspects
			return nil
		}
		first = cmp.Or(first, err)
	}
	if errors.Is(first, exception.ErrContradiction) {
		return base.InputError{Err: first}
	}
	return first
}

// dependsOnReads reports whether the job's condition has a say in which commits it conflicts with.
func (l *loss) dependsOnReads() bool {
	return l.Kind == conflict.ConcurrentAppend || l.Kind == conflict.ConcurrentDeleteRead ||
		l.Kind == conflict.ConcurrentDeleteDelete
}

// maxSuspects is how many commits an answer lists.
const maxSuspects = 5

// rank keeps the suspects that conflict with the job's reads. If none does, all stay: the message proves a conflict, so
// the job read more than the user said.
func (c checking) rank(ctx context.Context, f checkFlags, l *loss) error {
	var sameKind, otherKind []conflict.WinnerInfo
	c.steps.Begin("commits checked", int64(len(l.suspects.Commits)))
	for _, suspect := range l.suspects.Commits {
		l.stopped = len(sameKind) == maxSuspects
		if l.stopped {
			break
		}
		found, err := c.against(ctx, f, suspect.Version)
		c.steps.One()
		switch {
		case err != nil && suspect.Version == l.winner().Version, ctx.Err() != nil:
			return cmp.Or(err, ctx.Err())
		case found == nil: // also after an error: an older version may be cleaned up, or lack a column of the condition
		case found.Kind == l.Kind, l.Vague, found.Kind == conflict.ConcurrentDeleteRead &&
			l.Kind == conflict.ConcurrentDeleteDelete:
			sameKind = append(sameKind, suspect)
		case found.Kind == conflict.ConcurrentAppend, found.Kind == conflict.ConcurrentDeleteRead:
			otherKind = append(otherKind, suspect)
		}
	}
	// Engines differ in which of two conflicts with one commit they report, so the kind doesn't rule a commit out.
	fitting := append(sameKind, otherKind...)
	if len(fitting) == 0 {
		l.unexplained = !l.Vague // some statements of Trino fail after any commit
		return nil
	}
	l.suspects.Commits = fitting
	if len(fitting) > 1 && l.search.ReadVersion == nil {
		commit, err := c.log.Commit(ctx, fitting[0].Version)
		if err != nil {
			return err
		}
		if f.isAttempt(commit, l.search.Columns, c.txn.Env) {
			fitting[0], fitting[1] = fitting[1], fitting[0]
		}
	}
	return nil
}

// against checks the job against one commit, as if it had started just before. It returns nil if they don't conflict.
func (c checking) against(ctx context.Context, f checkFlags, version int64) (*conflict.Conflict, error) {
	txn := *c.txn
	txn.ReadVersion = version - 1
	txn.ReadFiles = slices.Clone(txn.ReadFiles)
	f.lostTo = version
	f.readTimestamp = ""
	c.txn = &txn
	c.steps = &base.Steps{}
	if err := c.begin(ctx, &f); err != nil {
		return nil, err
	}
	defer c.close()
	_, result, err := c.check(ctx)
	return result.Conflict, err
}

// reconcile returns the answer for a job whose message reports a conflict. The check only predicts what the engine did,
// so the message overrules it. The one exception: the winner is certain, and the given condition avoids it.
func (c *checking) reconcile(ctx context.Context, r conflict.Result) (conflict.Result, error) {
	l := c.loss
	if l.Vague && r.Conflict != nil {
		l.Kind = r.Conflict.Kind
	}
	if found := r.Conflict; found != nil && found.Kind == l.Kind && found.Winner.Version == l.winner().Version {
		return r, nil
	}
	if r.Outcome == conflict.Clear && l.suspects.Identified && !l.unknownReads && l.dependsOnReads() &&
		l.Kind != conflict.ConcurrentDeleteDelete {
		return r, nil
	}
	commit, err := c.log.Commit(ctx, l.winner().Version)
	if err != nil {
		return r, err
	}
	found := l.search.Conflict(l.Message, commit, c.txn.ReadFiles)
	if c.txn.Isolation != nil {
		found.Isolation = *c.txn.Isolation
	} else {
		found.Isolation = conflict.TableIsolation(cmp.Or(commit.Metadata, &action.Metadata{}))
	}
	c.overruled = true
	return conflict.Result{Outcome: conflict.Conflicting, Conflict: found}, nil
}

// whyClear explains why the answer is "no conflict", although the job got one.
func (l *loss) whyClear(mode conflict.Mode) string {
	by := map[conflict.Mode]string{
		conflict.Off: "partition values", conflict.Stats: "statistics", conflict.Exact: "rows",
	}
	text := fmt.Sprintf("The job lost to %s. Going by %s, that commit doesn't conflict with the given condition. ",
		l.winner(), by[mode])
	if mode == conflict.Exact || mode == conflict.Stats && l.Engine != exception.DeltaRS {
		text += fmt.Sprintf("%s compares less: leave out --mode to see why it reported a conflict. ", l.Engine)
		return text + fmt.Sprintf("The %s was avoidable, unless the job read more than the condition selects.",
			l.Kind.Exception())
	}
	return text + fmt.Sprintf("But the job got a %s. So it read more than the given condition selects: other parts "+
		"of the statement, or its other reads of this table, count as well.", l.Kind.Exception())
}

// others returns the suspects that the answer lists besides the winner.
func (l *loss) others() []conflict.WinnerInfo {
	return l.suspects.Commits[1:min(len(l.suspects.Commits), maxSuspects)]
}

// caveats says how certain the winner is.
func (l *loss) caveats() (list []string) {
	if l.messages > 1 {
		list = append(list,
			fmt.Sprintf("The text reports %d different conflicts. This is the last one that fits the table.",
				l.messages))
	}
	if l.Vague {
		list = append(list, "Trino prints this line for any failure to commit, so the cause may be no conflict. "+
			"To be certain, pass the stack trace: the client prints it with --debug, and the web UI shows it.")
	}
	if l.suspects.Doubt != "" {
		list = append(list, l.suspects.Doubt)
	}
	if l.suspects.Identified {
		return list
	}
	text := "The message doesn't name the winner. "
	if l.unexplained {
		text += "No commit conflicts with the given condition, so the job read more than that selects. "
	}
	if len(l.others()) == 0 {
		text += fmt.Sprintf("Only version %d fits it (searched: %s).", l.winner().Version, l.suspects.Searched)
	} else {
		text += fmt.Sprintf("Version %d is the most likely of several that fit it.", l.winner().Version)
	}
	if l.search.ReadVersion == nil {
		return append(list,
			text+" To choose another, add --lost-to VERSION, or the job's start as --read-timestamp TIME.")
	}
	return append(list, text+" To choose another, add --lost-to VERSION.")
}

// print says how the winner was found, and which other commits fit.
func (l *loss) print(w *bufio.Writer) {
	for _, text := range l.caveats() {
		base.Wrap(w, 0, 0, text)
	}
	for i, other := range l.others() {
		fact(w, []string{"also fits", ""}[min(i, 1)], other.String())
	}
	if l.stopped || len(l.suspects.Commits) > maxSuspects {
		fact(w, "", "and maybe more")
	}
}

// reportedJSON is what the error message of the job says, and how certain the winner is.
type reportedJSON struct {
	Error      string       `json:"error"`
	Engine     string       `json:"engine"`
	Winner     int64        `json:"winner"`
	Identified bool         `json:"identified"`        // false if the winner is only the most likely one
	AlsoFit    []commitJSON `json:"alsoFit,omitempty"` // the next most likely ones
	Notes      []string     `json:"notes,omitempty"`
}

func (l *loss) json(r conflict.Result, mode conflict.Mode) *reportedJSON {
	out := &reportedJSON{
		Error: l.Kind.Exception(), Engine: l.Engine.String(), Winner: l.winner().Version,
		Identified: l.suspects.Identified, Notes: l.caveats(),
	}
	for _, other := range l.others() {
		out.AlsoFit = append(out.AlsoFit, newCommitJSON(other))
	}
	if r.Outcome == conflict.Clear {
		out.Notes = append(out.Notes, l.whyClear(mode))
	}
	return out
}
