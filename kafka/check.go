package kafka

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/kafka/internal/format"
	"github.com/deltaskip/deltaskip/records"
)

// Each event makes a claim about its row: an insert that there is none, an update or a delete that there is one with
// the old values, and a snapshot that it has the new values. Before a batch is committed, some of these claims are
// compared with the table. A false one proves drift, whatever has caused it.
//
// That holds only if the table has had exactly the earlier events of the row. This file chooses such events, and in
// each doubt it checks nothing. compare.go compares the rows.

const (
	// eagerChecks is how many events of each operation are checked after a start, and after a change of the columns.
	eagerChecks = 1000
	// sampleChecks is how many a later batch has. In a large table, each costs a request for each column.
	sampleChecks = 8
	// checkPause is how many times its own duration a check is followed by none, so that checks take 5 % of the time.
	checkPause = 19
	// lookAhead is how many messages show whether a partition is still in the time before the topic grew.
	lookAhead = 1000
)

// A check collects the claims of a batch.
type check struct {
	claims []claim
	rows   *records.JSONBuilder // one for each claim

	total, inBatch map[string]int // claims by operation
	pausesUntil    time.Time
	samples        bool // the pause was over when the batch began

	keySchema []byte // of the last message; nil if the topic has one partition
}

// A claim is what an event says about the table's row.
type claim struct {
	op      string
	row     int      // of the event in its batch
	columns []string // whose values are claimed
	isMySQL bool

	partition  int32
	messageKey uint64 // a hash
	key        uint64
	sent       int64
}

func (b *builder) beginCheck(columns []arrow.Field) error {
	if b.topic.dropsTombstones && b.mirror.trustedSince.Before(b.mirror.assigned) {
		b.mirror.trustedSince = b.mirror.assigned // another process may have passed a gap
	}
	o := b.config.jsonOptions()
	o.IgnoreUnknown = true
	rows, err := records.NewJSONBuilder(b.messageSchema(columns), o)
	b.check = check{rows: rows, total: map[string]int{}, inBatch: map[string]int{}}
	return err
}

// distrustBacklog gives up checking the messages that the topic has so far, because their predecessors may be missing
// or late.
func (b *builder) distrustBacklog() {
	b.mirror.trustedSince = time.Now()
	if len(b.check.claims) > 0 {
		b.check.claims = nil
		b.check.rows.NewBatch()
	}
}

// noticeGap looks for offsets that compaction has removed. The successors of such messages are in the topic by now.
func (b *builder) noticeGap(m *kgo.Record) {
	k := b.marks[m.Partition]
	if m.Offset > k.nextOffset {
		b.distrustBacklog()
	}
	k.nextOffset = m.Offset + 1
}

// noticeKeySchema looks for a change of the key's type. Producers hash a key together with its schema, so such a change
// moves keys to other partitions.
func (b *builder) noticeKeySchema(m *kgo.Record) {
	if b.hasOtherKeySchema(m) {
		b.distrustBacklog()
		b.check.keySchema = nil
	}
	if b.check.keySchema == nil && len(b.topic.ends) > 1 {
		b.check.keySchema = bytes.Clone(format.KeySchema(m))
	}
}

func (b *builder) hasOtherKeySchema(m *kgo.Record) bool {
	return len(m.Key) > 0 && !bytes.HasPrefix(m.Key, b.check.keySchema)
}

// isCheckable reports whether the table should be as an event expects it.
func (b *builder) isCheckable(e *event) bool {
	hasOwnRows := b.table != nil && b.config.upserts() && !b.source.Several && !b.hasSeenOtherKey
	if !hasOwnRows || e.isOutdated || b.replaying || e.message.Timestamp.Before(b.mirror.trustedSince) {
		return false
	}
	return e.Op == "r" || e.isFirstTime && !b.source.Snapshot.mayInclude(e)
}

// claim notes the claim of the event that has just joined the batch, if it is to be checked.
func (b *builder) claim(e *event) {
	c := &b.check
	if !b.isCheckable(e) {
		return
	}
	if c.total[e.Op] >= eagerChecks && (!c.samples || c.inBatch[e.Op] >= sampleChecks) {
		return
	}
	c.total[e.Op]++
	c.inBatch[e.Op]++
	row, columns := b.claimedRow(e)
	// The mere presence of a row may depend on another partition, which has a TRUNCATE or the row's earlier events.
	if len(columns) == 0 && len(b.topic.ends) > 1 {
		return
	}
	if c.rows.Add(row) != nil {
		return // no table has had such a row: it was a dead letter
	}
	b.batch.bytes += len(row)
	c.claims = append(c.claims, claim{
		op:         e.Op,
		row:        len(b.batch.extras) - 1,
		columns:    columns,
		isMySQL:    e.Source.IsMySQL(),
		partition:  e.message.Partition,
		messageKey: hashKey(e.message.Key),
		key:        e.key,
		sent:       sentAt(e),
	})
}

func (b *builder) claimedRow(e *event) (row []byte, columns []string) {
	switch e.Op {
	case "c":
		return e.Key, nil
	case "r":
		for name := range gjson.ParseBytes(e.Row).ForEach {
			columns = append(columns, name.Str)
		}
		return e.Row, columns
	}
	return b.decoder.OldRow(&e.Event)
}

// checkBatch compares the claims of a batch with the table, and notes drift. No commit may be running.
func (b *builder) checkBatch(ctx context.Context, full *batch) error {
	c := &b.check
	began := time.Now()
	c.samples = began.After(c.pausesUntil)
	clear(c.inBatch)
	claims := c.claims
	c.claims = nil
	if len(claims) == 0 {
		return nil
	}
	found, err := b.findDrift(ctx, full, claims, c.rows.NewBatch())
	if changed := b.checkColumns(); changed != nil {
		return changed
	}
	if err != nil {
		return err
	}
	b.monitor.checked(len(claims))
	c.samples = false
	c.pausesUntil = time.Now().Add(checkPause * time.Since(began))
	return b.noteDrift(ctx, found)
}

// findDrift returns the false claims that nothing excuses, and that the notes lack.
func (b *builder) findDrift(
	ctx context.Context, full *batch, claims []claim, claimed arrow.RecordBatch,
) ([]finding, error) {
	found, err := b.compare(ctx, full, claims, claimed)
	if err != nil {
		return nil, err
	}
	b.logCorrections(found)
	found = slices.DeleteFunc(found, func(f finding) bool { return f.op == "r" || !b.isNews(f) })
	found, err = b.withoutLetters(ctx, full, found)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	now, err := b.readProgress(ctx)
	if err != nil || b.isOvertaken(now) {
		return nil, err
	}
	if mayFollow, err := b.olderEventsMayFollow(ctx, full, now); mayFollow || err != nil {
		return nil, err
	}
	return found, nil
}

// isOvertaken reports whether a rival has written the attempt's partitions. The table may then be ahead of the claims.
func (b *builder) isOvertaken(now progress) bool {
	return slices.ContainsFunc(b.partitions, func(partition int32) bool {
		return now.of(b.offsetApp(partition)) != b.progress.of(b.offsetApp(partition))
	})
}

// withoutLetters leaves out the findings about rows that have dead letters. Those are known to differ.
func (b *builder) withoutLetters(ctx context.Context, full *batch, found []finding) ([]finding, error) {
	found = slices.DeleteFunc(found, func(f finding) bool { return slices.Contains(full.deadKeys, f.messageKey) })
	for _, partition := range b.partitions {
		hasLetters := b.letters != nil && b.progress.of(b.lettersApp(partition)) >= 0
		if !hasLetters || !slices.ContainsFunc(found, func(f finding) bool { return f.partition == partition }) {
			continue
		}
		decoder := b.newSilentDecoder()
		for m, err := range b.pendingLetters(ctx, partition) {
			if err != nil {
				return nil, err
			}
			e, err := peek(ctx, decoder, m)
			if err != nil {
				return nil, err
			}
			messageKey := hashKey(m.Key)
			found = slices.DeleteFunc(found, func(f finding) bool {
				return f.messageKey == messageKey || f.key == e.key
			})
		}
	}
	return found, nil
}

// olderEventsMayFollow reports whether a partition has yet to deliver events of keys that have moved to another one.
func (b *builder) olderEventsMayFollow(ctx context.Context, full *batch, now progress) (bool, error) {
	if len(b.topic.ends) == 1 {
		return false, nil
	}
	limited, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	ends, err := b.ofTopic(kadm.NewClient(b.fleet.consumer.client).ListCommittedOffsets(limited, b.config.Topic))
	if err != nil {
		return false, b.topicError(err)
	}
	for partition, end := range ends {
		last, inBatch := full.last[partition]
		if !inBatch {
			last = now.of(b.offsetApp(partition))
		}
		first := max(last+1, b.topic.starts[partition].Offset)
		for m, err := range b.fetchAgain(ctx, partition, first, min(first+lookAhead, end.Offset-1)) {
			if err != nil || !m.Attrs.IsControl() && (b.hasMovedOn(m) || b.hasOtherKeySchema(m)) {
				return true, err
			}
		}
	}
	return false, nil
}
