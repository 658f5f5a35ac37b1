package rowtext

import (
	"github.com/apache/arrow-go/v18/arrow/array"
)

// A ByteSet has 1 for its members, and 0 for other bytes.
type ByteSet [256]uint8

// NewByteSet returns the set of the bytes for which has is true.
func NewByteSet(has func(byte) bool) *ByteSet {
	var set ByteSet
	for c := range set {
		if has(byte(c)) {
			set[c] = 1
		}
	}
	return &set
}

// Index returns the position of the first member in a text, or the length of the text.
func (s *ByteSet) Index(text []byte) int {
	rest := text
	for len(rest) >= 8 && s[rest[0]]|s[rest[1]]|s[rest[2]]|s[rest[3]]|s[rest[4]]|s[rest[5]]|s[rest[6]]|s[rest[7]] == 0 {
		rest = rest[8:]
	}
	for len(rest) > 0 && s[rest[0]] == 0 {
		rest = rest[1:]
	}
	return len(text) - len(rest)
}

// Strings has the values of a plain array of strings. It is valid as long as the array.
type Strings struct {
	Marked  []bool // value i has a special byte
	data    []byte
	offsets []int32
}

// NewStrings marks the values that have special bytes. It searches the bytes of all values as one text, because most
// values are too short for a fast search.
func NewStrings(a *array.String, special *ByteSet) *Strings {
	if a.Len() == 0 || a.Data().Buffers()[2] == nil { // Arrow needs no buffers for these
		return &Strings{Marked: make([]bool, a.Len()), offsets: make([]int32, a.Len()+1)}
	}
	s := &Strings{Marked: make([]bool, a.Len()), data: a.Data().Buffers()[2].Bytes(), offsets: a.ValueOffsets()}
	end := s.offsets[a.Len()]
	for i := 0; ; i++ {
		found := s.offsets[i] + int32(special.Index(s.data[s.offsets[i]:end]))
		if found == end {
			return s
		}
		for s.offsets[i+1] <= found {
			i++
		}
		s.Marked[i] = true
	}
}

// At returns value i. Its capacity includes the later values, which suits [rowbuild.AppendShort]. Don't append to it.
func (s *Strings) At(i int) []byte { return s.data[s.offsets[i]:s.offsets[i+1]:len(s.data)] }
