package maintenance_test

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

const sidecarDir = deltalog.Dir + "/_sidecars"

// A fileSet has the contents of some files, by name.
type fileSet map[string][]byte

func filesIn(store *storetest.Mem) fileSet {
	files := fileSet{}
	for e, err := range store.Walk(context.Background(), func(string) bool { return false }) {
		data, _, err := store.Get(context.Background(), must(e, err).Name, e.Size)
		files[e.Name] = must(data, err)
	}
	return files
}

// find returns the first name that contains a text.
func (f fileSet) find(text string) string {
	names := slices.Sorted(maps.Keys(f))
	return names[slices.IndexFunc(names, func(name string) bool { return strings.Contains(name, text) })]
}

// without returns a copy that lacks the file that find returns.
func (f fileSet) without(text string) fileSet {
	rest := maps.Clone(f)
	delete(rest, f.find(text))
	return rest
}

// A checkpointForm is what a writer of checkpoints has left in the log.
type checkpointForm struct {
	name    string
	files   fileSet
	whole   bool // readers can begin with it
	damaged bool // maintenance may warn of it
}

func checkpointFiles(state *checkpoint.State, o checkpoint.WriteOptions) fileSet {
	var store storetest.Mem
	must(checkpoint.Write(context.Background(), &store, state, o))
	return filesIn(&store)
}

// classicForms returns the checkpoints of a table without the feature v2Checkpoint.
func classicForms(state *checkpoint.State) []checkpointForm {
	const first, second = "checkpoint.0000000001", "checkpoint.0000000002"
	classic := checkpointFiles(state, checkpoint.WriteOptions{})
	name := classic.find(".parquet")
	parts := checkpointFiles(state, checkpoint.WriteOptions{Parts: 2})
	unfinished := parts.without(hintFile)
	twoAttempts := checkpointFiles(state, checkpoint.WriteOptions{Parts: 3}).without(hintFile).without(second)
	maps.Copy(twoAttempts, unfinished.without(first))
	return []checkpointForm{
		{name: "none"},
		{name: "classic", files: classic, whole: true},
		{name: "truncated", files: fileSet{name: classic[name][:len(classic[name])/2]}, damaged: true},
		{name: "both parts", files: parts, whole: true},
		{name: "first part", files: unfinished.without(second)},
		{name: "second part", files: unfinished.without(first)},
		{name: "parts of two attempts", files: twoAttempts},
	}
}

// v2Forms returns the checkpoints of a table with that feature.
func v2Forms(state *checkpoint.State) []checkpointForm {
	asJSON := checkpointFiles(state, checkpoint.WriteOptions{V2: true})
	top := asJSON.find(".json")
	sidecars := asJSON.without(hintFile).without(top)
	asParquet := maps.Clone(sidecars)
	asParquet[strings.TrimSuffix(top, "json")+"parquet"] = topLevelAsParquet(asJSON[top])
	ofAdds := firstSidecar(asJSON[top])
	return []checkpointForm{
		{name: "none"},
		{name: "classic", files: checkpointFiles(state, checkpoint.WriteOptions{}), whole: true},
		{name: "JSON", files: asJSON, whole: true},
		{name: "JSON that lacks a sidecar", files: asJSON.without(ofAdds)},
		{name: "Parquet", files: asParquet, whole: true},
		{name: "Parquet that lacks a sidecar", files: asParquet.without(ofAdds)},
		{name: "only sidecars", files: sidecars},
	}
}

// rivalForms has two V2 checkpoints of one version, each with its own sidecars.
func rivalForms(state *checkpoint.State) []checkpointForm {
	both := checkpointFiles(state, checkpoint.WriteOptions{V2: true})
	maps.Copy(both, checkpointFiles(state, checkpoint.WriteOptions{V2: true}))
	return []checkpointForm{
		{name: "none"},
		{name: "two writers", files: both, whole: true},
	}
}

func firstSidecar(topLevel []byte) string {
	_, rest, _ := strings.Cut(string(topLevel), `{"sidecar":{"path":"`)
	name, _, _ := strings.Cut(rest, `"`)
	return sidecarDir + "/" + name
}

// topLevelAsParquet converts the top-level file of a V2 checkpoint. This library only writes JSON.
func topLevelAsParquet(text []byte) []byte {
	var rows []any
	for line := range bytes.Lines(text) {
		var row map[string]map[string]any
		must(0, json.Unmarshal(line, &row))
		if metadata, ok := row["metaData"]; ok {
			var entries []any
			for key, value := range metadata["configuration"].(map[string]any) {
				entries = append(entries, map[string]any{"key": key, "value": value})
			}
			metadata["configuration"] = entries
		}
		rows = append(rows, row)
	}
	asArray := bytes.NewReader(must(json.Marshal(rows)))
	record, _, err := array.RecordFromJSON(memory.DefaultAllocator, topLevelSchema(), asArray)
	defer must(record, err).Release()

	var file bytes.Buffer
	w := must(pqarrow.NewFileWriter(record.Schema(), &file, nil, pqarrow.DefaultWriterProps()))
	must(0, w.Write(record))
	must(0, w.Close())
	return file.Bytes()
}

func topLevelSchema() *arrow.Schema {
	field := func(name string, t arrow.DataType) arrow.Field {
		return arrow.Field{Name: name, Type: t, Nullable: true}
	}
	group := func(name string, fields ...arrow.Field) arrow.Field { return field(name, arrow.StructOf(fields...)) }
	text := arrow.BinaryTypes.String
	integer := arrow.PrimitiveTypes.Int32
	long := arrow.PrimitiveTypes.Int64
	return arrow.NewSchema([]arrow.Field{
		group("checkpointMetadata", field("version", long)),
		group("sidecar", field("path", text), field("sizeInBytes", long), field("modificationTime", long)),
		group("protocol",
			field("minReaderVersion", integer), field("readerFeatures", arrow.ListOf(text)),
			field("minWriterVersion", integer), field("writerFeatures", arrow.ListOf(text))),
		group("metaData",
			field("id", text), group("format", field("provider", text)), field("schemaString", text),
			field("partitionColumns", arrow.ListOf(text)), field("configuration", arrow.MapOf(text, text))),
	}, nil)
}
