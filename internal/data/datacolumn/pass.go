package datacolumn

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// Each batch has a fixed cost, so the matches of a sieve are collected until they reach a quarter of a full one.
const (
	leastMatches  = BatchRows / 4
	leastFedBytes = 256 << 10
)

// A pass goes through one row group.
//
//	Wanted ──► window ──► Sieve ──► keep ──► matches ──► deliver ──► visit
type pass struct {
	*Decoder
	GroupRuns
	ctx     context.Context
	visit   func(*Batch) error
	stopped bool  // visit has failed
	at      int64 // after the last row that was visited, counted in the row group

	group   *Group // nil until a row is wanted
	results []int  // the positions of Columns in group

	matches  []int64 // that have not been delivered
	fedBytes int64   // the size of their values so far
}

// run visits the rows from p.at on.
func (p *pass) run() error {
	defer p.close()
	left := p.Runs.from(p.at)
	var window []int64
	for {
		if err := p.ctx.Err(); err != nil {
			return err
		}
		wanted := left.Count()
		if window = p.Wanted.appendNext(window[:0], p.First, &left); len(window) == 0 {
			return p.finish()
		}
		if err := leaf.Guard(p.open); err != nil {
			return err
		}
		p.group.Left = wanted
		more, err := p.read(window)
		if err != nil {
			return err
		}
		if !more {
			return p.deliverMatches()
		}
	}
}

// read visits or collects the matches among some wanted rows. It returns false if no later row can match.
func (p *pass) read(window []int64) (more bool, err error) {
	if p.Sieve == nil {
		return true, p.deliver(window)
	}
	return p.Sieve.Sift(p.ctx, p.group, window, p.keep)
}

// finish follows the last window.
func (p *pass) finish() error {
	if p.group == nil {
		return nil
	}
	if err := leaf.Guard(p.group.passWatched); err != nil {
		return err
	}
	return p.deliverMatches()
}

// open opens the row group, unless it is open.
func (p *pass) open() (err error) {
	if p.group != nil {
		return nil
	}
	file, o := p.File, p.options()
	if p.Cursor != nil {
		if file, o, err = p.Cursor.moveTo(p.ctx, p.Number, p.NoIndex); err != nil {
			return err
		}
	}
	var tested []*Column
	if p.Sieve != nil {
		tested = p.Sieve.Columns()
		o.codedAlone = p.Cursor == nil // checks and changes have cursors, and read the codes in any case
		if all := p.File.GroupRows(p.Number); p.Wanted.skips(all) || p.Runs.Count() < all {
			o.watched = p.Wanted.narrow(p.GroupRuns)
		}
	}
	if p.group, err = file.openGroup(p.ctx, p.Number, tested, p.Columns, p.Allocator, o); err != nil {
		return err
	}
	p.group.First = p.First
	p.results = make([]int, len(p.Columns))
	for i := range p.results {
		p.results[i] = len(tested) + i
	}
	return nil
}

// options returns how pages are found without a cursor.
func (p *pass) options() groupOptions {
	switch {
	case p.NoIndex:
		return groupOptions{}
	case p.Wary:
		return groupOptions{tested: checksIndex, result: jumpsByIndex}
	case p.Wanted.skips(p.File.GroupRows(p.Number)):
		return groupOptions{tested: jumpsByIndex, result: jumpsByIndex}
	}
	return groupOptions{}
}

func (p *pass) close() {
	if p.group != nil {
		p.Bytes += p.group.close()
	}
	p.group = nil
	p.matches = nil
	p.fedBytes = 0
}

func (p *pass) distrustIndex() {
	p.NoIndex = true
	if p.File.cached != nil {
		p.File.cached.DoubtIndex()
	}
	p.Runs = Runs{{To: p.File.GroupRows(p.Number)}}
	if p.Restart != nil {
		p.Restart(p.GroupRuns, p.at)
		p.at = 0
	}
}

// keep takes rows from the sieve. Without columns, it delivers them at once, so that the caller can stop early.
func (p *pass) keep(rows []int64) error {
	if len(p.Columns) == 0 {
		return p.deliver(rows)
	}
	for len(rows) > 0 {
		n, bytes, err := p.group.feed(rows)
		if err != nil {
			return err
		}
		p.matches = append(p.matches, rows[:n]...)
		p.fedBytes += bytes
		rows = rows[n:]
		if len(p.matches) >= leastMatches || p.fedBytes >= leastFedBytes {
			if err := p.deliverMatches(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *pass) deliverMatches() error {
	rows := p.matches
	if len(rows) == 0 {
		return nil
	}
	p.matches = rows[:0]
	p.fedBytes = 0
	if err := p.group.eachFed(func(r *leafReader) error { return r.holdFed(rows) }); err != nil {
		return err
	}
	return p.deliver(rows)
}

// deliver visits some rows, in one batch unless they are large.
func (p *pass) deliver(rows []int64) error {
	for len(rows) > 0 {
		n, err := p.group.Load(p.results, rows)
		if err != nil {
			return err
		}
		if err := p.deliverBatch(rows[:n]); err != nil {
			return err
		}
		p.at = rows[n-1] + 1
		rows = rows[n:]
	}
	return nil
}

// deliverBatch visits some rows that the group holds.
func (p *pass) deliverBatch(rows []int64) (err error) {
	if err := p.ctx.Err(); err != nil {
		return err
	}
	b := &Batch{Arrays: make([]arrow.Array, len(p.Columns)), Len: len(rows), first: p.First, rows: rows}
	defer func() { Release(b.Arrays) }()
	for i, column := range p.results {
		if i < len(p.Constants) && p.Constants[i] != nil {
			b.Arrays[i], err = Repeat(p.Constants[i], b.Len, p.Allocator)
		} else {
			b.Arrays[i], err = p.group.Array(column, rows)
		}
		if err != nil {
			return err
		}
	}
	err = p.visit(b)
	p.stopped = err != nil
	return err
}
