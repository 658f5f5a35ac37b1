package rowfile

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// sampleRows is the size of a block in these tests. It is enough for a column to count as text.
const sampleRows = enoughText + 10

// A textFormat has values for the columns of random inputs. Each string is a list with the separator ~.
type textFormat struct {
	usual  []string // the values of a column before its surprise
	values string   // surprises in place of a value
	lines  string   // surprises in place of a line
}

var (
	trialCSV = textFormat{
		usual: []string{
			`1~-20~~"3"~ 4`, `0.5~-1.25~7~`, `true~FALSE~`, `2026-01-31~2024-02-29~`, `word~two words`, `word~ spaced`,
			`2026-01-31 01:02:03~2026-01-31`, `2026-01-31T01:02:03Z~2026-01-31 01:02:03.5+00`, `1`, `0.5`, ``, `word~1`,
		},
		values: `1~0.5~1.0~1.~1e3~+1~007~00.5~1.000~1.234~"1,5"~9007199254740993~123456789012345678~` +
			`12345678901234567890~99999999999999.99~0.30000000000000004~0.12345678901234567~NaN~NA~-~yes~t~true~word~` +
			`""~2026-01-31~2026-02-30~2026/1/2~1/2/2026~13/2/2026~2999/12/31~10-20-4100~Jan 2 2026~` +
			`2026-01-31 00:00:00~2026-01-31 10:00~2026-01-31 10:00-11:00~2026-01-31 22:00-06:00~` +
			`2026-01-31T01:02:03Z~"open~` + "\xff~ \xff",
		lines: `c0~c0,c1~c1,c0,c2~Total,1~Total,1,1~,~,,~~1,2,3,4,5~Total,1` + "\n,",
	}
	trialJSON = textFormat{
		usual: []string{
			`1~-20~null`, `0.5~7~null`, `true~false`, `"a"~"2026-01-31"~null`, `null`, `1~9007199254740993`,
			`12345678901234567890~1`, `1`, `0.5`, `"a\n"`, `{"a":null}`, `{}`, `[]~[1]`,
		},
		values: `1~0.5~1.0~1e3~-0~007~"1"~"007"~"true"~"NaN"~NaN~true~null~"a"~9007199254740993~1152921504606847000~` +
			`12345678901234567890~99999999999999.99~0.30000000000000004~1e999~` +
			`{}~{"a":"b"}~{"b":1}~[]~[1.0]~` + "\"\xff\"",
		lines: `{"new":1}~{"new":null}~{"C0":1}~{"c0":1,"c0":1}~{}~~{"c0":~[1]`,
	}
)

func pickIn(r *rand.Rand, list string) string { return pick(r, strings.Split(list, "~")...) }

// random returns a text of a few blocks, with up to two surprises after the first block.
func (f *textFormat) random(r *rand.Rand) string {
	usual := make([]string, 1+r.IntN(3))
	for k := range usual {
		usual[k] = pick(r, f.usual...)
	}
	rows := make([][]string, sampleRows+1+r.IntN(3*sampleRows))
	for i := range rows {
		for _, list := range usual {
			rows[i] = append(rows[i], pickIn(r, list))
		}
	}
	late := func() int { return pick(r, sampleRows, len(rows)-1, sampleRows+r.IntN(len(rows)-sampleRows)) }
	for range pick(r, 0, 1, 1, 1, 2) {
		rows[late()][r.IntN(len(usual))] = pickIn(r, f.values)
	}
	var lines []string
	for _, row := range rows {
		lines = append(lines, f.line(row))
	}
	if r.IntN(6) == 0 {
		lines[late()] = pickIn(r, f.lines)
	}
	text := strings.Join(lines, "\n") + pick(r, "\n", "\n", "")
	if f == &trialJSON {
		return text
	}
	text = strings.Join([]string{"c0", "c1", "c2"}[:len(usual)], ",") + "\n" + text
	return strings.ReplaceAll(text, ",", pick(r, ",", ",", ";"))
}

func (f *textFormat) line(values []string) string {
	if f == &trialCSV {
		return strings.Join(values, ",")
	}
	var members []string
	for k, value := range values {
		members = append(members, fmt.Sprintf(`"c%d":%s`, k, value))
	}
	return "{" + strings.Join(members, ",") + "}"
}

// textFiles writes a file for each text.
func textFiles(t *testing.T, texts ...string) (sources []Source) {
	dir := t.TempDir()
	for i, text := range texts {
		path := filepath.Join(dir, fmt.Sprint(i))
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		open := func(context.Context) (io.ReadCloser, error) { return os.Open(path) }
		sources = append(sources, Source{Name: "in", Open: open})
	}
	return sources
}

// firstLoad reads the rows as a load into a new table does. It returns all that its caller learns, and how many times
// it has looked for the columns.
func firstLoad(t *testing.T, r *Reader, tryOnePass bool) (outcome string, attempts int) {
	defer r.Close()
	r.o.Note = func(note string) { outcome += note + "\n" }
	var s *arrow.Schema
	check := func() (err error) {
		attempts++
		if s, err = r.Columns(t.Context(), arrow.NewSchema(r.o.Declared, nil)); err != nil {
			return err
		}
		r.SaveBatches()
		return each(r.Rows(t.Context(), s), func(arrow.RecordBatch) error { return nil })
	}
	var err error
	if tryOnePass {
		err = r.TryOnePass(check)
	} else {
		err = check()
	}
	if err != nil {
		return outcome + err.Error(), attempts
	}
	rows := pass(t, r, s)
	return fmt.Sprintln(outcome, s, r.Unrelated(), rows), attempts
}

// checkTrial compares a load with a trial and one without. It returns the number of attempts of the first.
func checkTrial(t *testing.T, o Options, texts ...string) int {
	t.Helper()
	sources := textFiles(t, texts...)
	o.Allocator = arrowtest.Allocator(t)
	want, _ := firstLoad(t, NewReader(sources, o), false)
	got, attempts := firstLoad(t, NewReader(sources, o), true)
	if got != want {
		t.Fatalf("%q with %+v:\ngot  %s\nwant %s", texts, o, got, want)
	}
	return attempts
}

// Invariant 7.
func TestTrialChangesNothing(t *testing.T) {
	var verified, repeated int
	seeds := allcases.Share(200, 5000)
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 0))
		format := pick(r, &trialCSV, &trialJSON)
		texts := []string{format.random(r)}
		if r.IntN(20) == 0 {
			texts = append(texts, format.random(r))
		}
		o := Options{blockRows: sampleRows, Zone: pick(r, nil, time.UTC), IgnoreExtra: r.IntN(20) == 0}
		if r.IntN(3) == 0 {
			o.CSV = pick(r, CSVOptions{Trim: true}, CSVOptions{Verbatim: true}, CSVOptions{DateOrder: dayFirst},
				CSVOptions{Null: []string{pick(r, "NA", "1", " \xff")}},
				CSVOptions{DecimalMark: pick[byte](r, '.', ',')})
		}
		if r.IntN(6) == 0 {
			o.Declared = schemaOf(t, pick(r, "c0 string", "c0 double", "c1 struct<a:string>", "new int")).Fields()
		}
		if checkTrial(t, o, texts...) > 1 {
			repeated++
		} else if len(texts) == 1 && !o.IgnoreExtra {
			verified++
		}
	}
	if verified < seeds/8 || repeated < seeds/8 {
		t.Errorf("%d trials succeeded, and %d failed", verified, repeated)
	}
}

// Invariant 7. Each value follows each usual column, as the first row of a block and as a later one.
func TestTrialWithEachSurprise(t *testing.T) {
	for format, header := range map[*textFormat]string{&trialCSV: "c0,c1\n", &trialJSON: ""} {
		for _, usual := range format.usual {
			values := strings.Split(usual, "~")
			var lines []string
			for i := range 2*sampleRows + 10 {
				lines = append(lines, format.line([]string{values[i%len(values)], "1"})+"\n")
			}
			for _, surprise := range allcases.Sample(12, strings.Split(format.values, "~")) {
				for _, at := range []int{2 * sampleRows, 2*sampleRows + 5} {
					line := format.line([]string{surprise, "1"}) + "\n"
					text := header + strings.Join(lines[:at], "") + line + strings.Join(lines[at:], "")
					checkTrial(t, Options{blockRows: sampleRows}, text)
				}
			}
		}
	}
}

func TestTrialReadsUsualTextOnce(t *testing.T) {
	const rows = 20_000
	for header, line := range map[string]string{
		"i,d,day,at,ok,s\n": `-17,"2.5",2026-01-31,2026-01-31 01:02:03+00,true,some words` + "\n",

		"": `{"i": -17, "d": 0.30000000000000004, "s": "a\n", "ok": true, "n": null, "padding": "some words"}` + "\n",
	} {
		text := header + strings.Repeat(line, rows)
		read := 0
		o := Options{blockRows: sampleRows, readBytes: 1000, Progress: func(n int) { read += n }}
		_, attempts := firstLoad(t, NewReader(textFiles(t, text), o), true)
		passes := float64(read) / float64(len(text)) // the saved batches count as one
		if attempts != 1 || passes > 2.5 {
			t.Errorf("%q: %d attempts, %.1f passes", line, attempts, passes)
		}
	}
}

// Invariant 7. The blocks between the sample and the failure decide these outcomes.
func TestAllBlocksCountAfterAFailedTrial(t *testing.T) {
	for _, text := range []string{
		"a,b\n1,1\n2,1\n3,1\nx,1\n",
		"a,b\n2026-01-01,1\n2026-01-02,1\n2999/12/30,1\n2999/12/31,1\n",
	} {
		checkTrial(t, Options{blockRows: 1}, text)
	}
	words := "a,b\n" + strings.Repeat("word,1\n", sampleRows)
	totals := "Total,1\n" + strings.Repeat("word,1\n", sampleRows)
	checkTrial(t, Options{blockRows: sampleRows}, words+totals+"Total,1.5\n")
}

// Invariant 7. The converters take each late value, but inference chooses another type or fails.
func TestTrialRejectsWhatOnlyConvertersTake(t *testing.T) {
	for _, tt := range []struct{ header, usual, late string }{
		{"a,b\n", "1,1", "1.0,1"},
		{"a,b\n", "0.5,1", "99999999999999.99,1"},
		{"a,b\n", ",1", "1,1"},
		{"", `{"a":1}`, `{"a":1.0}`},
		{"", `{"a":1}`, `{"a":"1"}`},
		{"", `{"a":1}`, `{"b":null}`},
		{"", `{"a":{},"b":1}`, `{"a":{"c":"d"}}`},
	} {
		usual := strings.Repeat(tt.usual+"\n", sampleRows+5)
		text := tt.header + usual + tt.late + "\n" + usual
		if attempts := checkTrial(t, Options{blockRows: sampleRows}, text); attempts != 2 {
			t.Errorf("%s after %s: %d attempts", tt.late, tt.usual, attempts)
		}
	}
}

func TestPipesGetNoTrial(t *testing.T) {
	r := pipes(t, Options{blockRows: 1}, nil, "i\n1\n2\n0.5\n")
	if outcome, attempts := firstLoad(t, r, true); attempts != 1 {
		t.Errorf("%d attempts for %s", attempts, outcome)
	}
}

// Invariant 7.
func FuzzTrial(f *testing.F) {
	f.Add("c0,c1\n1,0.5\n2,1\n3,1.5\n4.0,1\n")
	f.Add("c0;c1,x\n2026-01-31;true\n2026-01-31;\n2026-01-31 00:00:00;yes\n")
	f.Add(`{"a":1,"b":null}` + "\n{}\n" + `{"b":"c"}` + "\n" + `{"a":1e0}`)
	f.Fuzz(func(t *testing.T, text string) { checkTrial(t, Options{blockRows: 2}, text) })
}
