package silence

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

// A Kind is a way for a store to be silent.
type Kind string

// The kinds of silence.
const (
	Swallowed  Kind = "swallowed"   // one request has no effect, and ends only with its context
	AnswerLost Kind = "answer lost" // one request takes effect, and ends only with its context
	Late       Kind = "late"        // one request ignores its context, and takes effect after the next call
	Outage     Kind = "outage"      // one request and all after it ignore their contexts, until the call has ended
)

// Kinds has all kinds.
var Kinds = []Kind{Swallowed, AnswerLost, Late, Outage}

// A Case chooses the request with which a silence begins. The zero Case has no silence.
type Case struct {
	Kind Kind
	Op   string // the kind of request, as the store's test names it
	N    int    // 1 for the first request of that kind during the call
}

func (c Case) String() string { return fmt.Sprintf("%s %d %s", c.Op, c.N, c.Kind) }

// A Trouble carries out a case. The store asks it about each request.
type Trouble struct {
	Case
	over chan struct{}
	end  func() // closes over

	mu       sync.Mutex
	counting bool
	counts   map[string]int
	met      bool
}

// NewTrouble returns the trouble for one run.
func NewTrouble(c Case) *Trouble {
	t := &Trouble{Case: c, over: make(chan struct{}), counts: map[string]int{}}
	t.end = sync.OnceFunc(func() { close(t.over) })
	return t
}

// Meet returns what happens to a request.
func (t *Trouble) Meet(op string) bucket.Silence {
	t.mu.Lock()
	defer t.mu.Unlock()
	chosen := t.met && t.Kind == Outage
	if t.counting {
		t.counts[op]++
		chosen = chosen || op == t.Op && t.counts[op] == t.N
	}
	if !chosen {
		return bucket.Silence{}
	}
	t.met = true
	switch t.Kind {
	case Swallowed:
		return bucket.Silence{Swallowed: true}
	case AnswerLost:
		return bucket.Silence{AnswerLost: true}
	}
	return bucket.Silence{Until: t.over}
}

func (t *Trouble) count(on bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counting = on
}

// Cases returns a case for each kind of silence and each request that the trouble has counted.
func (t *Trouble) Cases() (cases []Case) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, op := range slices.Sorted(maps.Keys(t.counts)) {
		for n := range t.counts[op] {
			for _, kind := range Kinds {
				cases = append(cases, Case{kind, op, n + 1})
			}
		}
	}
	return cases
}
