package storedadds

// Totals are sums over some files.
type Totals struct {
	Files, Bytes int64
	Rows         int64 // without deleted rows; Unknown if that of some file is
}

// Add counts all files of some columns. It sums the sizes if they have [Size], and the rows if they have [Rows].
func (t *Totals) Add(c *Columns) {
	t.Files += int64(c.Len)
	var bytes int64
	for _, size := range c.Sizes {
		bytes += max(size, 0)
	}
	t.Bytes += bytes
	rows := t.Rows
	for i := 0; i < len(c.Records) && rows >= 0; i++ {
		live := c.LiveRows(i)
		rows += live
		if live < 0 || rows < 0 { // the sum may overflow
			rows = Unknown
		}
	}
	t.Rows = rows
}

// Sum returns the totals of all files of a stream.
func Sum(files Stream) (t Totals, _ error) {
	for c, err := range files {
		if err != nil {
			return Totals{}, err
		}
		t.Add(c)
		c.Recycle()
	}
	return t, nil
}
