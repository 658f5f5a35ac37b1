package rowfile

// addQuickly adds ordinary rows, column by column. It stops before any other record, and before a row with a value that
// needs a note or doesn't fit. It leaves these to nextRow and addRow. Only they skip records, make notes and explain
// errors.
func (d *csvDecoder) addQuickly(b *csvBuilder) {
	for g := d.nextGrid(); g != nil; g = d.nextGrid() {
		rows := g.rows()
		for k := range b.columns {
			rows = d.putColumn(b, k, g, rows)
		}
		b.EndRows(rows)
		if rows < g.rows() {
			d.backTo(rows)
			return
		}
	}
}

// putColumn puts the first rows of a grid in column k of the builder. It returns how many it has put.
func (d *csvDecoder) putColumn(b *csvBuilder, k int, g *grid, rows int) int {
	c := b.columns[k]
	keepSpaces := c.isText && d.noted[spacesNote]
	for row := 0; row < rows; row++ {
		if c.takesPlain {
			row += b.PutPlain(k, g.column(c.index, row, rows), keepSpaces)
		}
		if row < rows && !d.putField(b, k, g.field(row, c.index)) {
			return row
		}
	}
	return rows
}

// putField puts a value of any form in column k of the builder.
func (d *csvDecoder) putField(b *csvBuilder, k int, f field) bool {
	c := b.columns[k]
	if c.isText {
		text, null := d.textValue(f)
		return (!d.keepsSpaces(f) || d.noted[spacesNote]) && b.Put(k, text, null)
	}
	value, null, err := d.rewritten(c, f)
	return err == nil && b.Put(k, value, null)
}
