package deltaskip

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/datafile"
)

// Schema returns the columns of the table as record batches have them, at the newest version that the Table knows.
func (t *Table) Schema() (*arrow.Schema, error) {
	d := t.definition()
	table, err := changeTable{t}.Definition(d.Protocol, d.Metadata)
	if err != nil { // the table takes no new rows
		table, err = datafile.NewTableWith(d.Protocol, d.Metadata, datafile.TableOptions{Stored: true})
	}
	if err != nil {
		return nil, fmt.Errorf("deltaskip: %w", err)
	}
	return table.ArrowSchema(), nil
}
