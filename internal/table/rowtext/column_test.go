package rowtext

import (
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

func TestAColumnOutlivesItsArray(t *testing.T) {
	text := arrow.BinaryTypes.String
	for _, tt := range []struct {
		typ    arrow.DataType
		values string
		want   []string
	}{
		{text, `["a\"", null]`, []string{`a"`, ""}},
		{arrow.ListOf(text), `[["a\"", null], null, [""]]`, []string{`["a\"",null]`, "", `[""]`}},
		{arrow.ListOf(text), `[[], [""]]`, []string{`[]`, `[""]`}},
		{arrow.Null, `[null]`, []string{""}},
	} {
		a, _, err := array.FromJSON(arrowtest.Allocator(t), tt.typ, strings.NewReader(tt.values))
		if err != nil {
			t.Fatal(err)
		}
		c, err := NewColumn(a)
		a.Release()
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Texts(); !slices.Equal(got, tt.want) || c.Fault() != nil {
			t.Errorf("%s: got %q, %v", tt.values, got, c.Fault())
		}
		c.Array.Release()
	}
}
