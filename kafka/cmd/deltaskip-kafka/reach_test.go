//go:build linux

package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/cloud"
	"github.com/deltaskip/deltaskip/kafka/internal/feed"
	"github.com/deltaskip/deltaskip/logstore"
)

// These benchmarks measure the program as a process, once, whatever -benchtime says. bench/peers/README.md has the
// commands for a store that is far away.
var (
	tables    = flag.Int("tables", 100, "the tables of BenchmarkManyTables")
	idleTime  = flag.Duration("idle", 30*time.Second, "for how long BenchmarkManyTables measures the idle sink")
	rows      = flag.Int64("rows", 1_000_000, "the rows of the table in BenchmarkRandomKeys and BenchmarkSteadyLoad")
	keep      = flag.String("keep", "", "a name for the table of BenchmarkRandomKeys, so that later runs reuse it")
	events    = flag.Int("events", 1_000_000, "the events of each backlog")
	sinkFlags = flag.String("sink-flags", "", "more flags for the sink, separated by spaces")
)

// BenchmarkManyTables mirrors a database in one process. First all tables have a backlog, then one, and then none.
func BenchmarkManyTables(b *testing.B) {
	const keys = 20_000
	feeds := map[string]*feed.Feed{}
	var topics []string
	for i := range *tables {
		topic := fmt.Sprint("shop.public.t", i)
		topics = append(topics, topic)
		feeds[topic] = feed.New(uint64(i), keys)
	}
	r := newRig(b, 1, topics...)
	sent := 0
	send := func(topics []string) {
		for i := range *events {
			topic := topics[i*len(topics) / *events]
			for _, m := range feeds[topic].Next() {
				r.send(topic, m)
				sent++
			}
		}
		r.flush()
	}

	send(topics)
	id := newID()
	began := time.Now()
	s := r.start(append(strings.Fields(*sinkFlags), `--topic=shop\..*`, "--table", r.urlOf(id+"/{table}"))...)
	s.await(sent)
	b.ReportMetric(float64(sent)/time.Since(began).Seconds(), "events/s")
	began = time.Now()
	send(topics[:1])
	s.await(sent)
	b.ReportMetric(float64(*events)/time.Since(began).Seconds(), "events/s-of-one")

	time.Sleep(5 * time.Second) // for the work that follows commits
	before := s.processorSeconds()
	time.Sleep(*idleTime)
	b.ReportMetric(100*(s.processorSeconds()-before)/idleTime.Seconds(), "%core-idle")
	b.ReportMetric(s.peakMiB(), "peak-MiB")
	b.ReportMetric(0, "ns/op")
	s.stop()

	for topic, f := range feeds {
		table := openTable(b, r.urlOf(id+"/"+strings.TrimPrefix(topic, "shop.public.")))
		expectRows(b, table, deltaskip.Query{}, int64(len(f.Orders)))
	}
}

// BenchmarkRandomKeys updates random rows of a large table with change data, from a backlog. It does so again after a
// restart. Each rate includes the start of the process. With -events 0, it only makes the table.
func BenchmarkRandomKeys(b *testing.B) {
	const topic = "shop.public.orders"
	r := newRig(b, 4, topic)
	url := r.urlOf(cmp.Or(*keep, newID()))
	args := append(strings.Fields(*sinkFlags),
		"--topic", topic, "--table", url, "--property=delta.enableChangeDataFeed=true", "--cache-dir", b.TempDir(),
		"--app-id", newID()) // a kept table has the offsets of other brokers
	table := r.createOrders(topic, url, args)
	if *events == 0 {
		return
	}

	start := time.Now().UTC()
	orders := feed.New(uint64(start.UnixNano()), *rows)
	updated := map[int64]bool{}
	for _, run := range []string{"first", "restarted"} {
		for range *events {
			m, o := orders.Update()
			updated[o.ID] = true
			r.send(topic, m)
		}
		r.flush()
		began := time.Now()
		s := r.start(args...)
		s.await(*events)
		b.ReportMetric(float64(*events)/time.Since(began).Seconds(), "events/s-"+run)
		b.ReportMetric(s.processorSeconds()*1e6/float64(*events), "cpu-µs/event-"+run)
		b.ReportMetric(s.peakMiB(), "peak-MiB-"+run)
		s.stop()
	}
	b.ReportMetric(0, "ns/op")
	expectRows(b, table, deltaskip.Query{}, *rows)
	// The positions of these events begin with the times of their messages.
	isUpdated := deltaskip.Where("debezium_position >= ?", start.Format("2006-01-02T15:04:05.000"))
	expectRows(b, table, isUpdated, int64(len(updated)))
}

// BenchmarkBacklog writes the same backlog of MySQL's events with the default interval and with a short one, as upserts
// and as appends.
func BenchmarkBacklog(b *testing.B) {
	const topic = "shop.shop.orders"
	r := newRig(b, 4, topic)
	orders := feed.New(1, *rows)
	for range *events {
		r.send(topic, orders.NextOfMySQL())
	}
	r.flush()
	for _, key := range []string{"id", ""} {
		for _, interval := range []string{"5s", "500ms"} {
			began := time.Now()
			r.key = key
			s := r.start("--topic", topic, "--table", r.urlOf(newID()), "--interval", interval)
			s.await(*events)
			fmt.Printf("key %q, interval %s: %.0f events/s, %.1f cpu-µs each, %.0f commits, %.0f checked, %.0f MiB\n",
				key, interval, float64(*events)/time.Since(began).Seconds(), s.processorSeconds()*1e6/float64(*events),
				s.metric("deltaskip_kafka_commit_seconds_count"), s.metric("deltaskip_kafka_checked_total"),
				s.peakMiB())
			if s.metric("deltaskip_kafka_drift") > 0 {
				b.Error("an equal table has drift")
			}
			s.stop()
		}
	}
	b.ReportMetric(0, "ns/op")
}

// createOrders returns a table of as many orders as -rows says.
func (r *rig) createOrders(topic, url string, args []string) *deltaskip.Table {
	if !hasTable(r.b, url) { // the sink creates it, so it has the columns and properties that users get
		first, _ := feed.New(0, 1).Update()
		r.send(topic, first)
		r.flush()
		s := r.start(args...)
		s.await(1)
		s.stop()
	}
	table := openTable(r.b, url)
	had := must(table.Count(r.b.Context(), deltaskip.Query{}))
	if had < *rows {
		must(table.AppendStream(r.b.Context(), deltaskip.AppendOptions{}, oldOrders(must(table.Schema()), had, *rows)))
	}
	if had < *rows || *events == 0 { // a sink that had written these rows would have sorted them on its way
		must(table.Compact(r.b.Context(), deltaskip.CompactOptions{}))
	}
	return table
}

// oldOrders returns rows with the ids from one number up to another, in order, as after a snapshot. Columns that the
// events lack are NULL.
func oldOrders(columns *arrow.Schema, from, to int64) iter.Seq2[arrow.RecordBatch, error] {
	const batchRows = 1 << 16
	return func(yield func(arrow.RecordBatch, error) bool) {
		builder := array.NewRecordBuilder(memory.DefaultAllocator, columns)
		random := rand.New(rand.NewPCG(1, 1))
		for first := from; first < to; first += batchRows {
			for i, f := range columns.Fields() {
				for id := first; id < min(first+batchRows, to); id++ {
					appendOld(builder.Field(i), f.Name, id, random)
				}
			}
			if !yield(builder.NewRecordBatch(), nil) {
				return
			}
		}
	}
}

func appendOld(column array.Builder, name string, id int64, random *rand.Rand) {
	switch name {
	case "id":
		column.(*array.Int64Builder).Append(id)
	case "status":
		column.(*array.StringBuilder).Append("old")
	case "amount":
		column.(*array.Decimal128Builder).Append(decimal128.FromI64(random.Int64N(100_000)))
	case "updated":
		column.(*array.TimestampBuilder).Append(arrow.Timestamp(1e15 + random.Int64N(1e14)))
	case "note":
		column.(*array.StringBuilder).Append(fmt.Sprintf("note %x", random.Uint64()))
	case "debezium_position":
		column.(*array.StringBuilder).Append("2001-09-09T01:46:40.000000Z 0000000000000001")
	default:
		column.AppendNull()
	}
}

func hasTable(b *testing.B, url string) bool {
	store, err := cloud.Open(b.Context(), url)
	if errors.Is(err, logstore.ErrNotFound) { // a local folder
		return false
	}
	defer must(store, err).Close()
	table, err := deltaskip.Open(b.Context(), store, deltaskip.Options{NoMaintenance: true})
	if errors.Is(err, deltaskip.ErrNoTable) {
		return false
	}
	must(table, err).Close()
	return true
}

func openTable(b *testing.B, url string) *deltaskip.Table {
	store := must(cloud.Open(b.Context(), url))
	b.Cleanup(func() { store.Close() })
	table := must(deltaskip.Open(b.Context(), store, deltaskip.Options{NoMaintenance: true}))
	b.Cleanup(table.Close)
	return table
}

func expectRows(b *testing.B, table *deltaskip.Table, q deltaskip.Query, want int64) {
	if got := must(table.Count(b.Context(), q)); got != want {
		b.Errorf("%d rows match %q, want %d", got, q.Where, want)
	}
}
