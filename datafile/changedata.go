package datafile

import (
	"encoding/json"
	"fmt"

	"github.com/deltaskip/deltaskip/action"
)

// NewChangeData is like [NewStored], for the change data files of a table. They have the table's columns, and then the
// column _change_type.
func NewChangeData(p *action.Protocol, m *action.Metadata) (*Table, error) {
	var s map[string]json.RawMessage
	var fields []json.RawMessage
	err := json.Unmarshal([]byte(m.SchemaString), &s)
	if err == nil {
		err = json.Unmarshal(s["fields"], &fields)
	}
	if err != nil {
		return nil, fmt.Errorf("the table's schema: %w", err)
	}
	fields = append(fields, json.RawMessage(`{"name":"_change_type","type":"string","nullable":true,`+
		`"metadata":{"delta.columnMapping.physicalName":"_change_type"}}`))
	extended := *m
	s["fields"], _ = json.Marshal(fields) // valid JSON always marshals
	text, _ := json.Marshal(s)
	extended.SchemaString = string(text)
	return NewStored(p, &extended)
}
