package deletionvector

import (
	"encoding/binary"
	"fmt"
	"math/bits"
)

// Constants of the roaring format specification.
const (
	cookieNoRuns = 12346 // cookie of a bitmap without run containers; the container count follows
	// Low half of the cookie of a bitmap with runs; the high half is the container count less one, and one bit per
	// container follows.
	cookieRuns     = 12347
	minOffsets     = 4 // minimum container count at which a bitmap with runs has an offset header
	maxContainers  = 1 << 16
	descriptorSize = 4 // bytes: a container's key, and its cardinality less one
	maxArray       = 4096
	bitsetBytes    = 8192
	containerSpan  = 1 << 16
)

// checkBitmap checks the 32-bit bitmap at r.at, moves past it, and returns the number of its containers. It checks
// everything that set operations rely on. For example, an intersection with an unsorted array would miss rows.
//
// The library's own Validate can't replace these checks. It sees only the decoded bitmap, so it checks neither the
// offsets nor the stored cardinality of runs, and its errors don't locate the invalid bytes.
func (r *blobReader) checkBitmap() (containers int, err error) {
	start := r.at
	b, err := r.take(4, "bitmap cookie")
	if err != nil {
		return 0, err
	}
	var count int
	var withRuns []byte // bit i is set if container i holds runs
	switch cookie := binary.LittleEndian.Uint32(b); {
	case cookie == cookieNoRuns:
		b, err := r.take(4, "container count")
		if err != nil {
			return 0, err
		}
		n := binary.LittleEndian.Uint32(b)
		if n > maxContainers {
			return 0, corrupt(r.at-4, "%d containers", n)
		}
		count = int(n)
	case cookie&0xFFFF == cookieRuns:
		count = int(cookie>>16) + 1
		if withRuns, err = r.take((count+7)/8, "run flags"); err != nil {
			return 0, err
		}
	default:
		return 0, corrupt(start, "unknown bitmap cookie %d", cookie)
	}
	descriptors, err := r.take(count*descriptorSize, "container descriptors")
	if err != nil {
		return 0, err
	}
	var offsets []byte
	if withRuns == nil || count >= minOffsets {
		if offsets, err = r.take(4*count, "container offsets"); err != nil {
			return 0, err
		}
	}
	nextKey := 0
	for i := range count {
		key := int(binary.LittleEndian.Uint16(descriptors[i*descriptorSize:]))
		n := int(binary.LittleEndian.Uint16(descriptors[i*descriptorSize+2:])) + 1
		if key < nextKey {
			return 0, corrupt(r.at, "container %d has key %d, not %d or more", i, key, nextKey)
		}
		nextKey = key + 1
		if offsets != nil {
			// Some libraries use the offsets and some ignore them. Both kinds must read the same rows.
			if offset := binary.LittleEndian.Uint32(offsets[4*i:]); int64(offset) != int64(r.at-start) {
				return 0, corrupt(r.at, "container %d starts at byte %d of its bitmap, its offset is %d", i,
					r.at-start, offset)
			}
		}
		if err := r.checkContainer(n, withRuns != nil && withRuns[i/8]&(1<<(i%8)) != 0); err != nil {
			return 0, err
		}
	}
	return count, nil
}

// checkContainer checks the n values of the container at r.at and moves past it. All numbers are little-endian:
//
//	array   n ascending uint16, at most maxArray
//	bit set 1024 uint64; value v is bit v%64 of word v/64
//	runs    a uint16 count, then one pair per run: first value, length less one. Runs ascend, with gaps between them
func (r *blobReader) checkContainer(n int, runs bool) error {
	at := r.at
	var problem error
	switch {
	case runs:
		b, err := r.take(2, "run count")
		if err != nil {
			return err
		}
		if b, err = r.take(4*int(binary.LittleEndian.Uint16(b)), "runs"); err != nil {
			return err
		}
		problem = checkRuns(b, n)
	case n <= maxArray:
		b, err := r.take(2*n, "array")
		if err != nil {
			return err
		}
		problem = checkArray(b)
	default:
		b, err := r.take(bitsetBytes, "bit set")
		if err != nil {
			return err
		}
		problem = checkBitset(b, n)
	}
	if problem != nil {
		return &CorruptError{Offset: int64(at), Err: problem}
	}
	return nil
}

// checkRuns checks that runs ascend with gaps between them and hold n values.
func checkRuns(b []byte, n int) error {
	next, total := 0, 0 // the minimum start of the next run, and the number of values so far
	for ; len(b) > 0; b = b[4:] {
		first, last := int(binary.LittleEndian.Uint16(b)), int(binary.LittleEndian.Uint16(b[2:]))
		last += first
		if first < next {
			return fmt.Errorf("run starts at %d, not at %d or more", first, next)
		}
		if last >= containerSpan {
			return fmt.Errorf("run from %d to %d leaves its container", first, last)
		}
		total += last - first + 1
		next = last + 2
	}
	if total != n {
		return fmt.Errorf("runs have %d values, cardinality is %d", total, n)
	}
	return nil
}

func checkArray(b []byte) error {
	last := -1
	for ; len(b) >= 2; b = b[2:] {
		value := int(binary.LittleEndian.Uint16(b))
		if value <= last {
			return fmt.Errorf("array has %d after %d", value, last)
		}
		last = value
	}
	return nil
}

func checkBitset(b []byte, n int) error {
	set := 0
	for ; len(b) >= 8; b = b[8:] {
		set += bits.OnesCount64(binary.LittleEndian.Uint64(b))
	}
	if set != n {
		return fmt.Errorf("bit set has %d values, cardinality is %d", set, n)
	}
	return nil
}
