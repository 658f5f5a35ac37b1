package filecache

// replacedShare is the part of the budget for files of deletion vectors that later commits have replaced, as its
// inverse. The newest of them are still needed: changes and transactions that began earlier compare them with the new.
const replacedShare = 32

// replacedFiles are the kept files of vectors that the newest version no longer needs, the oldest first.
type replacedFiles struct {
	entries []*entry
	bytes   int64
}

// Replaced notes that a commit has replaced a deletion vector of that size in a file. A busy writer replaces all of its
// vectors in each version, and these files would soon take the whole share of contents.
func (c *Cache) Replaced(file string, vectorBytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[file][contentsKey]
	if e == nil || e.unneeded() {
		return
	}
	e.replaced += vectorBytes + frameBytes
	if !e.unneeded() {
		return
	}
	r := &c.replaced
	r.entries = append(r.entries, e)
	r.bytes += e.bytes
	c.shrinkReplaced(c.memory.Limit() / replacedShare)
}

// shrinkReplaced drops the oldest replaced files beyond a limit. The caller holds mu.
func (c *Cache) shrinkReplaced(limit int64) {
	r := &c.replaced
	for r.bytes > limit {
		oldest := r.entries[0]
		r.entries[0] = nil
		r.entries = r.entries[1:]
		r.bytes -= oldest.bytes
		if c.entries[oldest.file][contentsKey] == oldest {
			c.remove(oldest)
		}
	}
}

// unneeded reports whether all vectors of a kept file have been replaced.
func (e *entry) unneeded() bool {
	data, _ := e.value.([]byte)
	return headerBytes+e.replaced >= int64(len(data))
}

// A file of vectors has a version number, and each vector has a size and a checksum.
const (
	headerBytes = 1
	frameBytes  = 8
)
