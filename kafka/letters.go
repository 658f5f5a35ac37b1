package kafka

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/records"
)

// No commit spans two tables, and two instances may disagree on whether a message fits. So dead letters take three
// steps, and the second one decides:
//
//  1. stage:   write them to a numbered file beside their table
//  2. commit:  the batch records that number with its offsets
//  3. publish: append the file's letters to their table, with the number as a txn, and delete the file
//
// An attempt publishes a partition's last file before it commits another batch. Files of batches that were never
// committed are never published.

// A letter is a message that doesn't fit.
type letter struct {
	Topic     string     `delta:"topic"`
	Partition int32      `delta:"partition"`
	Offset    int64      `delta:"offset"`
	Timestamp *time.Time `delta:"timestamp"`
	Key       []byte     `delta:"key"`
	Value     []byte     `delta:"value"`
	Headers   []header   `delta:"headers"`
	Reason    string     `delta:"reason"`
}

type header struct {
	Key   string `delta:"key"`
	Value []byte `delta:"value"`
}

// newLetter copies a message, so that the fetch around it can be freed. It also returns the size of the copy.
func newLetter(m *kgo.Record, reason error) (letter, int) {
	l := letter{
		Topic: m.Topic, Partition: m.Partition, Offset: m.Offset, Timestamp: timeOf(m),
		Key: slices.Clone(m.Key), Value: slices.Clone(m.Value), Reason: fmt.Sprintf("%.1000s", reason),
	}
	size := len(l.Key) + len(l.Value) + len(l.Reason)
	for _, h := range m.Headers {
		l.Headers, size = append(l.Headers, header{h.Key, slices.Clone(h.Value)}), size+len(h.Key)+len(h.Value)
	}
	return l, size
}

// timeOf returns the time of a message in UTC, or nil if it has none.
func timeOf(m *kgo.Record) *time.Time {
	if m.Timestamp.UnixMilli() < 0 {
		return nil
	}
	return new(m.Timestamp.UTC())
}

// lettersOf names a partition's letters in their table, which the sinks of several tables may share.
func (a *attempt) lettersOf(partition int32) string {
	return a.metadata.ID + "-" + a.offsetApp(partition)
}

func (a *attempt) lettersFile(partition int32, number int64) string {
	return fmt.Sprintf("_staged/%s-%d.json", uuid.NewSHA1(uuid.Nil, []byte(a.lettersOf(partition))), number)
}

// stageLetters writes a file for each partition, and returns the actions that make the files count.
func (a *attempt) stageLetters(ctx context.Context, all map[int32][]letter) (txns []deltaskip.Action, _ error) {
	var g errgroup.Group
	for partition, letters := range all {
		// The high bits count, and the low bits keep the files of rival instances apart.
		app := a.lettersApp(partition)
		number := (a.progress.of(app)>>24+1)<<24 | rand.Int64N(1<<24)
		txns = append(txns, a.progress.advance(app, number))
		g.Go(func() error {
			text, err := json.Marshal(letters)
			if err != nil {
				return err
			}
			return a.c.DeadLetters.PutIfAbsent(ctx, a.lettersFile(partition, number), text)
		})
	}
	return txns, g.Wait()
}

// publishLetters makes sure that the table of dead letters has the last files of the partitions.
func (a *attempt) publishLetters(ctx context.Context, partitions []int32) error {
	var g errgroup.Group
	g.SetLimit(16)
	for _, partition := range partitions {
		if number := a.progress.of(a.lettersApp(partition)); number >= 0 && a.letters != nil {
			g.Go(func() error { return a.publish(ctx, partition, number) })
		}
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("writing dead letters: %w", err)
	}
	return nil
}

func (a *attempt) publish(ctx context.Context, partition int32, number int64) error {
	name := a.lettersFile(partition, number)
	text, _, err := a.c.DeadLetters.Get(ctx, name, 1<<31-1)
	if errors.Is(err, logstore.ErrNotFound) {
		return nil // published and deleted
	} else if err != nil {
		return err
	}
	var letters []letter
	if err := json.Unmarshal(text, &letters); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	rows, err := records.Batch(letters)
	if err != nil {
		return err
	}
	defer rows.Release()
	once := &deltaskip.Txn{AppID: a.lettersOf(partition), Version: number}
	_, err = a.letters.AppendWith(ctx, deltaskip.AppendOptions{Actions: []deltaskip.Action{once}}, rows)
	if err != nil && !errors.Is(err, deltaskip.ErrAlreadyCommitted) {
		return err
	}
	_ = a.c.DeadLetters.Delete(ctx, name) // a file that stays does no harm
	return nil
}
