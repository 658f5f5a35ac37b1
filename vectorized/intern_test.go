package vectorized

import "testing"

// Equal constants share a node. Constants of different types don't, even if they are stored alike.
func TestOnlyEqualConstantsShareANode(t *testing.T) {
	w := newWorld(t, twoIntegers)
	for _, sql := range []string{"1", "1L", "0.1", "0.01", "true", "INTERVAL 1 MONTH", "INTERVAL 1 MICROSECOND"} {
		e := w.bind(w.parse(sql), w.session)
		n := w.compiler.node(e, &w.session)
		if n.typ() != e.Type() {
			t.Errorf("the node of %s has the type %v", sql, n.typ())
		}
		if w.compiler.node(e, &w.session) != n {
			t.Errorf("%s has two nodes", sql)
		}
	}
}
