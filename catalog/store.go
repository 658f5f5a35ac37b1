package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// stagedDir is the folder of commits that the catalog has accepted, and of those that it hasn't.
const stagedDir = deltalog.Dir + "/_staged_commits"

// A Store is the store of a table whose commits the catalog arbitrates. All other packages use it like that of an
// ordinary table: the log seems to have the commits that the catalog has accepted, and creating a commit file if it is
// absent proposes the commit. A Store is safe for concurrent use.
type Store struct {
	client  *Client
	name    Name
	storage Folder
	guarded logstore.Store // storage, for the requests that no caller waits for
	o       Options
	uuid    string

	mu      sync.Mutex
	view    view
	next    *loading // the next request for a view; nil if no goroutine waits for one
	entries map[int64]logstore.Entry
	newest  commit // the newest commit that the catalog ever listed, for its timestamp
	iceberg bool   // the table is also kept as an Iceberg table
	staged  stagedFile
	closed  bool

	compactable atomic.Bool // by the last answer to "load"

	publisher publisher
	metrics   metricsQueue
	reporting sync.Mutex // held while OnError runs
}

// A view is what the catalog said about the table at some moment. It is immutable. An old view is incomplete, but not
// wrong: commits never change, and their staged files stay.
type view struct {
	latest  int64
	commits []commit // accepted and maybe unpublished, with consecutive versions up to latest
}

// find returns the commit of a version if the catalog has it. Older ones are published.
func (v *view) find(version int64) (commit, bool) {
	if i := version - v.latest + int64(len(v.commits)) - 1; i >= 0 && i < int64(len(v.commits)) {
		return v.commits[i], true
	}
	return commit{}, false
}

// unpublished returns the first version that may not be published.
func (v *view) unpublished() int64 { return v.latest - int64(len(v.commits)) + 1 }

func newStore(ctx context.Context, c *Client, name Name, storage Folder, t *table, o Options) *Store {
	s := &Store{
		client: c, name: name, storage: storage, o: o, uuid: t.Metadata.UUID, entries: map[int64]logstore.Entry{},
	}
	s.guarded = hedge.Store(storage)
	s.view.latest = -1
	s.learn(t)
	s.compactable.Store(t.allowsCompaction())
	s.publisher.begin(ctx, s)
	return s
}

// AllowsCompaction implements [storekind.CompactionArbiter].
func (s *Store) AllowsCompaction() bool { return s.compactable.Load() }

// maxEntries limits how many entries of commits are remembered.
const maxEntries = 1 << 16

// learn takes over an answer of the catalog, unless a newer one is known.
func (s *Store) learn(t *table) view {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := view{*t.Latest, t.Commits}
	if next.latest < s.view.latest || next.latest == s.view.latest && next.unpublished() < s.view.unpublished() {
		return s.view
	}
	s.view, s.iceberg = next, hasIceberg(t.Metadata.Properties)
	if n := len(t.Commits); n > 0 {
		s.newest = t.Commits[n-1]
	}
	for _, c := range t.Commits {
		if c.File == s.staged.commit.File { // the answer was lost, and the commit was accepted
			s.publisher.add(c.Version, s.staged.data)
			s.staged = stagedFile{}
		}
		if _, known := s.entries[c.Version]; !known {
			s.entries[c.Version] = logstore.Entry{
				Name: deltalog.CommitName(c.Version), Size: c.Size, ModTime: time.UnixMilli(c.Modified).UTC(),
				ETag: fmt.Sprintf("%s/%d", s.uuid, c.Version),
			}
		}
	}
	for version := range s.entries {
		if len(s.entries) <= maxEntries {
			break
		}
		if version < next.latest-maxEntries/2 {
			delete(s.entries, version)
		}
	}
	return next
}

func (s *Store) known() view {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.view
}

// entry returns the entry of a commit. It stays the same when the commit is published, or callers would read the commit
// again.
func (s *Store) entry(version int64, published logstore.Entry) logstore.Entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, ok := s.entries[version]; ok {
		return e
	}
	published.Name = deltalog.CommitName(version)
	return published
}

// A loading is a request for a view that several goroutines wait for.
type loading struct {
	done chan struct{}
	view view
	err  error
}

// enter begins work that Close waits for. The caller ends it with s.publisher.running.Done.
func (s *Store) enter() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return fmt.Errorf("catalog: %s: %w", s.name, errClosed)
	}
	s.publisher.running.Add(1)
	return nil
}

var errClosed = errors.New("the table's store is closed")

// boarding is how long a request for a view waits for more goroutines that need one. Committers ask for several
// versions at once.
const boarding = 200 * time.Microsecond

// refresh asks the catalog for the state of the table. The answer is from after the call.
func (s *Store) refresh(ctx context.Context) (view, error) {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return view{}, fmt.Errorf("catalog: %s: %w", s.name, errClosed)
	}
	l := s.next
	if l == nil {
		l = &loading{done: make(chan struct{})}
		s.next = l
		s.publisher.running.Go(func() { s.load(l) })
	}
	s.mu.Unlock()
	select {
	case <-l.done:
		return l.view, l.err
	case <-ctx.Done():
		return view{}, fmt.Errorf("catalog: asking for the commits of %s: %w", s.name, ctx.Err())
	}
}

func (s *Store) load(l *loading) {
	defer close(l.done)
	time.Sleep(boarding)
	s.mu.Lock()
	s.next = nil
	s.mu.Unlock()
	t, err := s.client.load(s.publisher.ctx, s.name)
	if err == nil {
		err = s.same(t)
	}
	if err != nil {
		l.err = fmt.Errorf("catalog: asking for the commits of %s: %w", s.name, err)
		return
	}
	s.compactable.Store(t.allowsCompaction())
	l.view = s.learn(t)
}

// same returns an error if an answer is about another table.
func (s *Store) same(t *table) error {
	if !strings.EqualFold(t.Metadata.UUID, s.uuid) || !t.managed() {
		return ErrReplaced
	}
	return nil
}

// versionOf returns the version in the name of a commit file.
func versionOf(name string) (int64, bool) {
	digits, ok := strings.CutSuffix(strings.TrimPrefix(name, deltalog.Dir+"/"), ".json")
	if !ok || len(digits) != 20 || strings.Trim(digits, "0123456789") != "" || deltalog.Dir != path.Dir(name) {
		return 0, false
	}
	version, err := strconv.ParseInt(digits, 10, 64)
	return version, err == nil
}

// List implements [logstore.Store]. The log has exactly the versions that the catalog has accepted.
func (s *Store) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	if dir != deltalog.Dir {
		return s.storage.List(ctx, dir, startAfter)
	}
	return func(yield func(logstore.Entry, error) bool) {
		files, err := s.list(ctx, startAfter)
		if err != nil {
			yield(logstore.Entry{}, err)
			return
		}
		for _, e := range files {
			if !yield(e, nil) {
				return
			}
		}
	}
}

// listTries is how often the catalog and the folder are asked for the log if commits are missing.
const listTries = 3

func (s *Store) list(ctx context.Context, startAfter string) ([]logstore.Entry, error) {
	for try := 1; ; try++ {
		// Ask both at once. If commits were published and forgotten in between, the listing lacks them, but a later one
		// has them.
		listed := make(chan struct{})
		var files []logstore.Entry
		var failed error
		go func() {
			defer close(listed)
			defer host.Recover(&failed)
			files, failed = s.files(ctx, startAfter)
		}()
		v, err := s.refresh(ctx)
		<-listed
		if err := cmp.Or(err, failed); err != nil {
			return nil, err
		}
		if log, whole := s.merge(v, files, startAfter); whole {
			return log, nil
		}
		if files, err = s.files(ctx, startAfter); err != nil {
			return nil, err
		}
		log, whole := s.merge(v, files, startAfter)
		if whole {
			return log, nil
		}
		if try == listTries {
			return nil, fmt.Errorf("catalog: %s: version %d: %w", s.name, v.unpublished()-1, ErrDamaged)
		}
	}
}

// files lists the log's folder.
func (s *Store) files(ctx context.Context, startAfter string) (files []logstore.Entry, err error) {
	for e, err := range s.storage.List(ctx, deltalog.Dir, startAfter) {
		if err != nil {
			return nil, err
		}
		files = append(files, e)
	}
	return files, nil
}

// merge returns the log that the catalog's view and the folder's files make up. It is whole if the newest published
// version is among the files, or before them.
func (s *Store) merge(v view, files []logstore.Entry, startAfter string) (log []logstore.Entry, whole bool) {
	newest := v.unpublished() - 1 // that is published for certain
	whole = newest < 0 || deltalog.CommitName(newest) <= startAfter
	for _, e := range files {
		version, numbered := leadingVersion(e.Name)
		if numbered && version > v.latest {
			continue // not accepted, whatever it is
		}
		whole = whole || numbered && version >= newest &&
			(e.Name == deltalog.CommitName(newest) || strings.Contains(e.Name, ".checkpoint."))
		if commit, ok := versionOf(e.Name); ok {
			if _, ok := v.find(commit); ok {
				continue // the catalog's file counts
			}
			e = s.entry(commit, e)
		}
		log = append(log, e)
	}
	for _, c := range v.commits {
		if e := s.entry(c.Version, logstore.Entry{}); e.Name > startAfter {
			log = append(log, e)
		}
	}
	slices.SortFunc(log, func(a, b logstore.Entry) int { return strings.Compare(a.Name, b.Name) })
	return log, whole
}

// leadingVersion returns the version with which the name of a file in the log begins.
func leadingVersion(name string) (int64, bool) {
	digits, _, _ := strings.Cut(path.Base(name), ".")
	if len(digits) != 20 {
		return 0, false
	}
	version, err := strconv.ParseInt(digits, 10, 64)
	return version, err == nil
}

// Get implements [logstore.Store].
func (s *Store) Get(ctx context.Context, name string, limit int64) (data []byte, e logstore.Entry, err error) {
	version, ok := versionOf(name)
	if !ok {
		return s.storage.Get(ctx, name, limit)
	}
	err = s.find(ctx, version, func(name string) (err error) {
		data, e, err = s.storage.Get(ctx, name, limit)
		return err
	})
	return data, s.entry(version, e), err
}

// Open implements [logstore.Store].
func (s *Store) Open(ctx context.Context, name string) (logstore.File, error) {
	version, ok := versionOf(name)
	if !ok {
		return s.storage.Open(ctx, name)
	}
	var f logstore.File
	err := s.find(ctx, version, func(name string) (err error) {
		f, err = s.storage.Open(ctx, name)
		return err
	})
	if err != nil {
		return nil, err
	}
	return commitFile{f, s.entry(version, f.Entry())}, nil
}

// A commitFile is an open commit under its final name.
type commitFile struct {
	logstore.File
	entry logstore.Entry
}

func (f commitFile) Entry() logstore.Entry { return f.entry }

// find calls read with the name of the file that has the commit of a version. Before it says that there is none, it
// asks the catalog.
func (s *Store) find(ctx context.Context, version int64, read func(name string) error) error {
	v := s.known()
	for fresh := false; ; fresh = true {
		if version <= v.latest {
			c, staged := v.find(version)
			err := logstore.ErrNotFound
			if staged {
				err = read(path.Join(stagedDir, c.File))
			}
			// clean-ups delete staged files, too, once the commits are published.
			if errors.Is(err, logstore.ErrNotFound) {
				err = read(deltalog.CommitName(version))
			}
			if !errors.Is(err, logstore.ErrNotFound) {
				return err
			}
			if fresh && staged { // not an old version that was cleaned up
				return fmt.Errorf("catalog: version %d of %s: %w", version, s.name, ErrDamaged)
			}
		}
		if fresh {
			return fmt.Errorf("catalog: version %d of %s: %w", version, s.name, logstore.ErrNotFound)
		}
		var err error
		if v, err = s.refresh(ctx); err != nil {
			return err
		}
	}
}
