package diskcache

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// blockBytes is the unit that has a checksum. It is small, so that reading a small page costs little more.
	blockBytes = 4 << 10
	// fetchBytes is the unit that is requested. The neighbors of a page come for the same price, and fill the disk.
	fetchBytes    = 64 << 10
	segmentBlocks = 512
	sumBytes      = 8
	slotBytes     = sumBytes + blockBytes // in a segment: a checksum, which is 0 if the block is missing, and the block
	extension     = ".blocks"
)

// A folder holds segments. A segment is a file with up to 512 consecutive blocks of a distant file. Its time of change
// shows when it was last used.
type folder struct {
	path      string // absolute
	root      atomic.Pointer[os.Root]
	limit     int64      // bytes
	shrinking sync.Mutex // held while a shrink runs

	opening sync.Mutex // held while root is replaced; protects closed
	closed  bool
}

// open creates the folder if it is missing, and opens it in place of old, unless another goroutine has done so.
func (f *folder) open(old *os.Root) error {
	f.opening.Lock()
	defer f.opening.Unlock()
	if f.closed || f.root.Load() != old {
		return nil
	}
	if err := os.MkdirAll(f.path, 0o700); err != nil {
		return err
	}
	root, err := os.OpenRoot(f.path)
	if err != nil {
		return err
	}
	f.root.Store(root)
	if old != nil {
		old.Close() // its users miss blocks that are gone anyway
	}
	return nil
}

func checksum(block []byte) uint64 { return max(1, xxhash.Sum64(block)) }

// blockSum is the checksum of a block in its place, so that a segment under the name of another one counts as damaged.
func blockSum(key string, block int64, data []byte) uint64 {
	return max(1, xxhash.Sum64(data)^(xxhash.Sum64String(key)+uint64(block)))
}

func segmentName(key string, block int64) string {
	return key + "-" + strconv.FormatInt(block/segmentBlocks, 10) + extension
}

// A segment is the one that a reader has open. Opening it costs as much as reading a page, and the next page is often
// in it. The zero value has none.
type segment struct {
	name string
	file *os.File
}

func (s *segment) close() {
	if s.file != nil {
		s.file.Close() // only read: nothing is lost when closing fails
	}
	*s = segment{}
}

// load reads consecutive blocks into dst, starting with the given one. It returns the part of dst for which blocks are
// missing, up to the last missing one; from isn't less than to if all are there. Only the last block of the file may be
// incomplete.
func (f *folder) load(key string, block int64, dst []byte) (from, to int) {
	var open segment
	defer open.close()
	return f.loadWith(&open, key, block, dst)
}

// loadWith is like load, and leaves the last segment open.
func (f *folder) loadWith(open *segment, key string, block int64, dst []byte) (from, to int) {
	from, to = len(dst), 0
	for at := 0; at < len(dst); {
		n := min(len(dst)-at, int(segmentBlocks-block%segmentBlocks)*blockBytes)
		sums := f.loadSegment(open, key, block, dst[at:at+n])
		for i := 0; i < n; i, block = i+blockBytes, block+1 {
			end := min(i+blockBytes, n)
			if k := i / blockBytes; k >= len(sums) || sums[k] != blockSum(key, block, dst[at+i:at+end]) {
				from, to = min(from, at+i), at+end
			}
		}
		at += n
	}
	if from < to { // the segment may have been deleted, and its successor has the blocks next time
		open.close()
	}
	return from, to
}

// loadSegment reads blocks of one segment, and returns their checksums. It returns none if the segment can't be read.
func (f *folder) loadSegment(open *segment, key string, block int64, dst []byte) []uint64 {
	if name := segmentName(key, block); open.name != name {
		open.close()
		// The flag spares os four system calls.
		file, err := f.root.Load().OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
		if err != nil {
			return nil
		}
		*open = segment{name, file}
		if info, err := file.Stat(); err == nil && time.Since(info.ModTime()) > touchAfter {
			now := time.Now()
			_ = f.root.Load().Chtimes(name, now, now)
		}
	}
	sums := make([]uint64, (len(dst)+blockBytes-1)/blockBytes)
	slots := buffers.get(len(dst) + len(sums)*sumBytes)
	defer buffers.put(slots)
	n, err := open.file.ReadAt(slots, block%segmentBlocks*slotBytes)
	if err != nil && err != io.EOF {
		return nil
	}
	clear(slots[n:])
	for i := range sums {
		slot := slots[i*slotBytes : min((i+1)*slotBytes, len(slots))]
		sums[i] = binary.LittleEndian.Uint64(slot)
		copy(dst[i*blockBytes:], slot[sumBytes:])
	}
	return sums
}

// save stores consecutive blocks, starting with the given one. Only the last block of the file may be incomplete. If it
// fails, the blocks are missing.
func (f *folder) save(key string, block int64, data []byte) {
	f.withRoom(len(data), func() {
		for len(data) > 0 {
			n := min(len(data), int(segmentBlocks-block%segmentBlocks)*blockBytes)
			if f.saveSegment(key, block, data[:n]) != nil {
				return
			}
			data = data[n:]
			block += int64((n + blockBytes - 1) / blockBytes)
		}
	})
}

// saveSegment stores blocks of one segment. A block that is half written counts as missing.
func (f *folder) saveSegment(key string, block int64, data []byte) error {
	file, err := f.root.Load().OpenFile(segmentName(key, block), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	buffer := buffers.get(len(data) + segmentBlocks*sumBytes)
	defer buffers.put(buffer)
	slots := buffer[:0]
	at := block % segmentBlocks * slotBytes
	for part := range slices.Chunk(data, blockBytes) {
		slots = binary.LittleEndian.AppendUint64(slots, blockSum(key, block, part))
		slots = append(slots, part...)
		block++
	}
	_, err = file.WriteAt(slots, at)
	return err
}

// saveEntry stores the entry of a file whose name is unique.
func (f *folder) saveEntry(key string, e logstore.Entry) {
	if text, err := json.Marshal(e); err == nil {
		data := append(binary.LittleEndian.AppendUint64(nil, checksum(text)), text...)
		f.withRoom(len(data), func() { _ = f.root.Load().WriteFile(key+"-entry"+extension, data, 0o600) })
	}
}

// loadEntry returns what saveEntry has stored.
func (f *folder) loadEntry(key string) (e logstore.Entry, ok bool) {
	data, err := f.root.Load().ReadFile(key + "-entry" + extension)
	if err != nil || len(data) < sumBytes || binary.LittleEndian.Uint64(data) != checksum(data[sumBytes:]) {
		return e, false
	}
	return e, json.Unmarshal(data[sumBytes:], &e) == nil
}
