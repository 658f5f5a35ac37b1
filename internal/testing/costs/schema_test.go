package costs

import (
	"strconv"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/schema"
)

// A generator makes the values of a leaf. Booleans need none, because they are all false.
type generator struct {
	number func(file int) int64
	text   func(dst []byte, file int) []byte
}

// generators has the generator of each leaf of a schema. Its methods make the leaves.
type generators map[schema.Node]generator

var optional = parquet.Repetitions.Optional

func (g generators) long(name string, value func(int) int64) schema.Node {
	node := schema.NewInt64Node(name, optional, -1)
	g[node] = generator{number: value}
	return node
}

func (g generators) integer(name string, value func(int) int64) schema.Node {
	node := schema.NewInt32Node(name, optional, -1)
	g[node] = generator{number: value}
	return node
}

func (g generators) text(name string, value func([]byte, int) []byte) schema.Node {
	repetition := optional
	if name == "key" {
		repetition = parquet.Repetitions.Required
	}
	logical := schema.StringLogicalType{}
	node := must(schema.NewPrimitiveNodeLogical(name, repetition, logical, parquet.Types.ByteArray, -1, -1))
	g[node] = generator{text: value}
	return node
}

func (g generators) constant(name, value string) schema.Node {
	return g.text(name, func(dst []byte, _ int) []byte { return append(dst, value...) })
}

func group(name string, fields ...schema.Node) schema.Node {
	return must(schema.NewGroupNode(name, optional, fields, -1))
}

func mapOf(name string, key, value schema.Node) schema.Node {
	pairs := must(schema.NewGroupNode("key_value", parquet.Repetitions.Repeated, schema.FieldList{key, value}, -1))
	return must(schema.NewGroupNodeLogical(name, optional, schema.FieldList{pairs}, schema.MapLogicalType{}, -1))
}

// checkpoint returns the schema of a model's checkpoint.
func (g generators) checkpoint(m *model) *schema.GroupNode {
	day := func(file int) int64 { return m.rank(file, dayColumn) }
	dayText := func(dst []byte, file int) []byte { return strconv.AppendInt(dst, day(file), 10) }
	add := []schema.Node{
		g.text("path", m.appendPath),
		mapOf("partitionValues", g.constant("key", "day"), g.text("value", dayText)),
		g.long("size", m.size),
		g.long("modificationTime", modificationTime),
		schema.NewBooleanNode("dataChange", optional, -1),
		group("deletionVector",
			g.constant("storageType", "u"),
			g.text("pathOrInlineDv", m.appendVectorID),
			g.integer("offset", vectorOffset),
			g.integer("sizeInBytes", vectorBytes),
			g.long("cardinality", deletedRows)),
	}
	if m.rowIDs {
		add = append(add, g.long("baseRowId", baseRowID), g.long("defaultRowCommitVersion", commitVersion))
	}
	if m.tags {
		add = append(add, mapOf("tags", g.constant("key", "origin"), g.text("value", m.appendTag)))
	}
	if m.texts {
		add = append(add, g.text("stats", m.appendStats))
	}
	if m.typedDays {
		add = append(add, group("partitionValues_parsed", g.integer("day", day)))
	}
	if m.structs {
		add = append(add, g.structs(m))
	}
	removedPath := func(dst []byte, row int) []byte { return m.appendString(dst, row, pathField) }
	actions := schema.FieldList{group("add", add...), group("remove", g.text("path", removedPath))}
	return must(schema.NewGroupNode("schema", parquet.Repetitions.Required, actions, -1))
}

func (g generators) structs(m *model) schema.Node {
	members := []schema.Node{g.long("numRecords", m.records)}
	for _, s := range statistics {
		var leaves []schema.Node
		for column := range m.columns {
			if s.isBound && isString(column) {
				value := func(dst []byte, file int) []byte { return m.appendString(dst, file, column) }
				leaves = append(leaves, g.text(columnName(column), value))
				continue
			}
			value := func(file int) int64 { return s.value(m, file, column) }
			leaves = append(leaves, g.long(columnName(column), value))
		}
		members = append(members, group(s.name, leaves...))
	}
	return group("stats_parsed", members...)
}
