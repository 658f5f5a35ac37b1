package spill

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"slices"
)

// A source returns the next record of a sorted run, or nil at its end. The record is valid until the next call.
type source func() (record, error)

// A runReader reads a run of the temporary file.
type runReader struct {
	in     *bufio.Reader
	left   int64 // bytes of the run; a file that ends sooner is an error
	record record
}

func (r *runReader) next() (record, error) {
	if r.left == 0 {
		return nil, nil
	}
	header, err := r.in.Peek(headerBytes)
	if err != nil {
		return nil, err
	}
	size := record(header).size()
	r.record = slices.Grow(r.record[:0], size)[:size]
	if _, err := io.ReadFull(r.in, r.record); err != nil {
		return nil, err
	}
	r.left -= int64(size)
	return r.record, nil
}

// A Cursor merges the runs of a [Sorter]. Check Err when it is no longer Valid, or a failed read looks like the end.
type Cursor struct {
	heap []*head // a binary heap of the runs that have records left, with the least record first
	err  error
}

// A head is a run at its next record.
type head struct {
	next   source
	number int // of the run; it decides between equal keys
	record record
	key    []byte // of the record
}

func (h *head) precedes(other *head) bool {
	order := bytes.Compare(h.key, other.key)
	return order < 0 || order == 0 && h.number < other.number
}

func newCursor(sources []source) *Cursor {
	c := &Cursor{}
	for number, next := range sources {
		h := &head{next: next, number: number}
		if c.advance(h) {
			c.heap = append(c.heap, h)
		}
	}
	for i := range slices.Backward(c.heap) {
		c.sink(i)
	}
	return c
}

// Valid reports whether the cursor is at a record.
func (c *Cursor) Valid() bool { return len(c.heap) > 0 && c.err == nil }

// Err returns the error that has ended the records early, or nil.
func (c *Cursor) Err() error { return c.err }

// Key returns the key of the record. It is valid until Next.
func (c *Cursor) Key() []byte { return c.heap[0].key }

// Value returns the value of the record. It is valid until Next.
func (c *Cursor) Value() []byte { return c.heap[0].record.value() }

// Next moves a valid cursor to the next record.
func (c *Cursor) Next() {
	if !c.advance(c.heap[0]) {
		last := len(c.heap) - 1
		c.heap[0] = c.heap[last]
		c.heap = c.heap[:last]
	}
	c.sink(0)
}

// advance reads the next record of a run, and reports whether there is one.
func (c *Cursor) advance(h *head) bool {
	r, err := h.next()
	if err != nil {
		c.err = fmt.Errorf("reading a sorted list from its temporary file: %w", err)
	}
	if r == nil {
		return false
	}
	h.record = r
	h.key = r.key()
	return true
}

// sink moves a run down the heap to its place.
func (c *Cursor) sink(at int) {
	for child := 2*at + 1; child < len(c.heap); child = 2*at + 1 {
		if child+1 < len(c.heap) && c.heap[child+1].precedes(c.heap[child]) {
			child++
		}
		if c.heap[at].precedes(c.heap[child]) {
			return
		}
		c.heap[at], c.heap[child] = c.heap[child], c.heap[at]
		at = child
	}
}
