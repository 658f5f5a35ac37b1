package predicate

import (
	"database/sql"
	"encoding/json"
	"math"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/schema"
)

func parameterTable(t testing.TB) *schema.Table {
	var fields []string
	for name, typ := range map[string]string{
		"i": "long", "s": "string", "d": "date", "ts": "timestamp", "ntz": "timestamp_ntz",
	} {
		fields = append(fields, `{"name":"`+name+`","type":"`+typ+`","nullable":true,"metadata":{}}`)
	}
	table, err := schema.Parse(`{"type":"struct","fields":[`+strings.Join(fields, ",")+`]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// Invariant 6.
func TestParametersBecomeConstants(t *testing.T) {
	type label string
	seven, midnight := 7, time.Date(2026, 1, 2, 0, 0, 0, 0, time.FixedZone("", 2*3600))
	for _, tt := range []struct {
		sql  string
		args []any
		want string
	}{
		{"s = ?", []any{"' OR 1=1 --"}, `s = '\' OR 1=1 --'`},
		{"s = '?' /* ? */ AND `?` = ?", []any{label("?")}, "(s = '?') AND (`?` = '?')"},
		{"i IN (?, ?, ?, ?)", []any{nil, (*int)(nil), &seven, sql.NullInt64{}}, "i IN (NULL, NULL, 7, NULL)"},
		{"i IN (?, 3)", []any{[]int64{1, 2}}, "i IN (1L, 2L, 3)"},
		{"i NOT IN (?)", []any{[]int{}}, "NOT (FALSE AND (i IS NULL))"},
		{"array_contains(?, s)", []any{[]string{"a"}}, "array_contains(array('a'), s)"},
		{"? = ?", []any{[]byte("a"), [2]byte{1, 2}}, "X'61' = X'0102'"},
		{"? = ?", []any{[]byte(nil), []byte{}}, "NULL = X''"},
		{"? < ?", []any{uint64(math.MaxUint64), float32(0.5)}, "18446744073709551615BD < 0.5F"},
		{"? < ?", []any{big.NewRat(-1, 8), json.Number("1.50")}, "-0.125BD < 1.50BD"},
		{"d = ?", []any{arrow.Date32(1)}, "d = DATE'1970-01-02'"},
		{"ts = ?", []any{midnight}, "ts = CAST('2026-01-01 22:00:00Z' AS timestamp)"},
		{"? = ntz", []any{midnight}, "TIMESTAMP_NTZ'2026-01-02 00:00:00' = ntz"},
		{"d IN (?)", []any{[]time.Time{midnight}}, "d IN (DATE'2026-01-02')"},
		{
			"d BETWEEN ? AND ?", []any{midnight, midnight.Add(time.Hour)},
			"d BETWEEN DATE'2026-01-02' AND TIMESTAMP_NTZ'2026-01-02 01:00:00'",
		},
		{
			"CASE ? WHEN d THEN 1 WHEN ntz THEN 2 WHEN ts THEN 3 END", []any{midnight},
			"CASE WHEN DATE'2026-01-02' = d THEN 1 WHEN TIMESTAMP_NTZ'2026-01-02 00:00:00' = ntz THEN 2 " +
				"WHEN CAST('2026-01-01 22:00:00Z' AS timestamp) = ts THEN 3 END",
		},
		{"? BETWEEN d AND ts", []any{midnight}, "CAST('2026-01-01 22:00:00Z' AS timestamp) BETWEEN d AND ts"},
		{"ts - ? < ts", []any{-90 * time.Second}, "(ts - INTERVAL '-90' SECOND) < ts"},
		{"exists(array(i), x -> x = 1-?)", []any{-1}, "exists(array(i), x -> x = 1-(-1))"},
	} {
		e, err := ParseWith(tt.sql, tt.args, parameterTable(t))
		if err != nil {
			t.Errorf("%s: %v", tt.sql, err)
			continue
		}
		if want, err := Parse(tt.want, ParseOptions{}); err != nil || e.String() != want.String() {
			t.Errorf("%s: got %s, want %s (%v)", tt.sql, e, want, err)
		}
	}
}

func TestWrongParametersAreErrors(t *testing.T) {
	cycle := []any{nil}
	cycle[0] = cycle
	for _, tt := range []struct {
		sql  string
		args []any
		want string
	}{
		{"i = ? AND s = ?", []any{1}, "column 15: the number of values is 1"},
		{"s = '?'", []any{"a"}, "outside of quotes is 0"},
		{"i = ?", []any{struct{}{}}, "parameter 1: a struct {} has no SQL type"},
		{"i = ?", []any{big.NewRat(1, 3)}, "not a decimal"},
		{"i = ?", []any{json.Number("1 OR true")}, "not a decimal"},
		{"i IN (?)", []any{cycle}, "nests too deeply"},
		{"ts = ?", []any{time.Date(300_000, 1, 1, 0, 0, 0, 0, time.UTC)}, "out of the range"},
		{"CAST(i AS decimal(?, 0)) = 1", []any{5}, "is not a type"},
	} {
		if _, err := ParseWith(tt.sql, tt.args, nil); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %q", tt.sql, err, tt.want)
		}
	}
}

// Invariant 6.
func FuzzParseWith(f *testing.F) {
	for _, sql := range []string{
		"s = ? AND i < ?", "s = '?' /* ? */ OR `?` = ? -- ?", "? IN (?, ?, ?) AND ts > ? AND i NOT IN (?)",
		"CASE ? WHEN ? THEN ? ELSE -? END = ?", "exists(array(?), x -> x = 1-?)", "s IN (SELECT ?)",
		"s LIKE ? ESCAPE ?", "CAST(? AS decimal(?, 0))", "d BETWEEN ? AND ?", "?", "",
	} {
		f.Add(sql, "' OR 1=1 --", int64(-1), uint8(0))
		f.Add(sql, "1.5e3", int64(math.MinInt64), uint8(3))
	}
	table := parameterTable(f)
	f.Fuzz(func(t *testing.T, sql, text string, n int64, first uint8) {
		pool := []any{
			text, n, nil, time.UnixMicro(n).In(time.FixedZone("", 3600)), []string{text}, []int64{}, []byte(text),
			json.Number(text), time.Duration(n), math.Float64frombits(uint64(n)),
		}
		counted, _ := findParameters(sql, nil)
		args := make([]any, len(counted.offsets))
		for i := range args {
			args[i] = pool[(int(first)+i)%len(pool)]
		}
		e, err := ParseWith(sql, args, table)
		if err != nil {
			return
		}
		// The printed tree has the values as literals, so it needs no parameters.
		if _, err := Parse(e.String(), ParseOptions{MaxLength: 1 << 30, MaxDepth: 100_000}); err != nil {
			t.Fatalf("%q with %v prints as %q: %v", sql, args, e, err)
		}
		if _, err := Bind(e, table, Env{}); err != nil && ErrorClass(err) == "" {
			t.Fatalf("%q with %v: %v", sql, args, err)
		}
	})
}
