package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sync"

	"github.com/VictoriaMetrics/metrics"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/conflict"
)

// FleetConfig configures a fleet. Its topics are Topic, Topics, and all that match Pattern.
type FleetConfig struct {
	// Config has the settings of all tables. BatchBytes and CacheBytes are bounds for all of them together. Table and
	// DeadLetters are for a single topic: with more, leave them to Configure.
	Config
	Topics  []string
	Pattern *regexp.Regexp // matches whole names, also of topics that appear later; nil matches none

	// Configure sets c.Table for the topic c.Topic, and may set c.DeadLetters and what concerns the rows, such as
	// c.Keys. It must not change the maps and slices that c has. It is called before a topic's first message, and again
	// only after an error. Calls for different topics may overlap. The caller of [Fleet.Run] closes the stores.
	Configure func(ctx context.Context, c *Config) error
}

// Complete fills in the defaults, and checks all but the stores. [NewFleet] calls it.
func (c *FleetConfig) Complete() error {
	if len(c.names()) == 0 && c.Pattern == nil {
		return errors.New("brokers, a topic and a group are required")
	}
	if !c.hasOneTopic() && (c.Table != nil || c.Configure == nil) {
		return errors.New("several topics need a table each: set Configure, and not Table")
	}
	topic := c.Topic
	c.Topic = cmp.Or(topic, "any") // the other checks don't depend on the topic
	err := c.Config.Complete()
	c.Topic = topic
	return err
}

// names returns the topics that are given by name, sorted.
func (c *FleetConfig) names() []string {
	names := slices.Concat(c.Topics, []string{c.Topic})
	names = slices.DeleteFunc(names, func(name string) bool { return name == "" })
	slices.Sort(names)
	return slices.Compact(names)
}

func (c *FleetConfig) hasOneTopic() bool { return len(c.names()) == 1 && c.Pattern == nil }

// wholePattern returns Pattern as an expression that matches only whole names.
func (c *FleetConfig) wholePattern() string { return "^(?:" + c.Pattern.String() + ")$" }

// A Fleet writes several topics to a table each. Its sinks share a consumer, a place in the group, and the bounds on
// memory. Any number of fleets with the same [FleetConfig] share the work.
type Fleet struct {
	config   FleetConfig
	health   *health
	batches  *batchPool
	limit    *conflict.SharedLimit // of all tables, including those of dead letters
	consumer *consumer             // set by Run

	mu    sync.Mutex
	sinks map[string]*Sink // by topic; none is ever removed
}

// NewFleet returns a fleet. It sends no request.
func NewFleet(c FleetConfig) (*Fleet, error) {
	if err := c.Complete(); err != nil {
		return nil, fmt.Errorf("kafka: %w", err)
	}
	limit := conflict.NewSharedLimit(c.CacheBytes, maxJobs)
	return &Fleet{
		config:  c,
		health:  &health{metrics: metrics.NewSet()},
		batches: newBatchPool(c.BatchBytes, limit),
		limit:   limit,
		sinks:   map[string]*Sink{},
	}, nil
}

// Run writes messages until ctx is done. Then it commits what it has fetched, and leaves the group. Call it only once.
//
// An error that needs a person's decision stops only its table. It is logged at once, shows at /readyz, and is part of
// the error that Run returns in the end. Run ends early if no table can be reached at the start, if the group refuses
// the fleet, or if all tables have stopped and there is no pattern. Other failures are logged, and the work is
// repeated.
func (f *Fleet) Run(ctx context.Context) error {
	consumer, err := f.startConsumer()
	if err != nil {
		return err
	}
	f.consumer = consumer
	defer f.close()

	err = f.start(ctx)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		return err
	}
	return f.runInGroup(ctx)
}

// start finds wrong settings before the fleet joins the group. One table that works shows that they are right.
func (f *Fleet) start(ctx context.Context) error {
	topics, err := f.findTopics(ctx)
	if err != nil {
		return fmt.Errorf("asking the brokers for their topics: %w", err)
	}
	var first error
	for i, topic := range topics {
		s := f.sinkOf(topic)
		err := s.probe(ctx)
		if err == nil || ctx.Err() != nil {
			return err
		}
		if i < len(topics)-1 {
			s.config.Logger.Warn("failed at the start: trying the next topic", "err", err)
		}
		first = cmp.Or(first, f.errorOf(topic, err))
	}
	return first
}

// findTopics returns the topics that are given by name, and those that match the pattern so far.
func (f *Fleet) findTopics(ctx context.Context) ([]string, error) {
	topics := f.config.names()
	if f.config.hasOneTopic() { // a listing of all topics is costly, and the probe tells as much
		return topics, nil
	}
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	existing, err := kadm.NewClient(f.consumer.client).ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range topics {
		if !existing.Has(name) {
			f.config.Logger.Warn("the brokers have no such topic, or don't show it to this user", "topic", name)
		}
	}
	if f.config.Pattern == nil {
		return topics, nil
	}
	pattern, err := regexp.Compile(f.config.wholePattern())
	if err != nil {
		return nil, err
	}
	matching := slices.DeleteFunc(existing.Names(), func(name string) bool { return !pattern.MatchString(name) })
	if len(matching) == 0 {
		f.config.Logger.Warn("no topic matches the pattern so far", "pattern", f.config.Pattern.String())
	}
	return append(topics, matching...), nil
}

// probe opens the tables, and makes sure that the topic is there and belongs to them. It closes them again, because
// another instance may get the topic.
func (s *Sink) probe(ctx context.Context) error {
	s.isProbing = true
	defer func() { s.isProbing = false }()
	defer s.close()
	if err := s.open(ctx); err != nil {
		return err
	}
	_, _, err := s.locate(ctx)
	return err
}

func (f *Fleet) close() {
	f.health.inGroup.Store(false)
	f.consumer.close()
	var closing sync.WaitGroup
	for _, s := range f.allSinks() {
		closing.Go(s.close) // each may wait for its maintenance
	}
	closing.Wait()
}

// errorOf names the topic of an error, unless there is only one.
func (f *Fleet) errorOf(topic string, err error) error {
	if f.config.hasOneTopic() {
		return err
	}
	return fmt.Errorf("topic %s: %w", topic, err)
}

// sinkOf returns the sink of a topic. The first call creates it.
func (f *Fleet) sinkOf(topic string) *Sink {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.sinks[topic] == nil {
		f.sinks[topic] = f.newSink(topic)
	}
	return f.sinks[topic]
}

func (f *Fleet) allSinks() map[string]*Sink {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.sinks)
}

// newClient returns a client with the user's options, which override the defaults but not the required options.
func (f *Fleet) newClient(required ...kgo.Opt) (*kgo.Client, error) {
	defaults := []kgo.Opt{
		kgo.ClientID("deltaskip-kafka"),
		kgo.MetadataMinAge(metadataMinAge),
		kgo.MetadataMaxAge(metadataMaxAge),
	}
	return kgo.NewClient(slices.Concat(defaults, f.config.Client, required)...)
}

// Messages returns how many messages all sinks have committed with an outcome: "written", "dead" or "skipped".
func (f *Fleet) Messages(outcome string) int64 {
	var sum int64
	for _, s := range f.allSinks() {
		sum += s.Messages(outcome)
	}
	return sum
}
