package rowfile

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// randomLine joins fields as various programs do.
func randomLine(r *rand.Rand, fields []string, delimiter string) string {
	quote := pick(r, "", "", `"`)
	return quote + strings.Join(fields, quote+delimiter+quote) + quote
}

// A line with all names of the header must fail, however it is spelled and wherever it is. All other rows must load,
// even if they consist of names.
func TestOnlyRepeatedHeadersAreRefused(t *testing.T) {
	for seed := range uint64(400) {
		r := rand.New(rand.NewPCG(seed, 0))
		names := []string{"name", "Éra", "2nd", "total cost", "x"}
		r.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		names = names[:1+r.IntN(len(names))]
		delimiter := pick(r, ",", ";", "\t")
		lines := []string{randomLine(r, names, delimiter)}
		for range 1 + r.IntN(40) {
			row := slices.Clone(names)
			changed := r.IntN(len(row))
			row[changed] = pick(r, "none", "names", "7x", "Érb")
			if len(row) > 1 && r.IntN(3) == 0 {
				row[changed] = pick(r, "", names[(changed+1)%len(row)])
			}
			lines = append(lines, randomLine(r, row, delimiter))
		}
		repeatedAt := 0 // its line; 0 if there is none
		if r.IntN(2) == 0 {
			again := slices.Clone(names)
			pick(r, func([]string) {}, slices.Reverse)(again)
			line := pick(r, strings.Clone, strings.ToUpper, strings.ToLower)(randomLine(r, again, delimiter))
			repeatedAt = 2 + r.IntN(len(lines))
			lines = slices.Insert(lines, repeatedAt-1, pick(r, "", "", " ", byteOrderMark)+line)
		}
		end := pick(r, "\n", "\r\n")
		text := pick(r, "", byteOrderMark) + strings.Join(lines, end) + pick(r, "", end)

		o := Options{blockRows: pick(r, 0, 1, 7), readBytes: pick(r, 0, 5)}
		o.CSV.Verbatim = r.IntN(8) == 0
		s := schemaOf(t, "`"+strings.Join(names, "` string, `")+"` string")
		reader := pipes(t, o, nil, text)
		reader.Keep()
		_, readErr := asJSON(reader.Rows(t.Context(), s))
		_, inferErr := reader.Columns(t.Context(), nil)
		if repeatedAt == 0 || o.CSV.Verbatim {
			if readErr != nil || inferErr != nil || reader.Count() != int64(len(lines)-1) {
				t.Fatalf("%q: %d rows, %v, %v", text, reader.Count(), readErr, inferErr)
			}
			continue
		}
		want := fmt.Sprintf("line %d repeats the header", repeatedAt)
		if !strings.Contains(fmt.Sprint(readErr), want) || !strings.Contains(fmt.Sprint(inferErr), want) {
			t.Fatalf("%q: got %v and %v, want %s", text, readErr, inferErr, want)
		}
	}
}

func TestRepeatedHeadersAmongOtherTypes(t *testing.T) {
	for _, tt := range []struct {
		columns, text string
		o             CSVOptions
		refused       bool
	}{
		{columns: "id int, n double", text: "id,n\n1,2\nid,n\n3,4\n", refused: true},
		{columns: "_c0 int, `0` int, `1` int", text: ",0,1\n0,5,6\n,0,1\n0,7,8\n", refused: true},
		{columns: "a string, b string", text: "a,b,\nx,y,\na,b\n", o: CSVOptions{PadRows: true}, refused: true},
		{columns: "a string, b string", text: "a,b\na,b\n", o: CSVOptions{NoHeader: true}},
	} {
		_, err := asJSON(pipes(t, Options{CSV: tt.o}, nil, tt.text).Rows(t.Context(), schemaOf(t, tt.columns)))
		if (err != nil) != tt.refused || err != nil && !strings.Contains(err.Error(), "line 3 repeats the header") {
			t.Errorf("%q: %v", tt.text, err)
		}
	}
}
