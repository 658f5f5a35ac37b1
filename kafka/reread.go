package kafka

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/kafka/internal/format"
)

// The table doesn't record everything about the events that it has had, but the topic does. In rare cases, the sink
// reads a part of the topic again: for deletes that it doesn't remember, for dead letters, and before a snapshot
// removes rows.

const (
	// rereadTimeout is how long the brokers may take to send the next message.
	rereadTimeout = 30 * time.Second
	// clockSlack is how much the clocks of the database, the connector and the brokers may differ.
	clockSlack = time.Minute
)

// offsetsSince returns the offset in each partition before which no message is as new as a time.
func (b *builder) offsetsSince(ctx context.Context, micros int64) (map[int32]kadm.ListedOffset, error) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	millis := max(time.UnixMicro(micros).Add(-clockSlack).UnixMilli(), 0)
	admin := kadm.NewClient(b.fleet.consumer.client)
	offsets, err := b.ofTopic(admin.ListOffsetsAfterMilli(ctx, millis, b.config.Topic))
	if err != nil {
		return nil, b.topicError(err)
	}
	return offsets, nil
}

// reread yields the events of a partition from one offset to another, both included. It changes nothing. An event is
// valid until the next iteration, and has no Row if its message asks for nothing or can't be decoded.
func (b *builder) reread(ctx context.Context, partition int32, first, last int64) iter.Seq2[*event, error] {
	return func(yield func(*event, error) bool) {
		decoder := b.newSilentDecoder()
		previous := &event{}
		for m, err := range b.fetchAgain(ctx, partition, first, last) {
			var e *event
			if err == nil {
				e, err = peek(ctx, decoder, m)
			}
			if err != nil {
				yield(nil, fmt.Errorf("reading partition %d again: %w", partition, err))
				return
			}
			if e.Tombstone && previous.Delete && previous.key == e.key {
				e.trace = previous.trace // it only repeats the delete
			}
			previous = e
			if !yield(e, nil) {
				return
			}
		}
	}
}

// newSilentDecoder returns a decoder like the builder's, with buffers of its own and without warnings.
func (b *builder) newSilentDecoder() *format.Decoder {
	o := b.decoder.Options
	o.Warn = nil
	return format.NewDecoder(o)
}

// peek returns the event of a message. Only a failure of the registry is an error.
func peek(ctx context.Context, decoder *format.Decoder, m *kgo.Record) (*event, error) {
	e := &event{message: m}
	if m.Attrs.IsControl() {
		return e, nil
	}
	decoded, err := decoder.Decode(ctx, m)
	if errors.Is(err, format.ErrRegistry) {
		return nil, err
	}
	if err == nil && decoded.Row != nil {
		e.Event = decoded
		e.identify()
	}
	return e, nil
}

// fetchAgain yields the messages of a partition from one offset to another. more overrides options of the client.
func (b *builder) fetchAgain(
	ctx context.Context, partition int32, first, last int64, more ...kgo.Opt,
) iter.Seq2[*kgo.Record, error] {
	return func(yield func(*kgo.Record, error) bool) {
		if first > last {
			return
		}
		start := map[int32]kgo.Offset{partition: kgo.NoResetOffset().At(first)}
		options := []kgo.Opt{
			kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{b.config.Topic: start}),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()),
			kgo.KeepControlRecords(),
			kgo.FetchMaxBytes(maxFetchBytes),
		}
		client, err := b.fleet.newClient(append(options, more...)...)
		if err != nil {
			yield(nil, err)
			return
		}
		defer client.Close()

		for {
			limited, cancel := context.WithTimeout(ctx, rereadTimeout)
			fetches := client.PollFetches(limited)
			cancel()
			if err := fetches.Err(); err != nil {
				yield(nil, err)
				return
			}
			for m := range fetches.RecordsAll() {
				if m.Offset > last || !yield(m, nil) || m.Offset == last {
					return
				}
			}
		}
	}
}
