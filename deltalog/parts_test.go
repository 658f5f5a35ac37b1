package deltalog_test

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// TestParts: a table consists of its newest checkpoint and the commits after it, or of commits alone.
func TestParts(t *testing.T) {
	store := &storetest.Mem{}
	log := deltalog.Open(store, deltalog.Options{})
	commit := func(version int64, actions ...action.Action) {
		t.Helper()
		var text []byte
		for _, a := range actions {
			text = append(action.Append(text, a), '\n')
		}
		if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(version), text); err != nil {
			t.Fatal(err)
		}
	}
	check := func(version int64, commits int, metadata bool) {
		t.Helper()
		p, err := log.PartsAfterHead(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if p.Checkpoint != nil {
			defer p.Close()
		}
		if p.Version != version || len(p.Commits) != commits || (p.Checkpoint != nil) != metadata ||
			(p.Metadata != nil) != metadata {
			t.Errorf("%+v", p)
		}
	}
	commit(0, &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}, &action.Metadata{
		ID: "x", Format: action.Format{Provider: "parquet"}, PartitionColumns: []string{},
		SchemaString: `{"type":"struct","fields":[]}`,
	})
	commit(1, &action.Add{Path: "a", PartitionValues: map[string]*string{}, DataChange: true})
	check(1, 2, false)
	s, err := log.Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	state, err := s.State(t.Context())
	if err == nil {
		_, err = checkpoint.Write(t.Context(), store, state, checkpoint.WriteOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
	check(1, 0, true)
	commit(2, &action.Remove{Path: "a", DataChange: true})
	check(2, 1, true)
}

// A stalledIndexes is a remote store that serves only the footers of checkpoints. Requests for their page indexes get
// no answer, and those for pages fail.
type stalledIndexes struct {
	logstore.Store
	stalled atomic.Bool
}

func (s *stalledIndexes) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	f, tail, err := logstore.OpenTail(ctx, s.Store, name, n)
	if err != nil || !strings.HasSuffix(name, ".parquet") {
		return f, tail, err
	}
	footerBytes := leaf.FooterBytes(tail)
	footer := tail[int64(len(tail))-footerBytes:]
	return stalledIndex{File: f, store: s, indexEnd: f.Size() - footerBytes}, footer, nil
}

type stalledIndex struct {
	logstore.File
	store    *stalledIndexes
	indexEnd int64
}

func (f stalledIndex) ReadAtContext(ctx context.Context, p []byte, offset int64) (int, error) {
	if offset+int64(len(p)) != f.indexEnd {
		time.Sleep(storetest.Trip)
		return 0, fs.ErrPermission
	}
	f.store.stalled.Store(true)
	<-ctx.Done()
	return 0, ctx.Err()
}

func TestAFailedReadOfActionsCancelsThePrefetch(t *testing.T) {
	mem := largeTable(t)
	for name, open := range map[string]func(context.Context, *deltalog.Log) error{
		"Parts": func(ctx context.Context, l *deltalog.Log) error {
			_, err := l.PartsAfterHead(ctx, nil)
			return err
		},
		"Snapshot": func(ctx context.Context, l *deltalog.Log) error {
			_, err := l.Snapshot(ctx, deltalog.SnapshotOptions{})
			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			store := &stalledIndexes{Store: storetest.Distant(mem)}
			began := time.Now()
			err := open(t.Context(), deltalog.Open(store, deltalog.Options{}))
			if !errors.Is(err, fs.ErrPermission) || !store.stalled.Load() {
				t.Fatalf("%s: error %v, prefetched: %t", name, err, store.stalled.Load())
			}
			if trips := time.Since(began) / storetest.Trip; trips > 5 {
				t.Errorf("%s failed after the time of %d round trips", name, trips)
			}
		})
	}
}
