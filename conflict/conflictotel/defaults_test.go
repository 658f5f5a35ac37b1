package conflictotel

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"github.com/deltaskip/deltaskip/conflict"
)

// withDefaults returns an observer whose SDK has no settings, and a function that exports its metrics.
func withDefaults(t *testing.T) (*Observer, func() []metricdata.Metrics) {
	reader := metric.NewManualReader()
	o, err := New(metric.NewMeterProvider(metric.WithReader(reader)))
	if err != nil {
		t.Fatal(err)
	}
	return o, func() []metricdata.Metrics {
		var data metricdata.ResourceMetrics
		if err := reader.Collect(t.Context(), &data); err != nil || len(data.ScopeMetrics) == 0 {
			t.Fatalf("no metrics: %v", err)
		}
		return data.ScopeMetrics[0].Metrics
	}
}

// sumOf returns the number of series of a counter, and their total.
func sumOf(metrics []metricdata.Metrics, name string) (series int, total int64) {
	for _, m := range metrics {
		if m.Name != name {
			continue
		}
		for _, p := range m.Data.(metricdata.Sum[int64]).DataPoints {
			series++
			total += p.Value
		}
	}
	return series, total
}

func TestBucketsTellDurationsApart(t *testing.T) {
	o, export := withDefaults(t)
	for d := 8 * time.Microsecond; d < 10*time.Minute; d *= 5 {
		for _, e := range []conflict.Event{
			conflict.Checked{Duration: d}, conflict.Attempted{Duration: d}, conflict.Offered{Duration: d},
			conflict.Scanned{Duration: d}, conflict.Waited{Duration: d},
			conflict.Finished{Duration: d, Queued: d, Throttled: d},
			conflict.Queried{Duration: d}, conflict.Changed{Duration: d}, conflict.Compacted{Duration: d},
		} {
			o.Observe(t.Context(), e)
		}
	}
	histograms := 0
	for _, m := range export() {
		if m.Unit != "s" {
			continue
		}
		histograms++
		counts := m.Data.(metricdata.Histogram[float64]).DataPoints[0].BucketCounts
		if slices.Max(counts) > 1 {
			t.Errorf("%s has the counts %v", m.Name, counts)
		}
	}
	if histograms != 11 {
		t.Errorf("%d histograms of seconds, want 11", histograms)
	}
}

func TestAlertsBeginAtZero(t *testing.T) {
	o, export := withDefaults(t)
	o.ForTable("idle")
	metrics := export()
	for _, name := range []string{"unknown", "overwritten", "count"} {
		if series, total := sumOf(metrics, "deltaskip.commit."+name); series != 2 || total != 0 {
			t.Errorf("%s has %d series that add up to %d, want a zero for each observer", name, series, total)
		}
	}
}

func TestAlertsWorkBeyondTheCardinalityLimit(t *testing.T) {
	o, export := withDefaults(t)
	for i := range 2500 {
		o.ForTable(strconv.Itoa(i)).Observe(t.Context(), conflict.Finished{})
	}
	last := o.ForTable("last")
	last.Observe(t.Context(), conflict.Finished{Err: &conflict.OutcomeUnknownError{}})
	last.Observe(t.Context(), &conflict.OverwrittenError{})
	metrics := export()
	for _, name := range []string{"unknown", "overwritten"} {
		if _, total := sumOf(metrics, "deltaskip.commit."+name); total != 1 {
			t.Errorf("%s adds up to %d, want 1", name, total)
		}
	}
}
