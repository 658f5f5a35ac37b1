package checkpoint

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// trustedColumns returns the columns of a kind of action, without typed columns that may differ from the log.
//
// delta-rs before 1.0 changes values when it fills stats_parsed and partitionValues_parsed. Timestamps of partitions
// lose their microseconds, doubles are off by a unit in the last place, and decimals by a factor. The text beside these
// columns is right, so it is read instead. If there is no text, the bounds of such types count as missing.
//
// Trino up to 484 cuts the times of partitions to milliseconds. Unlike a bound, a partition value must be exact, so a
// column in that unit is never read.
func (p *parquetFile) trustedColumns(kind string) *leaf.Node {
	root := p.Root.Child(kind)
	if kind != "add" || root == nil {
		return root
	}
	if values := root.Child("partitionValues_parsed"); values != nil && slices.ContainsFunc(values.Children, isCut) {
		root = without(root, func(n *leaf.Node) bool { return n.Parent == values && isCut(n) })
	}
	if !p.IsOldDeltaRSCheckpoint() {
		return root
	}
	add := p.Root.Child(kind) // the parent of the fields, also if root is a copy
	hasStats, hasValues := root.Child("stats") != nil, root.Child("partitionValues") != nil
	return without(root, func(n *leaf.Node) bool {
		switch {
		case n.Parent == add && n.Name == "stats_parsed":
			return hasStats
		case n.Parent == add && n.Name == "partitionValues_parsed":
			return hasValues
		default:
			return n.Leaf >= 0 && (n.Physical == leaf.Float || n.Physical == leaf.Double || n.Logical == leaf.Decimal)
		}
	})
}

func isCut(n *leaf.Node) bool { return n.Leaf >= 0 && n.Logical == leaf.TimestampMillis }

// without returns n without the nodes below it that drop selects. Leaves are shared with n.
func without(n *leaf.Node, drop func(*leaf.Node) bool) *leaf.Node {
	if n.Leaf >= 0 {
		return n
	}
	kept := *n
	kept.Children = nil
	for _, c := range n.Children {
		if !drop(c) {
			kept.Children = append(kept.Children, without(c, drop))
		}
	}
	return &kept
}
