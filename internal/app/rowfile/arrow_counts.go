package rowfile

import (
	"encoding/binary"
	"slices"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// The positions of members in their FlatBuffers tables (Arrow format: Message.fbs, File.fbs, Schema.fbs). In a schema
// and in a field, the metadata follows the fields. In a footer, the record batches follow the dictionaries.
const (
	messageKind                               = 1
	messageHeader                             = 2
	messageBodyLength                         = 3
	messageMetadata                           = 4
	footerSchema, footerDictionaries          = 1, 2
	schemaFields                              = 1
	fieldType, fieldDictionary, fieldChildren = 2, 4, 5
	dictionaryID, dictionaryBatch             = 0, 1
	batchBuffers, batchCompression            = 2, 3
	batchViewBuffers                          = 4
)

// The values of messageKind and fieldType that matter here.
const (
	dictionaryMessage, batchMessage = 2, 3
	binaryView, stringView          = 23, 24
)

// viewCounts say how many arrays of views a message has. Each needs a count of its buffers.
type viewCounts struct {
	batch        int
	dictionaries map[int64]int // by their ids
}

// inspect calls check with the root table of data. It returns damaged if check reads outside data, or a requirement
// fails.
func inspect(data []byte, damaged error, check func(f *flatBuffer, root int)) error {
	f := &flatBuffer{data: data, left: len(data) / 4}
	if leaf.Guard(func() error { check(f, f.follow(0)); return nil }) != nil {
		return damaged
	}
	return nil
}

// A flatBuffer panics on damage, so use it within [inspect].
type flatBuffer struct {
	data []byte
	left int // entries of vectors that may still come
}

func (f *flatBuffer) uint32(at int) uint32 { return binary.LittleEndian.Uint32(f.data[at:]) }
func (f *flatBuffer) uint16(at int) int    { return int(binary.LittleEndian.Uint16(f.data[at:])) }
func (f *flatBuffer) follow(at int) int    { return int(uint32(at) + f.uint32(at)) }

func (f *flatBuffer) require(condition bool) {
	if !condition {
		panic("damaged")
	}
}

// position returns where a member of a table is, or 0 if it is absent.
func (f *flatBuffer) position(table, i int) int {
	offsets := table - int(int32(f.uint32(table)))
	if entry := 4 + 2*i; entry < f.uint16(offsets) && f.uint16(offsets+entry) != 0 {
		return table + f.uint16(offsets+entry)
	}
	return 0
}

// member returns where a member of a table points to, or 0 if it is absent.
func (f *flatBuffer) member(table, i int) int {
	if at := f.position(table, i); at != 0 {
		to := f.follow(at)
		f.require(to > 0)
		return to
	}
	return 0
}

func (f *flatBuffer) byte(table, i int) byte {
	if at := f.position(table, i); at != 0 {
		return f.data[at]
	}
	return 0
}

func (f *flatBuffer) int64(table, i int) int64 {
	if at := f.position(table, i); at != 0 {
		return int64(binary.LittleEndian.Uint64(f.data[at:]))
	}
	return 0
}

// vector returns the start and the length of a vector. It refuses more entries than the bytes can hold.
func (f *flatBuffer) vector(table, i int) (at, n int) {
	if at = f.member(table, i); at == 0 {
		return 0, 0
	}
	n = int(f.uint32(at))
	f.left -= n
	f.require(n >= 0 && f.left >= 0)
	return at + 4, n
}

// schema checks the counts of a schema.
func (f *flatBuffer) schema(table int) *viewCounts {
	views := &viewCounts{dictionaries: map[int64]int{}}
	views.batch = f.fields(table, schemaFields, 0, views)
	return views
}

// fields checks the fields of a schema or a field, and returns how many arrays of views they have outside dictionaries.
func (f *flatBuffer) fields(table, member, depth int, views *viewCounts) (total int) {
	const maxDepth = 256
	f.require(depth <= maxDepth)
	f.vector(table, member+1)
	at, n := f.vector(table, member)
	for k := range n {
		field := f.follow(at + 4*k)
		count := f.fields(field, fieldChildren, depth+1, views)
		if t := f.byte(field, fieldType); t == binaryView || t == stringView {
			count++
		}
		if encoding := f.member(field, fieldDictionary); encoding != 0 {
			id := f.int64(encoding, dictionaryID)
			views.dictionaries[id] = max(views.dictionaries[id], count)
		} else {
			total += count
		}
	}
	return total
}

// batch checks the counts of a message with a record batch or a dictionary. It returns where in the message's body the
// compressed buffers begin.
func (f *flatBuffer) batch(message int, views *viewCounts) (compressed []int64) {
	f.vector(message, messageMetadata)
	batch, needed := f.member(message, messageHeader), views.batch
	if kind := f.byte(message, messageKind); kind == dictionaryMessage {
		batch, needed = f.member(batch, dictionaryBatch), views.dictionaries[f.int64(batch, dictionaryID)]
	} else {
		f.require(kind == batchMessage)
	}
	// Arrow's reader takes absent counts as 0, but it reads past the end of too few.
	at, n := f.vector(batch, batchViewBuffers)
	f.require(batch != 0 && (at == 0 || n >= needed))
	const bufferSize = 16 // of a buffer's description
	for k := range n {
		f.require(binary.LittleEndian.Uint64(f.data[at+8*k:]) <= uint64(len(f.data)/bufferSize))
	}
	if f.member(batch, batchCompression) == 0 {
		return nil
	}
	at, n = f.vector(batch, batchBuffers)
	for buffer := range slices.Chunk(f.data[at:at+n*bufferSize], bufferSize) {
		if length := binary.LittleEndian.Uint64(buffer[8:]); length > 0 {
			compressed = append(compressed, int64(binary.LittleEndian.Uint64(buffer)))
		}
	}
	return compressed
}
