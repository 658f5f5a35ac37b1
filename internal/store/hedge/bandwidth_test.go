package hedge_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

const (
	packetBytes   = 16 << 10
	transferBytes = 2 << 20
)

// A link shares its bandwidth equally among its transfers, and reports no progress.
type link struct {
	packet time.Duration // how long a packet takes

	mu   sync.Mutex
	free time.Time
}

// slows returns a plan by which each request of one kind transfers transferBytes, unless it is for the log.
func (l *link) slows(op storetest.Op) func(storetest.Call) storetest.Fault {
	return func(c storetest.Call) storetest.Fault {
		if c.Op != op || strings.HasPrefix(c.Name, "_delta_log") {
			return after(trip)
		}
		return l.transfer
	}
}

func (l *link) transfer(ctx context.Context, do func() error) error {
	for range transferBytes / packetBytes {
		l.mu.Lock()
		wait := max(time.Until(l.free), 0) + l.packet
		l.free = time.Now().Add(wait)
		l.mu.Unlock()
		if err := retry.Machine.Sleep(ctx, wait); err != nil {
			return err
		}
	}
	return do()
}

var payload = make([]byte, transferBytes)

// transfers has a request of each kind that may move many bytes. n tells concurrent ones apart.
var transfers = map[storetest.Op]func(ctx context.Context, s logstore.Store, n int) error{
	storetest.Get:  func(ctx context.Context, s logstore.Store, _ int) error { return requests["Get"].send(ctx, s) },
	storetest.Open: func(ctx context.Context, s logstore.Store, _ int) error { return requests["Open"].send(ctx, s) },
	storetest.List: func(ctx context.Context, s logstore.Store, _ int) (err error) {
		for _, err = range s.List(ctx, "d", "") {
		}
		return err
	},
	storetest.PutIfAbsent: func(ctx context.Context, s logstore.Store, n int) error {
		return s.Put(hedge.Frozen(ctx), fmt.Sprint(n, dataFile), payload)
	},
}

// Invariant 7.
func TestSlowTransfersKeepTheirBandwidth(t *testing.T) {
	for op, send := range transfers {
		for _, packet := range []time.Duration{20 * time.Millisecond, 150 * time.Millisecond, time.Second} {
			for _, shape := range []struct{ tables, calls int }{{1, 1}, {1, 12}, {12, 1}} {
				synctest.Test(t, func(t *testing.T) {
					shared := &link{packet: packet}
					rigs := make([]*rig, shape.tables)
					for i := range rigs {
						rigs[i] = newRig(t)
						rigs[i].setPlan(func(storetest.Call) storetest.Fault { return after(trip) })
						rigs[i].read(50)
						rigs[i].setPlan(shared.slows(op))
					}
					began := time.Now()
					var all sync.WaitGroup
					for n := range shape.tables * shape.calls {
						all.Go(func() {
							if err := send(t.Context(), rigs[n%shape.tables], n); err != nil {
								t.Errorf("%s, %+v: %v", op, shape, err)
							}
						})
					}
					all.Wait()
					needed := packet * time.Duration(shape.tables*shape.calls*transferBytes/packetBytes)
					if took := time.Since(began); took > needed*6/5 {
						t.Errorf("%s, %+v: took %s, but the bytes need only %s", op, shape, took, needed)
					}
				})
			}
		}
	}
}

func TestLostTransferOnASlowLink(t *testing.T) {
	for op, send := range transfers {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			slow := (&link{packet: 250 * time.Millisecond}).slows(op)
			lost := false
			r.setPlan(func(c storetest.Call) storetest.Fault {
				if lost {
					return slow(c)
				}
				lost = true
				return storetest.Delay(nil)
			})
			r.must(send(t.Context(), r, 0))
		})
	}
}

// A new connection can take seconds, as when the first name server doesn't respond.
func TestOneRetryReplacesALostRequest(t *testing.T) {
	const connecting = 8 * time.Second
	for name, bytes := range map[string]int64{"small": 100, "with progress reports": transferBytes} {
		synctest.Test(t, func(t *testing.T) {
			r := hedge.Request{Kind: hedge.Writing, Bytes: bytes, Repeat: hedge.IfSlow}
			began := time.Now()
			took, err := hedge.Do(t.Context(), &hedge.Sender{}, r, func(ctx context.Context) (time.Duration, error) {
				if bytes == transferBytes {
					hedge.Progress(ctx)
				}
				if !hedge.IsRetry(ctx) {
					<-ctx.Done()
				}
				err := retry.Machine.Sleep(ctx, connecting)
				return time.Since(began), err
			})
			if err != nil || took != 5*time.Second+connecting {
				t.Errorf("%s: after %s: %v", name, took, err)
			}
		})
	}
}

func TestOneHedgeReplacesALostTransfer(t *testing.T) {
	for op, send := range transfers {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.warmUp()
			for n := range 20 {
				r.must(send(t.Context(), r, 1+n))
			}
			r.repeats.Store(0)
			r.next(storetest.Delay(nil), after(trip))
			began := time.Now()
			r.must(send(t.Context(), r, 0))
			r.wantRepeats(1, 1)
			if took := time.Since(began); took > 4*trip {
				t.Errorf("%s took %s", op, took)
			}
		})
	}
}

// Invariants 1 and 7.
func TestTransferEndsWhileTheStoreResponds(t *testing.T) {
	for op, send := range transfers {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.setPlan((&link{packet: time.Minute}).slows(op))
			began := time.Now()
			if err := send(t.Context(), r, 0); !errors.Is(err, hedge.ErrSilent) || time.Since(began) > time.Hour {
				t.Errorf("%s without a deadline: %v after %s", op, err, time.Since(began))
			}
			ctx, cancel := context.WithTimeout(t.Context(), 4*time.Hour)
			defer cancel()
			r.must(send(ctx, r, 0))
		})
	}
}

func TestOnlyRetriesAskForANewConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := hedge.Request{Repeat: hedge.IfSilent}
		began := time.Now()
		took, err := hedge.Do(t.Context(), &hedge.Sender{}, r, func(ctx context.Context) (time.Duration, error) {
			if !hedge.IsRetry(ctx) {
				<-ctx.Done()
			}
			return time.Since(began), ctx.Err()
		})
		if err != nil || took != 5*time.Second {
			t.Errorf("after %s: %v", took, err)
		}
	})
}
