package conflict_test

import (
	"bytes"
	"context"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// scanReasons records why selections have scanned.
type scanReasons []string

func (r *scanReasons) Observe(_ context.Context, e conflict.Event) {
	*r = append(*r, e.(conflict.Scanned).Reason)
}

func TestScansAreReportedWithTheirReasons(tt *testing.T) {
	t := indexedTable{T: tt, store: &storetest.Mem{}}
	t.create("large", 10_000)
	var reasons scanReasons
	expect := func(when string, want ...string) {
		t.Helper()
		if !slices.Equal(reasons, want) {
			t.Errorf("%s: scans for %q, want %q", when, reasons, want)
		}
		reasons = nil
	}
	// The limits are too low for the column, for the checkpoint's footer, and for anything.
	for _, limit := range []int64{128 << 10, 1, -1} {
		limited := t.with(conflict.IndexOptions{MaxBytes: limit, Observer: &reasons})
		limited.plan(1)
		limited.plan(2)
		expect("with too little memory", "memory", "memory")
	}

	var counters conflict.Counters
	t = t.with(conflict.IndexOptions{Observer: conflict.Observers(&reasons, &counters)})
	old, err := t.index.Begin(t.Context())
	t.ok(err)
	t.opened().rewrite(1)
	t.writeCheckpoint()
	t.index.Close()
	t.plan(1)
	expect("after Close", "closed")

	t = t.with(conflict.IndexOptions{Observer: conflict.Observers(&reasons, &counters)})
	t.plan(1)
	t.plan(2)
	expect("with enough memory")
	_, err = t.index.SelectFiles(t.Context(), old, conflict.Read{SQL: "id = 1"})
	t.ok(err)
	expect("before the checkpoint", "oldVersion")
	if n := counters.Scans.Load(); n != 2 {
		t.Errorf("%d scans were counted, want 2", n)
	}
}

func TestIndexWithoutAnObserverWarnsOnceOfItsLimit(tt *testing.T) {
	var logged bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&logged, nil)))
	t := indexedTable{T: tt, store: &storetest.Mem{}}
	t.create("small", 10)
	for _, limit := range []int64{0, -1, 1} {
		limited := t.with(conflict.IndexOptions{MaxBytes: limit})
		limited.plan(1)
		limited.plan(2)
	}
	if strings.Count(logged.String(), "MaxBytes") != 1 {
		t.Errorf("logged %q, want one warning", &logged)
	}
}

// readOnlyKV presents a store as a key-value service.
type readOnlyKV struct {
	logstore.KV
	store logstore.Store
}

func (k readOnlyKV) Scan(ctx context.Context, prefix, after string) iter.Seq2[logstore.Entry, error] {
	return k.store.List(ctx, strings.TrimSuffix(prefix, "/"), after)
}

func (k readOnlyKV) Get(ctx context.Context, key string) ([]byte, logstore.Entry, error) {
	return k.store.Get(ctx, key, 1<<30)
}

func TestIndexCountsACheckpointThatWasReadWhole(tt *testing.T) {
	t := indexedTable{T: tt, store: &storetest.Mem{}}
	t.create("large", 10_000)
	_, file, err := t.store.Get(t.Context(), deltalog.Dir+"/00000000000000000000.checkpoint.parquet", 1<<30)
	t.ok(err)
	shared := t.opened() // its checkpoint takes no memory besides the store's
	shared.plan(1)

	t.store = logstore.FromKV(readOnlyKV{store: t.store})
	whole := t.opened()
	whole.plan(1)
	if more := whole.index.Bytes() - shared.index.Bytes(); more < file.Size {
		t.Errorf("a checkpoint of %d bytes counts as %d", file.Size, more)
	}

	var reasons scanReasons
	limited := t.with(conflict.IndexOptions{MaxBytes: file.Size, Observer: &reasons})
	limited.plan(1)
	if limited.index.Bytes() != 0 || !slices.Equal(reasons, []string{"memory"}) {
		t.Errorf("with no more room, it keeps %d bytes, and has scanned for %q", limited.index.Bytes(), reasons)
	}
}
