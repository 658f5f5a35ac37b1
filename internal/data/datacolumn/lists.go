package datacolumn

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/schema"
)

// Writers have stored lists in three forms (Parquet format, "LogicalTypes.md", "Backward-compatibility rules"). All
// have one repeated node, whose levels say where the lists begin. They differ in which node is the element:
//
//	three levels   group a (LIST) { repeated group list { int32 element } }   the child of the repeated node
//	two levels     group a (LIST) { repeated int32 array }                    the repeated node itself
//	bare           repeated int32 a                                           the same; the list is never NULL

// wrapsRepeated reports whether a node is a group around a repeated node.
func wrapsRepeated(n *leaf.Node) bool { return len(n.Children) == 1 && n.Children[0].Repeated }

func isList(n *leaf.Node) bool { return wrapsRepeated(n) && n.Logical == leaf.List }

// IsMap reports whether a node is a map. Old writers annotate the entries instead of the map, and a map may have keys
// only.
func IsMap(n *leaf.Node) bool {
	if !wrapsRepeated(n) {
		return false
	}
	entries := n.Children[0]
	annotated := n.Logical == leaf.Map || n.Logical == leaf.Plain && entries.Logical == leaf.Map
	return annotated && (len(entries.Children) == 1 || len(entries.Children) == 2)
}

// isBareList reports whether a node repeats once more than the rep lists and maps around it account for.
func isBareList(n *leaf.Node, rep uint8) bool { return n != nil && n.Repeated && n.Rep == rep+1 }

// listAround returns the required group that turns a bare list into one of two levels. A required group adds no level,
// so the leaves stay as they are. The repeated node keeps its parent.
func listAround(n *leaf.Node) *leaf.Node {
	return &leaf.Node{
		Name: n.Name, FieldID: n.FieldID, Parent: n.Parent, Children: []*leaf.Node{n},
		Leaf: -1, Def: n.Def - 1, Rep: n.Rep - 1, Logical: leaf.List,
	}
}

// Element returns the node of a list's elements, by the rules of the Parquet format.
func Element(list *leaf.Node) *leaf.Node {
	n := list.Children[0]
	bare := n.Parent != list
	if bare || len(n.Children) != 1 || n.Children[0].Repeated || n.Name == "array" || n.Name == list.Name+"_tuple" {
		return n
	}
	return n.Children[0]
}

// element is like [Element] for elements of a known type.
//
// A repeated group with one field is either a struct or only a level around the element, and the format's rules guess
// by its name. Like Spark, element overrules a guess that can't be of the table's type. For example, in
// "repeated group item { int32 x }" the elements are structs if the table has array<struct<x: int>>.
func (f *File) element(list *leaf.Node, t schema.Type) *leaf.Node {
	guess, group := Element(list), list.Children[0]
	if len(group.Children) != 1 || group.Parent != list || hasShape(guess, t) {
		return guess
	}
	if guess == group && group.Logical == leaf.Plain {
		return group.Children[0]
	}
	inGroup := func(field *schema.Field) bool {
		child, _ := f.Child(group, field) // a single child can't be ambiguous
		return child != nil
	}
	if t.Kind == schema.Struct && slices.ContainsFunc(t.Nested.Fields, inGroup) {
		return group
	}
	return guess
}

// elements finds the elements of a list.
func (f *File) elements(c *Column) error {
	c.list = c.Node.Children[0]
	t := c.Type.Nested.Elem
	return f.addChild(c, "element", f.element(c.Node, t), t, c.to.(*arrow.ListType).Elem())
}

// entries finds the keys and values of a map. Their names vary, so their positions count.
func (f *File) entries(c *Column) error {
	c.list = c.Node.Children[0]
	to := c.to.(*arrow.MapType)
	if err := f.addChild(c, "key", c.list.Children[0], c.Type.Nested.Key, to.KeyType()); err != nil {
		return err
	}
	var values *leaf.Node
	if len(c.list.Children) == 2 {
		values = c.list.Children[1]
	} else if !to.ItemField().Nullable {
		return ColumnError(c.Name+".value", ErrRequired)
	}
	return f.addChild(c, "value", values, c.Type.Nested.Elem, to.ItemType())
}

// Irregular reports whether a list or a map has a form that not all readers understand: a bare list, a list that only
// the table's type explains, or a map without values or without its annotation.
func (c *Column) Irregular() bool {
	switch c.Type.Kind {
	case schema.Array:
		return c.list.Parent != c.Node || c.Children[0].Node != Element(c.Node)
	case schema.Map:
		return c.Node.Logical != leaf.Map || c.Children[1].Node == nil
	}
	return false
}
