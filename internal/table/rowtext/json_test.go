package rowtext

import (
	"encoding/base64"
	"fmt"
	"math"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/testing/randomrows"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// plainJSON is the reference for value i of a plain array. It looks at no other value.
func plainJSON(a arrow.Array, i int) string {
	if a.IsNull(i) || a.DataType().ID() == arrow.NULL {
		return "null"
	}
	var items []string
	switch a := a.(type) {
	case *array.String:
		return string(jsonscan.Quote(nil, a.Value(i)))
	case *array.Binary:
		return `"` + base64.StdEncoding.EncodeToString(a.Value(i)) + `"`
	case *array.Date32:
		return plainTime(time.Unix(int64(a.Value(i))*24*3600, 0), "-01-02")
	case *array.Timestamp:
		t := a.DataType().(*arrow.TimestampType)
		layout := "-01-02T15:04:05.999999999"
		if t.TimeZone != "" {
			layout += "Z"
		}
		return plainTime(a.Value(i).ToTime(t.Unit), layout)
	case *array.Struct:
		for k, f := range a.DataType().(*arrow.StructType).Fields() {
			items = append(items, fmt.Sprintf("%s:%s", jsonscan.Quote(nil, f.Name), plainJSON(a.Field(k), i)))
		}
		return "{" + strings.Join(items, ",") + "}"
	case *array.List:
		for from, to := a.ValueOffsets(i); from < to; from++ {
			items = append(items, plainJSON(a.ListValues(), int(from)))
		}
		return "[" + strings.Join(items, ",") + "]"
	}
	if unscaled := Decimals(a); unscaled != nil {
		unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scaleOf(a))), nil)
		return new(big.Rat).SetFrac(unscaled(i).BigInt(), unit).FloatString(scaleOf(a))
	}
	if float, bits := Floats(a); float != nil {
		text := string(appendFloatText(nil, float(i), bits))
		if math.IsNaN(float(i)) || math.IsInf(float(i), 0) {
			return `"` + text + `"`
		}
		return text
	}
	return a.ValueStr(i) // integers and booleans
}

func plainTime(t time.Time, afterYear string) string {
	t = t.UTC()
	if t.Year() < 0 || t.Year() > 9999 {
		return fmt.Sprintf(`"%+05d%s"`, t.Year(), t.Format(afterYear))
	}
	return fmt.Sprintf(`"%04d%s"`, t.Year(), t.Format(afterYear))
}

func TestFormatsAgreeWithSingleValues(t *testing.T) {
	compared := 0
	for seed := range uint64(1000) {
		source := randomrows.New(seed)
		sql := source.Type(2)
		typ, err := schema.ParseType(sql)
		if err != nil {
			t.Fatal(err)
		}
		c, err := NewColumn(source.Array(typ, source.Values(typ, 30)))
		if err != nil {
			t.Fatal(err)
		}
		arrowType := c.Array.DataType().String()
		if strings.Contains(sql, "map") || strings.Contains(sql, "variant") || strings.Contains(arrowType, "date64") ||
			strings.Contains(arrowType, "decimal256") {
			continue // package records reads these back
		}
		var p Printer
		format := p.Value(c.Array, arrow.Field{Name: "v", Type: c.Array.DataType()})
		text := make([]byte, 0, seed%100)
		for i := range c.Array.Len() {
			if text = format(text[:0], i); string(text) != plainJSON(c.Array, i) || p.Fault != nil {
				t.Fatalf("seed %d, %s: got %s, %v; want %s", seed, arrowType, text, p.Fault, plainJSON(c.Array, i))
			}
		}
		compared++
	}
	if compared < 300 {
		t.Errorf("only %d arrays were compared", compared)
	}
}
