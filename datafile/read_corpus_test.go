package datafile

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/apache/arrow-go/v18/parquet/variant"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// TestFilesOfSparkAreRead reads the data files of tables in testdata, and compares the rows with those that Arrow's own
// parquet reader finds.
func TestFilesOfSparkAreRead(t *testing.T) {
	var c comparison
	for _, dir := range folders(t, filepath.Join("testdata", "spark-4.1")) {
		c.table(t, dir)
	}
	if c.columns < 300 {
		t.Errorf("only %d columns were compared", c.columns)
	}
}

// TestFilesOfTheCorporaAreRead does the same with the tables of the shared corpora.
func TestFilesOfTheCorporaAreRead(t *testing.T) {
	var c comparison
	tables := 0
	for _, dir := range corpus.Each(t, "golden", "writers", "skipping", "conflicts") {
		err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
			if err != nil || !d.IsDir() || d.Name() != "_delta_log" {
				return err
			}
			if tables++; allcases.Includes(10, tables) {
				c.table(t, filepath.Dir(name))
			}
			return fs.SkipDir
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("%d files were read, and %d columns compared", c.read, c.columns)
}

// unreadableFiles lists the tables with a data file that must be rejected.
var unreadableFiles = corpus.Failures{
	"writers/delta-rs-1.6.3-notnull": "NOT NULL",
}

type comparison struct{ read, columns int }

// table compares all files of the newest version of a table.
func (c *comparison) table(t *testing.T, dir string) {
	t.Run(corpus.Name(dir), func(t *testing.T) {
		store, err := logstore.OpenLocal(asWritten(t, dir))
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		var table *Table
		s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
		if err == nil {
			defer s.Close()
			table, err = NewStored(s.Protocol, s.Metadata)
		}
		if corpus.Unreadable.Expected(t, dir, err) {
			return
		}
		var failures []error
		for add, err := range s.Adds(t.Context()) {
			if err != nil {
				t.Fatal(err)
			}
			failures = append(failures, c.file(t, table, store, add))
		}
		unreadableFiles.Expected(t, dir, errors.Join(failures...))
	})
}

// file returns the error of reading a file. Many tables of other projects come without their data files.
func (c *comparison) file(t *testing.T, table *Table, store logstore.Store, add *action.Add) error {
	got, positions, err := readAll(t, table, rows.Source{Table: store}, add,
		ReadOptions{Allocator: arrowtest.Allocator(t), Zone: time.UTC})
	if errors.Is(err, logstore.ErrNotFound) || errors.Is(err, action.ErrOutside) {
		return nil
	}
	if err != nil {
		return err
	}
	c.read++
	name, err := action.FileName(add.Path)
	if err != nil {
		t.Fatal(err)
	}
	data, err := store.Open(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	defer data.Close()
	parquet, err := file.NewParquetReader(io.NewSectionReader(data, 0, data.Size()))
	if err != nil {
		t.Fatal(err)
	}
	reader, err := pqarrow.NewFileReader(parquet, pqarrow.ArrowReadProperties{}, memory.DefaultAllocator)
	if err != nil {
		t.Log(err)
		return nil
	}
	all, err := reader.ReadTable(t.Context())
	if err != nil {
		t.Log(err)
		return nil
	}
	for i, f := range table.arrow.Fields() {
		physical := table.schema.Fields[slices.IndexFunc(table.schema.Fields,
			func(s *schema.Field) bool { return s.Name == f.Name })].PhysicalName
		if table.schema.Configuration["delta.columnMapping.mode"] != "" && arrow.IsNested(f.Type.ID()) {
			continue // the names differ
		}
		column := slices.IndexFunc(all.Schema().Fields(), func(f arrow.Field) bool {
			return strings.EqualFold(f.Name, physical)
		})
		if column < 0 || slices.Contains(table.schema.PartitionColumns, f.Name) ||
			!sameShape(all.Schema().Field(column).Type, f.Type) {
			continue
		}
		want, err := array.Concatenate(
			append(all.Column(column).Data().Chunks(), array.MakeArrayOfNull(memory.DefaultAllocator,
				all.Schema().Field(column).Type, 0)), memory.DefaultAllocator)
		if err != nil {
			t.Fatal(err)
		}
		for row, at := range positions {
			if a, b := text(t, got.Column(i), row), text(t, want, int(at)); a != b {
				t.Errorf("%s, column %s, row %d: got %s, want %s", add.Path, f.Name, at, a, b)
				break
			}
		}
		c.columns++
	}
	return nil
}

// sameShape reports whether the type of a column has not changed since the file was written.
func sameShape(a, b arrow.DataType) bool {
	x, ok := a.(*arrow.StructType)
	return a.ID() == b.ID() && (!ok || x.NumFields() == b.(*arrow.StructType).NumFields())
}

// text returns a value as JSON.
func text(t *testing.T, a arrow.Array, i int) string {
	t.Helper()
	if times, ok := a.(*array.Timestamp); ok && a.IsValid(i) { // old files don't say that their times are in UTC
		return times.Value(i).ToTime(a.DataType().(*arrow.TimestampType).Unit).String()
	}
	var b bytes.Buffer
	value := withDecodedVariants(t, a.GetOneForMarshal(i))
	if err := json.NewEncoder(&b).Encode(value); err != nil {
		return a.ValueStr(i) // NaN
	}
	return b.String()
}

// withDecodedVariants replaces variants in the stored form by their values, as Arrow's reader returns them.
func withDecodedVariants(t *testing.T, value any) any {
	fields, _ := value.(map[string]any)
	metadata, hasMetadata := fields["metadata"].([]byte)
	if encoded, ok := fields["value"].([]byte); ok && hasMetadata && len(fields) == 2 {
		decoded, err := variant.New(metadata, encoded)
		if err != nil {
			t.Fatal(err)
		}
		return decoded
	}
	for name, field := range fields {
		fields[name] = withDecodedVariants(t, field)
	}
	return value
}
