package checkpoint_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// This file has the faults of checkpoints' writers. In each test, a row of the first add's file matches.

func checkFirstSurvives(t *testing.T, store logstore.Store, idType, sql string) {
	t.Helper()
	p := compile(t, tableWithID(t, idType), sql)
	if got := survivors(t, opened(t, store), p, checkpoint.Scan{Prune: p.Prune()}); !slices.Contains(got, "0") {
		t.Errorf("%s, as %s: only %v survive", sql, idType, got)
	}
}

var floatTypes = map[string]arrow.DataType{
	"float":  arrow.PrimitiveTypes.Float32,
	"double": arrow.PrimitiveTypes.Float64,
}

func TestFootersThatLeaveOutNaNProveNothing(t *testing.T) {
	kinds := []string{asStruct(statsOf(`"NaN"`, 9)), asStruct(statsOf(5, 9))}
	for name, id := range floatTypes {
		store := storeOfKinds(t, addWithBounds(id), kinds)
		for _, writer := range []string{"parquet-cpp-arrow version 17.0.0", "parquet-mr version 1.18.0 (build a)"} {
			checkFirstSurvives(t, byArrow(t, store, 2, parquet.WithCreatedBy(writer)), name, "id = 1")
		}
	}
}

// Arrow puts no NaN into a footer, so the test writes another number, and replaces its bytes.
func TestFootersThatShowNaNProveNothing(t *testing.T) {
	encode := func(f float64) []byte { return binary.LittleEndian.AppendUint64(nil, math.Float64bits(f)) }
	const low, high = 2.1, 99.1
	for _, tt := range []struct {
		standIn    float64
		stats, sql string
	}{
		{high, statsOf(high, 9), "id = 1"}, // NaN is the greatest of the minima
		{low, statsOf(5, low), "id = 20"},  // NaN is the least of the maxima
	} {
		kinds := []string{asStruct(tt.stats), asStruct(statsOf(5, 9))}
		store := storeOfKinds(t, addWithBounds(arrow.PrimitiveTypes.Float64), kinds)
		store = byArrow(t, store, 2, parquet.WithCreatedBy("parquet-mr version 1.13.1 (build a)"))
		data := bytes.ReplaceAll(bytesOf(t, store), encode(tt.standIn), encode(math.NaN()))
		checkFirstSurvives(t, storeWith(t, data), "double", tt.sql)
	}
}

func bytesOf(t *testing.T, store logstore.Store) []byte {
	data, _, err := store.Get(t.Context(), topLevel(t, store), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestAGreaterMaximumHidesNoCutCharacter(t *testing.T) {
	prefix := strings.Repeat("a", 31)
	cut := asStruct(statsOf(`"a"`, `"`+prefix+`?\ufffd"`))
	greater := asStruct(statsOf(`"a"`, `"`+prefix+`z"`))
	store := storeOfKinds(t, addWithBounds(arrow.BinaryTypes.String), []string{cut, greater})
	checkFirstSurvives(t, store, "string", "id = '"+prefix+"\U0001F600'")
}

func TestPartitionTimesInMillisecondsAreNotRead(t *testing.T) {
	const exact = "2024-01-01T00:00:00.123456"
	text := arrow.BinaryTypes.String
	for kind, zone := range map[string]string{"timestamp_ntz": "", "timestamp": "Z"} {
		cut := &arrow.TimestampType{Unit: arrow.Millisecond, TimeZone: strings.Replace(zone, "Z", "UTC", 1)}
		add := group("path", text, "partitionValues", arrow.MapOf(text, text),
			"partitionValues_parsed", group("p", cut))
		value := exact + zone
		if zone == "" {
			value = strings.Replace(value, "T", " ", 1)
		}
		store := storeOfKinds(t, add, []string{inPartition(value, "2024-01-01 00:00:00.123"+zone)})
		fields := fmt.Sprintf(`{"type":"struct","fields":[{"name":"id","type":"long"},{"name":"p","type":%q}]}`, kind)
		table, err := schema.Parse(fields, []string{"p"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		for sql, want := range map[string]int{"p = '" + exact + "'": 1, "p < '2024-01-01 00:00:00.1234'": 0} {
			p := compile(t, table, sql)
			if got := survivors(t, opened(t, store), p, checkpoint.Scan{Prune: p.Prune()}); len(got) != want {
				t.Errorf("%s, as %s: %v survive", sql, kind, got)
			}
		}
	}
}

var oldDeltaRS = parquet.WithCreatedBy("parquet-rs version 52.0.0")

func TestTypedValuesOfAnOldDeltaRSProveNothing(t *testing.T) {
	wrong := asStruct(statsOf(1, 1))
	both := strings.Join([]string{asText(statsOf(9, 9)), wrong, inPartition("right", "wrong")}, ",")
	store := byArrow(t, storeOfKinds(t, addWithBounds(arrow.PrimitiveTypes.Int64), []string{both}), 1, oldDeltaRS)
	checkFirstSurvives(t, store, "long", "id = 9 AND p = 'right'")

	for name, id := range map[string]arrow.DataType{
		"float":        arrow.PrimitiveTypes.Float32,
		"double":       arrow.PrimitiveTypes.Float64,
		"decimal(9,2)": &arrow.Decimal128Type{Precision: 9, Scale: 2},
	} {
		withoutText := storeOfKinds(t, withoutField(addWithBounds(id), "stats"), []string{wrong})
		checkFirstSurvives(t, byArrow(t, withoutText, 1, oldDeltaRS), name, "id = 9")
	}
}
