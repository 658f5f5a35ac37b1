package diskcache

import (
	"encoding/binary"
	"io"
	"iter"
	"os"
	"slices"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"github.com/deltaskip/deltaskip/internal/memory/freelist"
)

const (
	// blockBytes is the unit that has a checksum. It is small, so that reading a small page costs little more.
	blockBytes = 4 << 10
	// fetchBytes is the unit that is requested. The neighbors of a page come for the same price, and fill the disk.
	fetchBytes = 64 << 10
	sumBytes   = 8
	slotBytes  = sumBytes + blockBytes // in a segment: a checksum, which is 0 if the block is missing, and the block

	segmentBlocks = 512
	segmentBytes  = segmentBlocks * blockBytes
)

// A format divides distant files into segments. A segment is a local file with a fixed place for each of its blocks.
type format struct {
	bytes     int64  // of the distant file, for each segment
	separator string // between the key and the segment's number
}

// Long segments keep the number of files low. But a page at the end of one would leave a hole of megabytes, which
// counts against the limit. So only a write from its start goes there, and any other goes to short segments. Their
// holes cost nothing, because each file counts as leastBytes anyway.
var (
	long  = format{bytes: segmentBytes, separator: "-"}
	short = format{bytes: leastBytes, separator: "-s"}
)

// name returns the name of the segment that has a byte of a distant file.
func (m format) name(key string, offset int64) string {
	return key + m.separator + strconv.FormatInt(offset/m.bytes, 10) + extension
}

// slot returns where a block begins in its segment, given where it begins in the distant file.
func (m format) slot(offset int64) int64 { return offset % m.bytes / blockBytes * slotBytes }

// split yields the part of a span in each segment.
func (m format) split(s span) iter.Seq[span] {
	return func(yield func(span) bool) {
		for !s.isEmpty() {
			part := span{s.from, min(s.to, roundUp(s.from+1, m.bytes))}
			if !yield(part) {
				return
			}
			s.from = part.to
		}
	}
}

func checksum(block []byte) uint64 { return max(1, xxhash.Sum64(block)) }

// blockSum is the checksum of a block in its place, so that a segment under the name of another one counts as damaged.
func blockSum(key string, block int64, data []byte) uint64 {
	return max(1, xxhash.Sum64(data)^(xxhash.Sum64String(key)+uint64(block)))
}

// A segment is the one that a reader has open. Opening it costs as much as reading a page, and the next page is often
// in it. The zero value has none.
type segment struct {
	name string
	file *os.File
	// shortFirst is set if the last blocks came from a short segment. A failed open costs as much as one that succeeds.
	shortFirst bool
}

// formats returns the order in which to look for blocks.
func (s *segment) formats() (first, second format) {
	if s.shortFirst {
		return short, long
	}
	return long, short
}

func (s *segment) close() {
	if s.file != nil {
		s.file.Close() // only read: nothing is lost when closing fails
	}
	*s = segment{shortFirst: s.shortFirst}
}

// read returns a part of a distant file of some size, and reports whether the folder has all of that part.
func (f *folder) read(key string, size int64, part span) ([]byte, bool) {
	var open segment
	defer open.close()
	data := make([]byte, part.to-part.from)
	missing := f.load(&open, key, size, data, part.from)
	return data, missing.isEmpty()
}

// load fills p with the bytes at an offset of a distant file of some size. It returns the blocks from the first missing
// one to the last, and leaves their part of p undefined. open is the reader's segment.
func (f *folder) load(open *segment, key string, size int64, p []byte, offset int64) (missing span) {
	if len(p) == 0 {
		return span{}
	}
	wanted := span{offset, offset + int64(len(p))}
	first, second := open.formats()
	for blocks := range first.split(wanted.widened(blockBytes, size)) {
		for rest := range second.split(f.loadSegment(open, first, key, blocks, p, offset)) {
			missing = missing.joined(f.loadSegment(open, second, key, rest, p, offset))
		}
	}
	if !missing.isEmpty() { // the segment may have been deleted, and its successor has the blocks next time
		open.close()
	}
	return missing
}

// loadSegment is load for some blocks of one segment.
func (f *folder) loadSegment(open *segment, m format, key string, blocks span, p []byte, offset int64) (missing span) {
	if name := m.name(key, blocks.from); open.name != name {
		file, err := f.use(name)
		if err != nil {
			return blocks
		}
		open.close()
		*open = segment{name: name, file: file, shortFirst: m == short}
	}
	buffer := freelist.GetBytes(withSums(blocks.to - blocks.from))
	defer freelist.PutBytes(buffer)
	n, err := open.file.ReadAt(*buffer, m.slot(blocks.from))
	if err != nil && err != io.EOF {
		return blocks
	}
	at := blocks.from
	for slot := range slices.Chunk(*buffer, slotBytes) {
		if n -= len(slot); n < 0 { // the segment ends here
			return missing.joined(span{at, blocks.to})
		}
		block := slot[sumBytes:]
		if binary.LittleEndian.Uint64(slot) == blockSum(key, at/blockBytes, block) {
			copyOverlap(p, offset, block, at)
		} else {
			missing = missing.joined(span{at, at + int64(len(block))})
		}
		at += blockBytes
	}
	return missing
}

// withSums returns the size of the slots for some consecutive bytes.
func withSums(bytes int64) int64 { return bytes + roundUp(bytes, blockBytes)/blockBytes*sumBytes }

// save stores consecutive blocks, which begin at an offset of a distant file. Only the last block of the file may be
// incomplete. If it fails, the blocks are missing.
func (f *folder) save(key string, offset int64, data []byte) {
	f.withRoom(len(data), func() error {
		for blocks := range long.split(span{offset, offset + int64(len(data))}) {
			m := short
			if blocks.from%long.bytes == 0 {
				m = long
			}
			for part := range m.split(blocks) {
				if err := f.saveSegment(m, key, part.from, data[part.from-offset:part.to-offset]); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// saveSegment stores blocks of one segment. A block that is half written counts as missing.
func (f *folder) saveSegment(m format, key string, offset int64, data []byte) error {
	file, err := f.root.Load().OpenFile(m.name(key, offset), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	buffer := freelist.GetBytes(withSums(int64(len(data))))
	defer freelist.PutBytes(buffer)
	slots := (*buffer)[:0]
	block := offset / blockBytes
	for part := range slices.Chunk(data, blockBytes) {
		slots = binary.LittleEndian.AppendUint64(slots, blockSum(key, block, part))
		slots = append(slots, part...)
		block++
	}
	_, err = file.WriteAt(slots, m.slot(offset))
	return err
}

// drop deletes the segments of a distant file of some size. It empties them first, because readers may have them open.
func (f *folder) drop(key string, size int64) {
	root := f.root.Load()
	for _, m := range []format{long, short} {
		for part := range m.split(span{0, size}) {
			name := m.name(key, part.from)
			if file, err := root.OpenFile(name, os.O_WRONLY|os.O_TRUNC, 0); err == nil {
				file.Close()
				_ = root.Remove(name) // an empty segment does no harm
			}
		}
	}
}
