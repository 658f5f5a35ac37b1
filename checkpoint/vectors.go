package checkpoint

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/log/logline"
)

// MayHaveVectors reports whether an add of the checkpoint may have a deletion vector. It looks only at the footers.
func (c *Checkpoint) MayHaveVectors() bool {
	isAdd := func(a textAction) bool { return a.kind == logline.Add }
	if c.text != nil && slices.ContainsFunc(c.text.actions, isAdd) {
		return true
	}
	return slices.ContainsFunc(c.files, func(p *parquetFile) bool {
		for group := range p.RowGroups() {
			if p.mayHaveVectors(group, "add") {
				return true
			}
		}
		return false
	})
}

// MayHaveVectors reports whether an add or a remove of a row group may have a deletion vector.
func (p *parquetFile) mayHaveVectors(group int, kind string) bool {
	storageType := p.Root.Find(kind, "deletionVector", "storageType")
	if !storageType.FlatLeaf() {
		return storageType != nil
	}
	chunks, err := p.Chunks(group, storageType)
	return err != nil || chunks[0].Nulls != chunks[0].Entries // a reader reports the error
}
