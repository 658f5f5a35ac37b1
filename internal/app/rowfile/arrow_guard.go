package rowfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/leaf"
)

// Arrow's reader allocates as much as the counts in its input ask for. One damaged byte can then end the process, so
// this file checks the counts of a schema first, and bounds the size of buffers.

// maxSchemaBytes is the limit of Arrow's reader for the metadata of a message.
const maxSchemaBytes = 64 << 20

var errSchema = errors.New("its Arrow schema is damaged, or it has another format")

// checkStream checks the first message of a stream, and returns a reader of the whole stream.
func checkStream(r io.Reader) (io.Reader, error) {
	var seen bytes.Buffer
	if _, err := io.CopyN(&seen, r, 8); err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint32(seen.Bytes()[4:])
	if !begins(seen.Bytes(), arrowStreamMagic) || size > maxSchemaBytes {
		return nil, errSchema
	}
	if _, err := io.CopyN(&seen, r, int64(size)); err != nil {
		return nil, err
	}
	return io.MultiReader(&seen, r), checkSchema(seen.Bytes()[8:], messageHeader)
}

// checkFile checks the footer of a file, which its length and ARROW1 follow.
func checkFile(file *io.SectionReader) error {
	end := make([]byte, 10)
	if _, err := file.ReadAt(end, file.Size()-10); err != nil || string(end[4:]) != "ARROW1" {
		return errors.New("it doesn't end with ARROW1")
	}
	size := int64(binary.LittleEndian.Uint32(end))
	if size > min(maxSchemaBytes, file.Size()-10) {
		return errSchema
	}
	footer := make([]byte, size)
	if _, err := file.ReadAt(footer, file.Size()-10-size); err != nil {
		return err
	}
	return checkSchema(footer, footerSchema)
}

// The positions of members in their FlatBuffers tables (Arrow format: Message.fbs, File.fbs, Schema.fbs). In a schema
// and in a field, the metadata follows the fields.
const (
	messageHeader = 2
	footerSchema  = 1
	schemaFields  = 1
	fieldChildren = 5
)

// checkSchema refuses a schema with more entries than its bytes can hold. It is a member of the root table of data.
func checkSchema(data []byte, member int) error {
	f := &flatBuffer{data: data, left: len(data) / 4}
	if leaf.Guard(func() error { return f.checkFields(f.member(f.follow(0), member), schemaFields, 0) }) != nil {
		return errSchema
	}
	return nil
}

// A flatBuffer is read without checks of bounds, so use it within [leaf.Guard].
type flatBuffer struct {
	data []byte
	left int // entries of vectors that may still come
}

func (f *flatBuffer) uint32(at int) uint32 { return binary.LittleEndian.Uint32(f.data[at:]) }
func (f *flatBuffer) uint16(at int) int    { return int(binary.LittleEndian.Uint16(f.data[at:])) }
func (f *flatBuffer) follow(at int) int    { return int(uint32(at) + f.uint32(at)) }

// member returns where a member of a table points to, or 0 if it is absent.
func (f *flatBuffer) member(table, i int) int {
	offsets := table - int(int32(f.uint32(table)))
	if entry := 4 + 2*i; entry < f.uint16(offsets) && f.uint16(offsets+entry) != 0 {
		return f.follow(table + f.uint16(offsets+entry))
	}
	return 0
}

func (f *flatBuffer) checkFields(table, fields, depth int) error {
	const maxDepth = 256
	for _, i := range []int{fields, fields + 1} {
		vector := f.member(table, i)
		if vector == 0 {
			continue
		}
		n := int(f.uint32(vector))
		if f.left -= n; n < 0 || f.left < 0 || depth > maxDepth {
			return errSchema
		}
		for k := 0; i == fields && k < n; k++ {
			if err := f.checkFields(f.follow(vector+4+4*k), fieldChildren, depth+1); err != nil {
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
