package ledger

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
)

// Views of any age ask while checkpoints appear. A view is doubted just if a respelling one lies in its range.
func TestRespellingAgainstAModel(t *testing.T) {
	at := func(version int64) Checkpoint { return CheckpointOf(version, entry("")) }
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		l := New(false)
		var respells []bool // by version
		searches := 0
		keepsPaths := func(_ context.Context, s Search) (bool, error) {
			searches++
			i := slices.Index(respells[s.From.Version:s.To.Version+1], true)
			if i >= 0 {
				l.SeeRespeller(s.From.Version + int64(i))
			}
			return i < 0, nil
		}
		for newest := range int64(20) {
			respells = append(respells, random.IntN(12) == 0)
			l.SeeCheckpoint(at(newest), 0, l.Basis())
			known := random.Int64N(newest + 1)
			want := NoCheckpoint
			if known < newest && slices.Contains(respells[known:], true) {
				want = at(newest)
			}
			searches = 0
			for range random.IntN(3) {
				got, err := l.Respelling(t.Context(), at(known), keepsPaths)
				if got != want || err != nil || searches > 1 {
					t.Fatalf("seed %d, from %d of %v: %v, %v, %d searches", seed, known, respells, got, err, searches)
				}
			}
		}
	}
}

func TestRespellersAreKnownByTheirCommits(t *testing.T) {
	for client, want := range map[string]bool{
		"delta-rs.0.9.0": true, "delta-rs.0.26.2": true, "delta-rs.py-0.25.5": true,
		"delta-rs.0.27.0": false, "delta-rs.py-1.0.0": false, "other": false,
	} {
		info := &action.CommitInfo{}
		info.SetString("clientVersion", client)
		if Respells(info) != want {
			t.Errorf("%s: want %t", client, want)
		}
	}
}

func TestCallersShareASearchUnlessItsCheckpointIsDeleted(t *testing.T) {
	for listed, want := range map[Checkpoint][]Search{
		newer:   {{From: older, To: newer}},
		current: {{From: older, To: newer}, {From: older, To: current}},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := New(false)
			l.SeeCheckpoint(newer, 0, l.Basis())
			var searches []Search
			keepsPaths := func(_ context.Context, s Search) (bool, error) {
				searches = append(searches, s)
				time.Sleep(time.Second)
				l.SeeCheckpoint(listed, 0, l.Basis())
				return true, nil
			}
			var callers sync.WaitGroup
			for range 2 {
				callers.Go(func() {
					if got, err := l.Respelling(t.Context(), older, keepsPaths); got != NoCheckpoint || err != nil {
						t.Errorf("%+v, %v", got, err)
					}
				})
			}
			callers.Wait()
			if !slices.Equal(searches, want) {
				t.Errorf("got %+v, want %+v", searches, want)
			}
		})
	}
}
