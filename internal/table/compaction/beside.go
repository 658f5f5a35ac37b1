package compaction

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/host"
)

// This file merges small files beside heavy work.

const (
	// A group is heavy from 1/heavyShare of the target size on.
	heavyShare = 8
	// besidePause is the least time between two polls of the small files during heavy work.
	besidePause = 500 * time.Millisecond
)

func (c *compactor) isHeavy(bytes int64) bool { return bytes >= c.o.TargetBytes/heavyShare }

// isHeavyWork reports whether small files would pile up while some groups are merged.
func (c *compactor) isHeavyWork(groups []*group) bool {
	return c.kind == anyFiles && slices.ContainsFunc(groups, func(g *group) bool { return c.isHeavy(g.Bytes) })
}

// beginHeavyWork merges the small files that writers add, which would pile up, until end is called. These merges are
// part of the call: they keep to its partitions and its kind of files, and their commits count in its result. They take
// a worker and some memory of their own.
func (c *compactor) beginHeavyWork(ctx context.Context, groups []*group) (end func()) {
	light := c.owner.beside(c)
	light.taken = map[uint64]bool{}
	for _, g := range groups {
		for _, f := range g.files {
			light.taken[f.Path] = true
		}
	}
	o := Options{
		Where: c.o.Where, TargetBytes: c.o.TargetBytes, KeepOrder: c.o.KeepOrder,
		Files: c.o.Files, TempDir: c.o.TempDir, UserMetadata: c.o.UserMetadata,
		Workers: 1, MemoryBytes: autoMemory / 4,
	}
	began := time.Now()
	done := make(chan struct{})
	merged := Result{Version: -1}
	var merging sync.WaitGroup
	merging.Go(func() {
		err := host.Guard(func() error { return light.repeatUntil(ctx, done, o, &merged) })
		if err != nil && ctx.Err() == nil {
			c.table.Report(err)
		}
	})
	return func() {
		c.findings.heavyTime += time.Since(began)
		close(done)
		merging.Wait()
		light.censusLease.Release()
		addCommits(&c.result, merged)
	}
}

// repeatUntil compacts whenever that is due, until done is closed. It adds its commits to total.
func (c *compactor) repeatUntil(ctx context.Context, done <-chan struct{}, o Options, total *Result) error {
	for pause := besidePause; ; {
		select {
		case <-done:
			return nil
		case <-time.After(pause):
		}
		began := time.Now()
		due, err := c.poll(ctx, o)
		pause = max(besidePause, pollShare*time.Since(began))
		if err == nil && due {
			var result Result
			result, err = c.compactDue(ctx, o)
			addCommits(total, result)
		}
		if err != nil && !isHarmless(err) {
			return err
		}
	}
}
