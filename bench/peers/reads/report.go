package main

import (
	"fmt"
	"strings"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/bench/peers/internal/readrace"
)

// A row has the times of one read, for each place.
type row struct {
	read string
	from map[string]readrace.Times
}

// cells returns the row's part of the table. The cell of a peer that didn't run is empty.
func (r row) cells() []string {
	cells := []string{r.read}
	for _, place := range places {
		times := r.from[place]
		cells = append(cells, readrace.Milliseconds(times[readrace.Ours]))
		for _, peer := range peerNames {
			var cell string
			if seconds, ok := times[peer]; ok {
				cell = readrace.Milliseconds(seconds)
			}
			cells = append(cells, cell)
		}
		cells = append(cells, fmt.Sprintf("%.2f", times.Speedup()))
	}
	return cells
}

// markdown returns a table of the rows, and a summary for each place. It needs at least one row.
func markdown(rows []row) string {
	header := []string{"read; times in ms"}
	for _, place := range places {
		header = append(header, place+": "+readrace.Ours)
		header = append(header, peerNames...)
		header = append(header, "speedup")
	}
	var cells [][]string
	for _, r := range rows {
		cells = append(cells, r.cells())
	}
	var text strings.Builder
	text.WriteString(harness.Markdown(header, cells) + "\n")
	for _, place := range places {
		speedups := map[string]float64{}
		for _, r := range rows {
			speedups[r.read] = r.from[place].Speedup()
		}
		text.WriteString(readrace.Summary("From "+place, speedups))
	}
	return text.String()
}
