package faults

import (
	"context"
	"fmt"
	"iter"
	"regexp"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A request is a kind of request, as permissions tell them apart.
type request string

const (
	reading   request = "read"
	listing   request = "list"
	creating  request = "create"
	replacing request = "replace"
	deleting  request = "delete"
)

// A refusingStore refuses the requests of a rule.
type refusingStore struct {
	*storetest.FaultyStore
	files *memstore.Store
	rule  rule
	names *regexp.Regexp
	cause error
	from  time.Time

	mu      sync.Mutex
	victim  string // of a rule for one file: the first that was asked for
	refused int
}

func newRefusingStore(r rule, cause error, from time.Time) *refusingStore {
	s := &refusingStore{files: memstore.New(), rule: r, names: regexp.MustCompile(r.names), cause: cause, from: from}
	s.FaultyStore = storetest.Faulty(s.files, func(c storetest.Call) storetest.Fault {
		if err := s.check(s.requestOf(c), c.Name); err != nil {
			return storetest.Fail(err)
		}
		return nil
	})
	return s
}

func (s *refusingStore) requestOf(c storetest.Call) request {
	switch c.Op {
	case storetest.List:
		return listing
	case storetest.Delete:
		return deleting
	case storetest.PutIfAbsent:
		return creating
	case storetest.Put:
		if _, exists := s.age(c.Name); exists {
			return replacing
		}
		return creating
	}
	return reading
}

func (s *refusingStore) age(name string) (_ time.Duration, exists bool) {
	f, err := s.files.Open(context.Background(), name)
	if err != nil {
		return 0, false
	}
	defer f.Close()
	return time.Since(f.Entry().ModTime), true
}

// check returns the error for a request, or nil.
func (s *refusingStore) check(r request, name string) error {
	if r == listing {
		name += "/"
	}
	if r != s.rule.request || time.Now().Before(s.from) || !s.names.MatchString(name) {
		return nil
	}
	age, exists := s.age(name)
	if !exists && (r == reading || r == deleting) {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.victim == "" && age >= s.rule.age {
		s.victim = name
	}
	if !s.covers(name) {
		return nil
	}
	s.refused++
	return fmt.Errorf("%s: %w", name, s.cause)
}

// covers reports whether the rule applies to a name. No request may run, unless the caller holds mu.
func (s *refusingStore) covers(name string) bool {
	return name == s.victim || s.rule.all && s.names.MatchString(name)
}

// Walk reports a refused folder at the end, as the library's stores do.
func (s *refusingStore) Walk(ctx context.Context, skip func(string) bool) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		var refused error
		leftOut := func(dir string) bool {
			if skip(dir) {
				return true
			}
			err := s.check(listing, dir)
			if err != nil {
				refused = err
			}
			return err != nil
		}
		for e, err := range s.files.Walk(ctx, leftOut) {
			if !yield(e, err) {
				return
			}
		}
		if refused != nil {
			yield(logstore.Entry{}, refused)
		}
	}
}
