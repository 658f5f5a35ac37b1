package vectorized

import "testing"

// The search for errors needs all columns of a partition predicate, also those that no node refers to.
func TestPartitionColumnsWithinOpaqueExpressions(t *testing.T) {
	s := twoIntegers.as(inPartition)
	inWorld(t, []sample{s, s, s}, func(w *world) {
		w.checkAlternatives(w.fill("a % 2 = 0 AND array(b, c) = array(1, ?)"))
	})
}
