// Package locktable lets a table in DynamoDB decide about the commits of a Delta table on S3, as Spark's
// S3DynamoDBLogStore does.
package locktable

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"strings"
	"time"
	"uuid"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/sink"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// ErrLockTable matches errors about entries of a lock table that have to be deleted by hand before the table can be
// used.
var ErrLockTable = errors.New("the lock table has an entry that doesn't fit the log")

// An OutsiderError reports that a program without the lock table has created the commit of a version that the lock
// table had given to this writer. It matches [logstore.ErrExists], so a committer goes on with the next version.
// Commits of Spark can be lost in the same way, without an error.
type OutsiderError struct {
	Name string // the commit that the other writer has created
}

func (e *OutsiderError) Error() string {
	return fmt.Sprintf(
		"cloud: %s was written by a program that doesn't use the lock table: commits may be lost until all "+
			"writers use it", e.Name)
}

func (e *OutsiderError) Unwrap() error { return logstore.ErrExists }

// A Store is a table on S3 whose commits are decided by a lock table. It follows the protocol of Delta Lake's
// S3DynamoDBLogStore:
//
//	temporary file with the commit ──► entry, if the version has none ──► the commit's file ──► entry is complete
//	                                    └─ the version is committed        └─ readers see it
//
// If a writer stops after the second step, the next reader or writer takes the other two. All other files are created,
// read and deleted as in any table.
type Store struct {
	Files   Files // not embedded, because a new method of it could create commits without the lock table
	Entries *Entries
	Report  func(error) // gets each [*OutsiderError]

	asking chan struct{} // has room for the one goroutine that may use the fields below
	asked  time.Time     // when the latest request for the newest entry began
	last   int64         // its answer
}

// Files is the table's folder without the lock table.
type Files interface {
	logstore.Store
	logstore.TailOpener
	logstore.Walker
	logstore.Creator
}

// Patience is how long DynamoDB may take to answer before a request is repeated. It usually takes a few milliseconds.
const Patience = 5 * time.Second

// New returns a store whose commits are decided by entries.
func New(files Files, entries *Entries, report func(error)) *Store {
	return &Store{Files: files, Entries: entries, Report: report, asking: make(chan struct{}, 1)}
}

// PutIfAbsent implements [logstore.Store].
func (s *Store) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	if version, ok := CommitVersion(name); ok {
		return s.commit(ctx, version, data)
	}
	return s.Files.PutIfAbsent(ctx, name, data)
}

// commit creates the commit of a version unless the version has one.
func (s *Store) commit(ctx context.Context, version int64, data []byte) error {
	own := Entry{Version: version, Temp: ".tmp/" + FileOf(version) + "." + uuid.NewV4().String()}
	steps, stepsCtx := errgroup.WithContext(ctx)
	steps.Go(func() error { return harmless(s.Files.Put(stepsCtx, TempName(own), data)) })
	steps.Go(func() error { return s.free(stepsCtx, version) })
	if err := steps.Wait(); err != nil {
		return objects.NotWritten(err)
	}
	holder, err := s.Entries.Create(ctx, own)
	if errors.Is(err, logstore.ErrOutcomeUnknown) {
		return err
	}
	if err != nil {
		return objects.NotWritten(err)
	}
	if holder.Temp != own.Temp {
		return s.lost(ctx, *holder)
	}
	// The version is committed, even if the caller has given up. Others would put it into the log, but not before they
	// need it.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*Patience)
	defer cancel()
	return s.publish(ctx, own, data)
}

// settle calls put until its outcome is known, and gives up after some attempts.
func settle(ctx context.Context, put func() error) error {
	schedule := objects.Contended
	schedule.Tries = 5
	return harmless(schedule.While(ctx, logstore.ErrOutcomeUnknown, put))
}

// harmless converts the error of a write on which no commit depends. The result never matches
// [logstore.ErrOutcomeUnknown].
func harmless(err error) error {
	if errors.Is(err, logstore.ErrOutcomeUnknown) {
		return fmt.Errorf("%w: %v", objects.ErrLater, err)
	}
	return err
}

// TempName returns the name of an entry's temporary file in the table.
func TempName(l Entry) string { return deltalog.Dir + "/" + l.Temp }

// free returns nil if the log ends before a version. First, it finishes the commit before that one, so that only the
// newest commit of a table can be unfinished. Entries expire, so an old commit may have none.
func (s *Store) free(ctx context.Context, version int64) error {
	if version > 0 {
		before, err := s.Entries.get(ctx, version-1)
		if err == nil && before != nil && !before.Complete {
			if err = s.recover(ctx, *before); err == nil {
				err = s.Entries.Finish(ctx, *before)
			}
		}
		if err != nil {
			return err
		}
	}
	name := deltalog.CommitName(version)
	before := deltalog.CommitName(max(version-1, 0))
	follows := version == 0
	for e, err := range s.Files.List(ctx, deltalog.Dir, strings.TrimSuffix(before, ".json")) {
		switch {
		case err != nil:
			return err
		case e.Name == name:
			return fmt.Errorf("cloud: %s: %w", name, logstore.ErrExists)
		case e.Name == before:
			follows = true
		}
		if e.Name > name {
			break
		}
	}
	if !follows { // perhaps it was finished after the listing
		var err error
		if follows, err = s.has(ctx, before); err != nil {
			return err
		}
	}
	if !follows {
		return fmt.Errorf("cloud: version %d can't be written, because the log lacks %s", version, before)
	}
	return nil
}

// lost returns the error for a version that has the entry of another writer.
func (s *Store) lost(ctx context.Context, holder Entry) error {
	name := deltalog.CommitName(holder.Version)
	if !holder.Complete { // callers look for the commit that was faster
		if err := s.recover(ctx, holder); err != nil {
			return fmt.Errorf("cloud: %s: %w, but couldn't be finished: %v", name, logstore.ErrExists, err)
		}
	} else if there, err := s.has(ctx, name); err == nil && !there {
		return fmt.Errorf(
			"cloud: %w: version %d of %s is complete there, but the log lacks it; if a table at this path was "+
				"deleted, delete its entries",
			ErrLockTable, holder.Version, s.Entries.Path)
	}
	return fmt.Errorf("cloud: %s: %w", name, logstore.ErrExists)
}

func (s *Store) has(ctx context.Context, name string) (bool, error) {
	f, err := s.Files.Open(ctx, name)
	if errors.Is(err, logstore.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, f.Close()
}

// publish puts a commit that has its entry into the log, and then completes the entry. If that fails, the commit still
// stands.
func (s *Store) publish(ctx context.Context, l Entry, data []byte) error {
	name := deltalog.CommitName(l.Version)
	err := settle(ctx, func() error { return s.Files.PutIfAbsent(ctx, name, data) })
	switch {
	case errors.Is(err, logstore.ErrExists): // by an earlier attempt, by somebody who finished it, or by an outsider
		there, _, err := s.Files.Get(ctx, name, int64(len(data)))
		if err != nil && !errors.Is(err, logstore.ErrTooLarge) {
			return fmt.Errorf("%w: %w", logstore.ErrOutcomeUnknown, err)
		}
		if err != nil || !bytes.Equal(there, data) {
			_ = s.Entries.Finish(ctx, l) // if it fails, the next writer does it
			err := &OutsiderError{Name: name}
			s.Report(err)
			return err
		}
	case err != nil:
		return nil
	}
	_ = s.Entries.Finish(ctx, l)
	return nil
}

// recover puts a commit of another writer into the log unless it is there.
func (s *Store) recover(ctx context.Context, l Entry) error {
	name := deltalog.CommitName(l.Version)
	for _, wait := range []time.Duration{0, grace, 2 * grace} {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(wait):
		}
		if there, err := s.has(ctx, name); err != nil || there {
			return err
		}
	}
	if l.Version > 0 { // the writer has seen the commit before its own
		follows, err := s.has(ctx, deltalog.CommitName(l.Version-1))
		if err != nil {
			return err
		}
		if !follows {
			return fmt.Errorf(
				"cloud: %w: version %d of %s isn't complete there, and the log ends before it; if a table at this "+
					"path was deleted, delete its entries",
				ErrLockTable, l.Version, s.Entries.Path)
		}
	}
	data, _, err := s.Files.Get(ctx, TempName(l), math.MaxInt64)
	if errors.Is(err, logstore.ErrNotFound) {
		return fmt.Errorf(
			"cloud: %w: version %d of %s isn't complete there, and %s is gone, so this commit is lost; delete the "+
				"entry to go on",
			ErrLockTable, l.Version, s.Entries.Path, TempName(l))
	}
	if err != nil {
		return err
	}
	err = settle(ctx, func() error { return s.Files.PutIfAbsent(ctx, name, data) })
	if err != nil && !errors.Is(err, logstore.ErrExists) {
		return err
	}
	_ = s.Entries.Finish(ctx, l) // if it fails, the next writer does it
	return nil
}

// grace is how long others wait before they look again whether a writer has finished its commit. Nearly always the
// writer is still at work.
const grace = 100 * time.Millisecond

// newest returns the newest version that has an entry, or -1. It recovers the commit of that version if necessary.
func (s *Store) newest(ctx context.Context) (int64, error) {
	// Readers have no budget as commits do, so they wait here for about half a minute.
	schedule := objects.Contended
	schedule.Tries = 32
	var l *Entry
	err := schedule.While(ctx, errThrottled, func() (err error) {
		l, err = s.Entries.newest(ctx)
		return err
	})
	if err != nil || l == nil {
		return -1, err
	}
	if !l.Complete {
		err = s.recover(ctx, *l)
	}
	return l.Version, err
}

// NewestSince is like newest for a caller that needs to know all commits from before a time. Committers look for
// several versions after the log's end at once, and need only one request for them.
func (s *Store) NewestSince(ctx context.Context, begun time.Time) (int64, error) {
	select {
	case s.asking <- struct{}{}:
		defer func() { <-s.asking }()
	case <-ctx.Done():
		return -1, ctx.Err()
	}
	if s.asked.After(begun) {
		return s.last, nil
	}
	now := time.Now()
	version, err := s.newest(ctx)
	if err == nil {
		s.asked = now
		s.last = version
	}
	return version, err
}

// List implements [logstore.Store].
func (s *Store) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		if dir == deltalog.Dir {
			if _, err := s.newest(ctx); err != nil {
				yield(logstore.Entry{}, err)
				return
			}
		}
		s.Files.List(ctx, dir, startAfter)(yield)
	}
}

// reading reads a file. If the file is a commit that isn't in the log, it finds out whether the commit has to be
// finished first.
func (s *Store) reading(ctx context.Context, name string, read func() error) error {
	begun := time.Now()
	err := read()
	version, ok := CommitVersion(name)
	if !ok || !errors.Is(err, logstore.ErrNotFound) {
		return err
	}
	newest, failure := s.NewestSince(ctx, begun)
	switch {
	case failure != nil:
		return failure
	case newest < version:
		return err
	}
	return read()
}

// Get implements [logstore.Store].
func (s *Store) Get(ctx context.Context, name string, limit int64) (data []byte, e logstore.Entry, err error) {
	err = s.reading(ctx, name, func() (err error) {
		data, e, err = s.Files.Get(ctx, name, limit)
		return err
	})
	return data, e, err
}

// Open implements [logstore.Store].
func (s *Store) Open(ctx context.Context, name string) (f logstore.File, err error) {
	err = s.reading(ctx, name, func() (err error) {
		f, err = s.Files.Open(ctx, name)
		return err
	})
	return f, err
}

// OpenTail implements [logstore.TailOpener].
func (s *Store) OpenTail(ctx context.Context, name string, n int64) (f logstore.File, tail []byte, err error) {
	err = s.reading(ctx, name, func() (err error) {
		f, tail, err = s.Files.OpenTail(ctx, name, n)
		return err
	})
	return f, tail, err
}

// Put implements [logstore.Store]. It refuses commits, because replacing one bypasses the lock table.
func (s *Store) Put(ctx context.Context, name string, data []byte) error {
	if _, ok := CommitVersion(name); ok {
		return fmt.Errorf("cloud: %s: commits of a table with a lock table can't be replaced", name)
	}
	return s.Files.Put(ctx, name, data)
}

// Create implements [logstore.Creator]. Commits are small, so they are kept in memory until Put or PutIfAbsent decides.
func (s *Store) Create(ctx context.Context, name string) (logstore.Upload, error) {
	if _, ok := CommitVersion(name); ok {
		return sink.InMemory(ctx, s, name)
	}
	return s.Files.Create(ctx, name)
}

// Delete implements [logstore.Store].
func (s *Store) Delete(ctx context.Context, name string) error {
	return s.Files.Delete(ctx, name)
}

// Walk implements [logstore.Walker].
func (s *Store) Walk(ctx context.Context, skip func(dir string) bool) iter.Seq2[logstore.Entry, error] {
	return s.Files.Walk(ctx, skip)
}

// Encryption implements [storekind.Encrypter].
func (s *Store) Encryption(ctx context.Context, name string) (string, error) {
	return storekind.Encryption(ctx, s.Files, name)
}
