package rowfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

const mixedColumns = "s string, i int, d double, m decimal(9,2), day date, at timestamp_ntz, ok boolean, t string"

// cells has for each of mixedColumns some values that it takes, and after the | some that it may refuse.
var cells = func() (all [][2][]string) {
	const text = `a~two words~é~b ~ 5" ~""~"a,b"~"a""b"~"a` + "\n" + `b"~"` + "\r\n\r" + `"~ a~ "a" ~5"~"'=1"~~NA~` +
		`longer than two words of a processor|Total~"open~"a"b~` + "\xff~a,b~a\nb"
	for _, values := range []string{
		text, `1~-20~007~"3"~ 4 ~~""~"5"|-07~1.000~1e3~2147483648~x~NA~1.5`,
		`0.5~-0~1~1e3~0.30000000000000004~~"2.5"|1.~.5~00.5~1.234~NaN~1.2.3~9007199254740993`,
		`1.25~-3~0.5~~"7"|1.255~12345678~-`, `2026-01-31~2024-02-29~2026/1/2~~"2026-03-04"|2026-02-29~1/2/2026`,
		`2026-01-31T01:02:03~2026-01-31 01:02:03.5~2026-01-31~|2026-01-31T01:02:03Z~` +
			`2026-01-31 01:02:03+00~2026-01-31 24:00:00`,
		`true~false~TRUE~|yes~truer`, text,
	} {
		good, doubtful, _ := strings.Cut(values, "|")
		all = append(all, [2][]string{strings.Split(good, "~"), strings.Split(doubtful, "~")})
	}
	return all
}()

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func randomCSV(r *rand.Rand) string {
	delimiter := pick(r, ",", ",", ";", "\t")
	ends := pick(r, []string{"\n"}, []string{"\r\n"}, []string{"\n", "\r\n", "\r"})
	columns, rarely := 1+r.IntN(len(cells)), pick(r, 50, 500, 50_000)
	text := strings.Join(strings.Fields("s i d m day at ok t")[:columns], delimiter)
	for range r.IntN(pick(r, 10, 200)) {
		if text += pick(r, ends...); r.IntN(20) == 0 {
			text += pick(r, "", " ", strings.Repeat(delimiter, columns-1))
			continue
		}
		var row []string
		for _, c := range cells[:columns] {
			row = append(row, pick(r, c[0]...))
			if r.IntN(rarely) == 0 {
				row[len(row)-1] = pick(r, c[1]...)
			}
		}
		text += strings.Join(row, delimiter)
	}
	return text + pick(r, "", "\n", "\n", "\n\n", "\nTotal"+strings.Repeat(delimiter, columns-1)+"\n\n")
}

func randomJSON(r *rand.Rand) string {
	text, rarely := "{}", pick(r, 50, 5000)
	for n := range r.IntN(100) {
		line := pick(r, "", fmt.Sprintf(`{"i":%d}`, n), `{"s":"a\nb","d":0.5,"day":"2026-01-31"}`)
		if r.IntN(rarely) == 0 {
			line = pick(r, `{"i":0.5}`, `{"i":`, "{\x00", `{"new":1}`, strings.Repeat(" ", 300))
		}
		text += pick(r, "\n", "\r\n") + line
	}
	return text
}

// outcome returns all that callers learn from a text: its types, the notes, and the rows or the error.
func outcome(t testing.TB, text string, o Options) (all string) {
	r := pipes(t, o, &all, text)
	schemas := []*arrow.Schema{schemaOf(t, mixedColumns)}
	s, err := r.Columns(t.Context(), nil)
	if all += fmt.Sprintln(s, err); err == nil {
		schemas = append(schemas, s)
	}
	for _, s := range schemas {
		rows, err := asJSON(r.Rows(t.Context(), s))
		if err != nil {
			rows = err.Error() + "\n"
		}
		all += rows
	}
	return all
}

var longOrMisquoted = regexp.MustCompile(
	`(line \d+: )(a row exceeds the limit MaxLineBytes|the quote of field|a quote is not closed).*`)

// eitherFault gives two errors about one line the same text. A record with a misplaced or open quote has no certain
// end, so it may also be too long. Which is reported depends on how much of the text has been read.
func eitherFault(outcome string) string {
	return longOrMisquoted.ReplaceAllString(outcome, "${1}too long or misquoted")
}

// checkBlocks compares blocks of random sizes with blocks of one record, in which no row is added quickly. It returns
// the outcome.
func checkBlocks(t *testing.T, r *rand.Rand, text string) string {
	o := Options{IgnoreExtra: r.IntN(4) == 0, blockRows: 1, workers: 1, CSV: pick(r,
		CSVOptions{}, CSVOptions{}, CSVOptions{}, CSVOptions{Trim: true}, CSVOptions{Verbatim: true},
		CSVOptions{Null: []string{pick(r, "", "NA", "1", "true"), pick(r, "", "-")}},
		CSVOptions{DecimalMark: pick[byte](r, '.', ',')})}
	o.MaxLineBytes = pick(r, 0, 0, 0, 100)
	want := outcome(t, text, o)
	o.blockRows, o.workers, o.readBytes = pick(r, 0, 2+r.IntN(30)), 1+r.IntN(4), pick(r, 0, 1+r.IntN(100))
	if got := outcome(t, text, o); got != want && (o.MaxLineBytes == 0 || eitherFault(got) != eitherFault(want)) {
		t.Fatalf("%q with %+v:\ngot  %s\nwant %s", text, o, got, want)
	}
	return want
}

// Invariant 6.
func TestBlocksChangeNothing(t *testing.T) {
	withRows, withErrors := 0, 0
	seeds := allcases.Share(60, 300)
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 0))
		got := checkBlocks(t, r, pick(r, randomCSV, randomCSV, randomCSV, randomJSON)(r))
		if strings.Contains(got, "}\n") {
			withRows++
		} else {
			withErrors++
		}
	}
	if withRows < seeds/3 || withErrors < seeds/10 {
		t.Errorf("%d texts had rows, and %d had only errors", withRows, withErrors)
	}
}

// Ordinary rows are read without an allocation for each, in both passes.
func TestRowsAllocateNothing(t *testing.T) {
	const rows = 4000
	for header, line := range map[string]string{
		"i,d,day,at,ok,s,n\r\n": `-17,"2.5",2026-01-31,2026-01-31 01:02:03+00,true,"a ""b"", c",` + "\r\n",

		"": `{"i": -17, "d": 0.30000000000000004, "s": "a\n", "l": [{"ok": true}], "n": null}` + "\n",
	} {
		allocations := func(rows int) float64 {
			return testing.AllocsPerRun(1, func() {
				r := pipes(t, Options{Allocator: memory.DefaultAllocator}, nil, header+strings.Repeat(line, rows))
				s, err := r.Columns(t.Context(), nil)
				if err == nil {
					err = each(r.Rows(t.Context(), s), func(arrow.RecordBatch) error { return nil })
				}
				if err != nil || r.Count() != int64(rows) {
					t.Fatalf("%d rows, %v", r.Count(), err)
				}
			})
		}
		if more := allocations(2*rows) - allocations(rows); more > rows/4 {
			t.Errorf("%d more rows like %q cause %v allocations", rows, line, more)
		}
	}
}

// Invariant 6.
func FuzzBlocks(f *testing.F) {
	for seed := range uint64(8) {
		text := randomCSV(rand.New(rand.NewPCG(seed, 0)))
		f.Add(text[:min(len(text), 400)], seed)
	}
	f.Add("{\"i\":1}\r\n\n{\"s\":\"a\"}", uint64(0))
	f.Add("sep= \ns t\na  \"b\nc\"\nd e\n", uint64(0))
	f.Fuzz(func(t *testing.T, text string, seed uint64) { checkBlocks(t, rand.New(rand.NewPCG(seed, 0)), text) })
}

// FuzzMeasure: the cutter ends records where the splitter does, and counts the same lines.
func FuzzMeasure(f *testing.F) {
	f.Add("a,\"b\n\"\"c\" \r\n5\" disk, \"\r\"\rd\n\n", byte(','))
	f.Add("a  \"\n\"\nb\n", byte(' '))
	f.Fuzz(func(t *testing.T, text string, delimiter byte) {
		if delimiter == '"' || delimiter == '\r' || delimiter == '\n' {
			delimiter = ','
		}
		s := &splitter{text: text, in: rowbuild.Failing{Err: io.ErrNoProgress}, maxBytes: len(text)}
		s.delimiter = delimiter
		for want := 1; ; want++ {
			if more, _ := s.next(); !more {
				return
			}
			n, bytes, lines := s.measure(text, want)
			if n != want || bytes != len(text)-len(s.text) || lines != s.lines {
				t.Fatalf("record %d: got %d records, %d bytes, %d lines; want %+v", want, n, bytes, lines, s)
			}
		}
	})
}

func FuzzClassify(f *testing.F) {
	for _, text := range []string{
		"-0", "007", "123456789012345", "9007199254740993", "1.234", "0.12345678901234567", "1.23456789012345678",
		"True", "falſe", "2024-02-29", "2026-02-29",
		"2026-01-31 01:02:03.5", "2026-01-31T01:02:03+00", "2026-01-31T01:02:03.", "2026-01-31 01:02:03+00:00",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, d := range []dialect{{}, {pointMayGroup: true}, {decimalMark: ','}, {decimalMark: '.'}} {
			if got, want := d.classify(text), d.classifyAny(text); got != want {
				t.Errorf("%q in %+v: got kind %d, want %d", text, d, got, want)
			}
		}
	})
}

// The note says whether most values are text. It counts only the values up to the one that is enough text.
func TestEnoughTextInAnyBlock(t *testing.T) {
	for _, numbers := range []int{enoughText, enoughText + 1} {
		text := "s,i\n" + strings.Repeat("1,1\n", numbers) + strings.Repeat("x,1\n", 150) + strings.Repeat("1,1\n", 500)
		for _, rows := range []int{0, 1, 7, 120} {
			got := outcome(t, text, Options{blockRows: rows})
			if strings.Contains(got, `because in has "x" in line 103`) != (numbers > enoughText) {
				t.Errorf("%d numbers, blocks of %d: %.200s", numbers, rows, got)
			}
		}
	}
}

// Invariant 5.
func TestNullsEndABatch(t *testing.T) { synctest.Test(t, testNullsEndABatch) } // no tick ends a block early

func testNullsEndABatch(t *testing.T) {
	var fields []string
	for i := range 200 {
		fields = append(fields, fmt.Sprintf("f%d:decimal(38,0)", i))
	}
	s := schemaOf(t, "i int, n struct<"+strings.Join(fields, ",")+">")
	for header, line := range map[string]string{"i,n\n": "1,\n", "": `{"i":1}` + "\n"} {
		r, batches := pipes(t, Options{}, nil, header+strings.Repeat(line, 6000)), 0
		err := each(r.Rows(t.Context(), s), func(arrow.RecordBatch) error { batches++; return nil })
		if err != nil || batches != 2 || r.Count() != 6000 {
			t.Errorf("%q: %d rows in %d batches, %v", line, r.Count(), batches, err)
		}
	}
}

// stalled is a pipe whose writer neither writes nor ends.
type stalled struct {
	ctx     context.Context
	reached chan struct{}
}

func (s stalled) Read([]byte) (int, error) {
	close(s.reached)
	<-s.ctx.Done()
	return 0, s.ctx.Err()
}

// The input is read ahead. That read must not keep a caller waiting, and its error must not hide an earlier one.
func TestReadingAheadEnds(t *testing.T) { synctest.Test(t, testReadingAheadEnds) }

func testReadingAheadEnds(t *testing.T) {
	errCaller, errDisk := errors.New("the caller failed"), errors.New("the disk failed")
	for header, line := range map[string]string{"i,s\n": "1,a\n", "": `{"i":1}` + "\n"} {
		for _, tt := range []struct {
			second, want string // the second row
			readErr      error  // nil for a pipe that stalls
			visit        func(cancel func()) error
		}{
			{second: line, want: errCaller.Error(), visit: func(func()) error { return errCaller }},
			{second: line, want: context.Canceled.Error(), visit: func(cancel func()) error { cancel(); return nil }},
			{second: "{,\n", want: fmt.Sprint("line ", 2+strings.Count(header, "\n"))},
			{second: "{,\n", want: fmt.Sprint("line ", 2+strings.Count(header, "\n")), readErr: errDisk},
			{second: line, want: errDisk.Error(), readErr: errDisk, visit: func(func()) error { return nil }},
		} {
			reached := make(chan struct{})
			r := NewReader([]Source{{Name: "in", Open: func(ctx context.Context) (io.ReadCloser, error) {
				var end io.Reader = stalled{ctx, reached}
				if tt.readErr != nil {
					end = iotest.ErrReader(tt.readErr)
					close(reached)
				}
				text := header + line + tt.second + strings.Repeat(line, chunkBytes/len(line))
				return io.NopCloser(io.MultiReader(strings.NewReader(text), end)), nil
			}}}, Options{Allocator: arrowtest.Allocator(t), readBytes: 1000, blockRows: 30_000, workers: 4})
			ctx, cancel := context.WithCancel(t.Context())
			err := each(r.Rows(ctx, schemaOf(t, mixedColumns)), func(arrow.RecordBatch) error {
				<-reached
				return tt.visit(cancel)
			})
			if cancel(); !strings.Contains(cmp.Or(err, io.EOF).Error(), tt.want) {
				t.Errorf("%q: got %v, want %s", line, err, tt.want)
			}
		}
	}
}

// A pipe may stay open for long. The rows that it has delivered, and their errors, don't wait for more.
func TestStalledPipeHoldsNothingBack(t *testing.T) { synctest.Test(t, testStalledPipeHoldsNothingBack) }

func testStalledPipeHoldsNothingBack(t *testing.T) {
	errAll := errors.New("all rows have arrived")
	for header, line := range map[string]string{"i,s\n": "1,a\n", "": `{"i":1}` + "\n"} {
		rows := chunkBytes/len(line) + 100 // the header of CSV is looked for in a whole chunk
		lastLine := fmt.Sprint("line ", rows+strings.Count(header, "\n"))
		for last, want := range map[string]string{line: errAll.Error(), "{,\n": lastLine} {
			r := NewReader([]Source{{Name: "in", Open: func(ctx context.Context) (io.ReadCloser, error) {
				text := strings.NewReader(header + strings.Repeat(line, rows-1) + last)
				return io.NopCloser(io.MultiReader(text, stalled{ctx, make(chan struct{})})), nil
			}}}, Options{Allocator: arrowtest.Allocator(t)})
			err := each(r.Rows(t.Context(), schemaOf(t, mixedColumns)), func(arrow.RecordBatch) error {
				if r.Count() == int64(rows) {
					return errAll
				}
				return nil
			})
			if !strings.Contains(cmp.Or(err, io.EOF).Error(), want) {
				t.Errorf("%q: got %v, want %s", last, err, want)
			}
		}
	}
}

// slow is a pipe that pauses before each read, and delivers a few bytes.
type slow struct {
	io.Reader
	r *rand.Rand
}

func (s slow) Read(p []byte) (int, error) {
	time.Sleep(time.Duration(s.r.Int64N(int64(3 * patience))))
	return s.Reader.Read(p[:min(len(p), 1+s.r.IntN(20))])
}

// Invariant 6.
func TestPausesChangeNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, start := schemaOf(t, mixedColumns), strings.Repeat("x", chunkBytes) // the header is read without pauses
		for seed := range uint64(20) {
			r := rand.New(rand.NewPCG(seed, 0))
			first, rest := `{"s":"`+start+"\"}\n", randomJSON(r)
			if seed%2 == 0 {
				first, rest = "s,t\n"+start+",\n", ""
				for range 50 {
					rest += pick(r, cells[0][0]...) + "," + pick(r, cells[0][0]...) + pick(r, "\n", "\r\n", "\r")
				}
				rest += pick(r, "", "1,2,3\n")
			}
			read := func(in io.Reader) (all string) {
				reader := NewReader([]Source{{Name: "in", Open: func(context.Context) (io.ReadCloser, error) {
					return io.NopCloser(io.MultiReader(strings.NewReader(first), in)), nil
				}}}, Options{Note: func(note string) { all += note }})
				rows, err := asJSON(reader.Rows(t.Context(), s))
				if err != nil {
					rows = err.Error()
				}
				return all + strings.Replace(rows, start, "", 1)
			}
			if got, want := read(slow{strings.NewReader(rest), r}), read(strings.NewReader(rest)); got != want {
				t.Errorf("%q:\ngot  %s\nwant %s", rest, got, want)
			}
		}
	})
}

// Invariant 5.
func TestLongRowsAreNotReadFarAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, size := range []int{blockBytes / 4, 2 * blockBytes} {
			line, rows := "1,"+strings.Repeat("x", size)+"\n", 3*aheadBytes/size
			parts, read := []io.Reader{strings.NewReader("i,s\n")}, 0
			for range rows {
				parts = append(parts, strings.NewReader(line))
			}
			r := NewReader([]Source{{Name: "in", Open: func(context.Context) (io.ReadCloser, error) {
				return io.NopCloser(io.MultiReader(parts...)), nil
			}}}, Options{workers: maxWorkers, Progress: func(n int) { read += n }})
			err := each(r.Rows(t.Context(), schemaOf(t, mixedColumns)), func(arrow.RecordBatch) error {
				cutting := blockBytes + 2*len(line) // one more block, and what was read beyond its end
				if synctest.Wait(); read > int(r.Count())*len(line)+aheadBytes+cutting {
					t.Errorf("%d bytes were read for %d rows of %d", read, r.Count(), size)
				}
				return nil
			})
			if err != nil || r.Count() != int64(rows) {
				t.Errorf("%d rows, %v", r.Count(), err)
			}
		}
	})
}
