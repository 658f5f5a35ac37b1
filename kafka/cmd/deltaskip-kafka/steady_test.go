//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/kafka/internal/feed"
	"github.com/deltaskip/deltaskip/logstore"
)

var (
	steadyPeriod  = flag.Duration("period", 10*time.Second, "the time for which BenchmarkSteadyLoad prints a line")
	steadyPeriods = flag.Int("periods", 2, "how many of them it runs")
	steadyRate    = flag.Int("rate", 1000, "its changes a second")
)

// steadyTick is the time between two bursts of the producer, and between two polls of the log.
const steadyTick = 100 * time.Millisecond

// BenchmarkSteadyLoad changes random rows at a steady rate, and shows whether the sink's memory, descriptors or delay
// grow. The delay of a message lasts from its production until a reader of the log has its commit. For an hour, use
// -period 5m -periods 12.
func BenchmarkSteadyLoad(b *testing.B) {
	const topic = "shop.public.orders"
	r := newRig(b, 4, topic)
	url := r.urlOf(newID())
	args := append(strings.Fields(*sinkFlags), "--topic", topic, "--table", url)
	table := r.createOrders(topic, url, args)
	orders := feed.New(1, *rows)
	for id := range *rows {
		orders.Orders[id] = feed.Order{ID: id}
	}

	l := &steadyLoad{rig: r, topic: topic, orders: orders, table: table, next: table.Head().Version + 1}
	l.waiting = map[int32][]sentMessage{}
	s := r.start(args...)
	s.await(l.send(1)) // the start of the process is no part of the delay
	l.follow()
	fmt.Println("time       resident MiB (median, most)   descriptors (most)   delay (p50, p99)   % of a core")
	for range *steadyPeriods {
		l.runPeriod(s)
	}
	r.flush()
	s.await(l.sent)
	s.stop()
	fmt.Printf("%d messages. The sink's log:\n%s", l.sent, must(os.ReadFile(s.log)))
	b.ReportMetric(0, "ns/op")
	expectOrders(b, table, orders.Orders)
}

// A steadyLoad is a producer, and a reader of the log.
type steadyLoad struct {
	*rig
	topic  string
	orders *feed.Feed
	sent   int // messages
	table  *deltaskip.Table
	next   int64 // the first version that the reader lacks

	mu      sync.Mutex
	waiting map[int32][]sentMessage // for their commits, by partition
}

type sentMessage struct {
	offset int64
	time   time.Time
}

// runPeriod runs the load for a period, and prints its line.
func (l *steadyLoad) runPeriod(s *sink) {
	began := time.Now()
	processor := s.processorSeconds()
	var producer sync.WaitGroup
	producer.Go(func() {
		for changes := 0; time.Since(began) < *steadyPeriod; time.Sleep(steadyTick) {
			due := int(time.Since(began).Seconds() * float64(*steadyRate))
			l.send(due - changes)
			changes = due
		}
	})
	var delays []time.Duration
	var resident, descriptors []int
	for ; time.Since(began) < *steadyPeriod; time.Sleep(steadyTick) {
		delays = append(delays, l.follow()...)
		resident = append(resident, s.residentMiB())
		descriptors = append(descriptors, s.descriptors())
	}
	producer.Wait()
	if len(delays) == 0 {
		l.b.Fatalf("no commit within a period:\n%s", must(os.ReadFile(s.log)))
	}
	slices.Sort(delays)
	slices.Sort(resident)
	fmt.Printf("%s %21d %7d %20d %10.1f s %4.1f s %12.1f\n", time.Now().Format(time.TimeOnly),
		resident[len(resident)/2], slices.Max(resident), slices.Max(descriptors),
		delays[len(delays)/2].Seconds(), delays[len(delays)*99/100].Seconds(),
		100*(s.processorSeconds()-processor)/time.Since(began).Seconds())
}

// send produces the messages of some changes, and returns the number of all messages so far.
func (l *steadyLoad) send(changes int) int {
	for range changes {
		for _, m := range l.orders.Next() {
			m.Topic = l.topic
			l.producer.Produce(l.b.Context(), m, l.produced)
			l.sent++
		}
	}
	return l.sent
}

func (l *steadyLoad) produced(m *kgo.Record, err error) {
	check(err)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting[m.Partition] = append(l.waiting[m.Partition], sentMessage{m.Offset, m.Timestamp})
}

// follow reads the new commits, and returns the delays of their messages.
func (l *steadyLoad) follow() (delays []time.Duration) {
	for ; ; l.next++ {
		commit, _, err := l.table.Store().Get(l.b.Context(), deltalog.CommitName(l.next), 1<<30)
		if errors.Is(err, logstore.ErrNotFound) {
			return delays
		}
		check(err)
		for line := range bytes.Lines(commit) {
			var a struct{ Txn *deltaskip.Txn }
			check(json.Unmarshal(line, &a))
			if a.Txn != nil {
				delays = append(delays, l.arrived(a.Txn)...)
			}
		}
	}
}

// arrived returns the delays of the messages up to the offset of a txn action, whose id ends in the partition.
func (l *steadyLoad) arrived(txn *deltaskip.Txn) (delays []time.Duration) {
	partition, err := strconv.ParseInt(txn.AppID[strings.LastIndexByte(txn.AppID, '-')+1:], 10, 32)
	if err != nil {
		return nil // the action is about something else
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	waiting := l.waiting[int32(partition)]
	for ; len(waiting) > 0 && waiting[0].offset <= txn.Version; waiting = waiting[1:] {
		delays = append(delays, time.Since(waiting[0].time))
	}
	l.waiting[int32(partition)] = waiting
	return delays
}

func (s *sink) residentMiB() int {
	var size, resident int // pages
	must(fmt.Sscan(string(must(os.ReadFile(fmt.Sprintf("/proc/%d/statm", s.cmd.Process.Pid)))), &size, &resident))
	return resident * os.Getpagesize() >> 20
}

func (s *sink) descriptors() int {
	return len(must(os.ReadDir(fmt.Sprintf("/proc/%d/fd", s.cmd.Process.Pid))))
}

// expectOrders compares a table with the model. The model leaves empty what the load has never set.
func expectOrders(b *testing.B, table *deltaskip.Table, want map[int64]feed.Order) {
	type order struct {
		ID      int64     `delta:"id"`
		Status  string    `delta:"status"`
		Updated time.Time `delta:"updated"`
		Note    string    `delta:"note"`
	}
	seen := map[int64]bool{}
	for got, err := range deltaskip.ScanRows[order](b.Context(), table, deltaskip.Query{}) {
		check(err)
		o, exists := want[got.ID]
		same := got.Status == o.Status && got.Updated.Equal(o.Updated) && (got.Note == o.Note || o.Note == "")
		untouched := o.Status == "" && (got.Status == "old" || got.ID == 0) // the first event has made row 0
		if !exists || seen[got.ID] || !same && !untouched {
			b.Fatalf("the table has %+v, and the model %+v", got, o)
		}
		seen[got.ID] = true
	}
	if len(seen) != len(want) {
		b.Fatalf("%d rows, want %d", len(seen), len(want))
	}
	fmt.Printf("All %d rows are right, at version %d.\n", len(seen), table.Head().Version)
}
