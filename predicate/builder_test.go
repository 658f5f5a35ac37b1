package predicate

import "testing"

// Invariant 1.
func TestATreeOutlivesTheSlicesThatItWasBuiltFrom(t *testing.T) {
	path := []string{"a"}
	list := []Expr{Lit(true), Lit(false)}
	e := AllOf(AllOf(list...), AnyOf(list...), OneOf(Col(path...), list...))
	want := e.String()
	path[0] = "b"
	list[0] = Lit(nil)
	if got := e.String(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
