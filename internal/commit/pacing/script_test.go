package pacing_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/deltaskip/deltaskip/internal/commit/pacing"
)

// TestScripts plays the scripts in testdata. -rewrite updates their output, but no expected step.
//
//	scenario for=30s [shared] [interval=1s]
//	writers names=(a,b) [trip=50ms]
//	load on=(a,b) [callers=8] [rate=2] [from=0s] [until=30s]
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
func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var s *scenario
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			switch d.Cmd {
			case "scenario":
				s = parseScenario(t, d)
			case "trace":
				return trace(t, d, playToEnd(t, s, arg(t, d, "seed", 0)))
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

// rejectOtherArgs keeps a misspelled argument from passing.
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
			writers: arg(t, d, "on", []string{}),
			callers: arg(t, d, "callers", 0),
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
func playToEnd(t *testing.T, s *scenario, seed int) *world {
	w := play(s, uint64(seed))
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
