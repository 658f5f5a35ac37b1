package compaction

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/table/live"
)

// Run merges small files. Its result also tells what was committed before an error. If it has to leave out a file or a
// partition, it merges the rest, and then returns the reason.
func Run(ctx context.Context, t *live.Table, o Options) (Result, error) {
	began := time.Now()
	c := newCalled(t)
	result, err := c.runCalled(ctx, o)
	if !o.DryRun {
		c.notify(ctx, began, result, err)
	}
	return result, err
}

// runCalled does the work of [Run].
func (c *compactor) runCalled(ctx context.Context, o Options) (Result, error) {
	c.fixedMemory = o.MemoryBytes != 0
	defer func() { c.censusLease.Release() }()
	if !o.DryRun {
		place, err := c.table.AwaitPlace(ctx, budget.Job{Manual: true})
		if err != nil {
			return Result{Version: -1}, fmt.Errorf("compacting the table: %w", err)
		}
		defer place.Release()
		c.place = place
	}
	result, err := c.run(ctx, func(ctx context.Context) error {
		err := c.compactAll(ctx, o)
		if err == nil && c.setbacks.overtaken && c.result.Commits == 0 {
			return c.compactAlone(ctx, o)
		}
		return err
	})
	if c.findings.badOrder != nil {
		c.table.Report(c.findings.badOrder)
	}
	return result, cmp.Or(err, c.excluded.takeReport())
}

// newCalled returns the compactor of a call of [Run].
func newCalled(t *live.Table) *compactor {
	return &compactor{table: t, owner: caller{}, choosePolicy: calledPolicy, part: &part{}, excluded: &exclusions{}}
}

// compactAll compacts the newest version, from its first part on.
func (c *compactor) compactAll(ctx context.Context, o Options) error {
	for {
		c.part = &part{}
		c.progress = Progress{}
		if err := c.call.Poll(ctx); err != nil { // no commit would notice the files that an old version lacks
			return err
		}
		if err := c.compactParts(ctx, o); !errors.Is(err, errStartOver) {
			return err
		}
	}
}

// compactParts compacts the current part, and all that follow it.
func (c *compactor) compactParts(ctx context.Context, o Options) error {
	for {
		if err := c.compactPart(ctx, o); err != nil || c.part.isLast() {
			return err
		}
		c.part = new(c.part.next())
		clear(c.made) // these files are done, although their age puts them into a later part
	}
}

// compactAlone starts over while automatic compactions wait. In a busy table, they would take its small files again.
// The first attempt doesn't hold them up, because it may take hours, and a few lost files don't harm a large group.
func (c *compactor) compactAlone(ctx context.Context, o Options) error {
	release, err := c.table.Turns.AwaitCompactionLease(ctx, c.table.Source.Table)
	if release == nil {
		return err
	}
	defer release()
	c.leased = true
	c.result.Groups = nil
	c.result.FilesLeft = 0
	return c.compactAll(ctx, o)
}

// A caller is the [owner] in a call of [Run]. Each of its compactors has a census of its own, which ends with the call.
type caller struct{}

// beginPoll polls the log, because the program may commit nothing that would keep the table up to date.
func (caller) beginPoll(ctx context.Context, call *live.Call) error { return call.Poll(ctx) }

// updateCensus counts the census against the table's memory for work.
func (caller) updateCensus(ctx context.Context, c *compactor) error {
	work := c.table.Cache.Work()
	if !c.census.serves(c) {
		c.census = c.newCensus(censusBytes(work))
	}
	defer func() {
		c.censusLease.Release()
		c.censusLease = work.Charge(c.census.bytes)
	}()
	u := c.newUpdate()
	u.omits = c.isLeftToOthers
	if err := u.follow(ctx); err != nil {
		return err
	}
	c.part.noteCount(c.census, math.MaxInt64)
	return nil
}

func (o caller) beside(heavy *compactor) *compactor {
	return &compactor{
		table: heavy.table, owner: o, choosePolicy: automaticPolicy,
		part: new(*heavy.part), kind: lightFiles, excluded: heavy.excluded,
	}
}
