package encoder

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

func open(data []byte) *leaf.File {
	return must(leaf.Open(bytes.NewReader(data), int64(len(data)), leaf.Limits{}))
}

func sliced(columns []arrow.Array, from, to int) (some []arrow.Array) {
	for _, c := range columns {
		some = append(some, array.NewSlice(c, int64(from), int64(to)))
	}
	return some
}

// Invariant 1.
func TestCopiedRowsAreReadBack(t *testing.T) {
	for seed := range allcases.Share(30, 150) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := newGenerator(seed)
			fields, o := g.fields(3), g.options()
			o.Recipe, o.RowGroupRows = "same", 100
			rows := g.batch(fields, 250)
			data, _ := encode(t, fields, o, rows)
			source, format := open(data), must(NewFormat(fields, o))
			if !format.CanCopy(source) {
				t.Fatal("the format refuses its own file")
			}
			var out bytes.Buffer
			var want [][]arrow.Array
			w := format.NewWriter(&out)
			for range 5 {
				group := g.IntN(3)
				stored, first := must(Load(source, group)), 100*group
				drop, share := make([]bool, stored.Rows), oneOf(g, 0, 0, 0.05, 0.9, 1)
				for i := range drop {
					if drop[i] = g.Float64() < share; !drop[i] {
						want = append(want, sliced(rows, first+i, first+i+1))
					}
				}
				switch {
				case share > 0 && g.IntN(2) == 0:
					w.FilterRowGroup(stored, drop)
				case share > 0:
					w.CopyRows(stored, drop)
				case g.IntN(2) == 0:
					w.CopyRows(stored, nil)
				case g.IntN(2) == 0:
					w.CopyRowGroup(stored, nil)
				default:
					n, f := int(stored.Rows), g.IntN(len(fields))
					replaced := make([]arrow.Array, len(fields))
					replaced[f] = g.batch(fields, n)[f]
					w.CopyRowGroup(stored, func() error { return w.Write(replaced, n) })
					for i, row := range want[len(want)-n:] {
						row[f] = array.NewSlice(replaced[f], int64(i), int64(i+1))
					}
				}
				if g.IntN(3) == 0 {
					want = append(want, sliced(rows, 0, 7))
					w.Write(want[len(want)-1], 7)
				}
			}
			if err := w.Close(); err != nil {
				t.Fatal(err)
			}
			checkValues(t, out.Bytes(), fields, want...)
			copied := open(out.Bytes())
			for group := range copied.RowGroups() {
				for _, c := range must(Load(copied, group)).Chunks {
					if err := copied.Locate(&c.Chunk); err != nil || !c.Located() {
						t.Fatalf("row group %d: the offset index of %s doesn't match its pages: %v", group, c.Node, err)
					}
				}
			}
		})
	}
}

// Invariant 1.
func TestReplacedColumnsMustHaveAllRows(t *testing.T) {
	fields, columns := column(arrow.PrimitiveTypes.Int64, `[1, 2, 3]`)
	data, _ := encode(t, fields, Options{Recipe: "one"}, sliced(columns, 0, 2))
	for _, n := range []int{1, 3} {
		w := must(NewFormat(fields, Options{Recipe: "one"})).NewWriter(&bytes.Buffer{})
		err := w.CopyRowGroup(must(Load(open(data), 0)), func() error { return w.Write(sliced(columns, 0, n), n) })
		if err == nil || w.Close() == nil {
			t.Errorf("%d values replaced 2", n)
		}
	}
}

func TestOnlyIntactFilesOfTheSameRecipeAreCopied(t *testing.T) {
	fields, columns := column(arrow.PrimitiveTypes.Int64, `[1, 2, 3]`)
	data, _ := encode(t, fields, Options{Recipe: "one"}, columns)
	renamed := []arrow.Field{{Name: "y", Type: fields[0].Type, Nullable: true}}
	for name, f := range map[string]*Format{
		"no recipe":      must(NewFormat(fields, Options{})),
		"another recipe": must(NewFormat(fields, Options{Recipe: "two"})),
		"another schema": must(NewFormat(renamed, Options{Recipe: "one"})),
	} {
		if f.CanCopy(open(data)) {
			t.Errorf("%s: the file can be copied", name)
		}
	}
	data[30] ^= 1
	if _, err := Load(open(data), 0); !errors.Is(err, leaf.ErrCorrupt) {
		t.Errorf("loading a damaged row group: %v", err)
	}
}

// FuzzCopy copies whatever CanCopy accepts. It must not panic.
func FuzzCopy(f *testing.F) {
	fields, columns := column(arrow.ListOf(arrow.BinaryTypes.String), `[["a", null], null, [], ["b"]]`)
	data, _ := encode(f, fields, Options{Recipe: "one"}, columns)
	f.Add(data)
	for i := range data {
		damaged := bytes.Clone(data)
		damaged[i] ^= 1 << (i % 8)
		f.Add(damaged)
	}
	format := must(NewFormat(fields, Options{Recipe: "one"}))
	f.Fuzz(func(t *testing.T, data []byte) {
		file, err := leaf.Open(bytes.NewReader(data), int64(len(data)),
			leaf.Limits{MaxRows: 1 << 10, MaxPageBytes: 1 << 20})
		if err != nil || !format.CanCopy(file) {
			return
		}
		for group := range file.RowGroups() {
			if g, err := Load(file, group); err == nil {
				w := format.NewWriter(&bytes.Buffer{})
				w.CopyRowGroup(g, nil)
				w.CopyRows(g, make([]bool, g.Rows))
				w.Close()
			}
		}
	})
}
