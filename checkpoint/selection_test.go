package checkpoint_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/file"
	pqschema "github.com/apache/arrow-go/v18/parquet/schema"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A statsKind says how an add of a checkpoint has its statistics.
type statsKind int

const (
	bothForms statsKind = iota
	onlyText
	onlyStruct
	noStats
	footerBounds // the text shows that the bounds in the struct prove nothing
	statsKinds
)

// A usedTable describes the checkpoint of a table in use. It has the adds of lateTable between tombstones, in no order.
type usedTable struct {
	rows       int
	kind       func(row int) statsKind
	noStruct   bool // the file lacks the typed columns
	noIndex    bool
	groupRows  int64
	strangeRow int // if positive, this row has an add with a path outside the table
}

func (u usedTable) store(t *testing.T, rng *rand.Rand) logstore.Store {
	t.Helper()
	rows := slices.Repeat([]string{removeRow}, u.rows)
	for i := range rows {
		if rng.IntN(6) > 0 || i == u.strangeRow {
			rows[i] = u.add(rng, i)
		}
	}
	long, text := arrow.PrimitiveTypes.Int64, arrow.BinaryTypes.String
	vector := group("storageType", text, "pathOrInlineDv", text, "offset", arrow.PrimitiveTypes.Int32)
	fields := []any{
		"path", text, "partitionValues", arrow.MapOf(text, text), "size", long, "deletionVector", vector, "stats", text,
	}
	if !u.noStruct {
		bounds := group("id", long, "s", text)
		nulls := group("id", long, "s", long)
		fields = append(fields, "partitionValues_parsed", group("p", text),
			"stats_parsed", group("numRecords", long, "minValues", bounds, "maxValues", bounds, "nullCount", nulls))
	}
	data := parquetFile(t, group("add", group(fields...), "remove", group("path", text)),
		"["+strings.Join(rows, ",")+"]")
	return byArrow(t, storeWith(t, data), u.groupRows, parquet.WithPageIndexEnabled(!u.noIndex),
		parquet.WithDataPageSize(2<<10), parquet.WithBatchSize(20), parquet.WithDictionaryPageSizeLimit(2<<10),
		parquet.WithCompression(compress.Codecs.Snappy))
}

// add returns the add in a row. No other add has its id.
func (u usedTable) add(rng *rand.Rand, row int) string {
	path := fmt.Sprintf("%016x-%d.parquet", rng.Uint64(), row)
	if row > 0 && row == u.strangeRow {
		path = "../" + path
	}
	partition := fmt.Sprintf(`"p%d"`, rng.IntN(100))
	if rng.IntN(200) == 0 {
		partition = "null"
	}
	add := fmt.Sprintf(`"path":%q,"size":%d,"partitionValues":[{"key":"p","value":%s}]`, path, row, partition)
	bounds := fmt.Sprintf(`{"id":%d,"s":"%016x"}`, row*7919%u.rows, rng.Uint64())
	stats := fmt.Sprintf(`"numRecords":2,"minValues":%s,"maxValues":%[1]s,"nullCount":{"id":0,"s":%d}}`,
		bounds, rng.IntN(2))
	kind := u.kind(row)
	switch kind {
	case bothForms, onlyText:
		add += fmt.Sprintf(`,"stats":%q`, "{"+stats)
	case footerBounds:
		add += fmt.Sprintf(`,"stats":%q`, `{"tightBounds":false,`+stats)
	}
	if kind == footerBounds || rng.IntN(10) == 0 {
		add += fmt.Sprintf(`,"deletionVector":{"storageType":"u","pathOrInlineDv":"%020x","offset":1}`, rng.Uint64())
	}
	if !u.noStruct {
		add += fmt.Sprintf(`,"partitionValues_parsed":{"p":%s}`, partition)
	}
	if !u.noStruct && kind != onlyText && kind != noStats {
		add += `,"stats_parsed":{` + stats
	}
	return `{"add":{` + add + `}}`
}

// oneIn returns kinds of which every n-th is odd.
func oneIn(n int, odd statsKind) func(int) statsKind {
	return func(row int) statsKind {
		if row%n == n/2 {
			return odd
		}
		return bothForms
	}
}

// A remoteStore makes files remote, without a delay. It records which bytes are read, apart from the footer.
type remoteStore struct {
	logstore.Store
	mu    sync.Mutex
	reads map[int64]int64 // sizes, by offset
	bytes int64
}

func newRemoteStore(store logstore.Store) *remoteStore {
	return &remoteStore{Store: storetest.Faulty(store, func(storetest.Call) storetest.Fault { return nil })}
}

func (s *remoteStore) OpenTail(ctx context.Context, name string, _ int64) (logstore.File, []byte, error) {
	f, tail, err := logstore.OpenTail(ctx, s.Store, name, 8)
	return &measuredFile{f, s}, tail, err
}

type measuredFile struct {
	logstore.File
	store *remoteStore
}

func (f *measuredFile) ReadAt(p []byte, offset int64) (int, error) {
	f.store.mu.Lock()
	f.store.bytes += int64(len(p))
	if f.store.reads != nil {
		f.store.reads[offset] = max(f.store.reads[offset], int64(len(p)))
	}
	f.store.mu.Unlock()
	return f.File.ReadAt(p, offset)
}

// measure calls f, and returns how many bytes it has read, and how many of these more than once.
func (s *remoteStore) measure(f func()) (bytes, repeated int64) {
	s.bytes, s.reads = 0, map[int64]int64{}
	f()
	repeated = s.bytes
	end := int64(0)
	for _, offset := range slices.Sorted(maps.Keys(s.reads)) {
		next := max(end, offset+s.reads[offset])
		repeated -= next - max(end, offset)
		end = next
	}
	return s.bytes, repeated
}

// survivingAdds selects whole adds as a transaction does.
func survivingAdds(t *testing.T, c *checkpoint.Checkpoint, p *vectorized.Program, s checkpoint.Scan) []*action.Add {
	t.Helper()
	s.Layout, s.Stats.Lines = p.Layout(), true
	var adds []*action.Add
	c.Track(&s, storedadds.Request{Fields: storedadds.Whole})
	for b, err := range c.Batches(t.Context(), s) {
		if err != nil {
			t.Fatal(err)
		}
		columns := b.Columns
		columns.KeepRows(p.Prune()(b))
		for i, add := range columns.Adds {
			if add != nil {
				adds = append(adds, add)
				continue
			}
			lines, err := b.Lines([]int{columns.Row(i)})
			if err != nil {
				t.Fatal(err)
			}
			adds = append(adds, parsedAdd(t, lines[0]))
		}
	}
	return adds
}

func parsedAdd(t *testing.T, line []byte) *action.Add {
	t.Helper()
	a, err := action.Parse(line)
	if err != nil {
		t.Fatal(err)
	}
	return a.(*action.Add)
}

// byLines evaluates a program on the lines of all live adds. It uses nothing of a scan.
func byLines(
	t *testing.T, c *checkpoint.Checkpoint, p *vectorized.Program, seen checkpoint.Seen,
) (adds []*action.Add, live int) {
	t.Helper()
	lines := collect(t, c.Adds(t.Context(), seen))
	builder := colstats.NewBuilder(p.Layout(), colstats.Options{})
	defer builder.Close()
	for _, line := range lines {
		if err := builder.AppendLine(line, new(logline.Line)); err != nil {
			t.Fatal(err)
		}
	}
	b := builder.Flush()
	defer b.Release()
	for row := range colstats.EachSet(p.Prune()(b)) {
		adds = append(adds, parsedAdd(t, lines[row]))
	}
	return adds, len(lines)
}

// everyThird reports files by their paths and vectors together.
func everyThird(path, vector []byte) bool {
	return crc32.Update(crc32.ChecksumIEEE(path), crc32.IEEETable, vector)%3 == 0
}

// Invariants 1 and 2.
func TestEveryRouteSelectsWhatTheLinesSay(t *testing.T) {
	questions := []string{
		"id < 30", "id > 30", "p = 'p7'", "p IS NULL OR id = 5", "p = 'p7' AND id < 1000 AND s > '4'",
		"p < 'p5' AND s < '1'", "s IS NULL AND id < 60", "p = 'none' AND id > 0",
	}
	for seed := range allcases.Share[uint64](1, 8) {
		rng := rand.New(rand.NewPCG(seed, 1))
		kinds := make([]statsKind, 2500)
		oddShare, oddKinds := []int{2, 50, 500}[seed%3], statsKinds-statsKind(seed%2)
		for row := range kinds {
			if rng.IntN(oddShare) == 0 {
				kinds[row] = statsKind(rng.IntN(int(oddKinds)))
			}
		}
		store := usedTable{
			rows: len(kinds), kind: func(row int) statsKind { return kinds[row] },
			noStruct: seed%4 == 3, noIndex: seed%5 == 2, groupRows: 1100 + rng.Int64N(1500),
		}.store(t, rng)
		for _, route := range []string{"local", "remote", "little ahead"} {
			t.Run(fmt.Sprint(route, "/seed=", seed), func(t *testing.T) {
				defer checkpoint.ReadInSmallPieces(4 << 10)()
				c := opened(t, store)
				scanned := c
				if route != "local" {
					scanned = opened(t, newRemoteStore(store))
				}
				if route == "little ahead" { // so no chunk without a page index is requested as a whole
					scanned.SetAheadBytes(1)
				}
				for _, i := range rng.Perm(len(questions))[:2] {
					checkRoutes(t, c, scanned, questions[i], nil)
					checkRoutes(t, c, scanned, questions[i], everyThird)
				}
			})
		}
	}
}

// checkRoutes compares all kinds of scans of a checkpoint with the lines of its local twin.
func checkRoutes(t *testing.T, local, c *checkpoint.Checkpoint, sql string, seen checkpoint.Seen) {
	t.Helper()
	p := compile(t, lateTable(t), sql)
	adds, live := byLines(t, local, p, seen)
	var paths []string
	for _, add := range adds {
		paths = append(paths, add.Path)
	}
	census := p.Census()
	left := &checkpoint.Left{Layout: census.Layout(), Take: census.Count}
	var counted checkpoint.Report
	for name, s := range map[string]checkpoint.Scan{
		"all":       {},
		"pruned":    {Prune: p.Prune()},
		"announced": {Prune: p.Prune(), Paths: true},
		"counted":   {Prune: p.Prune(), Paths: true, Left: left, Report: &counted},
	} {
		s.Seen = seen
		if got := survivors(t, c, p, s); !slices.Equal(got, paths) {
			t.Errorf("%s, %s: %d files, want %d", sql, name, len(got), len(paths))
		}
	}
	if got := counted.Adds.Load() + census.Stats().Considered; got != int64(live) {
		t.Errorf("%s: %d files were counted, want %d", sql, got, live)
	}
	if got := survivingAdds(t, c, p, checkpoint.Scan{Seen: seen, Prune: p.Prune()}); !reflect.DeepEqual(got, adds) {
		t.Errorf("%s: %d whole adds differ from the %d lines", sql, len(got), len(adds))
	}
}

// A caller that counts gets excluded adds, too. Their texts aren't read, so their structs must not count either.
func TestAnExcludedAddHasNoDoubtfulFacts(t *testing.T) {
	const rows = 2000
	u := usedTable{rows: rows, groupRows: rows, kind: func(int) statsKind { return footerBounds }}
	c := opened(t, u.store(t, rand.New(rand.NewPCG(1, 2))))
	p := compile(t, lateTable(t), "p < 'p5' AND id < 100")
	left := &checkpoint.Left{Take: func(*colstats.Batch) error { return nil }}
	adds := 0
	for b, err := range c.Batches(t.Context(), checkpoint.Scan{Layout: p.Layout(), Prune: p.Prune(), Left: left}) {
		if err != nil {
			t.Fatal(err)
		}
		adds += b.Len()
		for i, d := range p.Layout().Demands {
			if bounded := slices.Collect(colstats.EachSet(b.Facts(i).Bounded)); !d.Column.Partition && bounded != nil {
				t.Errorf("%d adds have bounds of %s", len(bounded), d.Column)
			}
		}
	}
	if adds < rows/2 {
		t.Errorf("only %d adds were yielded", adds)
	}
}

// Invariant 3.
func TestLaterCommitsCostOnlyTheSurvivors(t *testing.T) {
	for _, noStruct := range []bool{false, true} {
		u := usedTable{rows: 3000, groupRows: 2000, kind: oneIn(500, noStats), noStruct: noStruct}
		c := opened(t, u.store(t, rand.New(rand.NewPCG(1, 2))))
		for _, sql := range []string{"id < 20", "p = 'p7'", "p < 'p2' AND id < 200"} {
			p := compile(t, lateTable(t), sql)
			all, _ := byLines(t, c, p, nil)
			var asked atomic.Int64
			seen := func(path, vector []byte) bool {
				asked.Add(1)
				return everyThird(path, vector)
			}
			var report checkpoint.Report
			got := survivors(t, c, p, checkpoint.Scan{Seen: seen, Prune: p.Prune(), Report: &report})
			if len(got) == 0 || asked.Load() != int64(len(all)) || report.Adds.Load() != int64(len(got)) {
				t.Errorf("%s: %d paths were read for %d survivors, and %d adds yielded for %d live ones",
					sql, asked.Load(), len(all), report.Adds.Load(), len(got))
			}
			if last := fmt.Sprintf("\n%d after later commits", len(got)); !strings.HasSuffix(report.String(), last) {
				t.Errorf("%s: the report is\n%s", sql, &report)
			}
		}
	}
}

func TestAPathOutsideTheTableIsNeverReturned(t *testing.T) {
	const rows, strange = 2000, 1234
	u := usedTable{rows: rows, groupRows: rows, kind: oneIn(500, noStats), strangeRow: strange}
	c := opened(t, u.store(t, rand.New(rand.NewPCG(1, 2))))
	p := compile(t, lateTable(t), fmt.Sprint("id = ", strange*7919%rows))
	for _, s := range []checkpoint.Scan{{Paths: true}, {Seen: everyThird}, {Stats: colstats.Options{Lines: true}}} {
		s.Layout, s.Prune = p.Layout(), p.Prune()
		c.Track(&s, storedadds.Request{Fields: storedadds.Whole})
		if err := iterationError(c.Batches(t.Context(), s)); !errors.Is(err, action.ErrOutside) {
			t.Errorf("%+v: %v", s, err)
		}
	}
}

// Invariant 4.
func TestARepeatedPathCannotFillTheMemory(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	const adds, pathBytes = 1000, 300 << 10
	path := parquet.ByteArray(strings.Repeat("x", pathBytes))
	optional := parquet.Repetitions.Optional
	add := pqschema.MustGroup(pqschema.NewGroupNode("add", optional,
		pqschema.FieldList{pqschema.NewByteArrayNode("path", optional, -1)}, -1))
	root := pqschema.MustGroup(pqschema.NewGroupNode("root", parquet.Repetitions.Required, pqschema.FieldList{add}, -1))
	var data bytes.Buffer
	w := file.NewParquetWriter(&data, root)
	group, err := w.AppendRowGroupChecked()
	if err != nil {
		t.Fatal(err)
	}
	column, err := group.NextColumn()
	if err != nil {
		t.Fatal(err)
	}
	paths, levels := slices.Repeat([]parquet.ByteArray{path}, adds), slices.Repeat([]int16{2}, adds)
	_, err = column.(*file.ByteArrayColumnChunkWriter).WriteBatch(paths, levels, nil)
	if err = errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	c := opened(t, storeWith(t, data.Bytes()))
	err = iterationError(c.Batches(t.Context(), checkpoint.Scan{Seen: func(_, _ []byte) bool { return false }}))
	if !errors.Is(err, checkpoint.ErrCorrupt) || !strings.Contains(err.Error(), "paths of more than") {
		t.Errorf("a file of %d bytes: %v", data.Len(), err)
	}
}

// Only Seen makes a scan drop the adds that Prune excludes. Prune gets paths like any other caller.
func TestAnnouncingPathsKeepsTheBatches(t *testing.T) {
	u := usedTable{rows: 2000, groupRows: 2000, kind: oneIn(500, onlyText)}
	c := opened(t, u.store(t, rand.New(rand.NewPCG(1, 2))))
	p := compile(t, lateTable(t), "id < 20")
	var named atomic.Int64
	prune := func(b *colstats.Batch) []uint64 {
		if path, err := b.Path(0); err == nil && strings.HasSuffix(path, ".parquet") {
			named.Add(1)
		}
		return p.Prune()(b)
	}
	got, want := counts(t, c, p, checkpoint.Scan{Prune: prune, Paths: true}), counts(t, c, p, checkpoint.Scan{})
	if got != want || named.Load() == 0 {
		t.Errorf("got %+v, want %+v; Prune had paths in %d calls", got, want, named.Load())
	}
}

// A fallback must not need the paths of excluded adds, whose pages may be the damaged ones.
func TestOnlyDeliveredAddsAreReadAgain(t *testing.T) {
	defer checkpoint.ReadInSmallPieces(4 << 10)()
	store := usedTable{rows: 3000, groupRows: 3000, kind: oneIn(500, onlyText)}.store(t, rand.New(rand.NewPCG(1, 2)))
	p := compile(t, lateTable(t), "id < 40")
	for _, c := range []*checkpoint.Checkpoint{opened(t, store), opened(t, newRemoteStore(store))} {
		scan := checkpoint.Scan{Seen: everyThird, Prune: p.Prune()}
		eachDelivered := c.Track(&scan, storedadds.Request{})
		want := survivors(t, c, p, scan)
		var got []string
		err := eachDelivered(t.Context(), func(path, _ []byte) { got = append(got, string(path)) })
		slices.Sort(got)
		slices.Sort(want)
		if err != nil || len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("%d files were read again, and %d delivered: %v", len(got), len(want), err)
		}
	}
}

// Invariant 3. A request may span a gap between two pages, so the texts are several times as large as such a gap.
func TestAnOddAddCostsOnePage(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	const rows = 15_000
	defer checkpoint.ReadInSmallPieces(1 << 30)()
	p := compile(t, lateTable(t), "id < 20")
	download := func(kind statsKind, scan func(*checkpoint.Checkpoint)) int64 {
		u := usedTable{rows: rows, groupRows: rows, kind: oneIn(rows/2, kind)}
		store := newRemoteStore(u.store(t, rand.New(rand.NewPCG(1, 2))))
		c := opened(t, store)
		counts(t, c, compile(t, lateTable(t), "true"), checkpoint.Scan{}) // reads the page indexes
		bytes, _ := store.measure(func() { scan(c) })
		return bytes
	}
	all := func(c *checkpoint.Checkpoint) { counts(t, c, p, checkpoint.Scan{}) }
	usual := download(bothForms, all)
	for _, kind := range []statsKind{onlyText, noStats} {
		if odd := download(kind, all); odd > usual+usual/4 {
			t.Errorf("%d bytes with two adds of kind %d, and %d without", odd, kind, usual)
		}
	}
}

// Only the gaps that a request spans may have been downloaded before.
func TestWholeAddsDownloadNoPageTwice(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	defer checkpoint.ReadInSmallPieces(1 << 30)()
	for name, u := range map[string]usedTable{
		"both":   {kind: oneIn(500, noStats)},
		"text":   {kind: oneIn(500, noStats), noStruct: true},
		"struct": {kind: func(int) statsKind { return onlyStruct }},
	} {
		u.rows, u.groupRows = 12_000, 12_000
		store := newRemoteStore(u.store(t, rand.New(rand.NewPCG(1, 2))))
		c := opened(t, store)
		p := compile(t, lateTable(t), "id < 3000")
		var adds []*action.Add
		bytes, repeated := store.measure(func() {
			adds = survivingAdds(t, c, p, checkpoint.Scan{Seen: everyThird, Prune: p.Prune()})
		})
		if len(adds) == 0 || repeated > bytes/10 {
			t.Errorf("%s: %d of %d bytes were downloaded again, for %d adds", name, repeated, bytes, len(adds))
		}
	}
}
