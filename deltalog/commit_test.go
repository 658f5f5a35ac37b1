package deltalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/schema"
)

func TestACommitInMemoryReadsLikeItsFile(t *testing.T) {
	data := []byte(`{"commitInfo":{"operation":"WRITE"}}
{"add":{"path":"a","partitionValues":{},"size":1,"modificationTime":2,"dataChange":true}}
{"remove":{"path":"b","dataChange":true}}
{"add":{"path":"c","partitionValues":{},"size":3,"modificationTime":4,"dataChange":false}}
`)
	ctx := context.Background()
	var store storetest.Mem
	if err := store.PutIfAbsent(ctx, CommitName(7), data); err != nil {
		t.Fatal(err)
	}
	read, err := Open(&store, Options{}).Commit(ctx, 7)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := ParseCommit(7, read.Entry, data)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(read, parsed, cmp.AllowUnexported(Commit{}, addText{})); diff != "" {
		t.Errorf("in memory (-file +memory):\n%s", diff)
	}
	i := 0
	for want, err := range parsed.Adds() {
		if err != nil {
			t.Fatal(err)
		}
		got, err := parsed.Add(i)
		if err != nil || string(action.Append(nil, got)) != string(action.Append(nil, want)) {
			t.Errorf("add %d: %v, %v", i, got, err)
		}
		i++
	}
	if i != 2 || i != parsed.NumAdds() {
		t.Errorf("%d adds", i)
	}
}

// TestLargeCommits reads commits with several pieces and batches, which are processed in parallel.
func TestLargeCommits(t *testing.T) {
	const adds = 3*batchFiles + 5
	var data bytes.Buffer
	for i := range adds {
		fmt.Fprintf(&data,
			`{"add":{"path":"part-%07d","partitionValues":{},"size":1,"modificationTime":2,"dataChange":true,`+
				`"tags":{"pad":"%0100d"}}}`+"\n", i, i)
		if i%1000 == 0 {
			fmt.Fprintf(&data, `{"remove":{"path":"gone-%d","dataChange":true}}`+"\r\n\n \t", i)
		}
	}
	if data.Len() < 3*pieceBytes {
		t.Fatalf("%d bytes are too few for this test", data.Len())
	}
	c, err := ParseCommit(1, logstore.Entry{Name: CommitName(1)}, data.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	if c.NumAdds() != adds || len(c.Removes) != (adds+999)/1000 || c.Removes[3].Path != "gone-3000" {
		t.Errorf("%d adds and %d removes", c.NumAdds(), len(c.Removes))
	}
	for i := range adds {
		if !bytes.HasPrefix(data.Bytes()[c.AddOffset(i):], c.AddLine(i)) {
			t.Fatalf("add %d isn't at offset %d", i, c.AddOffset(i))
		}
	}
	n := 0
	for b, err := range c.Batches(context.Background(), &colstats.Layout{}, colstats.Options{}) {
		if err != nil {
			t.Fatal(err)
		}
		for i := range b.Len() {
			if path, err := b.Path(i); err != nil || path != fmt.Sprintf("part-%07d", n) {
				t.Fatalf("file %d is %s, %v", n, path, err)
			}
			n++
		}
	}
	if n != adds {
		t.Errorf("%d files in batches", n)
	}
	lines := bytes.Count(data.Bytes(), []byte("\n"))
	data.WriteString(`{"add":`)
	var corrupt *CorruptError
	if _, err := ParseCommit(1, logstore.Entry{Name: CommitName(1)}, data.Bytes()); !errors.As(err, &corrupt) ||
		corrupt.Line != lines+1 {
		t.Errorf("%v, want line %d", err, lines+1)
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	for _, err := range c.Batches(ctx, &colstats.Layout{}, colstats.Options{}) {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("cancelled: %v", err)
		}
	}
}

// CommitWith decodes the same facts as Batches does afterwards, whatever precedes the adds and however they are
// spelled.
func TestCommitWith(t *testing.T) {
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}}]}`,
		nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	id, err := table.Lookup("id")
	if err != nil {
		t.Fatal(err)
	}
	layout := &colstats.Layout{Table: table, Demands: []colstats.Demand{{Column: id, Bounds: true, Nulls: true}}}
	add := func(path string, id int) string {
		return fmt.Sprintf(
			`{"add":{"path":%q,"dataChange":true,"stats":"{\"numRecords\":2,\"minValues\":{\"id\":%d},`+
				`\"maxValues\":{\"id\":%d}}"}}`, path, id, id+1)
	}
	info := `{"commitInfo":{"operation":"WRITE"}}`
	for _, tt := range []struct {
		name    string
		lines   []string
		decoded bool
		err     bool
	}{
		{name: "as most are written", lines: []string{info, add("a", 1), add("b", 2)}, decoded: true},
		{name: "other actions between", lines: []string{add("a", 1), info, `{"remove":{"path":"x"}}`, add("b", 2)},
			decoded: true},
		{name: "no adds", lines: []string{info}},
		{name: "an add with a space before its name",
			lines: []string{strings.Replace(add("a", 1), "{", "{ ", 1), add("b", 2)}},
		{name: "the second one with a space", lines: []string{add("a", 1), strings.Replace(add("b", 2), "{", "{ ", 1)},
			decoded: true},
		{name: "a line that is cut", lines: []string{add("a", 1), `{"add":{"path"`}, err: true},
		{name: "a path that leaves the table", lines: []string{add("a", 1), add("../b", 2)}, err: true},
		{name: "a remove that leaves the table", lines: []string{add("a", 1), `{"remove":{"path":"../b"}}`}, err: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			mem := memory.NewCheckedAllocator(memory.DefaultAllocator)
			defer mem.AssertSize(t, 0)
			store := &storetest.Mem{}
			if err := store.PutIfAbsent(context.Background(), CommitName(1),
				[]byte(strings.Join(tt.lines, "\n"))); err != nil {
				t.Fatal(err)
			}
			o := colstats.Options{Allocator: mem}
			c, batch, err := Open(store, Options{}).CommitWith(context.Background(), 1,
				func(*Commit) (*colstats.Layout, colstats.Options) {
					return layout, o
				})
			if (err != nil) != tt.err || (batch != nil) != tt.decoded {
				t.Fatalf("batch %v, error %v", batch != nil, err)
			}
			if !tt.decoded {
				return
			}
			defer batch.Release()
			for later, err := range c.Batches(context.Background(), layout, o) {
				if err != nil {
					t.Fatal(err)
				}
				now, then := batch.Record(), later.Record()
				if !array.RecordEqual(now, then) {
					t.Errorf("%v, and later %v", now, then)
				}
			}
		})
	}
}

// racingListings leaves a commit out of the first listings, like a folder that is written to while it is listed.
type racingListings struct {
	logstore.Store
	name string
	left int
}

func (s *racingListings) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	s.left--
	return func(yield func(logstore.Entry, error) bool) {
		for e, err := range s.Store.List(ctx, dir, startAfter) {
			if (s.left < 0 || e.Name != s.name) && !yield(e, err) {
				return
			}
		}
	}
}

func TestListingsThatRaceWithCommits(t *testing.T) {
	ctx := context.Background()
	mem := &storetest.Mem{}
	for v, text := range []string{
		`{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}
{"metaData":{"id":"t","format":{"provider":"parquet"},"schemaString":"{\"type\":\"struct\",\"fields\":[]}","partitionColumns":[]}}`, "{}", "{}", "{}",
	} {
		if err := mem.PutIfAbsent(ctx, CommitName(int64(v)), []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	s, err := Open(&racingListings{mem, CommitName(2), 2}, Options{}).Snapshot(ctx, SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if s.Version != 3 {
		t.Errorf("version %d", s.Version)
	}
	if files, err := Open(&racingListings{mem, CommitName(2), 2}, Options{}).Since(ctx, 0); len(files) != 3 ||
		err != nil {
		t.Errorf("%v, %v", files, err)
	}
}

func TestTheKeyOfAnAddIsThatOfReplay(t *testing.T) {
	const vector = `,"deletionVector":{"storageType":"u","pathOrInlineDv":"v","offset":1}`
	for _, path := range []string{"", "a", "{", "add", "d=1/f.parquet", `\u0061`, `a\/b`, `\\`, `\"`, "./a//b", "/a"} {
		for _, more := range []string{"", vector} {
			text := []byte(`{"add":{"path":"` + path + `"` + more + `}}`)
			c, err := ParseCommit(1, logstore.Entry{}, text)
			if err != nil {
				t.Fatal(err)
			}
			add, err := c.Add(0)
			if err != nil {
				t.Fatal(err)
			}
			if c.AddKey(0) != filehash.KeyOf([]byte(add.Path), []byte(add.DeletionVector.UniqueID())) {
				t.Errorf("%s has another key", text)
			}
		}
	}
}
