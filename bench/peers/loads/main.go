// Command loads drives one large table as a service would, and reports what each operation costs. See ../README.md.
//
//	main.go ─► table.go loads a table of a shape (shapes.go) once, and main.go links or uploads a copy for each job
//	   │
//	   ├─► a process for each job: worker.go ─► calls.go ─► deltaskip ─► remote.go ─► folder.go, or MinIO
//	   │                                     └► children.go ─► a process for each caller: calls.go or peers.py ─► MinIO
//	   └─► count.go counts requests and bytes, in tables of which only one file exists
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/bench/peers/internal/minio"
)

const (
	ours    = "deltaskip"
	deltaRS = "delta-rs"
	spark   = "Spark"
)

// peerProperties has the best table for each of the other programs. delta-rs writes no deletion vectors, and by
// default it looks for expired commits before each call returns.
var peerProperties = map[string]map[string]string{
	deltaRS: {"delta.enableExpiredLogCleanup": "false"},
	spark:   {"delta.enableDeletionVectors": "true"},
}

// A command has the settings of the program.
type command struct {
	*harness.Options
	tables       *regexp.Regexp
	sizes        []int64
	length, warm time.Duration // a negative warm means that of each load
	line         distance
	minio        bool
	profile      string
	fileRows     int64  // of the tables that are only counted
	dir          string // keeps the loaded tables
	scratch      string // a folder in dir for everything else
	out          io.Writer
}

func main() {
	c := &command{Options: harness.Flags(1), tables: regexp.MustCompile("uuid"), sizes: []int64{2e6}, out: os.Stdout}
	flag.Lookup("rounds").Usage = "how many rounds each load runs without a break, each with a line of its own"
	flag.TextVar(c.tables, "tables", c.tables, "use only the tables that match this regular expression: "+shapeNames())
	flag.Func("rows", "rows of the tables, such as 30e6 or 2e6,30e6 (default 2e6)", c.setSizes)
	flag.DurationVar(&c.length, "length", 15*time.Second, "length of a round")
	flag.DurationVar(&c.warm, "warm", -1, "time before the first round; if negative, up to 45 s, as the load needs")
	flag.DurationVar(&c.line.Away, "away", 50*time.Millisecond, "round trip between the store and its clients")
	flag.Float64Var(&c.line.Gigabits, "line", 1, "Gbit/s in each direction; 0 means no limit")
	flag.BoolVar(&c.line.Stragglers, "stragglers", false,
		"of 10,000 requests, 90 take 150 ms longer, nine 600 ms, and one 3 s; not with -minio or -count")
	flag.BoolVar(&c.minio, "minio", false, "keep the table in MinIO, and add other programs and the loads of processes")
	flag.StringVar(&c.profile, "profiles", "", "write a CPU profile of each of deltaskip's processes to this folder")
	count := flag.Bool("count", false, "only count the requests and bytes of single calls, for any number of rows")
	flag.Int64Var(&c.fileRows, "file-rows", 1_600_000, "with -count: the most rows in a file; the default makes 64 MiB")
	picture := flag.String("svg", "", "with -count: draw the counts into this file")
	worker := harness.WorkerFlags("none, and the step is a job as JSON")
	harness.Main(func(ctx context.Context, args []string) error {
		if *worker != "" {
			return work(ctx, *worker)
		}
		if len(args) != 1 || c.Rounds < 1 || c.length <= 0 || c.fileRows < sampleCalls {
			return errors.New("usage: loads [options] FOLDER\n-rounds, -length and -file-rows are positive")
		}
		if c.line.Stragglers && (c.minio || *count) {
			return errors.New("-stragglers works with neither -minio nor -count")
		}
		if err := c.useFolder(args[0]); err != nil {
			return err
		}
		defer os.RemoveAll(c.scratch)
		if *count {
			return c.count(ctx, *picture)
		}
		return c.run(ctx)
	})
}

func shapeNames() string {
	var names []string
	for _, s := range shapes {
		names = append(names, s.name)
	}
	return strings.Join(names, ", ")
}

func (c *command) setSizes(list string) error {
	const minRows = 1000
	c.sizes = nil
	for text := range strings.SplitSeq(list, ",") {
		rows, err := strconv.ParseFloat(text, 64)
		if err != nil || rows != math.Trunc(rows) || rows < minRows || rows > maxRows {
			return fmt.Errorf("%q is no whole number between %d and %d", text, minRows, maxRows)
		}
		c.sizes = append(c.sizes, int64(rows))
	}
	return nil
}

// useFolder creates the command's folders. The caller removes c.scratch.
func (c *command) useFolder(dir string) (err error) {
	if c.dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(c.dir, 0o777); err != nil {
		return err
	}
	c.scratch, err = os.MkdirTemp(c.dir, "scratch-")
	return err
}

// work is the process of a job. It prints a line of JSON for each period, and then the number of new accounts.
func work(ctx context.Context, text string) error {
	var j job
	if err := json.Unmarshal([]byte(text), &j); err != nil {
		return err
	}
	if j.Caller != nil {
		return j.serve(ctx)
	}
	out := json.NewEncoder(os.Stdout)
	return harness.Profile(func() error {
		appended, err := j.work(ctx, func(p period) error { return out.Encode(p) })
		if err != nil {
			return err
		}
		return out.Encode(appended)
	})
}

// jobs returns what the flags have chosen.
func (c *command) jobs() (jobs []job) {
	for _, rows := range c.sizes {
		for _, s := range shapes {
			for _, l := range loads {
				if l.only != "" && l.only != s.name {
					continue
				}
				j := job{
					Load: l.name, Shape: s.name, Rows: rows, Folder: filepath.Join(c.scratch, "job"), Python: c.Python,
					Line: c.line, Warm: c.warm, Length: c.length, Rounds: c.Rounds,
				}
				if c.warm < 0 {
					j.Warm = l.warm
				}
				for _, j.Program = range append([]string{ours}, l.peers...) {
					possible := c.minio || j.Program == ours && !l.processes
					chosen := c.tables.MatchString(s.name) && c.Steps.MatchString(l.name)
					if possible && chosen && c.Programs.MatchString(j.Program) {
						jobs = append(jobs, j)
					}
				}
			}
		}
	}
	return jobs
}

// run runs the jobs one after another, and prints a table. A job that fails doesn't stop the others.
func (c *command) run(ctx context.Context) error {
	jobs := c.jobs()
	if len(jobs) == 0 {
		return errors.New("nothing to run: check -step, -tables, -programs and -minio")
	}
	printHead(c.out, "load", "table", "rows", "a second", "median", "p99", "longest", "GET", "PUT", "read", "written",
		"third answer", "peak MiB")
	var failures []error
	for _, j := range jobs {
		if err := errors.Join(c.runJob(ctx, j), os.RemoveAll(j.Folder)); err != nil {
			failures = append(failures, fmt.Errorf("%s, table %s of %d rows: %w", j.name(), j.Shape, j.Rows, err))
		}
	}
	return errors.Join(failures...)
}

func (j job) name() string {
	if j.Program == ours {
		return j.Load
	}
	return j.Load + ", " + j.Program
}

// runJob runs a job on a new copy of its table.
func (c *command) runJob(ctx context.Context, j job) error {
	if err := c.copyTable(ctx, j); err != nil {
		return err
	}
	if !c.minio {
		return c.follow(ctx, j, j.table(), func(p period) harness.Traffic { return p.Traffic })
	}
	server, err := minio.Start(filepath.Join(j.Folder, "minio"))
	if err != nil {
		return err
	}
	defer server.Close()
	const name = "accounts"
	if err := server.Upload(ctx, j.table(), name, func(string) bool { return true }); err != nil {
		return err
	}
	far, err := server.Away(c.line.Away, c.line.Gigabits)
	if err != nil {
		return err
	}
	farther, err := server.Away(2*c.line.Away, c.line.Gigabits)
	if err != nil {
		return err
	}
	j.URL = minio.URL(far, name)
	j.FarURL = minio.URL(farther, name)
	traffic := func(period) harness.Traffic { return server.Meter.Traffic() }
	return c.follow(ctx, j, minio.URL(server.Address, name), traffic)
}

// copyTable makes the table of a job in its folder.
func (c *command) copyTable(ctx context.Context, j job) error {
	l, s, err := j.find()
	if err != nil {
		return err
	}
	loaded, err := c.loaded(ctx, s, j.Rows)
	if err != nil {
		return err
	}
	if err := harness.Link(loaded, j.table()); err != nil {
		return err
	}
	if j.Program != ours {
		return s.relist(ctx, j.table(), peerProperties[j.Program])
	}
	return setProperties(ctx, j.table(), l.properties)
}

// follow starts the process of a job, prints a line for each round, and then audits the table at a location without a
// delay. traffic returns the traffic up to the end of a period that has just ended.
func (c *command) follow(ctx context.Context, j job, location string, traffic func(period) harness.Traffic) error {
	var flags []string
	if c.profile != "" && j.Program == ours {
		name := fmt.Sprintf("%s-%s-%d.pprof", j.Load, j.Shape, j.Rows)
		flags = []string{"-cpuprofile", filepath.Join(c.profile, name)}
	}
	process, err := j.start(flags...)
	if err != nil {
		return err
	}
	const beforeRounds = 2 // see period
	var periods []period
	for i := range beforeRounds + j.Rounds {
		var p period
		if err := process.Receive(&p); err != nil {
			return errors.Join(err, process.Close(time.Second))
		}
		p.Traffic = traffic(p)
		periods = append(periods, p)
		if i < beforeRounds {
			continue
		}
		each := p.Traffic.Minus(periods[i-1].Traffic).Per(p.Operations)
		printRow(c.out, slices.Concat(
			[]string{j.name(), j.Shape, harness.Amount(float64(j.Rows)), harness.Amount(p.Operations / p.Seconds)},
			[]string{seconds(p.Median), seconds(p.P99), seconds(p.Longest)},
			trafficCells(each),
			[]string{seconds(periods[0].Seconds), fmt.Sprint(p.PeakKiB >> 10)},
		)...)
	}
	var appended int64
	if err := errors.Join(process.Receive(&appended), process.Close(patience)); err != nil {
		return err
	}
	return audit(ctx, location, j.Rows+appended)
}
