package feed

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func tableIn(t *testing.T, store logstore.Store) Table {
	log := deltalog.Open(store, deltalog.Options{})
	return Table{Log: log, Source: rows.Source{Table: store}, Allocator: arrowtest.Allocator(t)}
}

const protocol = `{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}` + "\n"

func metadata(fields, partitions string) string {
	return fmt.Sprintf(`{"metaData":{"id":"t","format":{"provider":"parquet"},"schemaString":%q,`+
		`"partitionColumns":[%s],"configuration":{}}}`, `{"type":"struct","fields":[`+fields+"]}", partitions)
}

func field(name, typ string, nullable bool, metadata string) string {
	return fmt.Sprintf(`{"name":%q,"type":%s,"nullable":%t,"metadata":{%s}}`, name, typ, nullable, metadata)
}

// Invariant 3.
func TestCommitsOfOtherWriters(t *testing.T) {
	id, p := field("id", `"long"`, true, ""), field("p", `"integer"`, true, "")
	const (
		add     = `{"add":{"path":"b","partitionValues":{"p":"1"},"size":1,"modificationTime":1,"dataChange":true}}`
		remove  = `{"remove":{"path":"a","partitionValues":{"p":"1"},"dataChange":true}}`
		rewrite = "\n" + add + "\n" + remove
	)
	feedOn := strings.Replace(protocol+metadata(id+","+p, `"p"`)+"\n", `"configuration":{}`,
		`"configuration":{"delta.enableChangeDataFeed":"true"}`, 1)
	feedOn = strings.Replace(feedOn, `"minWriterVersion":2`, `"minWriterVersion":4`, 1)
	for _, c := range []struct {
		name, commit string
		from         int64
		want         string
		err          error
	}{
		{name: "overwrite", want: "delete 2 insert 3",
			commit: `{"commitInfo":{"operation":"WRITE","operationParameters":{"mode":"Overwrite"}}}` + rewrite},
		{name: "replaceWhere may copy rows", err: ErrNotRecorded, commit: `{"commitInfo":{"operation":"WRITE",` +
			`"operationParameters":{"mode":"Overwrite","predicate":"[\"id > 1\"]"}}}` + rewrite},
		{name: "replaced table that copies rows", err: ErrNotRecorded, commit: `{"commitInfo":{` +
			`"operation":"CREATE OR REPLACE TABLE AS SELECT","operationMetrics":{"numCopiedRows":"1"}}}` + rewrite},
		{name: "copies without dataChange", err: ErrNotRecorded,
			commit: strings.Replace(add, "true", "false", 1) + "\n" + remove},
		{name: "source without dataChange", err: ErrNotRecorded,
			commit: add + "\n" + strings.Replace(remove, "true", "false", 1)},
		{name: "feed, unknown operation", commit: feedOn + rewrite, want: "delete 2 insert 3"},
		{name: "feed, no change data of a delete", err: ErrNotRecorded,
			commit: feedOn + `{"commitInfo":{"operation":"DELETE"}}` + rewrite},
		{name: "feed, no change data of copies", err: ErrNotRecorded, commit: feedOn +
			`{"commitInfo":{"operation":"MERGE","operationMetrics":{"num_target_rows_copied":1}}}` + rewrite},
		{name: "feed without its feature", err: ErrNotRecorded,
			commit: strings.Replace(feedOn, `Version":4`, `Version":2`, 1) + rewrite},
		{name: "other type, from there", from: 1, err: ErrSchemaChanged,
			commit: metadata(field("id", `"string"`, true, "")+","+p, `"p"`) + "\n" + remove},
		{name: "unknown operation", commit: rewrite, err: ErrNotRecorded},
		{name: "merge of no row", commit: `{"commitInfo":{"operation":"MERGE","operationMetrics":{` +
			`"numTargetRowsInserted":"0","numTargetRowsUpdated":"0","numTargetRowsDeleted":"0"}}}` + rewrite},
		{name: "merge that updates and copies no row", want: "delete 2 insert 3", commit: `{"commitInfo":{` +
			`"operation":"MERGE","operationMetrics":{"numTargetRowsUpdated":"0","numTargetRowsCopied":"0"}}}` +
			rewrite},
		{name: "compaction", commit: strings.ReplaceAll(rewrite, "true", "false")},
		{name: "remove without partition", commit: `{"remove":{"path":"a","dataChange":true}}`, err: ErrNotRecorded},
		{name: "remove without its NULL", want: "delete 2",
			commit: `{"remove":{"path":"a","dataChange":true,"extendedFileMetadata":true,"partitionValues":{}}}`},
		{name: "missing file", commit: strings.Replace(add, `"b"`, `"c"`, 1), err: ErrGone},
		{name: "other partitions", commit: metadata(id+","+p, ""), err: ErrSchemaChanged},
		{name: "other partitions, from there", from: 1, commit: metadata(id+","+p, "") + "\n" + remove,
			err: ErrSchemaChanged},
		{name: "other type", commit: metadata(field("id", `"string"`, true, "")+","+p, `"p"`), err: ErrSchemaChanged},
		{name: "NOT NULL", commit: metadata(field("id", `"long"`, false, "")+","+p, `"p"`), err: ErrSchemaChanged},
		{name: "wider type", want: "delete 2", commit: remove + "\n" + metadata(id+","+
			field("p", `"long"`, true, `"delta.typeChanges":[{"fromType":"integer","toType":"long"}]`), `"p"`)},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx, store := t.Context(), memstore.New()
			first := protocol + metadata(id+","+p, `"p"`)
			for name, data := range map[string][]byte{
				deltalog.CommitName(0): []byte(first), deltalog.CommitName(1): []byte(c.commit),
				"a": parquettest.FileOf(t, 1, 2), "b": parquettest.FileOf(t, 3, 4, 5),
			} {
				check(t, store.Put(ctx, name, data))
			}
			var got []string
			var failed error
			for batch, err := range tableIn(t, store).Read(ctx, Query{From: c.from}) {
				if failed = err; err == nil {
					got = append(got, fmt.Sprint(batch.Column(2).ValueStr(0), " ", batch.NumRows()))
				}
			}
			e, _ := errors.AsType[*Error](failed)
			if strings.Join(got, " ") != c.want || !errors.Is(failed, c.err) || failed != nil && e.Version != 1 {
				t.Errorf("%q, %v", got, failed)
			}
		})
	}
}

// Invariant 3.
func TestSchemaChangesInTheVersionThatAFollowerWaitsFor(t *testing.T) {
	ctx, store, id := t.Context(), memstore.New(), field("id", `"long"`, true, "")
	both := id + "," + field("p", `"integer"`, true, "")
	check(t, store.Put(ctx, deltalog.CommitName(0), []byte(protocol+metadata(both, ""))))
	table, q := tableIn(t, store), Query{From: 1, To: new(int64(1)), Follow: true}
	b, err := table.resolve(ctx, q)
	check(t, err)
	check(t, store.Put(ctx, deltalog.CommitName(1), []byte(metadata(id, ""))))
	if err := table.read(ctx, q, b, nil); !errors.Is(err, ErrSchemaChanged) {
		t.Errorf("the follower goes on with the dropped column: %v", err)
	}
	for _, err := range table.Read(ctx, q) { // it starts again, as the error says
		check(t, err)
	}
}

// Invariant 4.
func TestMemoryIsBounded(t *testing.T) {
	const files, perFile = 30, 100_000
	ctx, store, data := t.Context(), memstore.New(), parquettest.FileOf(t, make([]int64, perFile)...)
	commit := protocol + metadata(field("id", `"long"`, true, ""), "")
	for i := range files {
		commit += fmt.Sprintf("\n"+`{"add":{"path":"%d","partitionValues":{},"size":1,"dataChange":true}}`, i)
		check(t, store.Put(ctx, fmt.Sprint(i), data))
	}
	check(t, store.Put(ctx, deltalog.CommitName(0), []byte(commit)))
	table := tableIn(t, store)
	n, most := int64(0), 0
	for batch, err := range table.Read(ctx, Query{}) {
		check(t, err)
		n, most = n+batch.NumRows(), max(most, table.Allocator.(*memory.CheckedAllocator).CurrentAlloc())
	}
	if n != files*perFile || most > 16<<20 { // all rows take 100 MB
		t.Errorf("%d rows took %d bytes", n, most)
	}
	for range table.Read(ctx, Query{}) { // the files that were read ahead are released
		break
	}
}
