package kafka_test

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A transcript is a log that a test can search while it is written.
type transcript struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *transcript) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *transcript) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), text)
}

func (s *running) awaitReadiness(code int) {
	s.t.Helper()
	eventually(s.t, "/readyz changes", func() bool {
		got, text := s.get("/readyz")
		return got == code && strings.Contains(text, "in the group: true")
	})
}

func TestSilentStoreShowsInTheLogAndAtReadyz(t *testing.T) {
	for name, c := range map[string]struct {
		silent func(storetest.Call) bool
		logged string
	}{
		"commits":    {isCommit, `request="writing _delta_log/`},
		"data files": {isData, "a commit is taking long"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1)
			r.Schema = columns("id bigint")
			var log transcript
			r.Logger = slog.New(slog.NewTextHandler(&log, nil))
			var down atomic.Bool
			answers := make(chan struct{})
			r.Table = storetest.Faulty(r.table, func(call storetest.Call) storetest.Fault {
				if down.Load() && c.silent(call) {
					return storetest.Delay(answers)
				}
				return nil
			})
			r.send(`{"id":0}`)
			s := r.start()
			r.catchUp(s)
			s.awaitReadiness(200)
			down.Store(true)
			r.send(`{"id":1}`)
			eventually(t, "the commit is logged", func() bool { return log.has(c.logged) })
			s.awaitReadiness(503)
			close(answers)
			r.catchUp(s)
			s.awaitReadiness(200)
			s.stop()
			expect(t, rowsOf(t, r.table), ids(0, 2)...)
		})
	}
}

// No request fails or hangs during a pause, so only the lag shows it.
func TestPausedSinkIsNotReadyWhileItHasLag(t *testing.T) {
	r := newRig(t, 1)
	r.Schema = columns("id bigint")
	r.SessionTimeout = 2 * time.Second
	var log transcript
	r.Logger = slog.New(slog.NewTextHandler(&log, nil))
	r.send(`{"id":0}`)
	s := r.start()
	r.catchUp(s)
	check(open(t, r.table).Pause(t.Context(), func(context.Context) error {
		r.send(`{"id":1}`)
		eventually(t, "the stall is logged", func() bool { return log.has("not ready") })
		s.awaitReadiness(503)
		return nil
	}))
	r.catchUp(s)
	s.awaitReadiness(200)
}

func TestDeadLettersWithOtherPropertiesGetNoWarning(t *testing.T) {
	r := newRig(t, 1)
	r.Schema = columns("id bigint")
	r.DeadLetters = r.letters
	var log transcript
	r.Logger = slog.New(slog.NewTextHandler(&log, nil))
	r.send(`{"id":0}`)
	r.drain()
	must(open(t, r.letters).SetProperties(t.Context(), map[string]string{"deltaskip.autoVacuum": "false"}))
	r.send(`{"id":1}`)
	r.drain()
	if log.has("deltaskip.autoVacuum=true (") {
		t.Error("the sink warns that the table lacks one of its defaults")
	}
}
