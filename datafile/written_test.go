package datafile

import (
	"encoding/json"
	"errors"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/internal/value/javatext"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// A writtenFile is a data file that another program wrote, with the table as it was then.
type writtenFile struct {
	store logstore.Store
	table *Table
	add   *action.Add
}

// invalidCommits lists the tables with a commit that can't be parsed, or whose metadata is rejected.
var invalidCommits = corpus.Failures{
	"golden/dat/iceberg_compat_v1":                         "Iceberg",
	"golden/delta-golden/canonicalized-paths-normal-a":     "has no schema",
	"golden/delta-golden/canonicalized-paths-normal-b":     "has no schema",
	"golden/delta-golden/canonicalized-paths-special-a":    "has no schema",
	"golden/delta-golden/canonicalized-paths-special-b":    "has no schema",
	"golden/delta-golden/corrupted-last-checkpoint":        "has no schema",
	"golden/delta-golden/deltalog-commit-info":             "has no schema",
	"golden/delta-golden/table-with-icebegCompatV2Enabled": "Iceberg",
	"golden/delta-golden/update-deleted-directory":         "has no schema",
	"golden/delta-golden/versions-not-contiguous":          "has no schema",
	"golden/delta-rs/checkpoint-v2-table":                  "identity column",
	"golden/delta-rs/delta-live-table":                     "has no schema",
	"golden/delta-rs/issue-2152":                           "identity column",
	"golden/duckdb-delta/inlined__null_constraints_lists":  "unexpected end",
	"golden/kernel-rs/table-with-geo":                      "no column",

	"golden/delta-golden/deltalog-state-reconstruction-from-checkpoint-missing-metadata": "has no schema",
	"golden/delta-golden/deltalog-state-reconstruction-from-checkpoint-missing-protocol": "has no schema",
	"golden/delta-golden/deltalog-state-reconstruction-without-protocol":                 "protocol and metadata",
}

// writtenFiles returns the files that the commits of a table added, or none if it is listed as invalid.
func writtenFiles(t *testing.T, dir string) []writtenFile {
	t.Helper()
	files, err := replayFiles(t, dir)
	invalidCommits.Expected(t, dir, err)
	return files
}

func replayFiles(t *testing.T, dir string) (files []writtenFile, _ error) {
	t.Helper()
	store, err := logstore.OpenLocal(asWritten(t, dir))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	var protocol *action.Protocol
	var table *Table
	for version := int64(0); ; version++ {
		data, _, err := store.Get(t.Context(), deltalog.CommitName(version), 1<<20)
		if errors.Is(err, logstore.ErrNotFound) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		var metadata *action.Metadata
		var adds []*action.Add
		for a, err := range action.All(strings.NewReader(string(data)), 0) {
			if err != nil {
				return nil, err
			}
			switch a := a.(type) {
			case *action.Protocol:
				protocol = a
			case *action.Metadata:
				metadata = a
			case *action.Add:
				adds = append(adds, a)
			}
		}
		if metadata != nil {
			if table, err = NewTable(protocol, metadata); err != nil {
				return nil, err
			}
		}
		for _, a := range adds {
			files = append(files, writtenFile{store, table, a})
		}
	}
	return files, nil
}

// TestStatisticsAreThoseOfSpark reads the data files of tables that Spark wrote, and compares the statistics with those
// that Spark logged. Only three things differ. Spark rounds maxima of timestamps down to milliseconds, and logs NaN as
// a bound, which both hide rows from some readers. And it gives floats too few digits for the doubles that they may
// become.
func TestStatisticsAreThoseOfSpark(t *testing.T) {
	compared := 0
	for _, dir := range folders(t, filepath.Join("testdata", "spark-4.1")) {
		if filepath.Base(dir) == "words" {
			continue // its data files are not kept
		}
		t.Run(filepath.Base(dir), func(t *testing.T) {
			for _, f := range writtenFiles(t, dir) {
				name, err := action.FileName(f.add.Path)
				if err != nil {
					t.Fatal(err)
				}
				got, err := f.table.AddFile(t.Context(), f.store, name,
					FileOptions{Allocator: arrowtest.Allocator(t), PartitionValues: logical(f)})
				if err != nil {
					t.Error(err)
					continue
				}
				want := *f.add
				sparks := withDoubleDigits(t, f.table, parse(t, want.Stats))
				members := sparks.(map[string]any)
				dropNaNBounds(f.table.files, members["minValues"], members["maxValues"])
				if diff := cmp.Diff(sparks, parse(t, got.Stats), roundedTimes, zeros); diff != "" {
					t.Errorf("%s: Spark's statistics are not ours:\n%s", want.Path, diff)
				}
				if got.Size != want.Size || !cmp.Equal(got.PartitionValues, want.PartitionValues) ||
					logpath.Canonical(got.Path) != logpath.Canonical(want.Path) {
					t.Errorf("got %+v, want %+v", got, want)
				}
				footer, err := f.table.AddFile(t.Context(), f.store, name,
					FileOptions{Allocator: arrowtest.Allocator(t), PartitionValues: logical(f), FooterOnly: true})
				if err != nil {
					t.Error(err)
					continue
				}
				checkFooter(t, f.table, footer.Stats, got.Stats)
				compared++
			}
		})
	}
	if compared < 75 {
		t.Errorf("only %d files were compared", compared)
	}
}

// checkFooter checks that the statistics of a footer say nothing that those of the rows don't: counts are equal, and
// bounds enclose them. Invariant 2.
func checkFooter(t *testing.T, table *Table, footer, rows string) {
	t.Helper()
	layout := &colstats.Layout{Table: table.schema}
	for _, c := range table.schema.StatisticsColumns() {
		if ok, _ := c.BoundsUsable(); ok {
			layout.Demands = append(layout.Demands, colstats.Demand{Column: c, Bounds: true, Nulls: true})
		}
		a, b := colstats.Statistics(footer).Value("nullCount",
			c.Physical...), colstats.Statistics(rows).Value("nullCount", c.Physical...)
		if a != nil && string(a) != string(b) {
			t.Errorf("column %s: the footer has %s, and the rows %s", c, footer, rows)
		}
	}
	b := colstats.NewBuilder(layout, colstats.Options{Trust: colstats.FullTrust})
	defer b.Close()
	for _, stats := range []string{footer, rows} {
		if err := b.Append(&colstats.File{Stats: stats}); err != nil {
			t.Fatal(err)
		}
	}
	batch := b.Flush()
	defer batch.Release()
	for d, demand := range layout.Demands {
		facts, typ := batch.Facts(d), demand.Column.Type
		if !colstats.IsSet(facts.Bounded, 0) || colstats.IsSet(facts.AllNull, 1) {
			continue
		}
		if cell.At(facts.Lower, typ, 0).Compare(cell.At(facts.Lower, typ, 1)) > 0 ||
			cell.At(facts.Upper, typ, 0).Compare(cell.At(facts.Upper, typ, 1)) < 0 {
			t.Errorf("column %s: the footer has %s, and the rows %s", demand.Column, footer, rows)
		}
	}
}

// logical returns the partition values of a file by column name.
func logical(f writtenFile) map[string]*string {
	values := map[string]*string{}
	for _, c := range f.table.partitions {
		values[c.Path[0]] = f.add.PartitionValues[c.Physical[0]]
	}
	return values
}

func parse(t *testing.T, text string) any {
	t.Helper()
	dec := json.NewDecoder(strings.NewReader(text))
	dec.UseNumber()
	var v any
	if err := dec.Decode(&v); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return v
}

// withDoubleDigits gives the bounds of a table's float columns the digits of their doubles.
func withDoubleDigits(t *testing.T, table *Table, stats any) any {
	for _, side := range []string{"minValues", "maxValues"} {
		bounds, _ := stats.(map[string]any)[side].(map[string]any)
		for _, f := range table.files {
			if text, ok := bounds[f.PhysicalName].(json.Number); ok && f.Type.Kind == schema.Float {
				v, err := strconv.ParseFloat(string(text), 32)
				if err != nil {
					t.Fatal(err)
				}
				bounds[f.PhysicalName] = json.Number(javatext.Float(v, 64))
			}
		}
	}
	return stats
}

// dropNaNBounds deletes both bounds of the float fields whose maximum is NaN, also in structs.
func dropNaNBounds(fields []*schema.Field, minValues, maxValues any) {
	minima, _ := minValues.(map[string]any)
	maxima, _ := maxValues.(map[string]any)
	for _, f := range fields {
		switch name := f.PhysicalName; {
		case f.Type.Kind == schema.Struct:
			dropNaNBounds(f.Type.Nested.Fields, minima[name], maxima[name])
		case f.Type.Kind != schema.String && maxima[name] == "NaN":
			delete(minima, name)
			delete(maxima, name)
		}
	}
}

var inMaxValues = func(p cmp.Path) bool { return strings.Contains(p.GoString(), `"maxValues"`) }

// zeros accepts a maximum of 0.0 for -0.0.
var zeros = cmp.FilterPath(inMaxValues, cmp.Comparer(func(a, b json.Number) bool {
	return a == b || a == "-0.0" && b == "0.0" || a == "0.0" && b == "-0.0"
}))

// roundedTimes accepts a maximum that is a millisecond later than Spark's, and other time zones.
var roundedTimes = cmp.Options{
	cmp.FilterPath(inMaxValues, cmp.Comparer(func(a, b string) bool { return sameTime(a, b, time.Millisecond) })),
	cmp.FilterPath(func(p cmp.Path) bool {
		return !inMaxValues(p)
	}, cmp.Comparer(func(a, b string) bool { return sameTime(a, b, 0) })),
}

// sameTime reports whether two texts are equal, or times that differ by at most the given time.
func sameTime(a, b string, most time.Duration) bool {
	x, err := time.Parse("2006-01-02T15:04:05.999Z07:00", a)
	y, err2 := time.Parse("2006-01-02T15:04:05.999Z07:00", b)
	if err != nil || err2 != nil {
		x, err = time.Parse("2006-01-02T15:04:05.999", a)
		y, err2 = time.Parse("2006-01-02T15:04:05.999", b)
	}
	return a == b || err == nil && err2 == nil && x.Sub(y).Abs() <= most
}

// TestFoldersAreThoseOfSpark compares the names of partition folders, before asciiFolder escapes them further. Under
// column mapping, Spark uses random names instead.
func TestFoldersAreThoseOfSpark(t *testing.T) {
	for _, dir := range folders(t, filepath.Join("testdata", "spark-4.1")) {
		for _, f := range writtenFiles(t, dir) {
			if f.table.schema.Configuration["delta.columnMapping.mode"] != "" {
				continue
			}
			got := ""
			for _, c := range f.table.partitions {
				name, err := folder(c.Physical[0], f.add.PartitionValues[c.Physical[0]], c.Type)
				if err != nil {
					t.Fatal(err)
				}
				got = path.Join(got, name)
			}
			if want := path.Dir(f.add.Path); path.Join(".", filename.Escape(got)) != want {
				t.Errorf("%s: got %s, want %s", filepath.Base(dir), filename.Escape(got), want)
			}
		}
	}
}
