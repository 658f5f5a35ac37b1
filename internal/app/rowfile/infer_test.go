package rowfile

import (
	"os"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/app/shellword"
)

// Invariant 1.
func TestInferenceInventsNothing(t *testing.T) {
	shapes, err := os.ReadFile("testdata/point.parquet") // POINT (1 2) as a GEOMETRY, by DuckDB
	if err != nil {
		t.Fatal(err)
	}
	const unlikely = "Column v is a string"
	const slotOrOffset = "if its end is the offset of a time zone"
	from1950 := CSVOptions{FirstYear: 1950}
	for _, tt := range []struct {
		name, text string
		o          CSVOptions
		want       string // in the rows, the notes or the error
	}{
		{name: "accounts", text: "v\n11-30-3000\n03-04-5100\n", want: unlikely},
		{name: "accounts stay whole", text: "v\n11-30-2010\n11-30-5100\n", want: `{"v":"11-30-2010"}`},
		{name: "mostly like dates", text: "v\n11-30-1800\n11-30-1900\n11-30-5100\n",
			want: "--schema " + shellword.Quote("v date")},
		{name: "round accounts", text: "v\n01-01-1000\n01-01-2000\n01-01-2000\n01-01-3000\n", want: unlikely},
		{name: "accounts with slashes", text: "v\n11/30/2000\n11/30/3100\n11/30/3200\n", want: unlikely},
		{name: "accounts that are no dates", text: "v\n40-50-2000\n40-50-3100\n", want: unlikely},
		{name: "builds", text: "v\n15.0.2000\n14.3.2020\n14.3.3456\n", want: unlikely},
		{name: "mostly never", text: "v\n31.12.4712\n31.12.4712\n31.01.2026\n", want: "4712-12-31"},
		{name: "lease", text: "v\n30.04.2026\n29.04.2125\n", want: "2125-04-29"},
		{name: "few distant dates", text: "v\n12/31/2999\n1/2/4712\n1/31/2026\n2/1/2026\n", want: "4712-01-02"},
		{name: "night shift", text: "v\n2026-01-30 22:00-06:00\n2026-01-31 08:00-11:00\n",
			want: shellword.Quote("v timestamp")},
		{name: "end that no zone has", text: "v\n2026-01-30 22:00-06:15\n", want: unlikely},
		{name: "slots with a T", text: "v\n2026-01-31T09:00-10:00\n2026-01-31T14:00-15:00\n", want: unlikely},
		{name: "numbered columns", text: ",0,1\nx,5,6\n", want: `{"_c0":"x","0":5,"1":6}`},
		{name: "numbers after a gap", text: ",1,2\n4,5,6\n", want: "--no-header"},
		{name: "index", text: ",a\n2026-01-31,1\n", want: `{"_c0":"2026-01-31","a":1}`},
		{name: "index of two levels", text: ",,a\nx,y,1\n", want: `{"_c0":"x","_c1":"y","a":1}`},
		{name: "second index", text: ",_c0\n0,5\n", want: `{"_c0_":0,"_c0":5}`},
		{name: "empty margin", text: ",a\n,1\n", want: `{"a":1}`},
		{name: "clear but for its order", text: "v\n1/2/2026\n1/2/2999\n", want: "--date-order"},
		{name: "distant time of day", text: "v\n1/1/1601 12:00:00 AM\n", want: "1601-01-01T00:00:00"},
		{name: "offset before the time", text: "v\n1/31/2026 14:30-05:00\n", want: slotOrOffset},
		{name: "offset without a colon", text: "v\n1/31/2026 4:30-0500\n", want: "2026-01-31T09:30:00"},
		{name: "one clear offset", text: "v\n1/31/2026 4:30-05:00\n1/31/2026 9:00-05:00\n", want: slotOrOffset},
		{name: "slot in the evening", text: "v\n1/31/2026 9:00 PM-10:00\n", want: unlikely},
		{name: "slot over noon", text: "v\n1/31/2026 11:00-1:00\n", want: unlikely},
		{name: "slot beside a date", text: "v\n1/31/2026\n1/31/2026 10:00-11:00\n", want: unlikely},
		{name: "number as a name", text: "a,b,-1.5\nc,d,\ne,f,2\n", want: `name "-1.5" looks like a value`},
		{name: "date as a name", text: "a,b,1/2/2026\nc,d,1/31/2026\n", want: "--no-header"},
		{name: "row with a gap", text: "a,b,\nc,d,e\n", want: "--no-header"},
		{name: "row with a value twice", text: "a,a\nc,d\n", want: "--no-header"},
		{name: "years as names", text: "a,b,2020\nc,d,1\n", o: CSVOptions{Verbatim: true}, want: `"2020":1}`},
		{name: "title above two columns", text: "Sales\na;b\nx;y\n", want: "--skip-lines 1, or --schema"},
		{name: "second title", text: "Shop\nSales\na;b\nx;y\n", o: CSVOptions{SkipLines: 1}, want: "--skip-lines 2"},
		{name: "banner above JSON", text: "Exporting\n{\"a\":1}\n", want: "line 1 is not JSON"},
		{name: "code fence", text: "```\nname\nAnn\n```\n", want: "code fence"},
		{name: "XML without a declaration", text: "<Error>\n<Code>AccessDenied</Code>\n</Error>\n", want: "XML"},
		{name: "part of a web page", text: "<pre>Cannot GET /a.csv</pre>\n", want: "HTML"},
		{name: "tags below names in angles", text: "<title>,<n>\n<b>x</b>,1\n", want: `:1}`},
		{name: "two byte order marks", text: "\ufeff\ufeff{\"a\":1}\n", want: `{"a":1}`},
		{name: "old workbook", text: "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1\x00", want: "save a workbook as CSV"},
		{name: "name like the start of a bitmap", text: "BMI,age\n21.5,40\n", want: `{"BMI":21.5,"age":40}`},
		{name: "name like a tag with attributes", text: "<Error Code>,n\nx,1\n", want: `:1}`},
		{name: "year first", text: "v\n5100.3.4\n", want: unlikely},
		{name: "despite an order", text: "v\n5.1.2600\n", o: CSVOptions{DateOrder: dayFirst}, want: unlikely},
		{name: "time slot", text: "v\n31.1.2026 8:15-09:45\n", want: unlikely},
		{name: "ISO slot", text: "v\n2026-01-31 08:15-09:45\n", want: unlikely},
		{name: "short hour", text: "v\n2026-01-31 8:15-09:45\n", want: unlikely},
		{name: "shifts", text: "v\n2026-01-30 22:00-06:00\n2026-01-31 06:00-14:00\n", want: unlikely},
		{name: "minutes", text: "v\n2026-01-31 04:00-05:00\n2026-01-31 06:00-05:00\n", want: slotOrOffset},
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

func TestNightShiftNeedsAType(t *testing.T) {
	many := strings.Repeat("2026-01-31T04:00:00Z\n", 100_000) // several blocks
	for values, want := range map[string]bool{
		"30.01.2026 23:00-07:00\n31.01.2026 23:00-07:00": true,
		"2026-01-31T04:00-05:00":                         false,
		"2026-01-31 22:00 -06:00":                        false,
		"2026-01-31 22:00+02":                            false,
		"1/31/2026 4:30-0500":                            false,
		many + "2026-01-31 22:00-06:00":                  true,
		"2026-01-31 22:00:00-06:00":                      false,
		"1/31/2026 8:15:00 -05:00":                       false,
		"2026-01-31T22:00Z":                              false,
		"2026-01-31 22:00":                               false,
	} {
		var notes string
		s, err := pipes(t, Options{}, &notes, "v\n"+values+"\n").Columns(t.Context(), nil)
		if want {
			if err == nil || !strings.Contains(err.Error(), "--schema "+shellword.Quote("v timestamp")) {
				t.Errorf("%.60q: got %v, %v", values, s, err)
			}
		} else if err != nil || s.Field(0).Type.Name() != "timestamp" || notes != "" {
			t.Errorf("%.60q: got %v, %v, and the notes %q", values, s, err, notes)
		}
	}
}

func TestHeaderThatMayBeARowIsRefused(t *testing.T) {
	for text, want := range map[string]bool{
		"kind,mean,50%\nx,1.5,2\n":         false,
		"day,site,2020\n2026-01-31,x,2":    false,
		"id,2019,2020\n1,5,6\n":            false,
		"x1,x2,inf\n1,2,3\n":               false,
		",0\nx,5\n":                        false,
		",A7,x,1\n5,8,u,2\n":               true,
		",price\nx,1\n":                    false,
		",name\n0,x\n":                     false,
		"\"\",\"name\"\n\"1\",\"x\"\n":     false,
		",city,land\n7,x,y\n\n3,u,v\n":     false,
		",city\n2026-01-31,x\n":            false,
		",,city\n7,a,x\n7,b,y\n":           false,
		",x,y\n7,u,v\n,s,t\n":              true,
		",x,y\n7,u,v\n8,s,y\n":             true,
		",x,y\nu,v,w\n":                    true,
		"x,y,1\nu,v,2\n":                   true,
		"NA,?,none given,x,1\n1,2,3,u,2\n": true,
		"A7,x,1\n8,u,2\n":                  true,
		"AB,x,1\n88,u,2\nCD,v,3\n":         true,
	} {
		var notes string
		r := pipes(t, Options{CSV: CSVOptions{Null: []string{"none given"}}}, &notes, text)
		_, err := r.Columns(t.Context(), nil)
		if (err != nil) != want || want && !strings.Contains(err.Error(), "--no-header") || notes != "" {
			t.Errorf("%q: %v, %q", text, err, notes)
		}
	}
}
