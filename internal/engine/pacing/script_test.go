package pacing_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/deltaskip/deltaskip/internal/engine/pacing"
)

// TestScripts plays the scripts in testdata. -rewrite updates their output, but no bound and no expected step.
//
//	scenario for=30s [seeds=12] [shared] [interval=1s]
//	writers names=(a,b) [trip=50ms]
//	load on=(a,b) [name=all] [callers=8 [pause=3s] [burst=1]] [rate=2] [from=0s] [until=30s]
//	kill writer=a at=5s
//	hot from=5s
//	pause at=5s for=2s
//
// A scenario holds for the commands after it. With hot, all calls change one row. Loads are balanced at random.
//
//	trace [seed=0] [from=0s] [until=30s] [of=a] [only=(wins,loses)] [never=(claims)]
//
// prints the steps of one play, and a repeated wait only once. Its input has steps that must occur, in their order.
// Nothing may come between the steps of one line, which commas separate.
//
//	measure [load=all] [from=0s] [until=30s] [window=5s] [min-rate=20] [max-wait=5s]
//
// prints calls a second, and the longest call. The bounds hold for each seed, and the rate for each window.
func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var s *scenario
		var plays []*world
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			switch d.Cmd {
			case "scenario":
				s = parseScenario(t, d)
				plays = nil
			case "trace":
				return trace(t, d, playToEnd(t, s, arg(t, d, "seed", 0), true))
			case "measure":
				for seed := len(plays); seed < s.seeds; seed++ {
					plays = append(plays, playToEnd(t, s, seed, false))
				}
				return measure(t, d, plays)
			default:
				d.Fatalf(t, "unknown command %q", d.Cmd)
			}
			return ""
		})
	})
}

type scenario struct {
	text             string
	length, interval time.Duration // no call begins after length
	shared           bool
	seeds            int
	setup            []func(*world)
}

// arg removes an argument from a command, and returns its value or a default.
func arg[T any](t *testing.T, d *datadriven.TestData, key string, value T) T {
	if flag, isFlag := any(&value).(*bool); isFlag {
		*flag = d.HasArg(key)
	} else {
		d.MaybeScanArgs(t, key, &value)
	}
	d.CmdArgs = slices.DeleteFunc(d.CmdArgs, func(a datadriven.CmdArg) bool { return a.Key == key })
	return value
}

// rejectOtherArgs keeps a misspelled bound from passing.
func rejectOtherArgs(t *testing.T, d *datadriven.TestData) {
	if len(d.CmdArgs) > 0 {
		d.Fatalf(t, "unknown arguments of %s: %v", d.Cmd, d.CmdArgs)
	}
}

func parseLine(t *testing.T, line string) *datadriven.TestData {
	cmd, args, err := datadriven.ParseLine(strings.TrimSpace(line))
	if err != nil {
		t.Fatal(err)
	}
	return &datadriven.TestData{Pos: line, Cmd: cmd, CmdArgs: args}
}

func parseScenario(t *testing.T, d *datadriven.TestData) *scenario {
	defer rejectOtherArgs(t, d)
	s := &scenario{
		text:     d.Pos + "\n" + d.Input,
		length:   arg(t, d, "for", 30*time.Second),
		interval: arg(t, d, "interval", time.Duration(0)),
		shared:   arg(t, d, "shared", false),
		seeds:    arg(t, d, "seeds", 12),
	}
	for line := range strings.Lines(d.Input) {
		s.setup = append(s.setup, s.parseSetup(t, parseLine(t, line)))
	}
	return s
}

func (s *scenario) parseSetup(t *testing.T, d *datadriven.TestData) func(*world) {
	defer rejectOtherArgs(t, d)
	switch d.Cmd {
	case "writers":
		names := arg(t, d, "names", []string{})
		trip := arg(t, d, "trip", 50*time.Millisecond)
		return func(w *world) {
			for _, name := range names {
				w.processes[name] = &process{world: w, writer: pacing.NewWriter(name), trip: trip}
			}
		}
	case "load":
		l := &load{
			name:    arg(t, d, "name", "all"),
			writers: arg(t, d, "on", []string{}),
			callers: arg(t, d, "callers", 0),
			burst:   arg(t, d, "burst", 1),
			pause:   arg(t, d, "pause", time.Duration(0)),
			rate:    arg(t, d, "rate", 0),
			from:    arg(t, d, "from", time.Duration(0)),
			until:   arg(t, d, "until", s.length),
		}
		return func(w *world) { w.start(l) }
	case "kill":
		name := arg(t, d, "writer", "")
		at := arg(t, d, "at", time.Duration(0))
		return func(w *world) { w.schedule(at, w.processes[name].kill) }
	case "hot":
		from := arg(t, d, "from", time.Duration(0))
		return func(w *world) { w.schedule(from, func() { w.hot = true }) }
	case "pause":
		at := arg(t, d, "at", time.Duration(0))
		length := arg(t, d, "for", time.Second)
		return func(w *world) { w.schedule(at, func() { w.pause(length) }) }
	}
	d.Fatalf(t, "unknown part of a scenario")
	return nil
}

// playToEnd requires that all calls of living writers commit, and that all work ends.
func playToEnd(t *testing.T, s *scenario, seed int, tracing bool) *world {
	w := play(s, uint64(seed), tracing)
	for _, c := range w.calls {
		if !c.committed && !c.process.dead {
			t.Fatalf("seed %d: the call to %s at %v didn't commit:\n%s", seed, c.process.writer.Name(), c.began, s.text)
		}
	}
	if len(w.events) > 0 {
		t.Fatalf("seed %d: writers are still at work after %v:\n%s", seed, w.clock, s.text)
	}
	return w
}

func trace(t *testing.T, d *datadriven.TestData, w *world) string {
	from := arg(t, d, "from", time.Duration(0))
	until := arg(t, d, "until", w.length)
	only := arg(t, d, "only", []string{""})
	writer := arg(t, d, "of", "")
	never := arg(t, d, "never", []string{})
	rejectOtherArgs(t, d)
	var out strings.Builder
	last := map[string]string{}
	for _, l := range w.trace {
		repeated := last[l.writer] == l.text && strings.HasPrefix(l.text, "waits")
		if l.at < from || l.at > until || repeated || writer != "" && l.writer != writer {
			continue
		}
		last[l.writer] = l.text
		begins := func(verb string) bool { return strings.HasPrefix(l.text, verb) }
		if slices.ContainsFunc(never, begins) {
			t.Errorf("%s: %s %s at %v", d.Pos, l.writer, l.text, l.at)
		}
		if slices.ContainsFunc(only, begins) {
			fmt.Fprintf(&out, "%.3f %s %s\n", l.at.Seconds(), l.writer, l.text)
		}
	}
	rest := out.String()
	for step := range strings.Lines(d.Input) {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.TrimSpace(step)), ", ", `.*\n\S+ `)
		found := regexp.MustCompile(" " + pattern).FindStringIndex(rest)
		if found == nil {
			t.Errorf("%s: the trace lacks the step %q", d.Pos, step)
			break
		}
		rest = rest[found[1]:]
	}
	return out.String()
}

func measure(t *testing.T, d *datadriven.TestData, plays []*world) string {
	name := arg(t, d, "load", "all")
	from := arg(t, d, "from", time.Duration(0))
	until := arg(t, d, "until", plays[0].length)
	window := arg(t, d, "window", until-from)
	minRate := arg(t, d, "min-rate", 0.0)
	maxWait := arg(t, d, "max-wait", budget)
	rejectOtherArgs(t, d)
	var rates []float64
	var waits []time.Duration
	for seed, w := range plays {
		counts := make([]int, (until-from)/window)
		var longest time.Duration
		for _, c := range w.calls {
			if c.load.name != name || !c.committed || c.ended < from || c.began > until {
				continue
			}
			longest = max(longest, c.ended-c.began)
			if i := int((c.ended - from) / window); i < len(counts) {
				counts[i]++
			}
		}
		rate := float64(slices.Min(counts)) / window.Seconds()
		if rate < minRate || longest > maxWait || longest == 0 {
			t.Errorf("%s: seed %d is out of bounds: %.1f calls a second, longest wait %v", d.Pos, seed, rate, longest)
		}
		rates = append(rates, rate)
		waits = append(waits, longest)
	}
	slices.Sort(rates)
	slices.Sort(waits)
	median := len(plays) / 2
	return fmt.Sprintf("calls a second: median %.1f, worst %.1f\nlongest wait: median %.1fs, worst %.1fs",
		rates[median], rates[0], waits[median].Seconds(), slices.Max(waits).Seconds())
}

// With -v, this test prints the mixes with the longest waits, in the form of scripts.
func TestRandomMixesEndAndRepeat(t *testing.T) {
	const mixes = 20
	for _, header := range []string{"scenario for=20s", "scenario for=20s shared"} {
		var longest time.Duration
		var worst string
		for seed := range mixes {
			d := parseLine(t, header)
			d.Input = randomMix(rand.NewPCG(uint64(seed), 1))
			s := parseScenario(t, d)
			w := playToEnd(t, s, seed, true)
			if !slices.Equal(w.trace, playToEnd(t, s, seed, true).trace) {
				t.Fatalf("seed %d: two plays differ:\n%s", seed, s.text)
			}
			for _, c := range w.calls {
				if c.ended-c.began > longest {
					longest = c.ended - c.began
					worst = fmt.Sprintf("to %s at %v, seed %d:\n%s", c.process.writer.Name(), c.began, seed, s.text)
				}
			}
		}
		t.Logf("the longest wait is %v, for the call %s", longest, worst)
	}
}

// randomMix returns the lines of a scenario with two to eight writers.
func randomMix(random *rand.PCG) string {
	oneOf := func(choices ...string) string { return choices[below(random, len(choices))] }
	names := strings.Split("abcdefgh", "")[:2+below(random, 7)]
	var out strings.Builder
	for rest := names; len(rest) > 0; {
		replicas := 1 + below(random, len(rest))
		service := strings.Join(rest[:replicas], ",")
		rest = rest[replicas:]
		fmt.Fprintf(&out, "writers names=(%s) trip=%s\n", service, oneOf("10ms", "50ms", "50ms", "150ms"))
		fmt.Fprintf(&out, "load on=(%s) %s\n", service,
			oneOf("callers=1", "callers=16", "rate=2", "rate=20", "callers=4 burst=3 pause=3s"))
	}
	if below(random, 3) == 0 {
		fmt.Fprintf(&out, "kill writer=%s at=%ds\n", oneOf(names...), 1+below(random, 15))
	}
	if below(random, 4) == 0 {
		fmt.Fprintf(&out, "pause at=%ds for=1s\n", below(random, 15))
	}
	return out.String()
}
