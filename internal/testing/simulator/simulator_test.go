package simulator

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
)

var (
	runsFlag = flag.Int("runs", 0, "runs of the simulator in each mode; 0 means a few")
	seedFlag = flag.Uint64("seed", 1, "seed of the first run")
	modeFlag = flag.String("mode", "", "the only mode to run; empty means all")
)

// TestSimulator plays many runs in each mode. If a run fails, the test prints the command that repeats it.
func TestSimulator(t *testing.T) {
	runs := cmp.Or(*runsFlag, allcases.Share(2, 60))
	for m, mode := range Modes {
		if *modeFlag != "" && *modeFlag != mode.Name {
			continue
		}
		t.Run(mode.Name, func(t *testing.T) {
			mem := memory.NewCheckedAllocator(memory.DefaultAllocator)
			defer mem.AssertSize(t, 0)
			mode.Options.Memory = mem
			first := *seedFlag
			if *runsFlag == 0 { // with few runs, each mode gets other seeds
				first += allcases.Share(uint64(m*runs), 0)
			}
			var total, calm Report
			start := time.Now()
			for i := range runs {
				synctest.Test(t, func(t *testing.T) {
					c := Config{Seed: first + uint64(i), Mode: mode, Slow: true}
					c.Turns = c.Seed%4 == 1
					r, err := Run(t.Context(), c)
					total.Add(r)
					if !r.Faults {
						calm.Add(r)
					}
					if err != nil {
						t.Fatalf(
							"go test ./internal/testing/simulator -run TestSimulator -mode %s -seed %d -runs 1\n%v",
							mode.Name, c.Seed, shortest(t.Context(), c, err))
					}
				})
			}
			t.Logf("%s, %.1f ms each", summary(runs, total, calm),
				float64(time.Since(start).Microseconds())/1000/float64(runs))
		})
	}
}

// shortest leaves out transactions as long as the run still fails.
func shortest(ctx context.Context, c Config, err error) error {
	var a *Anomaly
	if !errors.As(err, &a) {
		return err
	}
	c.Skip = map[int64]bool{}
	for again := true; again; {
		again = false
		for n := int64(1); n <= MaxTransactions; n++ {
			if c.Skip[n] {
				continue
			}
			c.Skip[n] = true
			if _, shorter := Run(ctx, c); errors.As(shorter, &a) {
				err, again = shorter, true
			} else {
				delete(c.Skip, n)
			}
		}
	}
	return fmt.Errorf("without transactions %v: %w", slices.Sorted(maps.Keys(c.Skip)), err)
}

// summary summarizes all runs. It only counts conflicts in runs without faults, because faults cause additional ones.
func summary(runs int, all, r Report) string {
	share := func(n int) string { return fmt.Sprintf("%d (%.1f %%)", n, 100*float64(n)/float64(r.Transactions)) }
	text := fmt.Sprintf(
		"%d runs: %d transactions, %d commits, %d conflicts, %d unknown, %d failed; without faults %d transactions, "+
			"of which %s are in conflict; for an oracle %s, of which %s would do the same if their files were written "+
			"again; for one that knows the reads alone %s",
		runs, all.Transactions, all.Commits, all.Conflicts, all.Unknown, all.Failed, r.Transactions,
		share(r.Conflicts), share(r.Conflicts-r.Needless), share(r.Redoable), share(r.Conflicts-r.Blameless))
	type why struct {
		what string
		n    int
	}
	var list []why
	for k, n := range r.Why {
		list = append(list, why{k, n})
	}
	slices.SortFunc(list, func(a, b why) int {
		if a.n != b.n {
			return b.n - a.n
		}
		return strings.Compare(a.what, b.what)
	})
	for _, w := range list[:min(len(list), 12)] {
		text += fmt.Sprintf("\n    needless %s: %d", w.what, w.n)
	}
	return text
}

// replay plays a run in simulated time, so that the speed of the machine can't affect it.
func replay(t *testing.T, c Config) (r *run) {
	synctest.Test(t, func(t *testing.T) {
		var err error
		if r, err = play(t.Context(), c); err != nil {
			t.Fatalf("seed %d, mode %s: %v", c.Seed, c.Mode.Name, err)
		}
	})
	return r
}

// expectSameHistory reports the first line in which the histories of two runs differ.
func expectSameHistory(t *testing.T, a, b *run) {
	t.Helper()
	first := strings.SplitAfter(a.history(), "\n") // only the last element is empty
	second := strings.SplitAfter(b.history(), "\n")
	for i := range first {
		if first[i] != second[i] {
			t.Errorf("seed %d: two runs differ after\n%sone has   %q\nthe other %q",
				a.Seed, strings.Join(first[:i], ""), first[i], second[i])
			return
		}
	}
}

// TestRunsRepeat checks that a seed and a mode determine everything.
func TestRunsRepeat(t *testing.T) {
	for seed := range uint64(cmp.Or(*runsFlag, allcases.Share(1, 3)) * len(Modes)) {
		c := Config{Seed: seed, Mode: Modes[int(seed)%len(Modes)]}
		expectSameHistory(t, replay(t, c), replay(t, c))
	}
}

// TestTurns checks that runs have claims, pauses and dead holders, and that a seed determines those without faults.
func TestTurns(t *testing.T) {
	var total Report
	for seed := range uint64(cmp.Or(*runsFlag, allcases.Share(8, 24))) {
		c := Config{Seed: seed, Mode: Modes[1], Turns: true}
		r := replay(t, c)
		total.Add(r.report)
		if !r.faulty {
			expectSameHistory(t, r, replay(t, c))
		}
	}
	t.Logf("%d claims, %d pauses, %d deaths, %d waits", total.Claims, total.Pauses, total.Deaths, total.Held)
	if total.Claims <= total.Pauses || total.Deaths == 0 || total.Held == 0 {
		t.Error("the runs lack one of these")
	}
}

// In this run, a committer begins after the announcement of a pause, and then gets a transaction from before it.
func TestPauseThatIsOlderThanTheTail(t *testing.T) {
	rearranged := Modes[slices.IndexFunc(Modes, func(m Mode) bool { return m.Name == "rearranged" })]
	synctest.Test(t, func(t *testing.T) {
		if _, err := Run(t.Context(), Config{Seed: 2193, Mode: rearranged, Turns: true}); err != nil {
			t.Error(err)
		}
	})
}

// TestTransactionsAskForRows compares runs in which the checker compares rows for all transactions with runs in which
// each transaction asks for it.
func TestTransactionsAskForRows(t *testing.T) {
	forAll := Modes[len(Modes)-1]
	onRequest := Mode{Name: forAll.Name, ByRows: true}
	for seed := range uint64(cmp.Or(*runsFlag, allcases.Share(4, 12))) {
		want := replay(t, Config{Seed: seed, Mode: forAll})
		got := replay(t, Config{Seed: seed, Mode: onRequest})
		expectSameHistory(t, want, got)
	}
}

// TestLocalStore plays runs on a local file system.
func TestLocalStore(t *testing.T) {
	for seed := range allcases.Share[uint64](1, 2) {
		for _, mode := range []Mode{Modes[0], Modes[len(Modes)-1]} {
			store, err := logstore.OpenLocal(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			if _, err := Run(t.Context(), Config{Seed: seed, Mode: mode, Store: store}); err != nil {
				t.Errorf("seed %d, mode %s: %v", seed, mode.Name, err)
			}
		}
	}
}
