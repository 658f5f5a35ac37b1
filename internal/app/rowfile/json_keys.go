package rowfile

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/fielduse"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// A keyCounter counts the keys of the objects in the JSON lines that are written to it. A schema can't show which keys
// are absent, or have only null. A row that deletes its key writes nothing, so it only adds to the names.
type keyCounter struct {
	source  string
	deleted []byte    // Options.Deleted
	uses    fieldUses // are told of the values of their columns; may be nil

	names   []string
	counts  map[string]*int
	rows    int
	rest    []byte       // the start of the next line
	members []jsonMember // of the current line
}

// A jsonMember is a key of an object, and the rest of the line from its value on.
type jsonMember struct{ name, value []byte }

// Write implements [io.Writer].
func (k *keyCounter) Write(p []byte) (int, error) {
	for line := range bytes.Lines(p) {
		k.rest = append(k.rest, line...)
		if line[len(line)-1] == '\n' {
			k.countLine(k.rest)
			k.rest = k.rest[:0]
		}
	}
	return len(p), nil
}

// countLine counts the keys of a line. For a line that is no JSON object, the result has no meaning.
func (k *keyCounter) countLine(line []byte) {
	isRow := k.findMembers(line)
	isWritten := isRow && (len(k.deleted) == 0 || !slices.ContainsFunc(k.members, k.deletes))
	if isWritten {
		k.rows++
	}
	for _, m := range k.members {
		n := k.countOf(m.name)
		if !isWritten {
			continue
		}
		*n++
		if len(k.uses) > 0 {
			k.uses.of(string(m.name)).See(m.value)
		}
	}
}

// findMembers sets k.members, and reports whether the line has an object.
func (k *keyCounter) findMembers(line []byte) (isRow bool) {
	k.members = k.members[:0]
	for i, depth := 0, 0; i < len(line); i++ {
		switch line[i] {
		case '{', '[':
			depth++
			isRow = true
		case '}', ']':
			depth--
		case '"':
			end, plain := jsonscan.SkipString(line, i, jsonscan.Plain)
			if end < 0 {
				return isRow
			}
			if colon := jsonscan.Space(line, end); depth == 1 && jsonscan.At(line, colon) == ':' {
				k.members = append(k.members, jsonMember{fielduse.Unquoted(line[i:end], plain), line[colon+1:]})
			}
			i = end - 1
		}
	}
	return isRow
}

// deletes reports whether a member says that its row is a delete. The column refuses all values but null and those of
// [rowbuild.Truth], so the first character decides.
func (k *keyCounter) deletes(m jsonMember) bool {
	if !bytes.EqualFold(m.name, k.deleted) {
		return false
	}
	first := jsonscan.At(bytes.TrimLeft(m.value, " \t\r\""), 0)
	return strings.IndexByte("tTyY1", first) >= 0
}

func (k *keyCounter) countOf(name []byte) *int {
	n := k.counts[string(name)]
	if n == nil {
		n = new(0)
		k.names = append(k.names, string(name))
		k.counts[string(name)] = n
	}
	return n
}

// byColumn returns the counts by the keys of their columns.
func (k *keyCounter) byColumn() map[string]int {
	counts := map[string]int{}
	for name, n := range k.counts {
		counts[key(name)] += *n
	}
	return counts
}

// A keyChecker looks at the JSON lines that are written to it until their keys pass a check.
type keyChecker struct {
	keyCounter
	known names
	found names // the known columns that lines have had
	check func(found names) error
	err   error // of the last check
}

func newKeyChecker(known names, check func(found names) error) *keyChecker {
	k := &keyChecker{known: known, found: namesOf(nil), check: check}
	k.counts = map[string]*int{}
	k.err = check(k.found)
	return k
}

// Write implements [io.Writer]. It never fails.
func (k *keyChecker) Write(p []byte) (int, error) {
	if k.err == nil {
		return len(p), nil
	}
	seen := len(k.names)
	n, err := k.keyCounter.Write(p)
	for _, name := range k.names[seen:] {
		if f, ok := k.known.find(name); ok {
			k.found.add(f)
		}
	}
	k.err = k.check(k.found)
	return n, err
}

// result returns the error of the check for all lines. Lines without any key pass.
func (k *keyChecker) result() error {
	_, _ = k.Write([]byte("\n")) // the last line may have no end
	if len(k.names) == 0 {
		return nil
	}
	return k.err
}

// compareKeys finds the columns that all rows of JSON have, once all sources have been seen. With SameKeys, any other
// column that may be written is an error.
func (c *columns) compareKeys() error {
	c.o.inAllRows = map[string]bool{}
	for name := range c.found {
		c.o.inAllRows[name] = true
	}
	for _, keys := range c.keys {
		counts := keys.byColumn()
		for _, found := range c.list {
			name := key(found.Name)
			if counts[name] == keys.rows {
				continue
			}
			delete(c.o.inAllRows, name)
			_, isKnown := c.known.find(name)
			if c.o.SameKeys && name != key(c.o.Deleted) && (isKnown || !c.o.IgnoreExtra) {
				return fmt.Errorf("%s: only %d of %d rows have the key %.60q: give all rows the same keys",
					keys.source, counts[name], keys.rows, found.Name)
			}
		}
	}
	return nil
}

// A Gap is a column that the rows of a JSON source lack, although its deletes or other sources have it.
type Gap struct {
	Source     string
	Column     int
	First, End int // the rows of the source in the last stream
}

// Gaps returns the gaps among some columns. Call it after [Reader.Whole].
func (r *Reader) Gaps(s *arrow.Schema) (gaps []Gap) {
	counters := map[string]*keyCounter{}
	for _, keys := range r.keys {
		counters[keys.source] = keys
	}
	end := 0
	for _, in := range r.inputs {
		first := end
		end += int(in.rows)
		keys := counters[in.Name]
		if keys == nil || keys.rows == 0 {
			continue
		}
		counts := keys.byColumn()
		for c, f := range s.Fields() {
			if counts[key(f.Name)] == 0 && !hasFolder(in.Folders, f.Name) {
				gaps = append(gaps, Gap{in.Name, c, first, end})
			}
		}
	}
	return gaps
}

// withoutExpressions returns a schema in which some columns are not generated, and have no default. Lines that lack
// such a column get NULL, instead of a batch of their own.
func withoutExpressions(s *arrow.Schema, columns map[string]bool) *arrow.Schema {
	fields := s.Fields()
	for i, f := range fields {
		if columns[key(f.Name)] {
			metadata := f.Metadata.ToMap()
			delete(metadata, "delta.generationExpression")
			delete(metadata, "CURRENT_DEFAULT")
			fields[i].Metadata = arrow.MetadataFrom(metadata)
		}
	}
	return arrow.NewSchema(fields, nil)
}
