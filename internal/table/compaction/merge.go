package compaction

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
)

// noLimit lifts a limit of a writer.
const noLimit = math.MaxInt64

// merge writes the rows of a group's files to a new one, in their order.
func (c *compactor) merge(ctx context.Context, g *group) (err error) {
	w := c.files.NewMover(ctx, c.table.Source.Table, c.writeOptions(), g.sources[0])
	defer w.Abort()
	record := &conflict.CompactedFile{}
	for f, err := range c.download(ctx, g.sources) {
		if err != nil {
			return err
		}
		live, err := c.copy(ctx, f, w)
		if err != nil {
			return err
		}
		g.rows += live
		n, ok := colstats.Statistics(f.Stats).NumRecords()
		if !ok || n-deletedRows(f.Add) != live {
			record = nil // others couldn't tell where the rows went
		}
		if record != nil {
			record.Sources = append(record.Sources,
				conflict.CompactionSource{Path: f.Path, DeletionVector: f.DeletionVector, NumRecords: n})
		}
		c.reportRead(f.Add)
	}
	if g.adds, err = w.Close(); err != nil {
		return err
	}
	for _, a := range g.adds {
		a.DataChange = false
	}
	if record != nil && len(g.adds) == 1 {
		record.Path = g.adds[0].Path
		g.record = record
	}
	return nil
}

// An input is a file to merge, and the source to read it from.
type input struct {
	*action.Add
	source  rows.Source
	deleted *deletionvector.Vector // may be missing unless rows are sorted
}

// vectorOf reads the deletion vector of a file.
func (c *compactor) vectorOf(ctx context.Context, f *action.Add) (v *deletionvector.Vector, err error) {
	err = host.Guard(func() (err error) {
		v, err = c.table.Source.Vector(ctx, f.DeletionVector, -1)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the deletion vector of %s: %w", f.Path, err)
	}
	return v, nil
}

// download returns files in order. It downloads the next small ones from a distant store meanwhile.
func (c *compactor) download(ctx context.Context, files []*action.Add) iter.Seq2[input, error] {
	hold := func(ctx context.Context, f *action.Add) (input, error) {
		in := input{Add: f, source: c.table.Source}
		err := host.Guard(func() (err error) {
			in.source.Table, err = filecache.Hold(ctx, in.source.Table, f)
			return err
		})
		if err != nil {
			return in, filename.Wrap("reading", f.Path, err)
		}
		// Copying reads the vector by itself, but would wait for one after the other unless they are in the cache.
		if c.order.sorts() || c.table.Cache != nil && !logstore.IsLocal(c.table.Source.Table) {
			in.deleted, err = c.vectorOf(ctx, f)
		}
		return in, err
	}
	return ordered.Map(ctx, c.downloadsAtOnce(files), ordered.Items(files), hold, nil)
}

// maxDownloads is shared by all workers. Each download takes a descriptor, and a process may have only 1,024.
const maxDownloads = 512

// downloadsAtOnce returns how many of some files fit into the memory for downloads, even if they are the largest.
// Writers can add thousands of tiny files a second, and a compaction has to read them faster than that.
func (c *compactor) downloadsAtOnce(files []*action.Add) int {
	sizes := make([]int64, len(files))
	for i, f := range files {
		sizes[i] = min(f.Size, filecache.MaxHeld)
	}
	slices.Sort(sizes)
	room := int64(2 * filecache.MaxHeld)
	n := 0
	for _, size := range slices.Backward(sizes) {
		room -= size
		if room >= 0 {
			n++
		}
	}
	return max(min(n, maxDownloads/c.merging), 1)
}

// copy writes the rows of a file, and returns how many there are.
func (c *compactor) copy(ctx context.Context, f input, w *datafile.Writer) (n int64, err error) {
	o := c.readOptions()
	if !c.tracked {
		return w.CopyRows(f.source, f.Add, o)
	}
	for rows, err := range c.files.Read(ctx, f.source, f.Add, o) {
		if err != nil {
			return n, err
		}
		if c.tracked && (rows.IDs == nil || rows.CommitVersions == nil) {
			return n, fmt.Errorf("%s: %w", f.Path, errNoIDs)
		}
		if err := w.WriteRows(rows); err != nil {
			return n, err
		}
		n += rows.NumRows()
	}
	return n, nil
}

func (c *compactor) readOptions() datafile.ReadOptions {
	return datafile.ReadOptions{Allocator: c.o.Files.Allocator, Stored: true, Tracking: c.tracked, Zone: c.table.Zone}
}

// writeOptions returns the options of a writer that makes one file, row group by row group.
func (c *compactor) writeOptions() datafile.Options {
	o := c.o.Files
	o.FileBytes = noLimit
	o.MemoryBytes = noLimit
	return o
}

var errNoIDs = errors.New("the table has row tracking, and the file has no row ids, so its rows can't keep them")
