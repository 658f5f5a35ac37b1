package main

import (
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/bench/peers/internal/readrace"
)

// A row has the figures of one read.
type row struct {
	read      string
	files     int
	times     readrace.Times
	selection *selection // nil without -adds
}

func (r row) cells(programs []string) []string {
	cells := []string{r.read, fmt.Sprint(r.files)}
	for _, program := range programs {
		cells = append(cells, readrace.Milliseconds(r.times[program]))
	}
	cells = append(cells, fmt.Sprintf("%.2f", r.times.Speedup()))
	if r.selection == nil {
		return cells
	}
	return append(cells,
		readrace.Milliseconds(harness.Median(r.selection.local)),
		readrace.Milliseconds(harness.Median(r.selection.remote)),
		fmt.Sprintf("%.1f", harness.Median(r.selection.downloaded)/1e6),
	)
}

// means returns the last line of a table. Its speedup is the mean of those of the reads, so the peer may change from
// read to read.
func means(rows []row, programs []string) []string {
	mean := func(figure func(readrace.Times) float64) float64 {
		var figures []float64
		for _, r := range rows {
			figures = append(figures, figure(r.times))
		}
		return readrace.GeometricMean(figures)
	}
	cells := []string{"geometric mean", ""}
	for _, program := range programs {
		seconds := mean(func(t readrace.Times) float64 { return t[program] })
		cells = append(cells, readrace.Milliseconds(seconds))
	}
	return append(cells, fmt.Sprintf("%.2f", mean(readrace.Times.Speedup)))
}

// markdown returns the table of a shape. It needs at least one row, and the same programs in all rows.
func markdown(shape string, rows []row) string {
	programs := append([]string{readrace.Ours}, rows[0].times.Peers()...)
	header := slices.Concat([]string{"read", "files"}, programs, []string{"speedup"})
	if rows[0].selection != nil {
		header = append(header, "SelectFiles", "from 50 ms away", "MB")
	}
	var cells [][]string
	for _, r := range rows {
		cells = append(cells, r.cells(programs))
	}
	cells = append(cells, means(rows, programs))
	return fmt.Sprintf("Shape `%s`, in ms:\n\n%s", shape, harness.Markdown(header, cells))
}
