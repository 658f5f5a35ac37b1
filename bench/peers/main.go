// Command peers runs deltaskip and other tools in turn on the same generated logs, and compares their times. See
// README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
)

// A step is a task for all contestants that support it.
type step struct {
	name    string
	what    string // description for people
	threads int
	unit    string // unit of the throughput
	amount  func(s *settings, answer int64) float64
	agree   bool // all contestants must return the same answer
}

func adds(s *settings, _ int64) float64        { return float64(s.Adds) }
func largeAdds(s *settings, _ int64) float64   { return float64(s.Large) }
func commitAdds(s *settings, _ int64) float64  { return float64(s.Commit) }
func deltaRSAdds(s *settings, _ int64) float64 { return float64(s.DeltaRS) }
func answers(_ *settings, n int64) float64     { return float64(n) }
func one(*settings, int64) float64             { return 1 }

var steps = []step{
	{"kernel range", "a range of one long column, in memory", 1, "adds", adds, true},
	{"kernel pairs", "three (P AND D) pairs, in memory", 1, "adds", adds, true},
	{"kernel prefix", "a string prefix, in memory", 1, "adds", adds, true},
	{"kernel timestamp", "a range of timestamps, in memory", 1, "adds", adds, true},
	{"kernel isnull", "IS NULL, in memory", 1, "adds", adds, true},
	{"kernel large", "a range over the large table, in memory", 1, "adds", largeAdds, true},
	{"kernel large", "the same on two threads", 2, "adds", largeAdds, true},
	{"json 2", "action lines to two columns", 1, "adds", answers, true},
	{"json 16", "action lines to all sixteen columns", 1, "adds", answers, true},
	{"leaves", "four leaves of a checkpoint", 1, "adds", answers, true},
	{"cold struct", "checkpoint on disk to answer, struct statistics", 2, "adds", adds, true},
	{"cold json", "checkpoint on disk to answer, JSON statistics", 2, "adds", adds, true},
	{"cold deltars", "delta-rs's checkpoint on disk to answer", 2, "adds", deltaRSAdds, true},
	{"texts deltars", "delta-rs's statistics in memory to answer", 1, "adds", deltaRSAdds, true},
	{"transaction deltars", "ten keys in an open table, delta-rs's checkpoint", 2, "transactions", one, true},
	{"transaction spark", "ten keys in an open table, Spark's checkpoint", 2, "transactions", one, true},
	{"commit", "one JSON commit on disk to answer", 2, "adds", commitAdds, true},
	{"first struct", "first file that may match, struct statistics", 2, "answers", answers, true},
	{"first json", "first file that may match, JSON statistics", 2, "answers", answers, true},
	{"check cold", "one loser against all winners", 2, "winners", answers, true},
	{"check cached", "the same, winners cached", 2, "winners", answers, true},
	{"append 1", "append one row, in a loop", 2, "commits", answers, false},
	{"append 8", "append one row, eight processes", 2, "commits", answers, false},
	{"append 64", "append one row, 64 goroutines, group commit", 2, "commits", answers, false},
	{"clash random", "clash of two vectors, random rows", 1, "clashes", one, true},
	{"clash runs", "clash of two vectors, runs of rows", 1, "clashes", one, true},
}

// A comparison has the settings of the command.
type comparison struct {
	*harness.Options
	sizes    settings
	dir      string
	markdown bool
}

func main() {
	c := &comparison{Options: harness.Flags(9)}
	flag.StringVar(&c.dir, "dir", filepath.Join(os.TempDir(), "deltaskip-peers"),
		"folder for the generated logs, which later runs reuse")
	flag.BoolVar(&c.markdown, "markdown", false, "print the table as Markdown")
	flag.IntVar(&c.sizes.Adds, "adds", 1_000_000, "number of adds in the tables with a checkpoint")
	flag.IntVar(&c.sizes.Large, "large", 10_000_000, "number of adds in the large table")
	flag.IntVar(&c.sizes.Commit, "commit", 100_000, "number of adds in the table with a single commit")
	flag.IntVar(&c.sizes.DeltaRS, "deltars", 200_000, "number of adds in the table that delta-rs writes")
	flag.IntVar(&c.sizes.Winners, "winners", 1000, "number of winners, commits of 100 adds each")
	flag.IntVar(&c.sizes.Appends, "appends", 80, "number of commits per run of the append steps")
	harness.Main(func(_ context.Context, args []string) error {
		switch {
		case len(args) == 4 && args[0] == "worker": // worker NAME DIR THREADS
			return work(args[1], args[2], args[3])
		case len(args) == 3 && args[0] == "append": // append DIR COMMITS: a process of the step "append 8"
			commits, err := strconv.Atoi(args[2])
			if err != nil {
				return err
			}
			_, err = appendTo(args[1], 1, commits)
			return err
		}
		return c.run()
	})
}

func (c *comparison) run() error {
	s := &c.sizes
	// Each combination of sizes has its own folder.
	sizes := fmt.Sprintf("%d-%d-%d-%d-%d", s.Adds, s.Large, s.Commit, s.Winners, s.DeltaRS)
	dir, err := filepath.Abs(filepath.Join(c.dir, sizes))
	if err != nil {
		return err
	}
	c.dir = dir
	if err := s.make(c.dir, log.Printf); err != nil {
		return err
	}
	t := table.NewWriter()
	t.SetOutputMirror(os.Stdout)
	t.SetStyle(table.StyleLight)
	t.AppendHeader(table.Row{"step", "contestant", "minimum", "median", "per second", "times ours", "peak MiB"})
	for _, st := range steps {
		if !c.Steps.MatchString(st.name) {
			continue
		}
		if err := c.makeByOthers(st); err != nil {
			return err
		}
		log.Printf("%s, %d threads", st.name, st.threads)
		all, err := c.compare(st)
		if err != nil {
			return err
		}
		st.report(t, s, all)
	}
	if c.markdown {
		t.RenderMarkdown()
	} else {
		t.Render()
	}
	return removeAppends(c.dir)
}

// makeByOthers lets delta-rs and Spark write the tables that a step needs.
func (c *comparison) makeByOthers(st step) error {
	bySpark := strings.HasSuffix(st.name, "spark")
	if !bySpark && !strings.HasSuffix(st.name, "deltars") {
		return nil
	}
	if err := c.makeDeltaRS(); err != nil || !bySpark {
		return err
	}
	return c.makeSpark()
}

// removeAppends deletes the tables of the steps that commit.
func removeAppends(dir string) error {
	left, err := filepath.Glob(filepath.Join(dir, "append-*"))
	for _, name := range left {
		err = errors.Join(err, os.RemoveAll(name))
	}
	return err
}

// programs returns the names and command lines of all programs, deltaskip first.
func (c *comparison) programs(threads int) ([]string, map[string][]string) {
	n := strconv.Itoa(threads)
	commands := map[string][]string{
		"C":             {"./limit/range", c.dir, n, fmt.Sprint(c.sizes.Range[0]), fmt.Sprint(c.sizes.Range[1])},
		"kernel (Rust)": {"./kernel/target/release/kernel-worker", c.dir},
		"simdjson": {
			"./simdjson/bounds", filepath.Join(c.dir, textsFile),
			fmt.Sprint(c.sizes.InDeltaRS[0]), fmt.Sprint(c.sizes.InDeltaRS[1]),
		},
	}
	for name := range goPeers {
		commands[name] = []string{harness.Self, "worker", name, c.dir, n}
	}
	for _, name := range []string{"duckdb", "pyarrow", "polars", "delta-rs", "croaring", "spark"} {
		commands[name] = []string{c.Python, "peers.py", name, c.dir, n}
	}
	peers := slices.Sorted(maps.Keys(commands))
	commands["deltaskip"] = []string{harness.Self, "worker", "deltaskip", c.dir, n}
	return append([]string{"deltaskip"}, peers...), commands
}

// compare runs a step on every program that supports it. Programs that fail or disagree are only named.
func (c *comparison) compare(st step) ([]*harness.Contestant, error) {
	var all []*harness.Contestant
	names, commands := c.programs(st.threads)
	for _, name := range names {
		if !c.Programs.MatchString(name) {
			continue
		}
		w, err := startWorker(commands[name], st.threads)
		if errors.Is(err, errNotInstalled) {
			log.Printf("  %s %v", name, err)
			continue
		}
		if err != nil {
			return nil, err
		}
		_, err = w.ask("prepare", st.name)
		if err != nil && !errors.Is(err, errUnsupported) {
			log.Printf("  %s: %v", name, err)
		}
		if errors.Is(err, errUnsupported) || errors.Is(err, errNotInstalled) {
			w.close()
			continue
		}
		defer w.close()
		run := func(bool) (harness.Result, error) { return w.run(st.name) }
		all = append(all, &harness.Contestant{Name: name, Run: run, Err: err})
	}
	race := harness.Race{
		Rounds:   c.Rounds,
		Patience: 15 * time.Second,
		// A program with a JIT compiler may still compile after it has answered, which disturbs the first rounds.
		MinRuns:   3,
		RepeatFor: 20 * time.Millisecond,
		KeepGoing: true,
	}
	if err := race.Run(all); err != nil {
		log.Print("  ", err)
	}
	if err := harness.Agree(all); err != nil && st.agree {
		log.Print("  ", err)
	}
	return all, nil
}

// report adds a step's rows to the table. Ratios compare the contestants' medians with deltaskip's.
func (st step) report(t table.Writer, s *settings, all []*harness.Contestant) {
	var ourRate float64
	for _, c := range all {
		if c.Err != nil || len(c.Results) == 0 {
			t.AppendRow(table.Row{st.what, c.Name, "failed", "", "", "", ""})
			continue
		}
		rate := st.amount(s, max(1, c.Last().Count)) / c.Seconds()
		if c.Name == "deltaskip" {
			ourRate = rate
		}
		ratio := ""
		if ourRate > 0 {
			ratio = fmt.Sprintf("%.2f", ourRate/rate)
		}
		t.AppendRow(table.Row{
			fmt.Sprintf("%s (%d)", st.what, st.threads), c.Name, round(slices.Min(c.Times())), round(c.Seconds()),
			metric(rate) + " " + st.unit, ratio, c.PeakMiB(),
		})
	}
	t.AppendSeparator()
}

// round returns a time with three digits.
func round(seconds float64) time.Duration {
	d := harness.Duration(seconds)
	unit := time.Duration(1)
	for d/unit >= 1000 {
		unit *= 10
	}
	return d.Round(unit)
}

func metric(v float64) string {
	for _, unit := range []struct {
		v float64
		s string
	}{{1e9, " G"}, {1e6, " M"}, {1e3, " k"}} {
		if v >= unit.v {
			return fmt.Sprintf("%.3g%s", v/unit.v, unit.s)
		}
	}
	return fmt.Sprintf("%.3g", v)
}
