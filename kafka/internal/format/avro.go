package format

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/avro"
)

// avroToJSON converts a message to the JSON that Kafka Connect would write for it.
func (s *registered) avroToJSON(body []byte) ([]byte, error) {
	var value any
	options := []avro.Opt{avro.AliasInput()}
	if s.unions != nil {
		options = append(options, avro.TaggedUnions())
	}
	rest, err := s.avro.Decode(body, &value, options...)
	if err == nil && len(rest) > 0 {
		err = errors.New("it has more bytes")
	}
	if err != nil {
		return nil, fmt.Errorf("the message doesn't match its Avro schema: %w", err)
	}
	if s.unions != nil {
		value = numberBranches(value, s.unions)
	}
	return json.Marshal(value)
}

// numberBranches replaces the tags of unions. The value of a union of several types becomes a pair of its branch's
// position and itself. The value of any other union loses its tag.
func numberBranches(value any, n *avro.SchemaNode) any {
	switch v := value.(type) {
	case []any:
		for i := range v {
			v[i] = numberBranches(v[i], n.Items)
		}
	case map[string]any:
		if n.Type == "union" {
			return numberBranch(v, branchesOf(n))
		}
		for _, field := range n.Fields {
			v[field.Name] = numberBranches(v[field.Name], &field.Type)
		}
		if n.Type == "map" {
			for key := range v {
				v[key] = numberBranches(v[key], n.Values)
			}
		}
	}
	return value
}

func numberBranch(tagged map[string]any, branches []avro.SchemaNode) any {
	for tag, value := range tagged {
		i := max(0, slices.IndexFunc(branches, func(n avro.SchemaNode) bool { return tagOf(n) == tag }))
		value = numberBranches(value, &branches[i])
		if len(branches) == 1 {
			return value
		}
		return []any{i, value}
	}
	return nil
}

// tagOf returns the name by which a union knows a branch.
func tagOf(n avro.SchemaNode) string {
	switch {
	case !slices.Contains([]string{"record", "error", "enum", "fixed"}, n.Type):
		return n.Type
	case n.Namespace == "" || strings.Contains(n.Name, "."):
		return n.Name
	}
	return n.Namespace + "." + n.Name
}

// branchesOf returns the branches of a union without null, because every column is nullable anyway.
func branchesOf(union *avro.SchemaNode) []avro.SchemaNode {
	isNull := func(branch avro.SchemaNode) bool { return branch.Type == "null" }
	return slices.DeleteFunc(slices.Clone(union.Branches), isNull)
}

// hasBranches reports whether a type or one of its parts is a union of several types.
func (t *dataType) hasBranches() bool {
	return t != nil &&
		(t.branches != nil || t.Items.hasBranches() || slices.ContainsFunc(t.Fields, (*dataType).hasBranches))
}

// avroOptions put forJSON in the place of the library's logical types. So values stay the numbers and bytes that Kafka
// Connect's JSON has, too.
func avroOptions() []avro.SchemaOpt {
	var options []avro.SchemaOpt
	for _, name := range []string{"int", "long", "float", "double", "string", "bytes", "fixed", "map"} {
		options = append(options, avro.CustomType{AvroType: name, Decode: forJSON})
	}
	return options
}

var errNotUTF8 = errors.New("a string is not UTF-8")

// forJSON converts or refuses the decoded values that encoding/json would refuse or change in silence.
func forJSON(value any, _ *avro.SchemaNode) (any, error) {
	switch v := value.(type) {
	case float32:
		return floatForJSON(float64(v)), nil
	case float64:
		return floatForJSON(v), nil
	case string:
		if !utf8.ValidString(v) {
			return nil, errNotUTF8
		}
	case map[string]any:
		for key := range v {
			if !utf8.ValidString(key) {
				return nil, errNotUTF8
			}
		}
	}
	return value, nil
}

func floatForJSON(v float64) any {
	switch {
	case math.IsNaN(v):
		return "NaN"
	case math.IsInf(v, 1):
		return "Infinity"
	case math.IsInf(v, -1):
		return "-Infinity"
	}
	return v
}

// avroType translates a schema whose references are expanded.
func avroType(n *avro.SchemaNode) *dataType {
	t := &dataType{Type: n.Type}
	// Kafka Connect's converters record its own types in properties.
	t.Parameters, _ = n.Props["connect.parameters"].(map[string]any)
	t.Name, _ = n.Props["connect.name"].(string)
	t.connectType, _ = n.Props["connect.type"].(string)
	_, isKnown := logicals[t.Name]
	switch {
	case !hasValidLogicalType(n):
	case n.LogicalType == "decimal" && n.Precision == connectPrecision && t.Parameters[ScaleParameter] != nil:
		t.Name = n.LogicalType // its parameters have the real precision, if there is one
	case n.LogicalType == "decimal":
		t.Name = n.LogicalType
		t.Parameters = map[string]any{ScaleParameter: n.Scale, PrecisionParameter: n.Precision}
	case !isKnown:
		t.Name = n.LogicalType
	}
	switch n.Type {
	case "union":
		return avroUnion(n)
	case "record", "error":
		t.Type = "struct"
		for _, field := range n.Fields {
			part := avroType(&field.Type)
			part.Field = field.Name
			value, _ := forJSON(field.Default, nil)
			part.Default, _ = json.Marshal(value) // a default that JSON can't hold counts as none
			t.Fields = append(t.Fields, part)
		}
	case "array", "map":
		t.Items = avroType(cmp.Or(n.Items, n.Values))
	}
	return t
}

// connectPrecision is what Kafka Connect's converter declares for a decimal that has no precision.
const connectPrecision = 64

func avroUnion(n *avro.SchemaNode) *dataType {
	branches := branchesOf(n)
	t := &dataType{Type: "null"}
	if len(branches) == 1 {
		t = avroType(&branches[0])
	} else {
		for _, branch := range branches {
			t.branches = append(t.branches, avroType(&branch))
		}
	}
	t.Optional = len(branches) < len(n.Branches)
	return t
}

// hasValidLogicalType reports whether n has a logical type that suits it. The specification says to ignore others.
func hasValidLogicalType(n *avro.SchemaNode) bool {
	switch n.LogicalType {
	case "decimal":
		return (n.Type == "bytes" || n.Type == "fixed") && n.Precision > 0 && n.Scale >= 0 && n.Scale <= n.Precision
	case "date", "time-millis":
		return n.Type == "int"
	}
	return strings.Contains(n.LogicalType, "time") && n.Type == "long"
}
