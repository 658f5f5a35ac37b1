package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/kafka"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A fleetRig is a rig with a table for each topic that matches shop.*.
type fleetRig struct {
	*rig
	topics []string                   // instead of the pattern, if there are any
	faulty map[string]deltaskip.Store // what the sinks get instead of some tables
	tables sync.Map
}

func newFleetRig(t *testing.T, topics ...string) *fleetRig {
	r := &fleetRig{rig: newRig(t, 1), faulty: map[string]deltaskip.Store{}}
	r.Topic = ""
	r.Table = nil
	r.Schema = columns("id bigint, text string")
	r.Client = append(r.Client, kgo.MetadataMinAge(50*time.Millisecond), kgo.MetadataMaxAge(200*time.Millisecond))
	for _, name := range topics {
		check(r.broker.CreateTopic(name, 1, nil))
	}
	return r
}

func (r *fleetRig) tableOf(topic string) deltaskip.Store {
	store, _ := r.tables.LoadOrStore(topic, &storetest.Mem{})
	return store.(deltaskip.Store)
}

func (r *fleetRig) start() *running {
	c := kafka.FleetConfig{Config: r.Config, Topics: r.topics}
	if r.topics == nil {
		c.Pattern = regexp.MustCompile(`shop\..*`)
	}
	c.Configure = func(_ context.Context, c *kafka.Config) error {
		c.Table = r.tableOf(c.Topic)
		if faulty := r.faulty[c.Topic]; faulty != nil {
			c.Table = faulty
		}
		return nil
	}
	return r.run(must(kafka.NewFleet(c)))
}

func (r *fleetRig) send(topic string, values ...string) {
	var messages []*kgo.Record
	for _, v := range values {
		messages = append(messages, &kgo.Record{Topic: topic, Value: []byte(v)})
	}
	r.produce(messages...)
}

// has waits until a topic's table has all messages, and compares their ids.
func (r *fleetRig) has(topic string, want []string) {
	r.t.Helper()
	ends := must(kadm.NewClient(r.producer).ListEndOffsets(r.t.Context(), topic))[topic]
	eventually(r.t, "the table has all of "+topic, func() bool { return hasOffsets(r.tableOf(topic), r.AppID, ends) })
	expect(r.t, rowsOf(r.t, r.tableOf(topic), "id"), want...)
}

// longRows returns rows of a kilobyte with the ids from one number up to another.
func longRows(from, to int) (rows []string) {
	for id := from; id < to; id++ {
		rows = append(rows, fmt.Sprintf(`{"id":%d,"text":"%s"}`, id, strings.Repeat("x", 1000)))
	}
	return rows
}

func TestPatternFindsTopicsThatAppearLater(t *testing.T) {
	r := newFleetRig(t, "shop.a", "workshop.a")
	r.send("shop.a", ids(0, 3)...)
	r.send("workshop.a", ids(0, 3)...)
	s := r.start()
	r.has("shop.a", ids(0, 3))
	check(r.broker.CreateTopic("shop.b", 2, nil))
	r.send("shop.b", ids(3, 5)...)
	r.send("shop.a", ids(3, 4)...)
	r.has("shop.b", ids(3, 5))
	r.has("shop.a", ids(0, 4))
	s.shows(`lag{partition="1",topic="shop.b"} 0`)
	s.stop()
	if _, opened := r.tables.Load("workshop.a"); opened {
		t.Error("the pattern has matched a part of a name")
	}
}

func TestPatternLetsADeletedTopicGo(t *testing.T) {
	r := newFleetRig(t, "shop.dropped", "shop.kept")
	r.Client = append(r.Client, kgo.ConsiderMissingTopicDeletedAfter(100*time.Millisecond))
	r.send("shop.dropped", ids(0, 2)...)
	s := r.start()
	s.shows(`lag{partition="0",topic="shop.dropped"} 0`)
	check(r.broker.DeleteTopic("shop.dropped"))
	eventually(t, "the fleet is ready without the topic", func() bool {
		_, metrics := s.get("/metrics")
		code, _ := s.get("/readyz")
		return code == http.StatusOK && !strings.Contains(metrics, `lag{partition="0",topic="shop.dropped"}`)
	})
	r.send("shop.kept", ids(0, 2)...)
	r.has("shop.kept", ids(0, 2))

	check(r.broker.CreateTopic("shop.dropped", 1, nil))
	s.shows(`stopped{topic="shop.dropped"} 1`)
	s.cancel()
	s.fails(kafka.ErrOtherTopic, "shop.dropped")
}

func TestListWaitsForAMissingTopic(t *testing.T) {
	r := newFleetRig(t, "b")
	r.topics = []string{"a", "b"}
	r.send("b", ids(0, 2)...)
	s := r.start()
	r.has("b", ids(0, 2))
	check(r.broker.CreateTopic("a", 1, nil))
	r.send("a", ids(2, 4)...)
	r.has("a", ids(2, 4))
	s.stop()

	r.topics = []string{"c", "d"}
	r.start().fails(nil, `no topic "c"`)
}

// Invariant 6.
func TestFaultsOfSomeTablesLeaveTheOthersAlone(t *testing.T) {
	r := newFleetRig(t, "shop.down", "shop.good", "shop.hangs", "shop.misfit")
	r.BatchBytes = 20_000
	var down atomic.Bool
	down.Store(true)
	r.faulty["shop.down"] = storetest.Faulty(r.tableOf("shop.down"), func(storetest.Call) storetest.Fault {
		if down.Load() {
			return storetest.Fail(errStore)
		}
		return nil
	})
	hanging, wait, release := hold(t, r.tableOf("shop.hangs"), isData)
	defer release()
	r.faulty["shop.hangs"] = hanging
	for id := 0; id < 200; id += 10 { // more than two batches, in many fetches
		r.send("shop.hangs", longRows(id, id+10)...)
	}
	r.send("shop.down", ids(0, 2)...)
	r.send("shop.misfit", `{"id":0}`, `{"id":"one"}`)

	s := r.start()
	wait()
	s.shows(`stopped{topic="shop.misfit"} 1`)
	s.shows(`lag{partition="0",topic="shop.misfit"} 1`)
	s.shows(`restarts_total{reason="failure",topic="shop.down"}`)
	r.send("shop.good", longRows(0, 100)...)
	r.has("shop.good", ids(0, 100))
	code, text := s.get("/readyz")
	if code != http.StatusServiceUnavailable || !strings.Contains(text, "stopped: shop.misfit") {
		t.Errorf("/readyz answers %d: %s", code, text)
	}

	release()
	down.Store(false)
	r.has("shop.hangs", ids(0, 200))
	r.has("shop.down", ids(0, 2))
	s.cancel()
	s.fails(kafka.ErrMisfit, "topic shop.misfit")
	expect(t, rowsOf(t, r.tableOf("shop.misfit"), "id"), ids(0, 1)...)
}

// Invariant 6.
func TestDeniedTopicStopsOnlyItsTable(t *testing.T) {
	r := newFleetRig(t, "shop.denied", "shop.good")
	r.send("shop.denied", ids(0, 2)...)
	r.broker.Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.Fetch}, Topic: "shop.denied", Err: kerr.TopicAuthorizationFailed, Count: -1,
	})
	s := r.start()
	s.shows(`stopped{topic="shop.denied"} 1`)
	r.send("shop.good", ids(0, 2)...)
	r.has("shop.good", ids(0, 2))
}

func TestFleetEndsWhenAllOfItsListHasStopped(t *testing.T) {
	r := newFleetRig(t, "a", "b")
	r.topics = []string{"a", "b"}
	r.send("a", "garbage")
	r.send("b", "garbage")
	s := r.start()
	s.fails(kafka.ErrMisfit, "topic a")
	s.fails(kafka.ErrMisfit, "topic b")
}

// Two fleets share the topics, and every fifth write fails. So attempts begin again and again on the shared consumer,
// while it has messages for those before them. Invariant 1.
func TestFleetsWriteEachMessageOnce(t *testing.T) {
	topics := []string{"shop.a", "shop.b", "shop.c", "shop.d"}
	r := newFleetRig(t, topics...)
	r.BatchBytes = 2000
	for _, name := range topics {
		var writes atomic.Int64
		r.faulty[name] = storetest.Faulty(r.tableOf(name), func(c storetest.Call) storetest.Fault {
			if isData(c) && writes.Add(1)%5 == 0 {
				return storetest.Fail(errStore)
			}
			return nil
		})
	}
	sent := 0
	send := func() {
		for _, name := range topics {
			r.send(name, ids(sent, sent+10)...)
		}
		sent += 10
	}
	first := r.start()
	for range 10 {
		send()
	}
	r.has(topics[0], ids(0, sent))
	second := r.start()
	second.shows("lag{")
	for range 5 {
		send()
	}
	first.stop()
	for _, name := range topics {
		r.has(name, ids(0, sent))
	}
}

// No batch is full or due, so only the bound on all of them can cause a commit. Invariant 4.
func TestTablesShareTheMemoryForBatches(t *testing.T) {
	topics := []string{"shop.a", "shop.b", "shop.c", "shop.d"}
	r := newFleetRig(t, topics...)
	r.Interval = time.Hour
	r.BatchBytes = 100_000
	for _, name := range topics {
		r.send(name, ids(0, 1)...) // a table's first message is due at once
	}
	s := r.start()
	for _, name := range topics {
		r.has(name, ids(0, 1))
	}
	for _, name := range topics {
		r.send(name, longRows(1, 71)...)
	}
	eventually(t, "a batch is committed", func() bool { return s.Messages("written") > int64(len(topics)) })
	s.stop() // perhaps before it has fetched all topics
	r.Interval = time.Millisecond
	r.start()
	for _, name := range topics {
		r.has(name, ids(0, 71))
	}
}

func TestStaticMemberStaysInTheGroup(t *testing.T) {
	r := newRig(t, 1)
	r.InstanceID = "first"
	r.SessionTimeout = time.Minute
	r.send(ids(0, 2)...)
	r.drain()
	members := must(kadm.NewClient(r.producer).DescribeGroups(t.Context(), r.Group))[r.Group].Members
	if len(members) != 1 || members[0].InstanceID == nil || *members[0].InstanceID != "first" {
		t.Errorf("the group has %+v", members)
	}
	r.send(ids(2, 4)...)
	r.drain()
	expect(t, rowsOf(t, r.table), ids(0, 4)...)
}

// endEpochsAt lets the broker answer as if a new leader had taken over at an offset.
func (r *rig) endEpochsAt(offset int64) {
	r.broker.ControlKey(int16(kmsg.OffsetForLeaderEpoch), func(request kmsg.Request) (kmsg.Response, error, bool) {
		r.broker.KeepControl()
		answer := request.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
		answer.Topics = []kmsg.OffsetForLeaderEpochResponseTopic{{
			Topic:      topic,
			Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{{EndOffset: offset}},
		}}
		return answer, nil, true
	})
}

// The partition has more messages than the table, so only the epochs show that it was truncated. Invariant 3.
func TestTruncationIsNoticedAtEachStart(t *testing.T) {
	r := newRig(t, 1)
	r.send(ids(0, 4)...)
	r.drain()
	r.send(ids(4, 6)...)
	r.endEpochsAt(2)
	for range 2 {
		r.start().fails(kafka.ErrOffsetsLost, "truncated at offset 2, after the sink had read up to 3")
	}
	expect(t, rowsOf(t, r.table), ids(0, 4)...)
	r.AcceptLoss = []string{"lost-messages"}
	r.drain()
	expect(t, rowsOf(t, r.table), ids(0, 6)...)
}

// An earlier release has moved the offset past the end of the recorded epoch, which is no truncation.
func TestEpochOfAnotherOffsetIsNotCompared(t *testing.T) {
	r := newRig(t, 1)
	r.send(ids(0, 2)...)
	r.drain()
	r.endEpochsAt(2)
	r.send(ids(2, 6)...)
	moved := []deltaskip.Action{&deltaskip.Txn{AppID: "app-0", Version: 3}}
	must(open(t, r.table).AppendWith(t.Context(), deltaskip.AppendOptions{Actions: moved}))
	r.drain()
	expect(t, rowsOf(t, r.table), slices.Concat(ids(0, 2), ids(4, 6))...)
}

func TestWrongSettingsOfAFleet(t *testing.T) {
	base := kafka.Config{Client: []kgo.Opt{kgo.SeedBrokers("127.0.0.1:1")}, Group: "g"}
	withTable := base
	withTable.Table = &storetest.Mem{}
	refuse := func(context.Context, *kafka.Config) error { return errors.New("not to be called") }
	for name, c := range map[string]kafka.FleetConfig{
		"no topic":             {Config: base, Configure: refuse},
		"no tables":            {Config: base, Topics: []string{"a", "b"}},
		"one table for a list": {Config: withTable, Topics: []string{"a", "b"}, Configure: refuse},
	} {
		if _, err := kafka.NewFleet(c); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestTablesGetTheCacheFolder(t *testing.T) {
	r := newRig(t, 1)
	r.CacheDir = filepath.Join(t.TempDir(), "cache")
	r.send(ids(0, 1)...)
	r.drain()
	if _, err := os.Stat(r.CacheDir); err != nil {
		t.Error(err)
	}
}
