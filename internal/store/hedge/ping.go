package hedge

import (
	"context"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
)

// PingOf returns the Sender.Ping for the store of a table. It reads a tiny file that all readers may read. The file
// need not exist.
func PingOf(s logstore.Store) func(context.Context) error {
	return func(ctx context.Context) error {
		_, _, err := s.Get(ctx, "_delta_log/_last_checkpoint", smallBytes)
		return err
	}
}

// ping asks in the background whether the store responds at all. The caller cancels the request in the end.
func (s *Sender) ping(ctx context.Context) context.CancelFunc {
	a := &attempt{sender: s, sent: time.Now(), retry: true}
	a.Context, a.cancel = context.WithCancel(ctx)
	s.orphans.start(func() {
		err := s.Ping(a)
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, c := range s.counts {
			c.Requests.Add(1)
		}
		if isResponse(err) {
			s.noteResponse(time.Since(a.sent))
		}
	})
	return a.cancel
}
