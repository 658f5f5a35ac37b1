package skipping

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

type dice struct{ *rand.Rand }

func (r dice) oneIn(n int) bool { return r.IntN(n) == 0 }

func pick[T any](r dice, from ...T) T { return from[r.IntN(len(from))] }

// anyRank returns a value of a domain. It prefers the ends of the scale, where the difficult values are.
func (r dice) anyRank(d domain) int {
	for {
		n := len(d.values)
		if rank := pick(r, r.IntN(n), r.IntN(7), n-1-r.IntN(7)); d.holds(rank) {
			return rank
		}
	}
}

// near returns a value of a domain that is usually a given one or its neighbor, and sometimes NULL.
func (r dice) near(d domain, rank int) int {
	if r.oneIn(12) {
		return null
	}
	if rank += pick(r, -1, 0, 0, 1); d.holds(rank) {
		return rank
	}
	return r.anyRank(d)
}

const numColumns = 4

// A column is a leaf of the schema. Each has a top-level field to itself.
type column struct {
	domain                     // as the files have it
	current           string   // the type in the schema
	logical, physical []string // paths
	partition         bool
}

type rankedRow struct {
	ranks [numColumns]int
	file  string
}

type object = map[string]any

// A table is empty at version 0. All its rows come from winners.
type table struct {
	dice
	zone     *time.Location
	columns  []column
	protocol *action.Protocol
	metadata *action.Metadata
	store    *storetest.Mem
	winners  []*conflict.Winner
	live     []rankedRow
}

func newTable(ctx context.Context, r dice) *table {
	t := &table{dice: r, zone: pick(r, zones...), store: &storetest.Mem{}}
	t.define()
	t.commit(ctx, 0, t.protocol, t.metadata)
	for version := range 1 + r.Int64N(3) {
		info := &action.CommitInfo{}
		info.SetString("engineInfo", pick(r, "Apache-Spark/4.1.0 Delta-Lake/4.4.0", "another writer"))
		actions := []action.Action{info}
		for file := range 1 + r.IntN(2) {
			actions = append(actions, t.addFile(ctx, fmt.Sprintf("%d-%d.parquet", version, file)))
		}
		t.winners = append(t.winners, must(conflict.ParseWinner(version+1, t.commit(ctx, version+1, actions...))))
	}
	if r.oneIn(3) {
		must(maintenance.Checkpoint(ctx, t.log(), maintenance.CheckpointOptions{Zone: t.zone}))
	}
	return t
}

func (t *table) log() *deltalog.Log { return deltalog.Open(t.store, deltalog.Options{}) }

func (t *table) open(ctx context.Context, name string) (conflict.File, error) {
	data, _, err := t.store.Get(ctx, name, 1<<20)
	return bytes.NewReader(data), err
}

func (t *table) commit(ctx context.Context, version int64, actions ...action.Action) (data []byte) {
	for _, a := range actions {
		data = append(action.Append(data, a), '\n')
	}
	return must(data, t.store.Put(ctx, deltalog.CommitName(version), data))
}

// define chooses the columns. Nested fields have the names of top-level ones, and under column mapping each has the
// physical name of another. So a lookup by the wrong name finds statistics, but the wrong ones.
func (t *table) define() {
	features := []string{"columnMapping", "deletionVectors", "timestampNtz", "typeWidening"}
	t.protocol = &action.Protocol{
		MinReaderVersion: 3, MinWriterVersion: 7,
		ReaderFeatures: features, WriterFeatures: append(features, "collations", "domainMetadata"),
	}
	shift := t.IntN(2)
	t.metadata = &action.Metadata{ID: "t", Configuration: map[string]string{
		"delta.columnMapping.mode":            []string{"none", "name"}[shift],
		"delta.checkpoint.writeStatsAsStruct": "true",
		"delta.checkpoint.writeStatsAsJson":   pick(t.dice, "true", "false"),
	}}
	var fields []object
	for i := range numColumns {
		s := pick(t.dice, scales...)
		c := column{domain: domain{s, pick(t.dice, s.types...), t.zone}}
		c.current = c.typ
		if wider, ok := widenings[c.typ]; ok && t.oneIn(3) {
			c.current = wider
		}
		for level := range pick(t.dice, 1, 1, 2, 3) {
			c.logical = append(c.logical, fmt.Sprint("c", (i+level)%numColumns))
			c.physical = append(c.physical, fmt.Sprint("c", (i+level+shift)%numColumns))
		}
		c.partition = i > 0 && len(c.logical) == 1 && t.oneIn(2)
		if c.partition {
			t.metadata.PartitionColumns = append(t.metadata.PartitionColumns, c.logical[0])
		}
		t.columns = append(t.columns, c)
		fields = append(fields, c.field(0, 1+10*i))
	}
	t.metadata.SchemaString = string(must(json.Marshal(object{"type": "struct", "fields": fields})))
}

// field returns the schema of a column from some level of its path on.
func (c column) field(level, id int) object {
	metadata := object{"delta.columnMapping.id": id, "delta.columnMapping.physicalName": c.physical[level]}
	f := object{"name": c.logical[level], "type": c.current, "nullable": true, "metadata": metadata}
	switch {
	case level+1 < len(c.logical):
		f["type"] = object{"type": "struct", "fields": []object{c.field(level+1, id+1)}}
	case c.collated:
		metadata["__COLLATIONS"] = object{c.logical[level]: "spark.UTF8_LCASE"}
	case c.current != c.typ:
		metadata["delta.typeChanges"] = []object{{"fromType": c.typ, "toType": c.current}}
	}
	return f
}

// nested returns a value below a path.
func nested(path []string, v any) any {
	for _, name := range slices.Backward(path) {
		v = object{name: v}
	}
	return v
}

type statistics struct {
	NumRecords  int    `json:"numRecords"`
	MinValues   object `json:"minValues"`
	MaxValues   object `json:"maxValues"`
	NullCount   object `json:"nullCount"`
	TightBounds bool   `json:"tightBounds"`
}

func (s *statistics) add(c column, ranks []int) {
	name, below := c.physical[0], c.physical[1:]
	present := slices.DeleteFunc(slices.Clone(ranks), func(rank int) bool { return rank == null })
	s.NullCount[name] = nested(below, len(ranks)-len(present))
	if len(present) > 0 {
		s.MinValues[name] = nested(below, c.bound(slices.Min(present), false))
		s.MaxValues[name] = nested(below, c.bound(slices.Max(present), true))
	}
}

// addFile writes a file of a few similar rows. Its first row may be deleted.
func (t *table) addFile(ctx context.Context, path string) *action.Add {
	rows := slices.Repeat([]rankedRow{{file: path}}, 1+t.IntN(4))
	add := &action.Add{Path: path, DataChange: true, PartitionValues: map[string]*string{}}
	stats := statistics{len(rows), object{}, object{}, object{}, len(rows) == 1 || !t.oneIn(3)}
	var names []string
	var arrays []arrow.Array
	for i, c := range t.columns {
		center := t.near(c.domain, t.anyRank(c.domain))
		ranks := slices.Repeat([]int{center}, len(rows))
		for j := range rows {
			if !c.partition && center != null {
				ranks[j] = t.near(c.domain, center)
			}
			rows[j].ranks[i] = ranks[j]
		}
		if c.partition {
			add.PartitionValues[c.physical[0]] = c.partitionValue(center)
			continue
		}
		stats.add(c, ranks)
		names = append(names, c.physical[0])
		arrays = append(arrays, t.stored(c, ranks))
	}
	add.Stats = string(must(json.Marshal(stats)))
	add.Size = t.write(ctx, path, batchOf(names, arrays))
	if !stats.TightBounds {
		first := []*deletionvector.Vector{deletionvector.Of(0)}
		_, descriptors, err := deletionvector.Pack(first, deletionvector.PackOptions{Inline: 100})
		add.DeletionVector = &must(descriptors, err)[0]
		rows = rows[1:]
	}
	t.live = append(t.live, rows...)
	return add
}

// stored returns the top-level array of a column. A NULL may be that of the leaf, or of any struct around it.
func (t *table) stored(c column, ranks []int) arrow.Array {
	typ := arrowTypes[c.typ]
	for _, name := range slices.Backward(c.physical[1:]) {
		typ = arrow.StructOf(arrow.Field{Name: name, Type: typ, Nullable: true})
	}
	var cells []any
	for _, rank := range ranks {
		below := c.physical[1:]
		if rank == null {
			below = below[:t.IntN(len(below)+1)]
		}
		cells = append(cells, nested(below, c.cell(rank)))
	}
	return arrayOf(typ, cells)
}

func batchOf(names []string, arrays []arrow.Array) arrow.RecordBatch {
	var fields []arrow.Field
	for i, a := range arrays {
		fields = append(fields, arrow.Field{Name: names[i], Type: a.DataType(), Nullable: true})
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), arrays, int64(arrays[0].Len()))
}

func (t *table) write(ctx context.Context, path string, batch arrow.RecordBatch) (size int64) {
	const groupRows = 2
	var file bytes.Buffer
	rows := array.NewTableFromRecords(batch.Schema(), []arrow.RecordBatch{batch})
	must(&file, pqarrow.WriteTable(rows, &file, groupRows, nil, pqarrow.DefaultWriterProps()))
	return must(int64(file.Len()), t.store.Put(ctx, path, file.Bytes()))
}
