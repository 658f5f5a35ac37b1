package vectorized

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/kernel/codeset"
	"github.com/deltaskip/deltaskip/internal/kernel/lanes"
	"github.com/deltaskip/deltaskip/internal/run/effort"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A program works on chunks of this many files. That is small enough to keep its bitmaps and bounds in the L1 cache. It
// is large enough that the time for traversing the program is negligible compared to the kernels.
const (
	chunkWords = 64
	chunkFiles = chunkWords * 64
)

// Scratch is reusable memory for evaluations. It must not be used by two evaluations at the same time. The zero value
// is ready to use. Reuse it for many batches.
type Scratch struct {
	may, partition, all []uint64
	run                 execution
}

// An execution evaluates a program on a batch, chunk by chunk.
type execution struct {
	p         *Program
	columns   []column // by number of the column in the compiler
	n         int      // number of files in the batch
	lo, hi    int      // files of the current chunk; lo is a multiple of 64
	chunk     uint64   // counts the chunks of all batches
	batches   uint64   // counts the batches
	files     [chunkWords]uint64
	spare     [chunkWords]uint64  // temporary memory for the current leaf
	registers []*register         // by plan node; nil until needed, because an index skips most nodes
	encoded   []*colstats.Encoded // like columns
	computed  map[*node]*column   // see operand
	lanes     lanes.Evaluator
	truths    []*chunkTruth // by laneExpr.slot; nil until needed
	ev        evaluator
	cache     map[string]tri // by node and partition values
	key       []byte         // of the cache
	// cheapOnly means that some column is pending. Then an expression keeps all files if it needs that column or the
	// scalar evaluator, unless files share its results (byCodes). See [Program.Prune].
	cheapOnly bool
	// forced is only set by tests. They choose among the ways that are possible, whatever the thresholds say.
	forced strategy

	// Temporary memory of leaves.
	word wordSearch
}

// A register has the results of a plan node for the current chunk.
type register struct {
	bits  [chunkWords]uint64
	known [chunkWords]uint64 // of a shared node: files whose bits are valid
	chunk uint64             // the execution.chunk for which known is valid, so that unused nodes cost nothing
	todo  [chunkWords]uint64 // files to evaluate now
	// left has the files that no argument of an AND has excluded yet, or no argument of an OR has accepted yet.
	left [chunkWords]uint64

	// The other fields belong to a whole batch: see prepare.
	epoch    uint64      // the execution.batches for which they are valid
	strategy strategy    // see choose
	sieve    *sieve      // of a test with a sieve
	entries  codeset.Set // of a test on a column with codes: its results
	answers  []answer    // of an expression with codes: its results by combination of entries
	searches []search    // one for a batch of values, and one for each index of an OR
}

// start prepares an execution for a batch.
func (r *execution) start(p *Program, b *colstats.Batch) error {
	if err := p.checkLayout(b); err != nil {
		return err
	}
	if r.p != p {
		clear(r.cache)
	}
	r.p = p
	r.n = b.Len()
	r.lo = 0
	r.hi = 0
	if len(r.columns) < p.width {
		r.columns, r.ev.columns = make([]column, p.width), make([]valueSet, p.width)
		r.encoded = make([]*colstats.Encoded, p.width)
	}
	clear(r.columns)
	clear(r.encoded)
	clear(r.computed)
	for i, d := range p.layout.Demands {
		e := b.Encoded(i)
		if err := checkFacts(&e.Entries, d.Column, p.types[i], e.Len); err != nil {
			return err
		}
		r.columns[p.numbers[i]].Encoded = e
		r.encoded[p.numbers[i]] = e
	}
	if len(r.registers) < len(p.nodes) {
		r.registers = append(r.registers, make([]*register, len(p.nodes)-len(r.registers))...)
	}
	r.batches++
	return nil
}

// register returns the register of a plan node, prepared for the batch.
func (r *execution) register(id int32) *register {
	if r.registers[id] == nil {
		r.registers[id] = new(register)
	}
	g := r.registers[id]
	if g.epoch != r.batches {
		g.epoch = r.batches
		r.prepare(r.p.nodes[id], g)
	}
	return g
}

// prepare chooses the strategy of a node, and computes what that needs for all chunks of the batch.
func (r *execution) prepare(n *planNode, g *register) {
	g.strategy = r.choose(n)
	switch n.kind {
	case planStep:
		r.prepareTest(&n.test, &r.columns[n.column], g)
	case planExpr:
		if g.strategy.has(byCodes) {
			g.answers = grow(g.answers, r.combinations(n.expr))
			clear(g.answers)
		}
	case planBatch:
		g.searches = grow(g.searches, 1)
		g.searches[0].reset(r, n, g.strategy)
	case planOr:
		g.searches = grow(g.searches, len(n.indexes))
		for i, index := range n.indexes {
			boxes := planNode{kind: planBatch, expr: index.batch, bit: canTrue}
			g.searches[i].reset(r, &boxes, r.choose(&boxes))
		}
	}
}

func (r *execution) prepareTest(q *test, c *column, g *register) {
	if g.strategy.has(bySieve) && boundedOf(&c.Entries) != nil {
		if g.sieve == nil {
			g.sieve = new(sieve)
		}
		lower, _ := c.bounds()
		g.sieve.reset(q, lower)
	}
	if g.strategy.has(byCodes) {
		r.testEntries(q, c, g)
	}
}

var (
	errNilBatch    = errors.New("the batch is nil")
	errOtherLayout = errors.New("the batch was made for another layout")
)

// checkLayout returns an error unless a batch begins with the columns of the program's layout.
func (p *Program) checkLayout(b *colstats.Batch) error {
	const advice = "make it with Program.Layout"
	if b == nil || b.Layout() == nil {
		return errNilBatch
	}
	has := b.Layout().Demands
	for i, d := range p.layout.Demands {
		if i == len(has) {
			return fmt.Errorf("%w: it lacks column %v: %s", errOtherLayout, d.Column, advice)
		}
		if has[i].Column != d.Column {
			return fmt.Errorf("%w: it has %v where %v is demanded: %s", errOtherLayout, has[i].Column, d.Column, advice)
		}
	}
	return nil
}

// checkFacts returns an error if the facts are too short or of the wrong type, so that kernels never read out of range.
func checkFacts(f *colstats.Facts, c *schema.Column, want arrow.DataType, n int) error {
	if f.Column != c {
		return fmt.Errorf("%w: it has the facts of %v where %v is demanded", errOtherLayout, f.Column, c)
	}
	for _, bitmap := range [...][]uint64{f.Bounded, f.NoNull, f.AllNull, f.MayNaN} {
		if bitmap != nil && len(bitmap) < (n+63)/64 {
			return fmt.Errorf("a bitmap of %v has %d words for %d files", f.Column, len(bitmap), n)
		}
	}
	if f.Bounded == nil || f.Lower == nil {
		return nil
	}
	for _, b := range [...]arrow.Array{f.Lower, f.Upper} {
		if want == nil || b == nil || b.Len() < n || !sameType(b.DataType(), want) {
			return fmt.Errorf("the bounds of %v are not %d values of type %v", c, n, want)
		}
	}
	return nil
}

// sameType is like arrow.TypeEqual for the types of bounds, but does not allocate. a may be a narrow decimal.
func sameType(a, b arrow.DataType) bool {
	if a, ok := a.(*arrow.Decimal128Type); ok {
		b, ok := b.(*arrow.Decimal128Type)
		return ok && *a == *b
	}
	if narrow, ok := a.(*arrow.Decimal64Type); ok {
		b, ok := b.(*arrow.Decimal128Type)
		return ok && narrow.Scale == b.Scale
	}
	return a.ID() == b.ID()
}

// next moves to the next chunk, which has at most the given number of files. It returns a bitmap of these files, or
// false at the end of the batch.
func (r *execution) next(files int) (chunk []uint64, ok bool) {
	if r.hi >= r.n {
		return nil, false
	}
	r.lo, r.hi = r.hi, min(r.hi+files, r.n)
	r.chunk++
	words := (r.hi - r.lo + 63) / 64
	chunk = r.files[:words]
	copy(chunk, allBits)
	chunk[words-1] = bitset.Low(r.hi - r.lo - (words-1)*64)
	return chunk, true
}

// eval evaluates plan node id for the files in need. The other bits of the result are not valid. The result belongs to
// the node.
func (r *execution) eval(id int32, need []uint64) []uint64 {
	n := r.p.nodes[id]
	g := r.register(id)
	bits, todo := g.bits[:len(need)], g.todo[:len(need)]
	if n.kind == planNever || n.kind == planAlways {
		bitset.Fill(bits, n.kind == planAlways)
		return bits
	}
	copy(todo, need)
	if n.shared {
		if g.chunk != r.chunk {
			g.chunk = r.chunk
			clear(g.known[:])
		}
		var missing uint64
		for i := range todo {
			todo[i] &^= g.known[i]
			g.known[i] |= todo[i]
			missing |= todo[i]
		}
		if missing == 0 {
			return bits
		}
	}
	switch n.kind {
	case planAnd, planOr:
		if g.strategy.has(byBoxes) {
			r.lookUp(n, g.searches, bits, todo)
		}
		r.evalAndOr(n, bits, todo, g.left[:len(need)])
	default:
		keep := todo
		if n.shared { // keep the results of earlier calls
			keep = g.known[:len(need)]
		}
		r.leaf(n, g, todo, keep)
	}
	return bits
}

// evalAndOr evaluates the arguments of an AND or OR in order. It evaluates each only for the files that are still
// undecided, and stops when there are none.
func (r *execution) evalAndOr(n *planNode, bits, todo, left []uint64) {
	copy(left, todo)
	for _, id := range n.args {
		answer := r.eval(id, left)
		var rest uint64
		if n.kind == planAnd {
			for i := range left {
				left[i] &= answer[i]
				rest |= left[i]
			}
		} else {
			for i := range left {
				left[i] &^= answer[i]
				rest |= left[i]
			}
		}
		if rest == 0 {
			break
		}
	}
	for i, t := range todo {
		yes := left[i]
		if n.kind == planOr {
			yes = t &^ left[i]
		}
		bits[i] = bits[i]&^t | yes
	}
}

// leaf evaluates a leaf for the files in todo. It processes whole words. In these words, the bits in keep stay valid,
// too.
func (r *execution) leaf(n *planNode, g *register, todo, keep []uint64) {
	if g.strategy.has(bySparse) && r.isSparse(todo) {
		r.sparse(n, g.bits[:len(todo)], todo)
		return
	}
	for from := 0; from < len(todo); {
		if todo[from] == 0 {
			from++
			continue
		}
		to := from + 1
		for to < len(todo) && todo[to] != 0 {
			to++
		}
		for next := to; next < len(todo) && next-to <= gapWords; next++ {
			if todo[next] != 0 {
				to = next + 1
			}
		}
		lo, hi := r.lo+from*64, min(r.lo+to*64, r.hi)
		effort.Tests.Add(hi - lo)
		switch s, dst := g.strategy, g.bits[from:to]; {
		case n.kind == planStep && s.has(byCodes):
			codeset.Match(&g.entries, dst, r.columns[n.column].Codes[lo:hi])
		case n.kind == planStep:
			n.test.setBits(dst, keep[from:to], r.spare[:], &r.columns[n.column], g, lo, hi)
		case s.has(bySearch):
			r.search(n, &g.searches[0], dst, todo[from:to], lo, hi)
		case s == 0:
			bitset.Fill(dst, true)
		default:
			r.expression(n, g, dst, todo[from:to], lo)
		}
		from = to
	}
}

// sparse evaluates a step for the files in todo, one by one.
func (r *execution) sparse(n *planNode, dst, todo []uint64) {
	for w, files := range todo {
		for i := range bitset.EachBit(files) {
			effort.Tests.Add(1)
			dst[w] = dst[w]&^(1<<i) | b2u(r.passes(&n.test, &r.columns[n.column], r.lo+64*w+i))<<i
		}
	}
}

// reference evaluates plan node id for one file without kernels.
func (r *execution) reference(id int32, file int) bool {
	n := r.p.nodes[id]
	switch n.kind {
	case planNever:
		return false
	case planAlways:
		return true
	case planAnd:
		for _, a := range n.args {
			if !r.reference(a, file) {
				return false
			}
		}
		return true
	case planOr:
		for _, a := range n.args {
			if r.reference(a, file) {
				return true
			}
		}
		return false
	case planStep:
		known := r.columns[n.column].valueSet(file)
		return n.ask.of(&known)
	}
	return r.ask(n, file)
}

// answer evaluates a plan node for a whole chunk, with kernels or with the reference. Only bits in need are set.
func (r *execution) answer(dst []uint64, id int32, need []uint64) {
	if r.p.options.Reference {
		for w, word := range need {
			dst[w] = 0
			for ; word != 0; word &= word - 1 {
				i := bits.TrailingZeros64(word)
				dst[w] |= b2u(r.reference(id, r.lo+w*64+i)) << i
			}
		}
		return
	}
	for w, word := range r.eval(id, need) {
		dst[w] = word & need[w]
	}
}

// survivors finds the files that may match, given the result of partitions.
func (r *execution) survivors(dst, partition []uint64) {
	if r.p.may == r.p.partition {
		copy(dst, partition)
		return
	}
	r.answer(dst, r.p.may, partition)
}

// partitions finds the files for which the partition predicate of some read may be TRUE. Spark evaluates these
// predicates on the partition values of every file. So, as in Spark, an ANSI error in one of them is an error of the
// whole evaluation.
func (r *execution) partitions(dst, files []uint64) error {
	if r.p.partition == always {
		copy(dst, files)
		return nil
	}
	r.ev.failed = false
	r.answer(dst, r.p.partition, files)
	if !r.ev.failed {
		return nil
	}
	// Evaluate the full predicate, because AND, OR and CASE may skip the part that failed.
	for file := r.lo; file < r.hi; file++ {
		for _, read := range r.p.reads {
			if read.exact == nil || !r.exact(read.exact, file) {
				continue
			}
			_, err := read.exact.Eval((*partitionRow)(r))
			if failed, ok := errors.AsType[*predicate.EvalError](err); ok {
				return fmt.Errorf("partition predicate %s of read %d: %w",
					read.exact.Root, read.first, failed)
			}
		}
	}
	return nil
}

// exact loads the partition values of a file for partitionRow. It returns false unless all values that p needs are
// known.
func (r *execution) exact(p *predicate.Predicate, file int) bool {
	for _, c := range p.Columns() {
		i := r.numberOf(c)
		if i < 0 {
			return false
		}
		r.ev.columns[i] = r.columns[i].valueSet(file)
		if s := &r.ev.columns[i]; !s.empty && (s.null || !s.exact) { // an empty string may be NULL
			return false
		}
	}
	return true
}

// numberOf returns the position of a column in r.columns, or -1.
func (r *execution) numberOf(c *schema.Column) int {
	return slices.IndexFunc(r.columns, func(of column) bool { return of.Encoded != nil && of.Entries.Column == c })
}

// A partitionRow is an execution used as a row that has the partition values of one file.
type partitionRow execution

func (r *partitionRow) Value(c *schema.Column) predicate.Value {
	if i := (*execution)(r).numberOf(c); i >= 0 && r.ev.columns[i].exact {
		return r.ev.columns[i].lo
	}
	return predicate.NullOf(c.Type)
}
