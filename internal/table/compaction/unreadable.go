package compaction

import (
	"context"
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

func isDamage(err error) bool {
	return errors.Is(err, leaf.ErrCorrupt) || errors.Is(err, deletionvector.ErrCorrupt)
}

// probedAtOnce is how many files of a failed group are read at once.
const probedAtOnce = 4

// findUnreadable reads the sources of a group that has failed, and reports whether some of them are to blame. The error
// of the group doesn't tell: it may be one of writing, or of a single request, and names one file at most.
//
// Stores have no common error for an archived file, or for throttling. So a file is to blame only if the store still
// serves some file, and if no failed read succeeds on a retry.
func (c *compactor) findUnreadable(ctx context.Context, g *group) bool {
	if !c.isServed(ctx, &c.newest) && !c.isServed(ctx, g.sources[0]) {
		return false
	}
	var probes []probe
	for p, err := range ordered.Map(ctx, probedAtOnce, ordered.Items(g.sources), c.probe, nil) {
		if err != nil {
			return false
		}
		if p.failure != nil {
			probes = append(probes, p)
		}
	}
	for _, p := range probes {
		const text = "%s is unreadable, and is left out for now: restore it, or let this user read it: %w"
		file := subject{partition: g.partition, path: fileindex.PathHash(p.path)}
		c.excluded.add(file, 0, fmt.Errorf(text, p.path, p.failure))
	}
	return len(probes) > 0
}

// isServed reports whether the store responds to a read of a file. It bypasses the caches.
func (c *compactor) isServed(ctx context.Context, f *action.Add) bool {
	source := c.table.Source
	if cache, ok := source.Table.(hedge.Front); ok && cache.Behind() != nil {
		source.Table = cache.Behind()
	}
	err := host.Guard(func() error {
		file, closeFile, err := source.Open(ctx, f)
		if err != nil {
			return err
		}
		defer closeFile()
		_, err = file.Data.ReadAt(make([]byte, 1), 0)
		return err
	})
	return err == nil || errors.Is(err, logstore.ErrNotFound)
}

// A probe is the outcome of reading a file.
type probe struct {
	path    string
	failure error // nil if the file is readable
}

// probe reads a file. An error means that reads fail for another reason than their files.
func (c *compactor) probe(ctx context.Context, f *action.Add) (probe, error) {
	read := func() error { return c.readThrough(ctx, f) }
	err := host.Guard(read)
	if err != nil && host.Guard(read) == nil { // even damage may be that of one response
		return probe{}, err
	}
	return probe{path: f.Path, failure: err}, ctx.Err()
}

// readThrough reads all rows of a file, and drops them.
func (c *compactor) readThrough(ctx context.Context, f *action.Add) error {
	for _, err := range c.files.Read(ctx, c.table.Source, f, c.readOptions()) {
		if err != nil {
			return err
		}
	}
	return nil
}
