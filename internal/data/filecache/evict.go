package filecache

// evictRows frees anything but indexes, for other caches with the same shared limit.
func (c *Cache) evictRows(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.bytes[contents]
	c.shrinkReplaced(0) // that list would keep evicted contents alive
	freed := before - c.bytes[contents]
	c.free(bytes-freed, pages, directories, contents)
}

// evictIndexes frees indexes for other caches with the same shared limit.
func (c *Cache) evictIndexes(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.free(bytes, indexes)
}

// free drops the oldest entries of some classes, one class after the other. The caller holds mu.
func (c *Cache) free(bytes int64, order ...class) {
	for _, class := range order {
		for c.used[class].Len() > 0 && bytes > 0 {
			e := c.oldest(class)
			c.remove(e)
			bytes -= e.bytes
		}
	}
	if len(c.entries) == 0 {
		c.entries = map[string]map[key]*entry{} // an empty map would keep its slots
	}
}

// touch tells the shared limit that a class is in use.
func (c *Cache) touch(of class) {
	c.rowHandle.Touch()
	if of == indexes {
		c.indexHandle.Touch()
	}
}
