package leaf

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
)

// A code stands for the value of a row in a chunk with a dictionary. It is the index into the dictionary, or the length
// of the dictionary for NULL. A reader of codes evaluates a predicate once for each distinct value, and copies only the
// values of the rows that it wants.

// Coded reports whether the footer says that all pages of a flat leaf's chunk use the dictionary. If that is wrong,
// reading codes fails with [ErrIndex].
func (c *Chunk) Coded() bool { return c.Node.Rep == 0 && c.AllIndexed() }

// AllIndexed is like Coded, for any leaf.
func (c *Chunk) AllIndexed() bool { return c.indexed > 0 && c.unindexed == 0 }

var errNotCoded = fmt.Errorf("%w: a page lacks the dictionary that the footer promises", ErrIndex)

// Dictionary reads the dictionary of a coded chunk. It returns the number of codes, and the size of the longest value.
// Call it before any other method.
func (c *Column) Dictionary() (codes, longest int, err error) {
	if !c.dict.usable() {
		h, err := c.header(0)
		if err == nil && h.kind != DictionaryPage {
			err = errNotCoded
		}
		if err == nil {
			err = c.load(&h)
		}
		if err != nil {
			return 0, 0, err
		}
	}
	c.dict.status = dictionaryPinned // codes outlast their pages
	codes, longest = c.dict.entries, c.chunk.Node.fixedWidth()
	if longest == 0 {
		longest = c.dict.longest
	}
	if c.chunk.Node.Def > 0 {
		codes++
	}
	return codes, longest, nil
}

// ReadCodes appends the codes of the next n rows to c.Codes.
func (c *Column) ReadCodes(n int) error {
	c.Codes = grown(c.Codes, n)
	e := Entries{node: c.chunk.Node, codes: c.Codes[len(c.Codes)-n:], Def: c.levelBuffer[:0]}
	if err := c.readExactly(&e, n); err != nil {
		return err
	}
	for i, from := n-1, e.n-1; i > from; i-- { // once i meets from, the remaining codes are in place
		if e.Def[i] == e.node.Def {
			e.codes[i] = e.codes[from]
			from--
		} else {
			e.codes[i] = uint32(c.dict.entries)
		}
	}
	c.levelBuffer = e.Def
	return nil
}

// readExactly reads the next n entries into e, which takes codes or only levels.
func (c *Column) readExactly(e *Entries, n int) error {
	if int64(n) > c.chunk.Entries-c.done {
		return corrupt("the column ends %d rows early", int64(n)-c.chunk.Entries+c.done)
	}
	for e.Len < n {
		if err := c.needEntries(); err != nil {
			return err
		}
		if err := c.readInPage(e, min(n-e.Len, c.left)); err != nil {
			return err
		}
	}
	return nil
}

// readCodes appends the indexes of n values of the current page.
func (c *Column) readCodes(e *Entries, n int) error {
	if !c.indexed {
		return errNotCoded
	}
	e.n += n
	return c.decodeIndexes(e.codes[e.n-n : e.n])
}

// Decode returns the values of some codes like ReadArray. It overwrites codes.
func (c *Column) Decode(codes []uint32) (arrow.Array, []uint8, error) {
	var e Entries
	defer e.Release()
	node, null := c.chunk.Node, uint32(c.dict.entries)
	e.reset(node, len(codes), c.mem)
	e.Len = len(codes)
	if !allBelow(codes, null) {
		e.Def = make([]uint8, len(codes))
		for i, code := range codes {
			if code != null {
				e.Def[i] = node.Def
			}
		}
		codes = slices.DeleteFunc(codes, func(code uint32) bool { return code == null })
	}
	if node.Physical != ByteArray {
		e.n = len(codes)
		c.gatherFixed(e.buf.Bytes(), codes)
	} else if len(codes) > 0 {
		if err := c.copyIndexed(&e, codes); err != nil {
			return nil, nil, err
		}
	}
	return e.array(c.mem), e.Def, nil
}

// DecodeRange is like Decode for n consecutive codes.
func (c *Column) DecodeRange(first, n int) (arrow.Array, []uint8, error) {
	if w := c.chunk.Node.fixedWidth(); w > 0 && first+n <= c.dict.entries {
		var e Entries
		defer e.Release()
		e.reset(c.chunk.Node, n, c.mem)
		e.Len, e.n = n, copy(e.buf.Bytes(), c.dict.data[first*w:(first+n)*w])/w
		return e.array(c.mem), nil, nil
	}
	c.scratch = grown(c.scratch[:0], n)
	for i := range c.scratch {
		c.scratch[i] = uint32(first + i)
	}
	return c.Decode(c.scratch)
}

// Allocators is an allocator with a second one for buffers that a column overwrites completely, and that Go strings
// never refer to. These needn't be zero, and may be reused as soon as they are released.
type Allocators struct {
	memory.Allocator
	Reused memory.Allocator
}

// ReturnsZeros is for [zeroed.Is].
func (a *Allocators) ReturnsZeros() bool { return zeroed.Is(a.Allocator) }

// reused returns the allocator for numbers and offsets.
func reused(mem memory.Allocator) memory.Allocator {
	if both, ok := mem.(*Allocators); ok {
		return both.Reused
	}
	return mem
}
