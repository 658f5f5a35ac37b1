package live

import (
	"context"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
)

// A Lister is [Versions] with an index of files.
type Lister interface {
	// BeginListing is like BeginChange, but selects no files yet. The transaction has no reads.
	BeginListing(ctx context.Context, read conflict.Read) (*conflict.Transaction, fileindex.Listing, error)
}

// BeginListing implements [Lister].
func (s *State) BeginListing(
	ctx context.Context, read conflict.Read,
) (*conflict.Transaction, fileindex.Listing, error) {
	txn, _, err := s.BeginChange(ctx)
	if err != nil {
		return nil, nil, err
	}
	program, err := s.compile(txn.Metadata, txn.Env, []conflict.Read{read})
	if err != nil {
		return nil, nil, selectionFailure(err)
	}
	return txn, s.files.Listing(fileindex.Version{Number: txn.ReadVersion, TableID: txn.Metadata.ID}, program, nil), nil
}

// BeginListing is [Lister].BeginListing. A program's own table has no index, and selects all files at once.
func (c *Call) BeginListing(ctx context.Context, read conflict.Read) (*conflict.Transaction, fileindex.Listing, error) {
	lister, ok := c.table.versions.(Lister)
	if !ok {
		txn, files, err := c.BeginChange(ctx, read)
		adds := make(fileindex.Whole, len(files))
		for i, f := range files {
			adds[i] = f.Add
		}
		return txn, adds, err
	}
	txn, listing, err := lister.BeginListing(ctx, read)
	if err != nil {
		return nil, nil, err
	}
	c.BeginAt(txn.ReadVersion, txn.Metadata)
	return txn, listing, nil
}
