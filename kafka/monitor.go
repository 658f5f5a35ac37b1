package kafka

import (
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/twmb/franz-go/pkg/kadm"
)

const (
	messagesMetric = "deltaskip_kafka_messages_total"
	restartsMetric = "deltaskip_kafka_restarts_total"
	commitMetric   = "deltaskip_kafka_commit_seconds"
	delayMetric    = "deltaskip_kafka_delay_seconds"
	lagMetric      = "deltaskip_kafka_lag"
	stoppedMetric  = "deltaskip_kafka_stopped"
	driftMetric    = "deltaskip_kafka_drift"
	checkedMetric  = "deltaskip_kafka_checked_total"
)

var helpTexts = map[string]string{
	messagesMetric: "Messages in acknowledged commits, by outcome: written, dead or skipped.",
	restartsMetric: "Returns to the table's offsets, by reason: conflict or failure.",
	commitMetric:   "Time to write and commit a batch.",
	delayMetric:    "Age of a batch's oldest message at its commit.",
	lagMetric:      "Offsets that the table lacks, by partition.",
	stoppedMetric:  "1 for a table that has stopped, and needs a person's decision.",
	driftMetric:    "1 for a mirror that differs from its source, until a snapshot has repaired it.",
	checkedMetric:  "Events that were compared with the rows of the table.",
}

var bucketSeconds = []float64{.025, .05, .1, .25, .5, .75, 1, 2.5, 5, 15, 60, 300}

// A monitor has the metrics and the health of a sink. It is safe for concurrent use.
type monitor struct {
	metrics *metrics.Set // of the whole fleet
	topic   string       // a label of all metrics, unless it is empty
	failing atomic.Bool  // an attempt has failed, and no commit has succeeded since
	stopped atomic.Bool  // no more attempts are made

	mu          sync.Mutex
	nextOffsets map[int32]int64 // for each partition that the sink owns, the first offset that the table lacks
	// behindSince is since when the sink has had work to do, and has committed nothing. It is zero if there is no lag.
	behindSince time.Time
	stalled     bool // that has lasted too long
}

// name returns the name of a metric with labels such as a="b".
func (m *monitor) name(metric string, labels ...string) string {
	if m.topic != "" {
		labels = append(labels, fmt.Sprintf("topic=%q", m.topic))
	}
	if len(labels) == 0 {
		return metric
	}
	return metric + "{" + strings.Join(labels, ",") + "}"
}

func (m *monitor) messages(outcome string) *metrics.Counter {
	return m.metrics.GetOrCreateCounter(m.name(messagesMetric, fmt.Sprintf("outcome=%q", outcome)))
}

// startAtZero creates the series of dead letters, on which users alert. Prometheus sees no increase in a series that
// begins with 1.
func (m *monitor) startAtZero() { m.messages("dead") }

func (m *monitor) restarts(reason string) *metrics.Counter {
	return m.metrics.GetOrCreateCounter(m.name(restartsMetric, fmt.Sprintf("reason=%q", reason)))
}

func (m *monitor) histogram(metric string) *metrics.PrometheusHistogram {
	return m.metrics.GetOrCreatePrometheusHistogramExt(m.name(metric), bucketSeconds)
}

func (m *monitor) lagOf(partition int32) string {
	return m.name(lagMetric, fmt.Sprintf(`partition="%d"`, partition))
}

func (m *monitor) stop() {
	m.stopped.Store(true)
	m.metrics.GetOrCreateGauge(m.name(stoppedMetric), nil).Set(1)
}

func (m *monitor) setDrift(hasDrifted bool) {
	value := 0.0
	if hasDrifted {
		value = 1
	}
	m.metrics.GetOrCreateGauge(m.name(driftMetric), nil).Set(value)
}

func (m *monitor) checked(events int) {
	m.metrics.GetOrCreateCounter(m.name(checkedMetric)).Add(events)
}

func (m *monitor) setNextOffset(partition int32, offset int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.nextOffsets == nil {
		m.nextOffsets = map[int32]int64{}
	}
	m.nextOffsets[partition] = offset
}

// forgetWork forgets the partitions and failures of a worker that has ended. A table that has stopped keeps its lag,
// so that alerts see it grow.
func (m *monitor) forgetWork() {
	m.failing.Store(false)
	m.noteProgress(false)
	if m.stopped.Load() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.metrics.UnregisterMetric(m.name(driftMetric)) // the next owner reports it
	for partition := range m.nextOffsets {
		m.metrics.UnregisterMetric(m.lagOf(partition))
	}
	clear(m.nextOffsets)
}

// measureLag sets the lag of the sink's partitions whose ends are known, and returns the next offsets of all.
func (m *monitor) measureLag(ends map[int32]kadm.ListedOffset) map[int32]int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	var measured, behind bool
	for partition, next := range m.nextOffsets {
		if end, ok := ends[partition]; ok && end.Err == nil {
			m.metrics.GetOrCreateGauge(m.lagOf(partition), nil).Set(float64(max(end.Offset-next, 0)))
			measured = true
			behind = behind || end.Offset > next
		}
	}
	switch {
	case behind && m.behindSince.IsZero():
		m.behindSince = time.Now()
	case measured && !behind:
		m.behindSince = time.Time{}
		m.stalled = false
	}
	return maps.Clone(m.nextOffsets)
}

// noteProgress begins to count the time without progress again. Unless the sink has work, that is left to measureLag.
func (m *monitor) noteProgress(hasWork bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.behindSince = time.Time{}
	m.stalled = false
	if hasWork {
		m.behindSince = time.Now()
	}
}

// checkProgress reports whether the sink has just become stalled: it has had work for longer than patience, and has
// committed nothing.
func (m *monitor) checkProgress(patience time.Duration) (hasStalled bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stalled || m.behindSince.IsZero() || time.Since(m.behindSince) < patience {
		return false
	}
	m.stalled = true
	return true
}

func (m *monitor) isStalled() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.stalled
}

// committed records a batch whose commit began at the given time.
func (m *monitor) committed(b *batch, began time.Time) {
	m.failing.Store(false)
	m.noteProgress(false)
	for partition, last := range b.last {
		m.setNextOffset(partition, last+1)
	}
	m.messages("written").Add(len(b.extras))
	m.messages("dead").Add(b.dead)
	m.messages("skipped").Add(b.skipped)
	m.histogram(commitMetric).UpdateDuration(began)
	if !b.oldest.IsZero() {
		m.histogram(delayMetric).UpdateDuration(b.oldest)
	}
}
