package change

import (
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// Rows are checked for a loss only in the columns that are at risk, so empty columns cost nothing for each row.
func TestOnlyGuardedColumnsWithAValueAreAtRisk(t *testing.T) {
	var columns []arrow.Array
	for _, values := range []string{"[1, 2]", "[null, null]", "[null, 3]", "[null, null]"} {
		a, _, err := array.FromJSON(memory.DefaultAllocator, arrow.PrimitiveTypes.Int64, strings.NewReader(values))
		if err != nil {
			t.Fatal(err)
		}
		columns = append(columns, a)
	}
	for _, tt := range []struct {
		guarded columnSet
		want    []bool
	}{
		{guarded: columnSet{1, 3}, want: nil},
		{guarded: columnSet{1, 2, 3}, want: []bool{false, false, true, false}},
	} {
		u := &upsert{guarded: tt.guarded}
		if got := u.newTarget(columns, nil).atRisk; !slices.Equal(got, tt.want) {
			t.Errorf("columns %v are guarded: got %v, want %v", tt.guarded, got, tt.want)
		}
	}
}
