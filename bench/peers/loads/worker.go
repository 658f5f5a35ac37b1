package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/bench/peers/internal/minio"
	"github.com/deltaskip/deltaskip/conflict"
)

// A job is one program's run of one load. Its process gets it as JSON.
type job struct {
	Load, Shape, Program string
	Rows                 int64
	Folder               string // for the job's files; the table is in its subfolder "table" unless URL is set
	URL                  string // of the table in MinIO
	FarURL               string // of the same table, twice as far away
	Caller               *int   // set in a child, which makes the calls of this caller
	Python               string
	Line                 distance // to a table in Folder
	Warm, Length         time.Duration
	Rounds               int
}

func (j job) table() string { return filepath.Join(j.Folder, "table") }

// start starts a process of this program with the job.
func (j job) start(flags ...string) (*harness.Session, error) {
	text, err := json.Marshal(j)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(harness.Self, append(flags, "-ours", string(text))...)
	cmd.Stderr = os.Stderr
	return harness.Start(cmd)
}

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

// work runs a job in this process, and reports each period when it ends. It returns how many accounts it has appended.
func (j job) work(ctx context.Context, report func(period) error) (int64, error) {
	l, s, err := j.find()
	if err != nil {
		return 0, err
	}
	start := j.startChildren
	if j.Program == ours && !l.processes {
		start = j.startOurs
	}
	program, err := start(ctx, l, s)
	if err != nil {
		return 0, err
	}
	defer program.close()
	var appended atomic.Int64
	if l.appends { // an append is never canceled, so that the audit knows the number of rows
		call := program.call
		program.call = func(ctx context.Context, caller int, c chooser) error {
			appended.Add(int64(c.keys))
			return call(context.WithoutCancel(ctx), caller, c)
		}
	}
	err = j.drive(ctx, program, l, s, report)
	return appended.Load(), err
}

// drive lets the callers of a load call a program, and returns when all of them have stopped.
func (j job) drive(ctx context.Context, program *client, l load, s shape, report func(period) error) error {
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
			pauses := rand.New(rand.NewPCG(uint64(i), 1)) // the same for all programs
			for l.rest(ctx, pauses) {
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
			p.Operations *= float64(first.keys) / float64(max(l.joinedKeys, 1))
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
	if j.Program != ours && !loads[l].processes {
		return loads[l].gathered(), shapes[s], nil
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
		if l.processes {
			o.Commit.Observer = &conflict.Counters{} // otherwise each one prints a warning that names shared versions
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
