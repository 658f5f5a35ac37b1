package deltalog

import (
	"bytes"
	"context"
	"io"
	"iter"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// smallCommit is the size in bytes up to which a commit is fetched in a single request, ahead of its turn.
	smallCommit = 1 << 20
	// smallLocalCommit is like smallCommit, for local files. For a larger file, allocating memory costs more than
	// opening it.
	smallLocalCommit = 16 << 10
	// openAhead is the minimum number of commits that are requested at once.
	openAhead = 16
	// openAheadRemote is like openAhead, for remote stores. These take as long for one commit as for many, and a log
	// without checkpoints may have thousands.
	openAheadRemote = 256
	// aheadBytes bounds the commits that are held in memory ahead of their turn.
	aheadBytes = 24 << 20
	// leadBytes is how far a large commit in a remote store is read ahead.
	leadBytes = 16 << 20
)

// An openCommit is a commit that is ready to be read.
type openCommit struct {
	index  int
	name   string
	entry  logstore.Entry // of what was opened
	reader io.Reader
	text   []byte        // nil unless the commit is in memory
	file   logstore.File // nil for a commit in memory
	window *ahead.Window // nil unless the file is read ahead
}

// readAhead starts reading the commit if it is large and remote.
func (o *openCommit) readAhead(ctx context.Context) {
	if o.file == nil || logstore.Near(o.file) {
		return
	}
	o.window = ahead.NewWindow(ctx, 0)
	stream := o.window.Stream(o.file, ahead.Range{Bytes: o.file.Size()}, leadBytes)
	o.reader = logstore.NewReader(streamedFile{o.file, stream})
}

// A streamedFile is a file that is read through a stream.
type streamedFile struct {
	logstore.File
	stream *ahead.Stream
}

func (f streamedFile) ReadAt(p []byte, offset int64) (int, error) { return f.stream.ReadAt(p, offset) }

func (o openCommit) close() {
	if o.window != nil {
		o.window.Close()
	}
	if o.file != nil {
		o.file.Close()
	}
}

// heldBytes returns how much memory a commit takes ahead of its turn.
func (c CommitFile) heldBytes() int64 { return min(max(c.Entry.Size, 1), leadBytes) }

// opened opens commits in order, and some of them ahead of their turn. It closes each when the consumer asks for the
// next.
func (l *Log) opened(ctx context.Context, s selection) iter.Seq2[openCommit, error] {
	memory := semaphore.NewWeighted(aheadBytes)
	indexes := func(ctx context.Context) iter.Seq2[int, error] {
		return func(yield func(int, error) bool) {
			for i, c := range s.commits {
				// Commits get their memory in order, so the one whose turn it is never waits for later ones.
				if s.hasCommit(i) && (memory.Acquire(ctx, c.heldBytes()) != nil || !yield(i, nil)) {
					return
				}
			}
		}
	}
	open := func(ctx context.Context, i int) (openCommit, error) {
		if text := s.cache.text(i); text != nil {
			return openCommit{index: i, name: s.commits[i].Entry.Name, reader: bytes.NewReader(text)}, nil
		}
		c := s.commits[i]
		o, err := l.openCommit(ctx, c)
		if err != nil {
			return o, err
		}
		if err := l.checkStillListed(ctx, c.Version, c.Entry, o.entry); err != nil {
			o.close()
			return openCommit{}, err
		}
		o.index = i
		o.readAhead(ctx)
		return o, nil
	}
	workers := max(l.o.Workers, openAhead)
	if storekind.IsRemote(l.store) {
		workers = max(workers, openAheadRemote)
	}
	return func(yield func(openCommit, error) bool) {
		for o, err := range ordered.Map(ctx, workers, indexes, open, openCommit.close) {
			more := yield(o, err)
			if err == nil {
				o.close()
				memory.Release(s.commits[o.index].heldBytes())
			}
			if !more {
				return
			}
		}
	}
}

// rereads reports whether reading a commit into reused buffers, even twice, costs less than holding it in memory.
func (l *Log) rereads(c CommitFile) bool {
	return c.Entry.Size > smallLocalCommit && !storekind.IsRemote(l.store)
}

// openCommit opens a commit. It reads a small one as a whole, in a single request.
func (l *Log) openCommit(ctx context.Context, c CommitFile) (openCommit, error) {
	o := openCommit{name: c.Entry.Name}
	ctx = caching.Listed(ctx, c.Entry)
	if c.Entry.Size <= smallCommit && !l.rereads(c) {
		data, entry, err := l.cached().Get(ctx, o.name, smallCommit)
		if err != nil {
			return o, err
		}
		o.entry = entry
		o.text = data
		o.reader = bytes.NewReader(data)
		return o, nil
	}
	f, err := l.cached().Open(ctx, o.name)
	if err != nil {
		return o, err
	}
	o.entry = f.Entry()
	o.reader, o.file = logstore.NewReader(f), f
	return o, nil
}
