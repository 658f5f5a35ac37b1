package datafile

import (
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/schema"
)

// TestStatisticsBesideThoseOfDeltaRS compares our statistics with those that delta-rs logs for the same rows.
func TestStatisticsBesideThoseOfDeltaRS(t *testing.T) {
	data, err := os.ReadFile(filepath.Join("testdata", "delta-rs-1.6.6.json"))
	if err != nil {
		t.Fatal(err)
	}
	var logged map[string]map[string]json.RawMessage
	if err := json.Unmarshal(data, &logged); err != nil {
		t.Fatal(err)
	}
	compared := 0
	for name, files := range logged {
		if len(files) == 0 {
			continue // the data files are not kept
		}
		for _, f := range writtenFiles(t, filepath.Join("testdata", "spark-4.1", name)) {
			file, err := action.FileName(f.add.Path)
			if err != nil {
				t.Fatal(err)
			}
			add, err := f.table.AddFile(t.Context(), f.store, file, FileOptions{PartitionValues: logical(f)})
			if err != nil {
				t.Fatal(err)
			}
			ours, theirs := colstats.Statistics(add.Stats), colstats.Statistics(files[f.add.Path])
			for _, c := range f.table.schema.StatisticsColumns() {
				for _, member := range []string{"minValues", "maxValues", "nullCount"} {
					a, b := ours.Value(member, c.Physical...), theirs.Value(member, c.Physical...)
					if len(a) == 0 || len(b) == 0 || string(b) == "null" {
						continue // delta-rs has no counts of lists and binary values, and no NaN
					}
					compared++
					if ok := string(a) == string(b) ||
						member != "nullCount" && sameBound(t, c.Type.Kind, string(a), string(b)); !ok {
						t.Errorf("%s/%s: %s of %s is %s, delta-rs has %s", name, file, member, c, a, b)
					}
				}
			}
		}
	}
	if compared < 500 {
		t.Errorf("only %d statistics were compared", compared)
	}
}

// sameBound reports whether two texts are bounds of the same rows, ours first.
func sameBound(t *testing.T, kind schema.Kind, a, b string) bool {
	switch kind {
	case schema.Double, schema.Float:
		x, err := strconv.ParseFloat(a, 64)
		y, err2 := strconv.ParseFloat(b, 64)
		return err == nil && err2 == nil && (x == y || kind == schema.Float && float32(x) == float32(y))
	case schema.Decimal: // delta-rs rounds them, and cuts those without a scale to the range of a 64-bit integer
		x, err := strconv.ParseFloat(a, 64)
		y, err2 := strconv.ParseFloat(b, 64)
		return err == nil && err2 == nil &&
			(math.Abs(x-y) <= math.Abs(x)*1e-15 || math.Abs(y) == 1<<63 && math.Abs(x) > 1<<63)
	case schema.Timestamp, schema.TimestampNTZ: // ours are rounded outwards to milliseconds
		x, err := time.Parse(`"2006-01-02T15:04:05.999"`, strings.Replace(a, "Z", "", 1))
		y, err2 := time.Parse(`"2006-01-02 15:04:05.999999999"`, b)
		return err == nil && err2 == nil && x.Sub(y).Abs() <= time.Millisecond
	case schema.String: // delta-rs cuts them at 64 bytes, and then raises the last character of a maximum
		x, y := parse(t, a).(string), parse(t, b).(string)
		for _, text := range []*string{&x, &y} {
			_, n := utf8.DecodeLastRuneInString(*text)
			*text = (*text)[:len(*text)-n]
		}
		return min(len(x), len(y)) >= 4 && (strings.HasPrefix(x, y) || strings.HasPrefix(y, x))
	}
	return false
}
