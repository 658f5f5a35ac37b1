package kafka

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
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
// An attempt publishes a partition's last file before it commits another batch. The high bits of a number count the
// commits, and the low bits keep the files of rival instances apart. So a file with the count of a committed one can
// never be committed, and is deleted with it.
const rivalBits = 24

// A letter is a message that doesn't fit.
type letter struct {
	Topic      string
	Partition  int32
	Offset     int64
	Timestamp  *time.Time
	Key, Value []byte
	Headers    []kgo.RecordHeader
	Reason     string
}

// letterLine returns the letter of a message as a line of JSON.
func letterLine(m *kgo.Record, reason error) []byte {
	l := letter{m.Topic, m.Partition, m.Offset, timeOf(m), m.Key, m.Value, m.Headers, fmt.Sprintf("%.1000s", reason)}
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
	return fmt.Sprintf("%s/%020d.json", a.lettersFolder(partition), number)
}

// stageLetters writes a file for each partition, and returns the numbers that make the files count.
func (a *attempt) stageLetters(ctx context.Context, all map[int32][]byte) (progress, error) {
	var g errgroup.Group
	next := progress{}
	for partition, letters := range all {
		app := a.lettersApp(partition)
		next[app] = (a.progress.of(app)>>rivalBits+1)<<rivalBits | rand.Int64N(1<<rivalBits)
		name := a.lettersFile(partition, next[app])
		g.Go(func() error { return a.c.DeadLetters.PutIfAbsent(ctx, name, letters) })
	}
	return next, g.Wait()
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
	store, name := a.c.DeadLetters, a.lettersFile(partition, number)
	text, _, err := store.Get(ctx, name, 1<<31-1) // not found if it was published and deleted
	if err == nil {
		columns, _ := records.Schema[letter]()
		once := []deltaskip.Action{&deltaskip.Txn{AppID: a.lettersOf(partition), Version: number}}
		_, err = a.letters.AppendStream(ctx, deltaskip.AppendOptions{Actions: once},
			records.ReadJSON(bytes.NewReader(text), columns, records.JSONOptions{MaxLineBytes: 256 << 20}))
	} else if errors.Is(err, logstore.ErrNotFound) {
		err = nil
	}
	if err != nil && !errors.Is(err, deltaskip.ErrAlreadyCommitted) {
		return err
	}
	for file, err := range store.List(ctx, a.lettersFolder(partition), "") {
		if err == nil && file.Name <= a.lettersFile(partition, number|(1<<rivalBits-1)) {
			_ = store.Delete(ctx, file.Name) // or else the next time
		}
	}
	return nil
}
