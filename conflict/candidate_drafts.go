package conflict

import (
	"cmp"
	"context"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
)

// drafts are files that checks may read before they are committed: a transaction's own deletion vectors, and the files
// of earlier members of its version. Their names don't identify their contents yet, so each read of such a file goes
// through its [filecache.Draft] (invariant 15).
type drafts map[fileRef]*filecache.Draft

// A fileRef identifies a data file, or a file of deletion vectors.
type fileRef struct {
	data    dataFile
	vectors string
}

func dataRef(a *action.Add) fileRef { return fileRef{data: dataFileOf(a.Path)} }

func vectorsRef(d *action.DeletionVector) fileRef {
	if d == nil {
		return fileRef{}
	}
	return fileRef{vectors: d.PathOrInlineDV}
}

// listDrafts sets the drafts of a transaction that hasn't been rebased. In doubt, a file counts as a draft.
func (t *candidate) listDrafts() {
	if t.blind { // it reads no file, and neither do the other members of its version
		return
	}
	for file, a := range t.read.adds.all {
		if t.read.removes.get(file) == nil {
			put(&t.drafts, fileRef{data: file}, &filecache.Draft{})
		}
		if a.DeletionVector != nil {
			put(&t.drafts, vectorsRef(a.DeletionVector), &filecache.Draft{})
		}
	}
}

// reading returns the context with which the transaction's checks read a file.
func (t *candidate) reading(ctx context.Context, name fileRef) context.Context {
	return cmp.Or(t.drafts[name], t.earlierDrafts[name]).Reading(ctx)
}

// include adds the drafts of another transaction.
func (d *drafts) include(other drafts) {
	for name, draft := range other {
		put(d, name, draft)
	}
}

// commit records that the files are in the table. Finding a transaction's id in the log doesn't prove that, because a
// redo may have the same id.
func (d drafts) commit() {
	for _, draft := range d {
		draft.Commit()
	}
}
