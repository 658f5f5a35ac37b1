package lanes

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/testing/expressions"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// numberedRows returns 64 rows in which s is a text, and i the number of the row.
func numberedRows(text string) *cell.Row {
	s, i := expressions.Column("s"), expressions.Column("i")
	var numbers []predicate.Value
	for row := range int64(width) {
		numbers = append(numbers, predicate.IntOf(schema.Integer, row))
	}
	rows := &cell.Row{Columns: []*schema.Column{s, i}}
	rows.Arrays = append(rows.Arrays,
		expressions.Array(s.Type, slices.Repeat([]predicate.Value{predicate.StringOf(text)}, width)),
		expressions.Array(i.Type, numbers))
	return rows
}

// Invariant 5.
func TestLongStringsTakeLimitedMemory(t *testing.T) {
	var lengths []string
	for k := range 100 {
		lengths = append(lengths, fmt.Sprintf("length(concat(s, '%d'))", k))
	}
	env := predicate.Env{}
	e, _ := expressions.Bind("greatest("+strings.Join(lengths, ", ")+") > i", env)
	rows := numberedRows(strings.Repeat("x", 10_000))
	ev := Evaluator{rows: rows}
	held := func() (bytes int) {
		for _, r := range ev.registers {
			bytes += cap(r.lower.arena) + cap(r.upper.arena)
		}
		return bytes
	}
	ev.start(Compile(e, &env).root, span{0, width}, allLanes)
	if bytes := held(); bytes > 2*maxTextBytes {
		t.Errorf("an evaluation holds %d bytes", bytes)
	}
	ev.Forget()
	if bytes := held(); bytes > keptTextBytes || ev.used != 0 {
		t.Errorf("an idle evaluator holds %d bytes, and uses %d registers", bytes, ev.used)
	}
	checkRows(t, rand.New(rand.NewPCG(1, 2)), e, &env, rows, width)
}

func TestBranchesShareTheirWork(t *testing.T) {
	calls := 0
	counted := &predicate.Function{
		NullIn: true,
		Eval: func(_ *predicate.Env, _ []predicate.Value, t schema.Type) (predicate.Value, error) {
			calls++
			return predicate.Value{Type: t}, nil
		},
	}
	i := &predicate.Column{Col: expressions.Column("i")}
	shared := &predicate.Call{Name: "counted", Args: []predicate.Expr{i}, Fn: counted, Typ: i.Type()}
	choice := &predicate.Case{Typ: i.Type()}
	for row := range int64(width) {
		isRow := predicate.Eq(i, predicate.Lit(predicate.IntOf(schema.Integer, row)))
		choice.Whens = append(choice.Whens, predicate.When{If: isRow, Then: shared})
	}
	ev := Evaluator{rows: numberedRows("")}
	s := ev.start(Compile(choice, &predicate.Env{}).root, span{0, width}, allLanes)
	if s.doubt != 0 || calls > 2*width {
		t.Errorf("%d calls for %d rows, of which %x are doubtful", calls, width, s.doubt)
	}
}

// An evaluator gets its rows even if it then evaluates nothing, as when no row is wanted.
func TestAnUnusedEvaluatorForgetsItsRows(t *testing.T) {
	ev := Evaluator{rows: numberedRows("")}
	if ev.Forget(); ev.rows != nil {
		t.Error("an idle evaluator keeps the rows alive")
	}
}

// Invariant 5, for the bounds of a whole batch.
func TestLongBoundsTakeLimitedMemory(t *testing.T) {
	const files = 40 * width
	env := predicate.Env{}
	e, _ := expressions.Bind("'"+strings.Repeat("x", maxText)+"'", env)
	root := Compile(e, &env).root
	lo, hi := array.NewStringBuilder(memory.DefaultAllocator), array.NewStringBuilder(memory.DefaultAllocator)
	var ev Evaluator
	var flags []Flags
	for first := 0; first < files; first += width {
		flags = append(flags, ev.AppendBounds(lo, hi, root, nil, first, width))
	}
	if lo.Len() != files || hi.Len() != files || lo.DataLen() > maxBoundBytes+maxTextBytes {
		t.Errorf("%d and %d bounds, with %d bytes", lo.Len(), hi.Len(), lo.DataLen())
	}
	if first, last := flags[0], flags[len(flags)-1]; first.Bounded != allLanes || last.Doubt != allLanes {
		t.Errorf("the first files have %+v, and the last %+v", first, last)
	}
}
