package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip"
)

const txnRetentionProperty = "delta.setTransactionRetentionDuration"

// progress has the versions of a table's txn actions, by application id. Each sink keeps four kinds:
//
//	APP-3               the last offset of partition 3, as in kafka-delta-ingest
//	APP-3-epoch         that offset and its leader epoch, as epoch.go describes
//	APP-3-dead-letters  the number of the last file of its dead letters
//	APP-topic           63 bits of the topic's id
//
// A mirror has more: see order.go, notes.go and replay.go.
type progress map[string]int64

func (s *Sink) offsetApp(partition int32) string  { return fmt.Sprint(s.config.AppID, "-", partition) }
func (s *Sink) lettersApp(partition int32) string { return s.offsetApp(partition) + "-dead-letters" }
func (s *Sink) epochApp(partition int32) string   { return s.offsetApp(partition) + "-epoch" }
func (s *Sink) topicApp() string                  { return s.config.AppID + "-topic" }

// of returns the version of an application, or -1.
func (p progress) of(app string) int64 {
	if version, ok := p[app]; ok {
		return version
	}
	return -1
}

// advance returns the actions that move applications on, provided that the table still has the versions that p has.
//
// That condition is all that exactly once needs. Say that two instances read partition 3 after offset 9, and one has
// the offsets 10 to 19, the other 10 to 24. Both commits say "after 9". The first to arrive changes the version, so the
// other one conflicts, and its instance starts again from the table's offset. Comparing only the new versions would
// admit both, and write the offsets 10 to 19 twice.
func (p progress) advance(next progress) []deltaskip.Action {
	now := time.Now().UnixMilli()
	var txns []deltaskip.Action
	for _, app := range slices.Sorted(maps.Keys(next)) {
		txns = append(txns, &deltaskip.Txn{AppID: app, Version: next[app], After: new(p.of(app)), LastUpdated: &now})
	}
	return txns
}

// loadProgress opens the table if there is one, and returns its newest progress. If the table isn't tied to a topic
// yet, it ties it to t.
func (s *Sink) loadProgress(ctx context.Context, t topic) (progress, error) {
	if s.table == nil {
		if err := s.openTable(ctx, s.config.Schema); err != nil {
			return nil, err
		}
	}
	if s.table == nil {
		return nil, nil
	}
	for {
		p, err := s.readProgress(ctx)
		if err != nil {
			return nil, err
		}
		recorded := p.of(s.topicApp())
		current := t.shortID()
		if recorded > 0 && current > 0 && recorded != current {
			return nil, fatalf("%w under the id %q: %s was recreated, or is another topic. "+
				"To add all of its messages to the table, choose a new --app-id",
				ErrOtherTopic, s.config.AppID, s.config.Topic)
		}
		if recorded >= current { // the same id, or the brokers are too old to have one
			return p, nil
		}
		// After a conflict, another instance has recorded a topic. The next round compares it with this one.
		if err := s.recordTopic(ctx, t, p); err != nil && !errors.Is(err, deltaskip.ErrConflict) {
			return nil, fmt.Errorf("recording the topic: %w", err)
		}
	}
}

func (s *Sink) readProgress(ctx context.Context) (progress, error) {
	txns, err := s.table.LastBatches(ctx)
	if err != nil {
		return nil, err
	}
	if s.table.Head().Metadata.Configuration[txnRetentionProperty] != "" {
		return nil, fatalf("the table would forget the offset of an idle partition, and get its messages again: "+
			"unset the property %s", txnRetentionProperty)
	}
	p := progress{}
	for app, txn := range txns {
		p[app] = txn.Version
	}
	return p, nil
}

// recordTopic commits the topic's id. It also records where each partition starts, so that messages which retention
// deletes before the partition's first batch are noticed as lost, too.
func (s *Sink) recordTopic(ctx context.Context, t topic, p progress) error {
	next := progress{s.topicApp(): t.shortID()}
	for partition, start := range t.starts {
		app := s.offsetApp(partition)
		if start.Offset > 0 && p.of(app) < 0 {
			next[app] = start.Offset - 1
		}
	}
	_, err := s.table.AppendWith(ctx, deltaskip.AppendOptions{Actions: p.advance(next)})
	return err
}
