package leaf

import (
	"testing"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

func TestWhichPiecesShareARequest(t *testing.T) {
	const pageBytes = 8 << 10
	for _, tt := range []struct {
		name  string
		every int64 // page is wanted
		many  bool
		want  int
	}{
		{"adjacent pages", 1, false, 20},
		{"every third page", 3, false, 1},
		{"every third page of many", 3, true, 20},
		{"every tenth page of many", 10, true, 1},
	} {
		var parts []*partRead
		for i := range int64(20) {
			parts = append(parts, &partRead{at: ahead.Range{Offset: 4 + i*tt.every*pageBytes, Bytes: pageBytes}})
		}
		n, whole := neighbors(parts, partGap, tt.many)
		last := parts[n-1].at
		if n != tt.want || whole.Offset != 4 || whole.Offset+whole.Bytes != last.Offset+last.Bytes {
			t.Errorf("%s: %d pieces share the request %v, want %d", tt.name, n, whole, tt.want)
		}
	}
}
