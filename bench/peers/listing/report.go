package main

import (
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/bench/peers/internal/readrace"
)

// A row has the results of one read.
type row struct {
	read    string
	fastest readrace.Fastest
}

// A column has a figure for each read, and ends with their geometric mean.
type column struct {
	heading string
	figure  func(row) float64
	format  func(float64) string
}

// medianOf returns the median of a figure over a program's rounds.
func medianOf(program string, figure func(harness.Result) float64) func(row) float64 {
	return func(r row) float64 { return harness.Median(r.fastest[program].Each(figure)) }
}

func seconds(r harness.Result) float64   { return r.Seconds }
func requests(r harness.Result) float64  { return r.Traffic.Gets + r.Traffic.Puts }
func megabytes(r harness.Result) float64 { return r.Traffic.Read / 1e6 }
func speedup(r row) float64              { return r.fastest.Times().Speedup() }

func decimals(n int) func(float64) string {
	return func(x float64) string { return fmt.Sprintf("%.*f", n, x) }
}

// columnsOf returns the columns for the programs of a row. Only programs that send requests get columns for them.
func columnsOf(r row) []column {
	var columns []column
	for _, program := range append([]string{readrace.Ours}, r.fastest.Times().Peers()...) {
		columns = append(columns, column{program, medianOf(program, seconds), readrace.Milliseconds})
		if requests(r.fastest[program].Last()) > 0 {
			columns = append(columns,
				column{program + " requests", medianOf(program, requests), decimals(0)},
				column{program + " MB", medianOf(program, megabytes), harness.Amount},
			)
		}
	}
	return append(columns, column{"speedup", speedup, decimals(2)})
}

func (c column) mean(rows []row) string {
	var figures []float64
	for _, r := range rows {
		figures = append(figures, c.figure(r))
	}
	return c.format(readrace.GeometricMean(figures))
}

func (r row) cells(columns []column) []string {
	cells := []string{r.read, fmt.Sprint(r.fastest[readrace.Ours].Last().Count)}
	for _, c := range columns {
		cells = append(cells, c.format(c.figure(r)))
	}
	speedups := r.fastest.Speedups()
	return append(cells, fmt.Sprintf("%.2f to %.2f", slices.Min(speedups), slices.Max(speedups)))
}

// markdown returns a table. It needs at least one row, and the same programs in all rows. The mean speedup is the mean
// of the reads' speedups, so the peer may change from read to read.
func markdown(rows []row) string {
	columns := columnsOf(rows[0])
	header := []string{"read", "files"}
	means := []string{"geometric mean", ""}
	for _, c := range columns {
		header = append(header, c.heading)
		means = append(means, c.mean(rows))
	}
	header = append(header, "in single rounds")
	means = append(means, "")
	var cells [][]string
	for _, r := range rows {
		cells = append(cells, r.cells(columns))
	}
	return harness.Markdown(header, append(cells, means))
}
