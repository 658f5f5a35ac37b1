package vectorized

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// An Unusable is a conjunct of a read that does not help to skip files. It skips no files, or only files in which a
// column is all NULL, or only files with statistics that the table doesn't ask its writers to collect.
type Unusable struct {
	Read     int    // index of the read in the argument of Compile
	Conjunct string // SQL text as written by the user
	Reason   string // explanation for users
}

// Unusable returns the conjuncts that don't help to skip files, in the order of the reads. For other conjuncts, a file
// may still lack the necessary statistics.
func (p *Program) Unusable() []Unusable { return p.unusable() }

// unusable plans each conjunct of the reads separately. It shares what the compiler has planned for the program.
func (c *compiler) unusable() (list []Unusable) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.table == nil {
		return nil
	}
	// The schema doesn't show the clustering columns, which are in a domain.
	j := judge{compiler: c, gathered: declared.StatisticsColumns(c.table, nil)}
	for _, g := range c.given.Groups {
		if g.Rows == nil {
			list = j.appendUnusable(list, g.First, g.Predicate)
			continue
		}
		if j.allUsable(g) { // saves binding its reads
			continue
		}
		for _, read := range slices.Compact(slices.Clone(g.Reads)) {
			list = j.appendUnusable(list, int(read), c.given.Read(int(read)).Whole)
		}
	}
	slices.SortStableFunc(list, func(a, b Unusable) int { return a.Read - b.Read })
	return list
}

func (j *judge) appendUnusable(list []Unusable, read int, p *predicate.Predicate) []Unusable {
	if p == nil {
		return list
	}
	for _, conjunct := range p.Asked() {
		if reason := j.reason(conjunct); reason != "" {
			list = append(list, Unusable{read, conjunct.SQL, reason})
		}
	}
	return list
}

// allUsable reports whether all conjuncts of a group's reads help to skip files.
func (j *judge) allUsable(g predicate.Group) bool {
	for _, column := range predicate.ColumnsOf(g.Rows) {
		if ok, _ := j.usable(column); !ok {
			return false
		}
	}
	return len(j.appendUnusable(nil, g.First, g.Predicate)) == 0
}

const notGathered = "the table does not ask its writers for statistics of this column " +
	"(delta.dataSkippingStatsColumns, delta.dataSkippingNumIndexedCols)"

// A judge finds the reasons why conjuncts can't skip files.
type judge struct {
	*compiler
	gathered []*schema.Column // columns for which the table asks its writers to collect statistics
}

// reason returns why a conjunct doesn't help to skip files, or "" if it does.
func (j *judge) reason(conjunct *predicate.Predicate) (reason string) {
	defer func() {
		if recover() != nil { // a bug in this package, which must not prevent a commit
			reason = "it could not be examined"
		}
	}()
	n := j.node(conjunct.Root, &conjunct.Env)
	reason = j.doubt(n)
	if j.tells(j.plan(n, canTrue, nil), reason) {
		return ""
	}
	if reason == "" {
		reason = "it may be TRUE whatever the statistics say"
	}
	return reason
}

// usable reports whether files may have usable bounds for a column. If not, it returns the reason.
func (j *judge) usable(c *schema.Column) (ok bool, reason string) {
	if ok, reason = c.BoundsUsable(); ok && !c.Partition && !slices.Contains(j.gathered, c) {
		return false, notGathered
	}
	return ok, reason
}

// doubt returns why statistics can't help with some part of an expression, or "". IS NULL for a column only needs null
// counts.
func (j *judge) doubt(n *node) string {
	switch e := n.expr.(type) {
	case *predicate.Opaque:
		if n.opaque {
			return e.Reason
		}
	case *predicate.Column:
		if ok, reason := j.usable(e.Col); !ok {
			return e.Col.String() + ": " + reason
		}
	case *predicate.IsNull:
		if c, ok := e.X.(*predicate.Column); ok {
			if !c.Col.Partition && !slices.Contains(j.gathered, c.Col) {
				return c.Col.String() + ": " + notGathered
			}
			return ""
		}
	}
	for _, a := range n.args {
		if reason := j.doubt(a); reason != "" {
			return reason
		}
	}
	return ""
}

// tells reports whether a plan can exclude files. If there is a doubt, proofs that only use the NULLs of a column don't
// count.
func (j *judge) tells(id int32, doubt string) bool {
	usable := func(column int) bool {
		ok, _ := j.usable(j.columns[column])
		return ok
	}
	hasBounds := func(x *node) bool {
		return !x.opaque && !slices.ContainsFunc(x.ranged, func(column int) bool { return !usable(column) })
	}
	switch n := &j.nodes[id]; n.kind {
	case planNever:
		return true
	case planAnd:
		for _, a := range n.args {
			if j.tells(a, doubt) {
				return true
			}
		}
	case planOr: // a branch that proves nothing keeps every file
		for _, a := range n.args {
			if !j.tells(a, doubt) {
				return false
			}
		}
		return true
	case planStep:
		return n.test.bounds && usable(n.column) || !n.test.bounds && doubt == ""
	case planBatch: // like an AND of its comparisons
		return slices.ContainsFunc(n.expr.args, hasBounds)
	case planExpr:
		return hasBounds(n.expr)
	}
	return false
}
