package vectorized

import (
	"sync"

	"github.com/deltaskip/deltaskip/internal/run/effort"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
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
	plans   map[planKey]int32
	nodes   []planNode
	byKey   map[string]int32
	key     []byte    // scratch for the keys of the maps
	slots   int       // counts the expressions that are compiled for lanes
	ev      evaluator // columns are set when needed
}

func newCompiler() *compiler {
	effort.Compilations.Add(1)
	return &compiler{
		index: map[*schema.Column]int{},
		exprs: map[string]*node{},
		steps: map[string]*step{},
		plans: map[planKey]int32{},
		nodes: append(make([]planNode, 0, 6), *constants[never], *constants[always]),
		byKey: map[string]int32{},
		key:   make([]byte, 0, 128),
	}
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
	c.envID(&p.Env) // for the boxes around the read
	n := c.node(p.Root, &p.Env)
	return half{n, c.plan(n, canTrue, nil)}
}
