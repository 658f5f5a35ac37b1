package harness

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Markdown returns a table.
func Markdown(header []string, rows [][]string) string {
	rule := slices.Repeat([]string{"---"}, len(header))
	var text strings.Builder
	for _, cells := range append([][]string{header, rule}, rows...) {
		fmt.Fprintf(&text, "| %s |\n", strings.Join(cells, " | "))
	}
	return text.String()
}

// ParseMarkdown returns the rows of the first table in a text. Each row has its cells by their headings.
func ParseMarkdown(text string) []map[string]string {
	var header []string
	var rows []map[string]string
	for line := range strings.Lines(text) {
		inner, inTable := strings.CutPrefix(strings.TrimSpace(line), "|")
		if !inTable && header != nil {
			break
		}
		if !inTable || strings.Trim(inner, "|- ") == "" {
			continue // text before the table, or the rule below its header
		}
		cells := strings.Split(strings.TrimSuffix(inner, "|"), "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		if header == nil {
			header = cells
			continue
		}
		row := map[string]string{}
		for i := range min(len(header), len(cells)) {
			row[header[i]] = cells[i]
		}
		rows = append(rows, row)
	}
	return rows
}

// Amount formats a number that isn't negative with three significant digits: 0.0123, 12,300.
func Amount(x float64) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(x, 'g', 3, 64), 64) // parses what was just formatted
	text := strconv.FormatFloat(rounded, 'f', -1, 64)
	for i := len(text) - 3; rounded >= 1000 && i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
