package keytable

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
)

type (
	call  = Call[rune, string, int]
	group = Group[rune, string, int]
)

// A queue plays the goroutines of all groups, so the test decides the order of their steps.
type queue struct {
	Table[rune, string, int]
	t       *testing.T
	started chan *group
}

type answer struct {
	result int
	err    error
}

func play(t *testing.T, test func(*testing.T, *queue)) {
	synctest.Test(t, func(t *testing.T) { test(t, &queue{t: t, started: make(chan *group, 10)}) })
}

func (q *queue) start(g *group) {
	if g != nil {
		q.started <- g
	}
}

// send makes a call that wants each letter of keys, and returns when it waits.
func (q *queue) send(ctx context.Context, keys string) <-chan answer {
	answers := make(chan answer, 1)
	go func() {
		result, err := q.Await(&call{Context: ctx, Keys: []rune(keys), Value: keys}, q.start)
		answers <- answer{result, err}
	}()
	synctest.Wait()
	return answers
}

// begin makes a call that gets a group at once.
func (q *queue) begin(keys string) *group {
	q.send(q.t.Context(), keys)
	return <-q.started
}

// seal seals a group, and compares its calls with want.
func (q *queue) seal(g *group, want string) {
	q.t.Helper()
	var got []string
	for _, c := range q.Seal(g) {
		got = append(got, c.Value)
	}
	if strings.Join(got, " ") != want {
		q.t.Errorf("the group has the calls %q, want %q", got, want)
	}
}

// drain finishes some groups, and all that follow them.
func (q *queue) drain(groups ...*group) {
	for _, g := range groups {
		for g != nil {
			g = q.Finish(g, 0, nil)
		}
	}
}

func TestCallsThatWaitForAKeyShareTheNextResult(t *testing.T) {
	play(t, func(t *testing.T, q *queue) {
		first := q.begin("a")
		q.seal(first, "a")
		waiting := []<-chan answer{q.send(t.Context(), "a"), q.send(t.Context(), "ab")}
		q.drain(q.begin("c")) // a free key doesn't wait

		next := q.Finish(first, 1, nil)
		q.seal(next, "a ab")
		if q.Finish(next, 2, nil) != nil {
			t.Error("a call is left")
		}
		for _, answers := range waiting {
			if got := <-answers; got != (answer{result: 2}) {
				t.Errorf("got %v", got)
			}
		}
	})
}

func TestACallerLeavesAtOnceUnlessATransactionHasItsCall(t *testing.T) {
	play(t, func(t *testing.T, q *queue) {
		ctx, leave := context.WithCancel(t.Context())
		sealed := q.send(ctx, "a")
		g := <-q.started
		q.seal(g, "a")
		waiting := q.send(ctx, "a")
		leave()
		synctest.Wait()
		if got := <-waiting; got.err != ErrLeft || len(sealed) > 0 {
			t.Errorf("the waiting call got %v, and the sealed one has %d answers", got, len(sealed))
		}

		q.Unseal(g)
		if got := <-sealed; got.err != ErrLeft || g.Context.Err() == nil {
			t.Errorf("got %v, and the group's context has the error %v", got, g.Context.Err())
		}
	})
}

func TestOnlyFreshGroupsAreAbsorbed(t *testing.T) {
	type step = func(*queue, *group)
	seal := func(q *queue, g *group) { q.Seal(g) }
	for _, tt := range []struct {
		name  string
		steps []step
		want  string
	}{
		{"new", nil, "a b ab"},
		{"sealed", []step{seal}, "a"},
		{"unsealed", []step{seal, (*queue).Unseal}, "a b ab"},
		{"lost", []step{seal, (*queue).Lose}, "a"},
		{"lost, and unsealed later", []step{seal, (*queue).Lose, seal, (*queue).Unseal}, "a"},
		{"shrunk, and unsealed later", []step{seal, (*queue).Retreat, seal, (*queue).Unseal}, "a"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			play(t, func(t *testing.T, q *queue) {
				g := q.begin("a")
				other := q.begin("b")
				for _, step := range tt.steps {
					step(q, other)
				}
				q.send(t.Context(), "ab")
				q.seal(g, tt.want)
				q.drain(g, other)
			})
		})
	}
}

func TestASearchEndsAtTheCallThatFails(t *testing.T) {
	play(t, func(t *testing.T, q *queue) {
		g := q.begin("a")
		q.send(t.Context(), "ab")
		bad := q.send(t.Context(), "ac")
		q.send(t.Context(), "ad")
		q.seal(g, "a ab ac ad")
		q.Unseal(g)
		q.Bisect(g)
		q.seal(g, "a ab")

		g = q.Finish(g, 1, nil)
		q.seal(g, "ac")
		g.Blame()
		refusal := errors.New("refused")
		g = q.Finish(g, 0, refusal)
		if got := <-bad; got.err != refusal {
			t.Errorf("got %v", got)
		}
		q.seal(g, "ad")
		q.drain(g)
	})
}

func TestRiskFollowsPopularKeys(t *testing.T) {
	play(t, func(t *testing.T, q *queue) {
		popular := q.begin("a")
		other := q.begin("b")
		if got := q.Risk(popular); got != NoRisk {
			t.Errorf("a single call has risk %d", got)
		}
		q.send(t.Context(), "a")
		q.send(t.Context(), "a")
		q.seal(popular, "a a a")
		if q.Risk(popular) != ContendedKey || q.Risk(other) != UnknownKeys {
			t.Errorf("the risks are %d and %d", q.Risk(popular), q.Risk(other))
		}
		q.drain(popular, other)
	})
}
