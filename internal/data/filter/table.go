package filter

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/kernel/codeset"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// Most columns have a dictionary, and most conditions are about one column, or about a few with small dictionaries.
// Such a condition is evaluated once for each combination of their values. A row then costs one lookup in a table.
// The codes are read even if all combinations match, because a false footer must never add a row.

// rowsPerCombination is the least number of rows that pay for making a combination of several values.
const rowsPerCombination = 4

// A table has the combinations for which a condition is TRUE in a row group. A combination has a code, too: the codes
// of the columns are its digits, and that of the last column is the lowest.
type table struct {
	status tableStatus
	// dictionaries is parallel to the columns of the condition. It has nil for a partition column, which has one value.
	dictionaries []*datacolumn.Dictionary
	combinations float64 // their product may exceed any integer
	coded        int     // the number of dictionaries

	matches  codeset.Set
	hasMatch bool
	codes    []uint32 // buffer
}

type tableStatus uint8

const (
	unopened   tableStatus = iota
	unjudged               // so far, evaluating the rows has been less work
	judged                 // matches is complete
	impossible             // a column has no dictionary, or a combination is undecided
)

// judge completes the table of a stage if that is less work than evaluating the given number of rows.
func (s *Sieve) judge(st *stage, rows float64) error {
	t := &st.table
	if t.status == unopened {
		if err := s.openTable(st); err != nil {
			return err
		}
	}
	if t.coded > 1 {
		rows /= rowsPerCombination
	}
	if t.status != unjudged || t.combinations > rows {
		return nil
	}
	t.status = impossible
	t.matches.Reset(int(t.combinations))
	for first := 0; first < int(t.combinations); first += t.batchLen() {
		if err := s.ctx.Err(); err != nil {
			return err
		}
		// A value that can't be read or evaluated is only an error if a row has it. Evaluating the rows tells.
		err := leaf.Guard(func() error { return s.judgeFrom(st, first) })
		if err != nil || bitset.Any(st.outcome.Undecided) {
			return nil
		}
	}
	t.status = judged
	if !t.hasMatch && (s.TrustsFooter || t.coded == 0) {
		return errNoMatch
	}
	return nil
}

// openTable reads the dictionaries.
func (s *Sieve) openTable(st *stage) error {
	t := &st.table
	t.status = impossible
	if !st.read.Deterministic() {
		return nil
	}
	t.combinations = 1
	for _, i := range st.sources {
		dictionary, err := s.group.Dictionary(i)
		if err != nil || dictionary == nil && s.Sources[i].Constant == nil {
			return err
		}
		t.dictionaries = append(t.dictionaries, dictionary)
		if dictionary != nil {
			t.combinations *= float64(dictionary.Codes)
			t.coded++
		}
	}
	if t.combinations > 0 { // otherwise the file is damaged
		t.status = unjudged
	}
	return nil
}

// batchLen returns how many combinations are evaluated at once.
func (t *table) batchLen() int {
	const batchBytes = 1 << 20
	if t.coded <= 1 { // no value repeats, so the dictionary limits their size
		return datacolumn.BatchRows
	}
	rowBytes := 1
	for _, d := range t.dictionaries {
		if d != nil {
			rowBytes += d.Longest
		}
	}
	return min(datacolumn.BatchRows, 1+batchBytes/rowBytes)
}

// judgeFrom adds the matches among a batch of combinations to the table, and sets the outcome of the stage.
func (s *Sieve) judgeFrom(st *stage, first int) (err error) {
	t := &st.table
	values := &Rows{Len: min(int(t.combinations)-first, t.batchLen())}
	defer values.Release()
	place := int(t.combinations) // of a column's digit
	for i, d := range t.dictionaries {
		var data arrow.Array
		if d != nil {
			place /= d.Codes
			if data, err = d.Decode(t.digits(first, values.Len, place, d.Codes)); err != nil {
				return err
			}
		}
		if err := values.Add(&s.Sources[st.sources[i]], data, s.Allocator); err != nil {
			return err
		}
	}
	if err := st.Apply(&st.outcome, values, bitset.Range(0, values.Len)); err != nil {
		return err
	}
	for i := range bitset.Each(st.outcome.Yes) {
		t.matches.Add(first + i)
		t.hasMatch = true
	}
	return nil
}

// digits returns one digit of each of n combinations, given its place value and its base. The result is valid until the
// next use of the table.
func (t *table) digits(first, n, place, base int) []uint32 {
	t.codes = slices.Grow(t.codes[:0], n)[:n]
	digit, below := first/place%base, first%place
	for i := range t.codes {
		t.codes[i] = uint32(digit)
		if below++; below < place {
			continue
		}
		below = 0
		if digit++; digit == base {
			digit = 0
		}
	}
	return t.codes
}

// lookUp overwrites an outcome for some rows that the columns hold. It returns false if a page has no codes.
func (t *table) lookUp(o *Outcome, rows []int64) bool {
	o.clear(len(rows))
	if t.coded == 0 { // the only combination matches, or the row group would have ended
		o.Yes = bitset.Range(0, len(rows))
		return true
	}
	var combined []uint32
	for _, d := range t.dictionaries {
		if d == nil {
			continue
		}
		codes := d.CodesOf(rows)
		switch {
		case codes == nil:
			return false
		case combined == nil:
			combined = codes
			continue
		}
		t.codes = slices.Grow(t.codes[:0], len(rows))[:len(rows)]
		for i, code := range codes[:len(combined)] {
			t.codes[i] = combined[i]*uint32(d.Codes) + code
		}
		combined = t.codes
	}
	codeset.Match(&t.matches, o.Yes, combined)
	return true
}
