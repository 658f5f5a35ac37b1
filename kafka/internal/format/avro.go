package format

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"
)

// ErrRegistry matches failures of the schema registry. They say nothing about the message: try it again later.
var ErrRegistry = errors.New("the schema registry failed")

var errNoSchema = errors.New("the registry doesn't have this schema")

const maxSchemas = 1000 // in memory

// A schemaID names a schema in a registry, by a number or by a GUID.
type schemaID struct {
	number int
	guid   string
}

// An avroSchema is what a registry has under an id. For a JSON Schema, all fields are nil.
type avroSchema struct {
	*avro.Schema
	t   *dataType
	err error // why its messages can't be read
}

// fromRegistry returns a message whose schema is in the registry as JSON.
func (d *Decoder) fromRegistry(ctx context.Context, id schemaID, body []byte) ([]byte, *dataType, error) {
	s := d.registered[id]
	if s == nil {
		if s = new(avroSchema); len(d.registered) >= maxSchemas {
			clear(d.registered)
		}
		if s.err = d.fetch(ctx, id, s); !errors.Is(s.err, ErrRegistry) && s.err != errNoSchema { // these may pass
			d.registered[id] = s
		}
	}
	if s.err != nil {
		return nil, nil, fmt.Errorf("schema %s: %w", cmp.Or(id.guid, fmt.Sprint(id.number)), s.err)
	} else if s.t == nil {
		return body, nil, nil
	}
	var value any
	if rest, err := s.Decode(body, &value, avro.AliasInput()); err != nil || len(rest) > 0 {
		err = cmp.Or(err, errors.New("it has more bytes"))
		return nil, nil, fmt.Errorf("the message doesn't match its Avro schema: %w", err)
	}
	text, err := json.Marshal(value)
	return text, s.t, err
}

func (d *Decoder) fetch(ctx context.Context, id schemaID, s *avroSchema) (err error) {
	var found sr.SubjectSchema
	if id.guid != "" {
		found, err = d.Registry.SchemaByGUID(ctx, id.guid)
	} else if int32(id.number) >= 0 {
		found.Schema, err = d.Registry.SchemaByID(ctx, id.number)
	}
	switch answer, _ := errors.AsType[*sr.ResponseError](err); {
	case int32(id.number) < 0 || answer != nil && answer.ErrorCode == sr.ErrSchemaNotFound.Code:
		return errNoSchema
	case err != nil:
		return fmt.Errorf("%w: %w", ErrRegistry, err)
	case found.Type == sr.TypeJSON:
		return nil
	case found.Type != sr.TypeAvro:
		return fmt.Errorf("the schema is %s, not Avro", found.Type)
	}
	if s.Schema, err = d.parse(ctx, found.Schema, &avro.SchemaCache{}, map[sr.SchemaReference]bool{}); err != nil {
		return err
	}
	s.t = avroType(s.Root().ExpandReferences())
	return s.t.resolve(0)
}

// parse parses a schema after those that it refers to.
func (d *Decoder) parse(
	ctx context.Context, s sr.Schema, names *avro.SchemaCache, seen map[sr.SchemaReference]bool,
) (*avro.Schema, error) {
	for _, ref := range s.References {
		if seen[ref] {
			continue
		}
		seen[ref] = true
		other, err := d.Registry.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), ref.Subject, ref.Version)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrRegistry, err)
		}
		if _, err := d.parse(ctx, other.Schema, names, seen); err != nil {
			return nil, err
		}
	}
	var options []avro.SchemaOpt
	for _, name := range []string{"int", "long", "float", "double", "string", "bytes", "fixed", "map"} {
		options = append(options, avro.CustomType{AvroType: name, Decode: forJSON})
	}
	return names.Parse(s.Schema, options...)
}

// forJSON gets each decoded value, in place of the library's logical types. So values are the numbers and bytes that
// Kafka Connect's JSON has, too. It converts the values that encoding/json would change or refuse.
func forJSON(value any, n *avro.SchemaNode) (any, error) {
	switch v := value.(type) {
	case float32:
		return forJSON(float64(v), n)
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return strings.NewReplacer("+", "", "Inf", "Infinity").Replace(fmt.Sprint(v)), nil
		}
	case string:
		if !utf8.ValidString(v) {
			return nil, errors.New("a string is not UTF-8")
		}
	case map[string]any:
		_, err := forJSON(strings.Join(slices.Collect(maps.Keys(v)), ","), n)
		return value, err
	}
	return value, nil
}

// avroType translates a schema whose references are expanded.
func avroType(n *avro.SchemaNode) *dataType {
	t := &dataType{Type: n.Type, Name: n.LogicalType}
	t.Parameters, _ = n.Props["connect.parameters"].(map[string]any)
	if name, _ := n.Props["connect.name"].(string); n.LogicalType == "decimal" {
		t.Parameters = map[string]any{"scale": n.Scale, "connect.decimal.precision": n.Precision}
	} else if _, known := logicals[name]; known { // Kafka Connect's converters record its own types in properties
		t.Name = name
	}
	switch n.Type {
	case "union":
		types := slices.DeleteFunc(slices.Clone(n.Branches), func(b avro.SchemaNode) bool { return b.Type == "null" })
		if t.Name = "union"; len(types) == 1 {
			return avroType(&types[0])
		}
	case "record", "error":
		t.Type = "struct"
		for i, field := range n.Fields {
			t.Fields = append(t.Fields, avroType(&field.Type))
			t.Fields[i].Field = field.Name
		}
	case "array", "map":
		t.Items = avroType(cmp.Or(n.Items, n.Values))
	}
	return t
}
