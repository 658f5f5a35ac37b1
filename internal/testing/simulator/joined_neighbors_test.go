package simulator

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

// crowd lets some callers change a key for as long as meanwhile runs. No call may take ten seconds.
func (b *guestBook) crowd(j *conflict.Joiner[int, *entry], callers, key int, meanwhile func()) {
	var over atomic.Bool
	var all sync.WaitGroup
	for range callers {
		all.Go(func() {
			for !over.Load() {
				e := &entry{keys: []int{key}}
				if b.call(j, e, 10*time.Second); e.err != nil {
					b.t.Errorf("a call of the crowd: %v", e.err)
					return
				}
				time.Sleep(time.Millisecond)
			}
		})
		time.Sleep(7 * time.Millisecond)
	}
	meanwhile()
	over.Store(true)
	all.Wait()
}

func TestAnImpatientCallerStarvesNoJoinedCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGuestBook(t, false)
		j := b.open(bucket.Line{Trip: joinedTrip}, joinedTrip)
		b.crowd(j, 30, 0, func() {
			for began := time.Now(); time.Since(began) < 12*time.Second; {
				b.call(j, &entry{keys: []int{0}}, 90*time.Millisecond)
			}
		})
	})
}

// The rival heeds no claims, and wants only the second key of one call. That call commits once the rival has stopped.
func TestAJoinedCallThatKeepsLosingHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGuestBook(t, false)
		j := b.open(bucket.Line{Trip: joinedTrip}, joinedTrip)
		rival := b.open(bucket.Line{Trip: joinedTrip / 2}, 0).Committer
		b.crowd(j, 30, 0, func() {
			var racing sync.WaitGroup
			defer racing.Wait()
			racing.Go(func() {
				for began := time.Now(); time.Since(began) < 14*time.Second; time.Sleep(joinedTrip) {
					txn, err := signBook(t.Context(), rival.Index(), []*entry{{keys: []int{1}}})
					if err == nil {
						_, err = rival.Commit(t.Context(), txn)
					}
					if err != nil && !errors.Is(err, conflict.ErrConflict) {
						t.Error(err)
					}
				}
			})
			time.Sleep(time.Second)
			loser := &entry{number: 1, keys: []int{0, 1}}
			if b.call(j, loser, 30*time.Second); loser.err != nil {
				t.Error(loser.err)
			}
		})
		got := b.read(rival.Log())
		if got["key 0, call 1"] != 1 || got["key 1, call 1"] != 1 {
			t.Errorf("the table has %v", got)
		}
	})
}

func TestAnErrorOfAllJoinedCallsCostsFewBuilds(t *testing.T) {
	const calls = 100
	for _, tt := range []struct {
		err    error
		builds int
	}{
		{errors.New("access denied"), calls + 10},
		{&conflict.Conflict{Kind: conflict.UnsupportedFeature}, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newGuestBook(t, false)
			j := b.open(bucket.Line{Trip: joinedTrip}, joinedTrip)
			entries := entriesOfOneKey(calls)
			for _, e := range entries {
				e.bad = tt.err
			}
			sendAll(t.Context(), j, entries)
			for _, e := range entries {
				if e.err != tt.err {
					t.Errorf("call %d: %v", e.number, e.err)
				}
			}
			if len(b.builds) > tt.builds {
				t.Errorf("%v: %d builds, want at most %d", tt.err, len(b.builds), tt.builds)
			}

			b.builds = nil
			sendAll(t.Context(), j, entriesOfOneKey(calls))
			if len(b.builds) != 2 {
				t.Errorf("%d builds after the error has passed, want 2", len(b.builds))
			}
		})
	}
}

func TestJoinedCallsMayChangeNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGuestBook(t, false)
		committed, err := b.open(bucket.Line{}, 0).Commit(t.Context(), []int{0}, &entry{})
		if err != nil || committed.Version != 1 {
			t.Errorf("version %d: %v", committed.Version, err)
		}
	})
}

// onlyTurns is a [stormCount] that ignores the reports of many lost races.
type onlyTurns struct{ stormCount }

func (o onlyTurns) Observe(ctx context.Context, e conflict.Event) {
	if storm, ok := e.(conflict.StormSeen); ok && strings.Contains(storm.String(), "take turns") {
		o.stormCount.Observe(ctx, e)
	}
}

func TestOnlyWritersThatTakeTurnsAreAdvisedToShare(t *testing.T) {
	for _, tt := range []struct {
		properties map[string]string
		busyRival  bool
		want       int64
	}{
		{},
		{busyRival: true, want: 1},
		{busyRival: true, properties: map[string]string{conflict.SharedVersionsProperty: "false"}},
	} {
		t.Run(fmt.Sprint(tt), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &guestBook{t: t}
				store := b.store.Store(bucket.Line{Trip: joinedTrip})
				columns := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)
				log := deltalog.Open(store, deltalog.Options{})
				_, err := definition.Create(t.Context(), log, columns, definition.Options{Properties: tt.properties})
				if err != nil {
					t.Fatal(err)
				}
				var warnings atomic.Int64
				var o conflict.GroupOptions
				o.Observer = stormCount{&warnings}
				if tt.properties != nil { // lost races are reported in any table, and chance decides how many there are
					o.Observer = onlyTurns{stormCount{&warnings}}
				}
				committer, err := conflict.OpenCommitter(t.Context(), store, o)
				if err != nil {
					t.Fatal(err)
				}
				defer committer.Close()
				build := func(ctx context.Context, entries []*entry) (*conflict.Transaction, error) {
					return signBook(ctx, committer.Index(), entries)
				}
				b.crowd(&conflict.Joiner[int, *entry]{Committer: committer, Build: build}, 10, 0, func() {
					if tt.busyRival {
						b.crowd(b.open(bucket.Line{Trip: joinedTrip}, 0), 10, 1, func() { time.Sleep(6 * time.Second) })
						return
					}
					outsider := b.open(bucket.Line{}, 0)
					for range 3 {
						time.Sleep(3070 * time.Millisecond)
						b.call(outsider, &entry{keys: []int{7}}, 0)
					}
				})
				if got := warnings.Load(); got != tt.want {
					t.Errorf("%d warnings, want %d", got, tt.want)
				}
			})
		})
	}
}
