package deltalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/memory/freelist"
)

const (
	// chunkBytes is the size at which a chunk is passed on. The text stays in the processor's cache until it is parsed,
	// and has fewer adds than a batch may have.
	chunkBytes = 512 << 10
	// chunkPadding is the spare capacity after a chunk's text, which the fast paths of colstats need.
	chunkPadding = 1 << 10
)

// A place is a line of one of the commits of a segment.
type place struct {
	commit int32 // index into segment.commits
	line   int32 // counted from 1
}

// A selection is some lines of some commits.
type selection struct {
	commits []CommitFile
	first   int             // index of the first commit to read
	lines   []lineSet       // for each commit; nil means all lines
	skip    checkpoint.Seen // reports files whose lines are left out; may be nil

	cache     *commitCache         // may be nil
	prints    []ledger.Fingerprint // for each commit
	replaying bool                 // this is the first read, which fills cache and prints
}

func (s *selection) hasCommit(i int) bool {
	return i >= s.first && (s.lines == nil || s.lines[i].any())
}

func (s *selection) hasLine(p place) bool { return s.lines == nil || s.lines[p.commit].has(p.line) }

// A chunk is a run of lines in log order, the unit of parallel work. Its reader releases it.
type chunk struct {
	text   []byte // as it was read, also with lines that weren't selected
	ranges []lineRange
}

// A lineRange is a line in the text of a chunk.
type lineRange struct {
	place
	start, end int
}

var chunkPool freelist.Pool[chunk]

func (c *chunk) release() {
	if cap(c.text) > 2*chunkBytes { // it has grown for a long line
		c.text = nil
	}
	c.text = c.text[:0]
	c.ranges = c.ranges[:0]
	chunkPool.Put(c)
}

// lines yields the lines of the chunk, without surrounding white space. None is empty.
func (c *chunk) lines() iter.Seq2[place, []byte] {
	return func(yield func(place, []byte) bool) {
		for _, s := range c.ranges {
			if !yield(s.place, bytes.TrimSpace(c.text[s.start:s.end])) {
				return
			}
		}
	}
}

// drop removes the lines of some files. An invalid line stays, so that the chunk's reader reports it.
func (c *chunk) drop(skip checkpoint.Seen) {
	var line logline.Line
	c.ranges = slices.DeleteFunc(c.ranges, func(s lineRange) bool {
		err := line.Scan(bytes.TrimSpace(c.text[s.start:s.end]))
		return err == nil && skip(line.Path, line.DeletionVector)
	})
}

// chunks returns a source of the selected lines. It opens only the commits that have some.
func (l *Log) chunks(s selection) func(context.Context) iter.Seq2[*chunk, error] {
	return func(ctx context.Context) iter.Seq2[*chunk, error] {
		return func(yield func(*chunk, error) bool) {
			k := chunker{selection: s, log: l, yield: yield}
			if err := k.run(ctx); err != nil && !errors.Is(err, errStopped) {
				yield(nil, err)
			}
		}
	}
}

// errStopped ends a loop early. It never leaves the package.
var errStopped = errors.New("stopped")

// A chunker reads commits straight into chunks. It copies only the line that a full chunk cuts in two.
type chunker struct {
	selection
	log   *Log
	yield func(*chunk, error) bool
	size  int           // of a full chunk
	hash  xxhash.Digest // of the commit that is being replayed

	chunk *chunk
	start int   // where the current line begins in chunk.text
	at    place // of the current line
}

func (k *chunker) run(ctx context.Context) error {
	for i, c := range k.commits {
		if k.hasCommit(i) { // small logs get small chunks, but the listing may be wrong about sizes
			listed := min(max(c.Entry.Size, 0), chunkBytes)
			k.size = min(k.size+int(listed)+chunkPadding, chunkBytes)
		}
	}
	if k.size == 0 { // common: a checkpoint without later commits
		return nil
	}
	k.chunk = chunkPool.Get()
	for o, err := range k.log.opened(ctx, k.selection) {
		if err == nil {
			err = k.read(o)
		}
		if err != nil {
			return err
		}
	}
	return k.pass(k.chunk)
}

// read reads a commit. A replay remembers the commit, and later reads make sure that it is the same.
func (k *chunker) read(o openCommit) error {
	if k.cache.text(o.index) != nil {
		return k.readCommit(o)
	}
	if k.replaying {
		return k.replay(o)
	}
	if err := o.checkSame(k.prints[o.index]); err != nil {
		return err
	}
	return k.readCommit(o)
}

func (k *chunker) replay(o openCommit) error {
	file := k.commits[o.index]
	if k.cache != nil && !k.log.rereads(file) {
		if err := k.cache.add(&o); err != nil {
			return err
		}
	}
	k.hash.Reset()
	o.reader = io.TeeReader(o.reader, &k.hash)
	if err := k.readCommit(o); err != nil {
		return err
	}
	k.prints[o.index] = ledger.OfEntry(o.entry).WithText(k.hash.Sum64())
	k.log.state.Ledger.SeeCommit(file.Version, k.prints[o.index])
	return nil
}

// readCommit adds the lines of a commit, and passes on each chunk that is full.
func (k *chunker) readCommit(o openCommit) error {
	k.at = place{commit: int32(o.index), line: 1}
	for {
		if err := k.passIfFull(); err != nil {
			return err
		}
		c := k.chunk
		from := len(c.text)
		room := k.size - from%k.size
		c.text = slices.Grow(c.text, room+chunkPadding)
		n, err := o.reader.Read(c.text[from : from+room])
		atEnd := err == io.EOF // the error of a closed connection may wrap io.EOF
		if err != nil && !atEnd {
			return fmt.Errorf("%s: %w", o.name, err) // the store failed, and the commit may be fine
		}
		c.text = c.text[:from+n]
		if err := k.findLines(from, atEnd); err != nil {
			return damaged(k.log.cached(), o.entry, int(k.at.line), err)
		}
		if atEnd {
			return nil
		}
	}
}

// findLines adds the lines that end in the new text, which begins at from. A commit's last line needs no line break.
func (k *chunker) findLines(from int, atEnd bool) error {
	c := k.chunk
	for k.start < len(c.text) {
		end := len(c.text)
		lineBreak := bytes.IndexByte(c.text[from:], '\n')
		if lineBreak >= 0 {
			end = from + lineBreak + 1
		}
		line := c.text[k.start:end]
		if err := action.CheckLength(line, k.log.o.MaxActionBytes); err != nil {
			return err
		}
		if lineBreak < 0 && !atEnd {
			return nil
		}
		if k.at.line == math.MaxInt32 {
			return errors.New("too many lines")
		}
		if k.hasLine(k.at) && len(bytes.TrimSpace(line)) > 0 {
			c.ranges = append(c.ranges, lineRange{place: k.at, start: k.start, end: end})
		}
		k.at.line++
		k.start = end
		from = end
	}
	return nil
}

// passIfFull moves the current line to a new chunk, and passes the full one on. A single line makes its chunk grow.
func (k *chunker) passIfFull() error {
	full := k.chunk
	if len(full.text) < k.size || k.start == 0 {
		return nil
	}
	k.chunk = chunkPool.Get()
	k.chunk.text = append(k.chunk.text, full.text[k.start:]...)
	k.start = 0
	return k.pass(full)
}

// pass yields a chunk, unless it has no selected lines.
func (k *chunker) pass(c *chunk) error {
	if k.skip != nil {
		c.drop(k.skip)
	}
	if len(c.ranges) == 0 {
		c.release()
	} else if !k.yield(c, nil) {
		return errStopped
	}
	return nil
}
