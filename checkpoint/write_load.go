package checkpoint

import (
	"context"
	"io"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/encoder"
)

// A loader reads row groups of the previous checkpoint, and limits their memory. A row group with statistics of 16
// columns has 12 MB. So the buffers are reused: as garbage, they would more than double the heap.
type loader struct {
	room  *semaphore.Weighted // limits the row groups in memory to maxLoaded
	spare chan []byte
}

// maxLoaded is the weight of the row groups that are in memory at once.
const maxLoaded = 4

func newLoader() *loader {
	return &loader{room: semaphore.NewWeighted(maxLoaded), spare: make(chan []byte, maxLoaded)}
}

// weight returns the share of maxLoaded that a row group takes. More row groups are loaded ahead from a distant store,
// but encoding one again needs as much memory as loading it.
func (g *reusedGroup) weight() int64 {
	weight := int64(1)
	if g.file.far == nil {
		weight *= 2
	}
	if g.drop != nil {
		weight *= 2
	}
	return weight
}

// load fills the fields stored and buffer of a block. The caller has acquired the block's weight. It returns the
// block's file, which reads the row group from the buffer.
func (l *loader) load(ctx context.Context, b *block) (*parquetFile, error) {
	g := b.reused
	chunks, err := g.file.Chunks(g.group, g.file.Leaves...)
	if err != nil {
		return nil, err
	}
	from, to := chunks[0].Offset, int64(0)
	for _, c := range chunks {
		from, to = min(from, c.Offset), max(to, c.Offset+c.Bytes)
	}
	b.buffer = l.buffer(to-from, g.weight())
	var file io.ReaderAt = g.file.r
	if g.file.far != nil {
		file = g.file.far
	}
	pages := ahead.NewPartial(file)
	if err := pages.LoadInto(ctx, from, b.buffer); err != nil && err != io.EOF { // Load explains a file that is cut off
		return nil, err
	}
	loaded := *g.file
	loaded.File = g.file.Through(pages)
	b.stored, err = encoder.Load(loaded.File, g.group)
	return &loaded, err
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

// recycle takes back the buffer of a block.
func (l *loader) recycle(b *block) {
	if b.buffer != nil {
		l.spare <- b.buffer // there are never more than maxLoaded buffers
	}
	b.stored, b.buffer = nil, nil
}
