package checkpoint

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/encoder"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// CheckedLiveActions yields all actions except tombstones as lines of JSON, and fails if any page is damaged, also one
// of tombstones. [Checkpoint.Adds] decodes only what its lines need, but queries and other programs depend on other
// columns, such as stats_parsed.
func (c *Checkpoint) CheckedLiveActions(ctx context.Context) iter.Seq2[[]byte, error] {
	kinds := slices.DeleteFunc(slices.Sorted(maps.Keys(keyLeaves)), func(kind string) bool { return kind == "remove" })
	// Our rows were made from actions, and checksums show that they are unchanged. Others may not be valid actions.
	isValid := func(p *parquetFile) bool { return p.isOwn() && !encoder.OnlyLoadVerifies(p.File) }
	return withTombstones(ctx, c, func(c *Checkpoint) iter.Seq2[[]byte, error] {
		return func(yield func([]byte, error) bool) {
			doubtful := slices.DeleteFunc(slices.Clone(c.files), isValid)
			for _, err := range c.removesIn(ctx, doubtful, nil) {
				if err != nil {
					yield(nil, err)
					return
				}
			}
			c.checkedLines(ctx, kinds)(yield)
		}
	})
}

// checkedLines checks all pages of the open files, and then yields their actions of the given kinds.
func (c *Checkpoint) checkedLines(ctx context.Context, kinds []string) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for _, p := range c.files {
			if err := p.checkColumns(ctx, c.o); err != nil {
				yield(nil, err)
				return
			}
		}
		c.lines(ctx, c.files, kinds, nil)(yield)
	}
}

// checkColumns decodes all columns except for add.stats, which is the largest one and is part of the lines.
func (p *parquetFile) checkColumns(ctx context.Context, o Options) (err error) {
	defer p.recovered(&err)
	buffered := *p
	if p.remote != nil {
		buffered.File = p.Through(&blockReader{ctx: ctx, file: p.remote, size: p.r.Size()})
	}
	stats := p.Root.Find("add", "stats")
	for group := range p.RowGroups() {
		if p.GroupRows(group) == 0 { // its chunks may have no valid offsets
			continue
		}
		chunks, err := p.Chunks(group, p.Leaves...)
		if err != nil {
			return p.fail(group, nil, err)
		}
		slices.SortFunc(chunks, func(a, b leaf.Chunk) int { return cmp.Compare(a.Offset, b.Offset) })
		for _, chunk := range chunks {
			if chunk.Node == stats {
				continue
			}
			if err := buffered.checkPages(ctx, chunk, o); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkPages decodes a column chunk to its end.
func (p *parquetFile) checkPages(ctx context.Context, chunk leaf.Chunk, o Options) error {
	c := cursor{node: chunk.Node}
	c.open(p, chunk, o)
	defer c.close()
	for !c.atEnd() && ctx.Err() == nil {
		_, err := c.level()
		if errors.Is(err, leaf.ErrUnsupported) { // no damage: it matters only if an action needs the column
			return nil
		}
		if err != nil {
			return err
		}
		c.i = c.e.Len
	}
	return ctx.Err()
}

// checkedBytes is the size of the requests that check a remote file. They add at most an eighth to those of its lines.
const checkedBytes = 8 * ahead.RequestBytes

// A blockReader serves reads that move forward through a remote file from large blocks. A stream for each column would
// take hundreds of requests for a row group.
type blockReader struct {
	ctx    context.Context
	file   *ahead.Partial
	size   int64
	offset int64 // of block
	block  []byte
}

func (r *blockReader) ReadAt(p []byte, offset int64) (int, error) {
	end := min(offset+int64(len(p)), r.size)
	if offset < r.offset || end > r.offset+int64(len(r.block)) {
		length := int(min(max(checkedBytes, end-offset), max(r.size-offset, 0)))
		r.block = slices.Grow(r.block[:0], length)
		r.offset = offset
		n, err := r.file.ReadAtContext(r.ctx, r.block[:length], offset)
		if err != nil && err != io.EOF {
			return 0, err
		}
		r.block = r.block[:n]
	}
	return bytes.NewReader(r.block).ReadAt(p, offset-r.offset)
}
