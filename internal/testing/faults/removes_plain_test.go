package faults

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/maintenance"
)

// shareOfSeeds returns the seeds of a random test: few, unless all cases are wanted.
func shareOfSeeds(few uint64) (all []uint64) {
	n := allcases.Share(few, 24)
	for i := range n {
		all = append(all, allcases.Seed()*n+i)
	}
	return all
}

func TestNamesDoNotMatterWithoutVectorsAndEscapes(t *testing.T) {
	for _, seed := range shareOfSeeds(2) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			exact := runPlain(t, seed, exactEngine)
			unknown := runPlain(t, seed, unknownEngine)
			for step := range steps {
				if diff := cmp.Diff(exact[step], unknown[step]); diff != "" {
					t.Fatalf("step %d (-exact +unknown):\n%s", step, diff)
				}
			}
		})
	}
}

const steps = 20

// runPlain runs random steps beside another engine. It returns the result and the requests of each.
func runPlain(t *testing.T, seed uint64, engine string) (outcomes [steps][]string) {
	synctest.Test(t, func(t *testing.T) {
		r := rand.New(rand.NewPCG(seed, 1))
		tb := newTable(t, r.IntN(3) == 0) // the feature alone must cost no request
		o := deltaskip.Options{}
		routes := newRoutes(tb, tb.far, o)
		for i := range steps {
			step := plainStep(tb, r, engine, routes, o)
			var err error
			trips, sent := tb.far.Trips(func() {
				err = step()
				synctest.Wait()
			})
			var requests []string
			for _, request := range sent {
				if !strings.Contains(request.Name, "_deltaskip") { // these names are random
					requests = append(requests, fmt.Sprint(request.Op, " ", request.Name))
				}
			}
			slices.Sort(requests)
			requests = slices.Compact(requests) // the order of goroutines decides whether concurrent readers share one
			result := fmt.Sprintln(err, "files:", len(tb.files(tb.version())), "round trips:", trips)
			outcomes[i] = append(requests, result)
		}
	})
	return outcomes
}

// plainStep lets the other engine work, and returns a call of this library.
func plainStep(tb *table, r *rand.Rand, engine string, routes []route, o deltaskip.Options) func() error {
	ctx := tb.Context()
	newFile := func() *action.Add {
		add := tb.newFile("")
		check(tb.store.Put(ctx, add.Path, []byte{0}))
		return add
	}
	for range 1 + r.IntN(3) {
		actions := []action.Action{newFile(), newFile()}
		if files := tb.files(tb.version()); len(files) > 0 && r.IntN(3) > 0 {
			actions = append(actions, removal(pick(r, files...)))
		}
		tb.write(engine, pick(r, "DELETE", "OPTIMIZE"), actions...)
		if r.IntN(3) == 0 {
			tb.checksum()
		}
	}
	version := tb.version()
	switch r.IntN(6) {
	case 0:
		return func() error {
			log := deltalog.Open(tb.far, deltalog.Options{})
			_, err := maintenance.Checkpoint(ctx, log, maintenance.CheckpointOptions{})
			return err
		}
	case 1:
		restore := deltaskip.RestoreOptions{Version: new(version - 1), DryRun: r.IntN(2) == 0}
		return func() error {
			_, err := tb.open(tb.far, o).Restore(ctx, restore)
			return err
		}
	}
	begin := pick(r, routes...)
	id := idOf(pick(r, tb.files(version)...))
	copied := newFile()
	return func() error {
		txn := begin(id)
		return txn.commit([]action.Action{removal(txn.file), copied})
	}
}
