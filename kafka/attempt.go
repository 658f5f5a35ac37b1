package kafka

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/deltalog"
)

// stopTimeout is the time for the last commits after a stop or a rebalance.
const stopTimeout = 20 * time.Second

// An attempt writes messages from the table's offsets on, until it is stopped or something unexpected happens.
//
// One goroutine decodes messages and fills a batch, while another one commits the batch before it. There is no code
// that repairs an attempt: the next one starts from what the table has, which is right whatever has happened.
type attempt struct {
	*Sink
	partitions []int32
	refused    refusals // found by earlier attempts

	head    *deltalog.Head // the version for whose columns messages are decoded; nil if there is no table
	columns []arrow.Field  // the table's columns at that version
	fields  fieldsNote
	source  sourceNote
	drift   driftNote

	lastCommit backgroundCommit

	// Only the running commit uses these. Between commits, the goroutine that decodes may.
	progress     progress
	hasCommitted bool
}

// run returns nil after it has committed all that it had fetched when stop was done.
func (a *attempt) run(stop context.Context) error {
	// Commits get a context that outlives stop, so that a stop doesn't leave their outcome unknown.
	ctx, cancel := context.WithCancel(context.WithoutCancel(stop))
	var cleaning sync.WaitGroup
	defer cleaning.Wait()
	defer cancel()
	unregister := context.AfterFunc(stop, func() { time.AfterFunc(stopTimeout, cancel) })
	defer unregister()

	a.lastCommit.pool = a.fleet.batches
	a.fleet.batches.tables.Add(1)
	defer a.fleet.batches.tables.Add(-1)
	defer a.lastCommit.setFilling(0)

	if err := a.open(stop); err != nil {
		return err
	}
	t, p, err := a.locate(stop)
	if err != nil {
		return err
	}
	a.progress = p
	b, offsets, err := a.begin(stop, t)
	if err != nil {
		return a.finish(ctx, err)
	}
	lent := a.lentBytes()
	a.fleet.batches.lent.Add(lent)
	defer a.fleet.batches.lent.Add(-lent)
	if err := b.replayLetters(stop); err != nil {
		return a.finish(ctx, err)
	}
	if len(b.lagging) == 0 { // the last attempt may have ended before its pruning, and no message may follow
		if err := b.pruneIfDue(ctx); err != nil {
			return a.finish(ctx, err)
		}
	}
	if a.partitions[0] == 0 && a.table != nil { // one instance is enough, and only one has partition 0
		cleaning.Go(func() { a.cleanUp(ctx) })
	}
	messages := a.fleet.consumer.subscribe(a.config.Topic, t.id, offsets)
	err = a.consume(ctx, stop, messages, b)
	a.fleet.consumer.unsubscribe(messages)
	return a.finish(ctx, err)
}

// begin returns a builder for the first batch, and the offsets at which the partitions continue.
func (a *attempt) begin(ctx context.Context, t topic) (*builder, map[int32]kgo.Offset, error) {
	if a.table != nil {
		if err := a.readNotes(ctx); err != nil {
			return nil, nil, err
		}
	}
	b, err := a.newBuilder(t)
	if err != nil {
		return nil, nil, err
	}

	offsets := map[int32]kgo.Offset{}
	for _, partition := range a.partitions {
		last := a.progress.of(a.offsetApp(partition))
		next, err := a.resumeAt(t, partition, last)
		if err != nil {
			return nil, nil, err
		}
		if next > last+1 {
			b.batch.last[partition] = next - 1 // record the gap, even if no message follows
		}
		if next < t.ends[partition].Offset {
			b.lagging[partition] = true
		}
		offsets[partition] = kgo.NoResetOffset().At(next).WithEpoch(a.epochBefore(t, partition, next))
		b.marks[partition].nextOffset = next
		a.monitor.setNextOffset(partition, next)
	}
	if len(b.lagging) == 0 {
		a.monitor.failing.Store(false) // no commit will follow to show that writing works again
	}
	maps.DeleteFunc(a.refused, func(at position, _ error) bool {
		return at.Offset <= a.progress.of(a.offsetApp(at.Partition)) // committed meanwhile
	})

	if err := b.checkTombstones(ctx); err != nil {
		return nil, nil, err
	}

	// The last owner of a partition may have died between its commit and its letters.
	return b, offsets, a.publishLetters(ctx, a.partitions)
}

// consume fills batches and starts their commits. When stop is done, it starts the commit of the last batch. Without
// messages, it uses no processor time.
func (a *attempt) consume(ctx, stop context.Context, messages *subscription, b *builder) error {
	for stop.Err() == nil {
		var committed <-chan struct{}
		var due <-chan time.Time
		if a.lastCommit.running() {
			committed = a.lastCommit.done
		} else if err := a.lastCommit.wait(); err != nil {
			return err
		} else if !b.batch.isEmpty() || len(b.held.queues) > 0 || b.awaitsRepair() || b.awaitsPartitions() {
			due = time.After(time.Until(b.due))
		}

		var err error
		select {
		case <-messages.arrived:
			err = a.addAll(ctx, messages, b)
		case <-due:
			err = b.tick(ctx)
		case err = <-a.overwritten:
		case <-committed:
		case <-stop.Done():
		}
		if err != nil {
			return err
		}
	}
	return b.flush(ctx)
}

// addAll adds the messages that have arrived to the batch.
func (a *attempt) addAll(ctx context.Context, messages *subscription, b *builder) error {
	arrived, fetchErr := messages.take()
	b.arrivals = arrivals{messages: arrived}
	defer func() { b.arrivals = arrivals{} }()
	for _, ofPartition := range arrived {
		for _, m := range ofPartition {
			if err := b.add(ctx, m); err != nil {
				return err
			}
			if err := b.shareMemory(ctx); err != nil {
				return err
			}
		}
	}
	return fetchErr
}

// finish waits for the last commit, and returns the result of an attempt that has ended with err.
func (a *attempt) finish(ctx context.Context, err error) error {
	if failed := a.lastCommit.wait(); failed != nil {
		return failed // it concerns earlier messages than err does
	}
	if columns, ok := errors.AsType[newColumns](err); ok {
		return a.addColumns(ctx, columns)
	}
	if errors.Is(err, ErrMisfit) && a.table != nil {
		return cmp.Or(a.refreshColumns(ctx), err) // the message may fit a column that has just been added
	}
	return err
}
