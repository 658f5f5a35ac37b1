package cloud

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/silence"
)

var everySilence = flag.Bool("every-silence", false, "let TestSilentRequests play every case, which takes hours")

// TestSilentRequests plays the calls of package silence through a proxy. Silences take real time here, so it plays four
// cases of a few calls, or with all cases one of each call. That package's own tests can play them all.
func TestSilentRequests(t *testing.T) {
	credentials(t)
	for i, name := range []string{"MinIO", "GCS by fake-gcs-server", "Azure by Azurite"} {
		t.Run(name, func(t *testing.T) {
			s := serverNamed(t, name)
			base := s.start(t)
			plays := silentPlays(t, s, base, rand.New(rand.NewPCG(1, uint64(i))))
			const atOnce = 16
			for some := range slices.Chunk(plays, atOnce) {
				t.Run("", func(t *testing.T) {
					var playing sync.WaitGroup
					defer playing.Wait()
					for _, p := range some {
						stage := silentStage(t, s, base, p.fixture, p.trouble)
						playing.Go(func() {
							if err := stage.Play(t.Context(), p.call, p.want); err != nil {
								t.Errorf("%s, %v: %v", p.call.Name, p.trouble, err)
							}
						})
					}
				})
			}
		})
	}
}

type silentPlay struct {
	call    silence.Call
	fixture *silence.Fixture
	want    silence.Outcome
	trouble silence.Case
}

// silentPlays rehearses calls, and chooses among their cases.
func silentPlays(t *testing.T, s *server, base *url.URL, random *rand.Rand) (plays []silentPlay) {
	for _, call := range silence.Calls {
		isCommon := slices.Contains([]string{"Create", "Append", "Upsert", "Scan"}, call.Name)
		if !isCommon && !allcases.Wanted() && !*everySilence {
			continue
		}
		fixture := must(silence.NewFixture(t.Context(), call))
		stage := silentStage(t, s, base, fixture, silence.Case{})
		want, err := stage.Rehearse(t.Context(), call)
		if err != nil {
			t.Fatalf("%s: %v", call.Name, err)
		}
		cases := stage.Trouble.Cases()
		random.Shuffle(len(cases), func(i, j int) { cases[i], cases[j] = cases[j], cases[i] })
		switch {
		case *everySilence:
		case isCommon:
			cases = cases[:len(silence.Kinds)]
		default:
			cases = cases[:1]
		}
		for _, c := range cases {
			plays = append(plays, silentPlay{call, fixture, want, c})
		}
	}
	return plays
}

// silentStage opens an empty folder twice: directly, and through a proxy that carries out a case.
func silentStage(t *testing.T, s *server, base *url.URL, f *silence.Fixture, c silence.Case) silence.Stage {
	p := &silentProxy{
		server: base, plan: func(*http.Request) fault { return none },
		trouble: silence.NewTrouble(c),
	}
	folder := fmt.Sprintf("tables/%d/t", folders.Add(1))
	open := func(base *url.URL) *Store {
		t.Setenv("STORAGE_EMULATOR_HOST", base.Host)
		store := must(Open(t.Context(), s.table(base, folder)))
		t.Cleanup(func() { store.Close() })
		return store
	}
	stage := silence.Stage{
		Fixture: f, Trouble: p.trouble, Healthy: open(base), Troubled: open(serve(t, base.Scheme, p)), Settle: p.settle,
		Deadline: 7 * time.Second,  // a silent request is repeated after five
		Grace:    30 * time.Second, // the machine may be busy, and a call that ignores its deadline takes 90 s
	}
	if c.Kind == silence.Outage {
		stage.Deadline = time.Second
	}
	return stage
}

// A silentProxy leaves requests without an answer. Its kinds of requests are the methods of HTTP.
type silentProxy struct {
	proxy
	trouble *silence.Trouble
	held    sync.Map // for each request that is held back: a channel that is closed after it, and the one that frees it
}

// ServeHTTP implements [http.Handler].
func (p *silentProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	s := p.trouble.Meet(r.Method)
	if s.AnswerLost {
		p.forward(r, body)
	}
	if s.AnswerLost || s.Swallowed {
		<-r.Context().Done()
		panic(http.ErrAbortHandler)
	}
	if s.Until != nil {
		done := make(chan struct{})
		defer close(done)
		p.held.Store(done, s.Until)
		<-s.Until
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	p.proxy.ServeHTTP(w, r)
}

// settle gives work in the background a moment, and waits until the requests that were freed have taken effect.
func (p *silentProxy) settle() {
	time.Sleep(100 * time.Millisecond)
	for done, until := range p.held.Range {
		select {
		case <-until.(<-chan struct{}):
			<-done.(chan struct{})
		default:
		}
	}
}
