package colstats

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"
	"weak"

	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

func TestAppendLine(t *testing.T) {
	layout := newLayout(t, "x long, s string, p timestamp", "p")
	b := NewBuilder(layout, Options{Allocator: arrowtest.Allocator(t), Zone: time.UTC})
	var l logline.Line
	var kinds []logline.Kind
	for _, line := range []string{
		`{"commitInfo":{"operation":"WRITE"}}`,
		`{"add":{"path":"a","partitionValues":{"p":"2020-01-01 00:00:00"},"dataChange":true,` +
			`"stats":"{\"numRecords\":2,\"minValues\":{\"x\":1,\"s\":\"a\"},\"maxValues\":{\"x\":2},` +
			`\"nullCount\":{\"x\":0,\"s\":1}}"}}`,
		`{"remove":{"path":"r"}}`,
		`{"add":{"path":"\u0062","partitionValues":{"p":null},"dataChange":true,"stats":"{\"numRecords\":2,` +
			`\"minValues\":{\"x\":1,\"s\":\"\\\"q\"},\"maxValues\":{\"x\":2},\"nullCount\":{\"x\":0,\"s\":0}}"}}`,
	} {
		if err := b.AppendLine([]byte(line), &l); err != nil {
			t.Fatal(err)
		}
		kinds = append(kinds, l.Kind)
	}
	if want := []logline.Kind{logline.CommitInfo, logline.Add, logline.Remove, logline.Add}; !cmp.Equal(kinds, want) {
		t.Errorf("kinds %v, want %v", kinds, want)
	}
	batch := b.Flush()
	defer batch.Release()
	var got [][]string
	for row := range batch.Len() {
		path, err := batch.Path(row)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, []string{
			path, describe(batch.Facts(0), row), describe(batch.Facts(1), row), describe(batch.Facts(2), row),
		})
	}
	want := [][]string{
		{"a", "[1, 2], no NULL", `[a, \xff]`, "[2020-01-01T00:00:00Z, 2020-01-01T00:00:00Z], no NULL"},
		{"b", "[1, 2], no NULL", `["q, \xff], no NULL`, "all NULL"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("facts (-want +got):\n%s", diff)
	}
	if b.Len() != 0 {
		t.Errorf("%d files left after Flush", b.Len())
	}
}

// TestClosedBuilders checks that a closed builder is reused only if a new one would give the same facts. Only its
// memory may differ.
func TestClosedBuilders(t *testing.T) {
	layout := newLayout(t, "x long, s string")
	first := Options{NaN: NaNOrderedIfOwn, Zone: time.UTC}
	b := NewBuilder(layout, first)
	again := *layout
	fewer, other := again, *newLayout(t, "x long, s string")
	fewer.Demands = fewer.Demands[:1]
	for _, tt := range []struct {
		name   string
		layout *Layout
		o      Options
		serves bool
	}{
		{"the same", layout, first, true},
		{"an equal layout", &again, first, true},
		{"another allocator", layout,
			Options{NaN: NaNOrderedIfOwn, Zone: time.UTC, Allocator: arrowtest.Allocator(t)}, true},
		{"the same limit", layout, Options{NaN: NaNOrderedIfOwn, Zone: time.UTC, MaxStatsBytes: DefaultMaxStatsBytes},
			true},
		{"another limit", layout, Options{NaN: NaNOrderedIfOwn, Zone: time.UTC, MaxStatsBytes: 10}, false},
		{"another zone", layout, Options{NaN: NaNOrderedIfOwn}, false},
		{"another order of NaN", layout, Options{Zone: time.UTC}, false},
		{"fewer demands", &fewer, first, false},
		{"another table", &other, first, false},
	} {
		if got := b.serves(tt.layout, tt.o); got != tt.serves {
			t.Errorf("%s: %t", tt.name, got)
		}
	}
	layout.Demands[0].Bounds = !layout.Demands[0].Bounds
	if b.serves(layout, first) {
		t.Error("demands were changed in place")
	}
	if err := b.Append(&File{Path: "a"}); err != nil {
		t.Fatal(err)
	}
	b.Close()
	if next := NewBuilder(&again, first); next.Len() != 0 {
		t.Error("files that were not flushed came back")
	}
}

// TestLines: a batch made from lines has them if Options.Lines is set, and only those.
func TestLines(t *testing.T) {
	mem := arrowtest.Allocator(t)
	line := `{"add":{"path":"a","partitionValues":{},"size":1,"modificationTime":1,"dataChange":true}}`
	for _, kept := range []bool{true, false} {
		b := NewBuilder(newLayout(t, "x long"), Options{Allocator: mem, Lines: kept})
		var l logline.Line
		text := []byte(line)
		for range 2 {
			if err := b.AppendLine(text, &l); err != nil {
				t.Fatal(err)
			}
		}
		b.DropLast()
		if err := b.Append(&File{Path: "b"}); err != nil {
			t.Fatal(err)
		}
		clear(text)
		batch := b.Flush()
		lines, err := batch.Lines([]int{0})
		if kept && (err != nil || string(lines[0]) != line) {
			t.Errorf("%q, %v", lines, err)
		}
		if _, none := batch.Lines([]int{1}); !errors.Is(none, ErrNoLines) || !kept && !errors.Is(err, ErrNoLines) {
			t.Errorf("%v, %v", err, none)
		}
		batch.Release()
	}
}

// One check builds batches of several layouts, which must not push each other out of the pool.
func TestBuildersOfSeveralLayoutsAreReused(t *testing.T) {
	layouts := []*Layout{newLayout(t, "x long"), newLayout(t, "s string"), newLayout(t, "d date")}
	const builders = 3000
	readers := map[*reader]bool{}
	for i := range builders {
		b := NewBuilder(layouts[i%len(layouts)], Options{})
		readers[b.reader] = true
		b.Close()
	}
	if len(readers) > builders*3/4 { // under the race detector, a pool drops a quarter of what it gets
		t.Errorf("%d readers for %d builders", len(readers), builders)
	}
}

func TestAnUnusedBuilderIsFreed(t *testing.T) {
	b := NewBuilder(newLayout(t, "s string"), Options{})
	unused := weak.Make(b.reader)
	b.Close()
	layout := newLayout(t, "x long")
	for range 2 * maxSkips {
		NewBuilder(layout, Options{}).Close()
		runtime.GC()
	}
	if unused.Value() != nil {
		t.Error("the pool still has the builder")
	}
}

// AppendLine may parse a copy of the text. That copy must last as long as the Line, and not as long as the builder.
func TestALineOutlivesItsBuilder(t *testing.T) {
	b := NewBuilder(newLayout(t, "x long"), Options{})
	defer b.Close()
	lines := make([]logline.Line, 2)
	for i := range lines {
		text := fmt.Appendf(nil, `{"add":{"path":"%d","stats":"{\"numRecords\":1}"}}`, i)
		if err := b.AppendLine(slices.Clip(text), &lines[i]); err != nil {
			t.Fatal(err)
		}
	}
	b.Flush().Release()
	for i, line := range lines {
		if string(line.Path) != fmt.Sprint(i) {
			t.Errorf("line %d has the path %q", i, line.Path)
		}
	}
}
