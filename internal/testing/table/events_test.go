package table

import (
	"context"
	"encoding/json"
	"iter"
	"log/slog"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

// A watchedRow is a row of the tables in the tests of events.
type watchedRow struct {
	ID    int64
	Count int64
}

// idRange returns the rows with the ids from first to last.
func idRange(first, last int64) (rows []watchedRow) {
	for id := first; id <= last; id++ {
		rows = append(rows, watchedRow{ID: id, Count: id % 2})
	}
	return rows
}

// An eventRecorder keeps the events about rows.
type eventRecorder struct {
	mu     sync.Mutex
	events []conflict.Event
}

func (r *eventRecorder) Observe(_ context.Context, e conflict.Event) {
	switch e.(type) {
	case conflict.Queried, conflict.Changed, conflict.Compacted:
		r.mu.Lock()
		defer r.mu.Unlock()
		r.events = append(r.events, e)
	}
}

// take returns the events since its last call.
func (r *eventRecorder) take() []conflict.Event {
	r.mu.Lock()
	defer r.mu.Unlock()
	taken := r.events
	r.events = nil
	return taken
}

// A watchedTable has the ids 0 to 9, 10 to 19 and 20 to 29 in three files. These are its versions 1 to 3.
type watchedTable struct {
	*deltaskip.Table
	eventRecorder
	t     *testing.T
	other *deltaskip.Table // another writer, without an observer
}

// newWatchedTable creates the table. wrap puts a store in front of the watched table alone, and may be nil.
func newWatchedTable(t *testing.T, d deltaskip.Definition, wrap func(logstore.Store) logstore.Store) *watchedTable {
	var store logstore.Store = &storetest.Mem{}
	o := deltaskip.Options{NoMaintenance: true, NoChecksums: true}
	other, err := deltaskip.CreateFor[watchedRow](t.Context(), store, d, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(other.Close)
	w := &watchedTable{t: t, other: other}
	for first := int64(0); first < 30; first += 10 {
		w.succeeds(deltaskip.AppendRows(t.Context(), other, idRange(first, first+9)))
	}
	if wrap != nil {
		store = wrap(store)
	}
	o.Commit.Observer = &w.eventRecorder
	w.Table = openQuiet(t, store, o)
	return w
}

func (w *watchedTable) succeeds(_ any, err error) {
	w.t.Helper()
	if err != nil {
		w.t.Error(err)
	}
}

func (w *watchedTable) fails(_ any, err error) {
	w.t.Helper()
	if err == nil {
		w.t.Error("the call has succeeded")
	}
}

// expect checks the events since its last call, apart from their durations.
func (w *watchedTable) expect(want ...conflict.Event) {
	w.t.Helper()
	durations := cmp.Options{
		cmpopts.IgnoreFields(conflict.Queried{}, "Duration"),
		cmpopts.IgnoreFields(conflict.Changed{}, "Duration"),
		cmpopts.IgnoreFields(conflict.Compacted{}, "Duration"),
	}
	if diff := cmp.Diff(want, w.take(), durations); diff != "" {
		w.t.Errorf("events (-want +got):\n%s", diff)
	}
}

// batch converts rows, and releases the result at the end of the test.
func (w *watchedTable) batch(rows []watchedRow) arrow.RecordBatch {
	batch, err := records.Batch(rows)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(batch.Release)
	return batch
}

func (w *watchedTable) stream(rows []watchedRow) iter.Seq2[arrow.RecordBatch, error] {
	return func(yield func(arrow.RecordBatch, error) bool) { yield(w.batch(rows), nil) }
}

// sizes returns the sizes of the data files in the newest version, by their paths.
func (w *watchedTable) sizes() map[string]int64 {
	_, files, err := w.other.BeginWhere(w.t.Context(), deltaskip.Read{SQL: "true"})
	if err != nil {
		w.t.Fatal(err)
	}
	sizes := map[string]int64{}
	for _, f := range files {
		sizes[f.Path] = f.Size
	}
	return sizes
}

// bytesOnlyIn returns the total size of the files that are in one result of sizes, and not in the other.
func bytesOnlyIn(sizes, other map[string]int64) (total int64) {
	for path, size := range sizes {
		if _, inBoth := other[path]; !inBoth {
			total += size
		}
	}
	return total
}

// exhaust runs a loop to its end.
func exhaust[T any](all iter.Seq2[T, error]) (elements int, _ error) {
	for _, err := range all {
		if err != nil {
			return elements, err
		}
		elements++
	}
	return elements, nil
}

func cancelled(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	cancel()
	return ctx
}

type observerFunc func(context.Context, conflict.Event)

func (f observerFunc) Observe(ctx context.Context, e conflict.Event) { f(ctx, e) }

func TestRowEventsFollowTheRulesOfObservers(t *testing.T) {
	type callerKey struct{}
	w := newWatchedTable(t, deltaskip.Definition{Name: "stock"}, nil)
	var table *deltaskip.Table
	var logged strings.Builder
	panics := observerFunc(func(context.Context, conflict.Event) { panic("a bug") })
	reenters := observerFunc(func(ctx context.Context, e conflict.Event) {
		if e, ok := e.(conflict.Queried); !ok || e.Operation != "scan" {
			return
		}
		if name, _ := pprof.Label(ctx, "deltaskip.table"); name != "stock" || ctx.Value(callerKey{}) == nil {
			t.Errorf("the context has the table %q, and the caller %v", name, ctx.Value(callerKey{}))
		}
		w.succeeds(table.Count(ctx, deltaskip.Query{}))
	})
	o := deltaskip.Options{Logger: slog.New(slog.NewTextHandler(&logged, nil))}
	o.Commit.Observer = conflict.Observers(panics, reenters, &w.eventRecorder)
	table = openQuiet(t, w.Store(), o)

	ctx := context.WithValue(t.Context(), callerKey{}, true)
	w.succeeds(exhaust(table.Scan(ctx, deltaskip.Where("id < 0"))))
	w.expect(conflict.Queried{Operation: "count", Rows: 30}, conflict.Queried{Operation: "scan"})
	if n := strings.Count(logged.String(), "an observer panicked"); n != 2 {
		t.Errorf("the log has %d panics, want 2:\n%s", n, &logged)
	}
}

// Invariant 7.
func TestRowEventsHaveNoValuesOfRows(t *testing.T) {
	const secret = "471147114711"
	w := newWatchedTable(t, deltaskip.Definition{}, nil)
	var logged strings.Builder
	var o deltaskip.Options
	all := slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelDebug})
	o.Commit.Observer = conflict.Log(slog.New(all))
	table := openQuiet(t, w.Store(), o)

	twice := []watchedRow{{ID: 471147114711}, {ID: 471147114711}}
	_, upsertErr := deltaskip.UpsertRows(t.Context(), table, twice, "id")
	_, countErr := table.Count(t.Context(), deltaskip.Where("nothing = "+secret))
	for _, err := range []error{upsertErr, countErr} {
		if err == nil || !strings.Contains(err.Error(), secret) {
			t.Errorf("the caller's error lacks the value: %v", err)
		}
	}
	text := logged.String()
	if strings.Contains(text, secret) || strings.Count(text, "failure=") != 2 {
		t.Errorf("want two failures without the value:\n%s", text)
	}
}

func TestCountersSumUpRowWork(t *testing.T) {
	var counters deltaskip.Counters
	for _, e := range []conflict.Event{
		conflict.Queried{Rows: 1, Files: 2, Bytes: 3, Duration: 4},
		conflict.Queried{Rows: 4, Failure: "canceled"},
		conflict.Changed{
			RowsInserted: 6, RowsUpdated: 7, RowsDeleted: 8, FilesSearched: 9, FilesAdded: 10, FilesRemoved: 5,
			FilesRewritten: 6, FilesMarked: 12, BytesAdded: 13, BytesRemoved: 14, Duration: 15,
		},
		conflict.Changed{Failure: "conflict"},
		conflict.Compacted{Rows: 16, FilesAdded: 17, FilesRemoved: 18, BytesAdded: 19, BytesRemoved: 20, Duration: 21},
		conflict.Compacted{Failure: "denied"},
	} {
		counters.Observe(t.Context(), e)
	}
	var got map[string]int64
	if err := json.Unmarshal([]byte(counters.String()), &got); err != nil {
		t.Fatal(err)
	}
	want := map[string]int64{
		"Queries": 2, "QueriesFailed": 1, "QueryRows": 5, "QueryFiles": 2, "QueryBytes": 3, "QueryNanos": 4,

		"Changes": 2, "ChangesFailed": 1, "RowsInserted": 6, "RowsUpdated": 7, "RowsDeleted": 8,
		"ChangeFilesSearched": 9, "ChangeFilesAdded": 10, "ChangeFilesRemoved": 11, "ChangeFilesMarked": 12,
		"ChangeBytesAdded": 13, "ChangeBytesRemoved": 14, "ChangeNanos": 15,

		"Compactions": 2, "CompactionsFailed": 1, "CompactionRows": 16,
		"CompactionFilesAdded": 17, "CompactionFilesRemoved": 18,
		"CompactionBytesAdded": 19, "CompactionBytesRemoved": 20, "CompactionNanos": 21,
	}
	zeros := cmpopts.IgnoreMapEntries(func(_ string, n int64) bool { return n == 0 })
	if diff := cmp.Diff(want, got, zeros); diff != "" {
		t.Errorf("counters (-want +got):\n%s", diff)
	}
}

// profiling lets one goroutine at a time write a profile, so that it can find itself there.
var profiling sync.Mutex

// ownPhase returns the label deltaskip.phase of the calling goroutine, as a profile has it.
func ownPhase() string {
	profiling.Lock()
	defer profiling.Unlock()
	var profile strings.Builder
	if err := pprof.Lookup("goroutine").WriteTo(&profile, 1); err != nil {
		return err.Error()
	}
	for goroutine := range strings.SplitSeq(profile.String(), "\n\n") {
		if strings.Contains(goroutine, "pprof.writeGoroutine") {
			_, rest, _ := strings.Cut(goroutine, `"deltaskip.phase":"`)
			phase, _, _ := strings.Cut(rest, `"`)
			return phase
		}
	}
	return "the profile lacks the goroutine"
}

func TestRowWorkHasProfilerLabels(t *testing.T) {
	// loop also checks that the body keeps the caller's labels.
	loop := func(w *watchedTable, all iter.Seq2[arrow.RecordBatch, error]) {
		for _, err := range all {
			if phase := ownPhase(); err != nil || phase != "" {
				w.t.Errorf("the body of the loop has the phase %q and the error %v", phase, err)
			}
		}
	}
	odd := deltaskip.Where("count = 1")
	for _, tt := range []struct {
		name, phase string
		call        func(context.Context, *watchedTable)
	}{
		{"scan", "scan", func(ctx context.Context, w *watchedTable) { loop(w, w.Scan(ctx, odd)) }},
		{"count", "scan", func(ctx context.Context, w *watchedTable) { w.succeeds(w.Count(ctx, odd)) }},
		{"change data", "scan", func(ctx context.Context, w *watchedTable) {
			loop(w, w.Changes(ctx, deltaskip.ChangeQuery{}))
		}},
		{"scan in a transaction", "scan", func(ctx context.Context, w *watchedTable) {
			w.succeeds(w.Transact(ctx, func(tx *deltaskip.Tx) error {
				loop(w, tx.Scan(ctx, odd))
				return nil
			}))
		}},
		{"append", "change", func(ctx context.Context, w *watchedTable) {
			w.succeeds(deltaskip.AppendRows(ctx, w.Table, idRange(30, 31)))
		}},
		{"upsert", "change", func(ctx context.Context, w *watchedTable) {
			w.succeeds(deltaskip.UpsertRows(ctx, w.Table, idRange(1, 2), "id"))
		}},
		{"delete", "change", func(ctx context.Context, w *watchedTable) { w.succeeds(w.Delete(ctx, "count = 1")) }},
		{"delete in a transaction", "change", func(ctx context.Context, w *watchedTable) {
			w.succeeds(w.Transact(ctx, func(tx *deltaskip.Tx) error {
				_, err := tx.Delete(ctx, "count = 1")
				return err
			}))
		}},
		{"compaction", "compact", func(ctx context.Context, w *watchedTable) {
			w.succeeds(w.Compact(ctx, deltaskip.CompactOptions{}))
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var mu sync.Mutex
			var phases []string // of the requests for data files
			notePhase := func(c storetest.Call) storetest.Fault {
				if strings.HasSuffix(c.Name, ".parquet") {
					mu.Lock()
					defer mu.Unlock()
					phases = append(phases, ownPhase())
				}
				return nil
			}
			wrap := func(s logstore.Store) logstore.Store { return storetest.Faulty(s, notePhase) }
			w := newWatchedTable(t, deltaskip.Definition{}, wrap)
			tt.call(t.Context(), w)
			if phase := ownPhase(); phase != "" {
				t.Errorf("the caller is left with the phase %q", phase)
			}
			w.Close()
			if !slices.Equal(slices.Compact(phases), []string{tt.phase}) {
				t.Errorf("the requests have the phases %q, want only %q", phases, tt.phase)
			}
		})
	}
}
