package silence

import (
	"context"
	"errors"
	"flag"
	"math/rand/v2"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	goleak.VerifyTestMain(m)
}

var (
	seed      = flag.Uint64("seed", 1, "chooses the share of the cases")
	everyCase = flag.Bool("every-case", false, "also play all cases of the longest calls, and all refusals")
)

// limited returns the first of many cases, unless the flag asks for all.
func limited(cases []Case) []Case {
	const most = 16
	if *everyCase {
		return cases
	}
	return cases[:min(most, len(cases))]
}

// draw returns a few random cases. If all are wanted, it returns all, except for the longest calls.
func draw(random *rand.Rand, call Call, cases []Case, few int) []Case {
	random.Shuffle(len(cases), func(i, j int) { cases[i], cases[j] = cases[j], cases[i] })
	if call.readds || call.combines {
		cases = limited(cases)
	}
	return cases[:allcases.Share(few, len(cases))]
}

const trip = 50 * time.Millisecond

// stageFor returns a stage in the simulated bucket. Call it in a bubble.
func stageFor(f *Fixture, c Case) Stage {
	files, trouble := memstore.New(), NewTrouble(c)
	silence := func(op bucket.Op) bucket.Silence { return trouble.Meet(string(op)) }
	s := Stage{
		Fixture: f, Trouble: trouble, Healthy: files, Grace: 2 * time.Second,
		Troubled: bucket.Over(files).Connect(bucket.Line{Trip: trip, Timing: bucket.Even, Silence: silence}),
		Settle:   func() { time.Sleep(2 * time.Second) },
	}
	if c.Kind == Outage {
		s.Deadline = 3 * time.Second
	}
	return s
}

func TestEveryCall(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 0))
	for _, call := range Calls {
		t.Run(call.Name, func(t *testing.T) {
			fixture, want, cases := rehearse(t, call)
			for _, c := range draw(random, call, cases, 1) {
				inBubble(t, c, func(ctx context.Context) error { return stageFor(fixture, c).Play(ctx, call, want) })
			}
		})
	}
}

// Calls share reads, caches and commits. A call must not inherit the patience of the one that it shares them with.
func TestEveryCallBehindAPatientOne(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 1))
	for _, call := range allcases.Sample(3, Calls) {
		if call.opens || call.creates || call.closes {
			continue
		}
		t.Run(call.Name, func(t *testing.T) {
			fixture, _, cases := rehearse(t, call)
			cases = slices.DeleteFunc(cases, func(c Case) bool { return c.Kind != Outage })
			for _, c := range draw(random, call, cases, 1) {
				inBubble(t, c, func(ctx context.Context) error { return playBehind(ctx, stageFor(fixture, c), call) })
			}
		})
	}
}

// playBehind makes a call without a deadline, and the same call with one while the first waits for the store.
func playBehind(ctx context.Context, s Stage, c Call) error {
	r := &run{Stage: s}
	if err := r.prepare(ctx, c); err != nil {
		return err
	}
	r.Trouble.count(true)
	var patient sync.WaitGroup
	patient.Go(func() { _, _ = c.do(ctx, r) })
	r.Settle()
	_, _, late := r.inTime(ctx, c)
	r.Trouble.end()
	patient.Wait()
	defer r.Settle()
	return errors.Join(late, r.close())
}

func rehearse(t *testing.T, call Call) (fixture *Fixture, want Outcome, cases []Case) {
	synctest.Test(t, func(t *testing.T) {
		var err error
		if fixture, err = NewFixture(t.Context(), call); err != nil {
			t.Fatal(err)
		}
		stage := stageFor(fixture, Case{})
		if want, err = stage.Rehearse(t.Context(), call); err != nil {
			t.Fatal(err)
		}
		cases = stage.Trouble.Cases()
	})
	if len(cases) == 0 {
		t.Fatal("the call makes no request")
	}
	return fixture, want, cases
}

func inBubble(t *testing.T, c Case, play func(context.Context) error) {
	t.Run(c.String(), func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			if err := play(t.Context()); err != nil {
				t.Error(err)
			}
		})
	})
}

func TestCallsCoverTheTable(t *testing.T) {
	var covered []string
	for _, c := range Calls {
		methods, _, _ := strings.Cut(c.Name, " ")
		covered = append(covered, strings.Split(methods, "+")...)
	}
	for m := range reflect.TypeFor[*deltaskip.Table]().Methods() {
		takesContext := m.Type.NumIn() > 1 && m.Type.In(1) == reflect.TypeFor[context.Context]()
		plain := strings.TrimSuffix(m.Name, "With") // which calls the method with options
		if takesContext && !slices.Contains(covered, m.Name) && !slices.Contains(covered, plain) {
			t.Errorf("add Table.%s to Calls", m.Name)
		}
	}
}
