package checkpoint

import "bytes"

// mayHaveFooterBounds reports whether some stats_parsed of the group may repeat bounds that Delta on Spark took from a
// file's footer: see colstats.FromFooter. Only the text beside the struct shows this. Such files have deletion vectors,
// and their texts sort last. Structs written by this package lack such bounds.
func (g *groupPlan) mayHaveFooterBounds() bool {
	if g.stats == nil || g.numRecords == nil || g.storageType == nil || g.file.isOwn() ||
		g.nulls(g.storageType) == g.rows {
		return false
	}
	greatest := g.chunk(g.stats).Max
	return greatest == nil || bytes.Compare(greatest, []byte(`{"tightBounds"`)) >= 0
}

// MostAdds returns an upper limit of the number of adds, by the footer.
func (g rowGroup) mostAdds() int64 {
	add := g.file.Root.Child("add")
	if add == nil {
		return 0
	}
	rows := g.file.GroupRows(g.group)
	if paths := g.values(add.Child("path")); paths >= 0 {
		return min(paths, rows)
	}
	return rows
}
