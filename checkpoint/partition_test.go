package checkpoint_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/vectorized"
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
	describeAll := func(batches func(func(*colstats.Batch, error) bool)) (lines []string) {
		for b, err := range batches {
			if err != nil {
				t.Fatal(err)
			}
			lines = append(lines, describe(t, b)...)
		}
		return lines
	}
	all := describeAll(colstats.Batches(layout, slices.Values(files), colstats.Options{}))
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
		if !slices.Equal(describeAll(c.Batches(t.Context(), scan)), all) {
			t.Errorf("%s: the facts differ", name)
		}
		scan.Seen = endsInSeven
		if !slices.Equal(describeAll(c.Batches(t.Context(), scan)), unseen) {
			t.Errorf("%s: the facts differ with Seen", name)
		}
	}
}

func TestATypedNullIsNULLOnlyIfItsTextIs(t *testing.T) {
	text := arrow.BinaryTypes.String
	add := group("path", text, "partitionValues", arrow.MapOf(text, text),
		"partitionValues_parsed", group("p", text, "q", arrow.PrimitiveTypes.Int32))
	row := func(textOfP, textOfQ, p, q string) string {
		return fmt.Sprintf(`{"add":{"path":"f","partitionValues":[{"key":"p","value":%s},{"key":"q","value":%s}],`+
			`"partitionValues_parsed":{"p":%s,"q":%s}}}`, textOfP, textOfQ, p, q)
	}
	usual := []string{row(`"a"`, `"1"`, `"a"`, "1"), removeRow, row("null", "null", "null", "null")}
	for name, tt := range map[string]struct {
		last    string
		matches int
	}{
		"all texts are parsed":           {row(`"a"`, `"7"`, `"a"`, "7"), 1},
		"a key is missing":               {strings.Replace(row(`"a"`, "null", `"a"`, "null"), `"q"`, `"z"`, 1), 1},
		"only NULLs":                     {row(`"a"`, "null", `"a"`, "null"), 0},
		"a text isn't parsed":            {row(`"a"`, `"7"`, `"a"`, "null"), 1},
		"beside another column's NULL":   {row("null", `"7"`, "null", "null"), 1},
		"beside the NULL of a third key": {row(`"a"`, `"7"},{"key":"z","value":null`, `"a"`, "null"), 1},
	} {
		c := checkpointOfRows(t, add, append(slices.Repeat(usual, 200), tt.last))
		program := compile(t, lateTable(t), "q = 7")
		matches := 0
		for b, err := range c.Batches(t.Context(), checkpoint.Scan{Layout: program.Layout()}) {
			if err != nil {
				t.Fatal(err)
			}
			result, err := program.Eval(b, new(vectorized.Scratch))
			if err != nil {
				t.Fatal(err)
			}
			matches += len(slices.Collect(colstats.EachSet(result.May)))
		}
		if matches != tt.matches {
			t.Errorf("%s: %d files may match, want %d", name, matches, tt.matches)
		}
	}
}
