package datacolumn

import (
	"errors"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/schema"
)

// A Column says where the values of a column are in a data file, or those of a field, an element, a key or a value
// below it. Parquet stores the leaves of nested columns apart, each with levels that say which structs and lists exist
// around a value.
//
// An entry of a leaf has a slot in the array of a Column if its definition level is at least slot, and its repetition
// level at most rep. So every field of a struct has the same slots, and a list has one for all of its elements.
//
// For example, the rows [1, NULL], NULL and [] of a nullable list have four entries:
//
//	entry                  1    NULL   NULL list   empty list
//	repetition level       0    1      0           0
//	definition level       3    2      0           1
//	slot of the list       yes  no     yes         yes          slot = 0, rep = 0
//	slot of the elements   yes  yes    no          no           slot = 2, rep = 1
type Column struct {
	Name     string      // for errors
	Type     schema.Type // as [Storage] gives it
	Node     *leaf.Node  // nil if the file lacks the column
	Children []*Column   // the [StoredFields] of a struct, the element of a list, or the keys and values of a map
	Shredded bool        // the file has the variant in parts, which are the only child

	to        arrow.DataType
	slot, rep uint8
	list      *leaf.Node  // the node that is repeated, for a list or a map
	leaf      *leafColumn // has the values, or the levels that say which structs and lists exist
	presence  bool        // the array only says which rows are NULL
}

// Values prepares reading the values of a node, or NULLs if the node is nil. t is a result of [Storage], and to its
// Arrow type.
func (f *File) Values(node *leaf.Node, t schema.Type, to arrow.DataType, name string) (*Column, error) {
	return f.column(&Column{Name: name, Type: t, Node: node, to: to})
}

// Presence prepares reading which rows of a node are NULL. It works for any type, and gives booleans that are NULL in
// these rows.
func (f *File) Presence(node *leaf.Node, name string) (*Column, error) {
	c := &Column{Name: name, Node: node, to: arrow.FixedWidthTypes.Boolean, presence: true}
	if node == nil {
		return c, nil
	}
	if isBareList(node, 0) {
		c.Node = listAround(node)
	}
	if c.Node.Rep > 0 {
		return nil, ColumnError(name, errRepeated)
	}
	c.leaf = &leafColumn{name: name, node: someLeaf(node), needsLevels: true}
	return c, nil
}

var errRepeated = errors.New("the file has a repeated field, and the table no array")

// someLeaf returns a leaf below a node. It prefers a leaf with a single entry per row.
func someLeaf(node *leaf.Node) *leaf.Node {
	found := node
	for i, c := range node.Children {
		if l := someLeaf(c); i == 0 || l.Rep < found.Rep {
			found = l
		}
	}
	return found
}

// column completes c by finding the leaves below its node.
func (f *File) column(c *Column) (_ *Column, err error) {
	if c.Type.Kind == schema.Array && isBareList(c.Node, c.rep) {
		c.Node = listAround(c.Node)
	}
	node, t := c.Node, c.Type
	switch {
	case node == nil:
		return c, nil
	case node.Rep != c.rep:
		return nil, ColumnError(c.Name, errRepeated)
	case !hasShape(node, t):
		return nil, ColumnError(c.Name, fmt.Errorf("the file has another type than %s", t))
	case node.Leaf >= 0:
		c.leaf = f.newLeafColumn(c)
		return c, nil
	case IsVariant(t) && node.Child(typedValue) != nil:
		err = f.shreddedVariant(c)
	case t.Kind == schema.Struct:
		err = f.fields(c)
	case t.Kind == schema.Array:
		err = f.elements(c)
	default:
		err = f.entries(c)
	}
	if err != nil {
		return nil, err
	}
	for _, child := range c.Children {
		if c.leaf == nil {
			c.leaf = child.leaf
		}
	}
	if c.leaf == nil { // the table has none of the struct's fields, so any leaf says which structs are NULL
		c.leaf = &leafColumn{name: c.Name, node: someLeaf(node)}
	}
	c.leaf.needsLevels = true
	return c, nil
}

// hasShape reports whether a node has the shape of a type. The types of leaves are compared when their values are read.
func hasShape(node *leaf.Node, t schema.Type) bool {
	switch t.Kind {
	case schema.Struct: // a variant may have an annotation that package leaf doesn't know
		return node.Leaf < 0 && (node.Logical == leaf.Plain || IsVariant(t) && node.Logical == leaf.UnknownLogical)
	case schema.Array:
		return isList(node)
	case schema.Map:
		return IsMap(node)
	}
	return node.Leaf >= 0
}

// addChild adds a column below c.
func (f *File) addChild(c *Column, name string, node *leaf.Node, t schema.Type, to arrow.DataType) error {
	child := &Column{Name: c.Name + "." + name, Type: t, Node: node, to: to, slot: c.slot, rep: c.rep}
	if c.list != nil {
		child.slot, child.rep = c.list.Def, c.list.Rep
	}
	c.Children = append(c.Children, child)
	_, err := f.column(child)
	return err
}

// ErrRequired reports that a file lacks a column that is NOT NULL.
var ErrRequired = errors.New("the file lacks the column, which is NOT NULL")

// fields finds the fields of a struct.
func (f *File) fields(c *Column) error {
	for i, field := range StoredFields(c.Type) {
		name := schema.QuoteName(field.Name)
		node, err := f.find(c.Node, field)
		if err == nil && node == nil && !field.Nullable {
			err = ErrRequired
		}
		if err != nil {
			return ColumnError(c.Name+"."+name, err)
		}
		if err := f.addChild(c, name, node, field.Type, c.to.(*arrow.StructType).Field(i).Type); err != nil {
			return err
		}
	}
	return nil
}

// appendLeaves appends the leaves that must be read for c.
func (c *Column) appendLeaves(dst []*leafColumn) []*leafColumn {
	before := len(dst)
	for _, child := range c.Children {
		dst = child.appendLeaves(dst)
	}
	if len(dst) == before && c.leaf != nil {
		dst = append(dst, c.leaf)
	}
	return dst
}

// Bounds converts minima or maxima in the statistics of a leaf to an array, like [leaf.Bounds]. The caller releases the
// array.
func (c *Column) Bounds(encoded [][]byte, mem memory.Allocator) arrow.Array {
	node := *c.Node
	node.UTC = c.leaf.decodeAs.UTC
	return leaf.Bounds(&node, encoded, mem)
}

// array returns n values of the column, given the entries of all leaves. The caller releases the array.
func (c *Column) array(blocks map[*leafColumn]*leafBlock, n int, mem memory.Allocator) (a arrow.Array, err error) {
	switch block := blocks[c.leaf]; {
	case c.Node == nil:
		return array.MakeArrayOfNull(mem, c.to, n), nil
	case c.presence:
		slots := c.slots(block)
		a = slots.booleans(func(int) bool { return true })
	case c.Node.Leaf >= 0:
		a = block.values
		a.Retain()
	case c.Shredded:
		parts, err := c.Children[0].array(blocks, n, mem)
		if err != nil {
			return nil, err
		}
		defer parts.Release()
		if a, err = unshred(parts.(*array.Struct), c.to.(*arrow.StructType), mem); err != nil {
			return nil, ColumnError(c.Name, err)
		}
	default:
		if a, err = c.nested(block, blocks, mem); err != nil {
			return nil, err
		}
	}
	if a.Len() != n {
		defer a.Release()
		return nil, ColumnError(c.Name,
			fmt.Errorf("the file has %d values where its other columns have %d", a.Len(), n))
	}
	return a, nil
}

// hasSlot reports whether entry i of a leaf has a slot in the column. The block must have all its levels.
func (c *Column) hasSlot(levels *leafBlock, i int) bool {
	return levels.def[i] >= c.slot && (len(levels.rep) == 0 || levels.rep[i] <= c.rep)
}

// slots returns the number of slots that the entries of a leaf have in the column, and which of them are NULL.
func (c *Column) slots(levels *leafBlock) selection {
	if len(levels.def) == 0 && len(levels.rep) == 0 {
		return selection{len: levels.entries}
	}
	s := selection{valid: newBitmap(levels.entries)}
	for i, d := range levels.levels(c.leaf.node.Def) {
		if c.hasSlot(levels, i) {
			s.valid[s.len/8] |= byte(oneIf(d >= c.Node.Def)) << (s.len % 8)
			s.len++
		}
	}
	return s
}

// nested returns structs, lists or maps.
func (c *Column) nested(
	levels *leafBlock, blocks map[*leafColumn]*leafBlock, mem memory.Allocator,
) (arrow.Array, error) {
	slots := c.slots(levels)
	below := slots.len
	var offsets []int32
	if c.list != nil {
		below, offsets = 0, make([]int32, 0, slots.len+1)
		for i, d := range levels.def {
			if c.hasSlot(levels, i) {
				offsets = append(offsets, int32(below))
			}
			if d >= c.list.Def && levels.rep[i] <= c.list.Rep {
				below++
			}
		}
		offsets = append(offsets, int32(below))
	}
	children := make([]arrow.ArrayData, len(c.Children))
	for i, child := range c.Children {
		a, err := child.array(blocks, below, mem)
		if err != nil {
			return nil, err
		}
		defer a.Release()
		children[i] = a.Data()
	}
	switch to := c.to.(type) {
	case *arrow.StructType:
		return slots.newArray(to, children), nil
	case *arrow.MapType:
		if children[0].NullN() > 0 {
			return nil, ColumnError(c.Name, errors.New("the file has a key that is NULL"))
		}
		entries := array.NewData(to.Elem(), below, []*memory.Buffer{nil}, children, 0, 0)
		defer entries.Release()
		children = []arrow.ArrayData{entries}
	}
	return slots.newArray(c.to, children, offsetsBuffer(offsets)), nil
}
