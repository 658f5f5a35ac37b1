package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
)

// fetchBytes limits what one broker sends at a time, before decompression.
const fetchBytes = 2 << 20

// An attempt writes messages from the table's offsets on, until it is stopped or something unexpected happens.
type attempt struct {
	*Sink
	partitions []int32
	refused    refusals // by earlier attempts

	topicID   kadm.TopicID
	metadata  *action.Metadata // for which messages are decoded; nil if there is no table
	progress  progress
	committed bool
}

// run returns nil after it has committed all that it had fetched when stop was done.
func (a *attempt) run(stop context.Context) error {
	ctx, cancel := context.WithCancel(context.WithoutCancel(stop))
	defer cancel()
	client, err := a.client(
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		// Markers of transactions move the offset, too. Otherwise an idle partition would seem to lag, and to have lost
		// a message once retention deletes its last marker.
		kgo.KeepControlRecords(), kgo.KeepRetryableFetchErrors(),
		kgo.FetchMaxBytes(fetchBytes), kgo.FetchMaxPartitionBytes(fetchBytes), kgo.MetadataMinAge(time.Second),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	filling, err := a.begin(stop, client)
	if err != nil {
		return err
	}

	g, ctx := errgroup.WithContext(ctx)
	fetches, batches, idle, done := make(chan kgo.Fetches), make(chan *batch), make(chan struct{}), make(chan struct{})
	g.Go(func() error {
		for {
			select {
			case fetches <- client.PollFetches(ctx):
			case <-ctx.Done():
				return nil
			}
		}
	})
	g.Go(func() error {
		defer close(batches)
		return a.fill(ctx, stop, filling, fetches, idle, batches)
	})
	g.Go(func() error {
		for {
			select {
			case idle <- struct{}{}:
			case b, ok := <-batches:
				if !ok {
					close(done)
					return nil
				}
				if err := a.commit(ctx, b); err != nil {
					return err
				}
			}
		}
	})
	if slices.Contains(a.partitions, 0) && a.metadata != nil { // one instance is enough
		g.Go(func() error { a.cleanUp(ctx); return nil })
	}
	select {
	case <-ctx.Done():
	case <-stop.Done():
		select {
		case <-ctx.Done():
		case <-done:
		case <-time.After(stopTime):
		}
	}
	cancel()
	return g.Wait()
}

// begin reads the table's offsets, lets the client fetch from there, and returns a builder for the first batch.
func (a *attempt) begin(ctx context.Context, client *kgo.Client) (*builder, error) {
	t, err := a.describe(ctx, client)
	if err != nil {
		return nil, err
	}
	if a.progress, err = a.load(ctx, t); err != nil {
		return nil, err
	}
	// Ask again, because another instance may have committed messages that are newer than the first answer.
	if t.ends, err = listed(kadm.NewClient(client).ListEndOffsets(ctx, a.c.Topic)); err != nil {
		return nil, fmt.Errorf("asking the brokers for offsets: %w", err)
	}
	if a.topicID = t.id; a.table != nil {
		a.metadata = a.table.Head().Metadata
	}
	b, err := a.newBuilder()
	if err != nil {
		return nil, fatal{err}
	}
	offsets := map[int32]kgo.Offset{}
	for _, partition := range a.partitions {
		last := a.progress.of(a.offsetApp(partition))
		next, err := a.next(t, partition, last)
		if err != nil {
			return nil, err
		}
		if next > last+1 { // record the gap, even if no message follows
			b.last[partition] = next - 1
		}
		offsets[partition] = kgo.NoResetOffset().At(next)
		a.monitor.reached(partition, next)
	}
	maps.DeleteFunc(a.refused, func(m source, _ error) bool {
		return m.offset <= a.progress.of(a.offsetApp(m.partition))
	})
	// The last owner may have died between its commit and its dead letters.
	if err := a.publishLetters(ctx, a.partitions); err != nil {
		return nil, err
	}
	client.AddConsumePartitions(map[string]map[int32]kgo.Offset{a.c.Topic: offsets})
	return b, nil
}

// fill decodes messages, and hands on a batch when it is due and the committer is idle, or when it is full.
func (a *attempt) fill(
	ctx, stop context.Context, b *builder, fetches <-chan kgo.Fetches, idle <-chan struct{}, batches chan<- *batch,
) error {
	due := time.NewTimer(a.c.Interval)
	defer due.Stop()
	isDue := false
	b.flush = func(full *batch) error {
		select {
		case batches <- full:
			isDue = false
			due.Reset(a.c.Interval)
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	for {
		var ready <-chan struct{}
		if isDue && b.worthCommitting() {
			ready = idle
		}
		var err error
		select {
		case <-due.C:
			isDue = true
		case <-ready:
			err = b.cut()
		case f := <-fetches:
			err = a.decode(ctx, f, b)
		case <-stop.Done():
			return b.cut()
		case <-ctx.Done():
			return ctx.Err()
		}
		if errors.Is(err, ErrMisfit) { // the committer reports it after the messages before it
			<-ctx.Done()
			return nil
		} else if err != nil {
			return err
		}
	}
}

func (a *attempt) decode(ctx context.Context, fetches kgo.Fetches, b *builder) error {
	for _, fetch := range fetches {
		for _, t := range fetch.Topics {
			if t.TopicID != [16]byte{} && t.TopicID != a.topicID {
				return errors.New("the topic has a new id")
			}
			for _, p := range t.Partitions {
				if _, lost := errors.AsType[*kgo.ErrDataLoss](p.Err); lost {
					return fatal{fmt.Errorf("%w: %w. The table may have rows that the topic no longer has. Compare "+
						"them before you start again", ErrOffsetsLost, p.Err)}
				} else if p.Err != nil && (!kerr.IsRetriable(p.Err) || errors.Is(p.Err, kerr.UnknownTopicID)) {
					// The next attempt explains an offset that is out of range, or a recreated topic.
					return fmt.Errorf("fetching partition %d: %w", p.Partition, p.Err)
				}
				for _, m := range p.Records {
					if err := b.add(ctx, m); err != nil {
						return err
					}
				}
			}
		}
	}
	return nil
}
