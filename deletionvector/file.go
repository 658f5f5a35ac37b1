package deletionvector

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"

	"github.com/google/uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
)

// A vector file is a version byte followed by one frame per vector. A frame is the blob's size as a big-endian uint32,
// the blob, and the blob's CRC-32 (IEEE) as a big-endian uint32. A descriptor's offset is the start of the frame.
const (
	fileVersion   = 1
	frameHead     = 4
	frameTail     = 4
	frameOverhead = frameHead + frameTail
)

// A File is an open file of deletion vectors.
type File interface {
	io.ReaderAt
	io.Closer
	Size() int64
}

// An Opener opens a file of deletion vectors. Its arguments are the results of [Path].
type Opener func(ctx context.Context, path string, absolute bool) (File, error)

// Limits bound the size of a vector. The zero Limits works.
type Limits struct {
	MaxVectorBytes int   // maximum size of a blob; 0 means 64 MiB
	MaxVectorRows  int64 // maximum number of deleted rows, which can far exceed the number of bytes; 0 means 1<<31
}

// check returns an error if the descriptor's size or cardinality exceeds a limit. The vector itself must later match
// both.
func (l Limits) check(d *action.DeletionVector) error {
	if l.MaxVectorBytes <= 0 {
		l.MaxVectorBytes = 64 << 20
	}
	if l.MaxVectorRows <= 0 {
		l.MaxVectorRows = 1 << 31
	}
	if int64(d.SizeInBytes) > int64(l.MaxVectorBytes) {
		return &action.LimitError{
			What: "a deletion vector", Size: int64(d.SizeInBytes), Unit: "bytes", Max: int64(l.MaxVectorBytes),
			Option: "MaxVectorBytes",
		}
	}
	if d.Cardinality > l.MaxVectorRows {
		return &action.LimitError{
			What: "a deletion vector", Size: d.Cardinality, Unit: "rows", Max: l.MaxVectorRows, Option: "MaxVectorRows",
		}
	}
	return nil
}

// Load reads the vector that d describes. A nil descriptor means the empty vector. numRecords is the number of rows of
// the data file; positions must be below it. It is negative if unknown. Load calls open only for vectors in files.
//
// Load returns a [*CorruptError] if the vector violates the protocol, and an [*action.LimitError] if it exceeds a
// limit. It wraps errors from open and from reading.
func Load(
	ctx context.Context, d *action.DeletionVector, numRecords int64, limits Limits, open Opener,
) (*Vector, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if d == nil {
		return nil, nil
	}
	if err := limits.check(d); err != nil {
		return nil, err
	}
	blob, name, err := fetch(ctx, d, open)
	var v *Vector
	if err == nil {
		v, err = decodeFor(d, blob, numRecords)
	}
	if broken, ok := errors.AsType[*CorruptError](err); ok {
		broken.Path = name
	}
	return v, err
}

// fetch returns the blob that d describes and the name of its file.
func fetch(ctx context.Context, d *action.DeletionVector, open Opener) (blob []byte, name string, err error) {
	if d.SizeInBytes < 0 {
		return nil, "", corrupt(0, "size of %d bytes", d.SizeInBytes)
	}
	if d.StorageType == inlineText {
		blob, err = inlineBlob(d)
		return blob, "", err
	}
	name, absolute, err := Path(d)
	if err != nil {
		return nil, "", err
	}
	f, err := open(ctx, name, absolute)
	if err != nil {
		return nil, name, filename.Wrap("opening", name, err)
	}
	defer f.Close() // the file was only read, so a failure to close loses nothing
	if distant, ok := f.(exactReader); ok {
		f = exactFile{f, distant, ctx}
	}
	if blob, err = readFrame(d, f); err != nil && !errors.Is(err, ErrCorrupt) {
		err = filename.Wrap("reading", name, err)
	}
	return blob, name, err
}

// An exactReader is a distant file, see logstore.ContextReaderAt. Its plain reads fetch far more than a vector.
type exactReader interface {
	ReadAtContext(ctx context.Context, p []byte, offset int64) (int, error)
}

// An exactFile requests only the bytes that are read.
type exactFile struct {
	File
	exact exactReader
	ctx   context.Context
}

func (f exactFile) ReadAt(p []byte, offset int64) (int, error) {
	return f.exact.ReadAtContext(f.ctx, p, offset)
}

// inlineBlob decodes the blob in the descriptor. Z85 pads it by up to three bytes.
func inlineBlob(d *action.DeletionVector) ([]byte, error) {
	if d.Offset != nil {
		return nil, corrupt(0, "an inline vector has no offset")
	}
	blob, err := decodeZ85(d.PathOrInlineDV)
	if err != nil {
		return nil, corrupt(0, "inline text: %w", err)
	}
	if padding := len(blob) - int(d.SizeInBytes); padding < 0 || padding > 3 {
		return nil, corrupt(0, "inline text of %d bytes, sizeInBytes is %d", len(blob), d.SizeInBytes)
	}
	return blob[:d.SizeInBytes], nil
}

// wholeRead is the file size in bytes up to which one read fetches everything from the start of the file to the end of
// the frame. Beyond it, version and frame are read separately. A second request to a cloud store costs more than the
// extra bytes.
const wholeRead = 16 << 10

// readFrame reads and checks the frame of d in f, and returns the blob.
func readFrame(d *action.DeletionVector, f File) ([]byte, error) {
	var start int64
	if d.Offset != nil {
		start = int64(*d.Offset)
	}
	size := int64(d.SizeInBytes)
	end := start + size + frameOverhead
	if start < 1 || end > f.Size() {
		return nil, corrupt(0, "frame from %d to %d is not within the file of %d bytes", start, end, f.Size())
	}
	from := start
	if end <= wholeRead {
		from = 0
	}
	data := make([]byte, end-from)
	if err := readAt(f, data, from); err != nil {
		return nil, err
	}
	version := data[:1]
	if from > 0 {
		version = make([]byte, 1)
		if err := readAt(f, version, 0); err != nil {
			return nil, err
		}
	}
	if version[0] != fileVersion {
		return nil, &CorruptError{Offset: -start - frameHead, Err: fmt.Errorf("unknown file version %d", version[0])}
	}
	frame := data[start-from:]
	if n := binary.BigEndian.Uint32(frame); int64(n) != size {
		return nil, corrupt(-frameHead, "vector of %d bytes, sizeInBytes is %d", n, size)
	}
	blob := frame[frameHead : frameHead+size : frameHead+size]
	if sum, want := crc32.ChecksumIEEE(blob), binary.BigEndian.Uint32(frame[frameHead+size:]); sum != want {
		return nil, corrupt(int(size), "checksum is %08x, the file has %08x", sum, want)
	}
	return blob, nil
}

// readAt fills data from f, even if f returns fewer bytes than requested.
func readAt(f File, data []byte, offset int64) error {
	n, err := io.ReadFull(io.NewSectionReader(f, offset, int64(len(data))), data)
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return corrupt(0, "file ends at byte %d, not %d: %w", offset+int64(n), f.Size(), io.ErrUnexpectedEOF)
	}
	return err
}

// decodeFor decodes a blob and checks it against the descriptor and the data file's row count.
func decodeFor(d *action.DeletionVector, blob []byte, numRecords int64) (*Vector, error) {
	if len(blob) == 0 && d.Cardinality == 0 && d.StorageType == inlineText {
		return nil, nil // Spark describes an empty vector like this
	}
	v, err := Decode(blob)
	if err != nil {
		return nil, err
	}
	if v.Cardinality() != d.Cardinality {
		return nil, corrupt(0, "vector of %d rows, cardinality is %d", v.Cardinality(), d.Cardinality)
	}
	if last, ok := v.Max(); ok && numRecords >= 0 && last >= numRecords {
		return nil, corrupt(0, "row %d of a data file with %d rows", last, numRecords)
	}
	return v, nil
}

// defaultTargetSize is the default of [PackOptions.TargetSize], in bytes. Spark uses the same value.
const defaultTargetSize = 2 << 20

// PackOptions specify how vectors are stored. The zero value works.
type PackOptions struct {
	TargetSize int64  // maximum size in bytes of a file with several vectors; 0 means 2 MiB, as in Spark
	Inline     int    // maximum size in bytes of a blob that is stored in the log itself; 0 means none is
	Prefix     string // folder below the table's root; delta.randomizeFilePrefixes requires at least one character
	// NewID returns the UUID that names a file. It must never return the same UUID twice for one table. Nil means
	// random UUIDs.
	NewID func() (uuid.UUID, error)
}

// A PackedFile is a file that the caller must write and sync before any commit refers to a vector in it.
type PackedFile struct {
	Path string // slash-separated, relative to the table's root
	Data []byte
}

// Pack encodes vectors into files and returns those files and one descriptor per vector, in the order of vectors. Equal
// vectors in equal order produce equal bytes. It returns an error if an option is invalid, if NewID fails, or if a
// vector is too large for a descriptor.
func Pack(vectors []*Vector, o PackOptions) ([]PackedFile, []action.DeletionVector, error) {
	if o.TargetSize < 0 || o.Inline < 0 {
		return nil, nil, fmt.Errorf("negative pack option: target %d, inline %d",
			o.TargetSize, o.Inline)
	}
	if o.TargetSize == 0 {
		o.TargetSize = defaultTargetSize
	}
	if o.NewID == nil {
		o.NewID = uuid.NewRandom
	}
	var files []PackedFile
	var name string // pathOrInlineDv of the last file
	descriptors := make([]action.DeletionVector, len(vectors))
	for i, v := range vectors {
		blob := v.appendBlob(nil)
		if len(blob) > math.MaxInt32-frameOverhead-1 {
			return nil, nil, fmt.Errorf("vector %d takes %d bytes, more than a descriptor can hold",
				i, len(blob))
		}
		d := action.DeletionVector{SizeInBytes: int32(len(blob)), Cardinality: v.Cardinality()}
		if len(blob) <= o.Inline {
			d.StorageType, d.PathOrInlineDV = inlineText, encodeZ85(blob)
			descriptors[i] = d
			continue
		}
		n := len(files)
		if n == 0 || int64(len(files[n-1].Data)+len(blob)+frameOverhead) > min(o.TargetSize, math.MaxInt32) {
			id, err := o.NewID()
			if err != nil {
				return nil, nil, fmt.Errorf("naming a file: %w", err)
			}
			path, _, err := relativePath(o.Prefix, id)
			if err != nil {
				return nil, nil, err
			}
			name = o.Prefix + encodeZ85(id[:])
			files = append(files, PackedFile{Path: path, Data: []byte{fileVersion}})
			n++
		}
		f := &files[n-1]
		offset := int32(len(f.Data))
		f.Data = binary.BigEndian.AppendUint32(f.Data, uint32(len(blob)))
		f.Data = append(f.Data, blob...)
		f.Data = binary.BigEndian.AppendUint32(f.Data, crc32.ChecksumIEEE(blob))
		d.StorageType = uuidRelative
		d.PathOrInlineDV = name
		d.Offset = &offset
		descriptors[i] = d
	}
	return files, descriptors, nil
}
