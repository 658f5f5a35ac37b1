package change

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// A compiledRead is a read that is ready to search files. It has one of the two selectors, or both.
type compiledRead struct {
	read    conflict.Read
	bound   *predicate.Predicate // nil if the read was given as keys
	keys    *keys.Search         // nil unless the read lists keys
	matcher *rows.Matcher        // nil if the keys decide
	sifted  sync.Map             // from action.Key to the Marks that were found early: see sift.go

	// These confirm that all rows of a file match: see whole.go.
	readsData bool
	whole     func() (*rows.Matcher, error)
	text      func() boundText
}

// compile compiles a read once for all files.
func (v *View) compile(read conflict.Read) (_ *compiledRead, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, c := range v.compiled {
		if c.read == read {
			return c, nil
		}
	}
	c := &compiledRead{read: read}
	if c.bound, err = v.bindRead(read); err != nil {
		return nil, err
	}
	c.readsData = readsData(c.bound)
	c.whole = sync.OnceValues(func() (*rows.Matcher, error) {
		return rows.Compile([]*predicate.Predicate{c.bound}, v.rowOptions())
	})
	c.text = sync.OnceValue(func() boundText { return textOf(read, c.bound) })
	listed := keys.ListedBy(c.bound, v.table.Cache)
	if listed != nil {
		c.keys = v.searchFor(listed.Columns, listed.Values)
	}
	if listed == nil || !listed.Exact {
		if c.matcher, err = c.whole(); err != nil {
			return nil, err
		}
	}
	v.compiled = append(v.compiled, c)
	return c, nil
}

// listsKeys reports whether a read is searched by keys.
func (v *View) listsKeys(read conflict.Read) bool {
	c, err := v.compile(read)
	return err == nil && c.keys != nil
}

func (v *View) rowOptions() rows.Options { return rows.Options{Zone: v.Zone, Limits: v.Source.Limits} }

// searchFor prepares a search for keys.
func (v *View) searchFor(columns []*schema.Column, values []arrow.Array) *keys.Search {
	set := keys.NewSet(columns, values[0].Len())
	set.Add(values)
	return v.newSearch(set, nil, false)
}

// newSearch prepares a search for the keys of a set. mem may be nil. readsRows is as in [keys.SearchOptions].
func (v *View) newSearch(set *keys.Set, mem memory.Allocator, readsRows bool) *keys.Search {
	o := keys.SearchOptions{
		TableID: v.Txn.Metadata.ID, Schema: v.Schema, Source: v.Source, Cache: v.table.Cache, Rows: v.rowOptions(),
		AwaitsOpens: true, ReadsRows: readsRows,
	}
	o.Rows.Allocator = mem
	return keys.NewSearch(set, o)
}

// readMatches reads the rows that a search has found in a file. It calls use with each batch, and with the position of
// the batch's first row among the matches.
func (v *View) readMatches(
	ctx context.Context, f File, matches []keys.Match, o datafile.ReadOptions, use func(*datafile.Rows, int) error,
) error {
	leave, err := v.enterLocal(ctx, f.Add)
	if err != nil {
		return err
	}
	defer leave()
	o.Among = keys.Positions(matches)
	o.Zone = v.Zone
	done := 0
	for batch, err := range v.Files.Read(ctx, v.Source, f.Add, o) {
		if err != nil {
			return err
		}
		n := int(batch.NumRows())
		if done+n > len(matches) {
			return fmt.Errorf("%s has more rows than were found", f.Path)
		}
		if err := use(batch, done); err != nil {
			return err
		}
		done += n
	}
	if done < len(matches) {
		return fmt.Errorf("%s lacks %d rows that were found", f.Path, len(matches)-done)
	}
	return nil
}

// eachHit calls found for the rows of a part that match a read, until it returns an error. It returns the number of
// rows in the file's footer, or perhaps 0 if no row matches.
func (v *View) eachHit(
	ctx context.Context, c *compiledRead, part FilePart, found func(rows.Hit) error,
) (fileRows int64, err error) {
	if c.keys != nil {
		var matches []keys.Match
		matches, fileRows, err = c.keys.Live(ctx, part.Add)
		matches = slices.DeleteFunc(matches, func(m keys.Match) bool { return !part.Has(m.Row) })
		if err != nil || len(matches) == 0 {
			return 0, err
		}
		part.among = keys.Positions(matches)
	}
	if c.matcher == nil {
		for row := range part.among.All() {
			if err := found(rows.Hit{Row: row}); err != nil {
				return 0, err
			}
		}
		return fileRows, nil
	}
	leave, err := filecache.AwaitOpen(ctx, v.Source.Table, part.Size)
	if err != nil {
		return 0, err
	}
	defer leave()
	data, closeFile, err := v.Source.Open(ctx, part.Add)
	if err != nil {
		return 0, err
	}
	defer closeFile() // only read: nothing is lost when closing fails
	data.Among = part.among
	var stopped error // by the caller, so the file isn't to blame
	fileRows, err = c.matcher.EachHit(ctx, data, func(hit rows.Hit) error {
		stopped = found(hit)
		return stopped
	})
	if stopped == nil {
		filecache.Doubt(ctx, v.Source.Table, data.Data, err)
	}
	return fileRows, err
}
