package base

import (
	"context"
	"fmt"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
)

// longWait is the time without an answer after which the command says what it is waiting for.
const longWait = 3 * time.Second

// withNotice returns a function that opens tables, and tells the user if opening or a request takes long.
func (a *App) withNotice(open OpenStore) OpenStore {
	return func(ctx context.Context, table string, follow []string) (Store, error) {
		began := time.Now()
		opened := make(chan struct{})
		a.noticeWaits(opened, func() (string, time.Duration) {
			return "opening " + WithoutParameters(table), time.Since(began)
		})
		store, err := open(ctx, table, follow)
		close(opened)
		if err != nil {
			return nil, err
		}
		guarded := hedge.Store(store).(Store) // tables and logs use this guard, instead of adding their own
		a.noticeWaits(a.finished, func() (string, time.Duration) { return hedge.Waiting(guarded) })
		return guarded, nil
	}
}

// noticeWaits prints a line when a wait has become long, and again whenever it has doubled, until done is closed.
func (a *App) noticeWaits(done <-chan struct{}, longest func() (what string, since time.Duration)) {
	stderr := &VisibleWriter{Writer: a.rawErr} // a.Stderr is not for concurrent use
	a.noticing.Go(func() {
		for due := longWait; ; {
			select {
			case <-done:
				return
			case <-time.After(time.Second):
			}
			switch what, since := longest(); {
			case since < longWait:
				due = longWait
			case since >= due:
				fmt.Fprintf(stderr, "No response for %s, still waiting: %s\n", since.Round(time.Second), what)
				due = 2 * since
			}
		}
	})
}
