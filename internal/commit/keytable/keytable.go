// Package keytable decides which calls run together, by the keys that they want. It is the queue of a conflict.Joiner,
// and knows nothing about the log.
//
// A key is busy while a group of calls has it. A call waits only while one of its keys is busy, or reserved by an older
// call.
//
//	Await ──► waiting ──► in a group ── Seal ──► in a transaction ── Finish ──► answered
//	             ▲             │   ▲                   │
//	             └── Bisect, ──┘   └── Unseal, Lose, ──┘
//	                 Retreat           Retreat
package keytable

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/commit/pacing"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
)

// LossesToSplit is the number of conflicts after which a group is first halved, or its only call frees its keys. It
// has made a claim by then, so its rival may heed no claims, and want the key of only one call.
const LossesToSplit = 5

const (
	// maxJoined limits the calls of one transaction.
	maxJoined = 1000
	// missesToReserve is how often a call sees one of its keys become free, while another is busy, before later calls
	// wait behind it. If they always did, each busy key would hold up the keys of all its calls, and so on.
	missesToReserve = 2
	// chanceRepeats is how often a group may repeat keys although none is popular.
	chanceRepeats = 1
)

// ErrLeft is the answer of a call whose context has ended while no transaction had it.
var ErrLeft = errors.New("the caller has left")

// A Table forms groups of calls, and gives the calls their answers. K is the type of keys, V that of a call's value,
// and R that of a group's result. The zero Table works.
type Table[K comparable, V, R any] struct {
	Waits holdup.Record // of all groups

	mu       sync.Mutex
	waiting  []*Call[K, V, R] // the oldest first
	busy     map[K]*Group[K, V, R]
	reserved map[K]bool
	lapse    *alarm.Timer // of the reservation that lapses next; may be nil
	onLapse  func()

	contended map[K]bool // some keys that two calls have wanted at once, or that have lost
	grownAt   time.Time  // when that set last got a new key
	popularAt time.Time  // when a group last had a popular key
}

// A Call is what a caller passes to [Table.Await], once. Its exported fields don't change after that.
type Call[K comparable, V, R any] struct {
	Context context.Context
	Keys    []K
	Value   V
	Alone   bool // it has kept losing, and joins no other call
	Races   bool // it has also let others have its keys

	// Table.mu protects these.
	group    *Group[K, V, R] // nil while the call waits
	misses   int
	lastRun  time.Duration // of the last group that had one of its keys
	answered bool

	done   chan struct{} // closed when the fields below are set
	result R
	err    error
}

// A Group is the calls that become one transaction. One goroutine runs it, and ends it with [Table.Finish]. Its
// exported fields never change.
type Group[K comparable, V, R any] struct {
	Context context.Context // ends when no call is left
	Cancel  context.CancelFunc
	HasKeys bool
	Races   bool // as its only call does
	began   time.Time

	// Once the group runs, only its goroutine uses these.
	losses int
	search search

	// Table.mu protects these.
	calls   []*Call[K, V, R]
	keys    []K  // that are busy for it
	repeats int  // how often a call has entered with a key that the group had
	limit   int  // of calls
	sealed  bool // a transaction has the calls, so only the group's goroutine answers them
	apart   bool // it has lost or shrunk, or its call is alone, so no other group may take its calls
}

// Losses returns how often the group has lost. One that takes over a search inherits losses.
func (g *Group[K, V, R]) Losses() int { return g.losses }

// Blame records that the group's only call may have caused the error with which the group will finish.
func (g *Group[K, V, R]) Blame() { g.search.found = true }

// isFresh reports whether another group may absorb all calls.
func (g *Group[K, V, R]) isFresh() bool { return !g.sealed && !g.apart }

// A search looks for the call that makes a transaction fail. It passes from group to group.
type search struct {
	suspects     int  // how many calls are left: the group's own, and then the first that wait
	hasCommitted bool // some calls were committed, so the error doesn't hit all
	found        bool // the group's only call may have caused the error
}

func (c *Call[K, V, R]) hasLeft() bool { return c.Context.Err() != nil }

// answer lets the caller go on, unless it has an answer already. The caller of answer holds Table.mu.
func (c *Call[K, V, R]) answer(result R, err error) {
	if c.answered {
		return
	}
	c.answered = true
	c.result, c.err = result, err
	close(c.done)
}

// fail is like answer, without a result.
func (c *Call[K, V, R]) fail(err error) {
	var none R
	c.answer(none, err)
}

// Await queues a call, and returns its answer. start must give a new group its goroutine, and ignore nil.
//
// If the call's context ends, the error is [ErrLeft]. But a call of a sealed group waits for that group's goroutine.
func (t *Table[K, V, R]) Await(c *Call[K, V, R], start func(*Group[K, V, R])) (R, error) {
	defer holdup.Behind(c.Context, &t.Waits).End()
	c.done = make(chan struct{})
	start(t.arrive(c, start))
	select {
	case <-c.done:
	case <-c.Context.Done():
		start(t.leave(c))
		<-c.done
	}
	return c.result, c.err
}

// arrive gives a call a group of its own, or lets it wait. start runs the groups that form when reservations lapse.
func (t *Table[K, V, R]) arrive(c *Call[K, V, R], start func(*Group[K, V, R])) *Group[K, V, R] {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.onLapse = func() { start(t.readmit()) } // also a call that gets a group may have to wait later
	if !t.blocks(c, nil) {
		return t.enter(c, nil)
	}
	t.waiting = append(t.waiting, c)
	return nil
}

func (t *Table[K, V, R]) readmit() *Group[K, V, R] {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.admit(nil)
}

// blocks reports whether a call has to wait instead of entering a group, which may be nil.
func (t *Table[K, V, R]) blocks(c *Call[K, V, R], g *Group[K, V, R]) bool {
	if g != nil && (c.Alone || len(g.calls) >= g.limit) {
		return true
	}
	return slices.ContainsFunc(c.Keys, func(key K) bool {
		return t.reserved[key] || t.busy[key] != nil && t.busy[key] != g
	})
}

// enter puts a call into a group, or into a new one if g is nil. It returns the group.
func (t *Table[K, V, R]) enter(c *Call[K, V, R], g *Group[K, V, R]) *Group[K, V, R] {
	if g == nil {
		g = &Group[K, V, R]{limit: maxJoined, HasKeys: len(c.Keys) > 0, Races: c.Races, began: time.Now()}
		g.Context, g.Cancel = context.WithCancel(t.Waits.Attach(context.WithoutCancel(c.Context)))
	}
	c.group = g
	if c.Alone {
		g.limit = 1
		g.apart = true
	}
	g.calls = append(g.calls, c)
	for _, key := range c.Keys {
		if t.busy[key] == nil {
			put(&t.busy, key, g)
			g.keys = append(g.keys, key)
			continue
		}
		g.repeats++
		t.noteContended(key)
		if g.repeats > chanceRepeats {
			t.popularAt = time.Now()
		}
	}
	return g
}

func (t *Table[K, V, R]) noteContended(key K) {
	if t.contended[key] {
		return
	}
	if len(t.contended) == maxJoined { // the most popular keys are soon back
		clear(t.contended)
	}
	put(&t.contended, key, true)
	t.grownAt = time.Now()
}

// A Risk says how likely a group is to lose while replicas clash, if it is built outside of a turn.
type Risk uint8

// These are the risks, from the lowest.
const (
	NoRisk       Risk = iota // no key is popular, so only a few calls lose
	FreeKeys                 // only other keys are contended
	UnknownKeys              // its keys aren't known to be contended, but further ones keep proving to be
	ContendedKey             // it has one
)

// Risk returns the risk of a group while replicas clash.
func (t *Table[K, V, R]) Risk(g *Group[K, V, R]) Risk {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case g.repeats <= chanceRepeats && time.Since(t.popularAt) >= pacing.Memory:
		return NoRisk
	case slices.ContainsFunc(g.keys, func(key K) bool { return t.contended[key] }):
		return ContendedKey
	case time.Since(t.grownAt) < pacing.Memory:
		return UnknownKeys
	}
	return FreeKeys
}

// admit moves the calls that need not wait any longer into a group, as enter does. If the group is full, the others
// wait for its end.
func (t *Table[K, V, R]) admit(g *Group[K, V, R]) *Group[K, V, R] {
	clear(t.reserved)
	var lapses []time.Duration
	var blocked []*Call[K, V, R]
	for _, c := range t.waiting {
		t.absorb(c, g)
		if !t.blocks(c, g) {
			g = t.enter(c, g)
			continue
		}
		blocked = append(blocked, c)
		if left := t.reservationLeft(c); left > 0 {
			lapses = append(lapses, left)
			for _, key := range c.Keys {
				put(&t.reserved, key, true)
			}
		}
	}
	t.waiting = blocked
	if t.lapse != nil {
		t.lapse.Stop()
	}
	if len(lapses) > 0 {
		t.lapse = alarm.AfterFunc(slices.Min(lapses), t.onLapse)
	}
	return g
}

// reservationLeft returns for how long a waiting call still reserves its keys. The time counts from the start of the
// groups that it waits for, so a slow group holds up the call's other keys only once.
func (t *Table[K, V, R]) reservationLeft(c *Call[K, V, R]) time.Duration {
	if c.misses < missesToReserve {
		return 0
	}
	var spent time.Duration
	for _, key := range c.Keys {
		if g := t.busy[key]; g != nil {
			spent = max(spent, time.Since(g.began))
		}
	}
	return gather.ReservationTime(c.lastRun) - spent
}

// leave answers a call whose context has ended, unless a transaction has it.
func (t *Table[K, V, R]) leave(c *Call[K, V, R]) *Group[K, V, R] {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.answered || c.group != nil && c.group.sealed {
		return nil
	}
	if g := c.group; g != nil {
		t.dropLeft(g)
		return nil
	}
	c.fail(ErrLeft)
	t.waiting = slices.DeleteFunc(t.waiting, func(other *Call[K, V, R]) bool { return other == c })
	if c.misses < missesToReserve {
		return nil
	}
	return t.admit(nil)
}

// dropLeft answers the callers that have left a group. No transaction that has them can take effect.
func (t *Table[K, V, R]) dropLeft(g *Group[K, V, R]) {
	g.calls = slices.DeleteFunc(g.calls, func(c *Call[K, V, R]) bool {
		if c.hasLeft() {
			c.fail(ErrLeft)
		}
		return c.answered
	})
	if len(g.calls) == 0 {
		g.Cancel()
	}
}

// free frees the keys of a group that ends.
func (t *Table[K, V, R]) free(g *Group[K, V, R]) {
	for _, key := range g.keys {
		delete(t.busy, key)
	}
	g.keys = nil
}

// Seal returns the calls for a group's next transaction. Calls that wait for the group's keys join it first.
func (t *Table[K, V, R]) Seal(g *Group[K, V, R]) []*Call[K, V, R] {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.dropLeft(g)
	for had := 0; g.HasKeys && had < len(g.calls); { // new keys may connect the group to further calls
		had = len(g.calls)
		t.admit(g)
	}
	g.sealed = true
	return slices.Clone(g.calls)
}

// absorb moves other fresh groups into g, if only they keep a call out of g. The call would otherwise miss the turn.
func (t *Table[K, V, R]) absorb(c *Call[K, V, R], g *Group[K, V, R]) {
	isOwn := func(key K) bool { return t.busy[key] == g }
	isHeld := func(key K) bool { return t.reserved[key] || t.busy[key] != nil && !t.busy[key].isFresh() }
	if g == nil || c.Alone || !slices.ContainsFunc(c.Keys, isOwn) || slices.ContainsFunc(c.Keys, isHeld) {
		return
	}
	for _, key := range c.Keys {
		if other := t.busy[key]; other != nil && other != g && len(g.calls)+len(other.calls) < g.limit {
			t.free(other)
			for _, moved := range other.calls {
				t.enter(moved, g)
			}
			other.calls = nil
		}
	}
}

// Tell answers a caller that leaves while its transaction is being written.
func (t *Table[K, V, R]) Tell(c *Call[K, V, R], unknown error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c.fail(unknown)
}

// Unseal records that a group's transaction is not committed, and never will be.
func (t *Table[K, V, R]) Unseal(g *Group[K, V, R]) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unseal(g)
}

// Lose is like [Table.Unseal], after a conflict that counts. No other group takes the calls from now on, because it
// would forget the loss.
func (t *Table[K, V, R]) Lose(g *Group[K, V, R]) {
	t.mu.Lock()
	defer t.mu.Unlock()
	g.losses++
	g.apart = true
	t.unseal(g)
}

func (t *Table[K, V, R]) unseal(g *Group[K, V, R]) {
	g.sealed = false
	t.dropLeft(g)
	for _, key := range g.keys {
		t.noteContended(key)
	}
}

// shrink limits a group to its first n calls. The others wait again, ahead of all later calls.
func (t *Table[K, V, R]) shrink(g *Group[K, V, R], n int) {
	g.sealed = false
	g.apart = true
	g.limit = min(n, len(g.calls))
	for _, c := range g.calls[g.limit:] {
		c.group = nil
	}
	t.waiting = slices.Concat(g.calls[g.limit:], t.waiting)
	g.calls = g.calls[:g.limit]
}

// largerHalf rounds up, because a step of a search that fails is faster than one that commits.
func largerHalf(n int) int { return (n + 1) / 2 }

// Retreat unseals a group whose transaction was too slow for a caller, and keeps the half that is less likely to leave.
// After a stall, the oldest caller is always about to leave, so no slow transaction of all calls would ever commit.
func (t *Table[K, V, R]) Retreat(g *Group[K, V, R]) {
	t.mu.Lock()
	defer t.mu.Unlock()
	oldestHasLeft := g.calls[0].hasLeft()
	g.search.suspects = 0
	t.dropLeft(g)
	half := len(g.calls) / 2
	if oldestHasLeft {
		g.calls = slices.Concat(g.calls[half:], g.calls[:half])
	}
	t.shrink(g, len(g.calls)-half)
}

// Bisect begins or narrows a binary search for the call that makes a group fail.
func (t *Table[K, V, R]) Bisect(g *Group[K, V, R]) {
	t.mu.Lock()
	defer t.mu.Unlock()
	g.search.suspects = len(g.calls)
	t.shrink(g, largerHalf(g.search.suspects))
}

// Finish answers the calls of a group, and frees its keys. It returns the next group, which the caller
// must start, or nil. That group takes over an unfinished search.
func (t *Table[K, V, R]) Finish(g *Group[K, V, R], result R, err error) *Group[K, V, R] {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range g.calls {
		c.answer(result, err)
	}
	for _, c := range t.waiting {
		if slices.ContainsFunc(c.Keys, func(key K) bool { return t.busy[key] == g }) {
			c.misses++
			c.lastRun = time.Since(g.began)
		}
	}
	t.free(g)
	g.calls = nil
	next := t.admit(nil)
	switch {
	case next == nil:
	case err == nil && g.search.suspects > g.limit:
		next.search.suspects = g.search.suspects - g.limit
		next.losses = min(g.losses, LossesToSplit-1)
		next.search.hasCommitted = true
		t.shrink(next, largerHalf(next.search.suspects))
	case g.search.found && !g.search.hasCommitted: // the error may hit all calls, and a search would be slower
		t.shrink(next, 1)
	}
	return next
}

// put sets a key of a map that may be nil.
func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}
