package gather

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheSpareQueueKeepsEachSourceInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		takes := map[string]time.Duration{"a1": 2 * StalledAfter, "b1": 3 * StalledAfter}
		committed := make(chan string, 10)
		begin := func() Group[string] {
			return Group[string]{Admit: func(string) (bool, bool) { return true, true }}
		}
		commit := func(group []string) Outcome[string] {
			time.Sleep(takes[group[0]])
			committed <- strings.Join(group, "+")
			return Outcome[string]{}
		}
		q := &Queue[string]{Begin: begin, Commit: commit, InOrder: func(a, b string) bool { return a[0] == b[0] }}
		q.Spare = &Queue[string]{Begin: begin, Commit: commit}
		q.Join("a1")
		synctest.Wait()
		q.Join("a2")
		q.Join("b1")
		time.Sleep(3 * StalledAfter) // the stall is over, but b1 is still in the spare queue
		q.Join("b2")
		q.Join("b3")
		q.Join("c1")
		if !q.Leave("b3") {
			t.Error("a call can't leave the spare queue")
		}
		q.Close()
		close(committed)
		var order []string
		for group := range committed {
			order = append(order, group)
		}
		if got, want := strings.Join(order, " "), "a1 a2 c1 b1 b2"; got != want {
			t.Errorf("committed %s, want %s", got, want)
		}
	})
}

func TestACallWaitsForItsPredecessorsInBothQueues(t *testing.T) {
	for _, spareTakes := range []time.Duration{StalledAfter / 2, 5 * StalledAfter} {
		synctest.Test(t, func(t *testing.T) {
			// The letters of a call are its sources.
			takes := map[string]time.Duration{"a1": 2 * StalledAfter, "b1": spareTakes}
			committed := make(chan string, 10)
			begin := func() Group[string] {
				admitted := 0
				return Group[string]{Admit: func(string) (bool, bool) {
					admitted++
					return admitted == 1, true
				}}
			}
			commit := func(group []string) Outcome[string] {
				time.Sleep(takes[group[0]])
				committed <- group[0]
				return Outcome[string]{}
			}
			shareSource := func(a, b string) bool { return strings.ContainsAny(a, strings.TrimRight(b, "1234")) }
			q := &Queue[string]{Begin: begin, Commit: commit, InOrder: shareSource}
			q.Spare = &Queue[string]{Begin: begin, Commit: commit}
			for _, call := range []string{"a1", "b1", "a2", "ab3", "a4", "b4"} {
				q.Join(call)
				synctest.Wait()
			}
			q.Close()
			close(committed)
			var order []string
			for call := range committed {
				for _, earlier := range order {
					if shareSource(earlier, call) && earlier[len(earlier)-1] > call[len(call)-1] {
						t.Errorf("%s overtook %s", earlier, call)
					}
				}
				order = append(order, call)
			}
			if len(order) != 6 {
				t.Errorf("committed %v", order)
			}
		})
	}
}
