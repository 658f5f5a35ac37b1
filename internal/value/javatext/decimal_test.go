package javatext

import (
	"math/big"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
)

func TestAppendDecimal(t *testing.T) {
	for _, tt := range []struct {
		v     decimal128.Num
		scale int
		want  string
	}{
		{decimal128.FromI64(12340), 2, "123.40"},
		{decimal128.FromI64(-5), 3, "-0.005"},
		{decimal128.FromI64(0), 1, "0.0"},
		{decimal128.FromI64(-7), 0, "-7"},
		{decimal128.FromI64(7), -2, "7e2"},
		{decimal128.New(-1, 0), 10, "-1844674407.3709551616"},
	} {
		if got := string(AppendDecimal([]byte("x="), tt.v, tt.scale)); got != "x="+tt.want {
			t.Errorf("got %s, want %s", got, tt.want)
		}
	}
}

func TestDecimalsEqualBigNumbers(t *testing.T) {
	words := []uint64{0, 1, 5, 1e19 - 1, 1e19, 1<<63 - 1, 1 << 63, 1<<64 - 1}
	for _, high := range words {
		for _, low := range words {
			v := decimal128.New(int64(high), low)
			want := new(big.Int).Lsh(big.NewInt(int64(high)), 64)
			want.Add(want, new(big.Int).SetUint64(low))
			for scale := range 39 {
				unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)
				want := new(big.Rat).SetFrac(want, unit).FloatString(scale)
				if got := string(AppendDecimal(nil, v, scale)); got != want {
					t.Errorf("got %s, want %s", got, want)
				}
			}
		}
	}
}
