package main

import (
	"encoding/xml"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// TestMain lets the test binary be the process of a job.
func TestMain(m *testing.M) {
	if slices.Contains(os.Args, "-ours") {
		main()
		return
	}
	os.Exit(m.Run())
}

const testRows = 2000

// small returns a command for tiny tables in a store without a delay, and what it prints.
func small(t *testing.T, loads, tables string) (*command, *strings.Builder) {
	out := &strings.Builder{}
	c := &command{
		Options: &harness.Options{Rounds: 1, Steps: regexp.MustCompile(loads), Programs: regexp.MustCompile("")},
		tables:  regexp.MustCompile(tables), sizes: []int64{testRows}, length: time.Millisecond, out: out,
	}
	must(t, c.useFolder(t.TempDir()))
	return c, out
}

func must(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func TestEachRoundHasALine(t *testing.T) {
	c, out := small(t, "upsert-1$", "uuid")
	c.Rounds = 2
	must(t, c.run(t.Context()))
	if n := strings.Count(out.String(), "| upsert-1 | uuid | 2,000 | "); n != c.Rounds {
		t.Errorf("%d lines for %d rounds:\n%s", n, c.Rounds, out)
	}
}

// The calls check their own answers, and audit checks the table.
func TestLoadsKeepTheirTablesIntact(t *testing.T) {
	all := slices.Clone(loads)
	defer func() { loads = all }()
	for i := range loads {
		loads[i].callers = min(loads[i].callers, 8)
	}
	c, _ := small(t, "", "uuid")
	jobs := c.jobs()
	c.Steps = regexp.MustCompile("transfer-1$|ycsb")
	c.tables = regexp.MustCompile("")
	for _, j := range c.jobs() {
		if j.Shape != "uuid" && j.Shape != "spark" { // the latter needs Spark
			jobs = append(jobs, j)
		}
	}
	for _, j := range jobs {
		t.Run(j.Load+" "+j.Shape, func(t *testing.T) {
			defer os.RemoveAll(j.Folder)
			must(t, c.copyTable(t.Context(), j))
			var last period
			appended, err := j.work(t.Context(), func(p period) error {
				last = p
				return nil
			})
			must(t, err)
			if last.Operations == 0 || last.Traffic.Read == 0 || last.PeakKiB == 0 || last.Longest < last.Median {
				t.Errorf("the round has %+v", last)
			}
			must(t, audit(t.Context(), j.table(), j.Rows+appended))
		})
	}
}

// A folder takes the place of MinIO.
func TestProcessesKeepTheirTableIntact(t *testing.T) {
	c, out := small(t, "^2-(appenders-unshared|upserters)", "narrow")
	c.minio = true
	c.Programs = regexp.MustCompile(ours)
	for _, j := range c.jobs() {
		j.Folder = t.TempDir()
		j.URL = j.table()
		must(t, c.copyTable(t.Context(), j))
		must(t, c.follow(t.Context(), j, j.table(), func(p period) harness.Traffic { return p.Traffic }))
	}
	if n := strings.Count(out.String(), " | narrow | 2,000 | "); n != 2 {
		t.Errorf("%d lines for two loads:\n%s", n, out)
	}
}

func TestLostRowsAreNoticed(t *testing.T) {
	c, _ := small(t, "lookup-1$", "serial")
	j := c.jobs()[0]
	must(t, c.copyTable(t.Context(), j))
	must(t, withTable(t.Context(), j.table(), func(table *deltaskip.Table) error {
		_, err := table.Delete(t.Context(), "id > 0")
		return err
	}))
	if _, err := j.work(t.Context(), func(period) error { return nil }); err == nil {
		t.Error("lookups of missing rows succeeded")
	}
	if err := audit(t.Context(), j.table(), j.Rows); err == nil {
		t.Error("the audit missed the loss")
	}
}

func TestTableForDeltaRSHasNoDeletionVectors(t *testing.T) {
	c, _ := small(t, "feed", "uuid")
	j := c.jobs()[0]
	j.Program = deltaRS
	must(t, c.copyTable(t.Context(), j))
	must(t, audit(t.Context(), j.table(), j.Rows))
	must(t, withTable(t.Context(), j.table(), func(table *deltaskip.Table) error {
		txn, err := table.Begin(t.Context())
		if err == nil && len(txn.Protocol.WriterFeatures) > 0 {
			t.Errorf("the table has the features %v", txn.Protocol.WriterFeatures)
		}
		return err
	}))
}

func TestCountsNeedOnlyOneFile(t *testing.T) {
	c, out := small(t, "", "")
	c.sizes = []int64{1000, 20_000}
	c.fileRows = 1000
	picture := filepath.Join(c.dir, "costs.svg")
	must(t, c.count(t.Context(), picture))
	if !strings.Contains(out.String(), "| upsert with change data | 20,000 | 20 | ") {
		t.Errorf("the output is\n%s", out)
	}
	svg, err := os.ReadFile(picture)
	must(t, errors.Join(err, xml.Unmarshal(svg, new(struct{}))))
}

// The count relies on this order.
func TestKeysAscendWithTheirNumbers(t *testing.T) {
	for _, rows := range []int64{1000, maxRows} {
		for n := int64(1); n < rows; n += rows / 500 {
			if a, b := (account{number: n - 1, of: rows}).uuid(), (account{number: n, of: rows}).uuid(); a >= b {
				t.Fatalf("accounts %d and %d of %d have the keys %s and %s", n-1, n, rows, a, b)
			}
		}
	}
}

func TestRemoteIsAStore(t *testing.T) {
	storetest.TestStore(t, func(t *testing.T) logstore.Store {
		r, err := newRemote(t.TempDir(), distance{})
		must(t, err)
		return r
	})
}

func TestRemoteCountsAndDelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const trip, size, readAhead = 50 * time.Millisecond, 4_000_000, 512 << 10
		r, err := newRemote(t.TempDir(), distance{Away: trip, Gigabits: 1})
		must(t, err)
		began := time.Now()
		must(t, r.Put(t.Context(), "file", make([]byte, size)))
		const onTheLine = size * 8 * time.Nanosecond
		if took := time.Since(began); (took - trip - onTheLine).Abs() > 3*time.Millisecond {
			t.Errorf("the PUT took %v of simulated time, want about %v", took, trip+onTheLine)
		}
		f, err := r.Open(t.Context(), "file")
		must(t, err)
		p := make([]byte, 10)
		for _, offset := range []int64{0, 1000} { // the first read brings the bytes of the second
			_, err = f.ReadAt(p, offset)
			must(t, err)
		}
		_, err = f.(logstore.ContextReaderAt).ReadAtContext(t.Context(), p, size/2)
		must(t, err)
		want := harness.Traffic{Gets: 3, Puts: 1, Read: readAhead + 10, Written: size}
		if got := r.Traffic(); got != want {
			t.Errorf("counted %+v, want %+v", got, want)
		}
	})
}
