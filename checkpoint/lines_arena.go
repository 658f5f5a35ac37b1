package checkpoint

import "strings"

// A value that a caller keeps also keeps its block alive. So blocks are small, and refer to no other memory.
const (
	blockTextBytes = 4 << 10
	blockNumbers   = 32
)

// An arena allocates the small values of many adds together. A nil arena allocates each value by itself.
type arena struct {
	text    strings.Builder // the current block
	numbers []int64         // the rest of the current block
}

// newString returns a copy of b.
func (a *arena) newString(b []byte) string {
	if a == nil || len(b) > blockTextBytes/8 { // a longer text would waste too much at the end of a block
		return string(b)
	}
	if len(b) > a.text.Cap()-a.text.Len() {
		a.text.Reset()
		a.text.Grow(blockTextBytes)
	}
	from := a.text.Len()
	a.text.Write(b)
	return a.text.String()[from:]
}

// newInt64 is like new(n).
func (a *arena) newInt64(n int64) *int64 {
	if a == nil {
		return new(n)
	}
	if len(a.numbers) == 0 {
		a.numbers = make([]int64, blockNumbers)
	}
	number := &a.numbers[0]
	a.numbers = a.numbers[1:]
	*number = n
	return number
}
