package rowfile

import (
	"cmp"
	"encoding/csv"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"github.com/deltaskip/deltaskip/internal/app/shellword"
)

const (
	orderColumns = "id bigint, name string, amount double, day date"
	cleanCSV     = "id,name,amount,day\n1,Zoë,1234.5,2026-01-02\n2,\"a, b\",-0.25,2026-03-31\n"
	cleanRows    = `{"id":1,"name":"Zoë","amount":1234.5,"day":"2026-01-02"}` + "\n" +
		`{"id":2,"name":"a, b","amount":-0.25,"day":"2026-03-31"}` + "\n"
)

// Invariant 1.
func TestCSVAsPeopleSaveIt(t *testing.T) {
	with := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(cleanCSV) }
	semicolons := with(", ", ", ", ",", ";")
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(cleanCSV)
	for _, tt := range []struct {
		name, text string
		refusal    string  // is in the message without options; "" if none are needed
		o          Options // make it the clean file; zero if none do
	}{
		{name: "clean", text: cleanCSV},
		{name: "byte order mark", text: "\ufeff" + cleanCSV},
		{name: "UTF-16", text: utf16},
		{name: "Windows", text: with("\n", "\r\n")},
		{name: "old Mac", text: with("\n", "\r")},
		{name: "no last line end", text: strings.TrimSpace(cleanCSV)},
		{name: "blank lines", text: "\n" + with("\n", "\n \n\n")},
		{name: "rows of delimiters", text: cleanCSV + ",,,\n,,,\n"},
		{name: "last column empty", text: with("\n", ",\n")},
		{name: "semicolons", text: semicolons},
		{name: "tabs", text: with(", ", ", ", ",", "\t")},
		{name: "Excel's line", text: "sep=;\n" + semicolons},
		{name: "spaces after delimiters", text: with(", ", ", ", ",", ", ")},
		{name: "quoted numbers", text: with("1234.5", `"1234.5"`, "id", `"id"`)},
		{name: "exponent and point", text: with("1234.5", "1.2345E+3", "\n1,", "\n1.0,")},
		{name: "year first", text: with("2026-01-02", "2026/1/2")},
		{"Windows-1252", with("ë", "\xeb"), "--encoding", Options{Encoding: charmap.Windows1252}},
		{"title", "Report,,,\n,,,\n" + cleanCSV, "--skip-lines 2", Options{CSV: CSVOptions{SkipLines: 2}}},
		{"title above semicolons", "Report\n" + semicolons, "--skip-lines 1", Options{CSV: CSVOptions{SkipLines: 1}}},
		{"day first", with("2026-01-02", "02.01.2026"), "--date-order", Options{CSV: CSVOptions{DateOrder: "dmy"}}},
		{"month first", with("2026-01-02", "1/2/2026"), "--date-order", Options{CSV: CSVOptions{DateOrder: "mdy"}}},
		{"decimal comma", strings.NewReplacer("1234.5", "1.234,5", ".25", ",25").Replace(semicolons), "--decimal-mark",
			Options{CSV: CSVOptions{DecimalMark: ','}}},
		{"thousands", with("1234.5", `"1,234.5"`), "--decimal-mark", Options{CSV: CSVOptions{DecimalMark: '.'}}},
		{name: "point among semicolons", text: strings.Replace(semicolons, "1234.5", "1.234", 1),
			refusal: "--decimal-mark"},
		{name: "no value", text: with("-0.25", "n/a"), refusal: "--null"},
		{"years of two digits", with("2026-01-02", "1/2/26", "2026-03-31", "3/31/26"), "--first-year",
			Options{CSV: CSVOptions{FirstYear: 1950}}},
		{"short rows", with("day\n", "day,\n"), "--pad-rows", Options{CSV: CSVOptions{PadRows: true}}},
		{name: "error page", text: "\n<HTML lang=en>\nTry later\n</HTML>\n", refusal: "error page"},
		{name: "error of a bucket", text: "<?xml version=\"1.0\"?>\n<Error/>\n", refusal: "error page"},
		{name: "pointer", text: "version https://git-lfs.github.com/spec/v1\nsize 7\n", refusal: "git lfs pull"},
		{name: "totals", text: cleanCSV + "Total,,1234.25,\n", refusal: "line 4"},
		{name: "no header", text: with("id,name,amount,day\n", ""), refusal: "--no-header"},
		{name: "column twice", text: with("name", "ID"), refusal: "twice"},
		{name: "unquoted delimiter", text: with(`"`, ""), refusal: "line 3 has 5 fields, not 4"},
		{name: "backslash", text: with("a, b", `a \"b\" c`), refusal: `not as \"`},
		{name: "workbook", text: "PK\x03\x04" + cleanCSV, refusal: "save the sheet as CSV"},
		{name: "empty", text: "", refusal: "it is empty"},
	} {
		// The answer is the same for a table that exists, and for one that gets its types from the file.
		read := func(t *testing.T, o Options, infer bool) (rows string, err error) {
			r, s := pipes(t, o, nil, tt.text), schemaOf(t, orderColumns)
			if infer {
				if s, err = r.Columns(t.Context(), nil); err != nil {
					return "", err
				}
			}
			return asJSON(r.Rows(t.Context(), s))
		}
		t.Run(tt.name, func(t *testing.T) {
			for _, infer := range []bool{false, true} {
				if _, err := read(t, Options{}, infer); tt.refusal != "" &&
					(err == nil || !strings.Contains(err.Error(), tt.refusal)) {
					t.Errorf("infer=%t: got %v, want %s", infer, err, tt.refusal)
				}
				if tt.refusal != "" && tt.o.Encoding == nil && reflect.ValueOf(tt.o.CSV).IsZero() {
					continue
				}
				want := cleanRows
				if infer && tt.name == "exponent and point" {
					want = strings.NewReplacer(`"id":1`, `"id":1.0`, `"id":2`, `"id":2.0`).Replace(want)
				}
				if got, err := read(t, tt.o, infer); err != nil || got != want {
					t.Errorf("infer=%t: got %s%v", infer, got, err)
				}
			}
		})
	}
}

// Invariant 1.
func TestCSVValues(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		typ, text, want string // want is JSON, or a part of the error
		o               Options
	}{
		{typ: "int", text: "1.000", want: "separator of thousands"},
		{typ: "int", text: "1.000", want: ":1000}", o: Options{CSV: CSVOptions{DecimalMark: ','}}},
		{typ: "int", text: "1.000", want: ":1}", o: Options{CSV: CSVOptions{DecimalMark: '.'}}},
		{typ: "double", text: "1.5", want: "with the decimal mark ','", o: Options{CSV: CSVOptions{DecimalMark: ','}}},
		{typ: "bigint", text: "1.23457E+11", want: "may have been rounded"},
		{typ: "tinyint", text: "128", want: `line 2, column v: "128" is out of the range`},
		{typ: "decimal(4,1)", text: "1.25", want: "more digits"},
		{typ: "boolean", text: "Yes", want: "true"},
		{typ: "date", text: "45000", want: "expected a date"},
		{typ: "timestamp", text: "2026-01-02 03:04", want: "--zone"},
		{typ: "timestamp", text: "2026-01-02 03:04", want: "2026-01-02T02:04:00Z", o: Options{Zone: berlin}},
		{typ: "timestamp", text: "2026-10-25 02:30", want: "skip or repeat", o: Options{Zone: berlin}},
		{typ: "timestamp_ntz", text: "1/2/2026 12:05 AM", want: "2026-01-02T00:05:00",
			o: Options{CSV: CSVOptions{DateOrder: "mdy"}}},
		{typ: "timestamp_ntz", text: "2026-01-02 03:04:05 PM", want: "2026-01-02T15:04:05"},
		{typ: "string", text: " a ", want: `" a "`},
		{typ: "string", text: " a ", want: `"a"`, o: Options{CSV: CSVOptions{Trim: true}}},
		{typ: "string", text: `5" disk`, want: `"5\" disk"`},
		{typ: "string", text: "NA", want: "null", o: Options{CSV: CSVOptions{Null: []string{"NA"}}}},
		{typ: "string", text: `"NA"`, want: `"NA"`, o: Options{CSV: CSVOptions{Null: []string{"NA"}}}},
		{typ: "string", text: `""`, want: "null", o: Options{CSV: CSVOptions{Null: []string{""}}}},
		{typ: "string", text: `"'=1"`, want: `"'=1"`, o: Options{CSV: CSVOptions{Verbatim: true}}},
		{typ: "string", text: "\"x\n2,y\n3,\"z\"", want: "line 2: the quote of field 2 ends in a later line"},
		{typ: "string", text: strings.Repeat("x", 100), want: "--limit MaxLineBytes=N", o: Options{MaxLineBytes: 64}},
		{typ: "string not null", text: "", want: "NOT NULL"},
		{typ: "string", text: strings.Repeat("x", 100), want: "MaxLineBytes, 64", o: Options{MaxLineBytes: 64}},
	} {
		r := pipes(t, tt.o, nil, "id,v\n1,"+tt.text+"\n")
		got, err := asJSON(r.Rows(t.Context(), schemaOf(t, "id int, v "+tt.typ)))
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s %q: got %s, want %s", tt.typ, tt.text, got, tt.want)
		}
	}
}

func TestCSVTypesFitAllValues(t *testing.T) {
	for values, want := range map[string]string{
		"1|-2|":                            "bigint",
		strings.Repeat("1|", 9000) + "0.5": "double",
		strings.Repeat("1|", 9000) + "x":   "string",
		"01234|12345":                      "string",
		"+4930123|+4930124":                "string",
		"9007199254740993|0.5":             "string",
		"12345678901234567890":             "string",
		"0.30000000000000004|NaN":          "double",
		"0.123456789012345678901":          "string",
		"TRUE|false":                       "boolean",
		"2026-01-02|2026-01-02 03:04:05":   "timestamp_ntz",
		"2026-01-02T03:04:05+01:00":        "timestamp",
		"NA|DE":                            "string",
		"|":                                "string",
	} {
		text := "id,v\n1," + strings.ReplaceAll(values, "|", "\n1,") + "\n"
		r := pipes(t, Options{}, nil, text)
		s, err := r.Columns(t.Context(), nil)
		if err == nil {
			_, err = asJSON(r.Rows(t.Context(), s))
		}
		if err != nil || ddlOf(t, s) != "id bigint, v "+want {
			t.Errorf("%.40s: got %v, %v, want %s", values, s, err, want)
		}
	}
}

func TestCSVNotes(t *testing.T) {
	for text, want := range map[string]string{
		"id,name\n1, a\n":             "line 2 has text with spaces around it",
		"id,name\n1,a\n,\n":           "line 3 has no values. Such lines are skipped",
		"id,name\n1,a":                "line 2 has no line end",
		"id,name\n\"1\",\"\"\n":       "--null " + shellword.Quote(""),
		"id,name\n1,\"\"\n2,\" a\"\n": "",
	} {
		var notes string
		_, err := asJSON(pipes(t, Options{}, &notes, text).Rows(t.Context(), schemaOf(t, orderColumns)))
		if err != nil || !strings.Contains(notes, want) || want == "" && notes != "" {
			t.Errorf("%q: got %q, %v, want %q", text, notes, err, want)
		}
	}
}

// TestRecordsAcrossChunks moves the end of the first chunk through every byte of some records.
func TestRecordsAcrossChunks(t *testing.T) {
	const tail = "\"a\"\"\r\nb\" ,\r\n\"\",c\r"
	for cut := range len(tail) + 1 {
		filler := strings.Repeat("x", chunkBytes-cut-1)
		s := &splitter{in: strings.NewReader(filler + "\n" + tail), maxBytes: 1 << 20, delimiter: ','}
		var got []field
		for more, err := s.next(); more || err != nil; more, err = s.next() {
			if got = append(got, s.fields...); err != nil {
				t.Fatal(err)
			}
		}
		want := []field{{filler, false}, {"a\"\r\nb", true}, {"", false}, {"", true}, {"c", false}}
		if !slices.Equal(got, want) || s.lines != 4 {
			t.Errorf("cut %d: got %v in %d lines", cut, got[1:], s.lines)
		}
	}
}

// FuzzCSVText: any text comes back from CSV, also for another reader, and no field begins a formula.
//
// Invariants 3 and 4.
func FuzzCSVText(f *testing.F) {
	for _, text := range []string{
		"", " ", "=1+1", "'=1", "''@x", " -2", "\tx", "a\"b", "a\r\nb", "Total", "NULL", "a;b", "\x1b[31m", "'",
		"\u00a0",
	} {
		f.Add(text, text)
	}
	f.Fuzz(func(t *testing.T, first, second string) {
		s := schemaOf(t, "a string, b string")
		if newRepeatFinder([]field{{text: "a"}, {text: "b"}}, ',').matches([]field{{text: first}, {text: second}}) {
			return
		}
		line, _ := json.Marshal(map[string]string{"a": first, "b": second})
		want := written(t, JSONL, s, string(line), WriteOptions{})
		text := written(t, CSV, s, want, WriteOptions{})
		if got, err := asJSON(pipes(t, Options{}, nil, text).Rows(t.Context(), s)); got != want || err != nil {
			t.Errorf("%q: got %s%v", text, got, err)
		}
		all, err := csv.NewReader(strings.NewReader(text)).ReadAll()
		if err != nil || len(all) != 2 {
			t.Fatalf("%q: %v", text, err)
		}
		for _, value := range all[1] {
			if strings.ContainsAny(cmp.Or(value, " ")[:1], "=+-@\t\r") {
				t.Errorf("%q begins a formula", value)
			}
		}
	})
}
