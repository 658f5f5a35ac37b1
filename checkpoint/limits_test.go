package checkpoint_test

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// read opens a checkpoint and reads all of it.
func read(t *testing.T, store logstore.Store, name string, o checkpoint.Options) error {
	o.Allocator = arrowtest.Allocator(t)
	c, err := checkpoint.Open(t.Context(), store, []string{name}, o)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, err := range c.Actions(t.Context()) {
		if err != nil {
			return err
		}
	}
	for _, err := range c.Adds(t.Context(), nil) {
		if err != nil {
			return err
		}
	}
	return nil
}

// TestLimits reads a checkpoint that exceeds each limit in turn. The error names the limit. Invariant 4.
func TestLimits(t *testing.T) {
	adds := testAdds(rand.New(rand.NewPCG(1, 2)), 100)
	_, _, classic := written(t, memory.DefaultAllocator, adds, checkpoint.WriteOptions{})
	_, _, v2 := written(t, memory.DefaultAllocator, adds, checkpoint.WriteOptions{V2: true, SidecarRows: 30})
	for _, tt := range []struct {
		option string
		store  logstore.Store
		o      checkpoint.Options
	}{
		{"MaxPageBytes", classic, checkpoint.Options{MaxPageBytes: 100}},
		{"MaxFooterBytes", classic, checkpoint.Options{MaxFooterBytes: 100}},
		{"MaxRows", classic, checkpoint.Options{MaxRows: 50}},
		{"MaxRows", v2, checkpoint.Options{MaxRows: 20}},
		{"MaxJSONBytes", v2, checkpoint.Options{MaxJSONBytes: 100}},
		{"MaxSidecars", v2, checkpoint.Options{MaxSidecars: 4}},
		{"", classic, checkpoint.Options{}},
		{"", v2, checkpoint.Options{MaxSidecars: 5}},
	} {
		err := read(t, tt.store, topLevel(t, tt.store), tt.o)
		var limit *action.LimitError
		if !errors.As(err, &limit) {
			if tt.option != "" || err != nil {
				t.Errorf("%+v: %v", tt.o, err)
			}
			continue
		}
		var where *checkpoint.Error
		if limit.Option != tt.option || !errors.Is(err, action.ErrLimit) || !errors.As(err, &where) ||
			!strings.Contains(err.Error(), "option "+tt.option+" allows") {
			t.Errorf("%+v: %v", tt.o, err)
		}
	}
}

// TestSidecarsThatNameThemselves checks that reading sidecars ends, and that no sidecar counts twice.
func TestSidecarsThatNameThemselves(t *testing.T) {
	const name = "_delta_log/00000000000000000003.checkpoint.80a083e8-7026-4e79-81be-64bd76c43a11.json"
	_, _, classic :=
		written(t, memory.DefaultAllocator, testAdds(rand.New(rand.NewPCG(1, 2)), 10), checkpoint.WriteOptions{})
	data, _, err := classic.Get(t.Context(), topLevel(t, classic), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	sidecar := func(path string) string {
		return fmt.Sprintf(`{"sidecar":{"path":%q,"sizeInBytes":1,"modificationTime":1}}`, path)
	}
	for _, tt := range []struct {
		lines string
		want  error // nil means none
	}{
		{sidecar("a.parquet"), nil},
		{sidecar("a.parquet") + "\n" + sidecar("a.parquet"), checkpoint.ErrCorrupt},
		{sidecar("a.parquet") + "\n" + sidecar("file:/elsewhere/%61.parquet"), checkpoint.ErrCorrupt},
		{sidecar("../" + name[len("_delta_log/"):]), logstore.ErrNotFound}, // only the last element of the path counts
		{sidecar(".."), checkpoint.ErrCorrupt},
	} {
		store := &storetest.Mem{}
		for name, data := range map[string]string{name: tt.lines, "_delta_log/_sidecars/a.parquet": string(data)} {
			if err := store.Put(t.Context(), name, []byte(data)); err != nil {
				t.Fatal(err)
			}
		}
		if err := read(t, store, name, checkpoint.Options{}); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", tt.lines, err, tt.want)
		}
	}
}

// TestPathsOutOfTheTable checks that every function that returns paths rejects a relative path that leaves the table.
func TestPathsOutOfTheTable(t *testing.T) {
	const bad = "p=1/%2e%2e/../x.parquet"
	table, m := testTable(t)
	state := func(add, remove string) *checkpoint.State {
		return &checkpoint.State{
			Protocol: &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}, Metadata: m, Table: table,
			Adds:    each([]*action.Add{{Path: "a"}, {Path: add}}),
			Removes: each([]*action.Remove{{Path: "b"}, {Path: remove}}),
		}
	}
	check := func(what string, err error) {
		t.Helper()
		var where *checkpoint.Error
		if !errors.Is(err, action.ErrOutside) || !errors.Is(err, checkpoint.ErrCorrupt) || !errors.As(err, &where) {
			t.Errorf("%s: %v", what, err)
		}
	}
	open := func(s *checkpoint.State) *checkpoint.Checkpoint {
		store := &storetest.Mem{}
		if _, err := checkpoint.Write(t.Context(), store, s, checkpoint.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
		c, err := checkpoint.Open(t.Context(), store, topLevels(t, store),
			checkpoint.Options{Allocator: arrowtest.Allocator(t)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return c
	}
	last := func(lines iter.Seq2[[]byte, error]) (err error) {
		for _, err = range lines {
		}
		return err
	}
	c := open(state(bad, "c"))
	check("adds", last(c.Adds(t.Context(), nil)))
	if err := last(c.Removes(t.Context(), nil)); err != nil {
		t.Error(err)
	}
	check("removes", last(open(state("c", bad)).Removes(t.Context(), nil)))
	var err error
	for b, e := range c.Batches(t.Context(), checkpoint.Scan{}) {
		if e != nil {
			t.Fatal(e)
		}
		if name, err := b.Path(0); name != "a" || err != nil {
			t.Errorf("%q, %v", name, err)
		}
		_, err = b.Path(1)
	}
	check("a batch's path", err)
	unseen := func(_, _ []byte) bool { return false }
	for _, err = range c.Batches(t.Context(), checkpoint.Scan{Seen: unseen}) {
	}
	check("batches without files that were seen", err)

	const name = "_delta_log/00000000000000000003.checkpoint.80a083e8-7026-4e79-81be-64bd76c43a11.json"
	for _, kind := range []string{"add", "remove"} {
		store := &storetest.Mem{}
		if err := store.Put(t.Context(), name, fmt.Appendf(nil, `{%q:{"path":%q}}`, kind, bad)); err != nil {
			t.Fatal(err)
		}
		_, err := checkpoint.Open(t.Context(), store, []string{name}, checkpoint.Options{})
		check(kind+" in JSON", err)
	}
}

// TestTypesThatCannotBe reads byte arrays that a footer declares as dates, decimals and so on. Invariant 5.
func TestTypesThatCannotBe(t *testing.T) {
	_, _, store := written(t, memory.DefaultAllocator, testAdds(rand.New(rand.NewPCG(1, 2)), 10),
		checkpoint.WriteOptions{Stats: checkpoint.StatsAsBoth})
	name := topLevel(t, store)
	data, _, err := store.Get(t.Context(), name, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	text := []byte("\x25\x00\x4c\x1c\x00\x00") // converted_type UTF8, logicalType STRING
	for id := byte(2); id < 16; id++ {
		other := bytes.ReplaceAll(data, text, []byte{0x25, 0, 0x4c, id<<4 | 0xc, 0, 0})
		if bytes.Equal(other, data) {
			t.Fatal("no text in the schema")
		}
		damaged := &storetest.Mem{}
		if err := damaged.Put(t.Context(), name, other); err != nil {
			t.Fatal(err)
		}
		if err := read(t, damaged, name, checkpoint.Options{}); err != nil && !errors.Is(err, checkpoint.ErrCorrupt) {
			t.Errorf("type %d: %v", id, err)
		}
	}
}

// TestOffsetsThatAreNoNumbers reads deletion vectors whose offset is text, with Scan.Seen set.
func TestOffsetsThatAreNoNumbers(t *testing.T) {
	str := arrow.BinaryTypes.String
	vector := group("storageType", str, "pathOrInlineDv", str, "offset", str)
	data := parquetFile(t, group("add", group("path", str, "deletionVector", vector)),
		`[{"add":{"path":"a","deletionVector":{"storageType":"u","pathOrInlineDv":"x","offset":"4"}}}]`)
	const name = "_delta_log/00000000000000000003.checkpoint.parquet"
	store := &storetest.Mem{}
	if err := store.Put(t.Context(), name, data); err != nil {
		t.Fatal(err)
	}
	c, err := checkpoint.Open(t.Context(), store, []string{name}, checkpoint.Options{Allocator: arrowtest.Allocator(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	vectors := 0
	seen := func(_, vector []byte) bool {
		if vectors++; string(vector) != "ux" {
			t.Errorf("vector %q", vector)
		}
		return false
	}
	for _, err := range c.Adds(t.Context(), seen) {
		if err != nil {
			t.Error(err)
		}
	}
	for _, err := range c.Batches(t.Context(), checkpoint.Scan{Seen: seen}) {
		if err != nil {
			t.Error(err)
		}
	}
	if vectors != 2 {
		t.Errorf("asked %d times", vectors)
	}
}
