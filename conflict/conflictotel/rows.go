package conflictotel

import (
	"cmp"
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"

	"github.com/deltaskip/deltaskip/conflict"
)

// rowInstruments measure one kind of work on rows: queries, changes or compactions.
type rowInstruments struct {
	duration           metric.Float64Histogram // its count is the number of calls
	files, rows, bytes metric.Int64Counter
}

// A figure is an amount of files, rows or bytes, and what was done with them.
type figure struct {
	action string
	n      int64
}

// rowWork is what the events about rows have in common.
type rowWork struct {
	spanEvent          string
	operation          string
	seconds            float64
	failure            conflict.Failure
	files, rows, bytes []figure
}

func workOfQuery(e conflict.Queried) rowWork {
	return rowWork{
		spanEvent: "deltaskip.queried",
		operation: e.Operation,
		seconds:   e.Duration.Seconds(),
		failure:   e.Failure,
		files:     []figure{{"read", e.Files}},
		rows:      []figure{{"returned", e.Rows}},
		bytes:     []figure{{"read", e.Bytes}},
	}
}

func workOfChange(e conflict.Changed) rowWork {
	return rowWork{
		spanEvent: "deltaskip.changed",
		operation: e.Operation,
		seconds:   e.Duration.Seconds(),
		failure:   e.Failure,
		files: []figure{
			{"searched", int64(e.FilesSearched)},
			{"added", int64(e.FilesAdded)},
			{"removed", int64(e.FilesRemoved)},
			{"rewritten", int64(e.FilesRewritten)},
			{"marked", int64(e.FilesMarked)},
		},
		rows:  []figure{{"inserted", e.RowsInserted}, {"updated", e.RowsUpdated}, {"deleted", e.RowsDeleted}},
		bytes: []figure{{"added", e.BytesAdded}, {"removed", e.BytesRemoved}},
	}
}

func workOfCompaction(e conflict.Compacted) rowWork {
	operation := "manual"
	if e.Automatic {
		operation = "automatic"
	}
	return rowWork{
		spanEvent: "deltaskip.compacted",
		operation: operation,
		seconds:   e.Duration.Seconds(),
		failure:   e.Failure,
		files:     []figure{{"added", int64(e.FilesAdded)}, {"removed", int64(e.FilesRemoved)}},
		rows:      []figure{{"copied", e.Rows}},
		bytes:     []figure{{"added", e.BytesAdded}, {"removed", e.BytesRemoved}},
	}
}

// record records the metrics of some work, and adds an event to a span. It leaves out the figures that are zero, so
// that an operation has no series for what it never does.
func (o *Observer) record(ctx context.Context, span trace.Span, to rowInstruments, w rowWork) {
	operation := attribute.String("operation", w.operation)
	outcome := attribute.String("outcome", cmp.Or(string(w.failure), "done"))
	to.duration.Record(ctx, w.seconds, o.with(operation, outcome))
	details := []attribute.KeyValue{operation, outcome, attribute.Float64("seconds", w.seconds)}
	count := func(counter metric.Int64Counter, unit string, figures []figure) {
		for _, f := range figures {
			if f.n > 0 {
				counter.Add(ctx, f.n, o.with(operation, attribute.String("action", f.action)))
				details = append(details, attribute.Int64(unit+"."+f.action, f.n))
			}
		}
	}
	count(to.files, "files", w.files)
	count(to.rows, "rows", w.rows)
	count(to.bytes, "bytes", w.bytes)
	span.AddEvent(w.spanEvent, trace.WithAttributes(details...))
}
