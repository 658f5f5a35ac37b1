package gather

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// recording returns a queue of numbers whose commits take a second. Only numbers of one sign fit together, and a group
// with 13 fails.
func recording(committed *[][]int) *Queue[int] {
	return &Queue[int]{
		Begin: func() Group[int] {
			first := 0
			return Group[int]{Admit: func(n int) (joins, complete bool) {
				if first == 0 {
					first = n
				}
				return first*n > 0, false
			}}
		},
		Commit: func(group []int) Outcome[int] {
			time.Sleep(time.Second)
			if len(group) > 1 && slices.Contains(group, 13) {
				return Outcome[int]{Split: true}
			}
			*committed = append(*committed, group)
			return Outcome[int]{Took: time.Second}
		},
	}
}

// Invariants 1, 2 and 3.
func TestCallsThatWaitTogetherAreOneGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var committed [][]int
		q := recording(&committed)
		q.Join(1)
		synctest.Wait()
		for _, n := range []int{2, -1, 3, 13, 4, -2, 5} {
			q.Join(n)
		}
		if q.Leave(1) || !q.Leave(4) {
			t.Error("a call may leave until its group begins to commit")
		}
		q.Close()
		if got, want := fmt.Sprint(committed), "[[1] [2 3] [13] [5] [-1 -2]]"; got != want || q.Join(6) {
			t.Errorf("the groups were %s, want %s and none after Close", got, want)
		}
	})
}

func TestAGroupWaitsForCallersThatAreAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var committed [][]int
		q := recording(&committed)
		commit := q.Commit
		q.Commit = func(group []int) Outcome[int] {
			outcome := commit(group)
			outcome.Away = 400 * time.Millisecond
			return outcome
		}
		q.Join(1)
		synctest.Wait()
		q.Join(2)
		time.Sleep(1300 * time.Millisecond)
		q.Join(3)
		q.Close()
		if got, want := fmt.Sprint(committed), "[[1] [2 3]]"; got != want {
			t.Errorf("the groups were %s, want %s", got, want)
		}
	})
}

func TestAGroupWaitsForReturningCallersWhileTheyKeepArriving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var committed [][]int
		q := recording(&committed)
		q.Join(1)
		synctest.Wait()
		for n := 2; n <= 5; n++ {
			q.Join(n)
		}
		time.Sleep(3 * time.Second)
		for n, pause := range []time.Duration{0, maxGap / 2, maxGap * 2 / 3, 3 * maxGap} {
			time.Sleep(pause)
			q.Join(6 + n)
		}
		q.Close()
		if got, want := fmt.Sprint(committed), "[[1] [2 3 4 5] [6 7 8] [9]]"; got != want {
			t.Errorf("the groups were %s, want %s", got, want)
		}
	})
}
