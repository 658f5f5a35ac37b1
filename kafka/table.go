package kafka

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/definition"
)

const (
	vacuumProperty             = "deltaskip.kafka.vacuum" // lets the sink delete the files that a table no longer needs
	firstCleanUp, cleanUpEvery = time.Hour, 24 * time.Hour
)

// properties returns the properties of a table that gets many small commits from several processes.
func properties() map[string]string {
	return map[string]string{
		"deltaskip.sharedVersions": "true", "delta.autoOptimize.autoCompact": "true",
		"delta.checkpointInterval": "100", vacuumProperty: "true",
	}
}

func (s *Sink) tableOptions(cacheBytes int64) deltaskip.Options {
	o := deltaskip.Options{
		MaxCacheBytes: cacheBytes, MaxFileBytes: cacheBytes / 8,
		OnError: func(err error) { s.c.Logger.Warn("work in the background failed", "err", err) },
	}
	o.Commit.Budget = s.c.SessionTimeout // then the failure shows in the log and at /readyz, and another attempt begins
	return o
}

// start opens the tables, and makes sure that the topic is there.
func (s *Sink) start(ctx context.Context) error {
	client, err := s.client()
	if err != nil {
		return err
	}
	defer client.Close()
	if _, _, err := s.locate(ctx, client); err != nil || s.c.DeadLetters == nil {
		return err
	}
	d := deltaskip.Definition{Properties: properties()}
	if s.letters, err = deltaskip.CreateFor[letter](ctx, s.c.DeadLetters, d, s.tableOptions(16<<20)); err != nil {
		return fmt.Errorf("opening the table of dead letters: %w", err)
	}
	return nil
}

func (s *Sink) close() {
	s.inGroup.Store(false)
	for _, table := range []*deltaskip.Table{s.table, s.letters} {
		if table != nil {
			table.Close()
		}
	}
}

// open opens the table. If there is none and columns are given, it creates one, with the sink's own columns last.
func (s *Sink) open(ctx context.Context, columns *arrow.Schema) (err error) {
	o := s.tableOptions(s.c.CacheBytes)
	if s.table, err = deltaskip.Open(ctx, s.c.Table, o); !errors.Is(err, deltaskip.ErrNoTable) {
		return err
	} else if columns == nil {
		return nil
	}
	d := deltaskip.Definition{Properties: properties()}
	d.Properties["delta.enableDeletionVectors"] = "true"
	maps.Copy(d.Properties, s.c.Properties)
	if s.c.DateFrom != "" {
		d.PartitionBy = []string{s.c.DateColumn}
	}
	own := s.ownColumns()
	fields := slices.DeleteFunc(columns.Fields(), func(f arrow.Field) bool { return indexOf(own, f.Name) >= 0 })
	s.table, err = deltaskip.Create(ctx, s.c.Table, arrow.NewSchema(append(fields, own...), nil), d, o)
	if errors.Is(err, deltaskip.ErrMismatch) { // another instance was first, and saw other messages
		return s.open(ctx, nil)
	}
	return err
}

// newColumns are columns that the table lacks, or lacks fields of. As an error, they end an attempt, which adds them.
// So the columns of a batch never change, and the next attempt reads the messages again.
type newColumns []arrow.Field

func (newColumns) Error() string { return "the table lacks columns" }

// checkMissing returns the [newColumns] among some fields, or nil.
func (a *attempt) checkMissing(fields []arrow.Field) error {
	fields = slices.DeleteFunc(fields, func(f arrow.Field) bool {
		if _, nested := f.Type.(arrow.NestedType); !nested || indexOf(a.columns, f.Name) < 0 {
			return indexOf(a.columns, f.Name) >= 0
		}
		// If the types disagree, the values decide whether a message fits.
		changes, _ := definition.AddColumns(a.head.Protocol, a.head.Metadata, arrow.NewSchema([]arrow.Field{f}, nil))
		return len(changes) == 0
	})
	if len(fields) == 0 {
		return nil
	}
	return newColumns(fields)
}

// define creates the table, or adds columns to it. It returns errAgain if it succeeds.
func (a *attempt) define(ctx context.Context, columns newColumns) (err error) {
	if s := arrow.NewSchema(columns, nil); a.table == nil {
		err = cmp.Or(a.open(ctx, s), errAgain)
	} else {
		none := array.NewRecordBuilder(memory.DefaultAllocator, s).NewRecordBatch()
		_, err = a.table.AppendWith(ctx, deltaskip.AppendOptions{AddColumns: true}, none)
		// After a failure, too: another instance may have been first, with other types.
		err = cmp.Or(a.checkColumns(ctx, true), err, definition.ErrInvalid)
	}
	if errors.Is(err, definition.ErrInvalid) {
		return fatal{fmt.Errorf("the table can't get the column %q or another new one: %w", columns[0].Name, err)}
	}
	return err
}

// cleanUp deletes unused files from time to time, like VACUUM, in tables that ask for it. It returns when ctx is done.
func (s *Sink) cleanUp(ctx context.Context) {
	for sleep(ctx, time.Until(s.cleanAt)) {
		for _, table := range []*deltaskip.Table{s.table, s.letters} {
			if table == nil || table.Head().Metadata.Configuration[vacuumProperty] != "true" {
				continue
			}
			unused, err := table.UnusedFiles(ctx)
			if err == nil {
				s.c.Logger.Info("deleting unused files", "files", len(unused.Files), "bytes", unused.Bytes)
				_, _, err = unused.Delete(ctx)
			}
			if ctx.Err() != nil {
				return // the next attempt does it
			} else if err != nil {
				s.c.Logger.Warn("deleting unused files failed", "err", err)
			}
		}
		s.cleanAt = time.Now().Add(cleanUpEvery)
	}
}

// progress has the versions of a table's txn actions, by application id. A sink keeps three kinds:
//
//	APP-3               the last offset of partition 3, as in kafka-delta-ingest
//	APP-3-dead-letters  the number of the last file of its dead letters
//	APP-topic           63 bits of the topic's id
type progress map[string]int64

func (s *Sink) offsetApp(partition int32) string  { return fmt.Sprint(s.c.AppID, "-", partition) }
func (s *Sink) lettersApp(partition int32) string { return s.offsetApp(partition) + "-dead-letters" }

// of returns the version of an application, or -1.
func (p progress) of(app string) int64 {
	if version, ok := p[app]; ok {
		return version
	}
	return -1
}

// advance returns the actions that move applications on, provided that the table still has the versions that p has.
func (p progress) advance(next progress) (txns []deltaskip.Action) {
	now := time.Now().UnixMilli()
	for _, app := range slices.Sorted(maps.Keys(next)) {
		txns = append(txns, &deltaskip.Txn{AppID: app, Version: next[app], After: new(p.of(app)), LastUpdated: &now})
	}
	return txns
}

// A topic is what the brokers report about the sink's topic.
type topic struct {
	id           kadm.TopicID
	starts, ends map[int32]kadm.ListedOffset
	keepsKeys    bool // it is compacted and has no retention, so a gap is no loss
}

// locate returns the topic and the table's progress in it. Other instances may commit meanwhile, so the starts of the
// partitions are read before the progress, and their ends after it.
func (s *Sink) locate(ctx context.Context, client *kgo.Client) (t topic, p progress, err error) {
	admin := kadm.NewClient(client)
	brief, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	topics, err := admin.ListTopics(brief, s.c.Topic)
	if t.id, err = topics[s.c.Topic].ID, cmp.Or(err, topics[s.c.Topic].Err); err == nil {
		t.starts, err = s.listed(admin.ListStartOffsets(brief, s.c.Topic))
	}
	if err == nil {
		configs, _ := admin.DescribeTopicConfigs(brief, s.c.Topic) // without the right to ask, a gap counts as a loss
		t.keepsKeys = len(configs) == 1 && slices.ContainsFunc(configs[0].Configs, func(c kadm.Config) bool {
			return c.Key == "cleanup.policy" && c.MaybeValue() == "compact"
		})
		if p, err = s.load(ctx, t); err != nil {
			return t, nil, fmt.Errorf("opening the table: %w", err)
		}
		t.ends, err = s.listed(admin.ListEndOffsets(ctx, s.c.Topic))
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		err = fmt.Errorf("the brokers have no topic %q: create it, or correct --topic", s.c.Topic)
	} else if err != nil {
		err = fmt.Errorf("asking the brokers for the topic %q: %w", s.c.Topic, err)
	}
	return t, p, err
}

func (s *Sink) listed(offsets kadm.ListedOffsets, err error) (map[int32]kadm.ListedOffset, error) {
	return offsets[s.c.Topic], cmp.Or(err, offsets.Error())
}

// load opens the table if there is one, and returns its newest progress. It ties a table without a topic to this one.
func (s *Sink) load(ctx context.Context, t topic) (progress, error) {
	if s.table == nil {
		if err := s.open(ctx, s.c.Schema); s.table == nil {
			return nil, err
		}
	}
	app, id := s.c.AppID+"-topic", int64(binary.BigEndian.Uint64(t.id[8:])<<1>>1) // 0 if the brokers are too old
	for {
		txns, err := s.table.LastBatches(ctx)
		p := progress{}
		for app, txn := range txns {
			p[app] = txn.Version
		}
		switch known := p.of(app); {
		case err != nil:
			return nil, err
		case s.table.Head().Metadata.Configuration["delta.setTransactionRetentionDuration"] != "":
			return nil, fatal{errors.New("the table would forget the offset of an idle partition, and get its " +
				"messages again: unset the property delta.setTransactionRetentionDuration")}
		case known > 0 && id > 0 && known != id:
			return nil, fatal{fmt.Errorf("%w under the id %q: %s was recreated, or is another topic. To add all of "+
				"its messages to the table, choose a new --app-id", ErrOtherTopic, s.c.AppID, s.c.Topic)}
		case known >= id:
			return p, nil
		}
		next := progress{app: id}
		for partition, start := range t.starts { // so that a loss before a partition's first batch is noticed, too
			if start.Offset > 0 && p.of(s.offsetApp(partition)) < 0 {
				next[s.offsetApp(partition)] = start.Offset - 1
			}
		}
		_, err = s.table.AppendWith(ctx, deltaskip.AppendOptions{Actions: p.advance(next)})
		if err != nil && !errors.Is(err, deltaskip.ErrConflict) {
			return nil, fmt.Errorf("recording the topic: %w", err)
		}
	}
}

// next returns the offset at which a partition continues. last is the table's offset.
func (s *Sink) next(t topic, partition int32, last int64) (int64, error) {
	start, hasStart := t.starts[partition]
	end, hasEnd := t.ends[partition]
	switch {
	case !hasStart || !hasEnd:
		return 0, fmt.Errorf("the brokers don't list partition %d", partition)
	case s.table == nil:
		return start.Offset, nil
	case last >= end.Offset:
		return 0, fatal{fmt.Errorf("%w: the table has offset %d of partition %d, which ends before %d. The topic was "+
			"recreated or truncated. To add all of its messages to the table, choose a new --app-id",
			ErrOffsetsLost, last, partition, end.Offset)}
	case last+1 >= start.Offset || t.keepsKeys:
		return max(last+1, start.Offset), nil
	case !s.c.SkipLost:
		return 0, fatal{fmt.Errorf("%w: retention has deleted the offsets %d to %d of partition %d, which the table "+
			"lacks. To go on without them, start once with --skip-lost", ErrOffsetsLost, last+1, start.Offset-1,
			partition)}
	}
	s.c.Logger.Warn("skipping lost messages", "partition", partition, "from", last+1, "to", start.Offset-1)
	return start.Offset, nil
}
