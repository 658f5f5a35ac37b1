package leaf

// Sparse announces that the caller skips most rows. It only affects speed.
func (c *Column) Sparse() { c.pages.sparse = true }

type front struct{}

func (c *Column) readFront(h *pageHeader) ([]byte, error) { return c.pages.readBody(h) }

func (c *Column) withinFront(n int) (int, error) { return n, nil }
