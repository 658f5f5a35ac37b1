package deletionvector

import (
	"fmt"
	"iter"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
)

// A Vector is an immutable set of row positions. A nil *Vector is the empty set.
type Vector struct {
	// bitmap must not be modified once the vector exists. Library functions that return a new bitmap leave their
	// arguments unchanged. Methods that modify their receiver must not be called.
	bitmap *roaring64.Bitmap
	// compact is set if every container of the bitmap has its smallest form. Equal sets then have equal encodings.
	compact bool
}

var empty = roaring64.New()

// set returns the positions as a bitmap, which the caller must not modify.
func (v *Vector) set() *roaring64.Bitmap {
	if v == nil || v.bitmap == nil {
		return empty
	}
	return v.bitmap
}

// newVector returns a vector that takes ownership of b.
func newVector(b *roaring64.Bitmap) *Vector {
	b.RunOptimize()
	return &Vector{bitmap: b, compact: true}
}

// Of returns the vector of the given positions, in any order. It panics if a position is negative.
func Of(positions ...int64) *Vector {
	b := roaring64.New()
	var buffer [128]uint64 // AddMany finds the container once for neighbors
	for chunk := range slices.Chunk(positions, len(buffer)) {
		for i, position := range chunk {
			buffer[i] = checked(position)
		}
		b.AddMany(buffer[:len(chunk)])
	}
	return newVector(b)
}

// Range returns the vector of all positions from first up to but excluding end. It panics if first is negative and less
// than end.
func Range(first, end int64) *Vector {
	b := roaring64.New()
	if first < end {
		b.AddRange(checked(first), uint64(end))
	}
	return newVector(b)
}

func checked(position int64) uint64 {
	if position < 0 {
		panic("deletionvector: negative position")
	}
	return uint64(position)
}

// Cardinality returns the number of positions.
func (v *Vector) Cardinality() int64 { return int64(v.set().GetCardinality()) }

// Max returns the greatest position, or false if the vector is empty.
func (v *Vector) Max() (int64, bool) {
	if v.set().IsEmpty() {
		return 0, false
	}
	return int64(v.set().Maximum()), true
}

// Contains reports whether position is in the vector.
func (v *Vector) Contains(position int64) bool {
	return position >= 0 && v.set().Contains(uint64(position))
}

// Rank returns the number of positions in the vector that are less than position.
func (v *Vector) Rank(position int64) int64 {
	if position <= 0 {
		return 0
	}
	return int64(v.set().Rank(uint64(position) - 1)) // the library includes its argument in the count
}

// Select returns the position with the given rank, the smallest having rank 0. It returns false if the vector has no
// more than rank positions.
func (v *Vector) Select(rank int64) (int64, bool) {
	if rank < 0 || rank >= v.Cardinality() {
		return 0, false
	}
	position, err := v.set().Select(uint64(rank))
	return int64(position), err == nil
}

// All yields the positions in ascending order.
func (v *Vector) All() iter.Seq[int64] {
	return func(yield func(int64) bool) {
		var buffer [256]uint64
		for it := v.set().ManyIterator(); ; {
			n := it.NextMany(buffer[:])
			for _, position := range buffer[:n] {
				if !yield(int64(position)) {
					return
				}
			}
			if n == 0 {
				return
			}
		}
	}
}

// Bitmap overwrites all bits of dst: bit i, LSB first, is set if position first+i is in the vector. All these positions
// must fit an int64.
func (v *Vector) Bitmap(dst []uint64, first int64) {
	clear(dst)
	it := v.set().Iterator()
	it.AdvanceIfNeeded(uint64(first))
	for end := uint64(first) + 64*uint64(len(dst)); it.HasNext(); {
		position := it.Next()
		if position >= end {
			return
		}
		i := position - uint64(first)
		dst[i/64] |= 1 << (i % 64)
	}
}

// common returns the number of positions that are in both v and w.
func (v *Vector) common(w *Vector) int64 { return int64(v.set().AndCardinality(w.set())) }

// Equal reports whether v and w hold the same positions.
func (v *Vector) Equal(w *Vector) bool {
	return v.Cardinality() == w.Cardinality() && v.SubsetOf(w)
}

// SubsetOf reports whether w holds every position of v.
func (v *Vector) SubsetOf(w *Vector) bool { return v.common(w) == v.Cardinality() }

// Intersects reports whether v and w have a common position.
func (v *Vector) Intersects(w *Vector) bool { return v.set().Intersects(w.set()) }

// Union returns the positions that are in v, in w, or in both.
func (v *Vector) Union(w *Vector) *Vector { return newVector(roaring64.Or(v.set(), w.set())) }

// AndNot returns the positions that are in v but not in w.
func (v *Vector) AndNot(w *Vector) *Vector { return newVector(roaring64.AndNot(v.set(), w.set())) }

// String lists the first eight positions, and the total if there are more.
func (v *Vector) String() string {
	const shown = 8
	text := []byte{'{'}
	n := 0
	for position := range v.All() {
		n++
		if n > 1 {
			text = append(text, ' ')
		}
		text = fmt.Append(text, position)
		if n == shown && v.Cardinality() > shown {
			text = fmt.Appendf(text, " … %d in all", v.Cardinality())
			break
		}
	}
	return string(append(text, '}'))
}
