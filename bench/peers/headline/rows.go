package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
)

// The tasks of the README's table.
const (
	diskTask   = "list the files that a read may match, among a million: mean of 12 reads"
	bucketTask = "list them from a bucket, 30 ms away at 1 Gbit/s: mean of 12 reads"
	worstTask  = "the same, in deltaskip's worst read"
	upsertTask = "upsert single rows from 1,000 goroutines, 50 ms from the store"
	checkTask  = "parse Spark's MERGE of five adds and five removes and a read's SQL, and check for a conflict"
)

// A row is a line of the README's table.
type row struct {
	task, ours, others string
	speedup            string // over the fastest peer; empty without one
}

func markdown(rows []row) string {
	var cells [][]string
	for _, r := range rows {
		cells = append(cells, []string{r.task, r.ours, r.others, r.speedup})
	}
	return harness.Markdown([]string{"task", "deltaskip", "the others", "speedup"}, cells)
}

// A place is where ../listing reads its table.
type place struct {
	task  string
	peers []string
}

var (
	disk   = place{diskTask, []string{"Polars", "DuckDB", "Delta Kernel"}}
	bucket = place{bucketTask, []string{"Polars", "Delta Kernel"}}
)

// rows returns the mean and the worst read from the table of ../listing, whose last line has the means.
func (p place) rows(output string) ([]row, error) {
	lines := harness.ParseMarkdown(output)
	if len(lines) < 2 {
		return nil, errors.New("there is no table of reads")
	}
	var speedups []float64
	for _, line := range lines {
		speedup, err := number(line["speedup"])
		if err != nil {
			return nil, err
		}
		speedups = append(speedups, speedup)
	}
	last := len(lines) - 1
	mean, err := p.row(p.task, lines[last], fmt.Sprintf("%.1f", speedups[last]))
	if err != nil {
		return nil, err
	}
	// A single read varies too much for one number.
	line := lines[slices.Index(speedups, slices.Min(speedups[:last]))]
	worst, err := p.row(worstTask, line, line["in single rounds"])
	return []row{mean, worst}, err
}

func (p place) row(task string, line map[string]string, speedup string) (row, error) {
	if speedup == "" {
		return row{}, fmt.Errorf("there is no speedup for %s", line["read"])
	}
	var others []string
	for _, peer := range p.peers {
		if line[peer] == "" {
			return row{}, fmt.Errorf("%s has no time for %s", peer, line["read"])
		}
		others = append(others, peer+" "+cost(line, peer))
	}
	return row{task, cost(line, "deltaskip"), strings.Join(others, ", "), speedup}, nil
}

// cost returns a program's time, and its traffic if it has any.
func cost(line map[string]string, program string) string {
	requests := line[program+" requests"]
	if requests == "" {
		return line[program] + " ms"
	}
	return fmt.Sprintf("%s ms (%s requests, %s MB)", line[program], requests, line[program+" MB"])
}

// upsertRows returns the median round of each program from the table of ../loads.
func upsertRows(output string) ([]row, error) {
	rates := map[string][]float64{}
	for _, line := range harness.ParseMarkdown(output) {
		rate, err := number(line["a second"])
		if err != nil {
			return nil, err
		}
		_, peer, _ := strings.Cut(line["load"], ", ")
		rates[peer] = append(rates[peer], rate)
	}
	const deltaskip, deltaRS = "", "delta-rs" // only a peer's name follows that of the load
	if rates[deltaskip] == nil || rates[deltaRS] == nil {
		return nil, errors.New("a program has no rate")
	}
	ours := harness.Median(rates[deltaskip])
	theirs := harness.Median(rates[deltaRS])
	return []row{{
		task:    upsertTask,
		ours:    harness.Amount(ours) + " a second",
		others:  fmt.Sprintf("%s %s a second", deltaRS, harness.Amount(theirs)),
		speedup: fmt.Sprintf("%.1f", ours/theirs),
	}}, nil
}

var nanoseconds = regexp.MustCompile(`([\d.]+) ns/op`)

// checkRows returns the median of the runs of a Go benchmark.
func checkRows(output string) ([]row, error) {
	var runs []float64
	for _, match := range nanoseconds.FindAllStringSubmatch(output, -1) {
		run, err := number(match[1])
		if err != nil {
			return nil, err
		}
		runs = append(runs, run)
	}
	if runs == nil {
		return nil, errors.New("no benchmark has run")
	}
	return []row{{task: checkTask, ours: fmt.Sprintf("%.0f µs", harness.Median(runs)/1000)}}, nil
}

// number parses a number that may have commas between its thousands.
func number(text string) (float64, error) {
	return strconv.ParseFloat(strings.ReplaceAll(text, ",", ""), 64)
}
