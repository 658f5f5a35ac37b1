package colstats

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"pgregory.net/rapid"
)

// withAndWithoutAssembly runs a test for the assembly, if there is any, and for its twins in Go.
func withAndWithoutAssembly(t *testing.T, check func(*rapid.T)) {
	rapid.Check(t, check)
	defer func(was bool) { assembly = was }(assembly)
	assembly = false
	rapid.Check(t, check)
}

func keysOf(t *rapid.T, c Demand, values arrow.Array) *Keys {
	b, err := BatchFromValues(&Layout{Demands: []Demand{c}}, values.Len(), []arrow.Array{values})
	if err != nil {
		t.Fatal(err)
	}
	return b.Encoded(0).Keys()
}

func TestKeysSortLikeTexts(t *testing.T) {
	demand := newLayout(t, "s string").Demands[0]
	letters := rapid.SampledFrom([]byte{0, 'a', 'b', 0x80, 0xff})
	withAndWithoutAssembly(t, func(t *rapid.T) {
		length := rapid.SampledFrom([]int{0, 1, 7, 8, 9, 16, 31, 32, 33, 126, 127, 200}).Draw(t, "length")
		prefix := string(rapid.SliceOfN(letters, length, length).Draw(t, "prefix"))
		texts := make([]string, rapid.IntRange(1, 200).Draw(t, "texts"))
		for i := range texts {
			texts[i] = prefix
			if i%50 == 7 {
				texts[i] = prefix[:rapid.IntRange(0, length).Draw(t, "shared")]
			}
			texts[i] += string(rapid.SliceOfN(letters, 0, 10).Draw(t, "rest"))
		}
		k := keysOf(t, demand, textArray(memory.DefaultAllocator, arrow.BinaryTypes.String, texts))
		checkKeys(t, texts, k.Lower, k.OfText, strings.Compare)
	})
}

func TestKeysNoticeEachDifferenceFromThePrefix(t *testing.T) {
	defer func(was bool) { assembly = was }(assembly)
	for _, assembly = range []bool{assembly, false} {
		for length := range maxPrefix + 1 {
			k := Keys{prefix: strings.Repeat("m", length)}
			var texts []string
			for i := range length {
				texts = append(texts, k.prefix[:i], k.prefix+"rest", k.prefix[:i]+"z"+k.prefix[i:])
			}
			keys := make([]int64, len(texts))
			k.ofTexts(keys, textArray(memory.DefaultAllocator, arrow.BinaryTypes.String, texts))
			for i, text := range texts {
				if keys[i] != k.OfText(text) {
					t.Fatalf("a prefix of %d bytes: %q has the key %x, want %x", length, text, keys[i], k.OfText(text))
				}
			}
		}
	}
}

func TestKeptKeysNeedNoHeads(t *testing.T) {
	texts := leafOf(arrow.BinaryTypes.String, []datum{"a"})
	heads := Heads(texts)
	for _, f := range []Facts{{}, {LowerHeads: heads}, {UpperHeads: heads}} {
		f.Lower, f.Upper = texts, texts
		if k := KeptKeys(&f, 1); !slices.Equal(k.Lower, heads) || !slices.Equal(k.Upper, heads) {
			t.Errorf("%+v has the keys %+v", f, k)
		}
	}
	if k := KeptKeys(&Facts{}, 1); k != nil {
		t.Errorf("a column without bounds has the keys %+v", k)
	}
}

func TestKeysSortLikeDecimals(t *testing.T) {
	demand := newLayout(t, "x decimal(38,0)").Demands[0]
	typ, _ := ArrowType(demand.Column.Type)
	rapid.Check(t, func(t *rapid.T) {
		const most = 1 << 61 // twice this still has 38 digits
		base := rapid.Int64Range(-most, most).Draw(t, "base")
		width := rapid.SampledFrom([]int64{0, 1, 1 << 30, most}).Draw(t, "width")
		values := []decimal128.Num{decimal128.GetMaxValue(38), decimal128.GetMaxValue(38).Negate()}
		for range rapid.IntRange(1, 50).Draw(t, "values") {
			high := base + rapid.Int64Range(-width, width).Draw(t, "high")
			values = append(values, decimal128.New(high, rapid.Uint64().Draw(t, "low")))
		}
		k := keysOf(t, demand, fixedArray(memory.DefaultAllocator, typ, values))
		checkKeys(t, values, k.Lower, k.OfDecimal, decimal128.Num.Cmp)
	})
}

func checkKeys[T any](t *rapid.T, values []T, keys []int64, keyOf func(T) int64, compare func(a, b T) int) {
	for i, v := range values {
		if keys[i] != keyOf(v) {
			t.Fatalf("%#v has the key %x in its column, and %x by itself", v, keys[i], keyOf(v))
		}
		for j, u := range values {
			if keys[i] < keys[j] && compare(v, u) >= 0 {
				t.Fatalf("%#v has a lesser key than %#v", v, u)
			}
		}
	}
}

func TestKeysTellTextsWithACommonPrefixApart(t *testing.T) {
	texts := []string{""}
	for i := range 1000 {
		texts = append(texts, fmt.Sprintf("https://example.com/%010d", 7*i))
	}
	values := textArray(memory.DefaultAllocator, arrow.BinaryTypes.String, texts)
	b, err := BatchFromValues(newLayout(t, "s string"), len(texts), []arrow.Array{values})
	if err != nil {
		t.Fatal(err)
	}
	if distinct := len(slices.Compact(slices.Clone(b.Encoded(0).Keys().Lower))); distinct != len(texts) {
		t.Errorf("%d keys for %d texts", distinct, len(texts))
	}
}
