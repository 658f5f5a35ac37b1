// Package costs tests what it costs to select files from a checkpoint. It writes random tables, selects from them in
// simulated time, and compares the answers with a model. Then it checks three laws:
//
//  1. Bytes are the needed pages and dictionaries, plus the gaps that save a request. No byte comes twice.
//  2. Round trips are a constant, plus those bytes divided by the read-ahead. They don't grow with the columns.
//  3. Memory stays within what docs/files.md states, whatever the number of files.
//
// The needed pages come from the model and from the page headers, never from the reader. To try more tables, run
//
//	go test ./internal/testing/costs -seed 100 -tables 300 -timeout 0
//
// With -v, the test prints each cost beside its bound. It measures the heap, so no test here may run in parallel.
package costs

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"go.uber.org/goleak"
)

const (
	usualTables = 9
	shortTables = 2
)

var (
	firstSeed = flag.Uint64("seed", 1, "random seed of the first table")
	tables    = flag.Uint64("tables", 0, "number of tables; 0 means a number that depends on -short")
)

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestLaws(t *testing.T) {
	for i := range tableCount() {
		seed := *firstSeed + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			table := writeTable(t, newModel(seed))
			t.Logf("%+v", *table.model)
			t.Logf("%+v", table.format)
			for _, route := range routes {
				t.Run(route.name, func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { try(t, table, route) })
				})
			}
		})
	}
}

func tableCount() uint64 {
	switch {
	case *tables > 0:
		return *tables
	case testing.Short():
		return shortTables
	}
	return usualTables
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
