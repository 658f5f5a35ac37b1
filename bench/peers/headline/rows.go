package main

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
)

// The tasks of the README's table.
const (
	meanTask   = "list the files that a read may match, among a million: mean of 12 reads"
	worstTask  = "the same, in deltaskip's worst read"
	upsertTask = "upsert single rows from 1,000 goroutines, 50 ms from the store"
	checkTask  = "parse a commit of ten files and a read's SQL, and check for a conflict"
)

// A row is a line of the README's table.
type row struct {
	task, ours, others string
	speedup            float64 // over the fastest peer; 0 without one
}

func markdown(rows []row) string {
	var cells [][]string
	for _, r := range rows {
		var speedup string
		if r.speedup > 0 {
			speedup = fmt.Sprintf("%.1f", r.speedup)
		}
		cells = append(cells, []string{r.task, r.ours, r.others, speedup})
	}
	return harness.Markdown([]string{"task", "deltaskip", "the others", "speedup"}, cells)
}

// listingRows returns the mean and the worst read from the table of ../listing, whose last line has the means.
func listingRows(output string) ([]row, error) {
	lines := harness.ParseMarkdown(output)
	if len(lines) < 2 {
		return nil, errors.New("there is no table of reads")
	}
	mean, err := listingRow(meanTask, lines[len(lines)-1])
	if err != nil {
		return nil, err
	}
	var worst row
	for i, line := range lines[:len(lines)-1] {
		r, err := listingRow(worstTask, line)
		if err != nil {
			return nil, err
		}
		if i == 0 || r.speedup < worst.speedup {
			worst = r
		}
	}
	return []row{mean, worst}, nil
}

func listingRow(task string, line map[string]string) (row, error) {
	var others []string
	for _, peer := range []string{"Polars", "DuckDB", "Delta Kernel"} {
		if line[peer] == "" {
			return row{}, fmt.Errorf("%s has no time for %s", peer, line["read"])
		}
		others = append(others, fmt.Sprintf("%s %s ms", peer, line[peer]))
	}
	speedup, err := number(line["speedup"])
	return row{task, line["deltaskip"] + " ms", strings.Join(others, ", "), speedup}, err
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
		speedup: ours / theirs,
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
