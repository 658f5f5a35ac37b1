package leaf

// Sparse announces that the caller skips most rows. It only affects speed.
func (c *Column) Sparse() { c.pages.sparse = true }
