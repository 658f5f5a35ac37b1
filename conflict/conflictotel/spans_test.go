package conflictotel

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

const creation = `{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}
{"metaData":{"id":"t","format":{"provider":"parquet"},"partitionColumns":[],"configuration":{},"schemaString":` +
	`"{\"type\":\"struct\",\"fields\":[{\"name\":\"id\",\"type\":\"long\",\"nullable\":true,\"metadata\":{}}]}"}}`

// insert returns a transaction that has looked for an id, and adds it in a new file.
func insert(t *testing.T, index *conflict.Index, file string, id int) *conflict.Transaction {
	txn, err := index.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := index.SelectFiles(t.Context(), txn, conflict.Read{SQL: fmt.Sprint("id = ", id)}); err != nil {
		t.Fatal(err)
	}
	stats := fmt.Sprintf(`{"numRecords":1,"minValues":{"id":%d},"maxValues":{"id":%d},"nullCount":{"id":0}}`, id, id)
	txn.Actions = []action.Action{
		&action.Add{Path: file, Size: 1, ModificationTime: time.Now().UnixMilli(), DataChange: true, Stats: stats},
	}
	txn.Describe("MERGE", "test")
	return txn
}

func TestEachMemberOfAGroupHasItsEventsInItsSpan(t *testing.T) {
	observer, err := New(metric.NewMeterProvider())
	if err != nil {
		t.Fatal(err)
	}
	spans := tracetest.NewSpanRecorder()
	tracer := trace.NewTracerProvider(trace.WithSpanProcessor(spans)).Tracer("test")
	synctest.Test(t, func(t *testing.T) {
		ctx, span := tracer.Start(t.Context(), "open")
		defer span.End()
		store := new(storetest.Mem)
		if err := store.Put(ctx, deltalog.CommitName(0), []byte(creation)); err != nil {
			t.Fatal(err)
		}
		o := conflict.GroupOptions{MaxDelay: time.Second, Observer: observer}
		c, err := conflict.OpenCommitter(ctx, store, o)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		commit := func(ctx context.Context, txn *conflict.Transaction) {
			if _, err := c.Commit(ctx, txn); err != nil && !errors.Is(err, conflict.ErrConflict) {
				t.Error(err)
			}
		}
		untraced := insert(t, c.Index(), "a", 1)
		traced := map[string]*conflict.Transaction{
			"loses":  insert(t, c.Index(), "b", 1),
			"passes": insert(t, c.Index(), "c", 2),
		}
		commit(t.Context(), insert(t, c.Index(), "winner", 1))
		var group sync.WaitGroup
		for name, txn := range traced {
			group.Go(func() {
				ctx, span := tracer.Start(t.Context(), name)
				defer span.End()
				commit(ctx, txn)
			})
		}
		commit(t.Context(), untraced)
		group.Wait()
	})
	got := map[string]string{}
	for _, span := range spans.Ended() {
		for _, e := range span.Events() {
			got[span.Name()] += e.Name + " "
		}
	}
	want := map[string]string{
		"loses":  "deltaskip.conflict deltaskip.finished ",
		"passes": "deltaskip.noConflict deltaskip.finished ",
	}
	if !maps.Equal(got, want) {
		t.Errorf("the spans have %q, want %q", got, want)
	}
}
