package main

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/bench/peers/internal/minio"
)

// A comparison lets programs look for the files that may contain a range of ids.
type comparison struct {
	dir      string // has the tables
	where    string // "range", or a key of predicates
	lower    int64
	upper    int64
	rounds   int
	gigabits float64 // speed of the line; 0 for no limit
	programs *regexp.Regexp
}

// predicates keep about one in a hundred of 100,000 generated files. readers.py has them in DuckDB's terms.
var predicates = map[string]string{
	"pairs": "(p = 3 AND country = 'DE' AND quantity < 100000) OR (p = 50 AND price < 100) OR " +
		"(p = 77 AND id BETWEEN 77000000 AND 78000000)",
	"prefix": "user LIKE 'user-000%' AND " +
		"ts >= TIMESTAMP '2026-02-01 00:00:00Z' AND ts < TIMESTAMP '2026-02-08 00:00:00Z'",
}

// A program is one line of the result.
type program struct {
	name string
	run  func() (measurement, error)
}

// A measurement is the result of one run.
type measurement struct {
	whole   time.Duration // of the process
	work    time.Duration // without starting Python and importing its libraries
	peakKiB int
	files   string // how many may match; empty if the program doesn't count them
}

// patience is the total time after which a program skips the remaining rounds.
const patience = 10 * time.Second

// contestants returns the programs that read a table from the store at an address, or from the disk if the address is
// empty.
func (c *comparison) contestants(ctx context.Context, address, table string) []program {
	folder := filepath.Join(c.dir, table)
	command, location, endpoint, path := "far/deltaskip-local", folder, "", folder
	if address != "" {
		command, location, endpoint, path =
			"far/deltaskip", minio.URL(address, table), "http://"+address, minio.Bucket+"/"+table
	}
	where := cmp.Or(predicates[c.where], fmt.Sprintf("id BETWEEN %d AND %d", c.lower, c.upper))
	python := func(name string) program {
		return process(name, ".venv/bin/python", "far/readers.py", name, endpoint, path, fmt.Sprint(c.lower),
			fmt.Sprint(c.upper), c.where)
	}
	list := []program{
		process("deltaskip", command, "files", location, "--where", where),
		process("deltaskip --first", command, "files", location, "--where", "id >= 0", "--first"),
		python("delta-rs"), python("PyArrow"),
	}
	if address == "" {
		list = append(list, python("DuckDB"))
	} else {
		list = append(list, program{"download", func() (measurement, error) { return download(ctx, folder, location) }})
	}
	return slices.DeleteFunc(list, func(p program) bool {
		return p.name != "deltaskip" && (!c.programs.MatchString(p.name) || c.where != "range" && p.name != "DuckDB")
	})
}

// These find figures in the output of a process.
var (
	keptFiles = regexp.MustCompile(`(?m)^kept (\d+)`)
	workTime  = regexp.MustCompile(`(?m)^worked (\S+)`)
	peakSize  = regexp.MustCompile(`(?m)^peak (\d+)`)
)

// process returns a program that is a new process each time. GNU time starts it, because the peak memory that Linux
// reports for a child is at least that of its parent.
func process(name string, argv ...string) program {
	return program{name, func() (m measurement, err error) {
		began := time.Now()
		out, err := exec.Command("time", append([]string{"-f", "peak %M"}, argv...)...).CombinedOutput()
		if err != nil {
			return m, fmt.Errorf("%w: %s", err, strings.TrimSpace(string(out)))
		}
		m.whole = time.Since(began)
		figure := func(pattern *regexp.Regexp) string {
			if found := pattern.FindSubmatch(out); found != nil {
				return string(found[1])
			}
			return ""
		}
		if m.work, err = time.ParseDuration(figure(workTime)); err != nil {
			m.work = m.whole
		}
		m.files = figure(keptFiles)
		m.peakKiB, err = strconv.Atoi(figure(peakSize))
		return m, err
	}}
}

const row = "%-9v %-6v %-18v %4v %9v %7v %9v %7v %8v\n"

func printHeader() {
	fmt.Printf(row, "table", "away", "program", "runs", "process", "× ours", "work", "× ours", "peak MiB")
}

// run runs the programs in turn, and prints the medians of each. It fails if their answers differ.
func (c *comparison) run(ctx context.Context, address, table, away string) error {
	list := c.contestants(ctx, address, table)
	if _, err := list[0].run(); err != nil { // brings the table into the system's cache
		return fmt.Errorf("%s on %s: %w", list[0].name, table, err)
	}
	runs, spent := make([][]measurement, len(list)), make([]time.Duration, len(list))
	for range c.rounds {
		for i, p := range list {
			if spent[i] > patience {
				continue
			}
			m, err := p.run()
			if err != nil {
				return fmt.Errorf("%s on %s: %w", p.name, table, err)
			}
			runs[i], spent[i] = append(runs[i], m), spent[i]+m.whole
			if ours := runs[0][0].files; m.files != "" && m.files != ours {
				return fmt.Errorf("%s keeps %s files of %s, deltaskip keeps %s", p.name, m.files, table, ours)
			}
		}
	}
	ratio := func(d time.Duration) string { return fmt.Sprintf("%.1f", float64(d)/float64(summary(runs[0]).whole)) }
	for i, p := range list {
		m := summary(runs[i])
		fmt.Printf(row, table, away, p.name, len(runs[i]),
			m.whole.Round(time.Millisecond), ratio(m.whole), m.work.Round(time.Millisecond), ratio(m.work),
			m.peakKiB>>10)
	}
	return nil
}

// summary returns the median times and the greatest peak.
func summary(runs []measurement) (m measurement) {
	var whole, work []time.Duration
	for _, r := range runs {
		whole, work, m.peakKiB = append(whole, r.whole), append(work, r.work), max(m.peakKiB, r.peakKiB)
	}
	slices.Sort(whole)
	slices.Sort(work)
	m.whole, m.work = whole[len(runs)/2], work[len(runs)/2]
	return m
}
