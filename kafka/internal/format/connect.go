package format

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/tidwall/gjson"
)

// connectSchemas reads the JSON of Kafka Connect, in which each message repeats its schema:
//
//	{"schema": {"type": "struct", "fields": […]}, "payload": {…}}
//
// The schema is most of the message, so a message that begins like the last one is not parsed up to its payload.
type connectSchemas struct {
	prefix []byte // of the last message, up to its payload
	last   *dataType
}

// unwrap returns the payload of a message and its type. It returns other JSON as it is, with a nil type.
func (c *connectSchemas) unwrap(message []byte) ([]byte, *dataType, error) {
	if rest, ok := bytes.CutPrefix(message, c.prefix); ok && c.last != nil {
		if payload, ok := bytes.CutSuffix(rest, []byte("}")); ok && json.Valid(payload) {
			return payload, c.last, nil
		}
	}
	start := bytes.TrimLeft(message, "{ \t\r\n")
	if !bytes.HasPrefix(start, []byte(`"schema"`)) && !bytes.HasPrefix(start, []byte(`"payload"`)) {
		return message, nil, nil
	}
	if err := checkJSON(message); err != nil {
		return nil, nil, err
	}
	whole := gjson.ParseBytes(message)
	schema, payload := whole.Get("schema"), whole.Get("payload")
	switch {
	case len(whole.Map()) != 2 || !payload.Exists() || !schema.Exists():
		return message, nil, nil
	case schema.Type == gjson.Null:
		return []byte(payload.Raw), nil, nil
	case !schema.Get("type").Exists():
		return message, nil, nil
	}
	t, err := connectType(schema, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("the schema in the message: %w", err)
	}
	if payload.Index > schema.Index && bytes.HasPrefix(message[payload.Index:], []byte(payload.Raw)) {
		c.prefix, c.last = bytes.Clone(message[:payload.Index]), t
	}
	return []byte(payload.Raw), t, nil
}

func checkJSON(text []byte) error {
	if json.Valid(text) {
		return nil
	}
	return fmt.Errorf("the message is not JSON: %w", json.Unmarshal(text, new(json.RawMessage)))
}

func connectType(schema gjson.Result, depth int) (_ *dataType, err error) {
	if depth > maxDepth {
		return nil, errors.New("types are nested too deeply")
	}
	t := &dataType{kind: schema.Get("type").Str, scale: int(schema.Get("parameters.scale").Int())}
	switch t.kind {
	case "struct":
		for _, field := range schema.Get("fields").Array() {
			part, err := connectType(field, depth+1)
			if err != nil {
				return nil, err
			}
			t.addField(field.Get("field").Str, part)
		}
	case "array":
		t.element, err = connectType(schema.Get("items"), depth+1)
	case "map":
		t.element, err = connectType(schema.Get("values"), depth+1)
	}
	if err != nil {
		return nil, err
	}
	return t.complete(schema.Get("name").Str, int(schema.Get(`parameters.connect\.decimal\.precision`).Int()))
}
