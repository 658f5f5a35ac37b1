package checkpoint_test

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/schema"
)

func TestAnAddAlwaysHasAMapOfPartitionValues(t *testing.T) {
	m := &action.Metadata{SchemaString: `{"type":"struct","fields":[{"name":"id","type":"long"}]}`}
	table, err := schema.Parse(m.SchemaString, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	store := &storetest.Mem{}
	state := &checkpoint.State{
		Protocol: &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}, Metadata: m, Table: table,
		Adds: each([]*action.Add{{Path: "nil"}, {Path: "empty", PartitionValues: map[string]*string{}}}),
	}
	if _, err := checkpoint.Write(t.Context(), store, state, checkpoint.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	rows := readByArrow(t, store)
	withMap := 0
	for _, chunk := range rows.Column(rows.Schema().FieldIndices("add")[0]).Data().Chunks() {
		values := chunk.(*array.Struct).Field(1).(*array.Map)
		withMap += values.Len() - values.NullN()
	}
	if withMap != 2 {
		t.Errorf("%d adds have a map, want 2", withMap)
	}
}
