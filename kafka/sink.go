package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/deltaskip/deltaskip"
)

// The formats of messages, and the choices for a field for which the table has no column.
const (
	JSON     = "json"     // an object for each row, with or without the schema of Kafka Connect
	Avro     = "avro"     // a record for each row, with its schema in a registry
	Debezium = "debezium" // change events, in JSON or Avro

	Refuse = "refuse" // the message doesn't fit, unless the field is null
	Add    = "add"    // the field becomes a column
	Ignore = "ignore" // the field is left out
)

// Config configures a sink. Client, Topic, Group and Table are required.
type Config struct {
	Client []kgo.Opt // how to reach the brokers: kgo.SeedBrokers, TLS and SASL
	Topic  string
	Group  string // the consumer group. Sinks of different tables need different groups
	// AppID names the offsets in the table: partition 3 is the application "AppID-3". The default is that of
	// kafka-delta-ingest, "kafka_delta_ingest".
	AppID string
	// SkipLost continues with the oldest message if retention has deleted messages that the table lacks.
	SkipLost bool
	// SessionTimeout is how long the partitions of a killed instance wait for another one; 0 means 10 seconds.
	SessionTimeout time.Duration

	Format      string     // "" means JSON
	Registry    *sr.Client // needed for Avro
	Placeholder string     // Debezium's unavailable.value.placeholder; "" means its default

	Table deltaskip.Store
	// DeadLetters has the table for messages that don't fit. If it is nil, such a message stops the sink.
	DeadLetters deltaskip.Store
	Keys        []string // the columns by which rows are upserted; without them, rows are appended
	NewFields   string   // "" means Refuse
	// Schema has the columns of a new table. If it is nil, the first messages decide.
	Schema *arrow.Schema
	// Properties of a new table override the sink's default properties.
	Properties map[string]string
	// EpochUnit is the unit of numbers that stand for times in messages without a schema. With 0, they don't fit.
	EpochUnit time.Duration
	// KafkaColumns adds the columns kafka_partition, kafka_offset and kafka_timestamp.
	KafkaColumns bool
	// DateFrom names a field, or kafka_timestamp. Its date in UTC becomes the column DateColumn, by which a new table
	// is partitioned. The default of DateColumn is "date".
	DateFrom, DateColumn string

	Interval   time.Duration // the shortest time between commits, unless a batch is full; 0 means 500 ms
	BatchBytes int64         // the size of a full batch, with its rows as JSON; 0 means 32 MiB
	CacheBytes int64         // the memory for the table's files and keys; 0 means 256 MiB
	Logger     *slog.Logger  // nil means slog.Default()
}

// Complete fills in the defaults, and checks all but the stores. [New] calls it.
func (c *Config) Complete() error {
	c.AppID = cmp.Or(c.AppID, "kafka_delta_ingest")
	c.SessionTimeout = cmp.Or(c.SessionTimeout, 10*time.Second)
	c.Format, c.NewFields = cmp.Or(c.Format, JSON), cmp.Or(c.NewFields, Refuse)
	c.Placeholder = cmp.Or(c.Placeholder, "__debezium_unavailable_value")
	c.DateColumn = cmp.Or(c.DateColumn, "date")
	c.Interval = cmp.Or(c.Interval, 500*time.Millisecond)
	c.BatchBytes, c.CacheBytes = cmp.Or(c.BatchBytes, 32<<20), cmp.Or(c.CacheBytes, 256<<20)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	switch {
	case len(c.Client) == 0 || c.Topic == "" || c.Group == "":
		return errors.New("brokers, a topic and a group are required")
	case c.Format != JSON && c.Format != Avro && c.Format != Debezium:
		return fmt.Errorf("the format %q is not json, avro or debezium", c.Format)
	case c.Format == Avro && c.Registry == nil:
		return errors.New("the format avro needs a schema registry: set --registry")
	case c.NewFields != Refuse && c.NewFields != Add && c.NewFields != Ignore:
		return fmt.Errorf("the choice %q for new fields is not refuse, add or ignore", c.NewFields)
	case !slices.Contains([]time.Duration{0, time.Second, time.Millisecond, time.Microsecond, 1}, c.EpochUnit):
		return fmt.Errorf("the epoch unit %s is not 1s, 1ms, 1us or 1ns", c.EpochUnit)
	case c.Interval < 0 || c.SessionTimeout < 0 || c.BatchBytes < 0 || c.CacheBytes < 0:
		return errors.New("durations and sizes can't be negative")
	}
	return nil
}

const minPause, maxPause = 100 * time.Millisecond, 10 * time.Second // between attempts that fail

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

func isFatal(err error) bool {
	return errors.As(err, new(fatal)) || errors.Is(err, kerr.TopicAuthorizationFailed) ||
		errors.Is(err, kerr.GroupAuthorizationFailed) || errors.Is(err, kerr.InvalidSessionTimeout)
}

// A Sink writes the messages of a topic to a table. Any number of sinks with the same [Config] share the work.
type Sink struct {
	c Config
	monitor

	// Only one attempt runs at a time, so these need no lock.
	table   *deltaskip.Table // nil until there is one
	letters *deltaskip.Table // nil if misfits stop the sink
	cleanAt time.Time        // of the next clean-up
}

// New returns a sink. It sends no request.
func New(c Config) (*Sink, error) {
	if err := c.Complete(); err != nil {
		return nil, fmt.Errorf("kafka: %w", err)
	}
	return &Sink{c: c, monitor: monitor{metrics: metrics.NewSet()}, cleanAt: time.Now().Add(firstCleanUp)}, nil
}

// Run writes messages until ctx is done. Then it commits what it has fetched, leaves the group, and returns nil. It
// returns an error if it can't reach the topic or the table at the start, or if it can't go on without a person's
// decision. Other failures are logged, and the work is repeated. Call Run only once.
func (s *Sink) Run(ctx context.Context) error {
	defer s.close()
	if err := s.start(ctx); ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	m := &member{Sink: s, ctx: ctx, fail: fail, owned: map[int32]bool{}, stop: func() {}}
	group, err := s.client(
		kgo.ConsumerGroup(s.c.Group), kgo.ConsumeTopics(s.c.Topic), kgo.DisableAutoCommit(),
		kgo.SessionTimeout(s.c.SessionTimeout), kgo.HeartbeatInterval(s.c.SessionTimeout/10),
		kgo.MetadataMaxAge(30*time.Second), // so that new partitions are noticed
		kgo.OnPartitionsAssigned(m.own(true)), kgo.OnPartitionsRevoked(m.own(false)),
		kgo.OnPartitionsLost(m.own(false)),
	)
	if err != nil {
		return err
	}
	defer group.Close()
	group.PauseFetchTopics(s.c.Topic) // attempts fetch with clients of their own
	for sleep(ctx, time.Second) {
		//lint:ignore SA1012 with nil, the call doesn't wait
		group.PollFetches(nil).EachError(func(_ string, _ int32, err error) {
			if err = fmt.Errorf("joining the group %s: %w", s.c.Group, err); isFatal(err) {
				fail(err)
			}
			s.c.Logger.Warn("the consumer group failed", "err", err)
		})
		s.report(ctx, group)
	}
	m.mu.Lock()
	m.stop()
	m.mu.Unlock()
	leaving, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	s.report(leaving, group)
	_ = group.LeaveGroupContext(leaving) // otherwise the session times out
	if err := context.Cause(ctx); isFatal(err) {
		return err
	}
	return nil
}

func (s *Sink) client(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat([]kgo.Opt{kgo.ClientID("deltaskip-kafka")}, s.c.Client, options)...)
}

// A member is a sink in its consumer group.
type member struct {
	*Sink
	ctx  context.Context
	fail func(error)

	mu    sync.Mutex
	owned map[int32]bool
	stop  func() // ends the work on the partitions, and waits for it
}

// own returns the callback for partitions that are assigned or taken away. It restarts work on the owned partitions.
func (m *member) own(assigned bool) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.inGroup.Store(assigned); len(topics[m.c.Topic]) == 0 || m.ctx.Err() != nil {
			return
		}
		m.stop()
		m.offsets.Clear()
		m.failing.Store(false)
		for _, partition := range topics[m.c.Topic] {
			if m.owned[partition] = true; !assigned {
				delete(m.owned, partition)
			}
		}
		partitions := slices.Sorted(maps.Keys(m.owned))
		m.c.Logger.Info("partitions assigned", "topic", m.c.Topic, "group", m.c.Group, "partitions", partitions)
		ctx, cancel := context.WithCancel(m.ctx)
		var work sync.WaitGroup
		m.stop = func() { cancel(); work.Wait() }
		work.Go(func() { m.follow(ctx, partitions) })
	}
}

// follow makes attempts until ctx is done, or until an error is fatal.
func (m *member) follow(ctx context.Context, partitions []int32) {
	refused := map[source]error{}
	for pause := minPause; ctx.Err() == nil && len(partitions) > 0; pause = min(2*pause, maxPause) {
		a := &attempt{Sink: m.Sink, partitions: partitions, refused: refused, outcome: make(chan error, 1)}
		err := a.run(ctx)
		if a.progressed || errors.Is(err, errAgain) {
			pause = minPause
		}
		more, isRefusal := errors.AsType[refusals](err)
		switch {
		case isFatal(err):
			m.fail(err)
			return
		case isRefusal || errors.Is(err, errAgain) || ctx.Err() != nil:
			maps.Copy(refused, more)
			continue
		case errors.Is(err, deltaskip.ErrConflict):
			m.counter("restarts_total{reason=%q}", "conflict").Inc()
			m.c.Logger.Warn("another writer was first: continuing from the table's offsets", "err", err)
		default:
			m.counter("restarts_total{reason=%q}", "failure").Inc()
			m.failing.Store(true)
			m.c.Logger.Warn("failed: trying again from the table's offsets", "err", err)
		}
		sleep(ctx, pause/2+rand.N(pause/2))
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
