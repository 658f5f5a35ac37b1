package format

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/google/uuid"
	"github.com/tidwall/gjson"
	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"
)

// ErrRegistry matches failures of the schema registry. They say nothing about the message: try it again later.
var ErrRegistry = errors.New("the schema registry failed")

const (
	maxSchemas     = 1000  // in memory
	schemaNotFound = 40403 // the registry's error code
)

// A registry keeps the schemas of a schema registry, by the bytes that name them in messages.
type registry struct {
	client *sr.Client // may be nil
	known  map[string]registered
}

type registered struct {
	t   *dataType
	err error
}

// cutSchemaID splits off the name of a schema: the byte 0 and an id of 4 bytes, or the byte 1 and a GUID of 16.
func cutSchemaID(data []byte) (id, rest []byte) {
	switch {
	case len(data) >= 5 && data[0] == 0:
		return data[:5], data[5:]
	case len(data) >= 17 && data[0] == 1:
		return data[:17], data[17:]
	}
	return nil, data
}

// lookUp returns the type of a schema, or nil for a JSON Schema.
func (r *registry) lookUp(ctx context.Context, id []byte) (*dataType, error) {
	if known, ok := r.known[string(id)]; ok {
		return known.t, known.err
	}
	t, err := r.fetch(ctx, id)
	if err != nil {
		err = fmt.Errorf("schema %s: %w", schemaName(id), err)
	}
	if !errors.Is(err, ErrRegistry) && !errors.Is(err, errNoSchema) {
		if r.known == nil || len(r.known) >= maxSchemas {
			r.known = map[string]registered{}
		}
		r.known[string(id)] = registered{t, err}
	}
	return t, err
}

func schemaName(id []byte) string {
	if id[0] == 0 {
		return fmt.Sprint(binary.BigEndian.Uint32(id[1:]))
	}
	return uuid.UUID(id[1:]).String()
}

var errNoSchema = errors.New("the registry doesn't have this schema")

func (r *registry) fetch(ctx context.Context, id []byte) (_ *dataType, err error) {
	var found sr.SubjectSchema
	switch {
	case id[0] == 1:
		found, err = r.client.SchemaByGUID(ctx, schemaName(id))
	case id[1] >= 0x80: // ids are not negative
		return nil, errNoSchema
	default:
		found.Schema, err = r.client.SchemaByID(ctx, int(binary.BigEndian.Uint32(id[1:])))
	}
	answer, _ := errors.AsType[*sr.ResponseError](err)
	switch {
	case answer != nil && answer.ErrorCode == schemaNotFound:
		return nil, errNoSchema
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrRegistry, err)
	case found.Type == sr.TypeJSON:
		return nil, nil
	case found.Type != sr.TypeAvro:
		return nil, fmt.Errorf("the schema is %s, not Avro", found.Type)
	}
	parsed, err := r.parse(ctx, found.Schema, &avro.SchemaCache{}, map[sr.SchemaReference]bool{})
	if err != nil {
		return nil, err
	}
	root := parsed.Root().ExpandReferences()
	t, err := avroType(root, 0)
	if err == nil {
		t.avro, err = root.Schema()
	}
	return t, err
}

// parse parses a schema after those that it refers to.
func (r *registry) parse(
	ctx context.Context, s sr.Schema, names *avro.SchemaCache, seen map[sr.SchemaReference]bool,
) (*avro.Schema, error) {
	for _, reference := range s.References {
		if seen[reference] {
			continue
		}
		seen[reference] = true
		other, err := r.client.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), reference.Subject, reference.Version)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrRegistry, err)
		}
		if _, err := r.parse(ctx, other.Schema, names, seen); err != nil {
			return nil, err
		}
	}
	return names.Parse(s.Schema)
}

// avroType converts a schema whose references are expanded. It removes the logical types from the schema, so that
// values are decoded as the numbers and bytes that Kafka Connect's JSON has, too.
func avroType(n *avro.SchemaNode, depth int) (_ *dataType, err error) {
	if depth > maxDepth {
		return nil, errors.New("types are nested too deeply")
	}
	t := &dataType{kind: n.Type, scale: n.Scale}
	switch n.Type {
	case "union":
		var branches []*dataType
		for i := range n.Branches {
			if t, err = avroType(&n.Branches[i], depth+1); err != nil {
				return nil, err
			} else if t.kind != "null" {
				branches = append(branches, t)
			}
		}
		if len(branches) == 1 {
			return branches[0], nil
		}
		return &dataType{arrow: arrow.BinaryTypes.String, logical: logical{convert: asText}}, nil
	case "record", "error":
		t.kind = "struct"
		for i, field := range n.Fields {
			delete(field.Props, "logicalType")
			part, err := avroType(&n.Fields[i].Type, depth+1)
			if err != nil {
				return nil, err
			}
			t.addField(field.Name, part)
		}
	case "array":
		t.element, err = avroType(n.Items, depth+1)
	case "map":
		t.element, err = avroType(n.Values, depth+1)
	}
	if err != nil {
		return nil, err
	}
	// Kafka Connect's converters record its own types in properties.
	name, _ := n.Props["connect.name"].(string)
	precision := n.Precision
	if parameters, ok := n.Props["connect.parameters"].(map[string]any); ok && n.LogicalType == "" {
		t.scale, _ = strconv.Atoi(fmt.Sprint(parameters["scale"]))
		precision, _ = strconv.Atoi(fmt.Sprint(parameters["connect.decimal.precision"]))
	}
	if _, known := logicals[name]; !known {
		name = n.LogicalType
	}
	n.LogicalType, n.Precision, n.Scale = "", 0, 0
	return t.complete(name, precision)
}

// asText converts a value of a union of several types.
func asText(_ *dataType, dst []byte, v gjson.Result) ([]byte, error) {
	return gjson.AppendJSONString(dst, v.Raw), nil
}

// appendJSON appends a decoded value. Unlike encoding/json, it keeps NaN, and doesn't repair strings.
func appendJSON(dst []byte, v any) (_ []byte, err error) {
	switch v := v.(type) {
	case nil:
		return append(dst, "null"...), nil
	case string:
		if !utf8.ValidString(v) {
			return nil, errors.New("a string is not UTF-8")
		}
		return gjson.AppendJSONString(dst, v), nil
	case []byte:
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), v), '"'), nil
	case float32:
		return appendJSON(dst, float64(v))
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return appendJSON(dst, strings.NewReplacer("+", "", "Inf", "Infinity").Replace(fmt.Sprint(v)))
		}
	case []any:
		dst = append(dst, '[')
		for _, item := range v {
			if dst, err = appendJSON(separate(dst), item); err != nil {
				return nil, err
			}
		}
		return append(dst, ']'), nil
	case map[string]any:
		dst = append(dst, '{')
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if dst, err = appendJSON(separate(dst), key); err == nil {
				dst, err = appendJSON(append(dst, ':'), v[key])
			}
			if err != nil {
				return nil, err
			}
		}
		return append(dst, '}'), nil
	}
	return fmt.Append(dst, v), nil
}
