package gather

import (
	"context"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/host"
)

// stallTime is after how long without progress a heavy read is taken to wait for a request that hangs.
const stallTime = 5 * time.Second

// progress tells a read that has much to do from one that has stalled.
type progress struct {
	mu     sync.Mutex
	last   time.Time
	worked time.Duration
}

type progressKey struct{ host.Private }

// Progress notes that the read with this context has finished a step of its work.
func Progress(ctx context.Context) {
	if p, ok := ctx.Value(progressKey{}).(*progress); ok {
		p.step()
	}
}

// step ends a step, and returns the time of all steps that haven't stalled.
func (p *progress) step() (worked time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if took := time.Since(p.last); took < stallTime {
		p.worked += took
	}
	p.last = time.Now()
	return p.worked
}

func (p *progress) stalled() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.last) >= stallTime
}
