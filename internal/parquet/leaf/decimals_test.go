package leaf

import (
	"bytes"
	"fmt"
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/schema"
)

// A decimalForm is a way to store decimals.
type decimalForm struct {
	physical parquet.Type
	width    int // in bytes
}

// file writes one column. A nil value is NULL.
func (f decimalForm) file(t *testing.T, values []*big.Int, dictionary bool) []byte {
	t.Helper()
	node := schema.MustPrimitive(schema.NewPrimitiveNodeLogical("d", parquet.Repetitions.Optional,
		schema.NewDecimalLogicalType(int32(min(2*f.width, 38)), 0), f.physical, f.width, -1))
	root := schema.MustGroup(schema.NewGroupNode("schema", parquet.Repetitions.Required, schema.FieldList{node}, -1))
	props := parquet.NewWriterProperties(parquet.WithDictionaryDefault(dictionary), parquet.WithStats(false))
	var out bytes.Buffer
	w := file.NewParquetWriter(&out, root, file.WithWriterProps(props))
	g, err := w.AppendRowGroupChecked()
	if err != nil {
		t.Fatal(err)
	}
	c, err := g.NextColumn()
	if err != nil {
		t.Fatal(err)
	}
	modulus := new(big.Int).Lsh(big.NewInt(1), uint(8*f.width))
	for _, v := range values {
		level := []int16{int16(oneIf(v != nil))}
		if v == nil {
			v = new(big.Int)
		}
		stored := new(big.Int).Mod(v, modulus).FillBytes(make([]byte, f.width))
		switch c := c.(type) {
		case *file.Int32ColumnChunkWriter:
			_, err = c.WriteBatch([]int32{int32(v.Int64())}, level, nil)
		case *file.Int64ColumnChunkWriter:
			_, err = c.WriteBatch([]int64{v.Int64()}, level, nil)
		case *file.ByteArrayColumnChunkWriter:
			_, err = c.WriteBatch([]parquet.ByteArray{stored[f.width-v.BitLen()/8-1:]}, level, nil)
		case *file.FixedLenByteArrayColumnChunkWriter:
			_, err = c.WriteBatch([]parquet.FixedLenByteArray{stored}, level, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, close := range []func() error{c.Close, g.Close, w.Close} {
		if err := close(); err != nil {
			t.Fatal(err)
		}
	}
	return out.Bytes()
}

// randomDecimal returns a number whose magnitude has exactly the given number of bits.
func randomDecimal(rng *rand.Rand, bits int) *big.Int {
	v := big.NewInt(1)
	for range bits - 1 {
		v.SetBit(v.Lsh(v, 1), 0, rng.UintN(2))
	}
	if rng.IntN(2) == 0 {
		v.Neg(v)
	}
	return v
}

// A single large value makes the whole array wide, wherever it is.
func TestDecimalsInEveryPhysicalForm(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	forms := []decimalForm{{parquet.Types.Int32, 4}, {parquet.Types.Int64, 8}, {parquet.Types.ByteArray, 17}}
	for width := 1; width <= 17; width++ {
		forms = append(forms, decimalForm{parquet.Types.FixedLenByteArray, width})
	}
	for _, form := range forms {
		for round := range 32 {
			values := make([]*big.Int, 1+rng.IntN(20))
			nulls := rng.IntN(2)
			for i := range values {
				if rng.IntN(3) >= nulls {
					values[i] = randomDecimal(rng, 1+rng.IntN(min(63, 8*form.width-1)))
				}
			}
			bits := min([]int{63, 64, 127, 128}[round%4], 8*form.width-1)
			values[rng.IntN(len(values))] = randomDecimal(rng, bits)

			c := onlyColumn(t, Values, form.file(t, values, rng.IntN(2) == 0))
			var e Entries
			if err := c.Read(&e, Selection{Entries: len(values)}); err != nil {
				t.Fatal(err)
			}
			narrows := rng.IntN(3) > 0
			toArray := e.Array
			if narrows {
				toArray = e.NarrowArray
			}
			a := toArray(0)
			narrow, isNarrow := a.(*array.Decimal64)
			if isNarrow != (narrows && bits < 64 && form.width <= 16) {
				t.Errorf("%v: %v have the type %s", form, values, a.DataType())
			}
			for i, want := range values {
				if want != nil && want.BitLen() > 127 {
					want = nil
				}
				var got *big.Int
				switch {
				case a.IsNull(i):
				case isNarrow:
					got = big.NewInt(int64(narrow.Value(i)))
				default:
					got = a.(*array.Decimal128).Value(i).BigInt()
				}
				if fmt.Sprint(got) != fmt.Sprint(want) {
					t.Errorf("%v, value %d: got %v, want %v", form, i, got, want)
				}
			}
			a.Release()
			c.Close()
		}
	}
}
