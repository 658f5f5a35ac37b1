package kafka

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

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
// An attempt publishes a partition's last file before it commits another batch. So after a crash, only the last file
// can be unpublished, and the next attempt knows its number from the table.

const (
	maxLetterBytes     = 256 << 20 // as JSON
	maxLetterFileBytes = math.MaxInt32
	maxPublishers      = 16 // partitions whose letters are published at the same time
)

// A letter is a message that doesn't fit.
type letter struct {
	Topic     string
	Partition int32
	Offset    int64
	Timestamp *time.Time
	Key       []byte
	Value     []byte
	Headers   []kgo.RecordHeader
	Reason    string
}

// letterLine returns the letter of a message as a line of JSON.
func letterLine(m *kgo.Record, reason error) []byte {
	l := letter{
		Topic:     m.Topic,
		Partition: m.Partition,
		Offset:    m.Offset,
		Timestamp: timeOf(m),
		Key:       m.Key,
		Value:     m.Value,
		Headers:   m.Headers,
		Reason:    fmt.Sprintf("%.1000s", reason),
	}
	line, _ := json.Marshal(l) // only a year after 9999 could fail, and the client has none after 2262
	return append(line, '\n')
}

// lettersOf names a partition's letters in their table, which the sinks of several tables may share.
func (a *attempt) lettersOf(partition int32) string {
	return a.head.Metadata.ID + "-" + a.offsetApp(partition)
}

func (a *attempt) lettersFolder(partition int32) string {
	return fmt.Sprintf("_staged/%x", sha256.Sum224([]byte(a.lettersOf(partition))))
}

func (a *attempt) lettersFile(partition int32, number int64) string {
	return numberedFile(a.lettersFolder(partition), number)
}

// stageLetters writes a file for each partition, and returns the numbers that the commit has to record.
func (a *attempt) stageLetters(ctx context.Context, byPartition map[int32][]byte) (progress, error) {
	var g errgroup.Group
	next := progress{}
	for partition, letters := range byPartition {
		app := a.lettersApp(partition)
		number := nextNumber(a.progress.of(app))
		next[app] = number
		g.Go(func() error { return a.config.DeadLetters.PutIfAbsent(ctx, a.lettersFile(partition, number), letters) })
	}
	return next, g.Wait()
}

// publishLetters makes sure that the table of dead letters has the last files of the partitions.
func (a *attempt) publishLetters(ctx context.Context, partitions []int32) error {
	if a.letters == nil {
		return nil
	}
	var g errgroup.Group
	g.SetLimit(maxPublishers)
	for _, partition := range partitions {
		number := a.progress.of(a.lettersApp(partition))
		if number < 0 {
			continue // the partition has never had a dead letter
		}
		g.Go(func() error {
			if err := a.appendStaged(ctx, partition, number); err != nil {
				return err
			}
			deleteNumbered(ctx, a.config.DeadLetters, a.lettersFolder(partition), number)
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("writing dead letters: %w", err)
	}
	return nil
}

// appendStaged appends the letters of a staged file to their table, unless the table has them already.
func (a *attempt) appendStaged(ctx context.Context, partition int32, number int64) error {
	text, _, err := a.config.DeadLetters.Get(ctx, a.lettersFile(partition, number), maxLetterFileBytes)
	if errors.Is(err, logstore.ErrNotFound) {
		return nil // it was published and deleted
	}
	if err != nil {
		return err
	}
	columns, err := records.Schema[letter]()
	if err != nil {
		return err
	}
	rows := records.ReadJSON(bytes.NewReader(text), columns, records.JSONOptions{MaxLineBytes: maxLetterBytes})
	once := []deltaskip.Action{&deltaskip.Txn{AppID: a.lettersOf(partition), Version: number}}
	_, err = a.letters.AppendStream(ctx, deltaskip.AppendOptions{Actions: once}, rows)
	if errors.Is(err, deltaskip.ErrAlreadyCommitted) {
		return nil
	}
	return err
}
