package checkpoint

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// This file chooses the leaves for some fields of an add.

// fieldsByName has the fields that need a whole child of the add.
var fieldsByName = map[string]storedadds.Fields{
	"path":                    storedadds.Path,
	"size":                    storedadds.Size,
	"modificationTime":        storedadds.Modified,
	"deletionVector":          storedadds.Vector,
	"partitionValues":         storedadds.Partition,
	"tags":                    storedadds.Tags,
	"baseRowId":               storedadds.RowIDs,
	"defaultRowCommitVersion": storedadds.RowIDs,
	"clusteringProvider":      storedadds.Provider,
}

// chooseFields returns the columns of a plan with fieldLeaves.
func (k planKey) chooseFields(add *leaf.Node) *leaf.Node {
	root := k.onlyFields(add)
	if rowReaderOf(root).isTyped() {
		k.separateCardinality(root)
		return root
	}
	k.fields |= storedadds.Path // the parser of actions needs it
	if k.identities || k.fields.Has(storedadds.Deleted) {
		k.fields |= storedadds.Vector
	}
	return k.onlyFields(add)
}

// separateCardinality makes that leaf of the deletion vector a field of its own if the mode has [storedadds.Deleted].
// It can then be read for all adds, and the rest of the vector for only the chosen ones.
func (k planKey) separateCardinality(add *leaf.Node) {
	vector := add.Child("deletionVector")
	cardinality := vector.Child("cardinality")
	if cardinality == nil || !k.fields.Has(storedadds.Deleted) {
		return
	}
	vector.Children = slices.DeleteFunc(vector.Children, func(n *leaf.Node) bool { return n == cardinality })
	add.Children = append(add.Children, cardinality)
}

// onlyFields returns an add with the leaves that the mode needs. It omits leaves without a value in the row group.
func (k planKey) onlyFields(add *leaf.Node) *leaf.Node {
	path := add.Child("path")
	root := without(add, func(n *leaf.Node) bool {
		return !k.needs(add, n) || n != path && k.values(n) == 0
	})
	if !k.fields.Has(storedadds.Records | storedadds.TypedRecords) {
		return root
	}
	parsed := add.Child("stats_parsed")
	counts := int64(0)
	if records := parsed.Child("numRecords"); isInteger(records) {
		root.Children = append(root.Children, onlyNumRecords(parsed))
		counts = k.values(records)
	}
	mayLackCounts := counts < 0 || counts != k.values(path)
	text := add.Child("stats")
	hasTexts := text.FlatLeaf() && text.Physical == leaf.ByteArray && k.values(text) != 0
	if k.fields.Has(storedadds.Records) && mayLackCounts && hasTexts {
		root.Children = append(root.Children, text)
	}
	return root
}

// needs reports whether the mode needs a node below the add, whose parent it needs. It leaves the statistics aside.
func (k planKey) needs(add, n *leaf.Node) bool {
	vector := add.Child("deletionVector")
	switch {
	case n == vector:
		return k.identities || k.fields.Has(storedadds.Vector|storedadds.Deleted)
	case vector != nil && slices.Contains(vector.Children, n) && !k.fields.Has(storedadds.Vector):
		locates := n.Name == "storageType" || n.Name == "pathOrInlineDv" || n.Name == "offset"
		return k.identities && locates || k.fields.Has(storedadds.Deleted) && n.Name == "cardinality"
	case !slices.Contains(add.Children, n):
		return true
	case n.Name == "path" && k.identities:
		return true
	case n.Name == "tags" && k.hasNoEntries(n):
		return false
	}
	return k.fields.Has(fieldsByName[n.Name])
}

// hasNoEntries reports whether the footer shows that a map is null or empty in all rows.
func (g rowGroup) hasNoEntries(n *leaf.Node) bool {
	entries := repeating(n)
	if entries == nil || len(entries.Children) != 2 || entries.Children[0].Leaf < 0 {
		return false
	}
	chunks, err := g.file.Chunks(g.group, entries.Children[0])
	return err == nil && chunks[0].Nulls == chunks[0].Entries // the reader reports the error
}

// isInteger reports whether a node, which may be nil, is a flat leaf of signed integers.
func isInteger(n *leaf.Node) bool {
	return n.FlatLeaf() && (n.Physical == leaf.Int64 || n.Physical == leaf.Int32) &&
		(n.Logical == leaf.Plain || n.Logical == leaf.Signed)
}
