package rowfile

import (
	"fmt"
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

// A text such as 00501 may be a padded number or a code. A column of numbers takes it, and the user gets a note.

// hasLeadingZero reports whether a text begins like a postal code, such as 00501.
func hasLeadingZero(text string) bool {
	return len(text) > 1 && text[0] == '0' && '0' <= text[1] && text[1] <= '9'
}

// zerosNote returns the rest of a sentence about a place with such a text for a column of numbers.
func zerosNote(column, text string) string {
	return fmt.Sprintf("has %.60q for column %s, which stores numbers without leading zeros. "+
		"Codes need a string column.", text, schema.QuoteName(column))
}

// A paddedNumber is a JSON string with a leading zero, for a column of numbers.
type paddedNumber struct{ column, text string }

// findPadded returns the first padded number of each key in valid JSON lines. It doesn't parse them, so it takes a
// nested key for the column of the same name, which at worst costs a needless note.
func findPadded(lines string, known names) (found []paddedNumber) {
	const space = " \t\r"
	seen := map[string]bool{}
	for {
		quote := strings.Index(lines, `"0`)
		if quote < 0 {
			return found
		}
		before, isValue := strings.CutSuffix(strings.TrimRight(lines[:quote], space), ":")
		lines = lines[quote+1:]
		if !isValue || !hasLeadingZero(lines) {
			continue
		}
		before = strings.TrimSuffix(strings.TrimRight(before, space), `"`)
		name := before[strings.LastIndexByte(before, '"')+1:]
		if seen[name] {
			continue
		}
		seen[name] = true
		if f, ok := known.find(name); ok && isNumber(f.Type) {
			text, _, _ := strings.Cut(lines, `"`)
			found = append(found, paddedNumber{f.Name, text})
		}
	}
}

// notePaddedFolders notes the first padded number that the names of folders have for each column.
func (r *Reader) notePaddedFolders(known names) {
	noted := map[string]bool{}
	for _, in := range r.inputs {
		for _, v := range in.Folders {
			if f, ok := known.find(v.Column); ok && isNumber(f.Type) && hasLeadingZero(v.Text) && !noted[f.Name] {
				noted[f.Name] = true
				r.o.Note("The path " + in.Name + " " + zerosNote(f.Name, v.Text))
			}
		}
	}
}
