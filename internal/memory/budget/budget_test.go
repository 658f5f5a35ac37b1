package budget

import (
	"math"
	"testing"
)

func TestShares(t *testing.T) {
	for _, tt := range []struct {
		name                 string
		total, fileBytes     int64
		commits, files, rows int64
	}{
		{"defaults", 0, 0, 128 * mib, 256 * mib, 384 * mib},
		{"a limit for all", 100, 0, 25, 50, 75},
		{"the total also limits the files", 100, 1000, 25, 75, 75},
		{"large files raise the default", 0, 1024 * mib, 128 * mib, 1024 * mib, 1152 * mib},
		{"no overflow", 0, math.MaxInt64, 128 * mib, math.MaxInt64 - 128*mib, math.MaxInt64 - 128*mib},
		{"no files", 0, -1, 128 * mib, 0, 384 * mib},
		{"nothing", -1, 0, 0, 0, 0},
	} {
		b := New(tt.total, tt.fileBytes)
		if b.Commits != tt.commits || b.Files.Limit() != tt.files || b.Rows.Limit() != tt.rows {
			t.Errorf("%s: commits %d, files %d, rows %d", tt.name, b.Commits, b.Files.Limit(), b.Rows.Limit())
		}
	}
}

func TestRowsYieldToFiles(t *testing.T) {
	b := New(100, 0)
	if !b.Rows.Reserve(70) || b.Rows.Reserve(6) || b.Rows.Over() {
		t.Fatalf("%d of %d bytes", b.Rows.Used(), b.Rows.Limit())
	}
	b.Files.Set(40)
	if b.Files.Over() || !b.Rows.Over() {
		t.Fatalf("rows have %d of %d bytes", b.Rows.Used(), b.Rows.Limit())
	}
	if b.Rows.Add(-35); b.Rows.Over() {
		t.Fatalf("rows have %d of %d bytes", b.Rows.Used(), b.Rows.Limit())
	}
	if unlimited := (*Account)(nil); !unlimited.Reserve(1<<60) || unlimited.Over() {
		t.Error("a nil account has a limit")
	}
}
