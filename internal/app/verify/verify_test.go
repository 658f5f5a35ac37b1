package verify

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/logstore"
)

func verifyStore(ctx context.Context, t *testing.T, store logstore.Store, o Options) (*Report, error) {
	s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(ctx, deltalog.SnapshotOptions{})
	if err != nil {
		return nil, err
	}
	defer s.Close()
	o.Source.Table = store
	o.Allocator = arrowtest.Allocator(t)
	o.MaxListed = math.MaxInt
	return Table(ctx, s, o)
}

// falseTable returns a table whose files each have a false maximum, which is also the file's name.
func falseTable(t *testing.T, files int, line bucket.Line) logstore.Store {
	const (
		columns  = `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}}]}`
		protocol = `{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}`
		metadata = `{"metaData":{"id":"t","format":{"provider":"parquet"},"schemaString":%q,"partitionColumns":[]}}`
		stats    = `{"numRecords":2,"minValues":{"id":0},"maxValues":{"id":%d},"nullCount":{"id":0}}`
		add      = `{"add":{"path":"%d","partitionValues":{},"size":%d,"dataChange":true,"stats":%q}}`
	)
	var b bucket.Bucket
	put := func(name string, data []byte) {
		if err := b.Connect(bucket.Line{}).Put(t.Context(), name, data); err != nil {
			t.Fatal(err)
		}
	}
	lines := []string{protocol, fmt.Sprintf(metadata, columns)}
	data := parquettest.FileOf(t, 0, int64(files))
	for i := range files {
		put(fmt.Sprint(i), data)
		lines = append(lines, fmt.Sprintf(add, i, len(data), fmt.Sprintf(stats, i)))
	}
	put("_delta_log/00000000000000000000.json", []byte(strings.Join(lines, "\n")))
	return b.Connect(line)
}

func TestRemoteFilesShareRoundTrips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files = 300
		line := bucket.Line{Trip: 50 * time.Millisecond, Timing: bucket.Exact}
		store := falseTable(t, files, line)
		began := time.Now()
		report, err := verifyStore(t.Context(), t, store, Options{})
		if err != nil || report.FalseFiles != files {
			t.Fatalf("%+v, %v", report, err)
		}
		if trips := int(time.Since(began) / line.Trip); trips > files/20 {
			t.Errorf("%d round trips", trips)
		}
	})
}

func TestSamplesAreUniform(t *testing.T) {
	const files, sampled, runs = 6, 2, 300
	store := falseTable(t, files, bucket.Line{})
	taken := map[string]int{}
	for seed := range uint64(runs) {
		report, err := verifyStore(t.Context(), t, store, Options{Sample: sampled, Seed: seed})
		if err != nil || report.Checked != sampled || report.Files != files {
			t.Fatalf("%+v, %v", report, err)
		}
		for _, f := range report.False {
			taken[f.Logged]++
		}
	}
	const expected = runs * sampled / files
	for i := range files {
		if n := taken[fmt.Sprint(i)]; n < expected*3/4 || n > expected*5/4 {
			t.Errorf("file %d was taken %d times, want about %d", i, n, expected)
		}
	}
}

func TestCancellationGivesNoReport(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o := Options{Progress: func(int64, int64) { cancel() }}
	report, err := verifyStore(ctx, t, falseTable(t, 200, bucket.Line{}), o)
	if report != nil || !errors.Is(err, context.Canceled) {
		t.Errorf("%+v, %v", report, err)
	}
}
