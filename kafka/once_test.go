package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/kafka"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

var errStore = errors.New("the store is down")

func isCommit(c storetest.Call) bool {
	return c.Op == storetest.PutIfAbsent && strings.HasPrefix(c.Name, "_delta_log/0") &&
		strings.HasSuffix(c.Name, ".json")
}

func isData(c storetest.Call) bool {
	return (c.Op == storetest.PutIfAbsent || c.Op == storetest.Put) && strings.HasSuffix(c.Name, ".parquet")
}

// hold returns a store whose matching calls wait for release, and a function that waits for the first one. All are
// held, because the library repeats a slow request.
func hold(
	t *testing.T, store deltaskip.Store, matches func(storetest.Call) bool,
) (_ deltaskip.Store, wait, release func()) {
	var held atomic.Bool
	released := make(chan struct{})
	faulty := storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
		if matches(c) {
			held.Store(true)
			return storetest.Delay(released)
		}
		return nil
	})
	return faulty, func() { eventually(t, "the call is held", held.Load) }, sync.OnceFunc(func() { close(released) })
}

// A sink that stalls with the offsets 0 to 9 wakes up after a rival has committed 0 to 4. Its number is the larger one,
// so only the condition on the predecessor refuses it. Invariant 1.
func TestStalledSinkDoesNotOverlap(t *testing.T) {
	r := newRig(t, 1)
	r.Schema = columns("id bigint")
	r.send(ids(0, 10)...)
	var wait, release func()
	r.Table, wait, release = hold(t, r.table, isData)
	s := r.start()
	wait()
	rows := must(records.NewJSONBuilder(r.Schema, records.JSONOptions{}))
	for _, row := range ids(0, 5) {
		check(rows.Add([]byte(row)))
	}
	must(open(t, r.table).AppendWith(t.Context(), deltaskip.AppendOptions{
		Actions: []deltaskip.Action{&deltaskip.Txn{AppID: "app-0", Version: 4}}}, rows.NewBatch()))
	release()
	r.catchUp(s)
	s.shows(`restarts_total{reason="conflict"} 1`)
	expect(t, rowsOf(t, r.table), ids(0, 10)...)
}

// Three sinks in different groups all own all partitions, cut different batches, and disagree on which messages fit.
// Invariants 1 and 2.
func TestRivalsWriteEachMessageOnce(t *testing.T) {
	r := newRig(t, 3)
	r.Schema, r.DeadLetters = columns("id bigint"), r.letters
	var sinks []*running
	for i, choice := range []string{kafka.Refuse, kafka.Ignore, kafka.Refuse} {
		r.Group, r.BatchBytes, r.NewFields = fmt.Sprint("group", i), int64(700+900*i), choice
		sinks = append(sinks, r.start())
	}
	const n = 600
	for id := range n {
		value := fmt.Sprintf(`{"id":%d}`, id)
		if id%7 == 0 {
			value = fmt.Sprintf(`{"id":%d,"new":1}`, id)
		}
		r.produce(&kgo.Record{Partition: int32(id % 3), Value: []byte(value)})
	}
	r.catchUp(sinks...)
	for _, s := range sinks {
		s.stop()
	}
	r.finishLetters()
	found := rowsOf(t, r.table)
	for _, l := range lettersOf(t, r.letters) {
		found = append(found, strings.Replace(string(l.Value), `,"new":1`, "", 1))
	}
	expect(t, found, ids(0, n)...)
}

type letter struct {
	Partition int32  `delta:"partition"`
	Offset    int64  `delta:"offset"`
	Key       []byte `delta:"key"`
	Value     []byte `delta:"value"`
	Reason    string `delta:"reason"`
}

func lettersOf(t *testing.T, store deltaskip.Store) (all []letter) {
	q := deltaskip.Query{Columns: []string{"partition", "offset", "key", "value", "reason"}}
	for l, err := range deltaskip.ScanRows[letter](t.Context(), open(t, store), q) {
		all = append(all, must(l, err))
	}
	return all
}

// staged returns the names of the files with letters.
func staged(t *testing.T, store logstore.Walker) (names []string) {
	for file, err := range store.Walk(t.Context(), func(string) bool { return false }) {
		if strings.HasPrefix(must(file, err).Name, "_staged/") {
			names = append(names, file.Name)
		}
	}
	return names
}

// finishLetters runs a sink until it has read its offsets, and so has published what others left.
func (r *rig) finishLetters() {
	r.Table, r.DeadLetters = r.table, r.letters
	s := r.start()
	s.shows("lag{")
	s.stop()
}

// Each write of a run fails in turn, in each way, in either table. Invariants 1 and 2.
func TestFaultAtEachWrite(t *testing.T) {
	unknown := fmt.Errorf("%w: %w", logstore.ErrOutcomeUnknown, errStore)
	for name, fault := range map[string]storetest.Fault{
		"refused": storetest.Fail(errStore), "never arrives": storetest.Fail(unknown),
		"answer lost": storetest.LoseAnswer(unknown),
	} {
		for n := range int64(5) { // staged letters, rows, commit, rows of letters, their commit
			t.Run(fmt.Sprint(name, " ", n), func(t *testing.T) {
				r := newRig(t, 1)
				r.Schema, r.DeadLetters = columns("id bigint"), r.letters
				r.send(`{"id":0}`)
				r.drain()
				r.SessionTimeout = time.Second
				// From the fault on, the stores are down until the sink has given up, as if it had been killed.
				var writes atomic.Int64
				var down atomic.Bool
				plan := func(c storetest.Call) storetest.Fault {
					switch {
					case down.Load():
						return storetest.Fail(errStore)
					case (isCommit(c) || isData(c) || c.Op == storetest.PutIfAbsent &&
						strings.HasPrefix(c.Name, "_staged")) && writes.Add(1) == n+1:
						down.Store(true)
						return fault
					}
					return nil
				}
				r.Table, r.DeadLetters = storetest.Faulty(r.table, plan), storetest.Faulty(r.letters, plan)
				r.send(`{"id":1}`, `{"id":"two"}`, `{"id":3}`)
				s := r.start()
				s.shows(`restarts_total{reason="failure"}`)
				eventually(t, "/readyz fails", func() bool { code, _ := s.get("/readyz"); return code == 503 })
				down.Store(false)
				r.send(`{"id":4}`)
				r.catchUp(s)
				s.stop()
				expect(t, rowsOf(t, r.table), `{"id":0}`, `{"id":1}`, `{"id":3}`, `{"id":4}`)
				expect(t, rowsOf(t, r.letters, "offset"), `{"offset":2}`)
				expect(t, staged(t, r.letters)) // not even the file of a batch that was never committed
			})
		}
	}
}

func TestGroupSharesPartitionsAndItsOffsetsFollow(t *testing.T) {
	r := newRig(t, 4)
	sent := 0
	send := func() {
		for range 40 {
			r.produce(&kgo.Record{Partition: int32(sent % 4), Value: fmt.Appendf(nil, `{"id":%d}`, sent)})
			sent++
		}
	}
	first := r.start()
	send()
	r.catchUp(first)
	second := r.start()
	eventually(t, "the second sink has written rows", func() bool { send(); return second.Messages("written") > 0 })
	first.stop()
	send()
	r.catchUp(second)
	second.shows(`lag{partition="0"} 0`)
	second.shows(`commit_seconds_count`)
	_, metrics := second.get("/metrics")
	helpLines := regexp.MustCompile(`(?m)^# HELP deltaskip_kafka_\w+ \w.*$`).FindAllString(metrics, -1)
	if len(helpLines) < 4 || len(helpLines) != strings.Count(metrics, "# TYPE deltaskip_kafka_") {
		t.Errorf("not every metric has a help text: %q", helpLines)
	}
	// After a pause of the machine, the sink has to join the group again first.
	eventually(t, "the sink is ready", func() bool { code, _ := second.get("/readyz"); return code == 200 })
	want := slices.Repeat([]int64{int64(sent / 4)}, 4)
	groupOffsets := func() (at []int64) {
		offsets := must(kadm.NewClient(r.producer).FetchOffsets(t.Context(), r.Group))
		for partition := range int32(4) {
			o, _ := offsets.Lookup(topic, partition)
			at = append(at, o.At)
		}
		return at
	}
	eventually(t, "the group has the table's offsets", func() bool { return slices.Equal(groupOffsets(), want) })
	second.stop()
	expect(t, rowsOf(t, r.table), ids(0, sent)...)
	if got := groupOffsets(); !slices.Equal(got, want) {
		t.Errorf("the group is at %d, want %d", got, want)
	}
}

func TestTransactionalTopic(t *testing.T) {
	r := newRig(t, 1)
	r.producer = r.newProducer(kgo.TransactionalID("writer"))
	for i, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit, kgo.TryAbort} {
		check(r.producer.BeginTransaction())
		r.send(ids(2*i, 2*i+2)...)
		check(r.producer.EndTransaction(t.Context(), end))
	}
	r.drain() // up to the last marker
	check(r.broker.DeleteRecords(topic, 0, 12))
	r.producer = r.newProducer()
	r.send(`{"id":8}`)
	r.drain()
	expect(t, rowsOf(t, r.table), `{"id":0}`, `{"id":1}`, `{"id":4}`, `{"id":5}`, `{"id":8}`)
}

func TestCompactedTopic(t *testing.T) {
	r := newRig(t, 1)
	r.Keys = []string{"id"}
	must(kadm.NewClient(r.producer).AlterTopicConfigs(t.Context(),
		[]kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, topic))
	put := func(id, v int) {
		r.produce(&kgo.Record{Key: fmt.Append(nil, id), Value: fmt.Appendf(nil, `{"id":%d,"v":%d}`, id, v)})
	}
	put(1, 0)
	put(2, 0)
	r.drain()
	for v := range 5 {
		put(1, v)
		put(3, v)
	}
	r.produce(&kgo.Record{Key: []byte("2")})
	put(4, 0)
	r.broker.Compact()
	s := r.start()
	r.catchUp(s)
	s.stop()
	if s.Messages("written") >= 12 {
		t.Errorf("the sink got %d messages, so the topic has no gaps", s.Messages("written"))
	}
	expect(t, rowsOf(t, r.table), `{"id":1,"v":4}`, `{"id":3,"v":4}`, `{"id":4,"v":0}`)
}

// Invariant 3.
func TestRetentionHasPassedTheTable(t *testing.T) {
	r := newRig(t, 1)
	r.send(ids(0, 2)...)
	r.drain()
	r.send(ids(2, 6)...)
	check(r.broker.DeleteRecords(topic, 0, 6))
	r.start().fails(kafka.ErrOffsetsLost, "offsets 2 to 5 of partition 0")
	r.SkipLost = true
	r.drain()
	r.SkipLost = false
	r.send(`{"id":6}`)
	r.drain()
	expect(t, rowsOf(t, r.table), `{"id":0}`, `{"id":1}`, `{"id":6}`)
}

// What retention deleted before the first start is no loss. What it deleted later is one, also in a partition that has
// had no batch yet. Invariant 3.
func TestRetentionBeforeAPartitionsFirstBatch(t *testing.T) {
	r := newRig(t, 2)
	r.send(ids(0, 3)...)
	check(r.broker.DeleteRecords(topic, 0, 2))
	r.drain()
	expect(t, rowsOf(t, r.table), `{"id":2}`)
	r.produce(&kgo.Record{Partition: 1, Value: []byte(`{"id":3}`)})
	check(r.broker.DeleteRecords(topic, 1, 1))
	r.start().fails(kafka.ErrOffsetsLost, "offsets 0 to 0 of partition 1")
}

// Invariant 3.
func TestRecreatedTopic(t *testing.T) {
	r := newRig(t, 1)
	r.send(ids(0, 2)...)
	s := r.start()
	r.catchUp(s)
	check(r.broker.DeleteTopic(topic))
	check(r.broker.CreateTopic(topic, 1, nil))
	r.producer = r.newProducer()
	r.send(ids(2, 6)...) // more than before, so that the offsets alone don't show it
	s.fails(kafka.ErrOtherTopic, "--app-id")
	r.start().fails(kafka.ErrOtherTopic, "--app-id")
	r.AppID = "second"
	r.drain()
	expect(t, rowsOf(t, r.table), ids(0, 6)...)
}

// kafka-delta-ingest leaves the last offset of each partition, and nothing about the topic.
func TestTakesOverFromKafkaDeltaIngest(t *testing.T) {
	r := newRig(t, 1)
	r.AppID = ""
	table := must(deltaskip.Create(t.Context(), r.table, columns("id bigint"),
		deltaskip.Definition{}, deltaskip.Options{}))
	defer table.Close()
	must(table.AppendWith(t.Context(), deltaskip.AppendOptions{
		Actions: []deltaskip.Action{&deltaskip.Txn{AppID: "kafka_delta_ingest-0", Version: 2}}}))
	r.send(ids(0, 2)...)
	r.start().fails(kafka.ErrOffsetsLost, "recreated or truncated")
	r.send(ids(2, 5)...)
	s := r.start()
	r.AppID = "kafka_delta_ingest"
	r.catchUp(s)
	expect(t, rowsOf(t, r.table), ids(3, 5)...)
}

func TestOffsetsMustNotExpire(t *testing.T) {
	r := newRig(t, 1)
	r.Schema = columns("id bigint")
	r.Properties = map[string]string{"delta.setTransactionRetentionDuration": "interval 1 days"}
	r.start().fails(nil, "unset the property")
}

// Invariant 4.
func TestNullsOfAWideTableFillABatch(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	r := newRig(t, 1)
	var wide []string
	for i := range 500 {
		wide = append(wide, fmt.Sprint("c", i, ": bigint"))
	}
	r.Schema, r.BatchBytes = columns("id bigint, s struct<"+strings.Join(wide, ",")+">"), 1<<19
	r.Interval = time.Hour
	r.send(ids(0, 1)...) // the first message is due at once
	s := r.start()
	r.catchUp(s)
	r.send(ids(1, 301)...)
	eventually(t, "a batch is full", func() bool { return s.Messages("written") > 1 })
}

type fetched struct{ atomic.Int64 }

func (f *fetched) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	f.Add(int64(m.UncompressedBytes))
}

// Invariant 4.
func TestSlowStorePausesFetching(t *testing.T) {
	r := newRig(t, 1) // its producer compresses the messages twenty times
	const n = 400
	for range n {
		r.send(fmt.Sprintf(`{"text":"%s"}`, strings.Repeat("x", 50_000)))
	}
	var bytes fetched
	var wait, release func()
	r.Client, r.BatchBytes, r.Schema = append(r.Client, kgo.WithHooks(&bytes)), 1<<20, columns("text string")
	r.Table, wait, release = hold(t, r.table, isData)
	s := r.start()
	wait()
	s.shows(fmt.Sprintf(`lag{partition="0"} %d`, n)) // after a second
	if bytes.Load() > 4<<20 {
		t.Errorf("%d bytes were fetched during one commit", bytes.Load())
	}
	release()
	r.catchUp(s)
	if rows := must(open(t, r.table).Count(context.Background(), deltaskip.Query{})); rows != n {
		t.Errorf("%d rows, want %d", rows, n)
	}
}

// The brokers refuse the session timeout, so the sink only checks its settings. That records the topic in the table.
func TestStartDoesNotWaitForMaintenance(t *testing.T) {
	r := newRig(t, 1)
	r.SessionTimeout = 500 * time.Millisecond
	d := deltaskip.Definition{Properties: map[string]string{"delta.checkpointInterval": "1"}}
	must(deltaskip.Create(t.Context(), r.table, columns("id bigint"), d, deltaskip.Options{})).Close()
	r.start().fails(kerr.InvalidSessionTimeout, "")
	for file, err := range r.table.List(t.Context(), "_delta_log", "") {
		if name := must(file, err).Name; strings.Contains(name, "checkpoint") {
			t.Errorf("the sink has written %s", name)
		}
	}
}
