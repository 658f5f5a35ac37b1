// Package presence finds out which of some files a store has, in few requests.
//
// A listing shows a thousand files in one request, but they may be other files of a large table. So each way of
// looking ends when it stops paying off, and leaves the rest to the next:
//
//	a walk of the table   if the files are in many folders
//	listings of folders   if a folder has several of the files; each begins at the first of them
//	opening each file     for the rest
//
// Only the last step says that a file is missing. A listing that fails, lags behind or spells a name differently
// therefore costs requests, and changes no answer.
package presence

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// pageEntries is how many entries object stores list in one request.
const pageEntries = 1000

// A search has the files that were found so far.
type search struct {
	store logstore.Store
	// concurrency is how many requests run at once. The pages of a listing follow each other, so a page pays off only
	// if it replaces that many requests.
	concurrency int

	mu    sync.Mutex
	dates map[string]time.Time
}

// Dates returns the modification time of each file that exists. It makes up to concurrency requests at once.
func Dates(ctx context.Context, store logstore.Store, names []string, concurrency int) (map[string]time.Time, error) {
	names = sortedSet(names)
	dates, err := Listed(ctx, store, names, concurrency)
	if err != nil {
		return nil, err
	}
	s := &search{store: store, dates: dates}
	return dates, each(ctx, s.unseen(names), concurrency, s.open)
}

// Listed is like [Dates], but opens no file. So a file that it leaves out may exist all the same.
func Listed(ctx context.Context, store logstore.Store, names []string, concurrency int) (map[string]time.Time, error) {
	names = sortedSet(names)
	s := &search{store: store, concurrency: concurrency, dates: make(map[string]time.Time, len(names))}
	if len(names) <= concurrency { // opening them takes one round trip
		return s.dates, nil
	}
	s.walk(ctx, names)
	return s.dates, s.listFolders(ctx, s.unseen(names))
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// unseen returns the names that have not been found. No request may be running.
func (s *search) unseen(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, seen := s.dates[name]
		return seen
	})
}

func (s *search) found(name string, date time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dates[name] = date
}

func byFolder(names []string) map[string][]string {
	folders := map[string][]string{}
	for _, name := range names {
		dir := path.Dir(name)
		folders[dir] = append(folders[dir], name)
	}
	return folders
}

// walk looks for sorted names among all files, for as many round trips as a request for each folder would take. It
// skips no folder: an object store would list it even so, and these entries have to count.
func (s *search) walk(ctx context.Context, names []string) {
	walker, walks := s.store.(logstore.Walker)
	left := len(byFolder(names)) / s.concurrency * pageEntries
	if !walks || left < len(names) {
		return
	}
	for e, err := range walker.Walk(ctx, func(string) bool { return false }) {
		if err != nil {
			return
		}
		if _, wanted := slices.BinarySearch(names, e.Name); wanted {
			s.found(e.Name, e.ModTime)
		}
		left--
		if left == 0 || len(s.dates) == len(names) {
			return
		}
	}
}

// listFolders looks for sorted names in the folders that have several of them.
func (s *search) listFolders(ctx context.Context, names []string) error {
	if storekind.ListsWholeLog(s.store) { // it would send a folder of any size before the first entry
		return nil
	}
	folders := slices.Collect(maps.Values(byFolder(names)))
	return each(ctx, folders, s.concurrency, s.listFolder)
}

// listFolder looks for sorted names of one folder. Where they lie far apart, it tries again further on. Each leap is
// twice as long as the last, so few listings are wasted.
func (s *search) listFolder(ctx context.Context, names []string) error {
	for leap := 0; len(names) > 1; leap = max(2*leap, s.concurrency) {
		passed := s.listFrom(ctx, names)
		if passed == 0 {
			break
		}
		names = names[min(passed+leap, len(names)):]
	}
	return nil
}

// listFrom lists a folder from the first of some sorted names on, until a page has too few of them. It returns how many
// names the listing has passed.
func (s *search) listFrom(ctx context.Context, names []string) (passed int) {
	first := []rune(names[0])
	before := string(first[:len(first)-1]) // whole characters, because services reject other bytes
	entries := 0
	passedEarlier := 0 // before the current page
	for e, err := range s.store.List(ctx, path.Dir(names[0]), before) {
		if err != nil {
			break
		}
		for ; passed < len(names) && names[passed] <= e.Name; passed++ {
			if names[passed] == e.Name {
				s.found(e.Name, e.ModTime)
			}
		}
		entries++
		endsPage := entries%pageEntries == 0
		if passed == len(names) || endsPage && passed-passedEarlier < s.concurrency {
			break
		}
		if endsPage {
			passedEarlier = passed
		}
	}
	return passed
}

func (s *search) open(ctx context.Context, name string) error {
	f, err := s.store.Open(ctx, name)
	if errors.Is(err, logstore.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close() // only opened: nothing is lost when closing fails
	s.found(name, f.Entry().ModTime)
	return nil
}

// each calls f for all items, with a limit on the calls that run at once. It returns the first error.
func each[T any](ctx context.Context, items []T, limit int, f func(context.Context, T) error) error {
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(limit)
	for _, item := range items {
		calls.Go(func() (err error) {
			defer host.Recover(&err)
			return f(ctx, item)
		})
	}
	return calls.Wait()
}
