package skipping

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// events has three files of 1,000 ids. In log order, they start at 0, 2000 and 1000. The column "at" is as many
// minutes after the start of 2026 in UTC.
const events = testdata + "/tables/events"

func TestReadsAndZones(t *testing.T) {
	const (
		none = vectorized.None
		some = vectorized.Some
		all  = vectorized.All
	)
	type verdicts = [3]vectorized.Verdict
	const hour = 3600
	early := []string{"at < TIMESTAMP '2026-01-01 10:00:00'"}
	tests := []struct {
		name  string
		reads []string
		zone  *time.Location
		want  verdicts
	}{
		{name: "alternatives", reads: []string{"id = 5", "id >= 2000"}, want: verdicts{some, all, none}},
		{name: "overlap", reads: []string{"id = 5", "id < 1200"}, want: verdicts{all, none, some}},
		{name: "no match", reads: []string{"false", "id < 0"}, want: verdicts{none, none, none}},
		{name: "UTC", reads: early, zone: time.UTC, want: verdicts{some, none, none}},
		{name: "east", reads: early, zone: time.FixedZone("east", 11*hour), want: verdicts{none, none, none}},
		{name: "west", reads: early, zone: time.FixedZone("west", -8*hour), want: verdicts{all, none, some}},
		{name: "unknown zone", reads: early, want: verdicts{some, none, some}},
	}
	_, s := openSnapshot(t, events)
	files := list(t, s, predicate.Env{}, "true")
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var want []conflict.ListedFile
			for i, file := range files {
				file.Verdict = tt.want[i]
				if file.Verdict != none {
					want = append(want, file)
				}
			}
			got := list(t, s, predicate.Env{Zone: tt.zone}, tt.reads...)
			same := func(a, b conflict.ListedFile) bool { return a.Path == b.Path && a.Verdict == b.Verdict }
			if !slices.EqualFunc(got, want, same) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}

func TestMistakesInAListing(t *testing.T) {
	_, s := openSnapshot(t, events)
	tests := []struct {
		name     string
		snapshot *deltalog.Snapshot
		reads    []string
		want     string
	}{
		{name: "no read", snapshot: s, want: "at least one read"},
		{name: "nil snapshot", reads: []string{"true"}, want: "Log.Snapshot"},
		{name: "empty read", snapshot: s, reads: []string{""}, want: "read"},
		{name: "bad SQL", snapshot: s, reads: []string{"id <"}, want: "id <"},
		{name: "unknown column", snapshot: s, reads: []string{"sight = 'a'"}, want: "sight"},
		{name: "unknown column beside true", snapshot: s, reads: []string{"true", "sight = 'a'"}, want: "sight"},
		{name: "quoted name", snapshot: s, reads: []string{`"site" = 'a'`}, want: "`site`"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if err := onlyError(t.Context(), t, tt.snapshot, tt.reads...); !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want an error with %q", err, tt.want)
			}
		})
	}
}

func TestListingWithACanceledContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, dir := range []string{events, filepath.Join(corpus.Dir(t, "skipping"), "ck_only", "table")} {
		_, s := openSnapshot(t, dir)
		if err := onlyError(ctx, t, s, "true"); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: got %v, want context.Canceled", dir, err)
		}
		compareWithSelection(t, s, "true") // the snapshot still works
	}
}

// onlyError returns the error of a listing that must yield nothing else.
func onlyError(ctx context.Context, t *testing.T, s *deltalog.Snapshot, predicates ...string) error {
	t.Helper()
	var errs []error
	for _, err := range conflict.ListFiles(ctx, s, predicate.Env{}, readsOf(predicates)...) {
		errs = append(errs, err)
	}
	if len(errs) != 1 || errs[0] == nil {
		t.Fatalf("got the errors %v, want one error and no file", errs)
	}
	t.Log(errs[0])
	return errs[0]
}

func TestTableWithoutAUsableSchema(t *testing.T) {
	for member, want := range map[string]string{
		``:                    "the table has no schema",
		`"schemaString":" ",`: "the table has no schema",
		`"schemaString":"{",`: "the schemaString of the table's metaData action is not JSON",
	} {
		commit := `{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}` + "\n" +
			`{"metaData":{"id":"t",` + member + `"format":{"provider":"parquet"},"partitionColumns":[]}}` + "\n"
		dir := t.TempDir()
		files := fstest.MapFS{deltalog.Dir + "/00000000000000000000.json": {Data: []byte(commit)}}
		if err := os.CopyFS(dir, files); err != nil {
			t.Fatal(err)
		}
		_, s := openSnapshot(t, dir)
		err := onlyError(t.Context(), t, s, "true")
		if !errors.Is(err, schema.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
