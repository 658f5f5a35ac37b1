package deltalog

import (
	"bytes"
	"fmt"
	"io"
)

// cacheBytes limits the commits that a snapshot keeps in memory. It is enough for about 3,000 adds of 32 columns.
const cacheBytes = 8 << 20

// smallCacheBytes replaces cacheBytes for a snapshot with LowMemory in a remote store, where each read has a price.
const smallCacheBytes = 1 << 20

// A commitCache has the text of commits that a replay has read, so that scans need not request them again. Only the
// replay changes it.
type commitCache struct {
	texts [][]byte // by index into segment.commits; nil for a commit that isn't cached
	room  int64    // bytes that may still be added
}

// next returns a copy for more commits. It is empty and stays so if scans need several round trips for the commits
// anyway, because a cache would save little of their time.
func (c *commitCache) next(commits []CommitFile) commitCache {
	texts := make([][]byte, len(commits))
	var total int64
	for _, commit := range commits {
		total += commit.heldBytes()
	}
	if total > cacheBytes+aheadBytes {
		return commitCache{texts: texts}
	}
	copy(texts, c.texts)
	return commitCache{texts: texts, room: c.room}
}

// text returns a commit, or nil. c may be nil.
func (c *commitCache) text(commit int) []byte {
	if c == nil {
		return nil
	}
	return c.texts[commit]
}

// add keeps a commit that has just been opened, if there is room. The commit's reader stays at the start.
func (c *commitCache) add(o *openCommit) error {
	if o.file != nil && o.file.Size() <= c.room {
		o.text = make([]byte, o.file.Size())
		if _, err := io.ReadFull(o.reader, o.text); err != nil {
			return fmt.Errorf("%s: %w", o.name, err)
		}
		o.reader = bytes.NewReader(o.text)
	}
	if size := int64(cap(o.text)); size <= c.room {
		c.texts[o.index] = o.text
		c.room -= size
	}
	return nil
}
