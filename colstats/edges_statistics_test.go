package colstats

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// edgeTypes are for edgeLayout. Nothing may rely on the order of earlier types.
var edgeTypes = []string{
	"boolean", "byte", "short", "integer", "long", "string",
	"float", "double", "double from float", "double from short and float",
	"date", "timestamp", "timestamp_ntz", "timestamp_ntz from date",
	"decimal(5,2)", "decimal(18,0)", "decimal(19,0)", "decimal(35,2)", "decimal(38,0)", "decimal(38,20)",
	"decimal(38,30)", "decimal(30,2) from decimal(20,0) and integer",
	"decimal(38,2) from decimal(28,2) and decimal(20,2)", "decimal(20,2) from decimal(18,2)",
}

// An edgeCase is a column and one of its writers.
type edgeCase struct {
	edgeWriter
	layout *Layout
	values []datum
}

// forEachWriter runs a check for each writer of each type. The check returns how many files had bounds.
func forEachWriter(t *testing.T, chosen func(edgeWriter) bool, check func(*testing.T, edgeCase) (bounded int)) {
	for _, typ := range edgeTypes {
		layout := edgeLayout(t, typ)
		column := layout.Demands[0].Column
		for _, w := range writersOf(column) {
			if !chosen(w) || t.Failed() {
				continue
			}
			t.Run(typ+"/"+w.name, func(t *testing.T) {
				if check(t, edgeCase{w, layout, edgeValues(column.Type)}) == 0 {
					t.Error("no file has bounds")
				}
			})
		}
	}
}

func anyWriter(edgeWriter) bool { return true }

func trustedWriter(w edgeWriter) bool { return w.trust != 0 }

func trustedWriterOfRanges(w edgeWriter) bool { return trustedWriter(w) && w.leaf.ID() != arrow.BOOL }

// ranges returns a file for each pair of values.
func (c edgeCase) ranges() (files []edgeFile) {
	for i, a := range c.values {
		for _, b := range c.values[i:] {
			files = append(files, c.write(a, b))
		}
	}
	return files
}

// files returns each range with and without a NULL, and with each statistic missing.
func (c edgeCase) files() []edgeFile {
	files := slices.Concat(omissions(c.write()), omissions(c.write(nil)))
	for _, f := range c.ranges() {
		files = append(files, omissions(f)...)
		files = append(files, omissions(c.write(append(f.rows, nil)...))...)
	}
	return files
}

// omissions returns a file, and its copies that lack one statistic.
func omissions(f edgeFile) []edgeFile {
	noLeast, noGreatest, noRecords, noNulls := f, f, f, f
	noLeast.least = nil
	noGreatest.greatest = nil
	noRecords.records = nil
	noNulls.nulls = nil
	return []edgeFile{f, noLeast, noGreatest, noRecords, noNulls}
}

func (c edgeCase) text(f edgeFile) string {
	var counts []string
	if f.records != nil {
		counts = append(counts, fmt.Sprintf(`"numRecords":%d`, f.records))
	}
	if f.nulls != nil {
		counts = append(counts, fmt.Sprintf(`"nullCount":{"c":%d}`, f.nulls))
	}
	return statsOf(c.scalar(f.least), c.scalar(f.greatest), counts...)
}

func (c edgeCase) scalar(v datum) string {
	if v == nil {
		return ""
	}
	named := isNaN(v) || v == math.Inf(1) || v == math.Inf(-1)
	if named || slices.Contains([]arrow.Type{arrow.STRING, arrow.DATE32, arrow.TIMESTAMP}, c.leaf.ID()) {
		return quoted(spell(c.leaf, v))
	}
	return spell(c.leaf, v)
}

func (c edgeCase) leaves(files ...edgeFile) *Raw {
	leaf := func(t arrow.DataType, of func(edgeFile) datum) arrow.Array {
		values := make([]datum, len(files))
		for i, f := range files {
			values[i] = of(f)
		}
		return leafOf(t, values)
	}
	count := arrow.PrimitiveTypes.Int64
	return &Raw{
		Len:        len(files),
		NumRecords: leaf(count, func(f edgeFile) datum { return f.records }),
		Demands: []RawDemand{{
			Min:            leaf(c.leaf, func(f edgeFile) datum { return f.least }),
			Max:            leaf(c.leaf, func(f edgeFile) datum { return f.greatest }),
			NullCount:      leaf(count, func(f edgeFile) datum { return f.nulls }),
			LeastNullCount: leaf(count, func(f edgeFile) datum { return f.leastNulls }),
		}},
	}
}

// batch returns a batch that lasts until the test ends.
func (c edgeCase) batch(t *testing.T, raw *Raw, o Options) *Batch {
	b, err := NewBatch(c.layout, raw, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Release)
	return b
}

func TestTextProvesOnlyWhatIsTrue(t *testing.T) {
	forEachWriter(t, func(w edgeWriter) bool { return w.json }, func(t *testing.T, c edgeCase) int {
		o := Options{Allocator: arrowtest.Allocator(t), OwnTrust: c.trust}
		b := NewBuilder(c.layout, o)
		defer b.Close()
		files := c.files()
		var texts []string
		for _, f := range files {
			text := c.text(f)
			texts = append(texts, text)
			line := `{"add":{"path":"p","dataChange":true,"stats":` + quoted(text) + `}}`
			if err := b.AppendLine([]byte(line), new(logline.Line)); err != nil {
				t.Fatal(err)
			}
		}
		ofCommit := b.Flush()
		defer ofCommit.Release()
		ofCheckpoint := c.batch(t, &Raw{
			Len: len(files), Demands: []RawDemand{{}}, HasStruct: bitset.New(len(files)),
			StatsText: func(row int) ([]byte, error) { return []byte(texts[row]), nil },
		}, o)
		judge(t, ofCheckpoint, files)
		return judge(t, ofCommit, files)
	})
}

func TestLeavesProveOnlyWhatIsTrue(t *testing.T) {
	forEachWriter(t, anyWriter, func(t *testing.T, c edgeCase) int {
		judge(t, c.batch(t, c.leaves(), Options{}), nil)
		files := c.files()
		raw := c.leaves(files...)
		bounded := judge(t, c.batch(t, raw, Options{Allocator: arrowtest.Allocator(t), Trust: c.trust}), files)
		if !equalBytes(raw.Demands[0], c.leaves(files...).Demands[0]) {
			t.Error("the caller's leaves have changed")
		}
		return bounded
	})
}

func equalBytes(a, b RawDemand) bool {
	values := func(leaf arrow.Array) string { return string(leaf.Data().Buffers()[1].Bytes()) }
	return values(a.Min) == values(b.Min) && values(a.Max) == values(b.Max)
}

// One unusual value turns off the fast paths of its whole batch, and so may hide their faults.
func TestLeavesOfEqualFilesProveOnlyWhatIsTrue(t *testing.T) {
	forEachWriter(t, anyWriter, func(t *testing.T, c edgeCase) (bounded int) {
		for f := range slices.Chunk(c.ranges(), 1) {
			copies := slices.Repeat(f, 8) // some paths take eight values at a time
			bounded += judge(t, c.batch(t, c.leaves(copies...), Options{Trust: c.trust}), f)
		}
		return bounded
	})
}

func TestOneCountMayStandForAllFiles(t *testing.T) {
	layout := edgeLayout(t, "long")
	c := edgeCase{edgeWriter: exactWriter(layout.Demands[0].Column.Type), layout: layout}
	one := big.NewInt(1)
	wordOfNulls := slices.Repeat([]edgeFile{c.write(nil)}, 64)
	withoutBounds := func(files []edgeFile) *Raw {
		raw := c.leaves(files...)
		raw.Demands[0].Min = nil
		raw.Demands[0].Max = nil
		return raw
	}

	files := slices.Concat(wordOfNulls, []edgeFile{c.write(one)})
	raw := withoutBounds(files)
	raw.NumRecords = leafOf(c.leaf, []datum{one})
	judge(t, c.batch(t, raw, Options{}), files)

	files = slices.Concat(wordOfNulls, []edgeFile{c.write(one, nil)})
	raw = withoutBounds(files)
	raw.Demands[0].NullCount = leafOf(c.leaf, []datum{one})
	judge(t, c.batch(t, raw, Options{}), files)
}

// A row group has files of any writers, so no trust applies to it.
func TestRowGroupsProveOnlyWhatIsTrue(t *testing.T) {
	forEachWriter(t, func(w edgeWriter) bool { return w.trust == 0 }, func(t *testing.T, c edgeCase) int {
		other := exactWriter(c.layout.Demands[0].Column.Type)
		if !arrow.TypeEqual(other.leaf, c.leaf) {
			other = c.edgeWriter
		}
		var groups []edgeFile
		for _, a := range c.values {
			file := c.write(a)
			for _, b := range c.values {
				groups = append(groups, rowGroupOf(file, other.write(b)), rowGroupOf(file, c.write(b, nil)))
			}
		}
		raw := c.leaves(groups...)
		raw.Hull = true
		return judge(t, c.batch(t, raw, Options{Allocator: arrowtest.Allocator(t), Trust: FullTrust}), groups)
	})
}

// rowGroupOf returns the summary of two files in the footer of a checkpoint: see [Raw].Hull.
func rowGroupOf(a, b edgeFile) edgeFile {
	unusable := func(v datum) bool {
		text, _ := v.(string)
		return v == nil || isNaN(v) || strings.HasSuffix(text, "?\uFFFD")
	}
	outermost := func(s side, values ...datum) datum {
		if slices.ContainsFunc(values, unusable) {
			return nil
		}
		slices.SortFunc(values, compareData)
		return values[s]
	}
	return edgeFile{
		rows:       slices.Concat(a.rows, b.rows),
		least:      outermost(minimum, a.least, b.least),
		greatest:   outermost(maximum, a.greatest, b.greatest),
		records:    outermost(minimum, a.records, b.records),
		nulls:      outermost(maximum, a.nulls, b.nulls),
		leastNulls: outermost(minimum, a.nulls, b.nulls),
	}
}

func TestZonesProveOnlyWhatIsTrue(t *testing.T) {
	forEachWriter(t, trustedWriterOfRanges, func(t *testing.T, c edgeCase) int {
		files := []edgeFile{c.write(), c.write(nil), c.write(c.values...), {rows: c.values}}
		for _, v := range c.values {
			files = append(files, c.write(v))
		}
		var batches []*Batch
		var zones []edgeFile
		for _, a := range files {
			for _, b := range files {
				batches = append(batches, c.batch(t, c.leaves(a, b), Options{Trust: c.trust}))
				zones = append(zones, edgeFile{rows: slices.Concat(a.rows, b.rows)})
			}
		}
		z, err := NewZoneMap(batches, arrowtest.Allocator(t))
		if err != nil {
			t.Fatal(err)
		}
		defer z.Release()
		return judge(t, z.Maps()[0], zones)
	})
}
