package live

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/ordered"
	"github.com/deltaskip/deltaskip/internal/engine/budget"
	"github.com/deltaskip/deltaskip/internal/table/fileindex"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
)

// files keeps the files of the table in memory, from the first BeginWhere on.
type files struct {
	index atomic.Pointer[fileindex.Index] // nil if there is none

	memory *budget.Account

	gaps   atomic.Int64 // how often moved was called with a gap
	closed atomic.Bool  // no index is kept any more, because it would never be freed

	building *semaphore.Weighted // held while an index is built, which takes requests; protects tooLarge
	tooLarge int                 // how often the log is still read before the next attempt to keep the files in memory
}

// retryAfter is how often the log is read before the files are counted again after they had not fit into memory.
const retryAfter = 100

// maxBehind is how many commits an index may lack. They are read from the log when the index is needed. If there are
// more, making a new index is faster.
const maxBehind = 32

// moved moves the index on by a commit. After an error the index answers nothing, and the next search makes a new one.
func (f *files) moved(c *deltalog.Commit) {
	if c == nil {
		f.gaps.Add(1) // before the index is loaded: see Index
	}
	x := f.index.Load()
	switch {
	case x == nil:
	case c == nil:
		f.drop(x)
	case c.Version > x.Version()+1 && c.Version <= x.Version()+maxBehind:
		// catchUp reads this commit and those before it.
	default:
		_ = x.Apply(c)
		f.account()
	}
}

func (f *files) drop(x *fileindex.Index) {
	if f.index.CompareAndSwap(x, nil) {
		x.Close()
		f.account()
	}
}

// account updates the table's budget with the size of the index.
func (f *files) account() {
	var bytes int64
	if x := f.index.Load(); x != nil {
		bytes = x.Bytes()
	}
	f.memory.Set(bytes)
}

// close doesn't wait for an index that is being built, because its caller may have more time. That caller drops it.
func (f *files) close() {
	f.closed.Store(true)
	if x := f.index.Load(); x != nil {
		f.drop(x)
	}
}

func (s *State) fileOptions() fileindex.Options {
	o := s.o.Commit
	return fileindex.Options{
		MaxBytes: s.memory.Files.Limit(), Workers: o.Workers, Allocator: o.Memory, Zone: o.PartitionZone,
	}
}

// findInMemory returns the files of a version that may match. The error matches [fileindex.ErrVersion] if the
// version is too old.
func (s *State) findInMemory(ctx context.Context, v Version, where []predicate.Expr) ([]fileindex.Match, error) {
	f := &s.files
	x, err := s.Index(ctx)
	if err != nil {
		return nil, err
	}
	if x == nil {
		return s.findInLog(ctx, v, where)
	}
	defer f.account()
	var matches []fileindex.Match
	err = s.catchUp(ctx, x, v.Number)
	if err == nil {
		matches, err = x.Find(ctx, v.Number, v.Metadata.ID, where, v.Env)
	}
	if err == nil || errors.Is(err, fileindex.ErrVersion) || ctx.Err() != nil {
		return matches, err
	}
	// The predicate is wrong, and then the log gives the same error. Or the index is: its memory is full, or a clean-up
	// deleted the checkpoint that it reads.
	matches, err = s.findInLog(ctx, v, where)
	if err == nil {
		f.drop(x)
	}
	return matches, err
}

// Index returns the index, and makes one if necessary. It returns nil if the table doesn't fit into memory, or is
// closed.
func (s *State) Index(ctx context.Context) (*fileindex.Index, error) {
	f := &s.files
	if f.memory.Limit() == 0 {
		return nil, nil
	}
	if x := f.index.Load(); x != nil && x.Err() == nil && !x.Worn() {
		return x, nil
	}
	if err := f.building.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer f.building.Release(1)
	if f.closed.Load() {
		return nil, nil
	}
	old := f.index.Load()
	if old != nil && old.Err() == nil && !old.Worn() { // another goroutine was faster
		return old, nil
	}
	if old != nil {
		if errors.Is(old.Err(), fileindex.ErrTooLarge) {
			f.tooLarge = retryAfter
		}
		f.drop(old)
	}
	if f.tooLarge > 0 {
		f.tooLarge--
		return nil, nil
	}
	gaps := f.gaps.Load()
	o := s.fileOptions()
	o.Head = s.Head()
	x, err := fileindex.New(ctx, s.log, o)
	if errors.Is(err, logstore.ErrNotFound) { // the log has changed since the head was read
		x, err = fileindex.New(ctx, s.log, s.fileOptions())
	}
	if errors.Is(err, fileindex.ErrTooLarge) {
		f.tooLarge = retryAfter
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	f.index.Store(x)
	if f.gaps.Load() != gaps || f.closed.Load() { // the table was closed, or may have been replaced, meanwhile
		f.drop(x)
		return nil, nil
	}
	return x, nil
}

// catchUp moves the index on to a version. Usually, moved has done that, or is about to. Commits that were written
// while the index was made are read from the log.
func (s *State) catchUp(ctx context.Context, x *fileindex.Index, version int64) error {
	for wait := time.Microsecond; x.Version() < version && wait < time.Millisecond; wait *= 2 {
		time.Sleep(wait)
	}
	var missing []int64
	for v := x.Version() + 1; v <= version; v++ {
		missing = append(missing, v)
	}
	if missing == nil {
		return nil
	}
	for c, err := range ordered.Map(ctx, maxBehind, ordered.Items(missing), s.log.Commit, nil) {
		if err == nil {
			err = x.Apply(c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// findInLog finds the same files in the log.
func (s *State) findInLog(ctx context.Context, v Version, where []predicate.Expr) ([]fileindex.Match, error) {
	snapshot, err := s.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &v.Number})
	if err != nil {
		return nil, err
	}
	defer snapshot.Close()
	return fileindex.Scan(ctx, snapshot, where, v.Env, s.fileOptions())
}
