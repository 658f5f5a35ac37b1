package predicate

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/schema"
)

// Alternatives are the reads of a transaction, bound to a table. Reads that differ only in the constants that they
// compare columns with are gathered into a [Batch], and so are the members of a long IN list or OR. Alternatives are
// safe for concurrent use.
type Alternatives struct {
	Table  *schema.Table // nil if all reads are nil
	Groups []Group       // in the order of their first reads
	Err    error         // about the first read that can't be bound; Groups is then incomplete

	remainders []*Filter

	mu      sync.Mutex
	filters []*Filter // by read; nil until it is needed
	bind    func(read int) *Filter
}

// A Group is one read, or the OR of several.
type Group struct {
	Predicate *Predicate // nil reads the whole table
	First     int        // the first read of the group

	// Rows is nil for a read that was not gathered. Otherwise it is a conjunct of Predicate, and its row i belongs to
	// read Reads[i]. PartitionRows is the conjunct with its comparisons of partition columns, or nil; it may be Rows
	// itself.
	Rows, PartitionRows *Batch
	Reads               []int32
}

// BindAll is like [BindFilter] for each read, followed by [Gather]. It is much faster for many reads of one shape,
// because it binds the shape only once.
func BindAll(reads []Expr, t *schema.Table, env Env) *Alternatives {
	a := &Alternatives{Table: t, filters: make([]*Filter, len(reads))}
	a.bind = func(read int) *Filter { return BindFilter(reads[read], t, env) }
	g := gatherer{table: t, env: env}
	g.addAll(reads)
	gathered := a.addGroups(&g)
	var rest []int
	for i := range reads {
		if gathered[i] {
			continue
		}
		f := a.Read(i)
		a.remainders = append(a.remainders, f)
		if f.Err == nil {
			rest = append(rest, i)
		} else if a.Err == nil {
			a.Err = f.Err
		}
	}
	a.gatherBound(rest) // binding has converted constants, which may give more reads one shape
	return a
}

// Gather returns the alternatives for bound reads. All must be bound to the same table. A nil read reads the whole
// table.
func Gather(reads []*Predicate) *Alternatives {
	a := &Alternatives{filters: make([]*Filter, len(reads))}
	filters := make([]Filter, len(reads))
	all := make([]int, len(reads))
	for i, p := range reads {
		filters[i].Whole = p
		a.filters[i] = &filters[i]
		all[i] = i
		if p == nil {
			continue
		}
		if a.Table = cmp.Or(a.Table, p.Table); a.Table != p.Table {
			a.Err = fmt.Errorf("read %d is bound to another table", i)
			return a
		}
	}
	a.remainders = a.filters
	a.gatherBound(all)
	return a
}

// GatherBoxes returns the groups for bound conjunctions of comparisons with constants, in no particular order. Unlike
// [Gather], it takes any left side, which must be the same pointer wherever it occurs, so a group may raise errors
// that its members don't. A conjunction may begin with a bound [Batch].
func GatherBoxes(boxes []Expr, t *schema.Table, env Env) []Group {
	g := gatherer{table: t, env: env, bound: true, functions: map[Expr]int{}}
	g.addAll(boxes)
	a := &Alternatives{filters: make([]*Filter, len(boxes))}
	for i, gathered := range a.addGroups(&g) {
		if !gathered {
			a.Groups = append(a.Groups, Group{Predicate: &Predicate{Root: boxes[i], Table: t, Env: env}, First: i})
		}
	}
	return a.Groups
}

// gatherBound adds the groups for some reads, which are bound.
func (a *Alternatives) gatherBound(reads []int) {
	g := gatherer{table: a.Table, bound: true}
	roots := make([]Expr, len(a.filters))
	first := true
	for _, i := range reads {
		p := a.filters[i].Whole
		if p != nil && (first || p.Env == g.env) {
			g.env, first = p.Env, false
			roots[i] = p.Root
		}
	}
	g.addAll(roots)
	gathered := a.addGroups(&g)
	for _, i := range reads {
		if !gathered[i] {
			a.Groups = append(a.Groups, Group{Predicate: a.filters[i].Whole, First: i})
		}
	}
	slices.SortFunc(a.Groups, func(a, b Group) int { return cmp.Compare(a.First, b.First) })
}

// addGroups adds a group for each shape that has many rows. It returns which reads are in them.
func (a *Alternatives) addGroups(g *gatherer) (gathered []bool) {
	gathered = make([]bool, len(a.filters))
	for _, s := range g.shapes {
		group, remainder, ok := g.group(s)
		if !ok {
			continue
		}
		a.Groups = append(a.Groups, group)
		if remainder != nil {
			a.remainders = append(a.remainders, remainder)
		}
		for _, read := range group.Reads {
			gathered[read] = true
		}
	}
	return gathered
}

// Len returns the number of reads.
func (a *Alternatives) Len() int { return len(a.filters) }

// Read returns one read, bound by itself.
func (a *Alternatives) Read(i int) *Filter {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.filters[i] == nil {
		a.filters[i] = a.bind(i)
	}
	return a.filters[i]
}

// Remainders returns filters that have all conjuncts of the reads, except for gathered comparisons. Those never raise
// an error. Conjuncts that gathered reads have in common appear once. The caller must not modify the slice.
func (a *Alternatives) Remainders() []*Filter { return a.remainders }
