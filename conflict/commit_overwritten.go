package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// ErrOverwritten matches every [OverwrittenError].
var ErrOverwritten = errors.New("a commit was overwritten")

// An OverwrittenError reports that a transaction which had been committed is no longer in the log, because another
// writer has replaced its commit. Its changes are lost: apply them again. It is also the event by which a committer
// reports this.
type OverwrittenError struct {
	Version   int64
	TxnID     string // as in [Committed]
	Operation string
	Winner    WinnerInfo // the commit that has taken its place
	Table     string     `json:",omitempty"` // the table's name: see [Observer]
}

func (e *OverwrittenError) Error() string {
	text := fmt.Sprintf(
		"version %d was overwritten: it was committed as transaction %s (%s), and is now %s: the changes "+
			"of that transaction are lost, apply them again; "+
			"writers that don't use conditional writes, such as Delta on Spark before 4.5, must not share a table "+
			"on S3 or in a local directory", e.Version, e.TxnID, e.Operation, e.Winner)
	if e.Table != "" {
		text += " (table " + e.Table + ")"
	}
	return text
}

// Is makes the error match [ErrOverwritten].
func (e *OverwrittenError) Is(target error) bool { return target == ErrOverwritten }

func (*OverwrittenError) event() {}

// NotCompared reports that a committer was closed before it could find out whether its newest commits were overwritten.
type NotCompared struct {
	From, To int64 // versions of these commits
	Err      error
}

func (NotCompared) event() {}

const (
	// compareEvery is the time between comparisons of the newest commits with the log.
	compareEvery = time.Minute
	// closeTimeout is how long Close waits for the store.
	closeTimeout = 5 * time.Second
	// comparedAtOnce is how many commits are read at once if their entries don't tell whether they were overwritten.
	comparedAtOnce = 16
)

// An overwriteWatch compares the newest commits of a committer with the log, in a store where other writers may
// overwrite them. A single listing shows which ones were not: they have the ETag, or the size and time, that the store
// gave them.
type overwriteWatch struct {
	sparkDetector
	periodic bool // the committer will be closed, so work in the background may wait for the next comparison
	closing  context.Context
	close    context.CancelFunc
	running  sync.WaitGroup

	comparing *semaphore.Weighted // held during a comparison

	mu       sync.Mutex
	busy     bool         // a comparison is planned, or running
	timer    *alarm.Timer // of the planned one
	own      []*ownCommit
	compared time.Time // when the last comparison began; before the first one, when the first commit was written
}

// An ownCommit is a commit that was acknowledged.
type ownCommit struct {
	version               int64
	table, txn, operation string
	at                    time.Time
	entry                 logstore.Entry // fields that are unknown are zero; only compare changes it
}

// newWatch returns nil if no other writer overwrites commits in the store.
func newWatch(c *Committer) *overwriteWatch {
	if c.o.Spark == TrustSpark || !storekind.SparkOverwrites(c.log.Guarded()) {
		return nil
	}
	w := &overwriteWatch{c: c, searching: semaphore.NewWeighted(1), comparing: semaphore.NewWeighted(1)}
	w.closing, w.close = context.WithCancel(c.opened)
	return w
}

// add watches a commit.
func (w *overwriteWatch) add(o *ownCommit) {
	o.at = w.c.o.Clock.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closing.Err() != nil {
		return
	}
	w.own = append(w.own, o)
	if w.compared.IsZero() {
		w.compared = o.at
	}
	switch {
	case w.busy:
	case w.periodic:
		w.schedule()
	case o.at.Sub(w.compared) >= compareEvery:
		w.busy = true
		w.running.Add(1)
		go w.tick()
	}
}

// schedule plans the next comparison. By the machine's clock, no goroutine waits for it, so that a committer that is
// never closed leaves nothing behind. The caller holds mu.
func (w *overwriteWatch) schedule() {
	w.busy = true
	w.running.Add(1)
	if w.c.o.Clock == retry.Machine {
		w.timer = alarm.AfterFunc(compareEvery, w.tick)
		return
	}
	go func() {
		began := w.c.o.Clock.Now()
		if err := w.c.o.Clock.Sleep(w.closing, compareEvery); err == nil && w.closing.Err() == nil &&
			w.c.o.Clock.Now().After(began) {
			w.tick()
			return
		}
		defer w.running.Done() // closed, or a clock that stands still
		w.mu.Lock()
		defer w.mu.Unlock()
		w.busy = false
	}()
}

// tick compares in the background, until no commit is left to watch.
func (w *overwriteWatch) tick() {
	defer w.running.Done()
	ctx, cancel := alarm.WithTimeout(w.closing, compareEvery)
	defer cancel()
	_ = w.compare(ctx) // after an error, the next comparison includes the same commits
	w.mu.Lock()
	defer w.mu.Unlock()
	w.busy = false
	if w.periodic && len(w.own) > 0 && w.closing.Err() == nil {
		w.schedule()
	}
}

// end compares for the last time.
func (w *overwriteWatch) end() {
	w.close()
	w.mu.Lock()
	if w.timer != nil && w.timer.Stop() {
		w.running.Done()
	}
	w.timer = nil
	w.mu.Unlock()
	ctx, cancel := alarm.WithTimeout(w.c.opened, closeTimeout)
	defer cancel()
	err := w.compare(ctx)
	w.running.Wait()
	w.mu.Lock()
	own := w.own
	w.own = nil
	w.mu.Unlock()
	if err != nil && len(own) > 0 {
		w.report(NotCompared{From: own[0].version, To: own[len(own)-1].version, Err: err})
	}
}

// compare reports the watched commits that were overwritten, and forgets these and old ones.
func (w *overwriteWatch) compare(ctx context.Context) error {
	if err := w.comparing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer w.comparing.Release(1)
	w.mu.Lock()
	slices.SortFunc(w.own, func(a, b *ownCommit) int { return cmp.Compare(a.version, b.version) })
	own := slices.Clone(w.own)
	w.compared = w.c.o.Clock.Now()
	old := w.compared.Add(-ledger.WatchedFor)
	w.mu.Unlock()
	if len(own) == 0 {
		return nil
	}
	basis := w.c.ledger.Basis()
	lost, err := w.overwritten(ctx, own)
	if err != nil {
		return fmt.Errorf("comparing versions %d to %d with the log: %w",
			own[0].version, own[len(own)-1].version, err)
	}
	w.mu.Lock()
	w.own = slices.DeleteFunc(w.own, func(o *ownCommit) bool { return o.at.Before(old) || lost[o] != nil })
	w.mu.Unlock()
	if len(lost) == 0 || w.isOtherTable(ctx, own, lost) {
		return nil
	}
	for _, o := range own {
		if l := lost[o]; l != nil {
			basis.Contradict(o.version)
			w.see(l)
			w.report(&OverwrittenError{
				Version: o.version, TxnID: o.txn, Operation: o.operation, Winner: InfoOf(l),
				Table: w.c.checker.tableName(),
			})
		}
	}
	return nil
}

// overwritten returns the commits that have taken the place of some of the given ones, which are in order.
func (w *overwriteWatch) overwritten(ctx context.Context, own []*ownCommit) (map[*ownCommit]*deltalog.Commit, error) {
	byName := map[string]*ownCommit{}
	for _, o := range own {
		byName[deltalog.CommitName(o.version)] = o
	}
	// The same listing shows whether the commits of others were overwritten. That doesn't matter after Close.
	listed, err := w.c.log.Relist(ctx, own[0].version, own[len(own)-1].version, w.closing.Err() == nil)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	lost := map[*ownCommit]*deltalog.Commit{}
	g, reading := errgroup.WithContext(ctx)
	g.SetLimit(comparedAtOnce)
	for _, f := range listed {
		o := byName[f.Entry.Name]
		if o == nil || ledger.SameEntry(o.entry, f.Entry) || reading.Err() != nil {
			continue
		}
		g.Go(func() error {
			commit, err := w.c.log.Commit(reading, o.version)
			switch {
			case errors.Is(err, logstore.ErrNotFound): // deleted meanwhile
				return nil
			case err != nil:
				return err
			case Holds(commit, o.txn):
				o.entry = f.Entry // the next listing may not show the entry of the download
				const hadText = true
				w.c.ledger.Settle(o.version, f.Entry, hadText)
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			lost[o] = commit
			return nil
		})
	}
	return lost, g.Wait()
}

// isOtherTable reports whether commits differ because another table has taken the place of this one. Then the version
// before the first of them belongs to the other table, too.
func (w *overwriteWatch) isOtherTable(
	ctx context.Context, own []*ownCommit, lost map[*ownCommit]*deltalog.Commit,
) bool {
	first := own[slices.IndexFunc(own, func(o *ownCommit) bool { return lost[o] != nil })]
	if first.version == 0 {
		return false
	}
	before, err := w.c.checker.snapshotAt(ctx, first.version-1)
	if err != nil {
		return false // a report too many is better than silence
	}
	defer before.Close() // only read: nothing is lost when closing fails
	return before.Metadata.ID != first.table
}
