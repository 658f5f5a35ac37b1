package leaf

import (
	"bytes"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/parquet"
)

func TestHeadersLocateLikeTheIndex(t *testing.T) {
	for name, props := range writers() {
		data := oddFile(t, 200, 0.3, append(props, parquet.WithPageIndexEnabled(true))...)
		f, err := Open(bytes.NewReader(data), int64(len(data)), Limits{})
		if err != nil {
			t.Fatal(err)
		}
		chunks, err := f.Chunks(0, f.Leaves...)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range chunks {
			want, truncated := c, c
			if c.Node.Rep == 0 && (f.Locate(&want) != nil || !want.Located()) {
				t.Fatalf("%s, %s: no index", name, c.Node)
			}
			f.LocateByHeaders(&c)
			if !slices.Equal(c.pages, want.pages) {
				t.Errorf("%s, %s: got %v, want %v", name, c.Node, c.pages, want.pages)
			}
			truncated.Bytes--
			f.LocateByHeaders(&truncated)
			if truncated.Located() {
				t.Errorf("%s, %s: a truncated chunk was located", name, c.Node)
			}
		}
	}
}
