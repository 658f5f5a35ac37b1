package leaf

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// TestOldCalendar reads dates and times close to where the calendars start to differ, from files with the old and the
// new calendar.
func TestOldCalendar(t *testing.T) {
	const (
		days  = `[{"v":"0001-01-01"},{"v":null},{"v":"1582-10-14"},{"v":"1582-10-15"},{"v":"2026-01-01"}]`
		times = `[{"v":"1700-01-01 00:00:00Z"},{"v":null},{"v":"1900-01-01 23:59:59Z"},{"v":"1900-01-02 00:00:00Z"},` +
			`{"v":"2026-01-01 00:00:00Z"}]`
	)
	int96 := pqarrow.WithDeprecatedInt96Timestamps(true)
	for _, tt := range []struct {
		name, key, since string
		t                arrow.DataType
		rows             string
		props            []pqarrow.WriterOption
	}{
		{"dates", "legacyDateTime", "3.0.0", arrow.FixedWidthTypes.Date32, days, nil},
		{"milliseconds", "legacyDateTime", "3.0.0", arrow.FixedWidthTypes.Timestamp_ms, times, nil},
		{"microseconds", "legacyDateTime", "3.0.0", arrow.FixedWidthTypes.Timestamp_us, times, nil},
		{"int96", "legacyINT96", "3.1.0", arrow.FixedWidthTypes.Timestamp_ns, times, []pqarrow.WriterOption{int96}},
	} {
		for _, by := range []struct {
			keys map[string]string
			old  bool
		}{
			{nil, false},
			{map[string]string{"org.apache.spark.version": tt.since}, false},
			{map[string]string{"org.apache.spark.version": "2.4.8"}, true},
			{map[string]string{"org.apache.spark.version": "3.5.0", "org.apache.spark." + tt.key: ""}, true},
		} {
			t.Run(fmt.Sprintf("%s/%v", tt.name, by.keys), func(t *testing.T) {
				mem := arrowtest.Allocator(t)
				f := dated(t, tt.t, tt.rows, by.keys, tt.props...)
				chunks, err := f.Chunks(0, f.Leaves[0])
				if err != nil {
					t.Fatal(err)
				}
				if chunks[0].Min != nil && by.old {
					t.Errorf("bounds %x to %x are ambiguous", chunks[0].Min, chunks[0].Max)
				}
				if chunks[0].Min == nil && !by.old && tt.name != "int96" {
					t.Error("no bounds")
				}
				c := f.Column(chunks[0], Values, mem)
				defer c.Close()
				a, _, err := readArray(c, 5)
				if err != nil {
					t.Fatal(err)
				}
				defer a.Release()
				want := []bool{!by.old, false, !by.old, true, true}
				nulls := 0
				for i, valid := range want {
					if a.IsValid(i) != valid {
						t.Errorf("row %d is %s", i, a.ValueStr(i))
					}
					if !valid {
						nulls++
					}
				}
				if a.NullN() != nulls {
					t.Errorf("%d nulls, want %d", a.NullN(), nulls)
				}
			})
		}
	}
}

// dated writes a file with a single column v and the given keys in its footer.
func dated(t *testing.T, typ arrow.DataType, rows string, keys map[string]string, o ...pqarrow.WriterOption) *File {
	t.Helper()
	metadata := arrow.MetadataFrom(keys)
	s := arrow.NewSchema([]arrow.Field{{Name: "v", Type: typ, Nullable: true}}, &metadata)
	record, _, err := array.RecordFromJSON(memory.DefaultAllocator, s, strings.NewReader(rows))
	if err != nil {
		t.Fatal(err)
	}
	defer record.Release()
	var out bytes.Buffer
	w, err := pqarrow.NewFileWriter(s, &out, parquet.NewWriterProperties(),
		pqarrow.NewArrowWriterProperties(append(o, pqarrow.WithStoreSchema())...))
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Write(record); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	f, err := Open(bytes.NewReader(out.Bytes()), int64(out.Len()), Limits{})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// Invariant 4.
func TestInt96(t *testing.T) {
	for _, tt := range []struct {
		name   string
		nanos  int64
		day    int32
		micros int64
		fits   bool
	}{
		{"the epoch", 0, 2440588, 0, true},
		{"nanoseconds are dropped", 1999, 2440588, 1, true},
		{"nanoseconds before 1970", microsPerDay*1000 - 1, 2440587, -1, true},
		{"counted back from midnight", -5000, 2440588, -5, true},
		{"more than a day", microsPerDay * 1000, 2440588, microsPerDay, true},
		{"the last microsecond, wrapped by Spark", -14_454_775_809_000, -104_311_403, math.MaxInt64, true},
		{"a day too late", 0, math.MaxInt32, 0, false},
		{"a day too early", 0, math.MinInt32, 0, false},
	} {
		value := binary.LittleEndian.AppendUint64(nil, uint64(tt.nanos))
		value = binary.LittleEndian.AppendUint32(value, uint32(tt.day))
		if micros, ok := Int96Micros(value); micros != tt.micros || ok != tt.fits {
			t.Errorf("%s: %d, %t", tt.name, micros, ok)
		}
	}
}
