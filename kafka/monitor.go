package kafka

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A Status describes the work of one sink.
type Status struct {
	Rows        int64 // messages that were committed as rows or as deletes
	DeadLetters int64
}

// Status returns the current status.
func (s *Sink) Status() Status {
	s.monitor.mu.Lock()
	defer s.monitor.mu.Unlock()
	return s.monitor.status
}

// Handler serves /metrics for Prometheus, /healthz, and /readyz, which fails while the sink can't do its work.
func (s *Sink) Handler() http.Handler {
	m, mux := s.monitor, http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{}))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		m.mu.Lock()
		failing := slices.Sorted(maps.Keys(m.failing))
		m.mu.Unlock()
		if len(failing) > 0 {
			http.Error(w, fmt.Sprint("waiting for: ", failing), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	})
	return mux
}

// A monitor has the metrics and the health of a sink.
type monitor struct {
	registry           *prometheus.Registry
	messages, restarts *prometheus.CounterVec
	commits, delay     prometheus.Histogram
	lag                *prometheus.GaugeVec

	mu      sync.Mutex
	status  Status
	next    map[int32]kgo.EpochOffset // the first offset that the table lacks, by partition
	failing map[string]bool           // "group", "brokers" or "table"
}

func newMonitor() *monitor {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	add := promauto.With(prometheus.WrapRegistererWithPrefix("deltaskip_kafka_", registry))
	seconds := []float64{.025, .05, .1, .25, .5, .75, 1, 2.5, 5, 15, 60, 300}
	return &monitor{
		registry: registry, next: map[int32]kgo.EpochOffset{}, failing: map[string]bool{"group": true},
		messages: add.NewCounterVec(prometheus.CounterOpts{
			Name: "messages_total", Help: "Messages in acknowledged commits."}, []string{"outcome"}),
		restarts: add.NewCounterVec(prometheus.CounterOpts{
			Name: "restarts_total", Help: "Returns to the table's offsets."}, []string{"reason"}),
		commits: add.NewHistogram(prometheus.HistogramOpts{
			Name: "commit_seconds", Help: "Time to write and commit a batch.", Buckets: seconds}),
		delay: add.NewHistogram(prometheus.HistogramOpts{
			Name: "delay_seconds", Help: "Age of a batch's oldest message at its commit.", Buckets: seconds}),
		lag: add.NewGaugeVec(prometheus.GaugeOpts{
			Name: "lag", Help: "Offsets that the table lacks."}, []string{"partition"}),
	}
}

// set records whether a part of the sink works.
func (m *monitor) set(part string, works bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.failing[part] = true; works {
		delete(m.failing, part)
	}
}

func (m *monitor) reached(partition int32, next int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.next[partition] = kgo.EpochOffset{Epoch: -1, Offset: next}
}

// offsets returns the offsets for the group.
func (m *monitor) offsets() map[int32]kgo.EpochOffset {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.next)
}

// forget forgets what is known about the partitions, which may have another owner now.
func (m *monitor) forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.next)
	m.lag.Reset()
	delete(m.failing, "table")
	delete(m.failing, "brokers")
}

func (m *monitor) measure(ends map[int32]kadm.ListedOffset) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var total int64
	for partition, next := range m.next {
		lag := max(ends[partition].Offset-next.Offset, 0)
		m.lag.WithLabelValues(fmt.Sprint(partition)).Set(float64(lag))
		total += lag
	}
	if total == 0 && len(m.next) > 0 { // no commit will show that the table works again
		delete(m.failing, "table")
	}
}

func (m *monitor) committed(b *batch, took time.Duration) {
	for partition, last := range b.last {
		m.reached(partition, last+1)
	}
	m.commits.Observe(took.Seconds())
	if !b.oldest.IsZero() {
		m.delay.Observe(time.Since(b.oldest).Seconds())
	}
	m.messages.WithLabelValues("written").Add(float64(len(b.sources)))
	m.messages.WithLabelValues("dead").Add(float64(b.dead))
	m.messages.WithLabelValues("skipped").Add(float64(b.skipped))
	m.mu.Lock()
	defer m.mu.Unlock()
	m.status.Rows += int64(len(b.sources))
	m.status.DeadLetters += b.dead
	delete(m.failing, "table")
}
