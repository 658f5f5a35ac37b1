package recompute

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// fixtureOf returns a table whose version 1 adds a file with some rows.
func fixtureOf[T any](t *testing.T, d deltaskip.Definition, rows ...T) fixture {
	f := fixture{t, &storetest.Mem{}}
	table, err := deltaskip.CreateFor[T](t.Context(), f.store, d, deltaskip.Options{NoMaintenance: true})
	f.check(err)
	defer table.Close()
	f.check(errorOf(deltaskip.AppendRows(t.Context(), table, rows)))
	return f
}

// setStatistics replaces the statistics of the add in version 1.
func (f fixture) setStatistics(stats string) {
	f.Helper()
	f.edit(1, `,"stats":"\{.*\}"`, `,"stats":`+strconv.Quote(stats))
}

// declare commits metadata for a string column, as another writer would.
func (f fixture) declare(column, metadata string) {
	s := f.snapshot()
	m := *s.Metadata
	field := `"name":"` + column + `","type":"string","nullable":false,"metadata":{`
	if !strings.Contains(m.SchemaString, field) {
		f.Fatalf("%s lacks %s", m.SchemaString, field)
	}
	m.SchemaString = strings.Replace(m.SchemaString, field, field+metadata, 1)
	f.check(f.store.PutIfAbsent(f.Context(), deltalog.CommitName(s.Version+1), append(action.Append(nil, &m), '\n')))
}

// checkBounds compares the JSON of a column's bounds in the first file. A missing one is empty.
func (f fixture) checkBounds(column, lower, upper string) {
	f.Helper()
	stats := colstats.Statistics(f.adds()[0].Stats)
	path := strings.Split(column, ".")
	if string(stats.Value("minValues", path...)) != lower || string(stats.Value("maxValues", path...)) != upper {
		f.Errorf("%s: want bounds from %s to %s: %s", column, lower, upper, stats)
	}
}

func (f fixture) checkSoundAfterCheckpoint() {
	f.Helper()
	f.checkSound()
	f.checkpoint()
	f.checkSound()
}

type point struct {
	Y float32 `delta:"y"`
}

type measurement struct {
	ID     int64   `delta:"id"`
	X      float64 `delta:"x"`
	Nested point   `delta:"nested"`
}

func measurements(values ...float64) (rows []measurement) {
	for i, v := range values {
		rows = append(rows, measurement{int64(i), v, point{float32(v)}})
	}
	return rows
}

func TestColumnWithNaNHasNoBounds(t *testing.T) {
	nan := math.NaN()
	for _, tt := range []struct {
		name         string
		values       []float64
		logged       string // bounds of another writer, or of an earlier release
		lower, upper string
	}{
		{"some NaN", []float64{1, nan, 3}, `1.0 "NaN"`, "", ""},
		{"all NaN", []float64{nan, nan, nan}, `"NaN" "NaN"`, "", ""},
		{"NaN by mistake", []float64{1, 2, 3}, `1.0 "NaN"`, "1.0", "3.0"},
		{"infinities", []float64{math.Inf(-1), 2, math.Inf(1)}, `"NaN" "NaN"`, `"-Infinity"`, `"Infinity"`},
	} {
		for _, form := range [][]string{nil, onlyStructs, {"dataSkippingNumIndexedCols=1"}} {
			t.Run(tt.name+"/"+strings.Join(form, ","), func(t *testing.T) {
				f := fixtureOf(t, properties(form...), measurements(tt.values...)...)
				check := func() {
					f.checkBounds("x", tt.lower, tt.upper)
					f.checkBounds("nested.y", tt.lower, tt.upper)
				}
				if form == nil {
					check()
				}
				f.repair(0)
				lower, upper, _ := strings.Cut(tt.logged, " ")
				bounds := func(id, v string) string {
					return `{"id":` + id + `,"x":` + v + `,"nested":{"y":` + v + `}}`
				}
				f.setStatistics(`{"numRecords":3,"minValues":` + bounds("0", lower) + `,"maxValues":` +
					bounds("2", upper) + `,"nullCount":` + bounds("0", "0") + `}`)
				if result := f.repair(1); result.FalseFiles > 0 {
					t.Errorf("%+v", result.Report)
				}
				check()
				f.checkSoundAfterCheckpoint()
				if ids := f.ids(f.open(), "x > 1.5 AND nested.y > 1.5"); !slices.Contains(ids, 1) || len(ids) < 2 {
					t.Errorf("the ids are %v", ids)
				}
			})
		}
	}
}

func TestRepairKeepsWhatOtherWritersLog(t *testing.T) {
	type flags struct {
		On bool `delta:"on"`
	}
	type wide struct {
		ID       int64   `delta:"id"`
		Flag     bool    `delta:"flag"`
		Bytes    []byte  `delta:"bytes"`
		Collated string  `delta:"collated"`
		Flags    flags   `delta:"flags"`
		Count    int32   `delta:"count"`
		X        float64 `delta:"x"`
	}
	rows := []wide{
		{0, false, []byte("b"), "B", flags{true}, 5, 1},
		{1, true, []byte("d"), "a", flags{true}, 7, math.NaN()},
	}
	for _, tt := range []struct{ column, lower, upper, newLower, newUpper string }{
		{"flag", "false", "true", "false", "true"},
		{"flag", "true", "true", "false", "true"},
		{"flags.on", "true", "true", "true", "true"},
		{"bytes", `"a"`, `"d"`, `"a"`, `"d"`},
		{"bytes", `"c"`, `"d"`, "", `"d"`},
		{"bytes", `"b"`, `"\\x64"`, `"b"`, ""},
		{"bytes", `1`, `{}`, "", ""},
		{"collated", `"B"`, `"a"`, `"B"`, `"a"`},
		{"collated", `"a"`, `"B"`, "", ""},
		{"count", "5", "7", "5", "7"},
		{"count", "5", "6", "5", "7"},
		{"x", "1.0", "1.0", "", ""},
	} {
		for _, indexed := range []string{"1", "-1"} {
			t.Run(tt.column+tt.lower+tt.upper+"/indexed="+indexed, func(t *testing.T) {
				f := fixtureOf(t, properties("dataSkippingNumIndexedCols="+indexed), rows...)
				f.declare("collated", `"__COLLATIONS":{"collated":"spark.UTF8_LCASE"}`)
				object := func(value string) string {
					for _, name := range slices.Backward(strings.Split(tt.column, ".")) {
						value = `{"` + name + `":` + value + `}`
					}
					return value
				}
				f.setStatistics(`{"numRecords":2,"minValues":` + object(tt.lower) + `,"maxValues":` +
					object(tt.upper) + `,"nullCount":` + object("0") + `}`)
				f.repair(1)
				f.checkBounds("id", "0", "1")
				f.checkBounds(tt.column, tt.newLower, tt.newUpper)
				stats := colstats.Statistics(f.adds()[0].Stats)
				if n, ok := stats.NullCount(strings.Split(tt.column, ".")...); n != 0 || !ok {
					t.Errorf("the null count is gone: %s", stats)
				}
				f.checkSoundAfterCheckpoint()
			})
		}
	}
}

func TestFalseBoundsOfCharAreRepaired(t *testing.T) {
	for _, form := range [][]string{nil, onlyStructs} {
		f := newFixture(t, 1, properties(form...))
		f.declare("site", `"__CHAR_VARCHAR_TYPE_STRING":"char(5)"`)
		f.repair(0)
		f.edit(1, `a b`, "a a")
		if result := f.repair(1); result.FalseFiles != 1 || result.False[0].Column.String() != "site" {
			t.Errorf("%+v", result.Report)
		}
		f.checkBounds("site", `"a b"`, `"a b"`)
		f.checkSoundAfterCheckpoint()
	}
}
