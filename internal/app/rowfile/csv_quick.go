package rowfile

import (
	"strings"
	"unicode"
)

// addQuickly adds ordinary rows, each in one pass over its text. It stops before any other record, and leaves that to
// nextRow and addRow. Only they skip records, make notes and explain errors.
func (d *csvDecoder) addQuickly(b *csvBuilder) {
	if d.lineEnd == 0 || d.in != nil {
		return
	}
	start, rows := d.text, 0
	for ; d.text != ""; rows++ {
		n := d.putFields(b)
		keep := n > 0 && n < d.maxBytes // nextRow refuses a record that is longer with its whole line end
		b.EndRow(keep)
		if !keep {
			_, _, lines := d.measure(start[:len(start)-len(d.text)+1], rows)
			d.lines += lines
			return
		}
		d.text = d.text[n:]
		d.lastTotal = 0
		if d.lineEnd == '\r' {
			d.text = strings.TrimPrefix(d.text, "\n")
		}
	}
}

// putFields puts the values of the next record in the builder. It returns the length of the record with the first byte
// of its line end, or 0 if the record is no ordinary row.
func (d *csvDecoder) putFields(b *csvBuilder) int {
	text := d.text
	i := 0
	hasEmpty := false
	endOf := func(k int) byte {
		if k == len(b.byField)-1 {
			return d.lineEnd
		}
		return d.delimiter
	}
	for k := 0; k < len(b.byField); k++ {
		if c := b.byField[k]; c != nil && c.plain > 0 {
			values, n := b.PutPlain(text[i:], c.plain, d.delimiter, endOf(k+c.plain-1))
			k = k + values
			i = i + n
			if values == c.plain {
				k--
				continue
			}
		}
		f, next := cutField(text, i, d.delimiter)
		if next < 0 || next == len(text) || text[next] != endOf(k) || !d.putField(b, b.byField[k], f) {
			return 0
		}
		i, hasEmpty = next+1, hasEmpty || f == field{"", true}
	}
	if !d.isOrdinary(text[:i], hasEmpty) {
		return 0
	}
	return i
}

// putField puts a value in any form in the builder. c is nil for a field that is skipped.
func (d *csvDecoder) putField(b *csvBuilder, c *csvColumn, f field) bool {
	switch {
	case c == nil:
		return d.o.IgnoreExtra || f.blank()
	case c.isText:
		return (!d.keepsSpaces(f) || d.noted[spacesNote]) && b.Put(d.textValue(f))
	}
	value, null, err := d.rewritten(c, f)
	return err == nil && b.Put(value, null)
}

// isOrdinary reports whether the next record has values, is neither a header nor a row of totals, and needs no note
// about "".
func (d *csvDecoder) isOrdinary(record string, hasEmpty bool) bool {
	if first := record[0]; first > '9' || first <= ' ' || first == d.delimiter {
		f, _ := cutField(record, 0, d.delimiter)
		isBlank := func(r rune) bool { return r == rune(d.delimiter) || unicode.IsSpace(r) }
		if isTotal(f.text) || f.blank() && strings.TrimLeftFunc(record, isBlank) == "" {
			return false
		}
	}
	if d.repeats.mayMatch(record, d.delimiter) {
		return false
	}
	if hasEmpty && record[skipSpaces(record, 0)] == '"' && len(d.o.CSV.Null) == 0 && !d.noted[emptyNote] {
		_, err := d.split()
		return err == nil && !d.quotesNumbers()
	}
	return true
}
