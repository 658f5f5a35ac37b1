package conflictotel

import (
	"context"
	"errors"
	"fmt"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/logstore"
)

const scope = "github.com/deltaskip/deltaskip/conflict"

// secondsBuckets reach from a check in memory to a commit that waits out a pause. The SDK's default buckets are made
// for milliseconds.
var secondsBuckets = []float64{
	.00001, .00005, .0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300,
}

// membersBuckets tell a lone transaction from a small group, which the default buckets don't.
var membersBuckets = []float64{1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000}

// An Observer is a [conflict.Observer]. Create it with [New].
type Observer struct {
	checks, checkFiles, checkBytes, winners metric.Int64Counter
	fallbacks, avoided, unknown             metric.Int64Counter
	attempts, members, commits, passed      metric.Int64Counter
	overwritten, notCompared, sparkSeen     metric.Int64Counter
	checkTime, writeTime, waits, commitTime metric.Float64Histogram
	sharedVersions, sharedMembers, storms   metric.Int64Counter
	offerWait                               metric.Float64Histogram
	versionMembers                          metric.Int64Histogram
	queueWait, throttleWait                 metric.Float64Histogram
	queueLength                             metric.Int64UpDownCounter
	scanTime                                metric.Float64Histogram
	queries, changes, compactions           rowInstruments

	table string // empty unless ForTable has made the observer
}

// New returns an observer that creates its instruments with provider, such as otel.GetMeterProvider(). Call
// otel.SetMeterProvider first: until then, the global provider drops the zeros with which the counters begin.
func New(provider metric.MeterProvider) (*Observer, error) {
	meter := provider.Meter(scope)
	o := &Observer{}
	var failures []error
	counter := func(to *metric.Int64Counter, name, unit, description string) {
		var err error
		*to, err = meter.Int64Counter(name, metric.WithUnit(unit), metric.WithDescription(description))
		failures = append(failures, err)
	}
	histogram := func(to *metric.Float64Histogram, name, description string) {
		var err error
		*to, err = meter.Float64Histogram(name, metric.WithUnit("s"), metric.WithDescription(description),
			metric.WithExplicitBucketBoundaries(secondsBuckets...))
		failures = append(failures, err)
	}
	counter(&o.checks, "deltaskip.check.count", "{check}", "Checks by outcome; conflicts also by kind and reason.")
	counter(&o.winners, "deltaskip.check.winners", "{commit}", "Commits that transactions were checked against.")
	counter(&o.checkFiles, "deltaskip.check.files", "{file}",
		"Files that winners added, by the check that excluded them.")
	counter(&o.checkBytes, "deltaskip.check.bytes", "By", "Bytes of the winners' commit files.")
	counter(&o.fallbacks, "deltaskip.check.fallbacks", "{commit}",
		"Winners against which skipping failed, by the failure's class.")
	counter(&o.avoided, "deltaskip.check.avoided", "{commit}", "Winners with which only skipping avoided a conflict.")
	counter(&o.attempts, "deltaskip.commit.attempts", "{attempt}", "Writes of commits by result.")
	counter(&o.members, "deltaskip.commit.members", "{transaction}", "Transactions in the commits that were written.")
	counter(&o.commits, "deltaskip.commit.count", "{transaction}", "Transactions by outcome.")
	// The SDK drops the attributes of new series once an instrument has too many. So an alert needs its own instrument.
	counter(&o.unknown, "deltaskip.commit.unknown", "{transaction}",
		"Transactions of which it is unknown whether they were committed.")
	counter(&o.passed, "deltaskip.commit.passed", "{commit}",
		"Versions taken by other writers while transactions waited.")
	counter(&o.overwritten, "deltaskip.commit.overwritten", "{transaction}",
		"Transactions whose commits another writer overwrote: their changes are lost.")
	counter(&o.notCompared, "deltaskip.commit.not_compared", "{commit}",
		"Commits of which it is unknown whether another writer overwrote them.")
	counter(&o.sparkSeen, "deltaskip.commit.spark_seen", "{committer}",
		"Committers that found commits by Spark in a store where Spark may overwrite theirs.")
	counter(&o.sharedVersions, "deltaskip.shared.versions", "{commit}",
		"Shared versions that this process has written.")
	counter(&o.sharedMembers, "deltaskip.shared.members", "{offer}", "Offers that these versions accepted.")
	counter(&o.storms, "deltaskip.commit.storm_seen", "{committer}",
		"Committers that lost many races in a table without shared versions.")
	histogram(&o.offerWait, "deltaskip.shared.offer.wait", "Waits for the decision on an offer, by outcome.")
	histogram(&o.scanTime, "deltaskip.select.scan.duration", "Selections of files that had to scan, by reason.")
	histogram(&o.checkTime, "deltaskip.check.duration", "Duration of checks.")
	histogram(&o.writeTime, "deltaskip.commit.write.duration", "Duration of writes of commits.")
	histogram(&o.waits, "deltaskip.commit.wait", "Waits between attempts.")
	histogram(&o.commitTime, "deltaskip.commit.duration", "Duration of commits, including waits.")
	histogram(&o.queueWait, "deltaskip.commit.queue.wait", "Waits behind other transactions of the process.")
	histogram(&o.throttleWait, "deltaskip.commit.throttle.wait", "Waits because checkpoints can't keep up.")
	instruments := func(to *rowInstruments, prefix, of string) {
		histogram(&to.duration, prefix+".duration", "Duration of "+of+", by operation and outcome.")
		counter(&to.files, prefix+".files", "{file}", "Data files of "+of+", by operation and action.")
		counter(&to.rows, prefix+".rows", "{row}", "Rows of "+of+", by operation and action.")
		counter(&to.bytes, prefix+".bytes", "By", "Stored bytes of "+of+", by operation and action.")
	}
	instruments(&o.queries, "deltaskip.query", "queries")
	instruments(&o.changes, "deltaskip.change", "changes")
	instruments(&o.compactions, "deltaskip.compaction", "compactions")
	var err error
	o.queueLength, err = meter.Int64UpDownCounter("deltaskip.commit.queue.length", metric.WithUnit("{transaction}"),
		metric.WithDescription("Transactions that wait in the queues of group committers."))
	failures = append(failures, err)
	o.versionMembers, err = meter.Int64Histogram("deltaskip.commit.version.members", metric.WithUnit("{transaction}"),
		metric.WithDescription("Transactions in each version that this process has written."),
		metric.WithExplicitBucketBoundaries(membersBuckets...))
	if err := errors.Join(append(failures, err)...); err != nil {
		return o, err
	}
	o.startAtZero()
	return o, nil
}

// ForTable returns an observer with the same instruments, whose metrics all have the attribute "table". Each name adds
// its own time series. By default, the SDK keeps 2,000 series of an instrument, and sums up all others without their
// attributes. So with hundreds of tables, raise its cardinality limit, or use one name for a group of them.
func (o *Observer) ForTable(name string) *Observer {
	named := *o
	named.table = name
	named.startAtZero()
	return &named
}

// startAtZero creates the series of rare events. Prometheus sees no increase in a series that begins with 1.
func (o *Observer) startAtZero() {
	ctx := context.Background()
	for _, counter := range []metric.Int64Counter{o.unknown, o.overwritten, o.notCompared, o.sparkSeen, o.storms} {
		counter.Add(ctx, 0, o.with())
	}
	o.commits.Add(ctx, 0, o.with(attribute.String("outcome", outcomeOf(conflict.ErrOutcomeUnknown))))
}

// with returns the attributes of one measurement.
func (o *Observer) with(attributes ...attribute.KeyValue) metric.MeasurementOption {
	if o.table != "" {
		attributes = append(attributes, attribute.String("table", o.table))
	}
	return metric.WithAttributes(attributes...)
}

// Observe implements [conflict.Observer].
func (o *Observer) Observe(ctx context.Context, e conflict.Event) {
	span := trace.SpanFromContext(ctx)
	switch e := e.(type) {
	case conflict.Fallback:
		o.fallbacks.Add(ctx, 1, o.with(attribute.String("class", e.Class)))
		span.AddEvent("deltaskip.fallback", trace.WithAttributes(
			attribute.String("txnId", e.TxnID), attribute.Int64("winner", e.Winner), attribute.String("class", e.Class),
			attribute.String("message", e.Message)))
	case conflict.NoConflict:
		o.avoided.Add(ctx, 1, o.with(attribute.String("tier", e.Tier.String())))
		span.AddEvent("deltaskip.noConflict", trace.WithAttributes(
			attribute.String("txnId", e.TxnID), attribute.Int64("winner", e.Winner),
			attribute.String("tier", e.Tier.String()),
			attribute.Int64("filesConsidered", e.FilesConsidered), attribute.Int64("filesSkipped", e.FilesSkipped)))
	case conflict.Checked:
		o.checked(ctx, span, e)
	case conflict.Attempted:
		o.attempts.Add(ctx, 1, o.with(attribute.String("result", resultOf(e.Err))))
		o.writeTime.Record(ctx, e.Duration.Seconds(), o.with())
		if e.Err == nil {
			o.members.Add(ctx, int64(e.Members), o.with())
			o.versionMembers.Record(ctx, int64(e.Members), o.with())
		}
	case *conflict.OverwrittenError:
		o.overwritten.Add(ctx, 1, o.with())
		span.AddEvent("deltaskip.overwritten", trace.WithAttributes(
			attribute.String("txnId", e.TxnID), attribute.Int64("version", e.Version),
			attribute.String("operation", e.Operation),
			attribute.String("by", e.Winner.Engine), attribute.String("byOperation", e.Winner.Operation)))
	case conflict.NotCompared:
		o.notCompared.Add(ctx, e.To-e.From+1, o.with())
		span.AddEvent("deltaskip.notCompared", trace.WithAttributes(
			attribute.Int64("from", e.From), attribute.Int64("to", e.To),
			attribute.String("message", fmt.Sprint(e.Err))))
	case conflict.SparkSeen:
		o.sparkSeen.Add(ctx, 1, o.with())
		span.AddEvent("deltaskip.sparkSeen", trace.WithAttributes(
			attribute.Int64("version", e.Winner.Version), attribute.String("engine", e.Winner.Engine),
			attribute.String("message", e.String())))
	case conflict.Offered:
		outcome := "accepted"
		if e.Err != nil {
			outcome = "unknown"
		} else if e.Refusal != "" {
			outcome = "refused"
		}
		o.offerWait.Record(ctx, e.Duration.Seconds(), o.with(attribute.String("outcome", outcome)))
	case conflict.Collected:
		o.sharedVersions.Add(ctx, 1, o.with())
		o.sharedMembers.Add(ctx, int64(e.Members), o.with())
	case conflict.Scanned:
		reason := attribute.String("reason", e.Reason)
		o.scanTime.Record(ctx, e.Duration.Seconds(), o.with(reason))
		span.AddEvent("deltaskip.scanned", trace.WithAttributes(attribute.Int64("version", e.Version), reason))
	case conflict.StormSeen:
		o.storms.Add(ctx, 1, o.with())
	case conflict.Waited:
		o.waits.Record(ctx, e.Duration.Seconds(), o.with())
	case conflict.QueueChanged:
		o.queueLength.Add(ctx, int64(e.By), o.with())
	case conflict.Finished:
		o.queueWait.Record(ctx, e.Queued.Seconds(), o.with())
		o.throttleWait.Record(ctx, e.Throttled.Seconds(), o.with())
		o.commits.Add(ctx, 1, o.with(attribute.String("outcome", outcomeOf(e.Err))))
		if errors.Is(e.Err, conflict.ErrOutcomeUnknown) {
			o.unknown.Add(ctx, 1, o.with())
		}
		o.passed.Add(ctx, e.Passed, o.with())
		o.commitTime.Record(ctx, e.Duration.Seconds(), o.with())
		span.AddEvent("deltaskip.finished", trace.WithAttributes(
			attribute.String("txnId", e.TxnID), attribute.String("outcome", outcomeOf(e.Err)),
			attribute.Int64("version", e.Version), attribute.Int("attempts", e.Attempts)))
	case conflict.Queried:
		o.record(ctx, span, o.queries, workOfQuery(e))
	case conflict.Changed:
		o.record(ctx, span, o.changes, workOfChange(e))
	case conflict.Compacted:
		o.record(ctx, span, o.compactions, workOfCompaction(e))
	}
}

func (o *Observer) checked(ctx context.Context, span trace.Span, e conflict.Checked) {
	attributes := []attribute.KeyValue{attribute.String("outcome", e.Outcome.String())}
	if f := e.Conflict; f != nil {
		attributes = append(attributes, attribute.String("kind", f.Kind.Exception()),
			attribute.String("reason", string(f.Reason)))
		span.AddEvent("deltaskip.conflict", trace.WithAttributes(
			attribute.String("txnId", e.TxnID), attribute.Int64("winner", f.Winner.Version),
			attribute.String("kind", f.Kind.Exception()),
			attribute.String("reason", string(f.Reason)), attribute.String("path", f.Path),
			attribute.String("predicate", f.Predicate)))
	}
	o.checks.Add(ctx, 1, o.with(attributes...))
	o.checkTime.Record(ctx, e.Duration.Seconds(), o.with())
	o.winners.Add(ctx, e.Counts.Winners, o.with())
	o.checkBytes.Add(ctx, e.Counts.BytesDecoded, o.with())
	kept := e.Counts.FilesConsidered - e.Counts.SkippedByPartition - e.Counts.SkippedByStats - e.Counts.SkippedByRows
	for excludedBy, n := range map[string]int64{
		"partition": e.Counts.SkippedByPartition, "statistics": e.Counts.SkippedByStats, "rows": e.Counts.SkippedByRows,
		"nothing": kept,
	} {
		o.checkFiles.Add(ctx, n, o.with(attribute.String("excludedBy", excludedBy)))
	}
}

// resultOf names the result of a write.
func resultOf(err error) string {
	switch {
	case err == nil:
		return "written"
	case errors.Is(err, logstore.ErrExists):
		return "taken"
	case errors.Is(err, logstore.ErrOutcomeUnknown):
		return "unknown"
	case errors.Is(err, logstore.ErrNotWritten):
		return "notWritten"
	}
	return "failed"
}

// outcomeOf names the outcome of a transaction.
func outcomeOf(err error) string {
	switch {
	case err == nil:
		return "committed"
	case errors.Is(err, conflict.ErrOutcomeUnknown):
		return "unknown"
	case errors.Is(err, conflict.ErrConflict):
		return "conflict"
	}
	return "failed"
}
