package checkpoint

import (
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
)

// This file reads the fields that a caller has requested of the survivors, one column after another.

// readFields materializes the requested fields. It drops the survivors that are dead or that the caller doesn't choose.
func (p *piece) readFields(left *survivors, r *seeker) (*storedadds.Columns, error) {
	read := p.readByColumns
	if p.scan.decodesWhole() || !r.typed {
		read = p.readByRows
	}
	adds := len(left.adds)
	var counted storedadds.Totals
	c, err := read(left, r, &counted)
	if err == nil { // a step that fails may be repeated
		p.scan.tally.add(p.group.id(), counted, adds)
	}
	return c, err
}

// readByColumns is readFields for columns of the usual types. It adds the files whose sizes it reads to counted.
func (p *piece) readByColumns(left *survivors, r *seeker, counted *storedadds.Totals) (*storedadds.Columns, error) {
	request := p.scan.request
	c := storedadds.NewColumns(len(left.rows), request.Fields&^storedadds.Late)
	if err := r.readEarly(c, left.rows); err != nil {
		return nil, err
	}
	if p.scan.tally != nil {
		counted.Add(c)
	}
	if request.Choose != nil {
		chosen := request.Choose(c)
		c.Keep(chosen)
		left.keep(chosen)
	}
	if request.Fields.Has(storedadds.Vector) {
		if err := r.readVectors(c, left.rows); err != nil {
			return nil, err
		}
	}
	if p.scan.readsPaths() {
		if err := p.readIdentities(c, left, r); err != nil {
			return nil, err
		}
	}
	return c, r.readLate(c, left.rows)
}

// readByRows is like readByColumns, for whole adds, and for unusual types, whose meaning the parser of actions
// decides. Each whole add is allocated by itself, so that it doesn't keep the statistics of others alive.
func (p *piece) readByRows(left *survivors, r *seeker, counted *storedadds.Totals) (*storedadds.Columns, error) {
	fields := p.scan.request.Fields
	c := storedadds.NewColumns(len(left.rows), fields)
	live, err := p.eachLive(left.rows, r, nil, func(i int, _ []byte) error {
		add, err := r.addAt(left.rows[i])
		if err == nil {
			c.Set(i, add, fields)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	c.Keep(live)
	left.keep(live)
	counted.Add(c)
	return c, nil
}

// readIdentities drops the dead survivors, and sets the paths of the others if they were requested.
func (p *piece) readIdentities(c *storedadds.Columns, left *survivors, r *seeker) error {
	fields := p.scan.request.Fields
	var vectors *storedadds.Sparse[*action.DeletionVector]
	if fields.Has(storedadds.Vector) {
		vectors = &c.Vectors
	}
	if fields.Has(storedadds.Path) {
		c.Paths = make([]string, c.Len)
	}
	live, err := p.eachLive(left.rows, r, vectors, func(i int, path []byte) error {
		if c.Paths == nil {
			return nil
		}
		if !utf8.Valid(path) {
			return r.path.fail(errInvalidPath)
		}
		c.Paths[i] = r.path.arena.newString(path)
		return nil
	})
	if err != nil {
		return err
	}
	c.Keep(live)
	left.keep(live)
	return nil
}

// readEarly reads the fields that aren't [storedadds.Late]. The seeker's plan has only the requested ones.
func (s *seeker) readEarly(c *storedadds.Columns, rows []int64) error {
	if err := s.leaf("size").readNumbers(c.Sizes, rows); err != nil {
		return err
	}
	if err := s.leaf("modificationTime").readNumbers(c.Modified, rows); err != nil {
		return err
	}
	if err := s.readRecords(c.Records, rows); err != nil {
		return err
	}
	if cardinality := s.leaf("cardinality"); cardinality != nil {
		c.Deleted = c.NewNumbers(0)
		if err := cardinality.readNumbers(c.Deleted, rows); err != nil {
			return err
		}
	}
	if err := readSparse(s, "tags", &c.Tags, rows, (*emitter).decodeMap); err != nil {
		return err
	}
	text := func(e *emitter) (*string, error) { return new(e.first.takeString()), nil }
	return readSparse(s, "clusteringProvider", &c.Providers, rows, text)
}

// readLate reads the [storedadds.Late] fields apart from the identity.
func (s *seeker) readLate(c *storedadds.Columns, rows []int64) error {
	if err := readSparse(s, "partitionValues", &c.Partitions, rows, (*emitter).decodeMap); err != nil {
		return err
	}
	number := func(e *emitter) (*int64, error) { return e.first.takeOptional(), nil }
	if err := readSparse(s, "baseRowId", &c.BaseRowIDs, rows, number); err != nil {
		return err
	}
	return readSparse(s, "defaultRowCommitVersion", &c.CommitVersions, rows, number)
}

// readRecords reads the numbers of rows from the struct of statistics, or else from their text if the plan has that.
func (s *seeker) readRecords(records []int64, rows []int64) error {
	if s.stats != nil {
		if err := s.stats.cursors[0].readNumbers(records, rows); err != nil {
			return err
		}
	}
	texts := s.leaf("stats")
	for i, n := range records {
		if n >= 0 {
			continue
		}
		records[i] = storedadds.Unknown
		if texts == nil {
			continue
		}
		level, err := texts.levelAt(rows[i])
		if err != nil {
			return err
		}
		if level == texts.node.Def {
			records[i] = storedadds.RecordsIn(texts.bytes())
		}
	}
	return nil
}

// readVectors reads the deletion vectors. Their cardinalities may have been read before.
func (s *seeker) readVectors(c *storedadds.Columns, rows []int64) error {
	err := readSparse(s, "deletionVector", &c.Vectors, rows, (*emitter).decodeVector)
	for i, deleted := range c.Deleted {
		if vector := c.Vectors.At(i); vector != nil {
			vector.Cardinality = deleted
		}
	}
	return err
}

// readSparse decodes a field in those of some rows that have it. It does nothing if the seeker's plan lacks the field.
func readSparse[T any](
	s *seeker, name string, column *storedadds.Sparse[T], rows []int64, decode func(*emitter) (T, error),
) error {
	e := s.field(name)
	if e == nil {
		return nil
	}
	for i, row := range rows {
		there, err := s.enterField(e, row)
		if err != nil {
			return err
		}
		if !there {
			continue
		}
		value, err := decode(e)
		if err != nil {
			return err
		}
		column.Set(i, len(rows), value)
	}
	return nil
}

// readNumbers reads a flat leaf of integers in the next of its wanted rows. It leaves the elements of dst as they are
// for the rows without a value. c may be nil.
func (c *cursor) readNumbers(dst []int64, rows []int64) error {
	for c != nil && len(dst) > 0 {
		if _, err := c.levelAt(rows[0]); err != nil {
			return err
		}
		n := min(len(dst), c.e.Len-c.i)
		if c.e.Rows[c.i+n-1] != rows[n-1] {
			return c.fail(errOtherRows)
		}
		if err := c.takeNumbers(dst[:n]); err != nil {
			return err
		}
		dst, rows = dst[n:], rows[n:]
	}
	return nil
}

// takeNumbers consumes a loaded entry for each element of dst. All of them must belong to adds.
func (c *cursor) takeNumbers(dst []int64) error {
	if c.e.ValuesAmong(c.i, len(dst)) == len(dst) {
		c.e.AppendBits(dst[:0], c.v, c.v+len(dst))
		c.i += len(dst)
		c.v += len(dst)
		return nil
	}
	add := c.node
	for add.Parent.Parent != nil {
		add = add.Parent
	}
	for i, level := range c.e.Def[c.i:][:len(dst)] {
		switch {
		case level == c.node.Def:
			dst[i] = c.bits()
			c.v++
		case level < add.Def: // the footer or another leaf has claimed an add
			return c.fail(errOtherRows)
		}
	}
	c.i += len(dst)
	return nil
}
