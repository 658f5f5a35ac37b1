package valuetext

import (
	"math"
	"math/big"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"pgregory.net/rapid"

	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
)

// parseAnywhere calls parse with the text at the end of its memory, and with the text between other digits. Reading
// whole words must work in both places.
func parseAnywhere[T any](text string, parse func(b []byte) T) []T {
	padded := []byte("99999999" + text + "99999999")
	return []T{
		parse([]byte(text)[:len(text):len(text)]),
		parse(padded[8 : 8+len(text)]),
		parse(append([]byte(text), "...eee  \xff"...)[:len(text)]),
	}
}

func TestInt(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.OneOf(
			rapid.Map(rapid.Int64(), func(v int64) string { return strconv.FormatInt(v, 10) }),
			rapid.StringMatching(`[-+]?0{0,30}[0-9]{0,21}`),
			rapid.StringMatching(`[-+]?[0-9./:a-]{0,12}`),
		).Draw(t, "text")
		want, err := strconv.ParseInt(text, 10, 64)
		type result struct {
			v  int64
			ok bool
		}
		for _, got := range parseAnywhere(text, func(b []byte) result { v, ok := Int(b); return result{v, ok} }) {
			if got.ok != (err == nil) || got.ok && got.v != want {
				t.Fatalf("%q: %d %t, want %d %v", text, got.v, got.ok, want, err)
			}
		}
	})
}

func TestFloat(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.OneOf(
			rapid.Map(rapid.Float64(), func(v float64) string { return strconv.FormatFloat(v, 'g', -1, 64) }),
			rapid.Map(rapid.Float32(), func(v float32) string { return strconv.FormatFloat(float64(v), 'f', -1, 32) }),
			rapid.Map(rapid.Float32(), func(v float32) string { // close to the middle between two floats
				up := math.Nextafter32(v, math.MaxFloat32)
				return strconv.FormatFloat(float64(v)/2+float64(up)/2, 'f', -1, 64)
			}),
			rapid.StringMatching(`-?[0-9]{1,20}\.?[0-9]{0,20}`),
			rapid.StringMatching(`-?[0-9]{0,3}\.?[0-9]{0,3}([eE][-+]?[0-9]{0,3})?`),
		).Draw(t, "text")
		for _, size := range []int{32, 64} {
			want, err := strconv.ParseFloat(text, size)
			if strings.Trim(text, "+-.0123456789eE") != "" {
				continue // "NaN", "Inf"
			}
			type result struct {
				v  float64
				ok bool
			}
			for _, got := range parseAnywhere(text, func(b []byte) result {
				v, ok := Float(b, size)
				return result{v, ok}
			}) {
				if got.ok != (err == nil) || got.ok && math.Float64bits(got.v) != math.Float64bits(want) {
					t.Fatalf("%q as float%d: %v %t, want %v %v", text, size, got.v, got.ok, want, err)
				}
			}
		}
	})
}

func TestDecimal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.OneOf(
			rapid.StringMatching(`-?[0-9]{1,18}(\.[0-9]{1,8})?`),
			rapid.StringMatching(`[-+]?[0-9]{0,45}\.?[0-9]{0,45}([eE][-+]?[0-9]{1,2})?`),
		).Draw(t, "text")
		scale := rapid.IntRange(0, 38).Draw(t, "scale")
		exact, valid := new(big.Rat).SetString(text)
		var lo, hi *big.Int
		if valid {
			exact.Mul(exact, new(big.Rat).SetInt(new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)))
			lo = new(big.Int).Div(exact.Num(), exact.Denom()) // Euclidean: a floor
			if hi = lo; !exact.IsInt() {
				hi = new(big.Int).Add(lo, big.NewInt(1))
			}
			limit := new(big.Int).Exp(big.NewInt(10), big.NewInt(38), nil)
			valid = new(big.Int).Quo(exact.Num(), exact.Denom()).CmpAbs(limit) < 0
		}
		type result struct {
			lo, hi decimal128.Num
			ok     bool
		}
		for _, got := range parseAnywhere(text, func(b []byte) result {
			lo, hi, ok := Decimal(b, scale)
			return result{lo, hi, ok}
		}) {
			if got.ok != valid || got.ok && (got.lo.BigInt().Cmp(lo) != 0 || got.hi.BigInt().Cmp(hi) != 0) {
				t.Fatalf("%q at scale %d: [%s, %s] %t, want [%s, %s] %t",
					text, scale, got.lo.BigInt(), got.hi.BigInt(), got.ok, lo, hi, valid)
			}
		}
	})
}
