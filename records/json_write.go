package records

import (
	"io"
	"iter"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/table/rowtext"
)

// WriteJSON writes each row as a JSON object on one line. [ReadJSON] with the same schema reads the same values back,
// except that a variant only keeps what JSON can express. Its dates, times, binary values, UUIDs, NaN and infinities
// become strings, and its numbers keep their digits, but not their width. In an array or a map, a variant that is NULL
// becomes the variant null.
//
// Numbers have all their digits. Timestamps are in UTC, binary values in base64. NaN and the infinities are strings. A
// map is an object, or an array of [key, value] pairs if its keys are nested. A variant that is NULL is left out of its
// object, because null is a value of variants. The rows of a batch are written before the next batch is read.
func WriteJSON(w io.Writer, batches iter.Seq2[arrow.RecordBatch, error]) error {
	var text []byte
	var rows int64
	for batch, err := range batches {
		if err != nil {
			return err
		}
		err = withRows(batch, func(a *array.Struct) error {
			var p rowtext.Printer
			row := p.Object(a)
			for i := 0; p.Fault == nil && i < a.Len(); i, rows = i+1, rows+1 {
				text = append(row(text, i), '\n')
				if p.Fault != nil {
					return errorAt(p.Fault, rows)
				}
				if len(text) >= 64<<10 || i == a.Len()-1 {
					if _, err := w.Write(text); err != nil {
						return err
					}
					text = text[:0]
				}
			}
			return errorAt(p.Fault, -1)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Texts returns the values of an array as [JSONBuilder.AddTexts] reads them: as in [WriteJSON], but without quotes and
// escapes unless they are nested. NULL gives an empty string.
func Texts(a arrow.Array) (texts []string, err error) {
	c, err := rowtext.NewColumn(a)
	if err != nil {
		return nil, err
	}
	defer c.Array.Release()
	texts = c.Texts()
	return texts, errorAt(c.Fault(), -1)
}

// withRows lends the result of [rowtext.PlainRows] to use.
func withRows(batch arrow.RecordBatch, use func(*array.Struct) error) error {
	rows, err := rowtext.PlainRows(batch)
	if err != nil {
		return err
	}
	defer rows.Release()
	return use(rows)
}
