package kafka_test

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/tidwall/gjson"
	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

type object = map[string]any

// inBothFormats runs a test with events in JSON, and with the same events in Avro.
func inBothFormats(t *testing.T, name string, test func(t *testing.T, r *mirrorRig)) {
	t.Run(name+"/json", func(t *testing.T) { test(t, newMirror(t, 1)) })
	t.Run(name+"/avro", func(t *testing.T) {
		r := newMirror(t, 1)
		r.useAvro()
		test(t, r)
	})
}

// newRegistry gives the sink a schema registry.
func (r *rig) newRegistry() *srfake.Registry {
	registry := srfake.New()
	r.t.Cleanup(registry.Close)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	r.Registry = must(sr.NewClient(sr.URLs(registry.URL()), sr.HTTPClient(client)))
	return registry
}

// useAvro makes the rig send Kafka Connect's JSON as Confluent's converter would. Values without schemas stay JSON.
func (r *rig) useAvro() {
	c := &avroConverter{registry: r.newRegistry()}
	r.convert = func(m *kgo.Record) *kgo.Record {
		m = again(m)
		if m.Key != nil {
			m.Key = c.encode("Key", m.Key)
		}
		if gjson.GetBytes(m.Value, "schema").Exists() {
			m.Value = c.encode("Value", m.Value)
		}
		return m
	}
}

type avroConverter struct {
	registry *srfake.Registry
	schemas  []string // their ids count from 1
}

func (c *avroConverter) encode(name string, message []byte) []byte {
	value := gjson.ParseBytes(message)
	declared := value.Get("schema")
	if declared.Exists() {
		value = value.Get("payload")
	}
	t := completed(declared, value)
	t.Optional = false
	schema := string(must(json.Marshal(t.avroSchema(name))))
	id := slices.Index(c.schemas, schema) + 1
	if id == 0 {
		c.schemas = append(c.schemas, schema)
		id = len(c.schemas)
		c.registry.SeedSchema(fmt.Sprint("subject", id), 1, id, sr.Schema{Schema: schema})
	}
	header := binary.BigEndian.AppendUint32([]byte{0}, uint32(id))
	return append(header, must(avro.MustParse(schema).Encode(t.avroValue(value)))...)
}

// A connectType is a type of Kafka Connect.
type connectType struct {
	Type, Name, Field string
	Optional          bool
	Default           json.RawMessage
	Parameters        map[string]string
	Fields            []connectType
	Items             *connectType
}

// completed returns the type of a value. Test messages declare only some parts, so the value decides the others.
func completed(declared, value gjson.Result) connectType {
	t := connectType{Type: "string", Optional: true}
	switch {
	case declared.Exists():
		check(json.Unmarshal([]byte(declared.Raw), &t))
	case value.IsObject():
		t.Type = "struct"
	case value.Type == gjson.Number:
		t.Type = "int64"
	case value.IsBool():
		t.Type = "boolean"
	}
	if !value.IsObject() {
		return t
	}
	for name, member := range value.ForEach {
		part := completed(declared.Get(fmt.Sprintf("fields.#(field==%q)", name.Str)), member)
		part.Field = name.Str
		if i := slices.IndexFunc(t.Fields, func(f connectType) bool { return f.Field == name.Str }); i >= 0 {
			t.Fields[i] = part
		} else {
			t.Fields = append(t.Fields, part)
		}
	}
	for i := range t.Fields {
		t.Fields[i].Optional = t.Fields[i].Optional || t.Fields[i].Type == "struct"
	}
	return t
}

func (t connectType) avroSchema(name string) any {
	schema := object{"type": t.Type}
	switch t.Type {
	case "int8", "int16":
		schema = object{"type": "int", "connect.type": t.Type}
	case "int32":
		schema["type"] = "int"
	case "int64":
		schema["type"] = "long"
	case "array":
		schema["items"] = t.Items.avroSchema(name + "_item")
	case "struct":
		var fields []object
		for _, f := range t.Fields {
			field := object{"name": f.Field, "type": f.avroSchema(name + "_" + f.Field)}
			if f.Default != nil || f.Optional {
				field["default"] = f.Default
			}
			fields = append(fields, field)
		}
		schema = object{"type": "record", "name": name, "fields": fields}
	}
	if t.Name != "" {
		schema["connect.name"] = t.Name
	}
	if t.Parameters != nil {
		schema["connect.parameters"] = t.Parameters
	}
	switch t.Name {
	case "org.apache.kafka.connect.data.Time":
		schema["logicalType"] = "time-millis"
	case "org.apache.kafka.connect.data.Timestamp":
		schema["logicalType"] = "timestamp-millis"
	}
	switch {
	case !t.Optional:
		return schema
	case t.Default != nil: // a default has the type of the first branch
		return []any{schema, "null"}
	}
	return []any{"null", schema}
}

func (t connectType) avroValue(v gjson.Result) any {
	if v.Type == gjson.Null {
		return nil
	}
	switch t.Type {
	case "int8", "int16", "int32":
		return int32(v.Int())
	case "int64":
		return v.Int()
	case "float":
		return float32(v.Num)
	case "bytes":
		return must(base64.StdEncoding.DecodeString(v.Str))
	case "array":
		items := []any{}
		for _, item := range v.Array() {
			items = append(items, t.Items.avroValue(item))
		}
		return items
	case "struct":
		record := object{}
		for _, f := range t.Fields {
			record[f.Field] = f.avroValue(v.Get(f.Field))
		}
		return record
	}
	return v.Value()
}
