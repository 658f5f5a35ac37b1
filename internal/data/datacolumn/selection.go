package datacolumn

// A Selection is a set of rows of one row group.
type Selection struct {
	Group int
	First int64    // position of the row group's first row in the file
	Len   int64    // number of rows in the row group
	Rows  []uint64 // bitmap of the rows, LSB first

	Bytes int64 // counts the size in the file of the pages that were decoded for it
}

// Count returns the number of selected rows.
func (s *Selection) Count() int64 { return RowSet(s.Rows).Count() }

// All returns where the row group is in the file.
func (s *Selection) All() Run { return Run{From: s.First, To: s.First + s.Len} }
