package history

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
	"github.com/deltaskip/deltaskip/internal/commit/txnsearch"
)

// Options select what to replay, and how. The zero Options replays every commit that is still in the log.
type Options struct {
	Table string // names the table in messages
	From  int64  // the first version to include
	To    *int64 // the last; nil means the newest
	// Zone is the time zone of the sessions that wrote predicates, and of partition values without a zone. nil means
	// unknown.
	Zone     *time.Location
	Workers  int    // commits read ahead, and batches evaluated at once; 0 means GOMAXPROCS, up to 8
	Progress func() // called for each commit read and each race judged; may be nil
	// Step, if set, is called before each step of the work, with its name, such as "races judged", and how often
	// Progress will be called in it.
	Step func(name string, total int)
	// BranchReads are predicates for Merge. Together they must cover every row that any commit of the branch read. They
	// use the column names of the last common version. Merge trusts them. Without them, a commit counts as having read
	// the whole table, unless it is proven to have read less.
	BranchReads []conflict.Read
}

// A Question is a mode and an isolation level to judge races at.
type Question struct {
	Mode  conflict.Mode
	Level conflict.Level
}

// Questions lists the modes and levels in which every race is judged. Tables have no other levels.
var Questions = [...]Question{
	{conflict.Off, conflict.Serializable},
	{conflict.Off, conflict.WriteSerializable},
	{conflict.Stats, conflict.Serializable},
	{conflict.Stats, conflict.WriteSerializable},
}

// A Verdict is the answer to a question.
type Verdict struct {
	Outcome conflict.Outcome
	// Conflict is the conflict that was found. If the outcome is Undetermined, unknown reads may be the cause.
	Conflict *conflict.Conflict
	Err      error // the error that prevented an answer, if any
}

// A Race is a commit with winners: other commits between the version that it read and its own.
type Race struct {
	Commit      conflict.WinnerInfo
	ReadVersion int64
	Isolation   conflict.Isolation // that the table asked for at ReadVersion
	Reads       Reads
	Verdicts    [len(Questions)]Verdict // in the order of Questions
}

// Winners returns the number of commits that got in first.
func (r *Race) Winners() int64 { return r.Commit.Version - 1 - r.ReadVersion }

// At returns the verdict of a mode at the table's own level.
func (r *Race) At(m conflict.Mode) Verdict {
	for i, q := range Questions {
		if q.Mode == m && q.Level == r.Isolation.Level {
			return r.Verdicts[i]
		}
	}
	return Verdict{}
}

// A Report is the result of Replay.
type Report struct {
	From, To int64 // the commits that were looked at; To < From for none
	// Isolation is the level that the table asks for at To.
	Isolation conflict.Isolation
	// Untold is the number of commits without a readVersion. It is unknown whether they raced.
	Untold int
	Infos  []conflict.WinnerInfo // of the commits, by version
	Races  []*Race               // by version
	Groups []Group               // by operation and engine, the most races first
	Shared []Shared              // by version
}

// A Shared is a commit that has several transactions, or that decided offers of other processes.
type Shared struct {
	Version int64
	TxnIDs  []string          // of its members; [Find] finds each
	Offers  *offerfile.Record // nil for a group of one process
}

// Commits is how many commits were looked at.
func (r *Report) Commits() int { return int(r.To - r.From + 1) }

// A Group is the commits of one operation and engine.
type Group struct {
	Operation, Engine string
	Commits, Races    int
	Conflicts         [len(Questions)]int // races with that outcome, by question
	Undetermined      [len(Questions)]int // likewise
	// At the table's own level: the races that mode Off calls conflicts, and those of them that statistics clear.
	Conflicting, Avoidable int
}

func (g *Group) add(r *Race) {
	g.Races++
	for i, v := range r.Verdicts {
		switch v.Outcome {
		case conflict.Conflicting:
			g.Conflicts[i]++
		case conflict.Undetermined:
			g.Undetermined[i]++
		}
	}
	if r.At(conflict.Off).Outcome == conflict.Conflicting {
		g.Conflicting++
		if r.At(conflict.Stats).Outcome == conflict.Clear {
			g.Avoidable++
		}
	}
}

// Total adds up the groups.
func (r *Report) Total() (total Group) {
	for _, g := range r.Groups {
		total.Commits += g.Commits
		total.Races += g.Races
		total.Conflicting += g.Conflicting
		total.Avoidable += g.Avoidable
		for i := range Questions {
			total.Conflicts[i] += g.Conflicts[i]
			total.Undetermined[i] += g.Undetermined[i]
		}
	}
	return total
}

// Replay judges the commits of a table that raced.
func Replay(ctx context.Context, log *deltalog.Log, o Options) (*Report, error) {
	commits, err := list(ctx, log, o)
	if err != nil {
		return nil, err
	}
	r := &replayer{log: log, o: o.withDefaults(), commits: commits.files, cache: conflict.NewWinnerCache(0)}
	defer r.cache.Close()
	return r.run(ctx, commits.base)
}

// A Found says where a transaction is.
type Found struct {
	// From and To are the versions that were searched, apart from those that are gone; To < From for none.
	From, To int64
	Commit   *conflict.WinnerInfo // nil if it is in none of them
	// Unnamed is the number of commits without a transaction id. If Commit is nil, one of them may be the transaction
	// of a writer that logs no ids.
	Unnamed int
	gone    *[]deltalog.Range // a pointer, so that values of this type can be compared
}

// Gone returns the versions asked for whose commits are no longer in the log. If Commit is nil and there are some, it
// is unknown whether the transaction was committed.
func (f *Found) Gone() []deltalog.Range {
	if f.gone == nil {
		return nil
	}
	return *f.gone
}

// Find looks for a transaction among the commits of a table, by the id in its commitInfo or by the first eight digits
// of it, which Delta on Spark prints. If it is in none of them and none is gone, it is not committed so far. If its
// writer got no answer, the write may still be in progress.
func Find(ctx context.Context, log *deltalog.Log, txnID string, o Options) (*Found, error) {
	o = o.withDefaults()
	s, err := txnsearch.Find(ctx, log, txnID, holdsOrPrints,
		txnsearch.Options{From: o.From, To: o.To, Workers: o.Workers, Progress: o.Progress})
	if err != nil {
		return nil, err
	}
	if s.Commit == nil {
		if err := checkFolder(ctx, log, s); err != nil {
			return nil, err
		}
	}
	f := &Found{From: s.From, To: s.To, Unnamed: s.Unnamed, gone: &s.Gone}
	if s.Commit != nil {
		f.Commit = new(conflict.InfoOf(s.Commit))
	}
	if len(s.Gone) > 0 && s.Gone[0].First == f.From {
		f.From = s.Gone[0].Last + 1
	}
	return f, nil
}

// holdsOrPrints is like [conflict.Holds], but also accepts an id as Delta on Spark prints it.
func holdsOrPrints(c *deltalog.Commit, txnID string) bool {
	return conflict.Holds(c, txnID) || c.Info != nil && printed(c.Info.TxnID(), txnID)
}

// printed reports whether text is the form in which Delta on Spark prints an id: a UUID up to its first hyphen.
func printed(id, text string) bool {
	start, _, ok := strings.Cut(id, "-")
	return ok && len(id) == len("00000000-0000-0000-0000-000000000000") && len(start) == 8 &&
		strings.EqualFold(start, text)
}

// checkFolder returns an error if a transaction may be committed although its commit is not in the folder of the log,
// because there is no table, because a catalog has its newest commits, or because the search began after the newest
// version.
func checkFolder(ctx context.Context, log *deltalog.Log, s *txnsearch.Result) error {
	var o deltalog.SnapshotOptions
	if s.To < s.From {
		before := max(s.From-1, 0)
		o.Version = &before
	}
	snapshot, err := log.Snapshot(ctx, o)
	switch {
	case err == nil:
		return snapshot.Close()
	case errors.Is(err, deltalog.ErrCorrupt):
		// No snapshot can be built, and yet the commits in the folder were searched.
		return nil
	}
	return err
}
