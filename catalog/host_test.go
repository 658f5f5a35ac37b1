package catalog

import (
	"context"
	"errors"
	"log"
	"net/http"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/testing/ucserver"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A program is the code that a program lends to a catalog's store. All of it demands a tenant.
type program struct {
	direct
	t     *testing.T
	buggy atomic.Value // the name of the part that panics
}

type tenantKey struct{}

func (p *program) run(ctx context.Context, part string) {
	if ctx.Value(tenantKey{}) == nil {
		p.t.Errorf("%s has no tenant", part)
	}
	if p.buggy.Load() == part {
		panic("a bug")
	}
}

func (p *program) RoundTrip(r *http.Request) (*http.Response, error) {
	defer p.run(r.Context(), r.Method) // the request has taken effect
	return p.direct.RoundTrip(r)
}

func (p *program) fault(c storetest.Call) storetest.Fault {
	part := string(c.Op)
	if c.Op == storetest.PutIfAbsent {
		part = path.Dir(c.Name)
	}
	return func(ctx context.Context, do func() error) error {
		p.run(ctx, part)
		return do()
	}
}

// inProgram runs a test on a store whose opening context has ended, in a program with one buggy part.
func inProgram(t *testing.T, buggy string, o Options, test func(context.Context, *testing.T, *Store)) {
	server := ucserver.New(t)
	synctest.Test(t, func(t *testing.T) {
		_, folder := newTable(t, server)
		p := &program{direct: direct{server}, t: t}
		o.Storage = func(context.Context, string, *Credentials) (Folder, error) {
			return open0{storetest.Faulty(folder, p.fault)}, nil
		}
		name, err := ParseName(name0)
		check(t, err)
		ctx := context.WithValue(t.Context(), tenantKey{}, "a")
		opening, cancel := context.WithCancel(ctx)
		s, err := client(t, server, ClientOptions{HTTP: &http.Client{Transport: p}}).Open(opening, name, o)
		cancel()
		check(t, err)
		defer s.Close()
		p.buggy.Store(buggy)
		test(ctx, t, s.(*Store))
	})
}

func putFirst(ctx context.Context, s *Store) error {
	return s.PutIfAbsent(ctx, deltalog.CommitName(1), text("a", begun, add("a")))
}

func TestPanicFailsAListing(t *testing.T) {
	for _, part := range []string{http.MethodGet, string(storetest.List)} {
		inProgram(t, part, Options{}, func(ctx context.Context, t *testing.T, s *Store) {
			if _, err := s.list(ctx, ""); !host.IsPanic(err) {
				t.Errorf("%s: the error is %v", part, err)
			}
		})
	}
}

func TestPanicWhileStagingCommitsNothing(t *testing.T) {
	inProgram(t, stagedDir, Options{}, func(ctx context.Context, t *testing.T, s *Store) {
		if err := putFirst(ctx, s); !host.IsPanic(err) || errors.Is(err, logstore.ErrOutcomeUnknown) {
			t.Errorf("the error is %v", err)
		}
	})
}

func TestPanicAfterAProposalIsNoRefusal(t *testing.T) {
	inProgram(t, http.MethodPost, Options{}, func(ctx context.Context, t *testing.T, s *Store) {
		if err := putFirst(ctx, s); err != nil {
			wantError(t, err, logstore.ErrOutcomeUnknown)
		}
	})
}

func TestPanicWhilePublishingIsReported(t *testing.T) {
	inProgram(t, deltalog.Dir, Options{}, func(ctx context.Context, t *testing.T, s *Store) {
		check(t, putFirst(ctx, s))
		if _, err := s.Publish(ctx); !host.IsPanic(err) || errors.Is(err, logstore.ErrOutcomeUnknown) {
			t.Errorf("the error is %v", err)
		}
	})
}

func bugOfOnError(error) { panic("a bug") }

func TestPanicOfOnErrorIsLogged(t *testing.T) {
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged) // of the default handler of slog
	inProgram(t, deltalog.Dir, Options{OnError: bugOfOnError}, func(ctx context.Context, t *testing.T, s *Store) {
		check(t, putFirst(ctx, s))
	})
	if !strings.Contains(logged.String(), "bugOfOnError") {
		t.Errorf("the log lacks the stack: %s", &logged)
	}
}
