package predicate

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/schema"
)

// A gatherer sorts reads by their shape. It takes comparisons only if the constant needs no cast that could change or
// refuse it. So the rows of a batch mean exactly what their reads would mean after binding.
type gatherer struct {
	table *schema.Table
	env   Env
	bound bool // the reads are bound

	shapes   []*shape
	byKey    map[string]*shape
	operands []operand
	// functions has the operands other than columns, with their positions in operands. If it is nil, terms have none.
	functions map[Expr]int

	// These describe the current read.
	conjuncts   []Expr
	comparisons []comparison
	terms       []readTerm
	others      []Expr
	key         []byte
}

// A shape is a conjunction without the constants of its comparisons. It has a row for each read, or for each member of
// a read's IN list or OR.
type shape struct {
	operands []Expr
	ops      []CompareOp
	values   []boxes.Builder
	others   []Expr  // the other conjuncts, which are the same in all reads
	reads    []int32 // by row
	isOr     bool    // the rows are the arguments of one read
}

// A readTerm compares an operand with a constant, with each member of a list, or with each row of a batch.
type readTerm struct {
	operand int // in gatherer.operands
	op      CompareOp
	value   Expr
	list    []Expr
	column  *boxes.Column
}

// An operand is the left side of terms.
type operand struct {
	name  []string // of a column
	bound Expr     // nil unless it has an order and is compared as it is stored
}

// addAll adds the reads that aren't nil, unless they are too few for a batch.
func (g *gatherer) addAll(reads []Expr) {
	rows := 0
	for _, e := range reads {
		rows += mostRows(e)
		if or, ok := e.(*Or); ok {
			rows += len(or.Args)
		}
	}
	if rows <= fewRows {
		return
	}
	g.byKey = map[string]*shape{}
	for i, e := range reads {
		if or, ok := e.(*Or); ok {
			g.addAlternatives(or, int32(i))
		} else if e != nil && g.split(e) {
			g.add(g.shape(), int32(i))
		}
	}
}

// addAlternatives gives a long OR a shape of its own, if its arguments have only the same comparisons of several
// columns. Evaluators have better ways for one column.
func (g *gatherer) addAlternatives(or *Or, read int32) {
	if len(or.Args) <= fewRows || !g.split(or.Args[0]) || g.terms[0].operand == g.terms[len(g.terms)-1].operand {
		return
	}
	rows := 0
	for _, e := range or.Args {
		rows += mostRows(e)
		if rows > maxNodes { // arguments may share one long list
			return
		}
	}
	first := slices.Clone(g.terms)
	sameTest := func(a, b readTerm) bool { return a.operand == b.operand && a.op == b.op }
	s := g.newShape()
	s.isOr = true
	for _, e := range or.Args {
		if !g.split(e) || len(g.others) > 0 || !slices.EqualFunc(g.terms, first, sameTest) {
			return
		}
		g.add(s, read)
	}
	g.shapes = append(g.shapes, s)
}

// mostRows returns the number of rows that a read may have in a shape.
func mostRows(e Expr) int {
	rows := 1
	switch e := e.(type) {
	case nil:
		return 0
	case *In:
		return len(e.List)
	case *And:
		for _, a := range e.Args {
			rows = max(rows, mostRows(a))
		}
	}
	return rows
}

// split divides a read into terms and other conjuncts. It returns false if there is no term.
func (g *gatherer) split(read Expr) bool {
	g.conjuncts = appendConjuncts(g.conjuncts[:0], read)
	g.terms = g.terms[:0]
	g.others = g.others[:0]
	longest := mostRows(read)
	for _, e := range g.conjuncts {
		if in, ok := e.(*In); ok && longest > 1 && len(in.List) == longest && g.addList(in) {
			longest = 0 // a second list would multiply the rows
		} else if !g.addBatch(e) && !g.addComparisons(e) {
			g.others = append(g.others, e)
		}
	}
	g.others = slices.DeleteFunc(g.others, g.isImplied)
	// Reads have the same shape in whatever order they name their columns.
	slices.SortFunc(g.terms, func(a, b readTerm) int { return cmp.Or(a.operand-b.operand, cmp.Compare(a.op, b.op)) })
	return len(g.terms) > 0 && !slices.ContainsFunc(g.others, isSummarized)
}

// isImplied reports whether a conjunct is x IS NOT NULL, and the current read has a term for x. No term is TRUE for
// NULL. Spark adds such a test for each column that a filter compares.
func (g *gatherer) isImplied(conjunct Expr) bool {
	tested, null := nullTest(conjunct)
	if tested == nil || null {
		return false
	}
	x := g.operand(tested)
	return slices.ContainsFunc(g.terms, func(t readTerm) bool { return t.operand == x })
}

// nullTest returns x and true for x IS NULL, x and false for x IS NOT NULL, and nil for other expressions.
func nullTest(e Expr) (x Expr, null bool) {
	switch e := e.(type) {
	case *IsNull:
		return e.X, true
	case *Not:
		x, null = nullTest(e.X)
		return x, !null
	case *Call:
		if len(e.Args) == 1 && (e.Name == "isnull" || e.Name == "isnotnull") {
			return e.Args[0], e.Name == "isnull"
		}
	}
	return nil, false
}

// isSummarized reports whether the text of e may leave something out.
func isSummarized(e Expr) bool {
	switch e.(type) {
	case *Opaque, *Batch:
		return true
	}
	return anyChild(e, isSummarized)
}

func (g *gatherer) addList(in *In) bool {
	x := g.operand(in.X)
	if x < 0 {
		return false
	}
	t := g.operands[x].bound.Type()
	var v Value
	for _, member := range in.List {
		if !setExactly(&v, member, t) {
			return false
		}
	}
	g.terms = append(g.terms, readTerm{operand: x, op: EQ, list: in.List})
	return true
}

// addBatch adds the terms of the batch with which a box begins: see [GatherBoxes].
func (g *gatherer) addBatch(e Expr) bool {
	batch, ok := e.(*Batch)
	if !ok || g.functions == nil || len(g.terms) > 0 {
		return false
	}
	for i, t := range batch.terms {
		x := g.operand(batch.operands[i])
		if x < 0 {
			g.terms = g.terms[:0]
			return false
		}
		g.terms = append(g.terms, readTerm{operand: x, op: t.op, column: t.values})
	}
	return true
}

func (g *gatherer) addComparisons(e Expr) bool {
	g.comparisons = appendComparisons(g.comparisons[:0], e)
	before := len(g.terms)
	var v Value
	for _, c := range g.comparisons {
		if isLiteral(c.x) {
			c = c.flipped()
		}
		x := g.operand(c.x)
		if x < 0 || !setExactly(&v, c.value, g.operands[x].bound.Type()) {
			g.terms = g.terms[:before]
			return false
		}
		g.terms = append(g.terms, readTerm{operand: x, op: c.op, value: c.value})
	}
	return len(g.terms) > before
}

// operand returns the position of an expression in g.operands, or -1 if terms can't have it.
func (g *gatherer) operand(e Expr) int {
	named, ok := e.(*Column)
	if !ok {
		return g.function(e)
	}
	name := named.Name
	if g.bound {
		name = named.Col.Path
	}
	i := slices.IndexFunc(g.operands, func(c operand) bool { return slices.Equal(c.name, name) })
	if i < 0 {
		i = len(g.operands)
		g.operands = append(g.operands, operand{name, g.resolve(named)})
	}
	if g.operands[i].bound == nil {
		return -1
	}
	return i
}

// function is operand for other expressions than columns.
func (g *gatherer) function(e Expr) int {
	if g.functions == nil || !Comparable(e.Type()) {
		return -1
	}
	i, ok := g.functions[e]
	if !ok {
		i = len(g.operands)
		g.functions[e] = i
		g.operands = append(g.operands, operand{bound: e})
	}
	return i
}

func (g *gatherer) resolve(c *Column) Expr {
	if !g.bound {
		e, _ := BindValue(c, g.table, g.env) // binding the read reports an error
		c, _ = e.(*Column)                   // not for a char column, which is padded
	}
	if c == nil || !Comparable(c.Type()) {
		return nil
	}
	return c
}

// Exactly returns the value of type t that a constant stands for beside a column of that type. It returns false for
// other expressions, for NULL, and where only Spark's rules of coercion can tell.
func Exactly(e Expr, t schema.Type) (v Value, ok bool) {
	ok = setExactly(&v, e, t)
	return v, ok
}

// setExactly is [Exactly] without copying the value.
func setExactly(v *Value, e Expr, t schema.Type) bool {
	literal, ok := e.(*Literal)
	if !ok || literal.Value.Null {
		return false
	}
	*v = literal.Value
	switch {
	case integral(v.Type.Kind) && integral(t.Kind): // Spark compares them as the wider type, which keeps all values
		v.Type = t
		return fitsBits(v.I, integralBits(t.Kind))
	case v.Type == stringType && t.Kind == schema.Date: // 'today' is an error here
		var err error
		*v, err = CastValue(*v, t, &Env{})
		return err == nil
	}
	return v.Type == t
}

// add adds the rows of the current read to its shape.
func (g *gatherer) add(s *shape, read int32) {
	rows := 1
	for _, t := range g.terms {
		rows = max(rows, len(t.list))
		if t.column != nil {
			rows = t.column.Rows()
		}
	}
	var v Value
	for i, t := range g.terms {
		typ := s.operands[i].Type()
		s.values[i].Expected = rows
		if t.column != nil {
			for row := range int32(rows) {
				s.values[i].AddRow(t.column, row)
			}
			continue
		}
		if t.list == nil {
			setExactly(&v, t.value, typ)
		}
		for row := range rows {
			if t.list != nil {
				setExactly(&v, t.list[row], typ)
			}
			addValue(&s.values[i], &v)
		}
	}
	s.reads = slices.Grow(s.reads, rows)
	for range rows {
		s.reads = append(s.reads, read)
	}
}

// shape returns the shape of the current read.
func (g *gatherer) shape() *shape {
	key := binary.AppendUvarint(g.key[:0], uint64(len(g.terms)))
	for _, t := range g.terms {
		key = append(binary.AppendUvarint(key, uint64(t.operand)), byte(t.op))
	}
	for _, e := range g.others {
		text := e.String()
		key = append(binary.AppendUvarint(key, uint64(len(text))), text...)
	}
	g.key = key
	if s := g.byKey[string(key)]; s != nil {
		return s
	}
	s := g.newShape()
	g.shapes = append(g.shapes, s)
	g.byKey[string(key)] = s
	return s
}

// newShape returns the shape of the current read, without rows.
func (g *gatherer) newShape() *shape {
	s := &shape{values: make([]boxes.Builder, len(g.terms)), others: slices.Clone(g.others)}
	for _, t := range g.terms {
		s.operands = append(s.operands, g.operands[t.operand].bound)
		s.ops = append(s.ops, t.op)
	}
	return s
}

// group returns the group for a shape, or false if its reads are better left as they are. remainder has the other
// conjuncts if they had to be bound.
func (g *gatherer) group(s *shape) (_ Group, remainder *Filter, ok bool) {
	if len(s.reads) <= fewRows {
		return Group{}, nil, false
	}
	conjuncts := s.others
	if !g.bound && len(conjuncts) > 0 {
		if remainder = BindFilter(AllOf(conjuncts...), g.table, g.env); remainder.Err != nil {
			return Group{}, nil, false
		}
		conjuncts = Conjuncts(remainder.Whole.Root)
	}
	if slices.ContainsFunc(conjuncts, s.dependsOn) {
		return Group{}, nil, false
	}
	var terms []term
	for i, c := range s.operands {
		terms = append(terms, term{op: s.ops[i], typ: c.Type(), values: s.values[i].Column()})
	}
	rows := newBatch(s.operands, terms)
	rows.makeIndex()
	group := Group{First: int(s.reads[0]), Rows: rows, PartitionRows: rows.ofPartition(), Reads: s.reads}
	if s.isOr && group.PartitionRows != rows { // an OR with a data column is no partition predicate in Delta
		group.PartitionRows = nil
	}
	if group.PartitionRows != nil && group.PartitionRows != rows {
		conjuncts = append(conjuncts, group.PartitionRows)
	}
	root := AllOf(append(conjuncts, rows)...)
	if rows.index.Empty() {
		root = Lit(false)
	}
	group.Predicate = &Predicate{Root: root, Table: g.table, Env: g.env}
	return group, remainder, true
}

// dependsOn reports whether another conjunct must be seen together with the constants of a shape. If it has one of the
// same columns, that proves more. If it may fail for a partition, the constants decide whether Spark evaluates it.
func (s *shape) dependsOn(conjunct Expr) bool {
	columns := mentioned(conjunct)
	fallible := MayRaise(conjunct) && slices.ContainsFunc(columns, func(c *schema.Column) bool { return c.Partition })
	return slices.ContainsFunc(mentioned(s.operands...), func(c *schema.Column) bool {
		return slices.Contains(columns, c) || fallible && c.Partition
	})
}

// A comparison is `x op value`, where op is not NE.
type comparison struct {
	x     Expr
	op    CompareOp
	value Expr
}

// flipped returns the same comparison with its sides exchanged.
func (c comparison) flipped() comparison {
	return comparison{x: c.value, op: c.op.flipped(), value: c.x}
}

// appendComparisons appends the comparisons whose AND is e. It appends nothing if e has another form.
func appendComparisons(dst []comparison, e Expr) []comparison {
	switch e := e.(type) {
	case *Compare:
		if e.Op != NE {
			return append(dst, comparison{e.L, e.Op, e.R})
		}
	case *In:
		if len(e.List) == 1 {
			return append(dst, comparison{e.X, EQ, e.List[0]})
		}
	case *Call:
		if e.Name == "between" && len(e.Args) == 3 {
			return append(dst, comparison{e.Args[0], GE, e.Args[1]}, comparison{e.Args[0], LE, e.Args[2]})
		}
	}
	return dst
}
