package conflict

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/internal/run/cleanup"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/run/host"
)

// A table can be dropped and created again under its writers. The next version of the old table is then a free name in
// the new log, and the store accepts it. So a version is written only after a small read has confirmed the table. That
// read starts with the transaction, and takes no time of its own:
//
//	transaction    begin ── write data files ──────── queue ─┬─ write the version
//	confirmation   read a known commit, and compare it ──────┘
//
// No store can make a write depend on another file. A drop between the read and the write therefore goes unnoticed, and
// leaves a stray commit in the new log. A read of that commit would confirm the old table forever. So the committer
// reads an older one, the witness. The next confirmation then fails, and commit_strays.go deletes the stray commit.

const (
	// confirmedFor is how long a confirmation holds after its response.
	confirmedFor = logtail.ConfirmedFor
	// sharedTrips is for how many of its own round trips a confirmation also serves the transactions that begin later.
	// One version takes about that many, so a busy committer doesn't read more often than it writes.
	sharedTrips = 4
	// witnessAge is the least age of a new witness. A drop lists the files first, and spares the commits that are
	// written while it deletes, so the witness has to be older than the drop. At twice this age it is replaced, which
	// is before a clean-up may delete it.
	witnessAge = logtail.SparedAge / 3
)

// A confirmation is one comparison of the log with what the committer knows.
type confirmation struct {
	number  int64          // counts from 1
	history history        // that the compared commits belong to
	newest  *deltalog.Head // the newest version that was known when it began
	began   instant
	done    chan struct{}

	// These are set before done is closed, under the confirmer's mutex.
	ended   instant        // zero while the read is in flight
	changed *deltalog.Head // the version that the log no longer has; nil if there is none
	err     error          // why there is no answer

	// That mutex also protects these.
	used   bool      // a write has relied on it
	needed time.Time // when a write began to wait for it, or would have without a head start; zero if none did
}

// A confirmer makes the confirmations of one committer. It is safe for concurrent use.
type confirmer struct {
	waits    holdup.Record
	c        *Committer
	life     context.Context
	stop     context.CancelFunc
	running  *cleanup.Owner
	announce func(polls bool) int64 // is expectAfter, for the other users of the log

	mu      sync.Mutex
	newest  *confirmation // nil before the first one
	passed  *confirmation // the newest one that has confirmed the table
	wroteAt instant       // when the last write ended

	history     history
	witness     *deltalog.Head
	successor   *deltalog.Head // the next witness
	successorAt instant
	unconfirmed []ownWrite // the writes that no later confirmation has followed
}

func newConfirmer(c *Committer) *confirmer {
	k := &confirmer{c: c}
	k.announce = k.expectAfter
	k.life, k.stop = context.WithCancel(k.waits.Attach(c.opened))
	k.running = cleanup.NewOwner(k.life)
	return k
}

// close ends the reads in flight.
func (k *confirmer) close() {
	k.stop()
	k.running.Wait()
}

// expect is called when a transaction begins. It returns the number of the first confirmation that counts for that
// transaction, or 0 if it has started none.
func (k *confirmer) expect() int64 { return k.expectAfter(false) }

// expectAfter is like expect. polls says that the transaction polls the log, which compares the newest commit.
func (k *confirmer) expectAfter(polls bool) int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	if r := k.newest; r != nil && k.isShared(r) {
		return r.number
	}
	if r := k.start(polls); r != nil {
		return r.number
	}
	return 0
}

// isShared reports whether a confirmation may serve a transaction that begins now. The caller holds mu.
func (k *confirmer) isShared(r *confirmation) bool {
	if r.inFlight() {
		return true
	}
	return r == k.passed && !r.used && k.c.since(r.began) < r.sharedFor()
}

// sharedFor returns how long a confirmation that has ended is shared.
func (r *confirmation) sharedFor() time.Duration { return min(sharedTrips*r.trip(), confirmedFor) }

func (r *confirmation) trip() time.Duration { return r.ended.machine.Sub(r.began.machine) }

func (r *confirmation) inFlight() bool { return r.ended.machine.IsZero() }

// renew starts a confirmation if the last one would expire before a write that has yet to wait.
func (k *confirmer) renew() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if r := k.newest; r != nil && !r.inFlight() && k.c.since(r.ended) >= confirmedFor/2 {
		k.start(false)
	}
}

// await returns a confirmation that has ended and still holds, with at least the given number. It returns nil if there
// is nothing to compare. The caller writes next.
func (k *confirmer) await(ctx context.Context, number int64) (*confirmation, error) {
	defer holdup.Behind(ctx, &k.waits).End()
	for {
		r, isOwn := k.choose(number)
		if r == nil {
			return nil, nil
		}
		select {
		case <-r.done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if holds := k.use(r); holds || isOwn { // otherwise it is worth another read
			return r, r.err
		}
	}
}

// choose returns the confirmation to wait for. isOwn says that it has started only now.
func (k *confirmer) choose(number int64) (r *confirmation, isOwn bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case k.passed != nil && number > 0 && k.passed.number >= number && k.holds(k.passed):
		return k.passed, false
	case k.newest != nil && k.newest.inFlight():
		r = k.newest
	default:
		r, isOwn = k.start(false), true
	}
	if r != nil && r.needed.IsZero() {
		r.needed = time.Now()
	}
	return r, isOwn
}

// use ends the sharing of a confirmation that has ended, and reports whether it holds.
//
// Transactions that write no files have nothing to hide their read behind. If they follow each other closely, the next
// read therefore starts now, beside this write.
func (k *confirmer) use(r *confirmation) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	r.used = true
	isBusy := k.c.since(k.wroteAt) < r.sharedFor()
	wasInSeries := !r.needed.IsZero() && r.ended.machine.Sub(r.needed) > r.trip()/2
	if wasInSeries && isBusy && r == k.newest && r == k.passed {
		if next := k.start(false); next != nil {
			next.needed = next.began.machine
		}
	}
	return k.holds(r)
}

// holds reports whether a confirmation that has ended has an answer that is still valid.
func (k *confirmer) holds(r *confirmation) bool {
	return r.err == nil && r.history == k.c.tail.history() && k.c.since(r.ended) < confirmedFor
}

// start starts a confirmation. It returns nil if the committer knows no commit, or has a catalog. The caller holds mu.
func (k *confirmer) start(polled bool) *confirmation {
	newest, history := k.c.tail.newestCommit()
	if newest == nil || k.c.arbiter != nil {
		return nil
	}
	r := &confirmation{number: 1, history: history, newest: newest, began: k.c.now(), done: make(chan struct{})}
	if k.newest != nil {
		r.number = k.newest.number + 1
	}
	k.newest = r
	if k.witness == nil || history != k.history || ledger.BasisOf(k.witness).Outdated() {
		k.history = history
		k.witness = newest
		k.successor = nil
	}
	compared := []*deltalog.Head{k.witness}
	// A backup that has been restored may still have the witness. That takes a while in which nothing was committed.
	wasIdle := k.c.since(k.c.tail.lastEnd().at) >= confirmedFor
	if wasIdle && !polled && newest.Version != k.witness.Version {
		compared = append(compared, newest)
	}
	if !k.running.Go(func() { k.run(k.life, r, compared) }) {
		go k.run(k.c.opened, r, compared) // a closed Committer can still commit
	}
	if w := k.c.watch; w != nil {
		k.running.Go(func() { w.searchAhead(k.life, newest, history) })
	}
	return r
}

// run compares some versions with the log, and ends a confirmation.
func (k *confirmer) run(ctx context.Context, r *confirmation, compared []*deltalog.Head) {
	errs := make([]error, len(compared))
	var comparing sync.WaitGroup
	for i, known := range compared {
		comparing.Go(func() {
			defer host.Recover(&errs[i])
			errs[i] = k.c.log.CheckWritable(ctx, known)
		})
	}
	comparing.Wait()

	defer close(r.done)
	i := slices.IndexFunc(errs, func(err error) bool { return errors.Is(err, deltalog.ErrReplaced) })
	if i >= 0 { // this can't wait for the next write: strays may keep the program from beginning a transaction
		k.c.deleteStrays(ctx, k.doubtAll())
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	r.ended = k.c.now()
	if i >= 0 {
		r.changed = compared[i]
	} else if r.err = errors.Join(errs...); r.err == nil {
		k.pass(r)
	}
}

// pass records that the log still had the witness, so all commits that were known before belong to its table. The
// caller holds mu.
func (k *confirmer) pass(r *confirmation) {
	k.passed = r
	k.unconfirmed = slices.DeleteFunc(k.unconfirmed, func(w ownWrite) bool {
		return w.confirmed.history == r.history && w.after < r.number
	})
	if k.successor != nil && k.c.since(k.successorAt) >= witnessAge {
		k.witness = k.successor
		k.successor = nil
	}
	if k.successor == nil {
		k.successor = r.newest
		k.successorAt = r.began
	}
}
