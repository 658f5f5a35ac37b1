// Package costs tests what it costs to select files from a checkpoint, and to read all of its actions. It writes random
// tables with Arrow's writer and with ours, reads them in simulated time, and compares the answers with a model. Then
// it checks four laws:
//
//  1. Bytes are the needed pages and dictionaries, plus the gaps that save a request. No byte comes twice.
//  2. Round trips are a constant, plus those bytes divided by the read-ahead. They don't grow with the columns.
//  3. Memory stays within what docs/files.md states, whatever the number of files and threads.
//  4. Requests are one for each run of close pages, plus a few for each MiB. Short chunks share theirs.
//
// The needed pages come from the model and from the page headers, never from the reader. To try more tables, run
//
//	go test ./internal/testing/costs -seed 100 -tables 300 -timeout 0
//
// With -v, the test prints each cost beside its bound. It measures the heap, so no test here may run in parallel.
package costs

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

const (
	usualTables      = 9
	fewTables        = 2
	tablesPerOwn     = 4 // for so many tables of Arrow's writer, our own writes one
	tablesPerActions = 4 // the usual run reads all actions of only one in so many
)

var (
	firstSeed = flag.Uint64("seed", 1, "random seed of the first table")
	tables    = flag.Uint64("tables", 0, "number of tables; 0 means a few")
)

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestLaws(t *testing.T) {
	for i := range tableCount() {
		seed := *firstSeed + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			table := writeTable(t, newModel(seed))
			table.describe(t)
			table.tryAll(t, slices.Concat(routes, table.fullListings()))
			if isThorough() || seed%tablesPerActions == tablesPerActions-1 {
				table.tryAll(t, actionRoutes)
			}
		})
	}
}

func TestLawsOfOwnCheckpoints(t *testing.T) {
	for i := range max(1, tableCount()/tablesPerOwn) {
		seed := *firstSeed + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			table := writeOwnTable(t, seed)
			table.describe(t)
			table.tryAll(t, slices.Concat(routes, actionRoutes))
		})
	}
}

func (tb *table) describe(t *testing.T) {
	t.Logf("%+v", *tb.model)
	t.Logf("%+v", tb.format)
}

func (tb *table) tryAll(t *testing.T, routes []route) {
	for _, route := range routes {
		simulate(t, route.name, func(t *testing.T) { try(t, tb, route) })
	}
}

// isThorough reports whether each table gets all of its routes, however long they take.
func isThorough() bool { return *tables > 0 }

// scaled returns the number of files for a random table. The default run has smaller tables of the same shapes.
func scaled(files int) int {
	const divisor = 6
	if isThorough() {
		return files
	}
	return allcases.Share(files/divisor, files)
}

func tableCount() uint64 {
	return cmp.Or(*tables, allcases.Share[uint64](fewTables, usualTables))
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
