// Command loads drives one large table as a service would, and reports what each operation costs. See ../README.md.
//
//	main.go ─► table.go loads a table of a shape (shapes.go) once, and main.go links or uploads a copy for each job
//	   │
//	   ├─► a process for each job: worker.go ─► calls.go ─► deltaskip ─► remote.go ─► folder.go, or MinIO
//	   │                                     └► peers.py ─► delta-rs or Spark ─► MinIO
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
	"os/exec"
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

// peerProperties has the best table for each of the other programs. delta-rs writes no deletion vectors.
var peerProperties = map[string]map[string]string{
	deltaRS: {},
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
	flag.BoolVar(&c.minio, "minio", false, "keep the table in MinIO, and let delta-rs and Spark run the feed too")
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

// work is the process of a job. It prints a line of JSON for each period.
func work(ctx context.Context, text string) error {
	var j job
	if err := json.Unmarshal([]byte(text), &j); err != nil {
		return err
	}
	out := json.NewEncoder(os.Stdout)
	return harness.Profile(func() error { return j.work(ctx, func(p period) error { return out.Encode(p) }) })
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
				for _, j.Program = range []string{ours, deltaRS, spark} {
					possible := j.Program == ours || l.feed && c.minio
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
		return errors.New("nothing to run: check -step, -tables and -programs")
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

// runJob runs a job on a new copy of its table, and checks the table afterwards.
func (c *command) runJob(ctx context.Context, j job) error {
	if err := c.copyTable(ctx, j); err != nil {
		return err
	}
	if !c.minio {
		if err := c.follow(j, func(p period) harness.Traffic { return p.Traffic }); err != nil {
			return err
		}
		return audit(ctx, j.table(), j.Rows)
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
	j.URL = minio.URL(far, name)
	if err := c.follow(j, func(period) harness.Traffic { return server.Meter.Traffic() }); err != nil {
		return err
	}
	return audit(ctx, minio.URL(server.Address, name), j.Rows)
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

// follow starts the process of a job, and prints a line for each round. traffic returns the traffic up to the end of a
// period that has just ended.
func (c *command) follow(j job, traffic func(period) harness.Traffic) error {
	text, err := json.Marshal(j)
	if err != nil {
		return err
	}
	cmd := exec.Command(harness.Self, "-ours", string(text))
	if c.profile != "" && j.Program == ours {
		name := fmt.Sprintf("%s-%s-%d.pprof", j.Load, j.Shape, j.Rows)
		cmd.Args = append(cmd.Args, "-cpuprofile", filepath.Join(c.profile, name))
	}
	cmd.Stderr = os.Stderr
	process, err := harness.Start(cmd)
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
			[]string{j.name(), j.Shape, amount(float64(j.Rows)), amount(p.Operations / p.Seconds)},
			[]string{seconds(p.Median), seconds(p.P99), seconds(p.Longest)},
			trafficCells(each),
			[]string{seconds(periods[0].Seconds), fmt.Sprint(p.PeakKiB >> 10)},
		)...)
	}
	return process.Close(patience)
}
