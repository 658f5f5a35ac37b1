package live

import (
	"context"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
)

// BeginListing implements [Versions].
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

// BeginListing is [Versions].BeginListing.
func (c *Call) BeginListing(ctx context.Context, read conflict.Read) (*conflict.Transaction, fileindex.Listing, error) {
	txn, listing, err := c.table.versions.BeginListing(ctx, read)
	if err != nil {
		return nil, nil, err
	}
	c.BeginAt(txn.ReadVersion, txn.Metadata)
	return txn, listing, nil
}
