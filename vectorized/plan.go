package vectorized

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"sync"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/effort"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A planNode computes one bit per file. Its arguments are earlier nodes.
type planNode struct {
	kind planKind
	args []int32 // of planAnd and planOr, cheapest first
	// guards finds the arguments of a long planOr that may hold for a file; nil for most nodes.
	guards *guardIndex

	column int // of planStep
	ask    ask
	test   test

	expr *node // of planScalar, planPair and planBatch
	bit  tri
	pair pairTest
	// memo is the number in the cache of a planScalar over partition columns, from 1; 0 means that results are not
	// cached.
	memo byte

	cost   int
	shared bool // used more than once
}

type planKind uint8

const (
	planNever  planKind = iota // TRUE for no file
	planAlways                 // TRUE for every file
	planAnd
	planOr
	planStep   // an ask, evaluated by kernels
	planPair   // a comparison of two columns, by kernels
	planBatch  // a search in a batch of values whose operands are columns, by kernels
	planScalar // any other expression, evaluated file by file
)

// A compiler converts expressions to plan nodes. Equal plan nodes are created only once. One compiler answers all
// questions about the reads of a program: [Compile] keeps it for [Program.PartitionOnly] and [Program.Unusable], which
// are seldom needed.
type compiler struct {
	mu      sync.Mutex // held while compiling, once Compile has returned
	table   *schema.Table
	reads   []compiledRead
	given   *predicate.Alternatives
	columns []*schema.Column
	index   map[*schema.Column]int
	envs    []*predicate.Env
	exprs   map[string]*node
	steps   map[string]*step
	stepsOf map[*node]*step // nil if computing the step is too expensive
	plans   map[planKey]int32
	nodes   []planNode
	byKey   map[string]int32
	memos   int
	key     []byte    // scratch for the keys of the maps
	ev      evaluator // columns are set when needed
}

// The first two nodes are always the constants.
const never, always = int32(0), int32(1)

func newCompiler() *compiler {
	effort.Compilations.Add(1)
	return &compiler{
		index:   map[*schema.Column]int{},
		exprs:   map[string]*node{},
		steps:   map[string]*step{},
		stepsOf: map[*node]*step{},
		plans:   map[planKey]int32{},
		nodes:   append(make([]planNode, 0, 6), planNode{kind: planNever}, planNode{kind: planAlways}),
		byKey:   map[string]int32{},
		key:     make([]byte, 0, 128),
	}
}

// place returns the plan node with the given key, and creates it if necessary.
func (c *compiler) place(key string, make func() planNode) int32 {
	if id, ok := c.byKey[key]; ok {
		return id
	}
	n := make()
	id := int32(len(c.nodes))
	c.nodes = append(c.nodes, n)
	c.byKey[key] = id
	return id
}

// all returns the AND of plan nodes, and any returns their OR.
func (c *compiler) all(args ...int32) int32 { return c.connect(planAnd, always, never, args) }
func (c *compiler) any(args ...int32) int32 {
	return c.connect(planOr, never, always, c.indexAlternatives(c.mergeAlternatives(args)))
}

func (c *compiler) connect(kind planKind, neutral, decisive int32, args []int32) int32 {
	args = slices.DeleteFunc(slices.Clone(args), func(a int32) bool { return a == neutral })
	if slices.Contains(args, decisive) {
		return decisive
	}
	slices.SortFunc(args, func(a, b int32) int {
		return cmp.Or(cmp.Compare(c.nodes[a].cost, c.nodes[b].cost), cmp.Compare(a, b))
	})
	args = slices.Compact(args)
	switch len(args) {
	case 0:
		return neutral
	case 1:
		return args[0]
	}
	key := binary.LittleEndian.AppendUint32(nil, uint32(kind))
	cost := 0
	for _, a := range args {
		key = binary.LittleEndian.AppendUint32(key, uint32(a))
		cost += c.nodes[a].cost
	}
	return c.place(string(key), func() planNode { return planNode{kind: kind, args: args, cost: cost} })
}

// plan returns the plan node that computes whether the boolean node n may be bit for some row that given allows.
func (c *compiler) plan(n *node, bit tri, given *premise) int32 {
	given = given.only(n.columns)
	key := planKey{n, bit, given.key()}
	id, ok := c.plans[key]
	if !ok {
		id = c.planAnew(n, bit, given)
		c.plans[key] = id
	}
	return id
}

// A planKey identifies the result of a call of plan.
type planKey struct {
	n     *node
	bit   tri
	given string
}

func (c *compiler) planAnew(n *node, bit tri, given *premise) int32 {
	if len(n.columns) == 0 {
		return constant(c.ev.tri(n)&bit != 0)
	}
	var s *step
	if len(n.columns) == 1 {
		if s = c.stepOf(n); s != nil && s.settled() {
			return c.askStep(s, bit, given)
		}
	}
	switch e := n.expr.(type) {
	case *predicate.Not:
		return c.plan(n.args[0], bit.not(), given)
	case *predicate.And:
		return c.conjunction(n, bit, canTrue, canFalse, given)
	case *predicate.Or:
		if bit == canTrue {
			if id, ok := c.planGathered(n, given); ok {
				return id
			}
		}
		return c.conjunction(n, bit, canFalse, canTrue, given)
	case *predicate.Batch:
		return c.planBatch(n, bit)
	case *predicate.IsNull:
		if x := n.args[0]; x.typ().Kind == schema.Boolean {
			switch bit {
			case canTrue:
				return c.plan(x, canNull, given)
			case canFalse:
				return c.any(c.plan(x, canTrue, given), c.plan(x, canFalse, given))
			}
			return never
		}
	case *predicate.Compare:
		if id, ok := c.planPair(n, e.Op, bit); ok {
			return id
		}
	}
	id := always
	if !n.hopeless() && !(s != nil && n.againstRange()) {
		id = c.planScalar(n, bit)
	}
	if s != nil { // the step uses the range, while the scalar evaluator can prove more about files with a single value
		id = c.all(c.askStep(s, bit, given), id)
	}
	return id
}

// hopeless reports whether the bounds of a file prove nothing beyond what a step proves.
func (n *node) hopeless() bool {
	if _, ok := n.expr.(*predicate.Opaque); ok && n.opaque {
		return len(n.columns) < 2
	}
	return n.opaque && len(n.columns) < 2 && slices.ContainsFunc(n.args, (*node).hopeless)
}

// againstRange reports whether n compares a column with a constant whose exact value is unknown. A step proves all that
// is possible for it.
func (n *node) againstRange() bool {
	if _, ok := n.expr.(*predicate.Compare); !ok {
		return false
	}
	for i, side := range n.args {
		_, column := side.expr.(*predicate.Column)
		if column && len(n.args[1-i].columns) == 0 && !n.args[1-i].opaque {
			return true
		}
	}
	return false
}

func constant(b bool) int32 {
	if b {
		return always
	}
	return never
}

// conjunction plans an AND. If yes and no are swapped, it plans an OR.
func (c *compiler) conjunction(n *node, bit, yes, no tri, given *premise) int32 {
	terms := c.terms(n)
	each := func(given *premise, bits ...tri) (ids []int32) {
		for _, t := range terms {
			var alternatives []int32
			for _, b := range bits {
				alternatives = append(alternatives, c.planTerm(t, b, given))
			}
			ids = append(ids, c.any(alternatives...))
		}
		return ids
	}
	switch bit {
	case yes:
		return c.agreement(terms, yes, given)
	case no:
		return c.any(each(given, no)...)
	}
	// The result is NULL if and only if some term is NULL and all others are NULL or yes.
	return c.all(c.all(each(given, yes, canNull)...), c.any(each(given, canNull)...))
}

// A term is an argument of an AND or OR. Arguments over the same column that have settled steps are combined to one
// term.
type term struct {
	nodes []*node
	step  *step // nil for a single node without a settled step
}

func (c *compiler) planTerm(t term, bit tri, given *premise) int32 {
	if t.step != nil {
		return c.askStep(t.step, bit, given)
	}
	return c.plan(t.nodes[0], bit, given)
}

// agreement plans whether all terms may be yes for the same row. It evaluates each term only for the rows that the
// other terms allow. For example, if x < 5, then `y = 1 OR x > 10` is y = 1. If x = 5, then `x + y = 7` is 5 + y = 7.
// If x < 5 and x = y, then y < 5.
//
// Binding has already done a part of this, see sharpen.go in package predicate. It stays separate because it follows
// Spark's optimizer, which determines the conjuncts that Delta sees and the queries that fail. This function works with
// everything that is a step function, such as year(x) or a LIKE, and below NOT.
func (c *compiler) agreement(terms []term, yes tri, given *premise) int32 {
	if contradictory(terms) { // a AND NOT a is FALSE or NULL
		return never
	}
	var ids []int32
	for _, t := range terms {
		if t.step != nil {
			ids = append(ids, c.askStep(t.step, yes, given))
		}
	}
	if len(ids) == len(terms) { // no term is left that could use a premise
		return c.all(ids...)
	}
	for _, t := range terms {
		if t.step != nil {
			given = given.with(c, t.step, yes)
		}
	}
	for _, t := range terms {
		if t.step != nil {
			continue
		}
		n := t.nodes[0]
		ids = append(ids, c.plan(n, yes, given))
		for _, column := range n.columns {
			if v, ok := given.point(c, column); ok {
				n = c.substitute(n, column, &predicate.Literal{Value: v})
			}
		}
		if n != t.nodes[0] {
			ids = append(ids, c.plan(n, yes, given))
		}
		ids = append(ids, c.transfer(n, terms, yes)...)
	}
	return c.all(ids...)
}

// maxTransfer is the maximum number of terms for which transfer is used.
const maxTransfer = 64

// transfer uses an equality `a = x`, where x is a column or a cast of one. It plans the conditions that other terms put
// on a as conditions on x.
func (c *compiler) transfer(n *node, terms []term, yes tri) (ids []int32) {
	e, ok := n.expr.(*predicate.Compare)
	if !ok || e.Op != predicate.EQ || yes != canTrue || len(terms) > maxTransfer {
		return nil
	}
	for i, side := range n.args {
		other := n.args[1-i]
		if _, ok := side.expr.(*predicate.Column); !ok || !columnOrCast(other) || domainOf(side.typ()).unordered {
			continue
		}
		for _, t := range terms {
			for _, about := range t.nodes {
				// Equal floats may be zeros with different signs, and functions can distinguish these.
				if len(about.columns) == 1 && about.columns[0] == side.column &&
					(!isFloat(side.typ()) || comparesOnly(about)) {
					ids = append(ids, c.plan(c.substitute(about, side.column, other.expr), yes, nil))
				}
			}
		}
	}
	return ids
}

func columnOrCast(n *node) bool {
	if _, ok := n.expr.(*predicate.Cast); ok {
		n = n.args[0]
	}
	_, ok := n.expr.(*predicate.Column)
	return ok
}

// comparesOnly reports whether an expression has the same result for all equal values of a column.
func comparesOnly(n *node) bool {
	switch n.expr.(type) {
	case *predicate.Cast, *predicate.Call, *predicate.Arith, *predicate.Case, *predicate.Like, *predicate.Opaque:
		return false
	}
	return !slices.ContainsFunc(n.args, func(a *node) bool { return !comparesOnly(a) })
}

// substitute returns n with a column replaced by e.
func (c *compiler) substitute(n *node, column int, e predicate.Expr) *node {
	if _, ok := n.expr.(*predicate.Column); ok && n.column == column {
		return c.node(e, n.env)
	}
	if _, batch := n.expr.(*predicate.Batch); batch || !slices.Contains(n.columns, column) || n.opaque {
		return n
	}
	args := make([]*node, len(n.args))
	for i, a := range n.args {
		args[i] = c.substitute(a, column, e)
	}
	switch n.expr.(type) {
	case *predicate.And, *predicate.Or:
		return c.join(n.expr, args)
	}
	exprs := make([]predicate.Expr, len(args))
	for i, a := range args {
		exprs[i] = a.expr
	}
	r := c.node(withArguments(n.expr, exprs), n.env)
	if len(r.columns) == 0 && !r.opaque {
		if v, err := predicate.Eval(r.expr, r.env, nil); err == nil {
			return c.node(&predicate.Literal{Value: v}, r.env)
		}
	}
	return r
}

func contradictory(terms []term) bool {
	asserted := make(map[*node]bool, len(terms))
	for _, t := range terms {
		asserted[t.nodes[0]] = true
	}
	return slices.ContainsFunc(terms, func(t term) bool {
		_, negated := t.nodes[0].expr.(*predicate.Not)
		return negated && !t.nodes[0].opaque && asserted[t.nodes[0].args[0]]
	})
}

// terms returns the arguments of nested ANDs (or ORs) as a single list. It combines settled steps over the same column:
// `x > 5 AND x < 3` is one step that is never TRUE.
func (c *compiler) terms(n *node) []term {
	combine := tri.or
	if _, and := n.expr.(*predicate.And); and {
		combine = tri.and
	}
	var terms []term
	byColumn := map[int]int{} // indexes in terms
	for _, a := range n.flatten(nil) {
		var s *step
		if len(a.columns) == 1 {
			s = c.stepOf(a)
		}
		if s == nil || !s.settled() {
			terms = append(terms, term{nodes: []*node{a}})
			continue
		}
		i, ok := byColumn[s.column]
		if !ok {
			i = len(terms)
			byColumn[s.column] = i
			terms = append(terms, term{})
		}
		terms[i].nodes = append(terms[i].nodes, a)
	}
	for i, t := range terms { // in order, so that the plan doesn't depend on the order of a map
		if s := c.stepsOf[t.nodes[0]]; s != nil && s.settled() {
			steps := make([]*step, len(t.nodes))
			for j, a := range t.nodes {
				steps[j] = c.stepOf(a)
			}
			terms[i].step = c.mergePairs(steps, combine)
		}
	}
	return terms
}

// flatten appends the arguments of n. Nested nodes of the same kind are replaced by their arguments.
func (n *node) flatten(dst []*node) []*node {
	_, and := n.expr.(*predicate.And)
	for _, a := range n.args {
		nested := false
		switch a.expr.(type) {
		case *predicate.And:
			nested = and
		case *predicate.Or:
			nested = !and
		}
		if nested {
			dst = a.flatten(dst)
		} else {
			dst = append(dst, a)
		}
	}
	return dst
}

// stepOf returns the step of an expression over one column. It returns nil if computing the step is too expensive.
func (c *compiler) stepOf(n *node) *step {
	s, ok := c.stepsOf[n]
	if ok {
		return s
	}
	switch n.expr.(type) {
	case *predicate.Not:
		if s = c.stepOf(n.args[0]); s != nil {
			s = c.merge(s, s, func(a, _ tri) tri { return a.not() })
		}
	case *predicate.And:
		s = c.mergeAll(n.args, canTrue, tri.and)
	case *predicate.Or:
		s = c.mergeAll(n.args, canFalse, tri.or)
	case *predicate.Batch: // its values are searched where they are
	default:
		s = cmp.Or(c.listStep(n), c.comparisonStep(n))
		if s == nil {
			s = c.makeStep(n)
		}
		if s != nil {
			s = c.intern(s)
		}
	}
	c.stepsOf[n] = s
	return s
}

// mergeAll merges the steps of several expressions. All of them must be over the same column, or constant.
func (c *compiler) mergeAll(args []*node, neutral tri, f func(a, b tri) tri) *step {
	var steps []*step
	constants := neutral
	for _, a := range args {
		if len(a.columns) == 0 {
			constants = f(constants, c.ev.tri(a))
			continue
		}
		s := c.stepOf(a)
		if s == nil {
			return nil
		}
		steps = append(steps, s)
	}
	all := c.mergePairs(steps, f)
	if constants == neutral {
		return all
	}
	return c.merge(all, all, func(a, _ tri) tri { return f(a, constants) })
}

// mergePairs merges steps in pairs, to avoid quadratic time for long lists. It overwrites steps.
func (c *compiler) mergePairs(steps []*step, f func(a, b tri) tri) *step {
	for len(steps) > 1 {
		for i := range len(steps) / 2 {
			steps[i] = c.merge(steps[2*i], steps[2*i+1], f)
		}
		if n := len(steps); n%2 == 1 {
			steps[n/2] = steps[n-1]
		}
		steps = steps[:(len(steps)+1)/2]
	}
	return steps[0]
}

// askStep plans whether the answer of a step may be bit.
func (c *compiler) askStep(s *step, bit tri, given *premise) int32 {
	if allows := given.of(s.column); allows != nil {
		s = c.merge(s, allows, func(a, allowed tri) tri {
			if allowed&canTrue == 0 {
				return 0
			}
			return a
		})
	}
	q := ask{s, bit}
	col := c.columns[s.column]
	t := q.test(col.Type)
	switch {
	case t.null && t.start && !t.bounds:
		return always // also for files without rows, which is harmless
	case !t.null && !t.anywhere:
		return never
	}
	key := binary.AppendUvarint(append(c.key[:0], "step "...), uint64(s.column))
	key = append(key, byte(b2u(t.start)), byte(b2u(t.nan)), byte(b2u(t.null)))
	_, edges := q.edges()
	c.key = appendValues(key, edges)
	return c.place(string(c.key), func() planNode { return stepNode(q, t) })
}

// stepNode returns the plan node that evaluates an ask by its test.
func stepNode(q ask, t test) planNode {
	return planNode{kind: planStep, column: q.step.column, ask: q, test: t, cost: 1 + t.cost()}
}

func (c *compiler) planScalar(n *node, bit tri) int32 {
	return c.place(fmt.Sprintf("scalar %p %d", n, bit), func() planNode {
		p := planNode{kind: planScalar, expr: n, bit: bit, cost: 1000 * n.size}
		data := slices.ContainsFunc(n.columns, func(i int) bool { return !c.columns[i].Partition })
		if !data && c.memos < 255 {
			c.memos++
			p.memo = byte(c.memos)
		}
		return p
	})
}

// planPair plans a comparison of two columns by kernels. It returns false if that is not possible.
func (c *compiler) planPair(n *node, op predicate.CompareOp, bit tri) (int32, bool) {
	_, ok := n.args[0].expr.(*predicate.Column)
	_, ok2 := n.args[1].expr.(*predicate.Column)
	t := n.args[0].typ()
	if !ok || !ok2 || domainOf(t).unordered || op == predicate.NullSafe || bit == canNull {
		return 0, false
	}
	return c.place(fmt.Sprintf("pair %p %d", n, bit), func() planNode {
		return planNode{kind: planPair, expr: n, bit: bit, pair: makePair(t, op, bit), cost: 10}
	}), true
}

// node prepares an expression. Equal expressions share a node.
func (c *compiler) node(e predicate.Expr, env *predicate.Env) *node {
	e = forStatistics(e)
	children := arguments(e)
	args := make([]*node, len(children))
	for i, child := range children {
		args[i] = c.node(child, env)
	}
	n := node{expr: e, env: env, args: args}
	var detail string // distinguishes e from other expressions of its type with the same arguments
	switch e := e.(type) {
	case *predicate.Column:
		n.column = c.number(e.Col)
		n.columns = []int{n.column}
		n.ranged = n.columns
		detail = strconv.Itoa(n.column)
	case *predicate.Literal:
		n.point = pointSpan(e.Value)
		detail = valueKey(e.Value)
	case *predicate.Opaque: // not shared unless its range is known, because it may be rand()
		if lo, hi, ok := e.Range(); ok {
			n.point = rangeSpan(lo, hi)
			detail = valueKey(lo) + valueKey(hi) + e.SQL
			break
		}
		n.opaque = true
		n.args = nil
		for _, col := range e.Strict {
			n.columns = append(n.columns, c.number(col))
		}
		detail = fmt.Sprintf("%p", e)
	case *predicate.Batch:
		detail = fmt.Sprintf("%p", e.Index())
	case *predicate.Compare:
		detail = e.Op.String()
	case *predicate.In:
		key := make([]byte, 0, valueKeyBytes*len(e.List))
		for _, member := range e.List {
			if l, ok := member.(*predicate.Literal); ok {
				key = appendValue(key, &l.Value)
			}
		}
		detail = string(key)
	case *predicate.Arith:
		detail = fmt.Sprintf("%v %t %d", e.Op, e.Try, c.envID(env))
	case *predicate.Cast:
		detail = fmt.Sprintf("%t %d", e.Try, c.envID(env))
	case *predicate.Like:
		detail = fmt.Sprintf("%d %t", e.Escape, e.Fold)
	case *predicate.Call:
		detail = fmt.Sprintf("%s %d", e.Name, c.envID(env))
	case *predicate.Case:
		detail = strconv.FormatBool(e.Else != nil)
	}
	return c.share(&n, detail)
}

// share returns the existing node that equals draft. If there is none, it completes a copy of draft.
func (c *compiler) share(draft *node, detail string) *node {
	key := append(c.key[:0], reflect.TypeOf(draft.expr).String()...)
	key = appendType(append(key, ' '), draft.typ())
	key = binary.AppendUvarint(key, uint64(len(draft.args)))
	for _, a := range draft.args {
		key = binary.AppendUvarint(key, uint64(a.id))
	}
	c.key = append(key, detail...)
	if known, ok := c.exprs[string(c.key)]; ok {
		return known
	}
	n := new(*draft)
	n.id = len(c.exprs)
	n.size = 1
	for _, a := range n.args {
		n.columns = union(n.columns, a.columns)
		n.ranged = union(n.ranged, a.ranged)
		n.opaque = n.opaque || a.opaque
		n.size += a.size
	}
	n.prepare()
	c.exprs[string(c.key)] = n // only now, because the compiler stays in use after a panic
	return n
}

// appendType appends a key for a type. No key is the beginning of another one.
func appendType(key []byte, t schema.Type) []byte {
	name := t.Collation
	if t.Nested != nil {
		name = t.String()
	}
	key = append(key, byte(t.Kind), t.Precision, t.Scale)
	return append(binary.AppendUvarint(key, uint64(len(name))), name...)
}

// join returns an AND or OR, of the same kind as n, with other arguments.
func (c *compiler) join(n predicate.Expr, args []*node) *node {
	if len(args) == 1 {
		return args[0]
	}
	return c.share(&node{expr: n, args: args}, "")
}

func (c *compiler) number(col *schema.Column) int {
	i, ok := c.index[col]
	if !ok {
		i = len(c.columns)
		c.index[col] = i
		c.columns = append(c.columns, col)
		c.ev.columns = append(c.ev.columns, span{})
	}
	return i
}

// envID returns a number for an environment. Equal environments have the same number.
func (c *compiler) envID(env *predicate.Env) int {
	for i, known := range c.envs {
		if known == env || *known == *env {
			return i
		}
	}
	c.envs = append(c.envs, env)
	return len(c.envs) - 1
}

// valueKey returns a text for a value. Different values have different texts.
func valueKey(v predicate.Value) string {
	return string(appendValue(make([]byte, 0, 2*valueKeyBytes), &v))
}

// valueKeyBytes is about the length of the key for an integer.
const valueKeyBytes = 12

// appendValues appends the keys for some values.
func appendValues(key []byte, values []predicate.Value) []byte {
	key = slices.Grow(key, valueKeyBytes*len(values))
	for i := range values {
		key = appendValue(key, &values[i])
	}
	return key
}

// appendValue appends a key for a value. No key is the beginning of another one.
func appendValue(key []byte, v *predicate.Value) []byte {
	if v.Null {
		return append(key, 0)
	}
	key = binary.AppendVarint(append(key, 1), v.I)
	key = binary.AppendUvarint(key, math.Float64bits(v.F))
	key = binary.AppendVarint(key, v.D.HighBits())
	key = binary.AppendUvarint(key, v.D.LowBits())
	return append(binary.AppendUvarint(key, uint64(len(v.S))), v.S...)
}

// A compiledRead has the two halves of a read, or of a group of reads, see [predicate.Predicate.Split].
type compiledRead struct {
	predicate.Group
	partition, data half
	exact           *predicate.Predicate // partition half, or nil
}

// A half has the plan for whether the partition half or the data half of a read may be TRUE. A missing half is always
// TRUE.
type half struct {
	expr *node // nil if missing
	plan int32
}

// add compiles a read, or a group of reads.
func (c *compiler) add(g predicate.Group) {
	r := compiledRead{Group: g}
	var data *predicate.Predicate
	if g.Predicate != nil {
		r.exact, data = g.Predicate.Split()
	}
	r.partition, r.data = c.half(r.exact), c.half(data)
	c.reads = append(c.reads, r)
}

func (c *compiler) half(p *predicate.Predicate) half {
	if p == nil {
		return half{plan: always}
	}
	n := c.node(p.Root, &p.Env)
	return half{n, c.plan(n, canTrue, nil)}
}

// whole combines the halves of a read to a single expression.
func (c *compiler) whole(halves []half) *node {
	var args []*node
	for _, h := range halves {
		if h.expr != nil {
			args = append(args, h.expr)
		}
	}
	if len(args) == 0 {
		return c.literal(true)
	}
	return c.join(&predicate.And{}, args)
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

// appendMembers appends each read of a group as an expression of its own. A batch proves the verdict All only if one
// row covers a file, but the steps of the reads also prove it if several adjacent ones do.
func (c *compiler) appendMembers(dst []*node, g predicate.Group, of scope) []*node {
	for _, i := range slices.Compact(slices.Clone(g.Reads)) {
		p := c.given.Read(int(i)).Whole
		if p == nil { // too large to be bound by itself. Leaving it out only proves less
			dst = append(dst, c.literal(false))
			continue
		}
		halves := make([]half, 2)
		partition, data := p.Split()
		if partition != nil {
			halves[0].expr = c.node(partition.Root, &p.Env)
		}
		if data != nil && of == wholeReads {
			halves[1].expr = c.node(data.Root, &p.Env)
		}
		dst = append(dst, c.whole(halves))
	}
	return dst
}

func (c *compiler) literal(b bool) *node {
	return c.node(&predicate.Literal{Value: predicate.BoolOf(b)}, nil)
}

// union returns the numbers of a and b in ascending order. The result may be one of the arguments.
func union(a, b []int) []int {
	if len(b) == 0 || len(b) == 1 && slices.Equal(a, b) {
		return a
	}
	if len(a) == 0 && len(b) == 1 {
		return b
	}
	a = slices.Concat(a, b)
	slices.Sort(a)
	return slices.Compact(a)
}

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
	var whole []*node // each read as a single expression
	for _, r := range c.reads {
		halves := []half{r.partition, r.data}
		if of == partitionHalves {
			halves[1] = half{plan: always}
		}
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
		if o.Verdicts && r.Rows == nil {
			whole = append(whole, c.whole(halves))
		} else if o.Verdicts {
			whole = c.appendMembers(whole, r.Group, of)
		}
	}
	p.partition = c.any(partition...)
	p.may = c.any(may...)
	p.partial = always
	if o.Verdicts {
		n := c.join(&predicate.Or{}, whole)
		p.partial = c.any(c.plan(n, canFalse, nil), c.plan(n, canNull, nil))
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
	uses[never], uses[always] = 1, 1
	for _, id := range p.roots() {
		uses[*id]++
	}
	demands := make([]colstats.Demand, len(c.columns))
	demand := func(column int, bounds bool) {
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
		case planPair, planBatch, planScalar:
			for _, i := range n.expr.columns {
				demand(i, slices.Contains(n.expr.ranged, i))
			}
		}
	}

	// To find out whether a partition predicate fails, it is evaluated completely. That needs the values of all its
	// columns.
	evaluated := make([]bool, len(c.nodes))
	for id, n := range c.nodes {
		evaluated[id] = n.kind == planScalar || slices.ContainsFunc(n.args, func(a int32) bool { return evaluated[a] })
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
	}
	ids := make([]int32, len(c.nodes))
	p.nodes = make([]planNode, 0, len(c.nodes))
	for id, n := range c.nodes {
		if uses[id] == 0 {
			continue
		}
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
