package rowbuild

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

const plainTypes = "b:tinyint,i:int,l:bigint,f:float,d:double,m:decimal(9,2),w:decimal(38,10),day:date,t:timestamp," +
	"n:timestamp_ntz,ok:boolean,s:string,v:varchar(10)"

// checkPlain compares the shortcuts for plain values with the general code.
func checkPlain(t *testing.T, quick, general *Builder, text []byte) {
	for i, c := range quick.Root.Children {
		other := general.Root.Children[i]
		var got, want *Fault
		if IsTime(c.Type.Kind) {
			got, want = c.appendTime(text, &quick.Options), other.appendAnyTime(text, &general.Options)
		} else if IsNumber(c.Type.Kind) {
			got, want = c.AppendNumber(text), other.appendAnyNumber(text)
		}
		if (got == nil) != (want == nil) || !bytes.Equal(c.Data, other.Data) {
			t.Fatalf("%q as %s: got %x, %v; want %x, %v", text, c.Type, c.Data, got, other.Data, want)
		}
	}
	quick.Discard()
	general.Discard()
}

// checkPlainJSON does the same for a value in JSON, in columns that are declared or inferred.
func checkPlainJSON(t *testing.T, quick, general *Builder, text []byte) {
	for i, c := range quick.Root.Children {
		other := general.Root.Children[i]
		for _, inferred := range []bool{true, false} {
			c.inferred, other.inferred = inferred, inferred
			end, got := quick.value(c, text, 0)
			wantEnd, want := general.anyValue(other, text, jsonscan.Space(text, 0))
			if !reflect.DeepEqual(got, want) || end != wantEnd || !bytes.Equal(c.Data, other.Data) {
				t.Fatalf("%q as %s: got %x to %d, %v; want %x to %d, %v",
					text, c.Type, c.Data, end, got, other.Data, wantEnd, want)
			}
		}
	}
	quick.Discard()
	general.Discard()
}

func plainBuilder(t testing.TB) *Builder {
	row, err := schema.ParseType("struct<" + plainTypes + ">")
	if err != nil {
		t.Fatal(err)
	}
	return NewBuilder(row.Nested.Fields, Options{})
}

// Invariant 1.
func TestPlainValuesAreExact(t *testing.T) {
	r, quick, general := rand.New(rand.NewPCG(1, 2)), plainBuilder(t), plainBuilder(t)
	for range 2000 {
		digits := fmt.Sprintf("%020d", r.Uint64())[r.IntN(20):]
		point, sign := r.IntN(len(digits)+1), "-"[r.IntN(2):]
		day := fmt.Sprintf("%04d-%02d-%02d", r.IntN(10_000), r.IntN(14), r.IntN(33))
		clock := fmt.Sprintf(" %02d:%02d:%02d.%s", r.IntN(25), r.IntN(61), r.IntN(61), digits)[:9+r.IntN(len(digits)+2)]
		tie := strconv.FormatUint(1<<52+r.Uint64N(1<<52), 10) + ".5" // halfway between two doubles
		offset := []string{"", "Z", "+00", "+00:00", "+00:30", "+0030"}[r.IntN(6)]
		for _, text := range []string{
			sign + digits, sign + digits[:point] + "." + digits[point:], tie, day, day + clock + offset,
		} {
			checkPlain(t, quick, general, []byte(text))
			inJSON := []string{`%s,`, `%s}`, `%se1,`, `"%s",`, ` %s ]`}[r.IntN(5)]
			checkPlainJSON(t, quick, general, fmt.Appendf(nil, inJSON, text))
		}
	}
}

// Invariant 1.
func FuzzPlain(f *testing.F) {
	for _, text := range []string{
		"", "-", "-0", "127", "128", "-128", "1.", "0.30000000000000004", "9007199254740993", "9999999.99",
		"0000-01-01", "1900-02-29", "2026-01-3:", "2026-01-31T23:59:59.999999Z", "2026-01-31 01:02:03.0000001",
		"true,", "falsey", "01,", "1.,", "1.5.,", `"é\n"`, `"ten lettérs"`, `"ten éééééé"`, `"2026-01-31",`,
	} {
		f.Add([]byte(text))
	}
	quick, general := plainBuilder(f), plainBuilder(f)
	f.Fuzz(func(t *testing.T, text []byte) {
		checkPlain(t, quick, general, text)
		checkPlainJSON(t, quick, general, text)
	})
}

// Invariant 2.
func TestRowsColumnByColumn(t *testing.T) {
	row, _ := schema.ParseType("struct<i:int,s:string,b:boolean,a:int>")
	columns, _ := schema.ToArrow(row.Nested.Fields)
	w, err := NewWriter(columns, Options{})
	if err != nil {
		t.Fatal(err)
	}
	for k, tt := range []struct {
		fields string
		plain  int      // fields that PutPlain takes
		rest   []string // for Put
		fit    int      // values that the column takes
	}{
		{`1;"2";03;4`, 2, []string{"03", "4"}, 4},
		{`"a, ""b"""; c ;d;e`, 1, []string{"c", "d", "e"}, 4},
		{`true;TRUE;false;x`, 1, []string{"TRUE", "false", "x"}, 3},
		{`;"";[1];4`, 2, []string{"[1]", "4"}, 2},
	} {
		fields := &Fields{Text: []byte(tt.fields + ";"), Bounds: []int{-1}, Stride: 1}
		for i, c := range fields.Text {
			if c == ';' {
				fields.Bounds = append(fields.Bounds, i)
				fields.Len++
			}
		}
		plain := w.PutPlain(k, fields, false)
		fit := plain
		for _, text := range tt.rest {
			if !w.Put(k, text, false) {
				break
			}
			fit++
		}
		if plain != tt.plain || fit != tt.fit {
			t.Errorf("%s: %d values are plain, and %d fit", tt.fields, plain, fit)
		}
	}
	w.EndRows(2)
	batch := w.Flush(arrowtest.Allocator(t))
	defer batch.Release()
	const want = `[{"i":1,"s":"a, \"b\"","b":true,"a":null}, {"i":2,"s":"c","b":true,"a":null}]`
	wanted, _, err := array.RecordFromJSON(memory.DefaultAllocator, batch.Schema(), strings.NewReader(want))
	if err != nil || !array.RecordEqual(batch, wanted) {
		t.Errorf("got %v, %v", batch, err)
	}
}
