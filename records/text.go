package records

import (
	"time"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
)

// AddTexts adds a row with one text for each column, such as a row of a CSV file. A text is read like a JSON string
// with the same characters. The text of a struct, an array, a map or a variant is JSON. [Texts] is the inverse.
//
// nulls marks the values that are NULL, and may be nil. The error is [ErrFull], or a [*LineError] whose Line counts the
// rows. After an error the builder is as it was before.
func (b *JSONBuilder) AddTexts(texts []string, nulls []bool) error {
	size := 0
	for _, text := range texts {
		size += len(text)
	}
	return b.addRow(size, nil, func() *rowbuild.Fault { return b.rows.AddTexts(texts, nulls) })
}

// ParseTime reads a text as a timestamp column reads it, with the options Zone, EpochUnit and TruncateTimes. The result
// is in UTC.
func ParseTime(text string, o JSONOptions) (time.Time, error) {
	if _, err := o.checked(); err != nil {
		return time.Time{}, err
	}
	return rowbuild.ParseTime(text, o.forValues())
}
