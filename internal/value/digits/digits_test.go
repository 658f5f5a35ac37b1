package digits

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestDigitsEqualThoseOfFmt(t *testing.T) {
	values := []uint64{math.MaxInt64, 1 << 63, math.MaxUint64}
	for v := range uint64(10_000) { // each value in each half of a word
		values = append(values, v, v*1e4+9999-v)
	}
	for power := uint64(1e4); power < 1e19; power *= 10 {
		values = append(values, 10*power-1, 10*power)
	}
	r := rand.New(rand.NewPCG(1, 2))
	for range 10_000 {
		values = append(values, r.Uint64()>>r.IntN(64))
	}
	for _, v := range values {
		width := 1 + r.IntN(40)
		if got, want := AppendPadded([]byte("x"), v, width), fmt.Sprintf("x%0*d", width, v); string(got) != want {
			t.Fatalf("got %s, want %s", got, want)
		}
		for _, signed := range []int64{int64(v), -int64(v)} {
			if got, want := AppendInt(nil, signed), strconv.FormatInt(signed, 10); string(got) != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	}
}
