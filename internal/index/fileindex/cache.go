package fileindex

import (
	"sync"

	"github.com/deltaskip/deltaskip/internal/index/bounds"
)

// cacheShare is the share of the memory, as a divisor, that adds of the checkpoint may take.
const cacheShare = 4

// An addCache has whole adds of a checkpoint that were read. It evicts at random, so a hit needs no bookkeeping.
type addCache struct {
	limit int64

	mu   sync.RWMutex
	adds map[int]storedAdd // by position; only lines
	used int64
}

// get returns a survivor for each hit, and the positions of the files whose survivors lack their adds.
func (c *addCache) get(hits []bounds.Hit) (survivors []survivor, missing []int) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	survivors = make([]survivor, len(hits))
	for i, hit := range hits {
		add, ok := c.adds[hit.File]
		if !ok {
			missing = append(missing, hit.File)
		}
		survivors[i] = add.survivor(hit)
	}
	return survivors, missing
}

// split returns the adds that are cached at some positions, and the other positions.
func (c *addCache) split(files []int) (cached map[int]storedAdd, missing []int) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	cached = map[int]storedAdd{}
	for _, file := range files {
		if add, ok := c.adds[file]; ok {
			cached[file] = add
		} else {
			missing = append(missing, file)
		}
	}
	return cached, missing
}

// put keeps adds, unless they alone exceed the limit: one wide read must not evict what the narrow ones use.
func (c *addCache) put(decoded map[int]storedAdd) {
	bytes := bytesOf(decoded)
	if bytes > c.limit { // their lines would be even longer
		return
	}
	adds := make(map[int]storedAdd, len(decoded))
	var buffer []byte
	for file, add := range decoded {
		encoded := add.asLine(&buffer)
		bytes += encoded.bytes() - add.bytes() // the lower bound becomes exact, one add at a time
		if bytes > c.limit {
			return
		}
		adds[file] = encoded
	}
	c.shrinkTo(c.limit - bytes)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.adds == nil {
		c.adds = make(map[int]storedAdd, len(adds))
	}
	for file, add := range adds {
		if _, ok := c.adds[file]; !ok {
			c.adds[file] = add
			c.used += add.bytes()
		}
	}
}

func bytesOf(adds map[int]storedAdd) (bytes int64) {
	for _, add := range adds {
		bytes += add.bytes()
	}
	return bytes
}

const (
	smallAddBytes = 512     // of a cached add with the statistics of a few columns
	largeAddBytes = 4 << 10 // of one with the statistics of 32 columns, rounded up
)

// canHold reports whether a number of adds fit, if they are like the cached ones. An empty cache assumes large ones.
func (c *addCache) canHold(adds int) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	size := int64(largeAddBytes)
	if len(c.adds) > 0 {
		size = c.used / int64(len(c.adds))
	}
	return int64(adds)*size <= c.limit
}

func (c *addCache) shrinkTo(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for file, add := range c.adds {
		if c.used <= bytes {
			return
		}
		delete(c.adds, file)
		c.used -= add.bytes()
	}
	c.adds = nil // an empty map would keep its slots
}

func (c *addCache) bytes() int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.used
}
