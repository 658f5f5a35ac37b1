package deletionvector

import (
	"encoding/binary"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
)

// The magic numbers at the start of a blob.
//
//	portable: magic, count uint64, then per bitmap: high uint32, bitmap      (all little-endian)
//	native:   magic, count uint32, then per bitmap: size uint32, bitmap      (bitmap i has the high half i)
//
// A bitmap is a 32-bit roaring bitmap in the format that all roaring libraries share. Writers of both formats fill gaps
// with empty bitmaps. The protocol's example of an inline vector is native with big-endian numbers. The magic number
// shows the byte order, too.
const (
	portableMagic = 1681511377
	nativeMagic   = 1681511376
)

// maxHigh keeps positions within an int64: the protocol requires a zero top bit.
const maxHigh = 1<<31 - 1

// Decode decodes a blob. The vector refers to blob, so the caller must not modify blob afterwards. Every error is a
// [*CorruptError].
func Decode(blob []byte) (*Vector, error) {
	r := &blobReader{blob: blob}
	bitmaps, err := r.bitmaps()
	if err != nil {
		return nil, err
	}
	if rest := len(blob) - r.at; rest != 0 {
		return nil, corrupt(r.at, "%d bytes after the end", rest)
	}
	if !r.portable || r.empty {
		blob = appendPortable(nil, bitmaps)
	}
	// The library allocates memory for counts before it checks them, and finds only some errors. It is safe here
	// because blobReader has checked the bytes.
	v := &Vector{bitmap: roaring64.New()}
	if _, err := v.bitmap.FromUnsafeBytes(blob[4:]); err != nil {
		return nil, corrupt(0, "roaring bitmap: %w", err)
	}
	return v, nil
}

// A bitmap32 is the part of a blob with the positions that share one high half.
type bitmap32 struct {
	high uint32
	data []byte
}

// appendPortable appends the portable form of bitmaps to dst.
func appendPortable(dst []byte, bitmaps []bitmap32) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, portableMagic)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(len(bitmaps)))
	for _, b := range bitmaps {
		dst = binary.LittleEndian.AppendUint32(dst, b.high)
		dst = append(dst, b.data...)
	}
	return dst
}

// A blobReader reads a blob from start to end and checks it. at is the offset of the next byte.
type blobReader struct {
	blob     []byte
	at       int
	portable bool // the blob has the portable format, not the native one
	empty    bool // at least one bitmap is empty
}

// take returns the next n bytes. what names their contents in errors.
func (r *blobReader) take(n int, what string) ([]byte, error) {
	if rest := len(r.blob) - r.at; n > rest {
		return nil, corrupt(r.at, "%s needs %d bytes, %d are left", what, n, rest)
	}
	b := r.blob[r.at : r.at+n]
	r.at += n
	return b, nil
}

// bitmaps returns the non-empty bitmaps, ordered by high half.
func (r *blobReader) bitmaps() ([]bitmap32, error) {
	magic, err := r.take(4, "magic number")
	if err != nil {
		return nil, err
	}
	switch {
	case binary.LittleEndian.Uint32(magic) == portableMagic:
		r.portable = true
		return r.portableBitmaps()
	case binary.LittleEndian.Uint32(magic) == nativeMagic:
		return r.nativeBitmaps(binary.LittleEndian)
	case binary.BigEndian.Uint32(magic) == nativeMagic:
		return r.nativeBitmaps(binary.BigEndian)
	}
	return nil, corrupt(0, "unknown magic number %d", binary.LittleEndian.Uint32(magic))
}

func (r *blobReader) portableBitmaps() (bitmaps []bitmap32, err error) {
	b, err := r.take(8, "bitmap count")
	if err != nil {
		return nil, err
	}
	for count, next := binary.LittleEndian.Uint64(b), uint32(0); count > 0; count-- {
		at := r.at
		b, err := r.take(4, "high half")
		if err != nil {
			return nil, err
		}
		high := binary.LittleEndian.Uint32(b)
		if high < next || high > maxHigh {
			return nil, corrupt(at, "high half %d is not between %d and %d", high, next, maxHigh)
		}
		next = high + 1
		if bitmaps, err = r.appendBitmap(bitmaps, high); err != nil {
			return nil, err
		}
	}
	return bitmaps, nil
}

func (r *blobReader) nativeBitmaps(order binary.ByteOrder) (bitmaps []bitmap32, err error) {
	b, err := r.take(4, "bitmap count")
	if err != nil {
		return nil, err
	}
	count := order.Uint32(b)
	if count > maxHigh+1 {
		return nil, corrupt(r.at-4, "%d bitmaps", count)
	}
	for high := range count {
		b, err := r.take(4, "bitmap size")
		if err != nil {
			return nil, err
		}
		start := r.at
		if bitmaps, err = r.appendBitmap(bitmaps, high); err != nil {
			return nil, err
		}
		if size := order.Uint32(b); int64(size) != int64(r.at-start) {
			return nil, corrupt(start-4, "bitmap of %d bytes, its size field is %d", r.at-start, size)
		}
	}
	return bitmaps, nil
}

// appendBitmap checks the bitmap at r.at and appends it unless it is empty.
func (r *blobReader) appendBitmap(bitmaps []bitmap32, high uint32) ([]bitmap32, error) {
	start := r.at
	containers, err := r.checkBitmap()
	if err != nil {
		return nil, err
	}
	if containers == 0 {
		r.empty = true
		return bitmaps, nil
	}
	return append(bitmaps, bitmap32{high, r.blob[start:r.at]}), nil
}

// appendBlob appends the vector to dst as a portable blob: run-optimized and without empty bitmaps. Equal vectors have
// equal blobs.
func (v *Vector) appendBlob(dst []byte) []byte {
	set := v.set()
	if v != nil && !v.compact {
		set = set.Clone()
		set.RunOptimize()
	}
	dst = binary.LittleEndian.AppendUint32(dst, portableMagic)
	w := appender{dst}
	if _, err := set.WriteTo(&w); err != nil {
		panic("deletionvector: " + err.Error()) // appending never fails
	}
	return w.data
}

// An appender is an io.Writer that appends to data.
type appender struct{ data []byte }

func (a *appender) Write(p []byte) (int, error) {
	a.data = append(a.data, p...)
	return len(p), nil
}
