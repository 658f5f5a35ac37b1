package vectorized

import (
	"fmt"
	"strings"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
)

// These limit the text of a plan, because a program may have a million reads.
const (
	printedNodes     = 50
	printedIntervals = 3   // of a step
	printedRunes     = 200 // of a leaf
)

// String returns the plan, with one line for each of its nodes. A file is kept if its statistics allow the conditions,
// which are tested in the order shown:
//
//	any of
//	  all of
//	    id < 50  [intervals]
//	    p = 1  [intervals, codes]
//	  (id + size) > 7  [columns]
//
// The brackets name the strategies for a large checkpoint. Few files, or the JSON of a commit, may get simpler ones.
// "columns" takes about ten times as long for a file as "intervals", and "scalar" a thousand times, unless they come
// with "codes".
//
// The text is for people, and may change in any release. It abbreviates long plans.
func (p *Program) String() string {
	if len(p.nodes) == 0 {
		return "not compiled"
	}
	w := planPrinter{run: typicalRun(p)}
	w.print(p.may, "")
	return strings.Join(w.lines, "\n")
}

// typicalRun returns a run that only serves to choose strategies, as for a full batch from a checkpoint.
func typicalRun(p *Program) *execution {
	const partitionValues = 16
	r := &execution{p: p, n: colstats.MaxBatchLen, columns: make([]column, p.width)}
	for i, d := range p.layout.Demands {
		e := &colstats.Encoded{Entries: colstats.Facts{Column: d.Column}, Len: r.n}
		if d.Column.Partition {
			e.Len, e.Codes = partitionValues, []uint16{}
		}
		r.columns[p.numbers[i]].Encoded = e
	}
	return r
}

// A planPrinter collects the lines of a plan.
type planPrinter struct {
	run   *execution
	lines []string
}

// print appends a node and its arguments.
func (w *planPrinter) print(id int32, indent string) {
	n := w.run.p.nodes[id]
	line := indent + abbreviated(w.describe(n))
	if s := w.run.choose(n) &^ bySparse; s != 0 { // only the files can show whether a chunk is sparse
		line += "  [" + s.String() + "]"
	}
	w.lines = append(w.lines, line)
	indent += "  "
	for i, arg := range n.args {
		if len(w.lines) >= printedNodes {
			w.lines = append(w.lines, fmt.Sprintf("%sand %d more", indent, len(n.args)-i))
			return
		}
		w.print(arg, indent)
	}
}

// describe returns the text of a node, without its arguments.
func (w *planPrinter) describe(n *planNode) string {
	switch n.kind {
	case planNever:
		return "no file"
	case planAlways:
		return "every file"
	case planAnd:
		return "all of"
	case planOr:
		return "any of"
	case planStep:
		return describeStep(w.run.columns[n.column].Entries.Column.String(), n)
	}
	var text string
	if _, ok := n.expr.expr.(*predicate.Batch); ok { // its text may be a digest, or a long list
		var operands []string
		for _, operand := range n.expr.args {
			operands = append(operands, operand.expr.String())
		}
		text = "(" + strings.Join(operands, ", ") + ") matches a row of values"
	} else {
		text = n.expr.expr.String()
	}
	switch n.bit {
	case canFalse:
		return "NOT (" + text + ")"
	case canNull:
		return "(" + text + ") IS NULL"
	}
	return text
}

// describeStep returns the values for which a step keeps a file, as a condition on its column.
func describeStep(name string, n *planNode) string {
	start, edges := n.ask.edges()
	var parts []string
	for end := int(b2u(!start)); end <= len(edges); end += 2 { // as in reachAny
		if len(parts) == printedIntervals {
			parts = append(parts, fmt.Sprintf("%d more", (len(edges)-end)/2+1))
			break
		}
		parts = append(parts, describeInterval(name, edges, end))
	}
	if n.test.nan {
		parts = append(parts, "isnan("+name+")")
	}
	if n.test.null {
		parts = append(parts, name+" IS NULL")
	}
	return strings.Join(parts, " OR ")
}

// describeInterval returns the condition for the values from edge end-1 up to edge end, without the latter.
func describeInterval(name string, edges []predicate.Value, end int) string {
	switch {
	case len(edges) == 0:
		return name + " has a value"
	case end == 0:
		return describeLimit(name, "<", "<=", edges[0])
	case end == len(edges):
		return describeLimit(name, ">=", ">", edges[end-1])
	}
	from, below := edges[end-1], edges[end]
	if next, ok := domainOf(from.Type).after(from); ok && sameOrder(next, below) {
		return name + " = " + from.String()
	}
	return describeLimit(name, ">=", ">", from) + " AND " + describeLimit(name, "<", "<=", below)
}

// describeLimit compares a column with an edge. If the edge is the successor of a string, it compares the column with
// that string instead, by the other operator.
func describeLimit(name, operator, other string, edge predicate.Value) string {
	if before, ok := strings.CutSuffix(edge.S, "\x00"); ok {
		edge.S, operator = before, other
	}
	return name + " " + operator + " " + edge.String()
}

// abbreviated returns the start of a long text.
func abbreviated(text string) string {
	if start := fmt.Sprintf("%.*s", printedRunes, text); len(start) < len(text) {
		return start + "…"
	}
	return text
}
