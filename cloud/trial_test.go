package cloud

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"uuid"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

var trialURL = flag.String("url", "", "TestYourBucket works below a new prefix of this URL, or on a local MinIO")

// The load is bounded by its number of calls, so that its cost is known in advance.
const (
	trialTables  = 3 // open tables that race, as processes would
	trialWriters = 4 // goroutines for each table
	trialRounds  = 10
)

// TestYourBucket runs the contract of stores and a short load against a real service, and prints a report.
func TestYourBucket(t *testing.T) {
	location := *trialURL
	if location == "" {
		credentials(t)
		s := serverNamed(t, "MinIO")
		location = s.table(s.start(t), "trials")
	}
	scheme, _, isURL := strings.Cut(location, "://")
	if !isURL || scheme == "file" {
		t.Fatal("-url must name a remote store, such as s3://BUCKET/PATH")
	}
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt) // so that an interrupted trial cleans up
	defer stop()
	context.AfterFunc(ctx, stop) // a second interrupt ends the process

	prefix := "deltaskip-trial-" + uuid.New().String()
	fmt.Printf("Writing under 1,000 files and 100 MB below the new prefix %s/ of the URL, and deleting them again.\n",
		prefix)
	open := func(t *testing.T, directory string) *Store {
		store, err := Open(t.Context(), urlBelow(location, prefix+directory))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { store.Close() })
		return store
	}
	whole := open(t, "")
	if _, err := filesIn(ctx, whole); err != nil {
		t.Fatalf("nothing was written, because the store can't be listed; check the URL and the credentials: %v", err)
	}

	var report []string
	step := func(name string, run func(t *testing.T)) {
		began := time.Now()
		result := "passed"
		if !t.Run(name, run) {
			result = "FAILED"
		}
		report = append(report, fmt.Sprintf("%-17s %s in %.1f s", name, result, time.Since(began).Seconds()))
	}
	step("contract", func(t *testing.T) {
		storetest.TestStore(t, func(t *testing.T) logstore.Store { return open(t, "/"+uuid.New().String()) })
	})
	step("multipart upload", func(t *testing.T) { checkFilesInParts(t, open(t, "/parts")) })
	var rates string
	step("load", func(t *testing.T) { rates = trialLoad(ctx, t, func() *Store { return open(t, "/table") }) })
	step("cleanup", func(t *testing.T) {
		if err := deleteAllFiles(t.Context(), whole); err != nil {
			t.Errorf("please delete the prefix %s/ by hand: %v", prefix, err)
		}
	})
	fmt.Printf("\nTo report the result, paste this into an issue, with the service and your commit of deltaskip:\n\n"+
		"```\n%s:// with %s on %s/%s\n%s\n%s\n```\n\n",
		scheme, runtime.Version(), runtime.GOOS, runtime.GOARCH, strings.Join(report, "\n"), rates)
}

// urlBelow returns the URL of a directory below a location, with the same parameters.
func urlBelow(location, directory string) string {
	path, query, hasQuery := strings.Cut(location, "?")
	path = strings.TrimSuffix(path, "/") + "/" + directory
	if hasQuery {
		return path + "?" + query
	}
	return path
}

type trialRow struct{ Writer, Round int64 }

// trialLoad lets each writer upsert its own row again and again, checks the rows, and describes the latencies.
func trialLoad(ctx context.Context, t *testing.T, open func() *Store) string {
	definition := deltaskip.Definition{Keys: []string{"writer"}}
	reader, err := deltaskip.CreateFor[trialRow](ctx, open(), definition, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	var tables []*deltaskip.Table
	for range trialTables {
		table, err := deltaskip.Open(ctx, open(), deltaskip.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer table.Close()
		tables = append(tables, table)
	}

	var mu sync.Mutex
	var latencies []time.Duration
	var writers errgroup.Group
	var want []trialRow
	for writer := range int64(trialTables * trialWriters) {
		want = append(want, trialRow{writer, trialRounds - 1})
		writers.Go(func() error {
			for round := range int64(trialRounds) {
				began := time.Now()
				_, err := deltaskip.UpsertRows(ctx, tables[writer%trialTables], []trialRow{{writer, round}}, "writer")
				if err != nil {
					return err
				}
				mu.Lock()
				latencies = append(latencies, time.Since(began))
				mu.Unlock()
			}
			return nil
		})
	}
	if err := writers.Wait(); err != nil {
		t.Fatal(err)
	}

	var got []trialRow
	for row, err := range deltaskip.ScanRows[trialRow](ctx, reader, deltaskip.Query{}) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, row)
	}
	slices.SortFunc(got, func(a, b trialRow) int { return int(a.Writer - b.Writer) })
	if !slices.Equal(got, want) {
		t.Errorf("rows were lost or doubled: got %v, want %v", got, want)
	}
	slices.Sort(latencies)
	return fmt.Sprintf("%d upserts by %d racing tables: median %d ms, slowest %d ms", len(latencies), trialTables,
		latencies[len(latencies)/2].Milliseconds(), slices.Max(latencies).Milliseconds())
}

func filesIn(ctx context.Context, store *Store) (names []string, err error) {
	for entry, err := range store.Walk(ctx, func(string) bool { return false }) {
		if err != nil {
			return nil, err
		}
		names = append(names, entry.Name)
	}
	return names, nil
}

// deleteAllFiles empties a store, and checks that it is empty.
func deleteAllFiles(ctx context.Context, store *Store) error {
	names, err := filesIn(ctx, store)
	if err != nil {
		return err
	}
	var deletions errgroup.Group
	deletions.SetLimit(16)
	for _, name := range names {
		deletions.Go(func() error { return store.Delete(ctx, name) })
	}
	if err := deletions.Wait(); err != nil {
		return err
	}
	fmt.Printf("Deleted %d files.\n", len(names))
	names, err = filesIn(ctx, store)
	if len(names) > 0 {
		return errors.New("files are left, such as " + names[0])
	}
	return err
}
