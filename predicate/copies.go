package predicate

import (
	"fmt"

	"github.com/deltaskip/deltaskip/schema"
)

// Some forms use an operand several times: CASE x WHEN, LIKE ANY, BETWEEN, coalesce, comparisons of rows, and others.
// Sharing the operand costs nothing at first, but all code that walks or prints the tree visits each use. So the work
// doubles with each level of such forms, and the length of the text doesn't limit it.

const (
	// bytesOfNode is the length of a constant or a name that counts as one more node.
	bytesOfNode = 64
	// freeNodes of each copy aren't counted. A copy stands beside some node of the text, so small ones grow only as the
	// text does.
	freeNodes = 8
	// nodesForRow raises the limit for each row of the longest IN list, which copies its left side for each row.
	nodesForRow = 128
)

var tooManyCopies = fmt.Sprintf("the expression has more than %d nodes when its repeated operands are written out: "+
	"nest fewer of the forms that repeat one, such as CASE x WHEN, BETWEEN and coalesce", maxNodes)

// copies counts the nodes that an expression gains when its repeated operands are written out. Counting takes time in
// proportion to the count, and ends at the limit.
type copies struct {
	nodes int
	rows  int // of the longest list. A sum would grow with the copies of a list
}

func (c *copies) limit() int { return maxNodes + c.rows*nodesForRow }

func (c *copies) tooMany() bool { return c.nodes > c.limit() }

// add counts one more use of some operands. It returns false if there is no room for them.
func (c *copies) add(operands ...Expr) bool {
	room := c.room()
	left := room
	for _, e := range operands {
		anyNode(e, func(e Expr) bool {
			left -= 1 + ownBytes(e)/bytesOfNode
			return left < 0
		})
	}
	return c.take(room - left)
}

// addType is like add, for the parts of a type.
func (c *copies) addType(t schema.Type) bool { return c.take(partsOfType(t, c.room())) }

// room returns the size of the largest copy that still fits.
func (c *copies) room() int { return max(c.limit()-c.nodes, 0) + freeNodes }

func (c *copies) take(nodes int) bool {
	fits := nodes <= c.room()
	c.nodes = min(c.nodes+max(nodes-freeNodes, 0), c.limit()+1)
	return fits
}

// ownBytes returns the length of the texts in a node, without those of its children.
func ownBytes(e Expr) (n int) {
	switch e := e.(type) {
	case *Literal:
		return max(len(e.Value.S), len(e.text))
	case *Opaque:
		return len(e.SQL)
	case *Column:
		for _, part := range e.Name {
			n += len(part)
		}
	case *Call:
		if e.Fn != nil {
			// The body of a lambda is no child, and may have a node for every few bytes of its text.
			n = len(e.Fn.lambda) * freeNodes
		}
		n += len(e.Name)
	}
	return n
}

// partsOfType counts a type and those in it. It stops when there are more than limit.
func partsOfType(t schema.Type, limit int) int {
	n := 1
	if t.Nested == nil || n > limit {
		return n
	}
	n += partsOfType(t.Nested.Key, limit-n)
	n += partsOfType(t.Nested.Elem, limit-n)
	for _, f := range t.Nested.Fields {
		n += partsOfType(f.Type, limit-n)
	}
	return n
}

// repeat counts one more use of an operand.
func (p *parser) repeat(operand Expr) error {
	if !p.copies.add(operand) {
		return p.fail("EXPRESSION_TOO_LARGE", p.tok.start, "%s", tooManyCopies)
	}
	return nil
}

// repeat counts one more use of some operands. Call it before anything walks the result.
func (b *binder) repeat(operands ...Expr) error {
	if !b.copies.add(operands...) {
		return errTooManyCopies()
	}
	return nil
}

func errTooManyCopies() error { return bindError("EXPRESSION_TOO_LARGE", "%s", tooManyCopies) }

// repeatShared counts each argument of a call that its rewritten form uses more than once.
func (b *binder) repeatShared(rewritten Expr, args []Expr) error {
	uses := make(map[Expr]int, len(args))
	for _, arg := range args {
		uses[arg] = 0
	}
	var exceeds func(Expr) bool
	exceeds = func(e Expr) bool {
		earlier, isArgument := uses[e]
		if !isArgument {
			return anyChild(e, exceeds)
		}
		uses[e]++
		return earlier > 0 && !b.copies.add(e)
	}
	if exceeds(rewritten) {
		return errTooManyCopies()
	}
	return nil
}
