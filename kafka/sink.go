package kafka

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip"
)

// A Sink writes the messages of a topic to a table. Any number of sinks with the same [Config] share the work. To write
// several topics in one process, use a [Fleet].
type Sink struct {
	fleet   *Fleet
	monitor *monitor
	watch   atomic.Pointer[watch] // nil until the sink has its stores
	// overwritten holds the report of a lost commit, until an attempt ends with it.
	overwritten chan error

	// Only one attempt runs at a time, so these need no lock.
	config           Config           // without stores until the fleet's Configure has succeeded
	table            *deltaskip.Table // nil until there is one
	letters          *deltaskip.Table // nil if misfits stop the sink
	mirror           mirror
	nextCleanUp      time.Time
	isProbing        bool
	hasExplainedRate bool
	skipsEpochs      bool // the sink has passed a truncation, so the table's epochs would only report it again
}

// New returns a sink. It sends no request.
func New(c Config) (*Sink, error) {
	f, err := NewFleet(FleetConfig{Config: c})
	if err != nil {
		return nil, err
	}
	return f.sinkOf(c.Topic), nil
}

// Run writes messages until ctx is done. Then it commits what it has fetched, leaves the group, and returns nil. It
// returns an error if it can't reach the topic or the table at the start, or if it can't go on without a person's
// decision. Other failures are logged, and the work is repeated. Call Run only once.
func (s *Sink) Run(ctx context.Context) error { return s.fleet.Run(ctx) }

// Messages returns how many messages the sink has committed with an outcome: "written", "dead" or "skipped".
func (s *Sink) Messages(outcome string) int64 { return int64(s.monitor.messages(outcome).Get()) }

// Handler serves /metrics for Prometheus, /healthz, and /readyz, which fails while the sink can't do its work.
func (s *Sink) Handler() http.Handler { return s.fleet.Handler() }

func (f *Fleet) newSink(topic string) *Sink {
	s := &Sink{fleet: f, config: f.config.Config, monitor: &monitor{metrics: f.health.metrics}}
	s.overwritten = make(chan error, 1)
	s.mirror.maxRecalled = maxRecalled
	s.config.Topic = topic
	s.config.Logger = s.config.Logger.With("topic", topic)
	if !f.config.hasOneTopic() {
		s.monitor.topic = topic
	}
	s.monitor.startAtZero()
	// At random, so that the tables of a process don't all list their files at once.
	s.nextCleanUp = time.Now().Add(firstCleanUp + rand.N(firstCleanUp))
	return s
}

// open gets the stores and opens the dead letters, unless that is done. The table follows with the offsets.
func (s *Sink) open(ctx context.Context) error {
	if s.config.Table == nil {
		if err := s.configure(ctx); err != nil {
			return err
		}
	}
	s.guardStores()
	if s.config.DeadLetters == nil || s.letters != nil {
		return nil
	}
	return s.openLetters(ctx)
}

// configure lets the user complete the settings for the sink's topic.
func (s *Sink) configure(ctx context.Context) error {
	c := s.config
	if configure := s.fleet.config.Configure; configure != nil {
		if err := configure(ctx, &c); err != nil {
			return err
		}
	}
	if c.Table == nil {
		return fatal{errors.New("the settings have no store for the table")}
	}
	if err := c.Complete(); err != nil {
		return fatal{fmt.Errorf("the settings for the topic are wrong: %w", err)}
	}
	s.config = c
	return nil
}

// close closes the tables, which frees their memory. The next attempt opens them again.
func (s *Sink) close() {
	for _, table := range s.openTables() {
		table.Close()
	}
	s.table = nil
	s.letters = nil
}

// sleep waits, and reports whether ctx is still alive.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
