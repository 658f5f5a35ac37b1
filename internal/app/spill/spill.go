// Package spill sorts any number of records in a fixed amount of memory.
//
//	Add ──► records in memory ──► sorted run ──┐
//	                              sorted run ──┼──► Cursor
//	        (one temporary file)  sorted run ──┘
//
// Invariants:
//  1. Records come back in the order of their keys' bytes. Records with equal keys keep their order.
//  2. Records that fit the budget never touch the disk.
//  3. The temporary file is gone after Close, and after the end of the process.
package spill

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"unsafe"

	"github.com/deltaskip/deltaskip/internal/kernel/radix"
	"github.com/deltaskip/deltaskip/internal/store/tempfile"
)

const (
	// defaultBudget holds the paths of 170,000 files. A larger budget is no faster, because it misses the caches.
	defaultBudget = 16 << 20
	// indexBytes is what a record takes in Sorter.starts, and in the order and the ranks of a sort.
	indexBytes = 4 + 4 + 8
	// A header has the lengths of a key and its value. The key and the value follow it.
	headerBytes = 4 + 4

	// The runs share the budget for their buffers, within these limits. So memory only grows beyond 64 GiB of records.
	minBufferBytes = 4 << 10
	maxBufferBytes = 256 << 10
)

// A Sorter collects records, each a key and a value. The zero value works. Call Close at the end.
type Sorter struct {
	Budget int // approximate bytes of memory, below 2 GiB; 0 means 16 MiB

	records []byte  // that are in no run yet
	starts  []int32 // of the records

	file *tempfile.File // nil until the budget is exceeded
	out  *bufio.Writer  // to the file
	runs []int64        // their sizes, in the order of the file
}

func (s *Sorter) budget() int { return cmp.Or(s.Budget, defaultBudget) }

// Add copies a record. After an error, only Close may be called.
func (s *Sorter) Add(key, value []byte) error {
	size := headerBytes + len(key) + len(value)
	if len(s.starts) > 0 && len(s.records)+len(s.starts)*indexBytes+size > s.budget() {
		if err := s.writeRun(); err != nil {
			return err
		}
	}
	if cap(s.records)-len(s.records) < size { // append would grow by a quarter, and leave four times the garbage
		capacity := max(min(2*cap(s.records), s.budget()), len(s.records)+size)
		s.records = append(make([]byte, 0, capacity), s.records...)
	}
	s.starts = append(s.starts, int32(len(s.records)))
	s.records = binary.LittleEndian.AppendUint32(s.records, uint32(len(key)))
	s.records = binary.LittleEndian.AppendUint32(s.records, uint32(len(value)))
	s.records = append(s.records, key...)
	s.records = append(s.records, value...)
	return nil
}

// A record is a header, a key and a value. Its methods ignore any bytes after these.
type record []byte

func (r record) keyEnd() int   { return headerBytes + int(binary.LittleEndian.Uint32(r)) }
func (r record) size() int     { return r.keyEnd() + int(binary.LittleEndian.Uint32(r[4:])) }
func (r record) key() []byte   { return r[headerBytes:r.keyEnd()] }
func (r record) value() []byte { return r[r.keyEnd():r.size()] }

// recordAt returns a record in memory.
func (s *Sorter) recordAt(start int32) record {
	r := record(s.records[start:])
	return r[:r.size()]
}

// sortStarts puts the starts of the records in memory into their order.
func (s *Sorter) sortStarts() {
	order, ranks := radix.RankTexts(len(s.starts), func(i int32) string {
		key := record(s.records[s.starts[i]:]).key()
		return unsafe.String(unsafe.SliceData(key), len(key)) // nothing changes the records during the sort
	})
	for at, i := range order {
		order[at] = s.starts[i]
	}
	copy(s.starts, order)
	for end := len(ranks); end > 0; end = int(ranks[end-1]) {
		slices.Sort(s.starts[ranks[end-1]:end]) // equal keys get back the order in which they were added
	}
}

// writeRun moves the records in memory to the file.
func (s *Sorter) writeRun() error {
	if s.file == nil {
		file, err := tempfile.Create("")
		if err != nil {
			return explain(err)
		}
		s.file = file
		s.out = bufio.NewWriterSize(file, maxBufferBytes)
	}
	s.sortStarts()
	for _, start := range s.starts {
		_, _ = s.out.Write(s.recordAt(start)) // Flush returns the error
	}
	if err := s.out.Flush(); err != nil {
		return explain(err)
	}
	s.runs = append(s.runs, int64(len(s.records)))
	s.records = s.records[:0]
	s.starts = s.starts[:0]
	return nil
}

func explain(err error) error {
	return fmt.Errorf("sorting a long list in a temporary file: %w; "+
		"set TMPDIR (TMP on Windows) to a writable directory with enough space", err)
}

// Sort returns a cursor at the first record. It writes nothing, so a full disk can't interrupt the caller's output.
// Call it once, after the last Add. The cursor is valid until Close.
func (s *Sorter) Sort() *Cursor {
	s.sortStarts()
	bufferBytes := min(max(s.budget()/max(len(s.runs), 1), minBufferBytes), maxBufferBytes)
	var sources []source
	var offset int64
	for _, size := range s.runs {
		in := bufio.NewReaderSize(io.NewSectionReader(s.file, offset, size), bufferBytes)
		sources = append(sources, (&runReader{in: in, left: size}).next)
		offset += size
	}
	return newCursor(append(sources, s.nextInMemory))
}

// nextInMemory is the [source] of the records that are in no run.
func (s *Sorter) nextInMemory() (record, error) {
	if len(s.starts) == 0 {
		return nil, nil
	}
	r := s.recordAt(s.starts[0])
	s.starts = s.starts[1:]
	return r, nil
}

// Close drops all records, and deletes the temporary file. The sorter can then be used again.
func (s *Sorter) Close() {
	if s.file != nil {
		_ = s.file.Close() // its contents are no longer needed
	}
	*s = Sorter{Budget: s.Budget}
}
