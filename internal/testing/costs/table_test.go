package costs

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A table is the log of a model. Only the checkpoint has its first files, so a scan that falls back on the commits
// gives a wrong answer.
type table struct {
	*model
	format format
	store  logstore.Store // on disk, to keep the heap small
	groups []*rowGroup    // of all parts
}

func writeTable(t *testing.T, m *model) *table {
	store := must(logstore.CreateLocal(t.TempDir()))
	t.Cleanup(func() { store.Close() })
	r := m.random("format")
	tb := &table{model: m, format: newFormat(r, m), store: store}
	tb.put(t, deltalog.CommitName(0), tb.definition())
	if tb.format.sidecars {
		tb.writeSidecars(t, tb.parts(r))
	} else {
		tb.writeParts(t, tb.parts(r))
	}
	if m.laterFiles > 0 {
		tb.writeLaterCommits(t)
	}
	return tb
}

func (tb *table) put(t testing.TB, name string, data []byte) {
	check(tb.store.Put(t.Context(), name, data))
}

// definition returns the lines of the protocol and the metadata.
func (tb *table) definition() []byte {
	const (
		field    = `{"name":%q,"type":%q,"nullable":true,"metadata":{}}`
		protocol = `{"protocol":{"minReaderVersion":3,"minWriterVersion":7,"readerFeatures":%s,"writerFeatures":%s}}`
		metadata = `{"metaData":{"id":"costs","format":{"provider":"parquet","options":{}},"schemaString":%q,` +
			`"partitionColumns":["day"],"configuration":{}}}`
	)
	fields := []string{fmt.Sprintf(field, "day", "integer")}
	for column := range tb.columns {
		kind := "long"
		if isString(column) {
			kind = "string"
		}
		fields = append(fields, fmt.Sprintf(field, columnName(column), kind))
	}
	features := `["deletionVectors"]`
	if tb.format.sidecars {
		features = `["deletionVectors","v2Checkpoint"]`
	}
	schema := `{"type":"struct","fields":[` + strings.Join(fields, ",") + `]}`
	return fmt.Appendf(nil, protocol+"\n"+metadata+"\n", features, features, schema)
}

// parts returns the rows of each Parquet file. A row is the number of a file, or negative for a tombstone.
func (tb *table) parts(r *rand.Rand) [][]int {
	rows := make([]int, tb.files+tb.format.tombstones)
	runAt := oneOf(r, 0, tb.files/3, tb.files)
	file := 0
	for i := range rows {
		isTombstone := i >= runAt && i < runAt+tb.format.tombstones
		if tb.format.mixed {
			isTombstone = r.IntN(len(rows)-i) >= tb.files-file
		}
		if isTombstone {
			rows[i] = -1 - i
			continue
		}
		rows[i] = file
		file++
	}
	return slices.Collect(slices.Chunk(rows, len(rows)/tb.format.parts+1))
}

func (tb *table) writeRows(t *testing.T, name string, rows []int) (size int) {
	data := tb.format.encode(tb.model, rows)
	tb.put(t, name, data)
	tb.groups = append(tb.groups, readGroups(name, data, rows)...)
	return len(data)
}

func (tb *table) writeSidecars(t *testing.T, parts [][]int) {
	top := fmt.Appendln(tb.definition(), `{"checkpointMetadata":{"version":0}}`)
	for i, rows := range parts {
		size := tb.writeRows(t, fmt.Sprintf("%s/_sidecars/%d.parquet", deltalog.Dir, i), rows)
		top = fmt.Appendf(top, `{"sidecar":{"path":"%d.parquet","sizeInBytes":%d,"modificationTime":1}}`+"\n", i, size)
	}
	tb.put(t, checkpointPrefix+"11111111-1111-4111-8111-111111111111.json", top)
}

const checkpointPrefix = deltalog.Dir + "/00000000000000000000.checkpoint."

// writeParts writes a multi-part checkpoint. Its first part is the library's checkpoint of the empty table.
func (tb *table) writeParts(t *testing.T, parts [][]int) {
	ctx := t.Context()
	empty := must(deltalog.Open(tb.store, deltalog.Options{}).Snapshot(ctx, deltalog.SnapshotOptions{}))
	defer empty.Close()
	scratch := new(storetest.Mem)
	must(checkpoint.Write(ctx, scratch, must(empty.State(ctx)), checkpoint.WriteOptions{}))
	first, _, err := scratch.Get(ctx, checkpointPrefix+"parquet", 1<<20)
	check(err)
	name := func(part int) string {
		return fmt.Sprintf("%s%010d.%010d.parquet", checkpointPrefix, part, len(parts)+1)
	}
	tb.put(t, name(1), first)
	for i, rows := range parts {
		tb.writeRows(t, name(i+2), rows)
	}
}

func (tb *table) writeLaterCommits(t testing.TB) {
	removes := fmt.Appendln(nil, `{"commitInfo":{}}`)
	var adds []byte
	for file := range tb.files + tb.laterFiles {
		switch {
		case file >= tb.files:
			adds = appendLine(adds, tb.add(file))
		case tb.isRemoved(file):
			add := tb.briefAdd(file)
			removes = appendLine(removes, &action.Remove{Path: add.Path, DeletionVector: add.DeletionVector})
		}
	}
	tb.put(t, deltalog.CommitName(1), removes)
	tb.put(t, deltalog.CommitName(2), adds)
}

func appendLine(dst []byte, a action.Action) []byte { return append(action.Append(dst, a), '\n') }
