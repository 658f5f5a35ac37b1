package kafka

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const metricPrefix = "deltaskip_kafka_"

// A monitor has the metrics and the health of a sink.
type monitor struct {
	metrics                     *metrics.Set
	inGroup, noBrokers, failing atomic.Bool
	offsets                     sync.Map // the first offset that the table lacks, for each partition of the sink
}

// Messages returns how many messages the sink has committed with an outcome: "written", "dead" or "skipped".
func (s *Sink) Messages(outcome string) int64 {
	return int64(s.counter("messages_total{outcome=%q}", outcome).Get())
}

// Handler serves /metrics for Prometheus, /healthz, and /readyz, which fails while the sink can't do its work.
func (s *Sink) Handler() http.Handler {
	metrics.ExposeMetadata(true) // the types of metrics
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		metrics.WriteProcessMetrics(w)
		s.metrics.WritePrometheus(w)
	})
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		group, brokers, writes := s.inGroup.Load(), !s.noBrokers.Load(), !s.failing.Load()
		if !group || !brokers || !writes {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprintf(w, "in the group: %t\nbrokers answer: %t\nwriting works: %t\n", group, brokers, writes)
	})
	return mux
}

func (m *monitor) counter(name, label string) *metrics.Counter {
	return m.metrics.GetOrCreateCounter(metricPrefix + fmt.Sprintf(name, label))
}

func (m *monitor) histogram(name string) *metrics.PrometheusHistogram {
	seconds := []float64{.025, .05, .1, .25, .5, .75, 1, 2.5, 5, 15, 60, 300}
	return m.metrics.GetOrCreatePrometheusHistogramExt(metricPrefix+name, seconds)
}

// committed records a batch whose commit began at the given time.
func (m *monitor) committed(b *batch, began time.Time) {
	m.failing.Store(false)
	for partition, last := range b.last {
		m.offsets.Store(partition, last+1)
	}
	for outcome, n := range map[string]int{"written": len(b.extras), "dead": b.dead, "skipped": b.skipped} {
		m.counter("messages_total{outcome=%q}", outcome).Add(n)
	}
	m.histogram("commit_seconds").UpdateDuration(began)
	if !b.oldest.IsZero() {
		m.histogram("delay_seconds").UpdateDuration(b.oldest)
	}
}

// report copies the table's offsets to the group, and measures the lag. Nothing depends on its success.
func (s *Sink) report(ctx context.Context, group *kgo.Client) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	ends, err := s.listed(kadm.NewClient(group).ListEndOffsets(ctx, s.c.Topic))
	s.noBrokers.Store(err != nil)
	offsets := map[int32]kgo.EpochOffset{}
	for partition, end := range ends {
		lag := fmt.Sprintf(metricPrefix+`lag{partition="%d"}`, partition)
		if next, owned := s.offsets.Load(partition); !owned {
			s.metrics.UnregisterMetric(lag)
		} else if end.Err == nil {
			offsets[partition] = kgo.EpochOffset{Epoch: -1, Offset: next.(int64)}
			s.metrics.GetOrCreateGauge(lag, nil).Set(float64(max(end.Offset-next.(int64), 0)))
		}
	}
	group.CommitOffsetsSync(ctx, map[string]map[int32]kgo.EpochOffset{s.c.Topic: offsets}, nil)
}
