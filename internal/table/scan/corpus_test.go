package scan_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/variant"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
	"github.com/deltaskip/deltaskip/logstore"
)

var answers = flag.String("answers", "", "rewrite "+goldenFile+" from this output folder of testdata/answers.py")

// goldenFile has a line for each version of a table: its name, the program that read it, and the digest of its rows.
const goldenFile = "testdata/golden.txt"

// refusedBySpark are versions that delta-rs reads. Their logs have a gap, an unknown feature or indented JSON.
var refusedBySpark = []string{
	"delta-rs-err/table_c@0", "delta-rs-err/table_h@0", "delta-rs-err/table_i@0",
	"duckdb-delta/inlined__null_constraints_lists@0", "duckdb-delta/inlined__null_constraints_lists@newest",
}

// TestGoldenTablesReadAsInOtherPrograms includes the tables of the Delta Acceptance Testing project, with their
// expected rows. Invariant 1.
func TestGoldenTablesReadAsInOtherPrograms(t *testing.T) {
	dir := corpus.Dir(t, "golden")
	if *answers != "" {
		rewriteGolden(t)
	}
	golden, err := os.ReadFile(goldenFile)
	must(t, err)
	for i, line := range slices.Collect(strings.Lines(string(golden))) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		if n, _ := strconv.Atoi(strings.Fields(fields[2])[0]); n > 10_000 && !allcases.Wanted() ||
			!allcases.Includes(5, i) {
			continue
		}
		got, err := readGolden(t, dir, fields[0])
		if slices.Contains(refusedBySpark, fields[0]) {
			if err == nil {
				t.Errorf("%s: got %s, but Spark refuses the table", fields[0], got)
			}
		} else if err != nil || got != fields[2] {
			t.Errorf("%s: got %s, %v; %s has %s", fields[0], got, err, fields[1], fields[2])
		}
	}
}

// readGolden returns the digest of a version such as dat/cdf@0 or dat/cdf@newest.
func readGolden(t *testing.T, dir, name string) (string, error) {
	folder, version, _ := strings.Cut(name, "@")
	if folder == "dat/basic_append" { // the corpus has each log only once
		folder = "delta-kernel-bench/basic_append"
	}
	store, err := logstore.OpenLocal(filepath.Join(dir, folder))
	if err != nil {
		return "", err
	}
	defer store.Close()
	o := deltaskip.Options{Zone: time.UTC}
	o.Commit.SkipProbe = true // write nothing to the corpus
	table, err := deltaskip.Open(t.Context(), store, o)
	if err != nil {
		return "", err
	}
	defer table.Close()
	q := deltaskip.Query{Allocator: arrowtest.Allocator(t)}
	if n, err := strconv.ParseInt(version, 10, 64); err == nil {
		q.Version = &n
	}
	text, err := digest(t, table.Scan(t.Context(), q))
	if err != nil {
		return "", err
	}
	if q.Version == nil {
		_, r, err := ids(t, table, deltaskip.Where("false"))
		s, errSnapshot := table.Snapshot(t.Context())
		must(t, errors.Join(err, errSnapshot))
		defer s.Close()
		if size, err := s.Size(t.Context()); size.Files > 0 && r.Stats().Files.Skipped != size.Files {
			return "", fmt.Errorf("%v, but the table has %d files (%v)", r.Stats(), size.Files, err)
		}
	}
	if n, err := table.Count(t.Context(), q); !strings.HasPrefix(text, fmt.Sprint(n, " rows")) {
		return "", fmt.Errorf("counted %d rows (%v), but scanned %s", n, err, text)
	}
	return text, nil
}

func rewriteGolden(t *testing.T) {
	lines := map[string]string{}
	for _, program := range []string{"delta-rs", "spark", "dat"} { // a later one overrules an earlier one
		files, err := filepath.Glob(filepath.Join(*answers, program, "*", "*"))
		must(t, err)
		for _, file := range files {
			data, err := os.ReadFile(file)
			must(t, err)
			r, err := ipc.NewReader(bytes.NewReader(data))
			must(t, err)
			text, err := digest(t, array.IterFromReader(r))
			must(t, err)
			name := filepath.Base(filepath.Dir(file)) + "/" + filepath.Base(file)
			lines[name] = name + "\t" + program + "\t" + text + "\n"
		}
	}
	must(t, os.WriteFile(goldenFile, []byte(strings.Join(slices.Sorted(maps.Values(lines)), "")), 0o666))
}

// digest describes rows in any order, and in any representation.
func digest(t *testing.T, batches iter.Seq2[arrow.RecordBatch, error]) (string, error) {
	var rows []string
	for batch, err := range batches {
		if err != nil {
			return "", err
		}
		all := array.RecordToStructArray(batch)
		plain, err := datacolumn.Plain(all, memory.DefaultAllocator)
		all.Release()
		must(t, err)
		for i := range plain.Len() {
			rows = append(rows, valueText(plain, i))
		}
		plain.Release()
	}
	slices.Sort(rows)
	return fmt.Sprintf("%d rows %.6x", len(rows), sha256.Sum256([]byte(strings.Join(rows, "\n")))), nil
}

// valueText returns a value of a plain array. It leaves out fields that are NULL, because we leave out void ones.
func valueText(a arrow.Array, i int) string {
	if a.DataType().ID() == arrow.NULL || a.IsNull(i) {
		return "NULL"
	}
	var parts []string
	switch a := a.(type) {
	case *array.Struct:
		bytesOf := map[string][]byte{}
		for f, field := range a.DataType().(*arrow.StructType).Fields() {
			if text := valueText(a.Field(f), i); text != "NULL" {
				parts = append(parts, field.Name+"="+text)
			}
			if b, ok := a.Field(f).(*array.Binary); ok && a.NumField() == 2 {
				bytesOf[field.Name] = b.Value(i)
			}
		}
		if v, err := variant.New(bytesOf["metadata"], bytesOf["value"]); err == nil { // it has many encodings
			return v.String()
		}
		slices.Sort(parts)
	case array.ListLike:
		for from, to := a.ValueOffsets(i); from < to; from++ {
			parts = append(parts, valueText(a.ListValues(), int(from)))
		}
		if a.DataType().ID() == arrow.MAP {
			slices.Sort(parts)
		}
	case *array.Timestamp:
		return a.Value(i).ToTime(a.DataType().(*arrow.TimestampType).Unit).Format(time.RFC3339Nano)
	default:
		return strconv.Quote(a.ValueStr(i))
	}
	return "{" + strings.Join(parts, " ") + "}"
}
