package checkpoint

import (
	"context"
	"io"
	"iter"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/encoder"
)

// A loader reads row groups of the previous checkpoint, and limits their memory. A row group with statistics of 16
// columns has 12 MB. So the buffers are reused: as garbage, they would more than double the heap.
type loader struct {
	previous *Checkpoint         // may be nil
	room     *semaphore.Weighted // limits the row groups in memory to maxLoaded
	spare    chan []byte
}

// maxLoaded is the weight of the row groups that are in memory at once.
const maxLoaded = 4

func newLoader(previous *Checkpoint) *loader {
	return &loader{previous: previous, room: semaphore.NewWeighted(maxLoaded), spare: make(chan []byte, maxLoaded)}
}

// weight returns the share of maxLoaded that a row group takes. More row groups are loaded ahead from a distant store,
// but encoding one again needs as much memory as loading it.
func (g *reusedGroup) weight() int64 {
	weight := int64(1)
	if g.file.remote == nil {
		weight *= 2
	}
	if !g.isLate() && g.drop != nil { // the weight must not change while it is held
		weight *= 2
	}
	return weight
}

// collect yields a block for each row group of one kind. It returns false if the iteration must stop.
func (l *loader) collect(ctx context.Context, all []*reusedGroup, kind rowKind, yield func(*block, error) bool) bool {
	var groups []*reusedGroup
	var readAhead []*parquetFile
	for _, g := range all {
		if g.kind == kind && g.kept > 0 {
			groups = append(groups, g)
		}
		// Row groups of tombstones may number thousands. A few at a time would take minutes.
		if kind == removeRows {
			readAhead = append(readAhead, g.file)
		}
	}
	if len(groups) == 0 {
		return true
	}
	more := true
	rest := groups
	visit := func(ctx context.Context, read *actionGroup) (bool, error) {
		defer read.held.Release()
		g := rest[0]
		rest = rest[1:]
		b := &block{kind: kind, rows: g.kept, reused: g}
		err := l.room.Acquire(ctx, g.weight())
		if err == nil && read.held != nil {
			err = g.file.fail(g.group, nil, l.load(ctx, b, read.held))
		}
		more = err == nil && yield(b, nil)
		return more, err
	}
	err := l.previous.eachGroup(ctx, readAhead, wholeGroups(groups), visit)
	if err != nil {
		yield(nil, err)
	}
	return more && err == nil
}

// wholeGroups plans to read the pages and the page indexes of row groups.
func wholeGroups(groups []*reusedGroup) iter.Seq2[*actionGroup, error] {
	return func(yield func(*actionGroup, error) bool) {
		for _, g := range groups {
			chunks, err := g.file.Chunks(g.group, g.file.Leaves...)
			whole := &actionGroup{file: g.file, group: g.group}
			for i := range chunks {
				c := &chunks[i]
				whole.ranges = c.Ranges(whole.ranges, 0, 1)
				whole.ranges = append(whole.ranges, g.file.ColumnIndexRange(c), g.file.OffsetIndexRange(c))
			}
			if !yield(whole, g.file.fail(g.group, nil, err)) || err != nil {
				return
			}
		}
	}
}

// load fills the fields stored, buffer and loaded of a block. The caller has acquired the block's weight. held is nil
// unless the row group was read ahead.
func (l *loader) load(ctx context.Context, b *block, held *ahead.Buffer) error {
	g := b.reused
	chunks, err := g.file.Chunks(g.group, g.file.Leaves...)
	if err != nil {
		return err
	}
	from, to := chunks[0].Offset, int64(0)
	for _, c := range chunks {
		from, to = min(from, c.Offset), max(to, c.Offset+c.Bytes)
	}
	b.buffer = l.buffer(to-from, g.weight())
	var file io.ReaderAt = g.file.r
	if g.file.remote != nil {
		call := beginCall(ctx)
		defer call.end()
		file = ahead.Until(g.file.remote, call.context)
	}
	if held != nil {
		file = held
	}
	pages := ahead.NewPartial(file)
	if err := pages.LoadInto(ctx, from, b.buffer); err != nil && err != io.EOF { // Load explains a file that is cut off
		return err
	}
	b.loaded = new(*g.file)
	b.loaded.File = g.file.Through(pages)
	b.stored, err = encoder.Load(b.loaded.File, g.group)
	return err
}

// buffer returns n bytes for a row group. It keeps only as many spare buffers as row groups of that weight can use.
func (l *loader) buffer(n, weight int64) (buffer []byte) {
	for more := true; more; more = int64(len(l.spare)) >= maxLoaded/weight {
		select {
		case buffer = <-l.spare:
		default:
		}
	}
	if int64(cap(buffer)) < n {
		buffer = make([]byte, n+n/16) // later row groups may be a little larger
	}
	return buffer[:n]
}

// unload frees the room of a block that has been written.
func (l *loader) unload(b *block) {
	l.recycle(b)
	l.room.Release(b.reused.weight())
}

// drain waits until all collected blocks have been written.
func (l *loader) drain(ctx context.Context) error {
	if err := l.room.Acquire(ctx, maxLoaded); err != nil {
		return err
	}
	l.room.Release(maxLoaded)
	return nil
}

// recycle takes back the buffer of a block.
func (l *loader) recycle(b *block) {
	if b.buffer != nil {
		l.spare <- b.buffer // there are never more than maxLoaded buffers
	}
	b.stored, b.buffer = nil, nil
	b.loaded = nil
}
