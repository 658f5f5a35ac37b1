// Package arbiter has a small catalog for tests: a store whose versions are not decided by its files.
package arbiter

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
)

const (
	logDir = "_delta_log"
	staged = logDir + "/_staged_commits"
)

// A Store is a [storekind.Arbiter]. It stages each commit in the store below under another name, and then proposes it
// to a catalog in memory. The first commit of a table is written directly.
type Store struct {
	logstore.Store
	// Propose, if set, is called for each proposal. arrives says whether the catalog gets the request. If answer is an
	// error, the caller gets it instead of the catalog's answer.
	Propose func(version int64) (arrives bool, answer error)

	mu        sync.Mutex
	newest    int64
	published int64
	accepted  map[int64]accepted
	stagings  int
}

type accepted struct {
	name  string
	entry logstore.Entry // as everybody sees it, also after the commit is published
}

// New returns an arbiter for an empty store.
func New(s logstore.Store) *Store {
	return &Store{Store: s, newest: -1, published: -1, accepted: map[int64]accepted{}}
}

// Published returns the newest version whose commit is in the log's folder.
func (s *Store) Published() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.published
}

// version returns the version that a file of the log belongs to.
func version(name string) (v int64, isCommit bool) {
	base := path.Base(name)
	if path.Dir(name) != logDir || len(base) < 20 {
		return -1, false
	}
	if _, err := fmt.Sscanf(base[:20], "%d", &v); err != nil {
		return -1, false
	}
	return v, base[20:] == ".json"
}

// find returns where a commit is, or false if it is not accepted.
func (s *Store) find(v int64) (accepted, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a, ok := s.accepted[v]
	return a, ok
}

// List implements [logstore.Store].
func (s *Store) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	if dir != logDir {
		return s.Store.List(ctx, dir, startAfter)
	}
	return func(yield func(logstore.Entry, error) bool) {
		s.mu.Lock()
		var all []logstore.Entry
		for _, a := range s.accepted {
			if a.entry.Name > startAfter {
				all = append(all, a.entry)
			}
		}
		newest := s.newest
		s.mu.Unlock()
		for e, err := range s.Store.List(ctx, dir, startAfter) {
			if err != nil {
				yield(e, err)
				return
			}
			if v, commit := version(e.Name); !commit && v <= newest {
				all = append(all, e)
			}
		}
		slices.SortFunc(all, func(a, b logstore.Entry) int { return strings.Compare(a.Name, b.Name) })
		for _, e := range all {
			if !yield(e, nil) {
				return
			}
		}
	}
}

// Get implements [logstore.Store].
func (s *Store) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	v, commit := version(name)
	if !commit {
		return s.Store.Get(ctx, name, limit)
	}
	a, ok := s.find(v)
	if !ok {
		return nil, logstore.Entry{}, fmt.Errorf("%s: %w", name, logstore.ErrNotFound)
	}
	data, _, err := s.Store.Get(ctx, a.name, limit)
	return data, a.entry, err
}

// Open implements [logstore.Store].
func (s *Store) Open(ctx context.Context, name string) (logstore.File, error) {
	if _, commit := version(name); !commit {
		return s.Store.Open(ctx, name)
	}
	data, e, err := s.Get(ctx, name, 1<<30)
	if err != nil {
		return nil, err
	}
	return logstore.NewFile(ctx, e, data), nil
}

// PutIfAbsent implements [logstore.Store].
func (s *Store) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	v, commit := version(name)
	if !commit {
		return s.Store.PutIfAbsent(ctx, name, data)
	}
	where := name
	if v > 0 {
		if bytes.Contains(data, []byte("\n{\"metaData\":")) || bytes.Contains(data, []byte("\n{\"protocol\":")) {
			return fmt.Errorf("%s: this catalog takes no changes of metaData or protocol", name)
		}
		s.mu.Lock()
		s.stagings++
		where = fmt.Sprintf("%s/%020d.%08d.json", staged, v, s.stagings)
		s.mu.Unlock()
	}
	if err := s.Store.PutIfAbsent(ctx, where, data); err != nil {
		return err
	}
	arrives, answer := true, error(nil)
	if s.Propose != nil && v > 0 {
		arrives, answer = s.Propose(v)
	}
	if arrives {
		if err := s.decide(v, where, name, len(data)); answer == nil {
			answer = err
		}
	}
	if answer != nil {
		return fmt.Errorf("%s: %w", name, answer)
	}
	return nil
}

// decide accepts a commit if its version follows the newest.
func (s *Store) decide(v int64, where, name string, size int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case v <= s.newest:
		return logstore.ErrExists
	case v != s.newest+1:
		return fmt.Errorf("the newest version is %d", s.newest)
	}
	e := logstore.Entry{Name: name, Size: int64(size), ModTime: time.Now().UTC(), ETag: fmt.Sprint(v)}
	s.accepted[v], s.newest = accepted{where, e}, v
	if v == 0 {
		s.published = 0
	}
	return nil
}

// Publish implements [storekind.Arbiter].
func (s *Store) Publish(ctx context.Context) (int64, error) {
	for {
		v := s.Published() + 1
		a, ok := s.find(v)
		if !ok {
			return v - 1, nil
		}
		data, _, err := s.Store.Get(ctx, a.name, 1<<30)
		if err == nil {
			err = s.Store.PutIfAbsent(ctx, a.entry.Name, data)
		}
		if err != nil && !errors.Is(err, logstore.ErrExists) {
			return v - 1, err
		}
		s.mu.Lock()
		s.published = max(s.published, v)
		s.mu.Unlock()
	}
}
