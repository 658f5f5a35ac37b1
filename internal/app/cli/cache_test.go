package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/workload"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

type distantTable struct{ *storetest.DistantStore }

func (distantTable) Close() error { return nil }

// The second command with --cache reads _last_checkpoint and lists the log. During the listing, it opens the checkpoint
// and its commit.
func TestCache(t *testing.T) {
	near := &storetest.Mem{}
	if err := (workload.Workload{Adds: 2000}).WriteCheckpoint(t.Context(), near, checkpoint.WriteOptions{},
		nil); err != nil {
		t.Fatal(err)
	}
	distant := storetest.Distant(near)
	open := func(context.Context, string, []string) (base.Store, error) { return distantTable{distant}, nil }
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) { askTwice(t, distant, open, dir) })
}

func askTwice(t *testing.T, distant *storetest.DistantStore, open base.OpenStore, dir string) {
	var answers []string
	for i := range 2 {
		_, sent := distant.Trips(func() {
			var stdout, stderr bytes.Buffer
			args := []string{"files", "s3://bucket/table?region=x", "--where", "id < 5000", "--cache", dir}
			if code := run(context.Background(), open, args, &stdout, &stderr); code != exitDone {
				t.Fatal(code, stderr.String())
			}
			answers = append(answers, stdout.String())
		})
		if i > 0 && len(sent) > 4 {
			t.Errorf("%d requests: %v", len(sent), sent)
		}
	}
	if answers[0] != answers[1] || answers[0] == "" {
		t.Errorf("got %s, then %s", answers[0], answers[1])
	}
}

func TestCacheRows(t *testing.T) {
	distant := storetest.Distant(&storetest.Mem{})
	open := func(context.Context, string, []string) (base.Store, error) { return distantTable{distant}, nil }
	dir := t.TempDir()
	var text strings.Builder
	text.WriteString("id,v\n")
	for id := range 60_000 {
		fmt.Fprintf(&text, "%d,%x\n", id, uint64(id)*0x9e3779b97f4a7c15)
	}
	all, one := filepath.Join(dir, "all.csv"), filepath.Join(dir, "one.csv")
	if err := errors.Join(os.WriteFile(all, []byte(text.String()), 0o600),
		os.WriteFile(one, []byte("id,v\n7,x\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	command := func(want int, args ...string) {
		synctest.Test(t, func(t *testing.T) {
			var out bytes.Buffer
			if code := run(context.Background(), open, args, &out, &out); code != want {
				t.Fatal(code, out.String())
			}
		})
	}
	const table = "s3://bucket/table"
	command(exitDone, "append", table, all, "--create")
	command(exitUsage, "upsert", table, one, "--key", "id", "--cache-rows")
	command(exitDone, "upsert", table, one, "--key", "id", "--cache-rows", "--cache", dir)
	if kept, err := os.ReadDir(filepath.Join(dir, "rows")); err != nil || len(kept) == 0 {
		t.Error(kept, err)
	}
}

// A remoteTable runs commands on a table in a simulated bucket.
type remoteTable struct {
	t               *testing.T
	store           *bucket.Connection
	checkpointBytes atomic.Int64 // that were read
}

const remoteURL = "s3://bucket/table"

type closingConnection struct{ *bucket.Connection }

func (closingConnection) Close() error { return nil }

// newRemoteTable returns a table with a checkpoint and a later commit, and a file with a row for it.
func newRemoteTable(t *testing.T) (r *remoteTable, rows string) {
	r = &remoteTable{t: t}
	r.store = (&bucket.Bucket{}).Connect(bucket.Line{Sent: func(op bucket.Op, name string, bytes int64) {
		if strings.Contains(name, ".checkpoint.") && op != bucket.Put && op != bucket.PutIfAbsent {
			r.checkpointBytes.Add(bytes)
		}
	}})
	rows = filepath.Join(t.TempDir(), "rows.csv")
	if err := os.WriteFile(rows, []byte("id,v\n7,x\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	r.run("append", remoteURL, rows, "--create")
	r.run("append", remoteURL, rows)
	r.run("checkpoint", remoteURL)
	r.run("append", remoteURL, rows)
	return r, rows
}

// run runs a command that must succeed. It returns the warnings, and how many bytes of checkpoints were downloaded.
func (r *remoteTable) run(args ...string) (warnings string, downloaded int64) {
	r.t.Helper()
	open := func(context.Context, string, []string) (base.Store, error) { return closingConnection{r.store}, nil }
	var stdout, stderr bytes.Buffer
	if code := run(r.t.Context(), open, args, &stdout, &stderr); code != exitDone {
		r.t.Fatal(args, code, stderr.String())
	}
	return stderr.String(), r.checkpointBytes.Swap(0)
}

func TestACacheThatCannotBeMadeIsOneWarning(t *testing.T) {
	r, file := newRemoteTable(t)
	for _, args := range [][]string{
		{"read", remoteURL},
		{"files", remoteURL, "--where", "id = 7"},
		{"append", remoteURL, file},
		// The append has repeated the key.
		{"upsert", remoteURL, file, "--key", "id", "--replace-all-matches", "--cache-rows"},
	} {
		warnings, _ := r.run(append(args, "--cache", filepath.Join(file, "cache"))...)
		if strings.Count(warnings, "can't be used") != 1 {
			t.Errorf("%v: the warnings are %q", args, warnings)
		}
	}
}

func TestCommandsThatVerifyOrDeleteReadTheStore(t *testing.T) {
	for _, command := range [][]string{
		{"stats", "--verify"}, {"stats", "--recompute", "--yes"}, {"checkpoint"}, {"clean", "--files", "--yes"},
	} {
		r, _ := newRemoteTable(t)
		rest := []string{remoteURL, "--cache", t.TempDir()}
		files := append([]string{"files", "--where", "id = 7"}, rest...)
		r.run(files...)
		if _, downloaded := r.run(files...); downloaded > 0 {
			t.Fatalf("the cache lacks %d bytes of the checkpoint", downloaded)
		}
		if _, downloaded := r.run(append(command, rest...)...); downloaded == 0 {
			t.Errorf("%v reads the cached checkpoint", command)
		}
	}
}
