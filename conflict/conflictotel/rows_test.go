package conflictotel

import (
	"maps"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/deltaskip/deltaskip/conflict"
)

func TestMetricsOfRowWork(t *testing.T) {
	o, export := withDefaults(t)
	for _, e := range []conflict.Event{
		conflict.Queried{Operation: "scan", Files: 1, Rows: 2, Bytes: 3, Duration: 4 * time.Second},
		conflict.Queried{Operation: "count", Failure: "timeout", Duration: 5 * time.Second},
		conflict.Changed{
			Operation: "upsert", RowsInserted: 6, RowsUpdated: 7, RowsDeleted: 8,
			FilesSearched: 9, FilesAdded: 10, FilesRemoved: 11, FilesRewritten: 12, FilesMarked: 13,
			BytesAdded: 14, BytesRemoved: 15, Duration: 16 * time.Second,
		},
		conflict.Compacted{
			Automatic: true, Rows: 17, FilesAdded: 18, FilesRemoved: 19, BytesAdded: 20, BytesRemoved: 21,
			Duration: 22 * time.Second,
		},
		conflict.Compacted{Failure: "denied", Duration: 23 * time.Second},
	} {
		o.Observe(t.Context(), e)
	}
	got := map[string]int64{}
	note := func(name string, attributes attribute.Set, n int64) {
		for _, a := range attributes.ToSlice() {
			name += " " + a.Value.String()
		}
		if n != 0 { // the series of alerts begin at zero
			got[name] = n
		}
	}
	for _, m := range export() {
		switch data := m.Data.(type) {
		case metricdata.Sum[int64]:
			for _, p := range data.DataPoints {
				note(m.Name, p.Attributes, p.Value)
			}
		case metricdata.Histogram[float64]:
			for _, p := range data.DataPoints {
				note(m.Name, p.Attributes, int64(p.Sum))
			}
		}
	}
	want := map[string]int64{
		"deltaskip.query.files read scan":        1,
		"deltaskip.query.rows returned scan":     2,
		"deltaskip.query.bytes read scan":        3,
		"deltaskip.query.duration scan done":     4,
		"deltaskip.query.duration count timeout": 5,

		"deltaskip.change.rows inserted upsert":   6,
		"deltaskip.change.rows updated upsert":    7,
		"deltaskip.change.rows deleted upsert":    8,
		"deltaskip.change.files searched upsert":  9,
		"deltaskip.change.files added upsert":     10,
		"deltaskip.change.files removed upsert":   11,
		"deltaskip.change.files rewritten upsert": 12,
		"deltaskip.change.files marked upsert":    13,
		"deltaskip.change.bytes added upsert":     14,
		"deltaskip.change.bytes removed upsert":   15,
		"deltaskip.change.duration upsert done":   16,

		"deltaskip.compaction.rows copied automatic":   17,
		"deltaskip.compaction.files added automatic":   18,
		"deltaskip.compaction.files removed automatic": 19,
		"deltaskip.compaction.bytes added automatic":   20,
		"deltaskip.compaction.bytes removed automatic": 21,
		"deltaskip.compaction.duration automatic done": 22,
		"deltaskip.compaction.duration manual denied":  23,
	}
	if !maps.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func TestRowWorkAddsAnEventToTheSpan(t *testing.T) {
	o, _ := withDefaults(t)
	spans := tracetest.NewSpanRecorder()
	ctx, span := trace.NewTracerProvider(trace.WithSpanProcessor(spans)).Tracer("test").Start(t.Context(), "request")
	o.Observe(ctx, conflict.Queried{Operation: "scan", Files: 1, Rows: 2, Bytes: 3, Duration: time.Second})
	span.End()
	events := spans.Ended()[0].Events()
	if len(events) != 1 || events[0].Name != "deltaskip.queried" {
		t.Fatalf("the span has the events %v", events)
	}
	attributes := attribute.NewSet(events[0].Attributes...)
	const want = "bytes.read=3,files.read=1,operation=scan,outcome=done,rows.returned=2,seconds=1"
	if got := attributes.Encoded(attribute.DefaultEncoder()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
