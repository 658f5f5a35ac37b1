package leaf

import (
	"bytes"
	"errors"
	"math"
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
			if c.Node.Rep > 0 {
				continue
			}
			want, truncated, miscounted := c, c, c
			if f.Locate(&want) != nil || !want.Located() {
				t.Fatalf("%s, %s: no index", name, c.Node)
			}
			for _, page := range want.pages {
				err := f.LocateByHeaders(&c, page.at.Offset+1)
				if row, _ := c.Unlocated(); err != nil || row != page.First+page.Rows {
					t.Fatalf("%s, %s: %d rows are located after the page %v: %v", name, c.Node, row, page, err)
				}
			}
			if !slices.Equal(c.pages, want.pages) {
				t.Errorf("%s, %s: got %v, want %v", name, c.Node, c.pages, want.pages)
			}
			miscounted.Entries++
			err := f.LocateByHeaders(&miscounted, math.MaxInt64)
			if row, _ := miscounted.Unlocated(); !errors.Is(err, ErrCorrupt) || row != 0 {
				t.Errorf("%s, %s: %d rows are located by wrong counts: %v", name, c.Node, row, err)
			}
			truncated.Bytes--
			err = f.LocateByHeaders(&truncated, math.MaxInt64)
			if row, _ := truncated.Unlocated(); !errors.Is(err, ErrCorrupt) || row != c.pages[len(c.pages)-1].First {
				t.Errorf("%s, %s: %d rows of a truncated chunk are located: %v", name, c.Node, row, err)
			}
		}
	}
}
