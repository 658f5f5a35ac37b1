package kafka

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	describeTimeout      = 15 * time.Second
	defaultTombstoneLife = 24 * time.Hour // Kafka's
)

// A topic is what the brokers report about the sink's topic.
type topic struct {
	id        kadm.TopicID
	leaders   kadm.PartitionDetails
	starts    map[int32]kadm.ListedOffset // the oldest offset of each partition
	ends      map[int32]kadm.ListedOffset // the offset after the newest one
	compacted bool                        // and without retention, so a gap in the offsets is no loss

	dropsTombstones bool  // it is compacted, with or without retention
	tombstoneMillis int64 // for how long it keeps them then
}

// shortID returns as much of the topic's id as the version of a txn action holds. It is 0 if the brokers have no ids.
func (t topic) shortID() int64 { return int64(binary.BigEndian.Uint64(t.id[8:]) & math.MaxInt64) }

// locate returns the topic, and the table's progress in it.
//
// Other instances may commit meanwhile, and offsets only grow. So the starts of the partitions are read before the
// progress, and their ends after it. In another order, a healthy table could seem to be outside its topic.
func (s *Sink) locate(ctx context.Context) (topic, progress, error) {
	admin := kadm.NewClient(s.fleet.consumer.client)
	t, err := s.describeTopic(ctx, admin)
	if err != nil {
		return topic{}, nil, s.topicError(err)
	}
	p, err := s.loadProgress(ctx, t)
	if err != nil {
		return topic{}, nil, fmt.Errorf("opening the table: %w", err)
	}
	t.ends, err = s.listEnds(ctx)
	return t, p, err
}

// listEnds returns the offset after the newest message of each partition.
func (s *Sink) listEnds(ctx context.Context) (map[int32]kadm.ListedOffset, error) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	ends, err := s.ofTopic(kadm.NewClient(s.fleet.consumer.client).ListEndOffsets(ctx, s.config.Topic))
	if err != nil {
		return nil, s.topicError(err)
	}
	return ends, nil
}

// describeTopic returns the topic without its ends.
func (s *Sink) describeTopic(ctx context.Context, admin *kadm.Client) (topic, error) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	name := s.config.Topic
	topics, err := admin.ListTopics(ctx, name)
	if err := cmp.Or(err, topics[name].Err); err != nil {
		return topic{}, err
	}
	starts, err := s.ofTopic(admin.ListStartOffsets(ctx, name))
	if err != nil {
		return topic{}, err
	}
	t := topic{id: topics[name].ID, leaders: topics[name].Partitions, starts: starts}
	configs, _ := admin.DescribeTopicConfigs(ctx, name) // without the right to ask, a gap counts as a loss
	if len(configs) == 1 {
		t.configure(configs[0].Configs)
	}
	return t, nil
}

func (t *topic) configure(configs []kadm.Config) {
	t.tombstoneMillis = defaultTombstoneLife.Milliseconds()
	for _, c := range configs {
		switch c.Key {
		case "cleanup.policy":
			t.compacted = c.MaybeValue() == "compact"
			t.dropsTombstones = strings.Contains(c.MaybeValue(), "compact")
		case "delete.retention.ms":
			t.tombstoneMillis, _ = strconv.ParseInt(c.MaybeValue(), 10, 64) // with 0, every absence counts
		}
	}
}

// checkGrowth returns errSchemaChanged if the topic has got more partitions since the attempt began. If other instances
// own these, nothing else ends the attempt.
func (b *builder) checkGrowth(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	request := kmsg.NewPtrMetadataRequest() // kadm would answer from a cache
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: new(b.config.Topic)}}
	answer, err := request.RequestWith(ctx, b.fleet.consumer.client)
	if err != nil {
		return b.topicError(err)
	}
	for _, t := range answer.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return b.topicError(err)
		}
		if len(t.Partitions) > len(b.topic.ends) {
			return errSchemaChanged
		}
	}
	return nil
}

// ofTopic takes the results of a listing of offsets, and returns the offsets of the sink's topic and the first error.
func (s *Sink) ofTopic(offsets kadm.ListedOffsets, err error) (map[int32]kadm.ListedOffset, error) {
	return offsets[s.config.Topic], cmp.Or(err, offsets.Error())
}

func (s *Sink) topicError(err error) error {
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return fmt.Errorf("the brokers have no topic %q: create it, or correct --topic", s.config.Topic)
	}
	return fmt.Errorf("asking the brokers for the topic %q: %w", s.config.Topic, err)
}

// resumeAt returns the offset at which a partition continues. last is the table's offset, or -1.
func (s *Sink) resumeAt(t topic, partition int32, last int64) (int64, error) {
	start, hasStart := t.starts[partition]
	end, hasEnd := t.ends[partition]
	next := last + 1
	switch {
	case !hasStart || !hasEnd:
		return 0, fmt.Errorf("the brokers don't list partition %d", partition)
	case s.table == nil:
		return start.Offset, nil
	case next > end.Offset:
		return 0, fatalf("%w: the table has offset %d of partition %d, which ends before %d. "+
			"The topic was recreated or truncated. To add all of its messages to the table, choose a new --app-id",
			ErrOffsetsLost, last, partition, end.Offset)
	case next >= start.Offset:
		return next, nil
	case t.compacted:
		return start.Offset, nil
	case s.config.accepts(lostMessages):
		s.config.Logger.Warn("skipping lost messages", "partition", partition, "from", next, "to", start.Offset-1)
		return start.Offset, nil
	default:
		return 0, fatalf("%w: retention has deleted the offsets %d to %d of partition %d, which the table lacks. "+
			"To go on without them, start once with --skip-lost",
			ErrOffsetsLost, next, start.Offset-1, partition)
	}
}
