package predicate

import (
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/schema"
)

// Binding may reach its limit in an OR that has no values of the batch. The filter that replaces it has some.
func TestWiderFilterCoversBothCoercions(t *testing.T) {
	const columns = `{"type":"struct","fields":[{"name":"d","type":"decimal(9,2)","nullable":true,"metadata":{}}]}`
	table, err := schema.Parse(columns, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	key := Eq(Col("d"), &Literal{Value: FloatOf(schema.Float, float64(float32(19.99))), origin: &origin{}})
	tooLarge := &Or{Args: slices.Repeat([]Expr{Lit(false)}, maxNodes), wider: key}
	bound := func(e Expr) string {
		p, err := Bind(BothCoercions(e, table, Env{}), table, Env{})
		if err != nil {
			t.Fatal(err)
		}
		return p.Root.String()
	}
	if got, want := bound(tooLarge), bound(key); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
