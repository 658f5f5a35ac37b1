package costs

import (
	"context"
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/parquet/compress"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

// This file has the tables and scans for tests in which a scan is disturbed.

const (
	roundTrip  = 30 * time.Millisecond
	smallAhead = 64 << 10 // a few pages of newPagedTable
)

var (
	everyDay = query{{column: dayColumn, to: days}}
	aFewDays = query{{column: dayColumn, from: 7, to: 10}}
)

// pageIndexes returns the values of format.indexed to try.
func pageIndexes() []bool {
	return allcases.Share([]bool{true}, []bool{true, false})
}

// newPagedTable returns a table whose format has many pages in one row group. It writes nothing.
func newPagedTable(t testing.TB, m *model, indexed bool) *table {
	store := must(logstore.CreateLocal(t.TempDir()))
	t.Cleanup(func() { store.Close() })
	f := format{parts: 1, groups: 1, sidecars: true, indexed: indexed, pageBytes: 16 << 10}
	f.codec = compress.Codecs.Snappy
	return &table{model: m, format: f, store: store}
}

func writePagedTable(t testing.TB, m *model, indexed bool) *table {
	tb := newPagedTable(t, m, indexed)
	tb.writePadded(t, 0, tb.rows())
	tb.writeLaterCommits(t)
	return tb
}

func (tb *table) rows() []int { return tb.parts(tb.random("parts"))[0] }

// writePadded writes a checkpoint, and returns its only sidecar. The last MiB of a file arrives when it is opened, so
// that much padding precedes the footer. Otherwise a small table would need hardly any requests.
func (tb *table) writePadded(t testing.TB, version int, rows []int) []byte {
	const (
		trailerBytes = 8 // the length of the footer, and the magic number
		lines        = `{"checkpointMetadata":{"version":%d}}` + "\n" +
			`{"sidecar":{"path":"%d.parquet","sizeInBytes":%d,"modificationTime":1}}` + "\n"
	)
	data := tb.format.encode(tb.model, rows)
	trailer := len(data) - trailerBytes
	footer := trailer - int(binary.LittleEndian.Uint32(data[trailer:]))
	data = slices.Concat(data[:footer], make([]byte, mib), data[footer:])
	sidecar := fmt.Sprintf("%s/_sidecars/%d.parquet", deltalog.Dir, version)
	tb.put(t, sidecar, data)
	tb.groups = readGroups(sidecar, data, rows)
	top := fmt.Sprintf("%s/%020d.checkpoint.11111111-1111-4111-8111-111111111111.json", deltalog.Dir, version)
	tb.put(t, top, fmt.Appendf(tb.definition(), lines, version, version, len(data)))
	return data
}

// openRemote returns a snapshot that lasts until the end of the test, which must run in simulated time.
func (tb *table) openRemote(t *testing.T, early bool, aheadBytes int64) (*deltalog.Snapshot, *remote) {
	far := &remote{Store: tb.store, trip: roundTrip, early: early, responses: map[string][]span{}}
	log := deltalog.Open(far, deltalog.Options{Workers: 2, Checkpoint: checkpoint.Options{AheadBytes: aheadBytes}})
	s := must(log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	t.Cleanup(func() { s.Close() })
	return s, far
}

// A pathScan yields the paths of a query's survivors.
type pathScan func(context.Context, *deltalog.Snapshot, query) iter.Seq2[string, error]

func listedPaths(ctx context.Context, s *deltalog.Snapshot, q query) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for file, err := range conflict.ListFiles(ctx, s, predicate.Env{}, conflict.Read{SQL: q.sql()}) {
			if !yield(file.Path, err) {
				return
			}
		}
	}
}

func selectedPaths(ctx context.Context, s *deltalog.Snapshot, q query) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		txn := new(conflict.Transaction)
		check(txn.ReadFrom(s))
		adds, err := txn.SelectFiles(ctx, s, conflict.Read{SQL: q.sql()})
		if err != nil {
			yield("", err)
			return
		}
		for _, add := range adds {
			if !yield(add.Path, nil) {
				return
			}
		}
	}
}

func earlyPaths(ctx context.Context, s *deltalog.Snapshot, q query) iter.Seq2[string, error] {
	return survivingPaths(ctx, s, q, deltalog.BatchOptions{Paths: true})
}

func pathsOnDemand(ctx context.Context, s *deltalog.Snapshot, q query) iter.Seq2[string, error] {
	return survivingPaths(ctx, s, q, deltalog.BatchOptions{})
}

func survivingPaths(
	ctx context.Context, s *deltalog.Snapshot, q query, o deltalog.BatchOptions,
) iter.Seq2[string, error] {
	program := must(vectorized.CompileSQL(must(s.Table()), []string{q.sql()}, vectorized.Options{Workers: 2}))
	o.Prune = program.Prune()
	return func(yield func(string, error) bool) {
		for file, err := range program.Survivors(ctx, s.Batches(ctx, program.Layout(), o)) {
			if !yield(file.Path, err) {
				return
			}
		}
	}
}

// scanAll returns the error of a scan. It fails the test unless each path is a survivor's and comes once, and unless
// all survivors come if there is no error. The order is free, because damage can change it.
func (m *model) scanAll(t *testing.T, scan pathScan, s *deltalog.Snapshot, q query) error {
	t.Helper()
	missing := map[string]bool{}
	for _, file := range m.survivors(q) {
		missing[string(m.appendPath(nil, file))] = true
	}
	for path, err := range scan(t.Context(), s, q) {
		if err != nil {
			return err
		}
		if !missing[path] {
			t.Errorf("%s: %s came twice, or is no survivor", q.sql(), path)
			return nil
		}
		delete(missing, path)
	}
	if len(missing) > 0 {
		t.Errorf("%s: %d files are missing", q.sql(), len(missing))
	}
	return nil
}

func (m *model) expectSurvivors(t *testing.T, scan pathScan, s *deltalog.Snapshot, q query) {
	t.Helper()
	if err := m.scanAll(t, scan, s, q); err != nil {
		t.Errorf("%s: %v", q.sql(), err)
	}
}

func (g *rowGroup) chunkOf(leaf string) *chunk {
	return g.chunks[slices.IndexFunc(g.chunks, func(c *chunk) bool { return c.leaf == leaf })]
}
