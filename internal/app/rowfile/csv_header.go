package rowfile

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/schema"
)

// readHeader finds the delimiter and the names of the columns. A name may be empty.
func (d *csvDecoder) readHeader(known names) error {
	d.maxFields = max(d.o.MaxColumns+countLeaves(known.fields)+1, 0) // a limit near the largest int overflows
	if err := d.skipToHeader(); err != nil {
		return err
	}
	if d.delimiter == 0 {
		var err error
		if d.delimiter, err = d.findDelimiter(known); err != nil {
			return err
		}
	}
	d.values.pointMayGroup = d.delimiter == ';'
	if d.o.CSV.NoHeader {
		for _, f := range known.fields {
			d.header = append(d.header, f.Name)
		}
		if len(d.header) == 0 {
			return errors.New("without a header, the columns need names: give --schema")
		}
		return nil
	}
	before := d.preview()
	if _, err := d.next(); err != nil {
		return err
	}
	if err := d.o.checkColumnCount(d.count, known); err != nil {
		return fmt.Errorf("line %d: %w", d.line, err)
	}
	spaced := 0
	for _, f := range d.fields {
		if !f.quoted && strings.HasPrefix(f.text, " ") {
			spaced++
		}
		d.header = append(d.header, d.columnName(f, known))
	}
	d.trim = d.trim || spaced > 0 && spaced >= len(d.fields)-1 // the file has a space after each delimiter
	if err := d.checkHeader(before, known); err != nil {
		return err
	}
	d.nameIndex(known)
	if !d.o.CSV.Verbatim {
		d.repeats = newRepeatFinder(d.fields, d.delimiter)
	}
	return nil
}

// nameIndex names the leading columns that have values but no name, such as the index of pandas or R. They get the
// names that Spark gives them.
func (d *csvDecoder) nameIndex(known names) {
	for i := 0; i < len(d.header) && d.header[i] == ""; i++ {
		name := fmt.Sprint("_c", i)
		for slices.ContainsFunc(d.header, func(other string) bool { return key(other) == name }) {
			name += "_"
		}
		if _, wanted := known.find(name); !wanted && (d.o.IgnoreExtra || d.firstValue(i) == "") {
			return
		}
		d.header[i] = name
		d.index++
	}
}

// skipToHeader skips the lines that --skip-lines names, blank lines, and the line sep=; that Excel understands.
func (d *csvDecoder) skipToHeader() error {
	for {
		if len(d.text) < chunkBytes/2 && d.in != nil {
			if err := d.fill(); err != nil {
				return err
			}
		}
		line := d.firstLine()
		switch sep, isSep := strings.CutPrefix(strings.Trim(line, `"`), "sep="); {
		case d.text == "":
			return errors.New("it has no header: the program that wrote it may have failed")
		case isSep && len(sep) == 1:
			d.delimiter = cmp.Or(d.delimiter, sep[0])
		case d.lines >= d.o.CSV.SkipLines && strings.TrimSpace(line) != "":
			return nil
		}
		if err := d.skipLine(); err != nil {
			return err
		}
	}
}

func (d *csvDecoder) columnName(f field, known names) string {
	name := d.unguard(f)
	if _, ok := known.find(name); ok || f.quoted {
		if _, trimmed := known.find(strings.TrimSpace(name)); ok || !trimmed {
			return strings.Clone(name)
		}
	}
	return strings.Clone(strings.TrimSpace(name))
}

// delimiters are the delimiters that are detected automatically.
const delimiters = ",;\t|"

// splitBy returns the first record of s, split by a delimiter; nil if that fails.
func splitBy(s *splitter, delimiter byte) []field {
	p := s.preview()
	p.delimiter = delimiter
	if ok, _ := p.next(); !ok {
		return nil
	}
	return p.fields
}

// countKnown returns how many fields are names of known columns.
func countKnown(fields []field, known names) (n int) {
	for _, f := range fields {
		if _, ok := known.find(strings.TrimSpace(f.text)); ok {
			n++
		}
	}
	return n
}

// findDelimiter returns the delimiter that splits the next record into most known names, or else into most fields.
func (d *csvDecoder) findDelimiter(known names) (byte, error) {
	var best, tied byte = ',', 0
	most := []int{0, 1}
	for _, delimiter := range []byte(delimiters) {
		fields := splitBy(&d.splitter, delimiter)
		score := []int{countKnown(fields, known), len(fields)}
		if order := slices.Compare(score, most); order > 0 {
			best = delimiter
			tied = 0
			most = score
		} else if order == 0 && len(fields) > 1 {
			tied = delimiter
		}
	}
	if tied != 0 {
		return 0, fmt.Errorf("line %d: the delimiter may be %q or %q: give --delimiter", d.lines+1, best, tied)
	}
	return best, nil
}

// checkHeader refuses a first record that is no header. before is the text from that record on.
func (d *csvDecoder) checkHeader(before *splitter, known names) error {
	seen, typed := map[string]bool{}, 0
	for _, name := range d.header {
		if !utf8.ValidString(name) || strings.Contains(name, "\x00") {
			return fmt.Errorf("line %d is not UTF-8: save a workbook as CSV, or %s", d.line, encodingAdvice)
		}
		if kind := d.values.classify(name); kind < localNumber {
			typed++
		}
	}
	matches := countKnown(d.fields, known)
	if err := d.checkTitle(before, known, matches); err != nil {
		return err
	}
	if matches == 0 && 2*typed >= len(d.header) && !d.o.CSV.Verbatim && !d.hasSignOfHeader() {
		return fmt.Errorf("line %d has values, and no header: add --no-header, or --verbatim if they are names",
			d.line)
	}
	for _, name := range d.header {
		identity := known.identity(name)
		if seen[identity] && name != "" {
			return fmt.Errorf("line %d: the header has the column %.60q twice: rename one, or add --no-header "+
				"if the file has no header", d.line, name)
		}
		seen[identity] = true
	}
	return nil
}

// checkTitle refuses a first record above a better header. matches is the number of its names that are known.
func (d *csvDecoder) checkTitle(before *splitter, known names, matches int) error {
	const title = "line %d is not a header, but line %d looks like one: add --skip-lines %d"
	if line := d.betterHeader(before.preview(), known, matches, 1); line > 0 && d.o.CSV.SkipLines == 0 {
		return fmt.Errorf(title, d.line, line, line-1)
	}
	if line := d.betterHeader(before, known, matches, 0); line > 0 && len(d.header) == 1 {
		only := SchemaFlag(schema.QuoteName(d.header[0]) + " string")
		return fmt.Errorf(title+", or %s if there is only that column", d.line, line, line-1, only)
	}
	return nil
}

// checkNewNames refuses a header that may be a row, which the new columns would lose.
func (d *csvDecoder) checkNewNames(known names) error {
	if d.o.CSV.NoHeader || d.o.CSV.Verbatim || countKnown(d.fields, known) > 0 {
		return nil
	}
	if sign := d.signOfRow(); sign != "" && !d.hasSignOfHeader() {
		return fmt.Errorf("line %d may be a row, and no header, because %s: add --no-header with --schema, "+
			"or --verbatim if it has the names", d.line, sign)
	}
	return nil
}

// signOfRow returns a clause that says why the header looks like a row, or "".
func (d *csvDecoder) signOfRow() string {
	for i, name := range d.header {
		for _, kinds := range [][]kind{numberKinds, dateKinds} {
			isOfKind := func(text string) bool { return slices.Contains(kinds, d.values.classify(text)) }
			if isOfKind(name) && isOfKind(d.firstValue(i)) {
				return fmt.Sprintf("the name %.60q looks like a value of its column", name)
			}
		}
	}
	if d.index > 0 && !d.beginsWithIndex() {
		return "its first field is empty"
	}
	return ""
}

// beginsWithIndex reports whether the first column, which has no name, looks like the index of pandas or R. An index
// counts from the start, or it has a number or a date in every row. In a file without a header, other rows may have
// that gap, too, and may repeat a value of the first line.
func (d *csvDecoder) beginsWithIndex() bool {
	if first := d.firstValue(0); first == "0" || first == "1" {
		return true
	}
	for fields := range d.firstRows() {
		kind := d.values.classify(trimSpace(fields[0].text))
		if !slices.Contains(numberKinds, kind) && !slices.Contains(dateKinds, kind) {
			return false
		}
		for i := d.index; i < min(len(fields), len(d.header)); i++ {
			if name := d.header[i]; name != "" && name == trimSpace(fields[i].text) {
				return false
			}
		}
	}
	return true
}

// hasSignOfHeader reports whether the first line has something that a row would not have.
func (d *csvDecoder) hasSignOfHeader() bool { return d.numbersColumns() || d.hasWordAboveValues() }

// numbersColumns reports whether the first line is ",0,1,2", as pandas writes it for columns without names.
func (d *csvDecoder) numbersColumns() bool {
	if len(d.header) < 2 || d.header[0] != "" && d.index == 0 {
		return false
	}
	for i, name := range d.header[1:] {
		if name != strconv.Itoa(i) {
			return false
		}
	}
	return true
}

// hasWordAboveValues reports whether a word names a column without any text. A word with digits, such as p50, may be
// a code among numbers, so it takes two of them.
func (d *csvDecoder) hasWordAboveValues() bool {
	words := 0
	for i, name := range d.header[d.index:] {
		isWord := strings.ContainsFunc(name, unicode.IsLetter)
		if !isWord || d.values.classify(name) != freeText || slices.Contains(d.o.CSV.Null, name) {
			continue
		}
		typed := false
		for text := range d.firstValues(d.index + i) {
			if typed = d.values.classify(text) != freeText; !typed {
				break
			}
		}
		if !typed {
			continue
		}
		words++
		if words > 1 || !strings.ContainsFunc(name, unicode.IsDigit) {
			return true
		}
	}
	return false
}

// firstValue returns the first of firstValues, or "".
func (d *csvDecoder) firstValue(column int) string {
	for text := range d.firstValues(column) {
		return text
	}
	return ""
}

// firstValues yields the values of a column that aren't missing, among the rows that came with the header.
func (d *csvDecoder) firstValues(column int) iter.Seq[string] {
	return func(yield func(string) bool) {
		for fields := range d.firstRows() {
			if column >= len(fields) {
				continue
			}
			text, null := d.value(fields[column])
			if !null && !missingValue().MatchString(text) && !yield(text) {
				return
			}
		}
	}
}

// firstRows yields the fields of the rows with values that came with the header.
func (d *csvDecoder) firstRows() iter.Seq[[]field] {
	return func(yield func([]field) bool) {
		rows := d.preview()
		for more, _ := rows.next(); more; more, _ = rows.next() { // errors are left to the pass over the rows
			isPartial := rows.unended && d.in != nil // the rest of the row is yet to come
			if !isPartial && !rows.empty() && !yield(rows.fields) {
				return
			}
		}
	}
}

// titleLines is the number of lines in which a header is looked for below a title.
const titleLines = 20

// betterHeader returns a later line that looks more like a header than the first record does, or 0. Such a line has
// more known names. Or it has only names, and more of them than a title or a row of groups above it, not counting
// margin names.
func (d *csvDecoder) betterHeader(s *splitter, known names, matches, margin int) int {
	named := len(slices.DeleteFunc(slices.Clone(d.header), func(name string) bool { return name == "" }))
	if matches == named && named > 0 {
		return 0
	}
	for range titleLines {
		_ = s.skipLine() // a preview reads nothing, so it can't fail
		for _, delimiter := range []byte(delimiters) {
			fields := splitBy(s, delimiter)
			onlyNames := !slices.ContainsFunc(fields, func(f field) bool {
				return strings.TrimSpace(f.text) == "" || d.values.classify(strings.TrimSpace(f.text)) != freeText
			})
			if found := countKnown(fields, known); found > matches && 2*found > len(fields) ||
				matches == 0 && onlyNames && len(fields) > named+margin && (delimiter == d.delimiter || named == 1) &&
					len(splitBy(nextLine(s), delimiter)) == len(fields) {
				return s.lines + 1
			}
		}
	}
	return 0
}

// nextLine returns a preview that begins one line later.
func nextLine(s *splitter) *splitter {
	p := s.preview()
	_ = p.skipLine() // as above
	return p
}
