package logstore

import (
	"context"
	"errors"
)

// SyncFolder makes the names of all files durable that are in a folder now.
func (l *Local) SyncFolder(ctx context.Context, dir string) error {
	if err := errors.Join(CheckName(dir), ctx.Err()); err != nil {
		return l.wrap(dir, err)
	}
	if err := l.syncDir(dir); err != nil {
		return l.wrap(dir, err)
	}
	return nil
}
