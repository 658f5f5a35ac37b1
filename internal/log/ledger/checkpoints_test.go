package ledger

import (
	"context"
	"fmt"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
)

func TestOnlyPlainCharactersKeepTheirSpelling(t *testing.T) {
	plain := regexp.MustCompile(`[-A-Za-z0-9._~!$&'()+,;=:@/]`)
	for r := range rune(0x100) {
		if got := MayBeRespelled("a" + string(r)); got == plain.MatchString(string(r)) {
			t.Errorf("%q: got %t", r, got)
		}
		escaped := fmt.Sprintf("a%%25%%%02X", r)
		if got := MayBeRespelled(escaped); got != (r != '%') {
			t.Errorf("%s: got %t", escaped, got)
		}
	}
}

// These checkpoints are near version 5. Copying changes the time of a file, and rewriting also its size.
var (
	older     = Checkpoint{Version: 4, size: 1}
	current   = Checkpoint{Version: 5, size: 1}
	copied    = Checkpoint{Version: 5, size: 1, modified: 1}
	rewritten = Checkpoint{Version: 5, size: 2, modified: 1}
	newer     = Checkpoint{Version: 6, size: 1}
)

func TestRelationsToTheCurrentCheckpoint(t *testing.T) {
	type relations struct{ supersedes, mayBeCopy, known bool }
	for c, want := range map[Checkpoint]relations{
		older:     {known: true},
		current:   {mayBeCopy: true, known: true},
		copied:    {supersedes: true, mayBeCopy: true, known: true},
		rewritten: {supersedes: true, known: true},
		newer:     {supersedes: true},
	} {
		got := relations{c.Supersedes(current), c.MayBeCopyOf(current), c.UpTo(current.Version).IsListed()}
		if got != want {
			t.Errorf("%+v: got %+v, want %+v", c, got, want)
		}
	}
}

func TestOnlyALaterListingOfItsVersionShowsThatACheckpointIsGone(t *testing.T) {
	for from := older.Version; from <= newer.Version; from++ {
		for _, beganLater := range []bool{false, true} {
			l := New(false)
			before := l.Basis()
			l.SeeCheckpoint(current, 0, before)
			if beganLater {
				before = l.Basis()
			}
			l.SeeCheckpoint(NoCheckpoint, from, before)
			if gone := l.Foreign() != current; gone != (beganLater && from <= current.Version) {
				t.Errorf("from version %d, began later %t: gone=%t", from, beganLater, gone)
			}
		}
	}
}

func TestACheckpointIsForeignUnlessThisProcessWroteThatFile(t *testing.T) {
	for _, tt := range []struct {
		name    string
		written bool
		then    Checkpoint // in the next listing
		want    Checkpoint
	}{
		{"our own", true, current, NoCheckpoint},
		{"another writer was faster", false, current, current},
		{"another writer has replaced it", true, rewritten, rewritten},
		{"another writer has the next", true, newer, newer},
	} {
		l := New(false)
		end := l.Writing(current.Version)
		l.SeeCheckpoint(current, 0, l.Basis())
		end(tt.written)
		l.SeeCheckpoint(tt.then, 0, l.Basis())
		if got := l.Foreign(); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", tt.name, got, tt.want)
		}
	}
}

// The log may have been replaced, so the same versions may have other checkpoints.
func TestEarlierSearchesDontOutliveACheckpoint(t *testing.T) {
	l := New(false)
	for _, keeps := range []bool{true, false} {
		l.SeeCheckpoint(older, 0, l.Basis())
		l.SeeCheckpoint(current, 0, l.Basis())
		keepsPaths := func(context.Context, Search) (bool, error) { return keeps, nil }
		got, err := l.Respelling(t.Context(), older, keepsPaths)
		if err != nil || (got == NoCheckpoint) != keeps {
			t.Errorf("keeps paths %t: %+v, %v", keeps, got, err)
		}
	}
}

func TestPollsForACheckpointFollowTheCommitsOfOthers(t *testing.T) {
	respeller := &action.CommitInfo{}
	respeller.SetString("clientVersion", "delta-rs.py-0.25.0")
	for _, info := range []*action.CommitInfo{nil, respeller} {
		for _, polledAfter := range []time.Duration{0, WatchedFor - 1, WatchedFor} {
			for _, waited := range []time.Duration{hintEvery - 1, hintEvery} {
				synctest.Test(t, func(t *testing.T) {
					l := New(false)
					l.SeeWriter(info)
					time.Sleep(polledAfter)
					l.Hinted(time.Now())
					time.Sleep(waited)
					want := polledAfter < WatchedFor && (info == respeller || waited == hintEvery)
					if got := l.HintDue(); got != want {
						t.Errorf("writer %v, polled after %v, %v ago: due=%t", info, polledAfter, waited, got)
					}
				})
			}
		}
	}
}
