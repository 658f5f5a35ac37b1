package kafka

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const reportTimeout = 3 * time.Second

// report measures the lag, and copies the tables' offsets to the group for other monitors. Nothing depends on its
// success.
func (m *member) report(ctx context.Context, group *kgo.Client) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	ends := m.listEnds(ctx, group, m.readableTopics())
	offsets := map[string]map[int32]kgo.EpochOffset{}
	for topic, s := range m.allSinks() {
		next := s.monitor.measureLag(ends[topic])
		s.reportStall()
		if len(next) == 0 || ends[topic] == nil { // a sink that has stopped also remembers partitions that it has lost
			continue
		}
		offsets[topic] = map[int32]kgo.EpochOffset{}
		for partition, offset := range next {
			offsets[topic][partition] = kgo.EpochOffset{Epoch: -1, Offset: offset}
		}
	}
	if maps.EqualFunc(offsets, m.reported, maps.Equal) {
		return // brokers keep the offsets of a group for as long as it has members
	}
	group.CommitOffsetsSync(ctx, offsets,
		func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, answer *kmsg.OffsetCommitResponse, err error) {
			m.reported = nil
			if err == nil && !slices.ContainsFunc(answer.Topics, hasRefusedOffset) {
				m.reported = offsets
			}
		})
}

func hasRefusedOffset(t kmsg.OffsetCommitResponseTopic) bool {
	isRefused := func(p kmsg.OffsetCommitResponseTopicPartition) bool { return p.ErrorCode != 0 }
	return slices.ContainsFunc(t.Partitions, isRefused)
}

// readableTopics returns the topics that the member owns. It leaves out those that the user may not read, because they
// would make the listing fail for all.
func (m *member) readableTopics() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	isDenied := func(topic string) bool { return errors.Is(m.stopped[topic], kerr.TopicAuthorizationFailed) }
	return slices.DeleteFunc(slices.Collect(maps.Keys(m.owned)), isDenied)
}

// listEnds returns the ends of the partitions that the brokers tell.
func (m *member) listEnds(ctx context.Context, group *kgo.Client, topics []string) kadm.ListedOffsets {
	if len(topics) == 0 { // the listing would have all topics of the brokers
		m.health.noBrokers.Store(group.Ping(ctx) != nil)
		return nil
	}
	ends, err := kadm.NewClient(group).ListEndOffsets(ctx, topics...)
	m.health.noBrokers.Store(err != nil)
	return ends
}
