// Package confirm lets a data file confirm what the log says about it, before its rows are deleted. The statistics of
// other writers can be false.
//
// People repair tables by deleting the rows of lost files. So the log is believed for a file that is gone. A file that
// is forbidden, archived or damaged may still have rows that don't match, and a person may get them back.
package confirm

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
)

// lasting has the errors of a store that won't serve a file until a person acts. Archived files count as forbidden.
var lasting = []error{fs.ErrNotExist, fs.ErrPermission, action.ErrOutside, logstore.ErrOutside, logstore.ErrInvalidName}

// unreadable marks an error for [IsUnreadable].
type unreadable struct{ error }

func (e unreadable) Unwrap() error { return e.error }

// IsUnreadable reports whether an error of [Read] means that the file is missing, forbidden or archived, or can't be
// decoded. Any other error may pass.
func IsUnreadable(err error) bool {
	_, is := errors.AsType[unreadable](err)
	return is
}

// IsGone reports whether an error of [Read] means that the store doesn't have the file. A store's other errors can
// match [fs.ErrNotExist], too, such as that of a missing file of credentials.
func IsGone(err error) bool { return IsUnreadable(err) && errors.Is(err, logstore.ErrNotFound) }

// Read opens a data file, and passes it to read. It tries twice, so that no single response makes a file unreadable.
func Read(ctx context.Context, source rows.Source, add *action.Add, read func(*rows.File) error) error {
	if err := withFile(ctx, source, add, read); err == nil || ctx.Err() != nil {
		return err
	}
	// An error doesn't show whether the bytes or the store caused it, so the second attempt watches the store. The
	// first doesn't, because the wrapper hides the file's cache.
	var watched watchedData
	err := withFile(ctx, source, add, func(file *rows.File) error {
		watched.Data = file.Data
		file.Data = &watched
		return read(file)
	})
	opened := watched.Data != nil
	mayPass := watched.failed.Load() || !opened && !IsRefusal(err)
	if err == nil || ctx.Err() != nil || mayPass {
		return err
	}
	return unreadable{err}
}

func withFile(ctx context.Context, source rows.Source, add *action.Add, read func(*rows.File) error) error {
	file, closeFile, err := source.Open(ctx, add)
	if err != nil {
		return err
	}
	defer closeFile() // only read: nothing is lost when closing fails
	data := file.Data // read may replace it
	err = read(file)
	filecache.Doubt(ctx, source.Table, data, err) // so the second attempt asks the store
	return err
}

// IsRefusal reports whether an error says that a file is missing, forbidden or archived.
func IsRefusal(err error) bool {
	return slices.ContainsFunc(lasting, func(kind error) bool { return errors.Is(err, kind) })
}

// IsLoss reports whether an error says that a file or a deletion vector is refused or damaged. One such error proves
// nothing, but is a reason to try without it.
func IsLoss(err error) bool {
	damaged := errors.Is(err, deletionvector.ErrCorrupt) || errors.Is(err, leaf.ErrCorrupt)
	return IsRefusal(err) || damaged && !errors.Is(err, io.ErrUnexpectedEOF) // a response may have broken off
}

// Vector reads the deletion vector of a file. It fails like [Read].
func Vector(ctx context.Context, source rows.Source, add *action.Add) (*deletionvector.Vector, error) {
	const unknownRows = -1
	vector, err := source.Vector(ctx, add.DeletionVector, unknownRows)
	if !IsLoss(err) {
		return vector, err
	}
	vector, err = source.Vector(ctx, add.DeletionVector, unknownRows)
	if IsLoss(err) {
		return nil, unreadable{err}
	}
	return vector, err
}

// watchedData notes a failure of the store that may pass.
type watchedData struct {
	rows.Data
	failed atomic.Bool
}

func (w *watchedData) ReadAt(p []byte, offset int64) (n int, err error) {
	defer func() {
		atEnd := err == io.EOF && offset+int64(n) >= w.Size()
		if err != nil && !atEnd && !IsRefusal(err) {
			w.failed.Store(true)
		}
	}()
	defer host.Recover(&err)
	return w.Data.ReadAt(p, offset)
}

// CountRows returns the number of rows in a file's footer, which includes deleted rows. It fails like [Read].
func CountRows(ctx context.Context, source rows.Source, path string) (n int64, err error) {
	var groups []int64
	err = Read(ctx, source, &action.Add{Path: path}, func(file *rows.File) (err error) {
		groups, _, err = rows.Summarise(file, nil, nil, rows.Options{Limits: source.Limits})
		return err
	})
	for _, rows := range groups {
		n += rows
	}
	return n, err
}
