package filecache

import "time"

// evict frees memory for other caches with the same shared limit.
func (c *Cache) evict(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	target := c.memory.Used() - bytes
	c.shrinkReplaced(0) // that list would keep evicted contents alive
	for class := range classes {
		for c.used[class].Len() > 0 && c.memory.Used() > target {
			e := c.oldest(class)
			c.remove(e)
			if class == indexes && e.value != nil && time.Since(e.used) < idleTime {
				c.squeeze = squeeze{until: e.used.Add(idleTime), bytes: c.bytes[indexes]}
			}
		}
	}
	if len(c.entries) == 0 {
		c.entries = map[string]map[key]*entry{} // an empty map would keep its slots
	}
}

// A squeeze keeps the indexes from growing again after one that was in use has been evicted. Otherwise busy tables that
// don't fit together would take turns at building all of theirs.
type squeeze struct {
	until time.Time
	bytes int64 // of the indexes that were left
}

func (s squeeze) forbids(bytes int64) bool { return bytes > s.bytes && time.Now().Before(s.until) }
