package logstore

import (
	"context"
	"os"
)

// PutIfAbsentNamed is PutIfAbsent for systems without unnamed files.
func (l *Local) PutIfAbsentNamed(ctx context.Context, name string, data []byte) error {
	return l.write(ctx, name, ifAbsent, func(dir, base string) error {
		return l.viaTemp(ctx, dir, base, data, func(*os.File) error { return nil }, l.link)
	})
}

// Linked interprets errors of link(2), including those that only other systems return.
func Linked(err error) error { return published(linked(err)) }

// FailSync replaces the function that syncs folders, and unfinished uploads.
func (l *Local) FailSync(sync func(folder *os.File) error) { l.sync = sync }

// Dir returns the folder of a store.
func (l *Local) Dir() string { return l.root.Name() }
