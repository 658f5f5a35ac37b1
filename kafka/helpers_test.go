package kafka_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/kafka"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/schema"
)

const topic = "orders"

// A rig is an embedded broker with one topic, and the configuration of a sink for it.
type rig struct {
	kafka.Config
	t        *testing.T
	broker   *kfake.Cluster
	producer *kgo.Client
	table    *storetest.Mem // Config.Table without faults
	letters  *storetest.Mem
	convert  func(*kgo.Record) *kgo.Record // nil if messages are sent as they are
}

func newRig(t *testing.T, partitions int32) *rig {
	t.Parallel()
	broker := must(kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, topic),
		kfake.GroupMinSessionTimeout(time.Second)))
	t.Cleanup(broker.Close)
	r := &rig{t: t, broker: broker, table: &storetest.Mem{}, letters: &storetest.Mem{}}
	r.Config = kafka.Config{
		Client: []kgo.Opt{kgo.SeedBrokers(broker.ListenAddrs()...)}, Topic: topic, Group: "group", AppID: "app",
		Table: r.table, Interval: 10 * time.Millisecond, SessionTimeout: 3 * time.Second,
		Logger: slog.New(slog.NewTextHandler(t.Output(), nil)),
	}
	r.producer = r.newProducer()
	return r
}

func (r *rig) newProducer(options ...kgo.Opt) *kgo.Client {
	client := must(kgo.NewClient(slices.Concat(r.Client, options, []kgo.Opt{
		kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
	})...))
	r.t.Cleanup(client.Close)
	return client
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func columns(sql string) *arrow.Schema {
	return must(schema.ToArrow(must(schema.ParseType("struct<" + sql + ">")).Nested.Fields))
}

// send writes values to partition 0.
func (r *rig) send(values ...string) {
	var messages []*kgo.Record
	for _, v := range values {
		messages = append(messages, kgo.StringRecord(v))
	}
	r.produce(messages...)
}

func (r *rig) produce(messages ...*kgo.Record) {
	if r.convert != nil {
		messages = slices.Clone(messages)
		for i, m := range messages {
			messages[i] = r.convert(m)
		}
	}
	check(r.producer.ProduceSync(r.t.Context(), messages...).FirstErr())
}

// ids returns rows with the ids from one number up to another.
func ids(from, to int) (rows []string) {
	for id := from; id < to; id++ {
		rows = append(rows, fmt.Sprintf(`{"id":%d}`, id))
	}
	return rows
}

// A runner is a sink or a fleet.
type runner interface {
	Run(context.Context) error
	Messages(outcome string) int64
	Handler() http.Handler
}

// A running is a sink or a fleet at work.
type running struct {
	runner
	t      *testing.T
	cancel func()
	done   chan struct{}
	err    error
}

func (r *rig) start(prepare ...func(*kafka.Sink)) *running {
	sink := must(kafka.New(r.Config))
	for _, f := range prepare {
		f(sink)
	}
	return r.run(sink)
}

func (r *rig) run(sink runner) *running {
	ctx, cancel := context.WithCancel(context.Background())
	s := &running{runner: sink, t: r.t, cancel: cancel, done: make(chan struct{})}
	go func() { s.err = s.Run(ctx); close(s.done) }()
	r.t.Cleanup(func() { cancel(); <-s.done })
	return s
}

func (s *running) ended() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

func (s *running) stop() {
	s.t.Helper()
	s.cancel()
	if <-s.done; s.err != nil {
		s.t.Fatal(s.err)
	}
}

// fails waits for the sink to end with an error that matches kind, if that is set, and contains a text.
func (s *running) fails(kind error, text string) {
	s.t.Helper()
	eventually(s.t, "the sink ends", s.ended)
	if s.err == nil || kind != nil && !errors.Is(s.err, kind) || !strings.Contains(s.err.Error(), text) {
		s.t.Fatalf("the sink ended with %v, want %v and %q", s.err, kind, text)
	}
}

func (s *running) get(path string) (int, string) {
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, httptest.NewRequest("GET", path, nil))
	return w.Code, w.Body.String()
}

// shows waits for a line of the metrics.
func (s *running) shows(metric string) {
	s.t.Helper()
	eventually(s.t, "the metrics have "+metric, func() bool {
		_, text := s.get("/metrics")
		return strings.Contains(text, "\ndeltaskip_kafka_"+metric)
	})
}

// eventually waits for a condition. It counts its polls, so a pause of the whole process doesn't use up its patience.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for polls := 0; !holds(); polls++ {
		if polls == 3000 {
			t.Fatalf("gave up waiting until %s", what)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// catchUp waits until the table has the last offset of each partition, under the names of kafka-delta-ingest.
func (r *rig) catchUp(sinks ...*running) {
	r.t.Helper()
	ends := must(kadm.NewClient(r.newProducer()).ListEndOffsets(r.t.Context(), topic))[topic]
	eventually(r.t, "the table has all messages", func() bool {
		for _, s := range sinks {
			if s.ended() {
				r.t.Fatalf("the sink has ended: %v", s.err)
			}
		}
		return hasOffsets(r.table, r.AppID, ends)
	})
}

func hasOffsets(store deltaskip.Store, app string, ends map[int32]kadm.ListedOffset) bool {
	ctx := context.Background()
	table, err := deltaskip.Open(ctx, store, deltaskip.Options{})
	if errors.Is(err, deltaskip.ErrNoTable) {
		return false
	}
	defer must(table, err).Close()
	for partition, end := range ends {
		last := must(table.LastBatch(ctx, fmt.Sprint(app, "-", partition)))
		if end.Offset > 0 && (last == nil || last.Version != end.Offset-1) {
			return false
		}
	}
	return true
}

// drain runs a sink until the table has all messages.
func (r *rig) drain() {
	r.t.Helper()
	s := r.start()
	r.catchUp(s)
	s.stop()
}

func open(t *testing.T, store deltaskip.Store) *deltaskip.Table {
	table := must(deltaskip.Open(t.Context(), store, deltaskip.Options{}))
	t.Cleanup(table.Close)
	return table
}

// rowsOf returns the rows of a table as sorted lines of JSON.
func rowsOf(t *testing.T, store deltaskip.Store, names ...string) []string {
	var text bytes.Buffer
	check(records.WriteJSON(&text, open(t, store).Scan(t.Context(), deltaskip.Query{Columns: names})))
	return slices.Sorted(slices.Values(strings.FieldsFunc(text.String(), func(c rune) bool { return c == '\n' })))
}

func expect(t *testing.T, got []string, want ...string) {
	t.Helper()
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	if slices.Equal(got, want) {
		return
	}
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	t.Errorf("%d rows, want %d. From the first difference on:\n%s\nwant\n%s", len(got), len(want),
		strings.Join(got[i:min(i+8, len(got))], "\n"), strings.Join(want[i:min(i+8, len(want))], "\n"))
}

func typesOf(t *testing.T, store deltaskip.Store) string {
	var types []string
	for _, f := range must(schema.FromArrow(must(open(t, store).Schema()))) {
		types = append(types, f.Name+" "+f.Type.String())
	}
	return strings.Join(types, ", ")
}
