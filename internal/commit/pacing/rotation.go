package pacing

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/gather"
)

// Busy writers write one version each, in turn, if they don't share versions or keep changing the same rows.
//
// Behind a load balancer, a run of versions doesn't pay. The callers move to the writers that wait, so the winner
// commits ever smaller groups, and each of these makes the losers start over. Such a writer signs its versions, and
// waits for all signers whose last version is older than its own. Everybody reads the same log, so all agree on the
// order without a request. A writer whose callers stay with it doesn't sign, because a run is faster than turns.

const (
	// turnTrips is how many round trips a writer has for its turn. It usually needs four: to see the last version, to
	// read its small files and deletion vectors, to write its own, and to commit. It also times claims and offers.
	turnTrips = 12
	// A writer is busy if it has new calls within busyTrips round trips after its version.
	busyTrips = turnTrips / 2
)

// A rotation is what a writer knows about turns.
type rotation struct {
	order   []signer        // by their last versions, the oldest first
	movedAt time.Time       // when the present turn began
	build   time.Duration   // how long the joiners of this writer usually take to build a turn's transactions
	files   map[string]bool // of that turn's versions so far
	held    int             // see HoldTurn

	tookAt time.Time // when this writer last changed rows
	asked  bool      // a call has wanted a version since
	busy   bool      // that call came soon
	calls  int       // of that version
	equal  int       // versions in a row that had as many
	most   int       // calls of any recent version
	mostAt time.Time
}

type signer struct {
	name  string
	seen  time.Time
	files map[string]bool // of its last turn
}

// took records a version that has changed rows for some calls.
func (r *rotation) took(calls int, now time.Time) {
	r.tookAt = now
	r.asked = false
	r.equal++
	if calls != r.calls {
		r.equal = 1
	}
	r.calls = calls
	if calls >= r.most || !lately(r.mostAt, now) {
		r.most, r.mostAt = calls, now
	}
}

// callersStay reports whether the last version and one with some calls both have all of the writer's callers. Calls
// that arrive at random sometimes look like that, too, and a place takes seconds to regain. So a signer waits for more.
func (r *rotation) callersStay(calls int, hasPlace bool) bool {
	const equalToLeave = 3
	return r.calls == calls && r.most == calls && (!hasPlace || r.equal >= equalToLeave)
}

// A Signature is what a version says about its writer.
type Signature struct {
	Writer string `json:"writer,omitempty"`
	Again  bool   `json:"again"` // the writer wants another turn
	// Holder names the writer instead if its turn has further versions. Older releases then go on waiting, too.
	Holder string `json:"holder,omitempty"`

	Files map[string]bool `json:"-"` // the paths of the version's new files
}

// Saw records a signed version, of any writer. Versions must be told in their order. Saw reports whether the version is
// another writer's, and this writer has a turn to come.
func (w *Writer) Saw(s Signature, now time.Time) (awaitsTurn bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := &w.turns
	own := r.place(w.name)
	ahead := own < 0 || r.place(cmp.Or(s.Writer, s.Holder)) <= own // later signers don't extend the wait
	if ahead && (s.Holder == "" || r.files == nil) {               // a turn is extended only once
		r.movedAt = now
	}
	if r.files == nil {
		r.files = map[string]bool{}
	}
	maps.Copy(r.files, s.Files)
	if s.Holder != "" {
		return s.Holder != w.name && own >= 0
	}
	if own < 0 && s.Again { // the signer may have lost to this writer, so one more clash is enough
		w.clashes.last = now
	}
	r.order = slices.DeleteFunc(r.order, func(o signer) bool { return o.name == s.Writer || !lately(o.seen, now) })
	if s.Writer != w.name { // writers that take turns are in a claim's way together
		w.sincePoll++
	}
	if s.Again {
		r.order = append(r.order, signer{s.Writer, now, r.files})
	}
	r.files = nil
	return s.Writer != w.name && r.place(w.name) >= 0
}

// Overlaps reports whether a writer's version changes rows that another signer has written in its last turn. In turns
// nothing conflicts, so only this shows that a clash goes on. changes reports whether it deletes rows of some files.
func (w *Writer) Overlaps(writer string, changes func(files map[string]bool) bool, now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	overlaps := func(o signer) bool { return o.name != writer && lately(o.seen, now) && changes(o.files) }
	return slices.ContainsFunc(w.turns.order, overlaps)
}

// Built records how long the builds of a turn have taken, or one that has lost. A single outlier changes little.
func (w *Writer) Built(took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.turns.build = min(max(took, w.turns.build/2), gather.ReservationTime(w.turns.build))
}

// BuildLimit returns how long a turn waits for a build. That leaves time to commit before [Writer.turnLeft] ends.
func (w *Writer) BuildLimit() time.Duration {
	const spareTrips = 2
	w.mu.Lock()
	defer w.mu.Unlock()
	return 2*w.turns.build + w.timeout(spareTrips)
}

// HoldTurn reserves the writer's next turn for transactions that have yet to be built or committed. Until then the
// writer's versions don't end the turn.
func (w *Writer) HoldTurn() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.turns.held++
}

// ReleaseTurn ends HoldTurn. backlog says that more calls are likely, so that even a first version asks for a turn.
func (w *Writer) ReleaseTurn(backlog bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.turns.held--
	w.turns.busy = w.turns.busy || backlog
}

// turnLeft records that calls want a version, and returns how long they still wait for the next turn of another writer.
// If that turn is missed, the writer forgets all signers ahead of it. A late signer returns with its next version.
func (w *Writer) turnLeft(now time.Time) time.Duration {
	r := &w.turns
	turn := w.timeout(turnTrips)
	if w.clashing(now) { // the other replicas are assumed to be alike
		turn += 2 * r.build
	}
	if !r.asked {
		r.asked = true
		r.busy = now.Sub(r.tookAt) <= w.timeout(busyTrips)
	}
	ahead := r.place(w.name)
	if ahead <= 0 {
		return 0
	}
	left := r.movedAt.Add(turn).Sub(now)
	if left <= 0 || left > 2*turn { // the clock may have been set back
		r.order = r.order[ahead:]
		return 0
	}
	return left
}

// Sign returns the signature of a version that changes rows for some calls, if that needs one. shared says
// that the table has shared versions.
func (w *Writer) Sign(a *Attempts, calls int, shared bool, now time.Time) (s Signature, signs bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := &w.turns
	contended := lately(w.contendedAt, now) || w.othersTakeTurns()
	if shared {
		contended = w.clashing(now)
	}
	hasPlace := r.place(w.name) >= 0
	if r.held > 0 {
		return Signature{Holder: w.name}, hasPlace
	}
	a.calls = calls
	again := contended && r.busy && !r.callersStay(calls, hasPlace)
	return Signature{Writer: w.name, Again: again}, again || hasPlace
}

// OthersTakeTurns reports whether another writer has asked for a turn.
func (w *Writer) OthersTakeTurns() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.othersTakeTurns()
}

func (w *Writer) othersTakeTurns() bool {
	return slices.ContainsFunc(w.turns.order, func(o signer) bool { return o.name != w.name })
}

// place returns how many signers come before a writer, or -1 if it isn't among them.
func (r *rotation) place(name string) int {
	return slices.IndexFunc(r.order, func(o signer) bool { return o.name == name })
}
