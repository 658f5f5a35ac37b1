package checkpoint

import (
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
)

// Checkpoints store these. If one changes, tombstonesTag needs another name.
func TestHashKeyIsStable(t *testing.T) {
	for _, tt := range []struct {
		path, vector string
		want         uint64
	}{
		{"a/b.parquet", "", 0x36d281785434f4ae},
		{"a//b.parquet", "", 0x36d281785434f4ae},
		{"a/b.parquet", "uxyz@1", 0xfa56eeb9f9ee4e3f},
		{"a%2Fb%c3.parquet", "", 0xd5db9eb103fd9438},
		{"/a/b.parquet", "", 0x26150b0329da6738},
		{"file:///a/b.parquet", "", 0x26150b0329da6738},
	} {
		if got := filehash.Of([]byte(tt.path), []byte(tt.vector)); got != tt.want {
			t.Errorf("filehash.Of(%q, %q) = %#x, want %#x", tt.path, tt.vector, got, tt.want)
		}
	}
}

func FuzzTombstonesTag(f *testing.F) {
	f.Add("", int64(3), int64(24), int64(100))
	f.Add("rows=1 newest=", int64(1)<<61, int64(8), int64(100))
	f.Add("rows=-1", int64(-1), int64(-8), int64(0))
	f.Fuzz(func(t *testing.T, text string, rows, tailBytes, size int64) {
		made := tombstoneSidecar{name: "a", size: size, rows: rows, newest: noTime, tailBytes: tailBytes}
		for _, tag := range []string{text, made.tag()} {
			s := &action.Sidecar{SizeInBytes: size, Tags: map[string]*string{tombstonesTag: &tag}}
			got := parseTombstoneSidecar("a", s)
			if got == nil {
				continue
			}
			if hashes := got.rows * hashBytes; hashes <= 0 || hashes > got.tailBytes || got.tailBytes > size {
				t.Errorf("the hashes of %q lie outside a file of %d bytes", tag, size)
			}
			if parseTombstoneSidecar("b", s) != nil {
				t.Errorf("%q is valid for another file", tag)
			}
		}
	})
}
