package cloud

import (
	"context"

	"github.com/deltaskip/deltaskip/cloud/s3store"
)

// A LockTable is the DynamoDB table that decides about commits where Spark writes to S3 with Delta Lake's
// S3DynamoDBLogStore. See [s3store.LockTable] for its fields.
type LockTable = s3store.LockTable

// An OutsiderError reports that a program without the lock table has created the commit of a version that the lock
// table had given to this writer. Its field Name is that commit. It matches logstore.ErrExists.
type OutsiderError = s3store.OutsiderError

// ErrLockTable matches errors about entries of a lock table that have to be deleted by hand.
var ErrLockTable = s3store.ErrLockTable

// WithLockTable is like [s3store.WithLockTable], for a table on S3 that [Open] has opened.
func WithLockTable(ctx context.Context, store *Store, lock LockTable) (*Store, error) {
	return s3store.WithLockTable(ctx, store, lock)
}
