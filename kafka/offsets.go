package kafka

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
)

// progress has the versions of a table's txn actions, by application id. A sink keeps three kinds:
//
//	APP-3               the last offset of partition 3, as in kafka-delta-ingest
//	APP-3-dead-letters  the number of the last file of its dead letters
//	APP-topic           63 bits of the topic's id
type progress map[string]int64

func (s *Sink) offsetApp(partition int32) string  { return fmt.Sprint(s.c.AppID, "-", partition) }
func (s *Sink) lettersApp(partition int32) string { return s.offsetApp(partition) + "-dead-letters" }

// of returns the version of an application, or -1.
func (p progress) of(app string) int64 {
	if version, ok := p[app]; ok {
		return version
	}
	return -1
}

// advance returns the action that moves an application on, provided that the table still has the version that p has.
func (p progress) advance(app string, version int64) *deltaskip.Txn {
	return &deltaskip.Txn{AppID: app, Version: version, After: new(p.of(app)), LastUpdated: new(time.Now().UnixMilli())}
}

// load opens the table if there is one, and returns its newest progress. It ties a table without a topic to this one.
func (s *Sink) load(ctx context.Context, t topic) (progress, error) {
	if err := s.open(ctx); err != nil {
		return nil, fmt.Errorf("opening the table: %w", err)
	}
	app, version := s.c.AppID+"-topic", int64(binary.BigEndian.Uint64(t.id[8:])<<1>>1)
	for {
		p, err := s.readProgress(ctx)
		if err != nil {
			return nil, fmt.Errorf("reading the table's offsets: %w", err)
		}
		// Old brokers have no ids, which counts as id 0.
		if known := p.of(app); known > 0 && version > 0 && known != version {
			return nil, fatal{fmt.Errorf("%w under the id %q: %s was recreated, or is another topic. To add all of "+
				"its messages to the table, choose a new --app-id", ErrOtherTopic, s.c.AppID, s.c.Topic)}
		} else if known >= version || s.table == nil {
			return p, nil
		}
		// Record where partitions begin, so that a loss before their first batch is noticed, too.
		actions := []deltaskip.Action{p.advance(app, version)}
		for partition, start := range t.starts[s.c.Topic] {
			if own := s.offsetApp(partition); start.Offset > 0 && p.of(own) < 0 {
				actions = append(actions, p.advance(own, start.Offset-1))
			}
		}
		_, err = s.table.AppendWith(ctx, deltaskip.AppendOptions{Actions: actions})
		if err != nil && !errors.Is(err, deltaskip.ErrConflict) {
			return nil, fmt.Errorf("recording the topic in the table: %w", err)
		}
	}
}

func (s *Sink) readProgress(ctx context.Context) (progress, error) {
	p := progress{}
	if s.table == nil {
		return p, nil
	}
	if err := s.table.Refresh(ctx); err != nil {
		return nil, err
	}
	head := s.table.Head()
	if head.Metadata.Configuration["delta.setTransactionRetentionDuration"] != "" {
		return nil, fatal{errors.New("the table would forget the offset of an idle partition, and get its messages " +
			"again: unset the property delta.setTransactionRetentionDuration")}
	}
	txns, complete := head.Txns()
	if !complete {
		snapshot, err := s.table.Snapshot(ctx)
		if err != nil {
			return nil, err
		}
		defer snapshot.Close()
		txns = maps.All(snapshot.Txns)
	}
	for app, txn := range txns {
		p[app] = txn.Version
	}
	return p, nil
}

// A topic is what the brokers report about the sink's topic.
type topic struct {
	id           kadm.TopicID
	starts, ends kadm.ListedOffsets
	keepsKeys    bool // it is compacted and has no retention, so a gap is no loss
}

func (s *Sink) describe(ctx context.Context, client *kgo.Client) (t topic, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	admin := kadm.NewClient(client)
	topics, err := admin.ListTopics(ctx, s.c.Topic)
	if err == nil {
		t.id, err = topics[s.c.Topic].ID, topics[s.c.Topic].Err
	}
	if err == nil {
		t.starts, err = listed(admin.ListStartOffsets(ctx, s.c.Topic))
	}
	if err == nil {
		t.ends, err = listed(admin.ListEndOffsets(ctx, s.c.Topic))
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return t, fmt.Errorf("the brokers have no topic %q: create it, or correct --topic", s.c.Topic)
	} else if err != nil {
		return t, fmt.Errorf("asking the brokers for the topic %q: %w", s.c.Topic, err)
	}
	configs, _ := admin.DescribeTopicConfigs(ctx, s.c.Topic) // without the right to ask, a gap counts as a loss
	t.keepsKeys = len(configs) == 1 && slices.ContainsFunc(configs[0].Configs, func(c kadm.Config) bool {
		return c.Key == "cleanup.policy" && c.MaybeValue() == "compact"
	})
	return t, nil
}

func listed(offsets kadm.ListedOffsets, err error) (kadm.ListedOffsets, error) {
	if err != nil {
		return nil, err
	}
	return offsets, offsets.Error()
}

// next returns the offset at which a partition continues. last is the table's offset, and was read before t.
func (s *Sink) next(t topic, partition int32, last int64) (int64, error) {
	start, hasStart := t.starts.Lookup(s.c.Topic, partition)
	end, hasEnd := t.ends.Lookup(s.c.Topic, partition)
	switch {
	case !hasStart || !hasEnd:
		return 0, fmt.Errorf("the brokers don't list partition %d", partition)
	case s.table == nil:
		return start.Offset, nil
	case last >= end.Offset:
		return 0, fatal{fmt.Errorf("%w: the table has offset %d of partition %d, which ends before %d. The topic was "+
			"recreated or truncated. To add all of its messages to the table, choose a new --app-id",
			ErrOffsetsLost, last, partition, end.Offset)}
	case last+1 >= start.Offset || t.keepsKeys:
		return max(last+1, start.Offset), nil
	case !s.c.SkipLost:
		return 0, fatal{fmt.Errorf("%w: retention has deleted the offsets %d to %d of partition %d, which the table "+
			"lacks. To go on without them, start once with --skip-lost", ErrOffsetsLost, last+1, start.Offset-1,
			partition)}
	}
	s.c.Logger.Warn("skipping lost messages", "partition", partition, "from", last+1, "to", start.Offset-1)
	return start.Offset, nil
}
