package rowfile

import (
	"os"
	"strings"
	"testing"
)

// Invariant 1.
func TestInferenceInventsNothing(t *testing.T) {
	shapes, err := os.ReadFile("testdata/point.parquet") // POINT (1 2) as a GEOMETRY, by DuckDB
	if err != nil {
		t.Fatal(err)
	}
	const unlikely = "may not be a date"
	from1950 := CSVOptions{FirstYear: 1950}
	for _, tt := range []struct {
		name, text string
		o          CSVOptions
		want       string // in the rows, the notes or the error
	}{
		{name: "accounts", text: "v\n11-30-3000\n03-04-5100\n", want: unlikely},
		{name: "one clear date", text: "v\n12/31/2999\n1/2/4712\n1/31/2026\n", want: "4712-01-02"},
		{name: "clear but for its order", text: "v\n1/2/2026\n1/2/2999\n", want: "--date-order"},
		{name: "distant time of day", text: "v\n1/1/1601 12:00:00 AM\n", want: "1601-01-01T00:00:00"},
		{name: "offset before the time", text: "v\n1/31/2026 14:30-05:00\n", want: "2026-01-31T19:30:00"},
		{name: "offset without a colon", text: "v\n1/31/2026 4:30-0500\n", want: "2026-01-31T09:30:00"},
		{name: "one clear offset", text: "v\n1/31/2026 4:30-05:00\n1/31/2026 9:00-05:00\n", want: "31T09:30:00"},
		{name: "slot in the evening", text: "v\n1/31/2026 9:00 PM-10:00\n", want: unlikely},
		{name: "slot over noon", text: "v\n1/31/2026 11:00-1:00\n", want: unlikely},
		{name: "slot beside a date", text: "v\n1/31/2026\n1/31/2026 10:00-11:00\n", want: unlikely},
		{name: "number as a name", text: "a,b,-1.5\nc,d,\ne,f,2\n", want: `name "-1.5" looks like a value`},
		{name: "date as a name", text: "a,b,1/2/2026\nc,d,1/31/2026\n", want: "--no-header"},
		{name: "row with a gap", text: "a,b,\nc,d,e\n", want: "--no-header"},
		{name: "row with a value twice", text: "a,a\nc,d\n", want: "--no-header"},
		{name: "years as names", text: "a,b,2020\nc,d,1\n", want: `"2020":1}`},
		{name: "name like a tag with attributes", text: "<Error Code>,n\nx,1\n", want: `:1}`},
		{name: "year first", text: "v\n5100.3.4\n", want: unlikely},
		{name: "despite an order", text: "v\n5.1.2600\n", o: CSVOptions{DateOrder: dayFirst}, want: unlikely},
		{name: "time slot", text: "v\n31.1.2026 8:15-09:45\n", want: unlikely},
		{name: "ISO slot", text: "v\n2026-01-31 08:15-09:45\n", want: unlikely},
		{name: "short hour", text: "v\n2026-01-31 8:15-09:45\n", want: unlikely},
		{name: "shifts", text: "v\n2026-01-30 22:00-06:00\n2026-01-31 06:00-14:00\n", want: unlikely},
		{name: "minutes", text: "v\n2026-01-31 04:00-05:00\n2026-01-31 06:00-05:00\n", want: "31T09:00:00"},
		{name: "ISO offset", text: "v\n2026-01-31T04:00-05:00\n", want: "31T09:00:00"},
		{name: "warning of PHP", text: "<br />\n<b>Warning</b>: no database\n", want: "HTML"},
		{name: "offset", text: "v\n1/31/2026 8:15:00 -05:00\n", want: "2026-01-31T13:15:00"},
		{name: "placeholder", text: "v\n1/31/2026\n12/31/9999\n", want: "9999-12-31"},
		{name: "name of a month", text: "v\n14 Oct 1066\n", want: "1066-10-14"},
		{name: "order", text: "v\n3/4/2026\n30/4/2026\n", want: `day first (dmy), because in has "30/4/2026"`},
		{name: "centuries", text: "a,b\n31.12.49,1-Jan-50\n", o: from1950, want: `"2049-12-31","b":"1950-01-01"`},
		{name: "versions", text: "v\n14.2.10\n", o: from1950, want: unlikely},
		{name: "short dates", text: "v\n14.2.10\n14.12.10\n", o: from1950, want: "2010-02-14"},
		{name: "short row", text: "a,b,c\n1,2,x\n3\n", o: CSVOptions{PadRows: true}, want: `3,"b":null,"c":null`},
		{name: "names like tags", text: "<title>,<year>\nx,1\n", want: `:1}`},
		{name: "17 digits", text: "v\n0.69999999999999996\n", want: `{"v":0.7}`},
		{name: "19 digits in JSON", text: `{"v":6.999999999999999556e-01}`, want: `{"v":0.7}`},
		{name: "digits of no double", text: "v\n0.69999999999999997\n", want: "a double would round"},
		{name: "NaN in an array", text: `[{"v": NaN}, {"v": -Infinity}, {"v": 0.5}]`, want: `{"v":0.5}`},
		{name: "GeoParquet", text: string(shapes), want: "AQEAAAAAAAAAAADwPwAAAAAAAABA\"}\nThe shapes"},
	} {
		var got, notes string
		r := pipes(t, Options{CSV: tt.o}, &notes, tt.text)
		s, err := r.Columns(t.Context(), nil)
		if err == nil {
			got, err = asJSON(r.Rows(t.Context(), s))
		}
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got+notes, tt.want) {
			t.Errorf("%s: got %s%s, want %s", tt.name, got, notes, tt.want)
		}
	}
}
