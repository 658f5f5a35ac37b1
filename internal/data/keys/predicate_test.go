package keys

import (
	"fmt"
	"math"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

type valuesByColumn map[*schema.Column]predicate.Value

func (r valuesByColumn) Value(c *schema.Column) predicate.Value { return r[c] }

func TestPredicateOfManyKeysIsExact(t *testing.T) {
	table, err := schema.Parse(
		`{"type":"struct","fields":[{"name":"id?","type":"long"},{"name":"code","type":"char(6)"}]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	id, _ := table.Lookup("id?")
	code, _ := table.Lookup("code")
	mem := arrowtest.Allocator(t)
	const n = 2 * maxListed
	set := NewSet([]*schema.Column{id, code}, n)
	var added []arrow.Array
	for first := int64(0); first < n; first += maxListed {
		ids, codes := array.NewInt64Builder(mem), array.NewStringBuilder(mem)
		for i := first; i < first+maxListed; i++ {
			ids.Append(i)
			codes.Append(fmt.Sprint(i))
		}
		values := []arrow.Array{ids.NewArray(), codes.NewArray()}
		ids.Release()
		codes.Release()
		set.Add(values)
		added = append(added, values...)
	}
	e := set.Predicate()
	for _, a := range added {
		a.Release()
	}
	bound, err := predicate.Bind(e, table, predicate.Env{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range int64(n) {
		for other, want := range []bool{true, false} {
			row := valuesByColumn{
				id:   predicate.IntOf(schema.Long, i),
				code: predicate.StringOf(fmt.Sprint(i+int64(other), " ")),
			}
			if got, err := bound.Eval(row); err != nil || got != predicate.BoolOf(want) {
				t.Fatalf("%v: %v, %v", row, got, err)
			}
		}
	}
}

// A set keeps one spelling of a key. Another process that gets the text of its predicate must still find all of them.
func TestTheTextOfAPredicateCoversEachSpellingOfAKey(t *testing.T) {
	table, err := schema.Parse(
		`{"type":"struct","fields":[{"name":"weight","type":"double"},{"name":"code","type":"char(6)"}]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	weight, _ := table.Lookup("weight")
	code, _ := table.Lookup("code")
	negativeZero := math.Copysign(0, -1)
	for _, n := range []int{1, 20, maxListed + 1} {
		weights := array.NewFloat64Builder(memory.NewGoAllocator())
		codes := array.NewStringBuilder(memory.NewGoAllocator())
		for i := range n {
			weights.Append(negativeZero - float64(i))
			codes.Append(fmt.Sprint(i, " "))
		}
		set := NewSet([]*schema.Column{weight, code}, n)
		set.Add([]arrow.Array{weights.NewArray(), codes.NewArray()})
		text := predicate.Covering(set.Predicate(), table, predicate.Env{}).String()
		parsed, err := predicate.Parse(text, predicate.ParseOptions{})
		if err != nil {
			t.Fatal(err)
		}
		bound, err := predicate.Bind(parsed, table, predicate.Env{})
		if err != nil {
			t.Fatal(err)
		}
		for _, zero := range []float64{0, negativeZero} {
			for spelling, want := range map[string]bool{"0": true, "0 ": true, "0     ": true, "0\t": false} {
				row := valuesByColumn{weight: {Type: weight.Type, F: zero}, code: predicate.StringOf(spelling)}
				if got, err := bound.Eval(row); err != nil || got != predicate.BoolOf(want) {
					t.Errorf("%d keys: %v and %q: %v, %v", n, zero, spelling, got, err)
				}
			}
		}
		last := valuesByColumn{
			weight: {Type: weight.Type, F: float64(1 - n)},
			code:   predicate.StringOf(fmt.Sprint(n - 1)),
		}
		if got, err := bound.Eval(last); err != nil || got != predicate.BoolOf(true) {
			t.Errorf("%d keys: the last one: %v, %v", n, got, err)
		}
	}
}
