package claims

import (
	"context"
	"sync"
	"time"
)

// Callers keeps a process from being frozen with a claim in the store. Some claims are withdrawn after their calls have
// been answered. A process is frozen only when all its calls have returned, so only the last call waits for that. If
// all calls waited, a busy process would lose a round trip after each claim, and with it the next race.
//
// The zero Callers is ready for concurrent use.
type Callers struct {
	mu      sync.Mutex
	calls   int
	holders int
	freed   chan struct{} // ends the wait of the last call; nil if none has begun to wait
}

// Enter counts a call until Leave. Calls may be nested. It returns c, for use in a defer statement.
func (c *Callers) Enter() *Callers {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls++
	c.free() // the new call takes over the wait
	return c
}

// Leave ends a call. The last one waits for all holders, but for no longer than their claims would delay others.
func (c *Callers) Leave(ctx context.Context) {
	c.mu.Lock()
	c.calls--
	if c.calls > 0 || c.holders == 0 {
		c.mu.Unlock()
		return
	}
	freed := make(chan struct{})
	c.freed = freed
	c.mu.Unlock()
	select {
	case <-freed:
	case <-time.After(claimLease):
	case <-ctx.Done():
	}
}

// Hold counts work that may have a claim, until Release. The work must end by itself once all calls have their answers.
func (c *Callers) Hold() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holders++
}

// Release ends a Hold.
func (c *Callers) Release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holders--
	if c.holders == 0 {
		c.free()
	}
}

func (c *Callers) free() {
	if c.freed != nil {
		close(c.freed)
		c.freed = nil
	}
}
