package kafka

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"
)

// health has what the routes show about a fleet, beside the monitors of its sinks. It is safe for concurrent use.
type health struct {
	metrics   *metrics.Set
	inGroup   atomic.Bool
	noBrokers atomic.Bool // the last request for the ends of the partitions failed
}

// Handler serves /metrics for Prometheus, /healthz, and /readyz, which fails while any sink can't do its work. Unless
// there is a single topic, the metrics have the label topic.
func (f *Fleet) Handler() http.Handler {
	metrics.ExposeMetadata(true) // the lines HELP and TYPE
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", f.serveMetrics)
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("GET /readyz", f.serveReadiness)
	return mux
}

func (f *Fleet) serveMetrics(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	metrics.WriteProcessMetrics(w)

	// The library writes a line "# HELP name" for each metric, but has no way to give it a text.
	var text strings.Builder
	f.health.metrics.WritePrometheus(&text)
	for line := range strings.Lines(text.String()) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "# HELP "); ok {
			line = fmt.Sprintf("# HELP %s %s\n", name, helpTexts[name])
		}
		io.WriteString(w, line)
	}
}

func (f *Fleet) serveReadiness(w http.ResponseWriter, _ *http.Request) {
	var faults []string
	for topic, s := range f.allSinks() {
		if s.monitor.stopped.Load() {
			faults = append(faults, "stopped: "+topic)
		} else if s.monitor.failing.Load() {
			faults = append(faults, "failing: "+topic)
		} else if s.monitor.isStalled() {
			faults = append(faults, "stalled: "+topic)
		}
	}
	inGroup := f.health.inGroup.Load()
	brokersAnswer := !f.health.noBrokers.Load()
	writingWorks := len(faults) == 0
	if !inGroup || !brokersAnswer || !writingWorks {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	fmt.Fprintf(w, "in the group: %t\nbrokers answer: %t\nwriting works: %t\n", inGroup, brokersAnswer, writingWorks)
	if f.config.hasOneTopic() {
		return
	}
	slices.Sort(faults)
	for _, fault := range faults {
		fmt.Fprintln(w, fault)
	}
}
