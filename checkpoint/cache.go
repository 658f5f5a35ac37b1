package checkpoint

import (
	"errors"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/logstore"
)

// A disk cache keeps a damaged response like any other. So a file whose bytes cause an error leaves the cache, and
// the next read asks the store.

// blamesBytes reports whether an error is about what a file holds, and not about a request.
func blamesBytes(err error) bool {
	return errors.Is(err, ErrCorrupt) || errors.Is(err, action.ErrLimit) || errors.Is(err, leaf.ErrIndex)
}

// noted returns an error about the file, after it has dropped a file that may be to blame.
func (p *parquetFile) noted(err *Error) error {
	// Readers go on without a wrong page index, which may be wrong in the store, too. So that drops the file only once.
	known := errors.Is(err, leaf.ErrIndex) && p.wrongIndex.Swap(true)
	if blamesBytes(err) && !known {
		p.forget()
	}
	return err
}

// forgetTop drops the top-level files if they may be to blame for an error about sidecars. A changed byte may spoil a
// sidecar's name.
func (c *Checkpoint) forgetTop(err error) {
	if !blamesBytes(err) && !errors.Is(err, logstore.ErrNotFound) {
		return
	}
	if c.text != nil {
		caching.Forget(c.store, c.text.entry)
	}
	for _, p := range c.top {
		p.forget()
	}
}

// Forget drops all open files, for a caller that can't use an action, and doesn't know its file.
func (c *Checkpoint) Forget() {
	c.forgetTop(ErrCorrupt)
	for _, p := range c.files {
		p.forget()
	}
}
