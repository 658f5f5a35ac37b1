package kafka

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// errWait means that a message needs an event of another partition first.
var errWait = errors.New("the message waits for another partition")

const (
	maxHeldBytes = 8 << 20
	// A message waits for this long, and for two intervals, since another instance may have to commit first.
	leastPatience = 10 * time.Second
)

// held has the messages that wait, each with those that follow it in its partition.
type held struct {
	queues map[int32][]*kgo.Record
	bytes  int
	since  time.Time // when a partition last began to wait, or went on

	mayGoOn bool // an event has arrived for which a message may be waiting
	givesUp bool // the message that is being added must not wait
}

func (h *held) push(messages ...*kgo.Record) {
	for _, m := range messages {
		h.queues[m.Partition] = append(h.queues[m.Partition], m)
		h.bytes += len(m.Key) + len(m.Value)
	}
}

func (h *held) take(partition int32) []*kgo.Record {
	queue := h.queues[partition]
	delete(h.queues, partition)
	for _, m := range queue {
		h.bytes -= len(m.Key) + len(m.Value)
	}
	return queue
}

// add adds a message to the batch, unless its partition is waiting.
func (b *builder) add(ctx context.Context, m *kgo.Record) error {
	err := errWait
	if b.held.queues[m.Partition] == nil {
		err = b.addMessage(ctx, m)
	}
	switch {
	case err == nil && b.held.mayGoOn:
		return b.release(ctx, false)
	case err != errWait:
		return err
	case len(b.held.queues) == 0:
		b.held.since = time.Now()
	}
	b.held.push(m)
	if b.held.bytes <= maxHeldBytes {
		return nil
	}
	if !b.othersLag(m.Partition) {
		return b.release(ctx, true)
	}
	// Keep the progress of the other partitions, and fetch this one again.
	if err := b.flush(ctx); err != nil {
		return err
	}
	return errSchemaChanged
}

// tick is called when the batch is due. It tries the waiting messages again, and starts the commit.
func (b *builder) tick(ctx context.Context) error {
	if len(b.held.queues) > 0 {
		isLate := time.Since(b.held.since) > leastPatience+2*b.config.Interval
		if err := b.release(ctx, isLate && !b.othersLag(-1)); err != nil {
			return err
		}
	}
	b.due = time.Now().Add(b.config.Interval)
	if err := b.checkCompleteSnapshot(ctx); err != nil {
		return err
	}
	if err := b.endDriftIfRepaired(ctx); err != nil {
		return err
	}
	return b.flush(ctx)
}

// release adds the messages that needn't wait any more. With givesUp, that includes the first one of each partition.
func (b *builder) release(ctx context.Context, givesUp bool) error {
	for b.held.mayGoOn = true; b.held.mayGoOn; givesUp = false {
		b.held.mayGoOn = false
		for _, partition := range slices.Sorted(maps.Keys(b.held.queues)) {
			if err := b.releasePartition(ctx, partition, givesUp); err != nil {
				return err
			}
		}
	}
	return nil
}

func (b *builder) releasePartition(ctx context.Context, partition int32, givesUp bool) error {
	queue := b.held.take(partition)
	for i, m := range queue {
		b.held.givesUp = givesUp && i == 0
		err := b.addMessage(ctx, m)
		b.held.givesUp = false
		if err == errWait {
			b.held.push(queue[i:]...)
			return nil
		}
		if err != nil {
			return err
		}
		b.held.since = time.Now()
	}
	return nil
}

// othersLag reports whether a partition that isn't waiting has yet to deliver messages from before the attempt.
func (b *builder) othersLag(except int32) bool {
	for partition := range b.lagging {
		if partition != except && b.held.queues[partition] == nil {
			return true
		}
	}
	return false
}
