package vectorized

import (
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
)

// This file joins the plans of the reads to a program, and finds the statistics that it needs.

// A scope says what a program evaluates of each read.
type scope int

const (
	wholeReads scope = iota
	partitionHalves
)

// program returns the program for the reads, or for their partition halves only. The compiler can be used again
// afterwards.
func (c *compiler) program(o Options, of scope) *Program {
	p := &Program{options: o, layout: &colstats.Layout{Table: c.table}}
	var partition, may []int32
	for _, r := range c.reads {
		halves := r.halves(of)
		planned := read{
			first: r.First, members: r.Reads, rows: c.rowsOf(r.Group, of),
			partition: halves[0].plan, data: halves[1].plan, exact: r.exact,
		}
		for _, h := range halves {
			if h.expr != nil {
				planned.columns = union(planned.columns, h.expr.columns)
			}
		}
		p.reads = append(p.reads, planned)
		partition = append(partition, planned.partition)
		may = append(may, c.all(planned.partition, planned.data)) // each read by itself (invariant 5)
	}
	p.partition = c.any(partition...)
	p.may = c.any(may...)
	p.partial = always
	if o.Verdicts {
		p.partial = c.planPartial(of)
	}
	demands := c.demands(p)
	p.width = len(c.columns)
	for i, d := range demands {
		if d.Column != nil {
			usable, _ := d.Column.BoundsUsable()
			d.Bounds = d.Bounds && usable
			p.layout.Demands = append(p.layout.Demands, d)
			typ, _ := colstats.ArrowType(d.Column.Type)
			p.types = append(p.types, typ)
			p.numbers = append(p.numbers, i)
		}
	}
	for i := range p.reads {
		p.reads[i].columns = slices.DeleteFunc(slices.Clone(p.reads[i].columns), func(column int) bool {
			return demands[column].Column == nil
		})
	}
	return p
}

// halves returns what a program evaluates of the partition half and of the data half.
func (r compiledRead) halves(of scope) []half {
	halves := []half{r.partition, r.data}
	if of == partitionHalves {
		halves[1] = half{plan: always}
	}
	return halves
}

// rowsOf returns the node of the batch that tells the reads of a group apart, or nil if they can't differ.
func (c *compiler) rowsOf(g predicate.Group, of scope) *node {
	rows := g.Rows
	if of == partitionHalves {
		rows = g.PartitionRows
	}
	if rows == nil {
		return nil
	}
	return c.node(rows, &g.Predicate.Env)
}

// roots returns the places of a program that refer to plan nodes.
func (p *Program) roots() []*int32 {
	roots := []*int32{&p.partition, &p.may, &p.partial}
	for i := range p.reads {
		roots = append(roots, &p.reads[i].partition, &p.reads[i].data)
	}
	return roots
}

// demands copies the plan nodes that a program needs to the program. It returns what they demand of each column; the
// Column is nil if they demand nothing.
func (c *compiler) demands(p *Program) []colstats.Demand {
	uses := make([]int, len(c.nodes))
	for _, id := range p.roots() {
		uses[*id]++
	}
	demands := make([]colstats.Demand, len(c.columns))
	demand := func(column int, bounds bool) {
		if column == len(demands) { // only an opaque expression has this column, so it was numbered just now
			demands = append(demands, colstats.Demand{})
		}
		d := &demands[column]
		d.Column = c.columns[column]
		d.Nulls = true
		d.Bounds = d.Bounds || bounds
	}
	for id := len(c.nodes) - 1; id >= 0; id-- { // arguments come before the nodes that use them
		n := &c.nodes[id]
		if uses[id] == 0 {
			continue
		}
		for _, a := range n.args {
			uses[a]++
		}
		switch n.kind {
		case planStep:
			demand(n.column, n.test.bounds)
		case planBatch, planExpr:
			for _, i := range n.expr.columns {
				demand(i, slices.Contains(n.expr.ranged, i))
			}
		}
	}

	// To find out whether a partition predicate fails, it is evaluated completely. That needs the values of all its
	// columns.
	evaluated := make([]bool, len(c.nodes))
	for id, n := range c.nodes {
		evaluated[id] = n.kind == planExpr || slices.ContainsFunc(n.args, func(a int32) bool { return evaluated[a] })
	}
	for _, r := range p.reads {
		if r.exact != nil && evaluated[r.partition] {
			for _, column := range r.exact.Columns() {
				const withBounds = true
				demand(c.number(column), withBounds)
			}
		}
	}

	asked := slices.Clone(uses)
	if len(p.reads) == 1 { // the halves of a single read are only evaluated as part of p.may
		asked[p.reads[0].partition]--
		asked[p.reads[0].data]--
		if p.may == p.partition { // see run.survivors
			asked[p.may]--
		}
	}
	ids := make([]int32, len(c.nodes))
	p.nodes = make([]*planNode, 0, len(c.nodes))
	p.nodes = append(p.nodes, constants[:]...)
	ids[always] = always
	for id := len(constants); id < len(c.nodes); id++ {
		if uses[id] == 0 {
			continue
		}
		n := new(c.nodes[id])
		ids[id] = int32(len(p.nodes))
		n.args = slices.Clone(n.args)
		for i, a := range n.args {
			n.args[i] = ids[a]
		}
		n.shared = asked[id] > 1
		p.nodes = append(p.nodes, n)
	}
	for _, id := range p.roots() {
		*id = ids[*id]
	}
	return demands
}
