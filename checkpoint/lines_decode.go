package checkpoint

import (
	"encoding/binary"
	"math"
	"slices"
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

// isTyped reports whether the columns of a reader of adds have addType.
func (r *rowReader) isTyped() bool { return r.action.root == nil || r.action.root.hasType(addType) }

var errInvalidPath = corrupt("a path isn't valid UTF-8")

// decodeAdd ends the current row of a reader whose columns have addType.
func (r *rowReader) decodeAdd() (*action.Add, error) {
	add := &action.Add{DataChange: true} // the default of the parser
	hasPath := false
	err := r.action.root.eachField(func(e *emitter) (err error) {
		if e.isStats() { // it may lack a node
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
			add.BaseRowID = c.takeOptional()
		case "defaultRowCommitVersion":
			add.DefaultRowCommitVersion = c.takeOptional()
		case "clusteringProvider":
			add.ClusteringProvider = new(c.takeString())
		default:
			add.Fields, err = e.appendUnknown(add.Fields)
		}
		return err
	})
	if err == nil && !hasPath {
		err = r.path.fail(errInvalidPath)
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
			remove.DeletionTimestamp = c.takeOptional()
		case "dataChange":
			remove.DataChange = c.takeBits() != 0
		case "extendedFileMetadata":
			remove.ExtendedFileMetadata = new(c.takeBits() != 0)
		case "partitionValues":
			remove.PartitionValues, err = e.decodeMap()
		case "size":
			remove.Size = c.takeOptional()
		case "stats":
			remove.Stats = c.takeString()
		case "tags":
			remove.Tags, err = e.decodeMap()
		case "deletionVector":
			remove.DeletionVector, err = e.decodeVector()
		case "baseRowId":
			remove.BaseRowID = c.takeOptional()
		case "defaultRowCommitVersion":
			remove.DefaultRowCommitVersion = c.takeOptional()
		default:
			remove.Fields, err = e.appendUnknown(remove.Fields)
		}
		return err
	})
	if err == nil && !hasPath {
		err = r.path.fail(errInvalidPath)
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

// decodeMap packs the entries of a map into one text first. If rows share their maps, most need only a lookup then.
func (e *emitter) decodeMap() (map[string]*string, error) {
	e.text = e.text[:0]
	err := e.eachEntry(func(key, value *emitter) error {
		if err := e.pack(key.first); err != nil {
			return err
		}
		return e.pack(value.first)
	})
	if err != nil {
		return nil, err
	}
	if m := e.sharedMaps[string(e.text)]; m != nil {
		return m, nil
	}
	packed := string(e.text)
	m, err := unpackMap(packed)
	if err != nil {
		return nil, e.first.fail(err)
	}
	if e.sharedMaps != nil {
		e.sharedMaps[packed] = m
	}
	return m, nil
}

// A packed key or value begins with its length, or is only packedNull.
const (
	packedLengthBytes = 4
	packedNull        = math.MaxUint32
)

// pack consumes a key or a value, and appends it to e.text.
func (e *emitter) pack(c *cursor) error {
	if err := c.needEntry(); err != nil {
		return err
	}
	var text []byte
	length := uint32(packedNull)
	if c.has() {
		text = c.bytes()
		length = uint32(len(text))
	}
	c.next()
	e.text = append(binary.LittleEndian.AppendUint32(e.text, length), text...)
	return nil
}

// unpack splits off a packed key or value. As in JSON, an invalid string counts as null.
func unpack(packed string) (text, rest string, isNull bool) {
	length := binary.LittleEndian.Uint32([]byte(packed[:packedLengthBytes]))
	rest = packed[packedLengthBytes:]
	if length == packedNull {
		return "", rest, true
	}
	return rest[:length], rest[length:], !utf8.ValidString(rest[:length])
}

func unpackMap(packed string) (map[string]*string, error) {
	m := map[string]*string{}
	for packed != "" {
		key, rest, isNull := unpack(packed)
		if isNull {
			return nil, errNullKey
		}
		value, rest, isNull := unpack(rest)
		if isNull {
			m[key] = nil
		} else {
			m[key] = &value
		}
		packed = rest
	}
	return m, nil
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
	if err := e.first.needEntry(); err != nil {
		return false, err
	}
	if e.first.loadedLevel() < e.node.Def || e.holds(leaf.ByteArray, leaf.String) && !utf8.Valid(e.first.bytes()) {
		return false, e.skipEntry()
	}
	return true, nil
}

// takeString consumes the current value of a column of byte arrays.
func (c *cursor) takeString() string {
	s := c.arena.newString(c.bytes())
	c.next()
	return s
}

// takeBits consumes the current value of a column of numbers.
func (c *cursor) takeBits() int64 {
	n := c.bits()
	c.next()
	return n
}

// takeOptional is like takeBits, for a field that may be missing.
func (c *cursor) takeOptional() *int64 { return c.arena.newInt64(c.takeBits()) }
