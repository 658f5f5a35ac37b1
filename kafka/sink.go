package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
)

const (
	stopTime    = 20 * time.Second // for the last commits after a stop or a rebalance
	requestTime = 15 * time.Second // for a question to the brokers
	reportEvery = time.Second
	minPause    = 100 * time.Millisecond // between attempts that fail
	maxPause    = 10 * time.Second
)

// These errors end [Sink.Run], because they need a person's decision.
var (
	// ErrMisfit means that a message doesn't fit the table, and that there is no table for dead letters. The messages
	// before it are committed.
	ErrMisfit = errors.New("a message doesn't fit the table")
	// ErrOffsetsLost means that the topic no longer has the messages that follow those in the table.
	ErrOffsetsLost = errors.New("the topic has lost messages")
	// ErrOtherTopic means that the offsets in the table belong to another topic, or to an earlier one of this name.
	ErrOtherTopic = errors.New("the table has the offsets of another topic")
)

// A fatal is an error that another attempt would get again.
type fatal struct{ error }

func (f fatal) Unwrap() error { return f.error }

// A Sink writes the messages of a topic to a table. Any number of sinks with the same [Config] share the work.
type Sink struct {
	c       Config
	monitor *monitor

	// Only one attempt runs at a time, so these need no lock.
	table   *deltaskip.Table // nil until there is one
	letters *deltaskip.Table // nil if misfits stop the sink
	cleanAt time.Time        // of the next clean-up
}

// New returns a sink. It sends no request.
func New(c Config) (*Sink, error) {
	if err := c.complete(); err != nil {
		return nil, fmt.Errorf("kafka: %w", err)
	}
	return &Sink{c: c, monitor: newMonitor(), cleanAt: time.Now().Add(firstCleanUp)}, nil
}

// Run writes messages until ctx is done. Then it commits what it has fetched, leaves the group, and returns nil. It
// returns an error if it can't reach the topic or the table at the start, or if it can't go on without a person's
// decision. Other failures are logged, and the work is repeated. Call Run only once.
func (s *Sink) Run(ctx context.Context) error {
	defer s.close()
	if err := s.start(ctx); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	running, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	m := &member{Sink: s, ctx: running, fail: fail, stop: func() {}}
	client, err := s.client(
		kgo.ConsumerGroup(s.c.Group), kgo.ConsumeTopics(s.c.Topic), kgo.DisableAutoCommit(),
		kgo.SessionTimeout(s.c.SessionTimeout), kgo.HeartbeatInterval(s.c.SessionTimeout/10),
		kgo.MetadataMaxAge(30*time.Second), // so that new partitions are noticed
		kgo.OnPartitionsAssigned(m.assigned), kgo.OnPartitionsRevoked(m.revoked), kgo.OnPartitionsLost(m.revoked),
	)
	if err != nil {
		return err
	}
	client.PauseFetchTopics(s.c.Topic) // attempts fetch with clients of their own
	for running.Err() == nil {
		client.PollFetches(running).EachError(func(_ string, _ int32, err error) {
			if denied(err) || errors.Is(err, kerr.InvalidSessionTimeout) {
				fail(fatal{fmt.Errorf("joining the group %s: %w", s.c.Group, err)})
			} else if running.Err() == nil {
				s.c.Logger.Warn("the consumer group failed", "err", err)
			}
		})
	}
	m.reassign(client, nil, nil)
	leaving, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	_ = client.LeaveGroupContext(leaving) // otherwise the session times out
	client.Close()
	if err, ok := errors.AsType[fatal](context.Cause(running)); ok {
		return err.error
	}
	return nil
}

// start opens the tables, and makes sure that the topic is there.
func (s *Sink) start(ctx context.Context) error {
	client, err := s.client()
	if err != nil {
		return err
	}
	defer client.Close()
	topic, err := s.describe(ctx, client)
	if err != nil {
		return err
	}
	if s.c.DeadLetters != nil {
		s.letters, err = deltaskip.CreateFor[letter](ctx, s.c.DeadLetters,
			deltaskip.Definition{Properties: properties()}, s.tableOptions(16<<20))
		if err != nil {
			return fmt.Errorf("opening the table of dead letters: %w", err)
		}
	}
	_, err = s.load(ctx, topic)
	return err
}

func (s *Sink) close() {
	s.monitor.set("group", false)
	if s.table != nil {
		s.table.Close()
	}
	if s.letters != nil {
		s.letters.Close()
	}
}

func (s *Sink) client(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat([]kgo.Opt{kgo.ClientID("deltaskip-kafka")}, s.c.Client, options)...)
}

func denied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed)
}

// A member is a sink in its consumer group.
type member struct {
	*Sink
	ctx  context.Context
	fail func(error)

	mu         sync.Mutex
	partitions []int32
	stop       func() // ends the work on the partitions, and waits for it
}

func (m *member) assigned(_ context.Context, client *kgo.Client, topics map[string][]int32) {
	m.monitor.set("group", true)
	m.reassign(client, topics[m.c.Topic], nil)
}

func (m *member) revoked(_ context.Context, client *kgo.Client, topics map[string][]int32) {
	m.reassign(client, nil, topics[m.c.Topic])
}

// reassign ends the work on the old partitions, and begins with the new ones unless the sink is stopping.
func (m *member) reassign(client *kgo.Client, added, removed []int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(added)+len(removed) == 0 && m.ctx.Err() == nil {
		return
	}
	m.stop()
	partitions := slices.DeleteFunc(slices.Concat(m.partitions, added), func(p int32) bool {
		return slices.Contains(removed, p)
	})
	slices.Sort(partitions)
	m.partitions = slices.Compact(partitions)
	m.monitor.forget()
	if m.ctx.Err() != nil {
		return
	}
	m.c.Logger.Info("partitions assigned", "topic", m.c.Topic, "group", m.c.Group, "partitions", m.partitions)
	if len(m.partitions) == 0 {
		return
	}
	ctx, cancel := context.WithCancel(m.ctx)
	var work sync.WaitGroup
	m.stop = func() { cancel(); work.Wait() }
	work.Go(func() {
		if err := m.follow(ctx, m.partitions); err != nil {
			m.fail(err)
		}
		m.report(context.Background(), client)
	})
	work.Go(func() {
		for sleep(ctx, reportEvery) {
			m.report(ctx, client)
		}
	})
}

// follow makes attempts until ctx is done, or until an error is fatal.
func (s *Sink) follow(ctx context.Context, partitions []int32) error {
	refused := refusals{}
	for pause := minPause; ctx.Err() == nil; pause = min(2*pause, maxPause) {
		a := &attempt{Sink: s, partitions: partitions, refused: refused}
		err := a.run(ctx)
		if a.committed {
			pause = minPause
		}
		more, isRefusal := errors.AsType[refusals](err)
		_, isFatal := errors.AsType[fatal](err)
		switch {
		case isFatal || denied(err):
			return fatal{err}
		case isRefusal:
			maps.Copy(refused, more)
			continue
		case err == nil || errors.Is(err, errNewSchema) || ctx.Err() != nil:
			continue
		case errors.Is(err, deltaskip.ErrConflict):
			s.monitor.restarts.WithLabelValues("conflict").Inc()
			s.c.Logger.Warn("another writer was first: continuing from the table's offsets", "err", err)
		default:
			s.monitor.restarts.WithLabelValues("failure").Inc()
			s.monitor.set("table", false)
			s.c.Logger.Warn("failed: trying again from the table's offsets", "err", err)
		}
		sleep(ctx, pause/2+rand.N(pause/2))
	}
	return nil
}

// report copies the table's offsets to the group, and measures the lag. Nothing depends on its success.
func (s *Sink) report(ctx context.Context, client *kgo.Client) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	client.CommitOffsetsSync(ctx, map[string]map[int32]kgo.EpochOffset{s.c.Topic: s.monitor.offsets()}, nil)
	ends, err := listed(kadm.NewClient(client).ListEndOffsets(ctx, s.c.Topic))
	if !errors.Is(err, context.Canceled) {
		s.monitor.set("brokers", err == nil)
	}
	if err == nil {
		s.monitor.measure(ends[s.c.Topic])
	}
}

// sleep waits, and reports whether ctx is still alive.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
