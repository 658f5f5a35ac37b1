package conflict

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// maxListed limits how many listed commits a checker remembers: about 10 MB.
const maxListed = 1 << 16

// listed holds the commits that a checker has seen in the log, with consecutive versions.
type listed struct {
	mu      sync.Mutex
	commits []deltalog.CommitFile // only appended to, never modified: callers hold parts of it
}

// since lists the commits after a version. If it has listed them before, it re-checks only the newest known commit.
// Commits are immutable and written in order, so if that commit is unchanged, so are all earlier ones. If the table was
// recreated or its log cleaned up, that commit differs.
func (c *Checker) since(ctx context.Context, version int64) ([]deltalog.CommitFile, error) {
	return c.list(ctx, version, c.log.Since)
}

// after is like since, but fails unless the log has that version or a later one. An empty listing alone doesn't prove
// that there are no winners: the store may be empty, or have another table.
func (c *Checker) after(ctx context.Context, version int64) ([]deltalog.CommitFile, error) {
	return c.list(ctx, version, c.log.After)
}

// list is like since, but calls all if no commits are known.
func (c *Checker) list(
	ctx context.Context, version int64, all func(context.Context, int64) ([]deltalog.CommitFile, error),
) (files []deltalog.CommitFile, err error) {
	if newest, ok := c.listed.newest(version); ok {
		now, err := c.log.Since(ctx, newest-1)
		if files, ok := c.listed.extend(version, now); ok && err == nil {
			return files, nil
		}
		c.listed.forget()
	}
	if files, err = all(ctx, version); err != nil {
		return nil, fmt.Errorf("conflict: listing the winners: %w", err)
	}
	c.listed.remember(files)
	return slices.Clip(files), nil
}

// unlisted returns a commit that exists according to the store but is missing from its listing, if the commit can be
// opened. Network file systems list folders as they were some seconds ago.
func (c *Checker) unlisted(ctx context.Context, version int64) ([]deltalog.CommitFile, error) {
	f, err := c.log.Guarded().Open(ctx, deltalog.CommitName(version))
	if errors.Is(err, logstore.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("conflict: version %d exists and is not in the listing: %w", version, err)
	}
	defer f.Close()
	return []deltalog.CommitFile{{Version: version, Entry: f.Entry()}}, nil
}

// newest returns the newest known version, if all versions after the given one are known.
func (l *listed) newest(after int64) (int64, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := len(l.commits)
	if n == 0 || after+1 < l.commits[0].Version || after > l.commits[n-1].Version {
		return 0, false
	}
	return l.commits[n-1].Version, true
}

// extend adds the commits in now, the first of which must be known, and returns all commits after a version. It fails
// if the known commit has changed.
func (l *listed) extend(after int64, now []deltalog.CommitFile) ([]deltalog.CommitFile, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(now) == 0 || len(l.commits) == 0 {
		return nil, false
	}
	from, at := after+1-l.commits[0].Version, now[0].Version-l.commits[0].Version
	if n := int64(len(l.commits)); from < 0 || at < 0 || at >= n || l.commits[at] != now[0] {
		return nil, false // also if another goroutine has replaced the commits meanwhile
	}
	if known := int64(len(l.commits)) - at; known < int64(len(now)) {
		l.commits = append(l.commits, now[known:]...)
	}
	files := slices.Clip(l.commits[from:])
	if n := len(l.commits); n > maxListed {
		l.commits = slices.Clone(l.commits[n-maxListed/2:])
	}
	return files, true
}

// remember keeps a listing, unless a longer one is known: transactions that are far behind gain most from a long one.
func (l *listed) remember(files []deltalog.CommitFile) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(files) > len(l.commits) {
		l.commits = slices.Clip(files[max(0, len(files)-maxListed):])
	}
}

func (l *listed) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.commits = nil
}
