package conflict

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/extensions"
	"github.com/apache/arrow-go/v18/arrow/float16"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/google/uuid"
)

// arrayOf returns an array of the values in a JSON list without its brackets.
func arrayOf(t *testing.T, typ arrow.DataType, list string) arrow.Array {
	t.Helper()
	a, _, err := array.FromJSON(goMemory, typ, strings.NewReader("["+list+"]"))
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// keyedBy returns a transaction on a table that has the column id, and is partitioned by k. Partition values are exact
// for every type.
func keyedBy(t *testing.T, typ string) *Transaction {
	const fields = `{"type":"struct","fields":[{"name":"id","type":"long"},{"name":"k","type":%q}]}`
	txn := readsOnly(t, metadataLine(fmt.Sprintf(fields, typ)))
	txn.Metadata.PartitionColumns = []string{"k"}
	txn.Env.Zone = time.FixedZone("", -5*3600)
	return txn
}

// outcomeForKey checks a read against a winner whose rows have one value of k.
func outcomeForKey(t *testing.T, txn *Transaction, read Read, k string) Outcome {
	t.Helper()
	txn.Reads = []Read{read}
	line := strings.Replace(add("w"), `{}`, fmt.Sprintf(`{"k":%q}`, k), 1)
	r, err := Check(t.Context(), txn, mustParseWinner(t, 2, line))
	if err != nil {
		t.Fatal(err)
	}
	return r.Outcome
}

func TestBatchCoversWhatWithCovers(t *testing.T) {
	in := func(zone string) arrow.DataType { return &arrow.TimestampType{Unit: arrow.Second, TimeZone: zone} }
	epoch := time.Unix(0, 0).UTC()
	id := uuid.UUID{15: 1}
	numbers := arrow.PrimitiveTypes
	for _, tt := range []struct {
		column, op string
		value      any
		typ        arrow.DataType
		inBatch    string
		hit, miss  string
	}{
		{"date", "=", epoch, in("UTC"), "0", "1970-01-01", "1970-01-02"},
		{"timestamp_ntz", "=", epoch, in("+09:00"), "0", "1970-01-01 00:00:00", "1970-01-01 01:00:00"},
		{"timestamp_ntz", "=", epoch.In(time.FixedZone("", 9*3600)), in("+09:00"), "0",
			"1970-01-01 09:00:00", "1970-01-01 08:00:00"},
		{"timestamp", "=", epoch, in(""), "0", "1970-01-01T00:00:00Z", "1970-01-01T01:00:00Z"},
		{"decimal(4,1)", "=", float32(0.1), numbers.Float32, "0.1", "0.1", "0.2"},
		{"long", ">", 1e17, numbers.Float64, "1e17", "100000000000000001", "5"},
		{"decimal(25,0)", "<", "1e20", arrow.BinaryTypes.String, `"1e20"`, strings.Repeat("9", 20),
			strings.Repeat("9", 21)},
		{"decimal(38,30)", ">", 5, numbers.Int64, "5", "5.0000000000000000000001", "5"},
		{"float", "=", json.Number("0.1"), &arrow.Decimal128Type{Precision: 2, Scale: 1}, `"0.1"`, "0.1", "0.2"},
		{"string", ">", uint64(1e17), numbers.Uint64, "100000000000000000", "100000000000000001", "5"},
		{"string", "=", id, extensions.NewUUIDType(), `"` + id.String() + `"`, id.String(), "x"},
	} {
		txn := keyedBy(t, tt.column)
		for _, form := range []string{"k %s ? AND id = ?", "coalesce(k %s ?, false) AND id <> ?"} {
			p := mustPrepare(t, txn.Metadata, fmt.Sprintf(form, tt.op))
			reads := map[string]Read{"With": p.With(tt.value, 0)}
			for _, n := range []int{1, 40} {
				batch := batchOf(t, goMemory, arrayOf(t, tt.typ, strings.Repeat(tt.inBatch+",", n)+"null"),
					numbersOf(goMemory, n+1, func(i int64) int64 { return i }))
				reads[fmt.Sprint(n, " rows")] = p.WithBatch(batch)
				if tt.op == "=" {
					reads[fmt.Sprint(n, " keys")] = mustReadKeys(t, batch, "k", "id")
				}
			}
			for name, read := range reads {
				for k, want := range map[string]Outcome{tt.hit: Conflicting, tt.miss: Clear} {
					if got := outcomeForKey(t, txn, read, k); got != want {
						t.Errorf("%s, %s of %s, for the %s %s: %s", p, name, tt.typ, tt.column, k, got)
					}
				}
			}
		}
	}
}

func TestBatchStillCoversSparksCoercion(t *testing.T) {
	epoch := arrayOf(t, arrow.FixedWidthTypes.Timestamp_s, "0")
	read := mustReadKeys(t, batchOf(t, goMemory, epoch), "k")
	if got := outcomeForKey(t, keyedBy(t, "timestamp_ntz"), read, "1969-12-31 19:00:00"); got != Conflicting {
		t.Errorf("the key in the session's time zone: %s", got)
	}
}

func TestKeysOfEveryLayout(t *testing.T) {
	single := func(typ arrow.DataType, value []byte) arrow.Array {
		return array.MakeFromData(array.NewData(typ, 1, []*memory.Buffer{nil, memory.NewBufferBytes(value)}, nil, 0, 0))
	}
	runs := array.NewRunEndEncodedArray(arrayOf(t, arrow.PrimitiveTypes.Int32, "2,3,6"),
		arrayOf(t, arrow.PrimitiveTypes.Int64, "0,null,8"), 6, 0)
	subnormal := single(arrow.FixedWidthTypes.Float16, arrow.GetBytes([]float16.Num{float16.FromBits(0x8200)}))
	hundreds := single(&arrow.Decimal128Type{Precision: 3, Scale: -2},
		arrow.GetBytes([]decimal128.Num{decimal128.FromI64(7)}))
	for _, tt := range []struct {
		keys              arrow.Array
		column, hit, miss string
	}{
		{array.NewSlice(runs, 2, 5), "long", "8", "0"},
		{arrayOf(t, &arrow.Decimal32Type{Precision: 4, Scale: 1}, `"-2.5"`), "decimal(9,2)", "-2.50", "-0.25"},
		{arrayOf(t, &arrow.Decimal64Type{Precision: 14, Scale: 1}, `"-2.5"`), "decimal(9,2)", "-2.50", "2.50"},
		{arrayOf(t, &arrow.Decimal256Type{Precision: 9, Scale: 2}, `"-2.5"`), "decimal(9,2)", "-2.50", "2.50"},
		{arrayOf(t, &arrow.Decimal256Type{Precision: 76, Scale: 38}, `"-2.5",null`), "decimal(9,2)", "-2.50", "0"},
		{hundreds, "long", "700", "7"},
		{subnormal, "float", "-3.0517578125E-5", "0"},
		{arrayOf(t, extensions.NewBool8Type(), "true"), "boolean", "true", "false"},
	} {
		typ := tt.keys.DataType()
		read := mustReadKeys(t, batchOf(t, goMemory, tt.keys), "k")
		for k, want := range map[string]Outcome{tt.hit: Conflicting, tt.miss: Clear} {
			if got := outcomeForKey(t, keyedBy(t, tt.column), read, k); got != want {
				t.Errorf("%s of %s, for %s: %s", read, typ, k, got)
			}
		}
	}
	huge := arrayOf(t, &arrow.Decimal256Type{Precision: 50}, `"1`+strings.Repeat("0", 40)+`"`)
	if _, err := ReadKeys([]string{"k"}, batchOf(t, goMemory, huge)); !errors.Is(err, ErrKeyType) {
		t.Errorf("a key of 41 digits: %v", err)
	}
}
