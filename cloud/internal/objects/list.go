package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// pages yields the pages of a listing. A request that fails is repeated with its token, so the listing goes on where it
// stopped, whatever its order.
func (f *Folder) pages(ctx context.Context, q Query) iter.Seq2[Page, error] {
	return func(yield func(Page, error) bool) {
		moved := hedge.Progress(ctx) // many pages may pass without an entry for the caller
		for {
			var page Page
			err := f.again(ctx, Reads, func(ctx context.Context) (err error) {
				page, err = f.backend.List(ctx, q)
				return err
			})
			moved()
			if err == nil {
				err = checkPage(page, q)
			}
			if !yield(page, err) || err != nil || page.Next == "" {
				return
			}
			q.Token = page.Next
		}
	}
}

// checkPage returns an error if a page can't be the answer to a query.
func checkPage(page Page, q Query) error {
	for _, e := range page.Files {
		if !strings.HasPrefix(e.Name, q.Prefix) || e.Size < 0 {
			return fmt.Errorf("the store lists %q of %d bytes in %q", e.Name, e.Size, q.Prefix)
		}
	}
	if page.Next != "" && page.Next == q.Token {
		return errors.New("the store sends the same page again")
	}
	return nil
}

// List implements [logstore.Store].
func (f *Folder) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		err := ready(ctx, dir)
		if dir == "." {
			err = ctx.Err()
		}
		if err != nil {
			yield(logstore.Entry{}, err)
			return
		}
		if err := f.list(ctx, dir, startAfter, yield); err != nil {
			yield(logstore.Entry{}, fmt.Errorf("cloud: listing %s: %w", dir, err))
		}
	}
}

func (f *Folder) list(ctx context.Context, dir, startAfter string, yield func(logstore.Entry, error) bool) error {
	q := Query{Prefix: f.prefix + strings.TrimPrefix(dir+"/", "./")}
	if startAfter != "" {
		q.StartAfter = f.prefix + startAfter
	}
	pages := f.pages(ctx, q)
	if f.backend.Traits().Unordered {
		pages = sorted(pages)
	}
	last := startAfter
	for page, err := range pages {
		if err != nil {
			return err
		}
		for _, e := range page.Files {
			// Some stores list the folder's own empty object. Names that CheckName rejects are never files of a table.
			base := e.Name[len(q.Prefix):]
			e = f.relative(e)
			if logstore.CheckName(base) != nil || strings.Contains(base, "/") {
				continue
			}
			if e.Name < startAfter && dir == deltalog.Dir {
				f.listsWholeLog.Store(true)
			}
			if e.Name <= startAfter {
				continue
			}
			if e.Name <= last {
				return fmt.Errorf("the store lists %q after %q", e.Name, last)
			}
			last = e.Name
			if !yield(e, nil) {
				return nil
			}
		}
	}
	return nil
}

// ListsWholeLog reports whether the service has sent files of the log from before the start of a listing. S3 Express
// always does, and so do some servers for Azure's protocol. See [logstore.Store].
func (f *Folder) ListsWholeLog() bool { return f.listsWholeLog.Load() }

// sorted joins all pages to a single one, and sorts it.
func sorted(pages iter.Seq2[Page, error]) iter.Seq2[Page, error] {
	return func(yield func(Page, error) bool) {
		var all Page
		for page, err := range pages {
			if err != nil {
				yield(Page{}, err)
				return
			}
			all.Files = append(all.Files, page.Files...)
		}
		slices.SortFunc(all.Files, func(a, b logstore.Entry) int { return strings.Compare(a.Name, b.Name) })
		yield(all, nil)
	}
}

// Walk implements [logstore.Walker]. In an object store, one listing covers all folders, including skipped ones: a
// request returns a thousand objects or more, but a listing per folder would need a request for each partition.
func (f *Folder) Walk(ctx context.Context, skip func(dir string) bool) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		filter := folderFilter{skip: skip}
		var denied error // by a store that has real folders
		for waiting := []string{f.prefix}; len(waiting) > 0; waiting = waiting[1:] {
			if filter.omit(waiting[0][len(f.prefix):]) {
				continue
			}
			for page, err := range f.pages(ctx, Query{Prefix: waiting[0], Deep: true}) {
				if errors.Is(err, logstore.ErrDenied) {
					denied = cmp.Or(denied, err)
					break
				}
				if err != nil {
					yield(logstore.Entry{}, fmt.Errorf("cloud: listing all files: %w", err))
					return
				}
				waiting = append(waiting, page.Folders...)
				for _, e := range page.Files {
					e = f.relative(e)
					if logstore.CheckName(e.Name) == nil && !filter.omit(e.Name) && !yield(e, nil) {
						return
					}
				}
			}
		}
		if denied != nil {
			yield(logstore.Entry{}, fmt.Errorf("cloud: listing all files: %w", denied))
		}
	}
}

// A folderFilter omits the files of skipped folders from a listing. Listings return the files of a folder and of its
// subfolders in sequence, so the filter only needs to remember the last one to ask about each folder once.
type folderFilter struct {
	skip    func(dir string) bool
	last    string // name of a file whose folders skip has been asked about
	skipped string // the skipped folder of that file, with a slash at the end; or empty
}

// omit reports whether a file is in a skipped folder.
func (f *folderFilter) omit(name string) bool {
	if f.skipped != "" && strings.HasPrefix(name, f.skipped) {
		return true
	}
	last := f.last
	f.last = name
	f.skipped = ""
	for i := range len(name) {
		if name[i] != '/' || strings.HasPrefix(last, name[:i+1]) {
			continue
		}
		if f.skip(name[:i]) {
			f.skipped = name[:i+1]
			return true
		}
	}
	return false
}
