package vectorized

import (
	"fmt"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/predicate"
)

// The planner replaces a column by its only value, or by an equal column. The result may share its nodes with another
// read, and must not take on that read's meaning. Invariants 1 and 5.

func TestSubstitutionsWithEqualResults(t *testing.T) {
	s := twoIntegers.as(inSummary)
	inWorld(t, []sample{s, s, s}, func(w *world) {
		for _, junction := range []string{"(c = %s OR c IS NULL)", "(c >= %s AND c < 5)"} {
			for _, around := range []string{"%s IS TRUE", "%s IS NOT TRUE", "if(%s, 1, 0) = c", "NOT %s"} {
				condition := fmt.Sprintf(around, junction)
				reads := []predicate.Expr{
					w.parse("a > 0 AND a < 2 AND " + fmt.Sprintf(condition, "a")),
					w.parse("b > 0 AND b < 2 AND " + fmt.Sprintf(condition, "b")),
					w.parse("b = c AND " + fmt.Sprintf(condition, "1")),
				}
				for _, first := range reads {
					for _, second := range reads {
						w.checkAlternatives([]predicate.Expr{first, second})
					}
				}
			}
		}
	})
}

// Binding already replaces a column that equals a constant. A range with one value is left to the planner.
func TestSubstitutionsInLongORs(t *testing.T) {
	s := threeIntegers.as(inPartition)
	inWorld(t, []sample{s, s}, func(w *world) {
		for _, shape := range []string{"a = $i AND b = $i", "a <= $i AND b % 2 = $i", "a + b = $i AND b <> $i"} {
			or := predicate.AnyOf(w.alternatives(shape, forKeys)...)
			w.check(predicate.AllOf(w.parse("a > 0 AND a < 2"), or))
		}
	})
}

func TestSubstitutionsBesideOpaqueExpressions(t *testing.T) {
	inWorld(t, []sample{twoIntegers, twoIntegers}, func(w *world) {
		w.checkJunctions("a > 0 AND a < 2", "a = b", "rand() < 0.5", "array(a, 1)[b] = a", "a = array(1, 0)[b]",
			"CAST(array(a, 1)[b] AS DOUBLE) > a", "sin(a) < b")
	})
}

func TestSubstitutionsKeepTheZoneOfTheirRead(t *testing.T) {
	days := sampleOf("date", "2024-01-01", "2024-01-02")
	instants := sampleOf("timestamp", "2024-01-01 05:00:00", "2024-01-01 23:00:00", "2024-01-02 05:00:00")
	inWorld(t, []sample{sampleOf("integer", "5", "19"), instants}, func(w *world) {
		for _, e := range w.fill("a = hour(b) AND a >= ?") {
			w.checkInZones([]predicate.Expr{e})
		}
	})
	inWorld(t, []sample{days, instants}, func(w *world) {
		for _, e := range w.fill("a = CAST(b AS DATE) AND a >= ?") {
			w.checkInZones([]predicate.Expr{e})
		}
	})
	inWorld(t, []sample{instants, instants}, func(w *world) {
		w.checkInZones(w.fill("a = b AND CAST(a AS DATE) = DATE'2024-01-02'"))
	})
}

// checkInZones checks a program that has each condition as a read in each of several time zones.
func (w *world) checkInZones(conditions []predicate.Expr) {
	var reads []*predicate.Predicate
	want := judgment{condition: conditions[0]}
	for _, hours := range []int{0, 1, -10} {
		w.session.Zone = time.FixedZone("", hours*3600)
		for _, e := range conditions {
			read, err := predicate.Bind(e, w.table, w.session)
			w.must(err)
			reads = append(reads, read)
			want.match |= w.judge(read.Root).match
		}
	}
	p, err := Compile(reads, Options{})
	w.must(err)
	w.checkVerdicts(p, want)
}
