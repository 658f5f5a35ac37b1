package datafile

import (
	"context"
	"iter"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/rows"
)

// ReadListed is [Table.Read] for a file from [conflict.ListFiles]. It leaves out deleted rows, and fills in the
// partition columns. It doesn't apply the predicate of the listing: unless the file's verdict is All, some rows may not
// match. The table must have the protocol and metadata of the listed snapshot: see [NewStored].
func (t *Table) ReadListed(
	ctx context.Context, source rows.Source, file conflict.ListedFile, o ReadOptions,
) iter.Seq2[*Rows, error] {
	add := &action.Add{
		Path:                    file.Path,
		Size:                    file.Size,
		PartitionValues:         file.PartitionValues,
		DeletionVector:          file.DeletionVector,
		BaseRowID:               file.BaseRowID,
		DefaultRowCommitVersion: file.DefaultRowCommitVersion,
	}
	return t.Read(ctx, source, add, o)
}
