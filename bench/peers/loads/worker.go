package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/bench/peers/internal/minio"
)

// A job is one program's run of one load. Its process gets it as JSON.
type job struct {
	Load, Shape, Program string
	Rows                 int64
	Folder               string // for the job's files; the table is in its subfolder "table" unless URL is set
	URL                  string // of the table in MinIO
	Python               string
	Line                 distance // to a table in Folder
	Warm, Length         time.Duration
	Rounds               int
}

func (j job) table() string { return filepath.Join(j.Folder, "table") }

// A period is a part of a job: first the time to the third answer, then the time to warm up, then each round.
type period struct {
	Seconds, Operations  float64
	Median, P99, Longest float64         // seconds that calls waited. Only Longest includes those that still wait
	Traffic              harness.Traffic // since the job began; zero for a table in MinIO
	PeakKiB              int64
}

// firstCalls is the number of calls that one caller makes before the others begin.
const firstCalls = 3

// A client is a program that has the table of a job.
type client struct {
	call    func(ctx context.Context, caller int, c chooser) error
	began   time.Time // when it began to open the table
	traffic func() harness.Traffic
	peakKiB func() int64
	close   func()
}

// work runs a job in this process, and reports each period when it ends.
func (j job) work(ctx context.Context, report func(period) error) error {
	l, s, err := j.find()
	if err != nil {
		return err
	}
	start := j.startPeer
	if j.Program == ours {
		start = j.startOurs
	}
	program, err := start(ctx, l, s)
	if err != nil {
		return err
	}
	defer program.close()
	finish := func(p period) error {
		p.Traffic = program.traffic()
		p.PeakKiB = program.peakKiB()
		return report(p)
	}

	first := newChooser(l, s, j.Rows, l.callers)
	for range firstCalls {
		if err := program.call(ctx, 0, first); err != nil {
			return err
		}
	}
	if err := finish(period{Seconds: time.Since(program.began).Seconds()}); err != nil {
		return err
	}

	ctx, stop := context.WithCancelCause(ctx)
	var callers sync.WaitGroup
	defer callers.Wait()
	defer stop(nil)
	watch := newStopwatch(l.callers)
	for i := range l.callers {
		callers.Go(func() {
			c := newChooser(l, s, j.Rows, i)
			for ctx.Err() == nil {
				if err := watch.measure(i, func() error { return program.call(ctx, i, c) }); err != nil {
					stop(err)
				}
			}
		})
	}
	for _, length := range append([]time.Duration{j.Warm}, slices.Repeat([]time.Duration{j.Length}, j.Rounds)...) {
		p, err := watch.lap(ctx, length)
		if err != nil {
			return err
		}
		if l.feed {
			p.Operations *= float64(first.keys)
		}
		if err := finish(p); err != nil {
			return err
		}
	}
	return nil
}

func (j job) find() (load, shape, error) {
	l := slices.IndexFunc(loads, func(l load) bool { return l.name == j.Load })
	s := slices.IndexFunc(shapes, func(s shape) bool { return s.name == j.Shape })
	if l < 0 || s < 0 {
		return load{}, shape{}, fmt.Errorf("there is no load %q on a table %q", j.Load, j.Shape)
	}
	return loads[l], shapes[s], nil
}

// startOurs opens the table with deltaskip.
func (j job) startOurs(ctx context.Context, l load, s shape) (*client, error) {
	store, traffic, err := j.store(ctx)
	if err != nil {
		return nil, err
	}
	var tables []*deltaskip.Table
	program := &client{
		call: func(ctx context.Context, caller int, c chooser) error {
			return l.call(ctx, tables[caller%len(tables)], s, c.next(), c.Rand)
		},
		began:   time.Now(),
		traffic: traffic,
		peakKiB: func() int64 { return harness.PeakKiB(os.Getpid()) },
		close: func() {
			for _, table := range tables {
				table.Close()
			}
			store.Close()
		},
	}
	for range max(l.writers, 1) {
		var o deltaskip.Options
		if l.disk {
			o.CacheDir = filepath.Join(j.Folder, "cache")
		}
		table, err := deltaskip.Open(ctx, store, o)
		if err != nil {
			program.close()
			return nil, err
		}
		tables = append(tables, table)
	}
	return program, nil
}

func (j job) store(ctx context.Context) (minio.Store, func() harness.Traffic, error) {
	if j.URL != "" {
		store, err := minio.Open(ctx, j.URL)
		return store, new(harness.Meter).Traffic, err
	}
	store, err := newRemote(j.table(), j.Line)
	if err != nil {
		return nil, nil, err
	}
	return store, store.Traffic, nil
}

const script = "loads/peers.py"

// startPeer starts delta-rs or Spark, which get the rows of each call as a Parquet file. The time to start Python or
// the JVM isn't measured.
func (j job) startPeer(_ context.Context, _ load, s shape) (*client, error) {
	cmd := exec.Command(j.Python, append([]string{script, j.Program, j.URL}, s.keyNames()...)...)
	cmd.Stderr = os.Stderr
	session, err := harness.Start(cmd)
	if err != nil {
		return nil, err
	}
	kill := sync.OnceFunc(session.Kill)
	if err := session.Receive(nil); err != nil {
		kill()
		return nil, err
	}
	calls := 0
	merge := func(ctx context.Context, _ int, c chooser) error {
		defer context.AfterFunc(ctx, kill)() // a MERGE may take minutes
		accounts := c.next()
		calls++
		source := filepath.Join(j.Folder, fmt.Sprint("feed-", calls, ".parquet"))
		if err := writeParquet(source, batchOf(s.columns(), accounts, c.Rand)); err != nil {
			return err
		}
		var replaced int64
		if err := session.Ask(source, &replaced); err != nil {
			return err
		}
		return checkReplaced(replaced, accounts)
	}
	peakKiB := func() (sum int64) {
		for _, pid := range harness.Family(session.PID()) {
			sum += harness.PeakKiB(pid)
		}
		return sum
	}
	unknown := func() harness.Traffic { return harness.Traffic{} }
	return &client{call: merge, began: time.Now(), traffic: unknown, peakKiB: peakKiB, close: kill}, nil
}

// writeParquet writes a batch to a file, and releases it.
func writeParquet(name string, batch arrow.RecordBatch) error {
	defer batch.Release()
	out, err := os.Create(name)
	if err != nil {
		return err
	}
	w, err := pqarrow.NewFileWriter(batch.Schema(), out, nil, pqarrow.DefaultWriterProps())
	if err != nil {
		return errors.Join(err, out.Close())
	}
	return errors.Join(w.Write(batch), w.Close())
}
