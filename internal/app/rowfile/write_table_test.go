package rowfile

import (
	"strings"
	"testing"

	"github.com/jedib0t/go-pretty/v6/text"
)

func TestTableFitsTheTerminal(t *testing.T) {
	s := schemaOf(t, "name string, n bigint")
	row := `{"name":"` + strings.Repeat("語", 40) + `","n":123456789012345}`
	for width, wantCut := range map[int]bool{40: true, 96: true, 97: false} {
		noted := false
		table := written(t, Table, s, row, WriteOptions{MaxLine: width, Note: func(string) { noted = true }})
		if text.LongestLineLen(table) > width || !strings.Contains(table, "123456789012345") ||
			strings.Contains(table, "…") != wantCut || noted != wantCut {
			t.Errorf("width %d, noted=%t:\n%s", width, noted, table)
		}
	}
}
