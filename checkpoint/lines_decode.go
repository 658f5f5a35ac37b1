package checkpoint

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// This file decodes adds and removes straight from their columns. The result is what the parser of actions makes of the
// row's JSON, at a fraction of the cost.

// removeType has all fields of a remove that the parser knows.
var removeType = arrow.StructOf(append(removeField.Type.(*arrow.StructType).Fields(),
	field("stats", stringType), field("tags", stringMap))...)

// addType has all fields of an add that the parser knows.
var addType = arrow.StructOf(field("path", stringType), field("partitionValues", stringMap), field("size", longType),
	field("modificationTime", longType), field("dataChange", boolType), field("stats", stringType),
	field("tags", stringMap), vectorField, field("baseRowId", longType), field("defaultRowCommitVersion", longType),
	field("clusteringProvider", stringType))

// hasType reports whether a field has a type of addType or removeType. A struct may have more or fewer fields.
func (e *emitter) hasType(t arrow.DataType) bool {
	switch t := t.(type) {
	case *arrow.StructType:
		return e.shape == object && !slices.ContainsFunc(e.children, func(child *emitter) bool {
			if child.shape == statistics { // statsText accepts any type
				return false
			}
			f, known := t.FieldByName(child.node.Name)
			return known && !child.hasType(f.Type)
		})
	case *arrow.MapType:
		return e.shape == mapping && e.children[0].hasType(t.KeyType()) && e.children[1].hasType(t.ItemType())
	case *arrow.StringType:
		return e.holds(leaf.ByteArray, leaf.String)
	case *arrow.Int64Type:
		return e.holds(leaf.Int64, leaf.Signed)
	case *arrow.Int32Type:
		return e.holds(leaf.Int32, leaf.Signed)
	case *arrow.BooleanType:
		return e.holds(leaf.Boolean, leaf.Plain)
	}
	return false
}

// holds reports whether a field is a leaf of a type, with the given annotation or with none.
func (e *emitter) holds(physical leaf.Physical, logical leaf.Logical) bool {
	n := e.node
	return e.shape == single && n.Physical == physical && (n.Logical == logical || n.Logical == leaf.Plain)
}

// decodeAdd ends the current row of a reader whose columns have addType.
func (r *rowReader) decodeAdd() (*action.Add, error) {
	add := &action.Add{DataChange: true} // the default of the parser
	hasPath := false
	err := r.action.root.eachField(func(e *emitter) (err error) {
		if e.isStats() {
			text, err := e.statsText()
			add.Stats = string(text)
			return err
		}
		switch c := e.first; e.node.Name {
		case "path":
			add.Path = c.takeString()
			hasPath = true
		case "partitionValues":
			add.PartitionValues, err = e.decodeMap()
		case "size":
			add.Size = c.takeBits()
		case "modificationTime":
			add.ModificationTime = c.takeBits()
		case "dataChange":
			add.DataChange = c.takeBits() != 0
		case "tags":
			add.Tags, err = e.decodeMap()
		case "deletionVector":
			add.DeletionVector, err = e.decodeVector()
		case "baseRowId":
			add.BaseRowID = new(c.takeBits())
		case "defaultRowCommitVersion":
			add.DefaultRowCommitVersion = new(c.takeBits())
		case "clusteringProvider":
			add.ClusteringProvider = new(c.takeString())
		default:
			add.Fields, err = e.appendUnknown(add.Fields)
		}
		return err
	})
	if err == nil && !hasPath {
		err = r.path.fail(corrupt("a path isn't valid UTF-8"))
	}
	return add, err
}

// decodeRemove ends the current row of a reader whose columns have removeType.
func (r *rowReader) decodeRemove() (*action.Remove, error) {
	remove := &action.Remove{DataChange: true} // the default of the parser
	hasPath := false
	err := r.action.root.eachField(func(e *emitter) (err error) {
		switch c := e.first; e.node.Name {
		case "path":
			remove.Path = c.takeString()
			hasPath = true
		case "deletionTimestamp":
			remove.DeletionTimestamp = new(c.takeBits())
		case "dataChange":
			remove.DataChange = c.takeBits() != 0
		case "extendedFileMetadata":
			remove.ExtendedFileMetadata = new(c.takeBits() != 0)
		case "partitionValues":
			remove.PartitionValues, err = e.decodeMap()
		case "size":
			remove.Size = new(c.takeBits())
		case "stats":
			remove.Stats = c.takeString()
		case "tags":
			remove.Tags, err = e.decodeMap()
		case "deletionVector":
			remove.DeletionVector, err = e.decodeVector()
		case "baseRowId":
			remove.BaseRowID = new(c.takeBits())
		case "defaultRowCommitVersion":
			remove.DefaultRowCommitVersion = new(c.takeBits())
		default:
			remove.Fields, err = e.appendUnknown(remove.Fields)
		}
		return err
	})
	if err == nil && !hasPath {
		err = r.path.fail(corrupt("a path isn't valid UTF-8"))
	}
	return remove, err
}

func (e *emitter) decodeVector() (*action.DeletionVector, error) {
	v := &action.DeletionVector{}
	err := e.eachField(func(e *emitter) (err error) {
		switch c := e.first; e.node.Name {
		case "storageType":
			v.StorageType = c.takeString()
		case "pathOrInlineDv":
			v.PathOrInlineDV = c.takeString()
		case "offset":
			v.Offset = new(int32(c.takeBits()))
		case "sizeInBytes":
			v.SizeInBytes = int32(c.takeBits())
		case "cardinality":
			v.Cardinality = c.takeBits()
		default:
			v.Fields, err = e.appendUnknown(v.Fields)
		}
		return err
	})
	if err == nil && (v.StorageType == "" || v.PathOrInlineDV == "" || v.Offset != nil && *v.Offset < 0) {
		err = e.first.fail(corrupt("a deletion vector has no valid location"))
	}
	return v, err
}

// These end the keys and values in the text of a map, and stand for NULL there. Valid UTF-8 has neither.
const (
	endOfText = "\xff"
	nullValue = "\xfe"
)

func (e *emitter) decodeMap() (map[string]*string, error) {
	e.text = e.text[:0]
	err := e.eachEntry(func(key, value *emitter) error {
		for _, field := range [...]*emitter{key, value} {
			switch there, err := field.enter(); {
			case err != nil:
				return err
			case there:
				e.text = append(e.text, field.first.bytes()...)
				field.first.next()
			case field == key:
				return key.first.fail(errNullKey)
			default:
				e.text = append(e.text, nullValue...)
			}
			e.text = append(e.text, endOfText...)
		}
		return nil
	})
	if m := e.sharedMaps[string(e.text)]; m != nil || err != nil {
		return m, err
	}
	text := string(e.text)
	m := mapOfText(text)
	if e.sharedMaps != nil {
		e.sharedMaps[text] = m
	}
	return m, nil
}

func mapOfText(text string) map[string]*string {
	m := map[string]*string{}
	for text != "" {
		var key, value string
		key, text, _ = strings.Cut(text, endOfText)
		value, text, _ = strings.Cut(text, endOfText)
		if value == nullValue {
			m[key] = nil
		} else {
			m[key] = &value
		}
	}
	return m
}

// appendUnknown consumes a field that the parser doesn't know, and keeps it as JSON.
func (e *emitter) appendUnknown(fields []action.Field) ([]action.Field, error) {
	text, err := e.value(nil)
	if len(text) > 0 {
		fields = append(fields, action.Field{Name: e.node.Name, Value: text})
	}
	return fields, err
}

// eachField calls consume for the fields of a struct that have a value in the current row, and skips the others.
func (e *emitter) eachField(consume func(*emitter) error) error {
	for _, child := range e.children {
		there, err := child.enter()
		if there {
			err = consume(child)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// enter reports whether a field has a value, and otherwise skips it. As in JSON, an invalid string counts as null.
func (e *emitter) enter() (bool, error) {
	if e.shape == statistics { // a struct may replace a missing text
		return true, nil
	}
	level, err := e.first.level()
	if err != nil {
		return false, err
	}
	if level < e.node.Def || e.holds(leaf.ByteArray, leaf.String) && !utf8.Valid(e.first.bytes()) {
		return false, e.skipEntry()
	}
	return true, nil
}

// takeString consumes the current value of a column of byte arrays.
func (c *cursor) takeString() string {
	s := string(c.bytes())
	c.next()
	return s
}

// takeBits consumes the current value of a column of numbers.
func (c *cursor) takeBits() int64 {
	n := c.bits()
	c.next()
	return n
}
