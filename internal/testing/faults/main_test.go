// Package faults tests that a table stays correct if its store or other writers misbehave. The names of the files begin
// with a subject:
//
//   - defaults: each route to a commit beside dropped tables, Spark, and the limit of a commit.
//   - views: logs that contradict what a process knows.
//   - removes: removes of other writers that miss their files.
//   - refusals: stores that refuse one kind of request for good.
//
// Some tests measure the heap, so no test here may run in parallel, or leave a table open.
package faults

import (
	"log/slog"
	"math/rand/v2"
	"runtime/debug"
	"testing"
	"time"

	"go.uber.org/goleak"

	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
)

const day = 24 * time.Hour

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) {
	slog.SetDefault(slog.New(slog.DiscardHandler))
	debug.SetGCPercent(400) // the heap is small, so collections would take a sixth of the time
	goleak.VerifyTestMain(m)
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
