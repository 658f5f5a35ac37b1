package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"reflect"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
)

// Newest, given as the last version of a check, means all winners in the log.
const Newest = math.MaxInt64

// A Checker decides whether transactions on one table may commit after others. It is safe for concurrent use.
type Checker struct {
	snapshots
	log      *deltalog.Log // nil for an Engine
	opened   *openedFiles  // o.DataFiles of an Engine; otherwise nil
	o        Options
	features feature.Set
	partial  bool // as CommitOptions.PartialCompaction
	strict   bool // a qualified name must be a column of the table, unless Transaction.Env allows others
	// ignoresWrittenAppIDs is CommitOptions.IgnoreWrittenAppIDs.
	ignoresWrittenAppIDs bool
	listed               *listedCommits
	sortings             *ownSortings
	table                any           // identifies the table in the cache
	name                 *labels.Table // for events; may be nil
}

// NewChecker returns a checker of transactions on the table with the given log.
func NewChecker(log *deltalog.Log, o Options) (*Checker, error) {
	if o.Mode > Exact {
		return nil, fmt.Errorf("unknown mode: %s", o.Mode)
	}
	if o.RemovedRows && o.Mode != Exact {
		return nil, fmt.Errorf("conflict: RemovedRows reads rows, which mode %s does not: use it with mode %s",
			o.Mode, Exact)
	}
	if o.Workers < 0 || o.ReadAhead < 0 || o.MaxStatsBytes < 0 {
		return nil, fmt.Errorf("conflict: negative option: %d workers, %d winners ahead, %d bytes of statistics",
			o.Workers, o.ReadAhead, o.MaxStatsBytes)
	}
	if o.MaxMemoryBytes < 0 {
		return nil, fmt.Errorf("conflict: negative option: %d bytes of memory", o.MaxMemoryBytes)
	}
	if o.MaxMemoryBytes == 0 {
		o.MaxMemoryBytes = 4 << 30
	}
	if o.ReadAhead == 0 {
		o.ReadAhead = 256
	}
	if o.Workers == 0 {
		o.Workers = ordered.Decoders()
	}
	if o.Cache == nil {
		o.Cache = NewWinnerCache(0)
	}
	o.guardStores(log)
	c := &Checker{
		snapshots: logSnapshots{log}, log: log, o: o, features: feature.Honoured(o.Features),
		listed: &listedCommits{}, sortings: &ownSortings{}, table: o.Table, name: &log.SharedState().Label,
	}
	c.name.Note(o.Table, nil)
	if o.Table == "" {
		c.table = hedge.Bare(log.Guarded())
		if !reflect.ValueOf(c.table).Comparable() {
			c.table = c
		}
	}
	return c, nil
}

// Check checks a transaction against the commits after its read version, up to version last, or [Newest]. It is an
// error if the log lacks one of these commits, or ends before the read version. On error the outcome is undetermined,
// and the transaction must not be committed. If a winner has the transaction's txnId, the error matches
// [ErrAlreadyCommitted].
func (c *Checker) Check(ctx context.Context, txn *Transaction, last int64) (Result, error) {
	r := c.checkMany(ctx, []*Transaction{txn}, last)[0]
	return r, r.Err
}

// checkMany is like [Checker.Check] for several transactions, in one pass over the winners. Each transaction is checked
// against the winners only, not against the other transactions. The results are in the order of txns.
func (c *Checker) checkMany(ctx context.Context, txns []*Transaction, last int64) []Result {
	start := time.Now()
	results := make([]Result, len(txns))
	checks := make([]*checkState, 0, len(txns))
	from := int64(math.MaxInt64)
	for i, txn := range txns {
		if err := checkRange(txn, last); err != nil {
			results[i] = Result{Err: err}
			continue
		}
		txn, err := c.respellIfPossible(ctx, txn)
		if err != nil {
			results[i] = Result{Err: err}
			continue
		}
		t, err := c.newCandidate(txn)
		if err != nil {
			results[i] = Result{Err: err}
			continue
		}
		t.identify()
		checks = append(checks, &checkState{candidate: t, result: &results[i]})
		from = min(from, t.next)
	}
	if len(checks) == 0 {
		return results
	}
	ctx, end := labels.Begin(ctx, labels.Check, c.o.Table, checks[0].candidate.txn.Metadata)
	defer end()
	var files []deltalog.CommitFile
	var err error
	c.labelled(ctx, labels.List, func(ctx context.Context) { files, err = c.after(ctx, from-1) })
	newest := from - 1 + int64(len(files))
	if beyond := slices.IndexFunc(files, func(f deltalog.CommitFile) bool { return f.Version > last }); beyond >= 0 {
		files = files[:beyond]
	}
	var reading time.Duration
	c.labelled(ctx, labels.Check, func(ctx context.Context) {
		cached, release := c.caching(checks)
		defer release()
		p := cached.newPrefetching(cached.contenders(checks))
		reading = cached.checkAgainst(ctx, checks, p.ahead(ctx, c.winners(ctx, checks, files)))
	})
	for _, r := range checks {
		if landed, ok := errors.AsType[*landedError](r.err); ok {
			r.err = callerCommitOf(r.candidate.txn).confirm(newWinner(landed.commit))
		}
		if r.err == nil {
			r.err = err // error of the listing
		}
		if r.err == nil {
			r.err = checkSeen(r.candidate.txn, last, newest)
		}
		if r.err == nil {
			r.err = c.checkEarlierBatches(ctx, r.candidate)
		}
		if r.err != nil && !errors.Is(r.err, ErrConflict) && r.candidate.txn.ReadVersion >= from && ctx.Err() == nil {
			// The error may concern a commit that only transactions with an earlier read version need.
			*r.result = c.checkMany(ctx, []*Transaction{r.candidate.txn}, last)[0]
			continue
		}
		*r.result = r.candidate.result(r.err)
		c.observe(ctx, r.checked(*r.result, r.candidate.txn.ReadVersion+1, reading, time.Since(start)))
	}
	return results
}

// checkRange rejects a nil transaction, and a last version before its read version.
func checkRange(txn *Transaction, last int64) error {
	switch {
	case txn == nil:
		return nilTransaction()
	case last < txn.ReadVersion:
		return fmt.Errorf("the last winner to check is version %d, but the transaction read version %d: "+
			"pass a later version, or conflict.Newest", last, txn.ReadVersion)
	}
	return nil
}

// checkSeen refuses to clear a transaction of winners that the log doesn't show. The log ends with version newest.
func checkSeen(txn *Transaction, last, newest int64) error {
	needed := last
	if last == Newest {
		needed = txn.ReadVersion
	}
	if newest >= needed {
		return nil
	}
	return fmt.Errorf("listing the winners: %w", &deltalog.GapError{
		Version: needed, Missing: []deltalog.Range{{First: newest + 1, Last: needed}},
	})
}

// labelled runs a phase with profiler labels, which the goroutines started in it inherit. It is called once per check,
// not once per file.
func (c *Checker) labelled(ctx context.Context, phase string, fn func(context.Context)) {
	ctx, end := labels.Begin(ctx, phase, c.o.Table, nil)
	defer end()
	fn(ctx)
}

// A checkState is the progress of one candidate through the winners.
type checkState struct {
	candidate *candidate
	result    *Result // where to store the caller's result
	err       error   // what ended the check: a [*Conflict] or any other error
	// caller is the context of the call that waits for the check. It is nil if that call runs the check itself.
	caller context.Context
}

// within returns the context for work on this candidate alone, whose events go to its caller.
func (r *checkState) within(ctx context.Context) context.Context {
	return host.OnBehalfOf(ctx, r.caller)
}

// checked returns the event about a check against the winners that starts at version from.
func (r *checkState) checked(result Result, from int64, reading, duration time.Duration) Checked {
	return Checked{
		TxnID: r.candidate.info.TxnID(), From: from, To: r.candidate.next - 1,
		Outcome: result.Outcome, Conflict: result.Conflict, Err: result.Err, Counts: result.Counts,
		Reading: reading, Duration: duration,
	}
}

// checkAgainst checks candidates against winners in version order. Each candidate starts at the version that it wants
// to commit as. It returns the time spent waiting for winners.
func (c *Checker) checkAgainst(
	ctx context.Context, checks []*checkState, winners iter.Seq2[*winner, error],
) (reading time.Duration) {
	waiting := time.Now()
	for w, err := range winners {
		reading += time.Since(waiting)
		if err == nil {
			c.step(ctx, checks, w)
			w.release()
		}
		alive := checks[:0:0]
		for _, r := range checks {
			if r.err == nil {
				r.err = err
			}
			if r.err == nil {
				alive = append(alive, r)
			}
		}
		checks = alive
		if len(checks) == 0 {
			break
		}
		waiting = time.Now()
	}
	return reading
}

// winners yields commits, with their files decoded for the questions of the checks. Commits in the cache come at once;
// the others are read ahead. The caller must release each winner.
func (c *Checker) winners(
	ctx context.Context, checks []*checkState, files []deltalog.CommitFile,
) iter.Seq2[*winner, error] {
	var questions []*question
	if len(files) > 0 {
		questions = c.questions(checks)
	}
	decoded := func(w *winner) bool {
		for i, q := range questions {
			if q != nil && checks[i].candidate.countsAdds(w) && !w.hasDecoded(q) {
				return false
			}
		}
		return true
	}
	read := func(ctx context.Context, f deltalog.CommitFile) (*winner, error) {
		w, err := c.o.Cache.winner(ctx, c.table, f, func() (*winner, error) {
			return c.readWinner(caching.Listed(ctx, f.Entry), f.Version, checks, questions)
		})
		if errors.Is(err, logstore.ErrNotFound) {
			c.listed.forget() // cleaned up meanwhile: the next listing will report the missing versions
		}
		if err == nil {
			c.decode(ctx, w, checks, questions)
		}
		return w, err
	}
	return func(yield func(*winner, error) bool) {
		rest := files
		for ; len(rest) > 0; rest = rest[1:] {
			w := c.o.Cache.present(c.table, rest[0])
			if w == nil {
				break
			}
			if !decoded(w) {
				w.release()
				break
			}
			if err := ctx.Err(); err != nil {
				w.release()
				yield(nil, err)
				return
			}
			if !yield(w, nil) {
				return
			}
		}
		held := semaphore.NewWeighted(c.o.MaxMemoryBytes)
		for w, err := range ordered.Map(ctx, c.o.ReadAhead, c.affordable(rest, held), read, (*winner).release) {
			if !yield(w, err) || err != nil {
				return
			}
			// The acquired amount: the commit's own entry may differ from the listing.
			held.Release(heldBytes(rest[0].Entry))
			rest = rest[1:]
		}
	}
}

// questions returns the compiled program that each check runs first on added files. Adopting a winner's metadata may
// change that program.
func (c *Checker) questions(checks []*checkState) []*question {
	questions := make([]*question, len(checks))
	for i, r := range checks {
		questions[i] = c.asks(r.candidate)
	}
	return questions
}

// decode decodes a winner's files for the questions of the checks.
func (c *Checker) decode(ctx context.Context, w *winner, checks []*checkState, questions []*question) {
	for i, q := range questions {
		if q != nil && checks[i].candidate.countsAdds(w) {
			w.prefetch(ctx, q, c.colstats())
		}
	}
}

// keep puts a commit into the cache. If the cache has that commit already, keep returns the cached one instead.
func (c *Checker) keep(ctx context.Context, w *winner) (*winner, error) {
	kept, err := c.o.Cache.winner(ctx, c.table, deltalog.CommitFile{Version: w.Version, Entry: w.Entry},
		func() (*winner, error) { return w, nil })
	if kept != w {
		w.release()
	}
	return kept, err
}

// readWinner reads a commit. In the same pass it decodes the files for the first check that has a question about them.
// Other questions need another pass.
func (c *Checker) readWinner(
	ctx context.Context, version int64, checks []*checkState, questions []*question,
) (*winner, error) {
	var asked *question
	var trust colstats.Trust
	demand := func(begun *deltalog.Commit) (*colstats.Layout, colstats.Options) {
		start := newWinner(begun) // the actions before the first add
		for i, q := range questions {
			if q != nil && checks[i].candidate.exempt(start) == "" {
				asked, trust = q, start.trust()
				o := c.colstats()
				o.OwnTrust = trust
				return q.Layout(), o
			}
		}
		return nil, colstats.Options{}
	}
	read := func(demand deltalog.Demand) (_ *deltalog.Commit, _ *colstats.Batch, err error) {
		defer host.Recover(&err)
		return c.log.CommitWith(ctx, version, demand)
	}
	commit, batch, err := read(demand)
	// If decoding caused the panic, skipping fails when the winner is checked.
	if host.IsPanic(err) {
		commit, batch, err = read(nil)
	}
	if err != nil {
		return nil, err
	}
	w := newWinner(commit)
	switch {
	case batch == nil:
	case w.trust() != trust: // commitInfo came after the files, and changes how far their statistics are trusted
		batch.Release()
	default:
		w.adopt(asked, batch)
	}
	return w, nil
}

// affordable returns a source of commits that waits before each commit until there is memory for it.
func (c *Checker) affordable(
	files []deltalog.CommitFile, held *semaphore.Weighted,
) func(context.Context) iter.Seq2[deltalog.CommitFile, error] {
	return func(ctx context.Context) iter.Seq2[deltalog.CommitFile, error] {
		return func(yield func(deltalog.CommitFile, error) bool) {
			for _, f := range files {
				var err error
				if n := heldBytes(f.Entry); n > c.o.MaxMemoryBytes { // Acquire would never succeed
					err = &action.LimitError{
						What: fmt.Sprintf("version %d", f.Version), Size: n, Unit: "bytes in memory",
						Max: c.o.MaxMemoryBytes, Option: "MaxMemoryBytes",
					}
				} else {
					err = held.Acquire(ctx, n)
				}
				if !yield(f, err) || err != nil {
					return
				}
			}
		}
	}
}

// heldBytes estimates the memory that a commit takes: its text, and the same amount again for the decoded data.
func heldBytes(e logstore.Entry) int64 { return 2 * max(e.Size, 0) }

// step checks every candidate against one winner, several in parallel.
func (c *Checker) step(ctx context.Context, checks []*checkState, w *winner) {
	if len(checks) == 1 {
		checks[0].err = c.against(checks[0].within(ctx), checks[0].candidate, w)
		return
	}
	var group sync.WaitGroup
	next := make(chan *checkState)
	for range min(len(checks), c.o.Workers) {
		group.Go(func() {
			for r := range next {
				r.err = c.against(r.within(ctx), r.candidate, w)
			}
		})
	}
	for _, r := range checks {
		next <- r
	}
	close(next)
	group.Wait()
}

func (c *Checker) observe(ctx context.Context, e Event) {
	if c.o.Observer != nil {
		notify(labels.WithName(ctx, c.tableName()), c.name, c.o.Observer, e)
	}
}

func (c *Checker) tableName() string { return cmp.Or(c.o.Table, c.name.Name()) }

// source returns the source for reading the files that actions refer to.
func (c *Checker) source() rows.Source {
	files := c.o.DataFiles
	if files == nil {
		files = c.log.Guarded()
	}
	return rows.Source{Table: files, Roots: c.o.Roots, Limits: c.o.Limits}
}

func (c *Checker) colstats() colstats.Options {
	return colstats.Options{Allocator: c.o.Memory, MaxStatsBytes: c.o.MaxStatsBytes, Zone: c.o.PartitionZone}
}

// logSnapshots are the [snapshots] of a checker that has a log.
type logSnapshots struct{ log *deltalog.Log }

func (l logSnapshots) snapshotAt(ctx context.Context, version int64) (*deltalog.Snapshot, error) {
	s, err := l.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &version})
	if unavailable, ok := errors.AsType[*deltalog.VersionError](err); ok && version < unavailable.Oldest {
		err = fmt.Errorf("%w: %w", ErrCleanedUp, err)
	}
	return s, err
}

// maxListed limits how many listed commits a checker remembers: about 10 MB.
const maxListed = 1 << 16

// listedCommits holds the commits that a checker has seen in the log, with consecutive versions.
type listedCommits struct {
	mu      sync.Mutex
	commits []deltalog.CommitFile // only appended to, never modified: callers hold parts of it
	basis   ledger.Basis          // of commits
	handle  *budget.Handle        // may be nil
}

// set replaces the commits. The caller holds mu.
func (l *listedCommits) set(commits []deltalog.CommitFile) {
	const commitBytes = 200 // with its name and its ETag
	l.commits = commits
	l.handle.Touch()
	l.handle.Set(commitBytes * int64(len(commits)))
}

// leaveLimit stops counting the commits.
func (l *listedCommits) leaveLimit() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.handle.Set(0)
	l.handle = nil
}

// dropOutdated forgets the commits if the log has contradicted them.
func (l *listedCommits) dropOutdated(log *deltalog.Log) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.commits) == 0 || l.basis.Outdated() {
		l.set(nil)
		l.basis = log.SharedState().Ledger.Basis()
	}
}

// since lists the commits after a version. If it has listed them before, it re-checks only the newest known commit.
// Commits are immutable and written in order, so if that commit is unchanged, so are all earlier ones. If the table was
// recreated or its log cleaned up, that commit differs.
func (c *Checker) since(ctx context.Context, version int64) ([]deltalog.CommitFile, error) {
	return c.list(ctx, version, func(ctx context.Context, version int64) ([]deltalog.CommitFile, error) {
		return c.log.TrustedSince(ctx, version)
	})
}

// after is like since, but fails unless the log has that version or a later one. An empty listing alone doesn't prove
// that there are no winners: the store may be empty, or have another table.
func (c *Checker) after(ctx context.Context, version int64) ([]deltalog.CommitFile, error) {
	return c.list(ctx, version, c.log.After)
}

// list is like since, but calls all if no commits are known.
func (c *Checker) list(
	ctx context.Context, version int64, all func(context.Context, int64) ([]deltalog.CommitFile, error),
) (files []deltalog.CommitFile, err error) {
	c.listed.dropOutdated(c.log)
	if newest, ok := c.listed.newest(version); ok {
		now, err := c.log.TrustedSince(ctx, newest-1)
		c.listed.dropOutdated(c.log)
		if files, ok := c.listed.extend(version, now); ok && err == nil {
			return files, nil
		}
		c.listed.forget()
	}
	if files, err = all(ctx, version); err != nil {
		return nil, fmt.Errorf("listing the winners: %w", err)
	}
	c.listed.remember(files)
	return slices.Clip(files), nil
}

// unlisted returns a commit that exists according to the store but is missing from its listing, if the commit can be
// opened. Network file systems list folders as they were some seconds ago.
func (c *Checker) unlisted(ctx context.Context, version int64) ([]deltalog.CommitFile, error) {
	f, err := c.log.Guarded().Open(ctx, deltalog.CommitName(version))
	if errors.Is(err, logstore.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("version %d exists and is not in the listing: %w", version, err)
	}
	defer f.Close()
	return []deltalog.CommitFile{{Version: version, Entry: f.Entry()}}, nil
}

// newest returns the newest known version, if all versions after the given one are known.
func (l *listedCommits) newest(after int64) (int64, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := len(l.commits)
	if n == 0 || after+1 < l.commits[0].Version || after > l.commits[n-1].Version {
		return 0, false
	}
	return l.commits[n-1].Version, true
}

// extend adds the commits in now, the first of which must be known, and returns all commits after a version. It fails
// if the known commit has changed.
func (l *listedCommits) extend(after int64, now []deltalog.CommitFile) ([]deltalog.CommitFile, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(now) == 0 || len(l.commits) == 0 {
		return nil, false
	}
	from, at := after+1-l.commits[0].Version, now[0].Version-l.commits[0].Version
	if n := int64(len(l.commits)); from < 0 || at < 0 || at >= n || l.commits[at] != now[0] {
		return nil, false // also if another goroutine has replaced the commits meanwhile
	}
	if known := int64(len(l.commits)) - at; known < int64(len(now)) {
		l.set(append(l.commits, now[known:]...))
	}
	files := slices.Clip(l.commits[from:])
	if n := len(l.commits); n > maxListed {
		l.set(slices.Clone(l.commits[n-maxListed/2:]))
	}
	return files, true
}

// remember keeps a listing, unless a longer one is known: transactions that are far behind gain most from a long one.
func (l *listedCommits) remember(files []deltalog.CommitFile) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(files) > len(l.commits) {
		l.set(slices.Clip(files[max(0, len(files)-maxListed):]))
	}
}

func (l *listedCommits) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.set(nil)
}
