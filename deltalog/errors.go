package deltalog

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/run/sentinel"
)

// Callers can test for these errors with errors.Is.
var (
	ErrNoTable = sentinel.New(
		"no Delta table here: its folder _delta_log holds no commit and no checkpoint", fs.ErrNotExist)
	ErrNoProtocol = errors.New("the log holds no protocol action")
	ErrNoMetadata = errors.New("the log holds no metaData action")
	ErrCorrupt    = errors.New("corrupt log")
	// ErrCatalogManaged matches the error for a table whose commits are known only to its catalog, and for work that
	// only the catalog may do.
	ErrCatalogManaged = errors.New("the table is managed by a catalog")
)

// A CorruptError reports which part of a log file is invalid. It matches [ErrCorrupt].
type CorruptError struct {
	File string // relative to the table's root
	Line int    // counted from 1; 0 for the file as a whole
	Err  error
}

func (e *CorruptError) Error() string {
	if e.Line == 0 {
		return fmt.Sprintf("%s: %v", e.File, e.Err)
	}
	return fmt.Sprintf("%s, line %d: %v", e.File, e.Line, e.Err)
}

func (e *CorruptError) Unwrap() error        { return e.Err }
func (e *CorruptError) Is(target error) bool { return target == ErrCorrupt }

// corrupt adds the file name and line number to an error about a log file.
func corrupt(file string, line int, err error) error {
	if at, ok := errors.AsType[*action.CorruptError](err); ok {
		at.Line = 0 // CorruptError has the line
	}
	return &CorruptError{File: file, Line: line, Err: err}
}

// A Range is a range of versions, including both ends.
type Range struct{ First, Last int64 }

func (r Range) String() string {
	if r.First == r.Last {
		return fmt.Sprint(r.First)
	}
	return fmt.Sprintf("%d to %d", r.First, r.Last)
}

// A GapError reports that commits which a version depends on are missing from the log. It matches [ErrCorrupt].
type GapError struct {
	Version int64   // the requested version
	Missing []Range // in ascending order
	// CleanedUp means that a newer checkpoint includes the missing commits: they were deleted on purpose, and won't
	// return. Otherwise the log is damaged, or was listed while commits were being written.
	CleanedUp bool
}

func (e *GapError) Error() string {
	var names []string
	for i, r := range e.Missing {
		if i == 8 {
			names = append(names, "…")
			break
		}
		names = append(names, r.String())
	}
	return fmt.Sprintf("version %d cannot be built: missing commits %s", e.Version, strings.Join(names, ", "))
}

// Is reports whether target is [ErrCorrupt].
func (e *GapError) Is(target error) bool { return target == ErrCorrupt }

// A VersionError reports that the table doesn't have a version, or no longer has it.
type VersionError struct {
	Version        int64
	Oldest, Newest int64 // the range of versions that can be read
}

func (e *VersionError) Error() string {
	return fmt.Sprintf("no version %d: the log holds %s", e.Version, Range{e.Oldest, e.Newest})
}

// A TimeError reports that the table had no version at some time, that the log no longer shows the version, or that the
// time is in the future.
type TimeError struct {
	Time   time.Time
	Oldest time.Time // time of the oldest version that can be read; zero if Time is in the future
	Newest time.Time // time of the newest version, or now if that is unknown; set only if Time is in the future
}

func (e *TimeError) Error() string {
	at := e.Time.UTC().Format(time.RFC3339Nano)
	if !e.Newest.IsZero() {
		return fmt.Sprintf("%s is in the future, so the table's version then is unknown: the newest is of %s",
			at, e.Newest.UTC().Format(time.RFC3339Nano))
	}
	return fmt.Sprintf("no version at %s: the oldest is of %s", at, e.Oldest.UTC().Format(time.RFC3339Nano))
}

// An UnsupportedError reports what a table requires of its readers that this package doesn't support.
type UnsupportedError struct {
	ReaderVersion int      // set if the reader version itself is too high
	Features      []string // in alphabetical order
}

func (e *UnsupportedError) Error() string {
	if e.ReaderVersion != 0 {
		return fmt.Sprintf("the table needs reader version %d, and this library knows up to %d",
			e.ReaderVersion, maxReaderVersion)
	}
	return fmt.Sprintf("the table needs reader features that this library does not know: %s",
		strings.Join(e.Features, ", "))
}
