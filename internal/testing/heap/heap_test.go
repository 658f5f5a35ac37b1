package heap

import (
	"runtime"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestStoppedTimersHoldNothing(t *testing.T) {
	const (
		processors = 16
		heldBytes  = 1 << 20 // by each timer
	)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(processors))
	for range 20 {
		before := Live()
		timers := make([]*time.Timer, processors)
		var starting sync.WaitGroup
		for i := range timers {
			starting.Go(func() {
				held := make([]byte, heldBytes)
				timers[i] = time.AfterFunc(time.Hour, func() { clear(held) })
			})
		}
		starting.Wait()
		if held := Live() - before; held < (processors-1)*heldBytes {
			t.Fatalf("running timers hold only %d bytes", held)
		}
		for _, timer := range timers {
			timer.Stop()
		}
		clear(timers)
		if held := Live() - before; held > heldBytes/2 {
			t.Fatalf("stopped timers hold %d bytes", held)
		}
	}
}
