package fileindex

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"io"
	"math"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

// A key identifies a file by its path and deletion vector (invariant 2).
type key = filehash.Key

// A file is an add of a commit.
type file struct {
	key     key
	trust   colstats.Trust // in the statistics that the commit computed itself
	added   int64
	removed atomic.Int64 // the version that removed or replaced the file; math.MaxInt64 if none did

	line atomic.Pointer[[]byte] // nil once it was dropped to free memory
	// Where the line is in its commit, which has commitBytes.
	offset, end, commitBytes int64
	hash                     uint64 // of a dropped line; shows whether the log still has it
}

var lineSeed = maphash.MakeSeed()

// lineHash avoids XXH3, because lines can be long: see ledger.Fingerprint.WithText.
func lineHash(line []byte) uint64 { return maphash.Bytes(lineSeed, line) }

// at reports whether the file is in a version of the table.
func (f *file) at(version int64) bool { return f.added <= version && version < f.removed.Load() }

// lineBytes returns the memory of the line.
func (f *file) lineBytes() int64 {
	if line := f.line.Load(); line != nil {
		return int64(cap(*line))
	}
	return 0
}

// dropLine frees the line. Readers use the hash only after they have seen that the line is gone.
func (f *file) dropLine() {
	if line := f.line.Load(); line != nil {
		f.hash = lineHash(*line)
		f.line.Store(nil)
	}
}

// addedBy returns the files that a commit adds. Each has a copy of its line, so that it can be freed by itself.
func addedBy(c *deltalog.Commit) []*file {
	trust := colstats.Trust(0)
	if c.Info != nil {
		trust = colstats.TrustOf(c.Info.EngineInfo(), c.Info.Operation())
	}
	files := make([]*file, c.NumAdds())
	for i := range files {
		line := c.AddLine(i)
		f := &file{trust: trust, added: c.Version, commitBytes: c.Entry.Size}
		f.key = c.AddKey(i)
		f.offset = c.AddOffset(i)
		f.end = f.offset + int64(len(line))
		f.removed.Store(math.MaxInt64)
		f.line.Store(new(bytes.Clone(line)))
		files[i] = f
	}
	return files
}

// linesOf returns the lines of some files, which must be in log order. A dropped line is read again from its commit.
func linesOf(ctx context.Context, log *deltalog.Log, files []*file) ([][]byte, error) {
	lines := make([][]byte, len(files))
	var ranges []lineRange
	for i, f := range files {
		if line := f.line.Load(); line != nil {
			lines[i] = *line
			continue
		}
		if len(ranges) == 0 || !ranges[len(ranges)-1].reaches(f) {
			ranges = append(ranges, nil)
		}
		last := &ranges[len(ranges)-1]
		*last = append(*last, droppedLine{file: f, into: &lines[i]})
	}
	if len(ranges) == 0 {
		return lines, nil
	}
	read := func(ctx context.Context, s lineRange) (struct{}, error) {
		return struct{}{}, s.read(ctx, log.Guarded())
	}
	for _, err := range ordered.Map(ctx, maxBehind, ordered.Items(ranges), read, nil) {
		if err != nil {
			return nil, commitFailure(err)
		}
	}
	return lines, nil
}

// A droppedLine is a line that has to be read again.
type droppedLine struct {
	*file
	into *[]byte
}

// A lineRange is some lines of a commit that one request reads. It isn't empty.
type lineRange []droppedLine

// reaches reports whether the request can also read the line of a later file.
func (s lineRange) reaches(f *file) bool {
	return f.added == s[0].added && f.end-s[0].offset <= ahead.RequestBytes
}

func (s lineRange) read(ctx context.Context, store logstore.Store) error {
	first, last := s[0], s[len(s)-1]
	name := deltalog.CommitName(first.added)
	commit, err := logstore.Reopen(ctx, store, logstore.Entry{Name: name, Size: first.commitBytes})
	if err != nil {
		return err
	}
	defer commit.Close() // only read: nothing is lost when closing fails
	text := make([]byte, last.end-first.offset)
	if err := readExactly(ctx, commit, text, first.offset); err != nil {
		if hasOtherSize(ctx, store, name, first.commitBytes) {
			err = errStale
		}
		return fmt.Errorf("%s: %w", name, err)
	}
	for _, d := range s {
		line := text[d.offset-first.offset : d.end-first.offset]
		if lineHash(line) != d.hash {
			return fmt.Errorf("%w: %s has changed", errStale, name)
		}
		*d.into = bytes.Clone(line) // frees the text between the lines
	}
	return nil
}

// readExactly fills p. A plain read of a remote file would request hundreds of times the size of a line.
func readExactly(ctx context.Context, f logstore.File, p []byte, offset int64) (err error) {
	var n int
	if remote, ok := f.(logstore.ContextReaderAt); ok {
		n, err = remote.ReadAtContext(ctx, p, offset)
	} else {
		n, err = f.ReadAt(p, offset)
	}
	if n == len(p) {
		return nil
	}
	return cmp.Or(err, io.ErrUnexpectedEOF)
}

// hasOtherSize reports whether a file is known to have changed its size.
func hasOtherSize(ctx context.Context, store logstore.Store, name string, size int64) bool {
	f, err := store.Open(ctx, name)
	if err != nil {
		return false
	}
	defer f.Close() // only read: nothing is lost when closing fails
	return f.Size() != size
}
