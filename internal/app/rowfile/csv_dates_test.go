package rowfile

import (
	"strings"
	"testing"
)

// Invariants 1 and 6.
func TestOrderOfDates(t *testing.T) {
	far := strings.Repeat(strings.Repeat(" ", chunkBytes/2)+"1/2/2026,\n", 3)
	for _, tt := range []struct {
		name, rows string
		want       string // in the rows or in the error
		fromPipe   string // instead of want, if the pipe is read once
	}{
		{name: "each column decides", rows: "1/2/2026,1.2.2026\n6/28/2019,28.6.2019\n",
			want: `{"a":"2026-01-02","b":"2026-02-01"}`},
		{name: "all ambiguous", rows: "1/2/2026,6/28/2019\n", want: "--date-order"},
		{name: "equal readings", rows: "1/1/2026,\n", want: "2026-01-01"},
		{name: "both orders", rows: "1/2/2026,\n6/28/2019,\n28/6/2019,\n", want: "alike"},
		{name: "another spelling", rows: "1.2.2026,\n6/28/2019,\n", want: "--date-order"},
		{name: "each spelling decides", rows: "6/28/2019,\n1.2.2026,\n28.6.2019,\n", want: "2026-02-01"},
		{name: "late evidence", rows: far + "13/1/2026,\n", want: "2026-02-01", fromPipe: "--date-order"},
		{name: "names of months", rows: "\"Jan. 2, 2026\",3-MARCH-2026\n", want: `{"a":"2026-01-02","b":"2026-03-03"}`},
	} {
		for _, infer := range []bool{true, false} {
			r := pipes(t, Options{blockRows: 1}, nil, "a,b\n"+tt.rows)
			s := schemaOf(t, "a date, b date")
			want := tt.want
			var got string
			var err error
			if infer {
				s, err = r.Columns(t.Context(), nil)
			} else if tt.fromPipe != "" {
				want = tt.fromPipe
			}
			if err == nil {
				got, err = asJSON(r.Rows(t.Context(), s))
			}
			if err != nil {
				got = err.Error()
			}
			if !strings.Contains(got, want) {
				t.Errorf("%s, infer=%t: got %s, want %s", tt.name, infer, got, want)
			}
		}
	}
}

func TestDatesInTheHeaderAreNames(t *testing.T) {
	var notes string
	s, err := pipes(t, Options{}, &notes, "land,1/22/2020,Jan 23 2020\nx,1,2\n").Columns(t.Context(), nil)
	if err != nil || s.NumFields() != 3 || notes != "" {
		t.Errorf("got %v, %v: %s", s, err, notes)
	}
}

func TestNoAdviceOfFlagsThatDoNotHelp(t *testing.T) {
	for value, o := range map[string]CSVOptions{
		"6/28/2019": {DateOrder: dayFirst}, "13/13/2019": {}, "1.5": {DecimalMark: ','}, "$5": {},
	} {
		_, err := pipes(t, Options{CSV: o}, nil, "id,v\n1,"+value+"\n").Columns(t.Context(), nil)
		if err == nil || strings.Count(err.Error(), "--") != 1 || !strings.Contains(err.Error(), "--schema") {
			t.Errorf("%s: %v", value, err)
		}
	}
}
