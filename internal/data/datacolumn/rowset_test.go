package datacolumn

import "testing"

func TestClearRemovesOnlyItsRange(t *testing.T) {
	const rows = 192
	for from := range int64(rows + 1) {
		for to := range int64(rows + 1) {
			set := RowSet{^uint64(0), ^uint64(0), ^uint64(0)}
			set.Clear(from, to)
			for row := range int64(rows) {
				if kept, want := set.Next(row) == row, row < from || row >= to; kept != want {
					t.Fatalf("Clear(%d, %d): row %d is kept: %t, want %t", from, to, row, kept, want)
				}
			}
		}
	}
}
