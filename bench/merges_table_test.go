package bench

import (
	"crypto/rand"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/workload"
)

// This file has the table of BenchmarkMerges. Each file has a range of ids of its own, and stands for a counter. The
// file's path has the counter's number and its value.

// The table is partitioned by a timestamp, so its paths have escapes.
const (
	hourColumn = "hour"
	hours      = 240
)

// hourOf returns the partition value of a counter.
func hourOf(counter int) string {
	return workload.Epoch.Add(time.Duration(counter%hours) * time.Hour).Format(time.DateTime)
}

// escapeHour spells a timestamp as Spark does in a path.
var escapeHour = strings.NewReplacer(" ", "%20", ":", "%253A").Replace

func counterPath(counter, value int) string {
	folder := hourColumn + "=" + escapeHour(hourOf(counter))
	return fmt.Sprintf("%s/part-%d-%d-%s.c000.snappy.parquet", folder, counter, value, rand.Text())
}

// counterOf returns the counter of a file, and its value. It fails if the path and the statistics disagree.
func counterOf(file *action.Add) (counter, value int, err error) {
	if _, err := fmt.Fscanf(strings.NewReader(path.Base(file.Path)), "part-%d-%d-", &counter, &value); err != nil {
		return 0, 0, fmt.Errorf("%s: %w", file.Path, err)
	}
	if !strings.Contains(file.Stats, fmt.Sprintf(`"minValues":{"id":%d,`, counter*workload.RowsPerFile)) {
		return 0, 0, fmt.Errorf("%s has the statistics %s", file.Path, file.Stats)
	}
	return counter, value, nil
}

// A naming says how the files of a table show their counters.
type naming struct {
	path    func(counter, value int) string
	counter func(*action.Add) (counter, value int, err error)
}

// hourlyNames is the naming of the table of createCounters.
var hourlyNames = naming{path: counterPath, counter: counterOf}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// sparkSchema has the columns of a checkpoint that the table needs.
var sparkSchema = func() *arrow.Schema {
	field := func(name string, t arrow.DataType) arrow.Field {
		return arrow.Field{Name: name, Type: t, Nullable: true}
	}
	text := arrow.BinaryTypes.String
	texts := arrow.MapOf(text, text)
	return arrow.NewSchema([]arrow.Field{
		field("add", arrow.StructOf(
			field("path", text),
			field("partitionValues", texts),
			field("size", arrow.PrimitiveTypes.Int64),
			field("modificationTime", arrow.PrimitiveTypes.Int64),
			field("dataChange", arrow.FixedWidthTypes.Boolean),
			field("stats", text),
		)),
		field("metaData", arrow.StructOf(
			field("id", text),
			field("format", arrow.StructOf(field("provider", text))),
			field("schemaString", text),
			field("partitionColumns", arrow.ListOf(text)),
			field("configuration", texts),
		)),
		field("protocol", arrow.StructOf(
			field("minReaderVersion", arrow.PrimitiveTypes.Int32),
			field("minWriterVersion", arrow.PrimitiveTypes.Int32),
			field("readerFeatures", arrow.ListOf(text)),
			field("writerFeatures", arrow.ListOf(text)),
		)),
	}, nil)
}()

// sparkGroupRows is about how many adds of 32 columns fit into Spark's row groups of 128 MiB.
const sparkGroupRows = 100_000

// createCounters writes a log whose counters are 0 at version 1, and returns the table's folder.
//
// Its checkpoint is laid out like Spark's: the files are in random order, and their statistics are JSON in pages of a
// megabyte, compressed with Snappy. So a reader of one add has to decompress hundreds of others.
func createCounters(b *testing.B, counters int) string {
	w := workload.Workload{Adds: counters, Wide: true, Shuffled: true, Seed: 1}
	metadata := must(w.Metadata())
	metadata.Configuration[conflict.SharedVersionsProperty] = "true"
	field := fmt.Sprintf(`,{"name":%q,"type":"timestamp","nullable":true,"metadata":{}}]}`, hourColumn)
	metadata.SchemaString = strings.TrimSuffix(metadata.SchemaString, "]}") + field
	dir := b.TempDir()
	create := func(name string, data []byte) {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o666); err != nil {
			b.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(dir, deltalog.Dir), 0o777); err != nil {
		b.Fatal(err)
	}
	name := filepath.Join(dir, deltalog.Dir, checkpoint.Name{Version: 1}.String())
	if err := writeLikeSpark(name, w, metadata); err != nil {
		b.Fatal(err)
	}
	last := checkpoint.LastCheckpoint{Version: 1, Size: int64(counters) + 2, SizeInBytes: must(os.Stat(name)).Size()}
	create(deltalog.Dir+"/_last_checkpoint", last.Append(nil))
	create(deltalog.CommitName(1), []byte(`{"commitInfo":{"operation":"WRITE"}}`+"\n"))
	return dir
}

// writeLikeSpark writes the checkpoint of a workload.
func writeLikeSpark(name string, w workload.Workload, metadata *action.Metadata) error {
	file := must(os.Create(name))
	defer file.Close() // after an error; the writer closes it otherwise
	properties := parquet.NewWriterProperties(
		parquet.WithCompression(compress.Codecs.Snappy),
		parquet.WithDataPageSize(1<<20),
		parquet.WithBatchSize(100), // Spark looks at the size of a page this often
		parquet.WithMaxRowGroupLength(sparkGroupRows),
		parquet.WithPageIndexEnabled(true),
		parquet.WithDictionaryFor("add.path", false), // Spark gives up dictionaries that save nothing
		parquet.WithDictionaryFor("add.stats", false),
		parquet.WithDictionaryFor("add.size", false),
		parquet.WithDictionaryFor("add.modificationTime", false),
	)
	writer := must(pqarrow.NewFileWriter(sparkSchema, file, properties, pqarrow.DefaultWriterProps()))
	rows := array.NewRecordBuilder(memory.DefaultAllocator, sparkSchema)
	defer rows.Release()
	flush := func() error {
		batch := rows.NewRecordBatch()
		defer batch.Release()
		return writer.WriteBuffered(batch)
	}
	for _, line := range [][]byte{action.Append(nil, w.Protocol()), metadataRow(metadata)} {
		if err := rows.UnmarshalJSON(line); err != nil {
			return err
		}
	}
	const batchRows = 1000
	for add := range must(w.Files()) {
		appendCounter(rows, add)
		if rows.Field(0).Len() < batchRows {
			continue
		}
		if err := flush(); err != nil {
			return err
		}
	}
	if err := flush(); err != nil {
		return err
	}
	return writer.Close()
}

// metadataRow spells the metadata as Arrow reads it, for which a map is a list of entries.
func metadataRow(m *action.Metadata) []byte {
	var entries []string
	for key, value := range m.Configuration {
		entries = append(entries, fmt.Sprintf(`{"key":%q,"value":%q}`, key, value))
	}
	return fmt.Appendf(nil,
		`{"metaData":{"id":%q,"format":{"provider":"parquet"},"schemaString":%q,"partitionColumns":[%q],`+
			`"configuration":[%s]}}`,
		m.ID, m.SchemaString, hourColumn, strings.Join(entries, ","))
}

// appendCounter appends a row of sparkSchema for a file of a workload.
func appendCounter(rows *array.RecordBuilder, add *action.Add) {
	firstID := must(strconv.Atoi(string(colstats.Statistics(add.Stats).Value("minValues", "id"))))
	counter := firstID / workload.RowsPerFile
	adds := rows.Field(0).(*array.StructBuilder)
	adds.Append(true)
	adds.FieldBuilder(0).(*array.StringBuilder).Append(counterPath(counter, 0))
	partition := adds.FieldBuilder(1).(*array.MapBuilder)
	partition.Append(true)
	partition.KeyBuilder().(*array.StringBuilder).Append(hourColumn)
	partition.ItemBuilder().(*array.StringBuilder).Append(hourOf(counter))
	adds.FieldBuilder(2).(*array.Int64Builder).Append(add.Size)
	adds.FieldBuilder(3).(*array.Int64Builder).Append(add.ModificationTime)
	adds.FieldBuilder(4).(*array.BooleanBuilder).Append(false)
	adds.FieldBuilder(5).(*array.StringBuilder).Append(add.Stats)
	for _, other := range rows.Fields()[1:] {
		other.AppendNull()
	}
}

// verifyCounters fails unless a new snapshot has exactly one file for each counter, with the wanted value.
func verifyCounters(b *testing.B, dir string, names naming, want []int) {
	s := must(openLog(b, dir, 0).Snapshot(b.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	found := make([]int, len(want))
	for file, err := range must(s.State(b.Context())).Adds {
		if err != nil {
			b.Fatal(err)
		}
		counter, value, err := names.counter(file)
		if err != nil {
			b.Fatal(err)
		}
		if value != want[counter] {
			b.Fatalf("counter %d is %d after %d acknowledged MERGEs", counter, value, want[counter])
		}
		found[counter]++
	}
	for counter, files := range found {
		if files != 1 {
			b.Fatalf("counter %d has %d files", counter, files)
		}
	}
}
