package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	reportEvery    = time.Second
	leaveTimeout   = 3 * time.Second // for the last report and the request to leave together
	maxHeartbeat   = 3 * time.Second // as in Kafka's own consumer; a rebalance is noticed this late
	metadataMinAge = time.Second
	metadataMaxAge = 10 * time.Second // how late a new topic or partition may be noticed
)

// A member is a fleet in its consumer group. It keeps a worker at each topic of which it owns partitions.
type member struct {
	*Fleet
	ctx  context.Context
	fail func(error) // cancels ctx

	mu      sync.Mutex
	owned   map[string][]int32 // the sorted partitions of each topic that has any
	workers map[string]*worker // the last one of each topic
	stopped map[string]error   // the topics that need a person's decision

	reported map[string]map[int32]kgo.EpochOffset // the offsets that the group has got; only report uses it
}

// errAllStopped ends a member that has nothing left to do.
var errAllStopped = errors.New("all tables have stopped")

// runInGroup joins the group, and works on the partitions that it gets until ctx is done or no work is possible.
func (f *Fleet) runInGroup(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	m := &member{
		Fleet:   f,
		ctx:     ctx,
		fail:    fail,
		owned:   map[string][]int32{},
		workers: map[string]*worker{},
		stopped: map[string]error{},
	}
	group, err := f.newClient(m.options()...)
	if err != nil {
		return err
	}
	defer group.Close()

	for sleep(ctx, reportEvery) {
		m.checkGroup(group)
		m.report(ctx, group)
		m.assign() // closes the tables that have stopped
	}
	m.leave(group)
	return m.result()
}

func (m *member) options() []kgo.Opt {
	c := &m.config
	options := []kgo.Opt{
		kgo.ConsumerGroup(c.Group),
		kgo.DisableAutoCommit(),
		kgo.SessionTimeout(c.SessionTimeout),
		kgo.HeartbeatInterval(min(c.SessionTimeout/10, maxHeartbeat)),
		kgo.OnPartitionsAssigned(m.onAssigned),
		kgo.OnPartitionsRevoked(m.onRemoved),
		kgo.OnPartitionsLost(m.onRemoved),
	}
	if c.InstanceID != "" {
		options = append(options, kgo.InstanceID(c.InstanceID))
	}
	if c.Pattern == nil {
		return append(options, kgo.ConsumeTopics(c.names()...))
	}
	patterns := []string{c.wholePattern()}
	for _, name := range c.names() {
		patterns = append(patterns, "^"+regexp.QuoteMeta(name)+"$")
	}
	return append(options, kgo.ConsumeRegex(), kgo.ConsumeTopics(patterns...))
}

// checkGroup handles the errors of the group, which its client delivers as fetches.
func (m *member) checkGroup(group *kgo.Client) {
	//lint:ignore SA1012 with nil, the call doesn't wait
	group.PollFetches(nil).EachError(func(topic string, _ int32, err error) {
		err = fmt.Errorf("joining the group %s: %w", m.config.Group, err)
		switch {
		case !isFatal(err):
			m.config.Logger.Warn("the consumer group failed", "err", err)
		case topic == "":
			m.fail(err)
		default:
			m.stop(topic, err)
		}
	})
}

func (m *member) onAssigned(_ context.Context, group *kgo.Client, added map[string][]int32) {
	m.health.inGroup.Store(true)
	if len(added) == 0 {
		return
	}
	topics := slices.Sorted(maps.Keys(added))
	group.PauseFetchTopics(topics...) // this client only divides the work, and the consumer fetches

	m.mu.Lock()
	for topic, partitions := range added {
		m.own(topic, slices.Concat(m.owned[topic], partitions))
	}
	m.mu.Unlock()
	m.assign()
}

// onRemoved returns after the last commits of the partitions, so that their next owner begins without a conflict.
func (m *member) onRemoved(_ context.Context, _ *kgo.Client, removed map[string][]int32) {
	m.health.inGroup.Store(false)
	var ending []*worker
	m.mu.Lock()
	for topic, partitions := range removed {
		isRemoved := func(partition int32) bool { return slices.Contains(partitions, partition) }
		if w := m.workers[topic]; w != nil && slices.ContainsFunc(w.partitions, isRemoved) {
			ending = append(ending, w)
		}
		m.own(topic, slices.DeleteFunc(slices.Clone(m.owned[topic]), isRemoved))
	}
	m.mu.Unlock()
	m.assign()
	for _, w := range ending {
		<-w.done
	}
}

// own records the partitions of a topic that the member has now. The caller holds mu.
func (m *member) own(topic string, partitions []int32) {
	slices.Sort(partitions)
	partitions = slices.Compact(partitions)
	if m.ctx.Err() == nil && !slices.Equal(partitions, m.owned[topic]) {
		m.config.Logger.Info("partitions assigned", "topic", topic, "group", m.config.Group, "partitions", partitions)
	}
	m.owned[topic] = partitions
	if len(partitions) == 0 {
		delete(m.owned, topic)
	}
}

// assign replaces the workers whose partitions have changed.
func (m *member) assign() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ctx.Err() != nil {
		return
	}
	for topic := range m.workers {
		if m.owned[topic] == nil || m.stopped[topic] != nil {
			m.setWorker(topic, &worker{})
		}
	}
	for topic, partitions := range m.owned {
		if m.stopped[topic] == nil {
			m.setWorker(topic, &worker{partitions: partitions})
		}
	}
}

// setWorker starts w, unless the topic's worker does the same. The caller holds mu.
func (m *member) setWorker(topic string, w *worker) {
	old := m.workers[topic]
	if old != nil && slices.Equal(old.partitions, w.partitions) {
		return
	}
	m.workers[topic] = w
	w.replace(m.ctx, old, m.sinkOf(topic), func(err error) { m.stop(topic, err) })
}

// stop gives up a topic until the process starts again. The member keeps its partitions, because another instance would
// only get the same error.
func (m *member) stop(topic string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stopped[topic] != nil || m.ctx.Err() != nil {
		return
	}
	m.stopped[topic] = err
	m.sinkOf(topic).monitor.stop()
	if m.config.Pattern == nil && len(m.stopped) >= len(m.config.names()) {
		m.fail(errAllStopped)
		return
	}
	m.config.Logger.Error("a table has stopped, and the others go on", "topic", topic, "err", err)
}

// leave waits for the last commits, and hands the partitions back. ctx is done, so no worker starts any more.
func (m *member) leave(group *kgo.Client) {
	m.mu.Lock()
	workers := maps.Clone(m.workers)
	m.mu.Unlock()
	for _, w := range workers {
		<-w.done
	}

	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	m.report(ctx, group)
	_ = group.LeaveGroupContext(ctx) // if this fails, the session times out
}

// result returns the errors that have stopped the member or any of its tables.
func (m *member) result() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []error
	if err := context.Cause(m.ctx); isFatal(err) {
		all = append(all, err)
	}
	for _, topic := range slices.Sorted(maps.Keys(m.stopped)) {
		all = append(all, m.errorOf(topic, m.stopped[topic]))
	}
	return errors.Join(all...)
}
