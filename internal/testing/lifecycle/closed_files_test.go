package lifecycle

import (
	"io"
	"testing"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/diskcache"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/rows"
)

func TestClosedWriterSearchAndReader(t *testing.T) {
	ctx := t.Context()
	mem := arrowtest.Allocator(t)
	store := fill(t, &storetest.Mem{}, "classic")
	s := must(logOf(store).Snapshot(ctx, deltalog.SnapshotOptions{}))
	defer s.Close()
	table := must(datafile.NewTable(s.Protocol, s.Metadata))
	many := make([]row, 20_000) // for several batches
	for i := range many {
		many[i] = row{int64(i), "a"}
	}
	batch := must(records.Batch(many))
	defer batch.Release()
	source := rows.Source{Table: store}

	w := table.NewWriter(ctx, store, datafile.Options{})
	check(w.Write(batch))
	add := must(w.Close())[0]
	_, copied := w.CopyRows(source, add, datafile.ReadOptions{})
	_, patched := w.Patch(source, add, datacolumn.Patch{})
	_, closed := w.Close()
	for i, err := range []error{w.Write(batch), copied, patched, closed} {
		if err == nil {
			t.Errorf("call %d of a closed writer has succeeded", i)
		}
	}
	w.Abort() // must keep the file

	file, closeFile, err := source.Open(ctx, add)
	check(err)
	defer closeFile()
	where := must(predicate.Parse("Part = 'a' AND ID % 2 = 0", predicate.ParseOptions{}))
	bound := must(predicate.Bind(where, must(s.Table()), predicate.Env{}))
	matcher := must(rows.Compile([]*predicate.Predicate{bound}, rows.Options{Allocator: mem}))
	openSearch := func() *rows.Search { return must(matcher.Search(file)) }
	calls[*rows.Search]{
		"Filter": func(x *rows.Search) answer {
			err := x.Filter(ctx, x.Candidates[0], nil)
			return single(x.Candidates[0].Count(), err)
		},
	}.compare(t, openSearch, (*rows.Search).Close)

	search := openSearch()
	defer search.Close()
	o := datafile.ReadOptions{Allocator: mem}
	calls[*datafile.Reader]{
		"Read": func(r *datafile.Reader) answer {
			return each(r.Read(ctx, search.Candidates[0], nil), func(some *datafile.Rows) string {
				return printed(some.Columns())
			})
		},
	}.compare(t, func() *datafile.Reader { return must(table.NewReader(search, add, o)) }, (*datafile.Reader).Close)
}

func TestClosedStoresAndTheirFiles(t *testing.T) {
	type store interface {
		logstore.Store
		io.Closer
	}
	const name = deltalog.Dir + "/00000000000000000002.checkpoint.parquet"
	ctx := t.Context()
	dir := t.TempDir()
	cacheDir := t.TempDir()
	openLocal := func() store { return must(logstore.OpenLocal(dir)) }
	local := openLocal()
	defer local.Close()
	fill(t, local, "classic")
	openCache := func() store { return must(diskcache.New(local, cacheDir, diskcache.Options{})) }
	closeStore := func(s store) { s.Close() }
	nameOf := func(e logstore.Entry) string { return e.Name }
	read := func(f logstore.File) answer { return single(io.ReadAll(logstore.NewReader(f))) }

	calls[store]{
		"Walk": func(s store) answer {
			return each(s.(logstore.Walker).Walk(ctx, func(string) bool { return false }), nameOf)
		},
	}.compare(t, openLocal, closeStore)
	for _, open := range []func() store{openLocal, openCache} {
		calls[store]{
			"List": func(s store) answer { return each(s.List(ctx, deltalog.Dir, ""), nameOf) },
			"Get": func(s store) answer {
				data, _, err := s.Get(ctx, name, 1<<20)
				return single(data, err)
			},
			"Open": func(s store) answer {
				f, err := s.Open(ctx, name)
				if err != nil {
					return single("", err)
				}
				defer f.Close()
				return read(f)
			},
		}.compare(t, open, closeStore)

		s := open()
		openFile := func() logstore.File { return must(s.Open(ctx, name)) }
		calls[logstore.File]{"ReadAt": read}.compare(t, openFile, func(f logstore.File) { f.Close() })
		s.Close()
	}
}
