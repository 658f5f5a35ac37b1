package rowfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/memory"
)

// Arrow's reader allocates as much as the counts in its input ask for. One damaged byte can then end the process, so
// this file checks the counts in each message first, and bounds the size of buffers.

// maxMetadataBytes is the limit of Arrow's reader for the metadata of a message.
const maxMetadataBytes = 64 << 20

var (
	errSchema = errors.New("its Arrow schema is damaged, or it has another format")
	errBatch  = errors.New("the description of a record batch is damaged")
)

// A checkedStream passes on the messages of a stream, each after a check. It doesn't read ahead of its caller.
type checkedStream struct {
	from     io.Reader
	maxBytes int64        // of a batch
	views    *viewCounts  // nil before the schema
	head     bytes.Buffer // what is left of the current message up to its body, or all of it if it is compressed
	body     int64        // bytes of its body that follow head
}

// checkStream checks the first message of a stream, and returns a reader of the whole stream.
func checkStream(r io.Reader, maxBytes int64) (io.Reader, error) {
	s := &checkedStream{from: r, maxBytes: maxBytes}
	return s, s.next()
}

// Read implements [io.Reader].
func (s *checkedStream) Read(p []byte) (int, error) {
	if s.head.Len() == 0 && s.body <= 0 {
		if err := s.next(); err != nil {
			s.head.Reset()
			return 0, err
		}
	}
	if s.head.Len() > 0 {
		return s.head.Read(p)
	}
	n, err := s.from.Read(p[:min(int64(len(p)), s.body)])
	s.body -= int64(n)
	return n, err
}

// next reads and checks a message up to its body.
func (s *checkedStream) next() error {
	damaged := errBatch
	if s.views == nil {
		damaged = errSchema
	}
	if _, err := io.CopyN(&s.head, s.from, 4); err != nil {
		return err
	} else if s.views != nil && binary.LittleEndian.Uint32(s.head.Bytes()) == 0 { // the old end marker
		return nil
	} else if _, err := io.CopyN(&s.head, s.from, 4); err != nil {
		return err
	}
	size := binary.LittleEndian.Uint32(s.head.Bytes()[4:])
	if !begins(s.head.Bytes(), arrowStreamMagic) || size > maxMetadataBytes {
		return damaged
	} else if size == 0 && s.views != nil { // the end marker
		return nil
	} else if _, err := io.CopyN(&s.head, s.from, int64(size)); err != nil {
		return err
	}
	var compressed []int64
	err := inspect(s.head.Bytes()[8:], damaged, func(f *flatBuffer, message int) {
		s.body = f.int64(message, messageBodyLength)
		if s.views == nil {
			s.views = f.schema(f.member(message, messageHeader))
		} else {
			compressed = f.batch(message, s.views)
		}
	})
	if err != nil || compressed == nil || s.body > s.maxBytes { // Arrow's reader refuses such a body
		return err
	}
	start := s.head.Len()
	if _, err := io.CopyN(&s.head, s.from, s.body); err != nil {
		return err
	}
	s.body = 0
	return checkUnpacked(bytes.NewReader(s.head.Bytes()[start:]), compressed, s.maxBytes)
}

// checkUnpacked refuses a body whose compressed buffers are too large together. Each begins with its unpacked size, or
// with -1 if it is stored as it is.
func checkUnpacked(body io.ReaderAt, buffers []int64, maxBytes int64) error {
	left := maxBytes
	for _, at := range buffers {
		var size [8]byte
		if _, err := body.ReadAt(size[:], at); err != nil {
			return errBatch
		}
		left -= max(int64(binary.LittleEndian.Uint64(size[:])), 0)
		if left < 0 {
			return largeBatchError(maxBytes)
		}
	}
	return nil
}

// A largeBatchError has the limit that a batch exceeds.
type largeBatchError int64

func (e largeBatchError) Error() string {
	return fmt.Sprintf("a record batch is larger than the limit MaxBatchBytes, %d: write smaller batches", int64(e))
}

// checkFile checks the footer of a file, which its length and ARROW1 follow, and the messages that the footer lists.
func checkFile(file *io.SectionReader, maxBytes int64) error {
	end := make([]byte, 10)
	if _, err := file.ReadAt(end, file.Size()-10); err != nil || string(end[4:]) != "ARROW1" {
		return errors.New("it doesn't end with ARROW1")
	}
	size := int64(binary.LittleEndian.Uint32(end))
	if size > min(maxMetadataBytes, file.Size()-10) {
		return errSchema
	}
	footer := make([]byte, size)
	if _, err := file.ReadAt(footer, file.Size()-10-size); err != nil {
		return err
	}
	const blockSize = 24 // the position of a message, the length of its metadata, and that of its body
	var views *viewCounts
	var blocks [2][]byte
	err := inspect(footer, errSchema, func(f *flatBuffer, root int) {
		views = f.schema(f.member(root, footerSchema))
		for i := range blocks {
			at, n := f.vector(root, footerDictionaries+i)
			blocks[i] = footer[at : at+n*blockSize]
		}
	})
	if err != nil {
		return err
	}
	left := file.Size() // messages don't overlap
	for i, kind := range []byte{dictionaryMessage, batchMessage} {
		for block := range slices.Chunk(blocks[i], blockSize) {
			size := int64(binary.LittleEndian.Uint32(block[8:]))
			left -= size
			if left < 0 || size < 8 || size > maxMetadataBytes {
				return errBatch
			}
			head := make([]byte, size)
			start := int64(binary.LittleEndian.Uint64(block))
			if _, err := file.ReadAt(head, start); err != nil {
				return fmt.Errorf("%w: %w", errBatch, err)
			}
			head = bytes.TrimPrefix(head, []byte(arrowStreamMagic))[4:] // files before Arrow 0.15 only have the length
			var compressed []int64
			err := inspect(head, errBatch, func(f *flatBuffer, message int) {
				f.require(f.byte(message, messageKind) == kind)
				compressed = f.batch(message, views)
			})
			if err == nil {
				err = checkUnpacked(io.NewSectionReader(file, start+size, file.Size()), compressed, maxBytes)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// A boundedAllocator panics instead of making a buffer beyond a limit. Arrow's reader turns that into an error.
type boundedAllocator struct {
	memory.Allocator
	maxBytes int64
}

// Allocate implements [memory.Allocator].
func (b boundedAllocator) Allocate(size int) []byte {
	const padding = 64
	if int64(size)-padding > b.maxBytes {
		panic(fmt.Errorf("a buffer is larger than the limit MaxBatchBytes, %d", b.maxBytes))
	}
	return b.Allocator.Allocate(size)
}
