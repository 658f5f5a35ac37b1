package maintenance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/logstore"
)

// sidecarDir is the folder of sidecars. All checkpoints share it.
const sidecarDir = deltalog.Dir + "/_sidecars"

// noteTemporary notes a listed file if a crashed writer has left it incomplete, over a day ago.
func (c *logCleaner) noteTemporary(e logstore.Entry) {
	if !isTemporary(path.Base(e.Name)) || !e.ModTime.Before(c.now.Add(-day)) {
		return
	}
	if c.temporary == nil {
		c.temporary = map[string]logstore.Entry{}
	}
	c.temporary[e.Name] = e
}

// deleteTemporary deletes such files. Their names begin with a dot or an underscore, and so come before or after those
// of all versions. The listings of the versions have passed the former.
func (c *logCleaner) deleteTemporary(ctx context.Context) error {
	for e, err := range c.store.List(ctx, deltalog.Dir, deltalog.Dir+"/:") {
		if err != nil {
			return err
		}
		c.noteTemporary(e)
	}
	return c.delete(ctx, slices.Collect(maps.Values(c.temporary)))
}

// deleteSidecars deletes the sidecars that no checkpoint refers to, given the oldest version whose checkpoints are
// kept. It keeps those of the last day, because their checkpoint may not be complete yet.
func (c *logCleaner) deleteSidecars(ctx context.Context, oldest int64) error {
	var files []logstore.Entry
	for e, err := range c.store.List(ctx, sidecarDir, "") {
		if err != nil {
			return asRefusal(err)
		}
		if e.ModTime.Before(c.now.Add(-day)) {
			files = append(files, e)
		}
	}
	if len(files) == 0 {
		return nil
	}
	used, err := c.usedSidecars(ctx, oldest)
	if err != nil {
		return err
	}
	var unused []logstore.Entry
	for _, e := range files {
		if !used.has(path.Base(e.Name)) {
			unused = append(unused, e)
		}
	}
	return c.delete(ctx, unused)
}

// usedSidecars returns the base names of the sidecars that the log's checkpoints refer to. If one can't be read, this
// is unknown, and an error.
func (c *logCleaner) usedSidecars(ctx context.Context, oldest int64) (*fileNames, error) {
	var mu sync.Mutex
	used := newFileNames()
	g, reading := errgroup.WithContext(ctx)
	g.SetLimit(deletions)
	var sets checkpointSets
	for e, f := range c.logFiles(ctx) {
		if f.err != nil {
			return nil, errors.Join(f.err, g.Wait())
		}
		names := sets.add(e.Name, f.logFile)
		// Checkpoints in several parts have no sidecars.
		if names == nil || len(names) > 1 || f.version < oldest && !c.isYoung(e) {
			continue
		}
		if reading.Err() != nil {
			break
		}
		g.Go(func() error {
			own, err := sidecarsOf(reading, c.store, names)
			if errors.Is(err, logstore.ErrNotFound) { // deleted meanwhile
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			for _, name := range own {
				used.put(name)
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, fmt.Errorf("which sidecars are in use is unknown: %w", err)
	}
	return used, ctx.Err()
}

// sidecarsOf returns the base names of the sidecars of a checkpoint.
func sidecarsOf(ctx context.Context, store logstore.Store, names []string) (sidecars []string, err error) {
	for text, err := range checkpoint.ReadActions(ctx, store, names, checkpoint.Options{Workers: 1}) {
		if err != nil {
			return nil, err
		}
		a, err := action.Parse(text)
		if err != nil {
			return nil, err
		}
		if s, ok := a.(*action.Sidecar); ok {
			sidecars = append(sidecars, path.Base(logpath.Canonical(s.Path)))
		}
	}
	return sidecars, nil
}
