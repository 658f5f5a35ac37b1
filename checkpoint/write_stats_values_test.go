package checkpoint

import (
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// A buffer that grows by one tile at a time copies all earlier tiles each time.
func TestStringBoundsAreNotCopiedForEachTile(t *testing.T) {
	b := array.NewStringBuilder(arrowtest.Allocator(t))
	defer b.Release()
	allocated := 0
	for range blockRows / tileRows {
		before := b.DataCap()
		tile := typedValues[string]{values: slices.Repeat([]string{"a bound of a file"}, tileRows)}
		tile.appendTo(b, nil)
		if b.DataCap() != before {
			allocated += b.DataCap()
		}
	}
	if allocated > 4*b.DataLen() {
		t.Errorf("allocated %d bytes for %d", allocated, b.DataLen())
	}
}
