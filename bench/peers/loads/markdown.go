package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
)

func printHead(w io.Writer, names ...string) {
	printRow(w, names...)
	fmt.Fprintln(w, "|"+strings.Repeat("---|", len(names)))
}

func printRow(w io.Writer, cells ...string) { fmt.Fprintln(w, "|", strings.Join(cells, " | "), "|") }

func trafficCells(t harness.Traffic) []string {
	return []string{harness.Amount(t.Gets), harness.Amount(t.Puts), size(t.Read), size(t.Written)}
}

func seconds(s float64) string { return fmt.Sprintf("%.2f s", s) }

// size formats a number of bytes in decimal units.
func size(bytes float64) string {
	for _, unit := range []string{"B", "KB", "MB"} {
		if bytes < 1000 {
			return harness.Amount(bytes) + " " + unit
		}
		bytes /= 1000
	}
	return harness.Amount(bytes) + " GB"
}
