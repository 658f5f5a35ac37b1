package checkpoint_test

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// randomPartitions returns an add of lateTable, and its row in a checkpoint. The keys are in random order and may be
// missing. Some rows also have a typed value of p.
func randomPartitions(rng *rand.Rand, i int) (f colstats.File, row string) {
	f = colstats.File{Path: fmt.Sprint(i, ".parquet"), PartitionValues: map[string]*string{}}
	var entries []string
	typed := "null"
	keys := []string{"p", "q", "a", "pp", "z"}
	for _, k := range rng.Perm(len(keys))[:rng.IntN(len(keys)+1)] {
		value := new(fmt.Sprint(rng.IntN(1 + i/10))) // more and more distinct values
		text := fmt.Sprintf("%q", *value)
		switch rng.IntN(10) {
		case 0:
			value, text = nil, "null"
		case 1:
			value, text = new(""), `""`
		}
		f.PartitionValues[keys[k]] = value
		entries = append(entries, fmt.Sprintf(`{"key":%q,"value":%s}`, keys[k], text))
		if keys[k] == "p" && rng.IntN(4) > 0 {
			typed = text
		}
	}
	return f, fmt.Sprintf(`{"add":{"path":%q,"partitionValues":[%s],"partitionValues_parsed":{"p":%s}}}`,
		f.Path, strings.Join(entries, ","), typed)
}

func TestPartitionValuesEqualThoseOfTheAdds(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var files []colstats.File
	rows := slices.Repeat([]string{removeRow}, 6000)
	for i := range rows {
		if rng.IntN(5) > 0 {
			f, row := randomPartitions(rng, i)
			files = append(files, f)
			rows[i] = row
		}
	}
	layout := compile(t, lateTable(t), "p = '1' AND q = 1").Layout()
	all := describeAll(t, colstats.Batches(layout, slices.Values(files), colstats.Options{}))
	unseen := slices.DeleteFunc(slices.Clone(all), func(line string) bool { return strings.Contains(line, "7.parq") })

	text := arrow.BinaryTypes.String
	add := group("path", text, "partitionValues", arrow.MapOf(text, text), "partitionValues_parsed", group("p", text))
	for name, props := range map[string][]parquet.WriterProperty{
		"dictionary":  nil,
		"overflowing": overflowing,
		"plain":       {parquet.WithDictionaryDefault(false)},
	} {
		c := checkpointOfRows(t, add, rows, props...)
		scan := checkpoint.Scan{Layout: layout}
		if !slices.Equal(describeAll(t, c.Batches(t.Context(), scan)), all) {
			t.Errorf("%s: the facts differ", name)
		}
		scan.Seen = endsInSeven
		if !slices.Equal(describeAll(t, c.Batches(t.Context(), scan)), unseen) {
			t.Errorf("%s: the facts differ with Seen", name)
		}
	}
}

func describeAll(t *testing.T, batches iter.Seq2[*colstats.Batch, error]) (lines []string) {
	t.Helper()
	for b, err := range batches {
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, describe(t, b)...)
	}
	return lines
}

// A partitionKind has the partition values of an add, and the keys whose texts the writer didn't parse.
type partitionKind struct {
	texts    map[string]*string // nil for a tombstone
	unparsed string
}

func (k partitionKind) row(columns []string) string {
	if k.texts == nil {
		return tombstone
	}
	var entries, typed []string
	for _, key := range slices.Sorted(maps.Keys(k.texts)) {
		value := "null"
		if k.texts[key] != nil {
			value = fmt.Sprintf("%q", *k.texts[key])
		}
		entries = append(entries, fmt.Sprintf(`{"key":%q,"value":%s}`, key, value))
		if slices.Contains(columns, key) && key != k.unparsed {
			typed = append(typed, fmt.Sprintf("%q:%s", key, value))
		}
	}
	return fmt.Sprintf(`"partitionValues":[%s],"partitionValues_parsed":{%s}`,
		strings.Join(entries, ","), strings.Join(typed, ","))
}

// The reader compares the null counts of a row group, in which the oddities of two adds may cancel each other.
func TestATypedNullIsNULLOnlyIfItsTextIs(t *testing.T) {
	type texts = map[string]*string
	day, oldCalendar := new("2024-01-07"), new("1500-01-07")
	pairs := pairsOf([]partitionKind{
		{},
		{texts: texts{}},
		{texts: texts{"q": day}},
		{texts: texts{"q": day}, unparsed: "q"},
		{texts: texts{"z": nil}},
		{texts: texts{"q": day, "p": day}},
		{texts: texts{"q": day, "p": day}, unparsed: "q"},
		{texts: texts{"q": oldCalendar, "p": day}},
		{texts: texts{"q": nil, "p": nil}},
		{texts: texts{"q": day, "p": nil}, unparsed: "q"},
		{texts: texts{"q": day, "p": day, "z": nil}, unparsed: "q"},
		{texts: texts{"p": day, "z": nil}},
	})
	checkTypedPartitions(t, pairs, []string{"q"})
	checkTypedPartitions(t, pairs, []string{"p", "q"})
	checkTypedPartitions(t, pairs, []string{"p", "q"}, parquet.WithStatsFor("add.partitionValues_parsed.p", false))
	checkTypedPartitions(t, pairs, []string{"p", "q"}, parquet.WithDictionaryDefault(false))
}

// A full dictionary lacks the keys of later pages.
func TestAKeyBeyondTheDictionaryHidesNoMissingKey(t *testing.T) {
	type texts = map[string]*string
	day := new("2024-01-07")
	kinds := []partitionKind{
		{texts: texts{"q": day}},
		{texts: texts{"z": nil}},
	}
	checkTypedPartitions(t, kinds, []string{"q"},
		parquet.WithDictionaryPageSizeLimit(1), parquet.WithBatchSize(1), parquet.WithDataPageSize(1))
}

func TestATypedNullWithoutAMapMayBeNULL(t *testing.T) {
	add := withoutField(addWithBounds(arrow.PrimitiveTypes.Int64), "partitionValues")
	store := storeOfKinds(t, add, []string{`"partitionValues_parsed":{"p":null}`})
	checkFirstSurvives(t, newRemoteStore(store), "long", "p IS NULL")
}

// The writer's zone may differ from the reader's.
func TestTheTextOfATimestampOutweighsItsTypedValue(t *testing.T) {
	const fields = `[{"name":"id","type":"long"},{"name":"p","type":"timestamp"}]`
	table, err := schema.Parse(`{"type":"struct","fields":`+fields+`}`, []string{"p"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	text := arrow.BinaryTypes.String
	typed := group("p", arrow.FixedWidthTypes.Timestamp_us)
	add := group("path", text, "partitionValues", arrow.MapOf(text, text), "partitionValues_parsed", typed)
	const noon, evening = "2024-01-07T12:00:00Z", "2024-01-07T20:00:00Z"
	store := storeOfKinds(t, add, []string{inPartition(noon, evening), inPartition(evening, noon)})
	c := opened(t, byArrow(t, store, 1, keepDictionaries))
	p := compile(t, table, "p = TIMESTAMP '"+noon+"'")
	if got := survivors(t, c, p, checkpoint.Scan{Prune: p.Prune()}); !slices.Equal(got, []string{"0"}) {
		t.Errorf("%v survive", got)
	}
}

// Without a codec, Arrow drops small dictionaries.
var keepDictionaries = parquet.WithCompression(compress.Codecs.Snappy)

// checkTypedPartitions compares the facts of q in row groups of two rows with those of the texts alone.
func checkTypedPartitions(t *testing.T, kinds []partitionKind, columns []string, o ...parquet.WriterProperty) {
	t.Helper()
	const fields = `[{"name":"id","type":"long"},{"name":"p","type":"date"},{"name":"q","type":"date"}]`
	table, err := schema.Parse(`{"type":"struct","fields":`+fields+`}`, columns, nil)
	if err != nil {
		t.Fatal(err)
	}
	var rows []string
	var files []colstats.File
	for i, kind := range kinds {
		rows = append(rows, kind.row(columns))
		if kind.texts != nil {
			files = append(files, colstats.File{Path: fmt.Sprint(i), PartitionValues: kind.texts})
		}
	}
	var typed []any
	for _, column := range columns {
		typed = append(typed, column, arrow.FixedWidthTypes.Date32)
	}
	text := arrow.BinaryTypes.String
	add := group("path", text, "partitionValues", arrow.MapOf(text, text), "partitionValues_parsed", group(typed...))
	o = append(o, keepDictionaries)
	c := opened(t, newRemoteStore(inTheOldCalendar(t, storeOfKinds(t, add, rows), 2, o...)))

	layout := compile(t, table, "q = '2024-01-07'").Layout()
	got := describeAll(t, c.Batches(t.Context(), checkpoint.Scan{Layout: layout}))
	for i, want := range describeAll(t, colstats.Batches(layout, slices.Values(files), colstats.Options{})) {
		if got[i] != want {
			t.Errorf("typed columns %v: got %s, want %s", columns, got[i], want)
		}
	}
}

// inTheOldCalendar is like byArrow, and adds the mark of Spark that makes dates before 1582 ambiguous.
func inTheOldCalendar(t *testing.T, store logstore.Store, groupRows int64, o ...parquet.WriterProperty) logstore.Store {
	rows, err := pqarrow.ReadTable(t.Context(), bytes.NewReader(bytesOf(t, store)), nil,
		pqarrow.ArrowReadProperties{}, memory.DefaultAllocator)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Release()
	var file bytes.Buffer
	properties := parquet.NewWriterProperties(o...)
	w, err := pqarrow.NewFileWriter(rows.Schema(), &file, properties, pqarrow.DefaultWriterProps())
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(
		w.AppendKeyValueMetadata("org.apache.spark.legacyDateTime", ""),
		w.WriteTable(rows, groupRows),
		w.Close())
	if err != nil {
		t.Fatal(err)
	}
	return storeWith(t, file.Bytes())
}

// Two adds have three entries, so one byte has the repetition levels of the keys, and one those of the values.
func TestMapsWithDamagedLevelsAreRefused(t *testing.T) {
	const (
		header       = "\x02\x00\x00\x00\x03" // two bytes follow, with one group of packed bits
		firstHasTwo  = 0b010
		secondHasTwo = 0b100
	)
	text := arrow.BinaryTypes.String
	data := bytesOf(t, storeOfKinds(t, group("path", text, "partitionValues", arrow.MapOf(text, text)), []string{
		`"partitionValues":[{"key":"p","value":"a"},{"key":"q","value":"1"}]`,
		`"partitionValues":[{"key":"p","value":"b"}]`,
	}))
	levels := append([]byte(header), firstHasTwo)
	ofKeys := &data[bytes.Index(data, levels)+len(header)]
	ofValues := &data[bytes.LastIndex(data, levels)+len(header)]
	scan := checkpoint.Scan{Layout: compile(t, lateTable(t), "p = 'a'").Layout()}
	for pair := range slices.Chunk(pairsOf([]byte{1, 2, 3, 4, 5, 6, 7}), 2) {
		*ofKeys, *ofValues = pair[0], pair[1]
		want := checkpoint.ErrCorrupt
		if *ofKeys == *ofValues && (*ofKeys == firstHasTwo || *ofKeys == secondHasTwo) {
			want = nil
		}
		if err := iterationError(opened(t, storeWith(t, data)).Batches(t.Context(), scan)); !errors.Is(err, want) {
			t.Errorf("the levels %03b: got %v, want %v", pair, err, want)
		}
	}
}
