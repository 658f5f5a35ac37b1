package main

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	keysPerCall  = 2
	zipfExponent = 1.01
	// scatter is a prime above any number of rows. Multiplying by it spreads the popular ids over the table's files.
	scatter = 2_654_435_761
	// maxVisits is so large that a lost call and a repeated one don't cancel out, and that a sum identifies its calls.
	maxVisits = 1 << 32
	// maxBacklog bounds the memory and the time of an overloaded run: it has at most this many seconds of arrivals in
	// flight.
	maxBacklog = 10
)

// A load is MERGEs that a load balancer sends to the replicas of a service. It has either callers or a rate.
type load struct {
	replicas int
	callers  int  // each waits for its answer before it calls again
	hot      bool // each MERGE of every fourth caller has one id in common
	rate     int  // MERGEs a second that arrive independently, whether or not earlier ones have been answered
	zipf     bool // some ids are popular; otherwise all are equally likely
}

func (l load) String() string {
	if l.rate == 0 {
		return fmt.Sprintf("replicas=%d/callers=%d/hot=%t", l.replicas, l.callers, l.hot)
	}
	keys := "uniform"
	if l.zipf {
		keys = "zipf"
	}
	return fmt.Sprintf("replicas=%d/rate=%d/keys=%s", l.replicas, l.rate, keys)
}

// send makes calls until a deadline, and waits for their answers.
func (d deployment) send(c *cluster, deadline time.Time) {
	if d.rate > 0 {
		d.sendArrivals(c, deadline)
		return
	}
	var callers sync.WaitGroup
	for caller := range d.callers {
		random := rand.New(rand.NewPCG(d.seed, uint64(caller)))
		hot := d.hot && caller%4 == 0
		callers.Go(func() {
			for time.Now().Before(deadline) && !c.failed() {
				c.call(d.draw(random, hot))
			}
		})
	}
	callers.Wait()
}

// sendArrivals makes the calls of a Poisson process. It follows a schedule, so a late timer doesn't lower the rate.
func (d deployment) sendArrivals(c *cluster, deadline time.Time) {
	random := rand.New(rand.NewPCG(d.seed, 0))
	meanGap := float64(time.Second) / float64(d.rate)
	inFlight := make(chan struct{}, maxBacklog*d.rate)
	var calls sync.WaitGroup
	for due := time.Now(); due.Before(deadline) && !c.failed(); {
		time.Sleep(time.Until(due))
		const hot = false
		more := d.draw(random, hot)
		select {
		case inFlight <- struct{}{}:
			calls.Go(func() {
				c.call(more)
				<-inFlight
			})
		default:
			c.reject()
		}
		due = due.Add(time.Duration(random.ExpFloat64() * meanGap))
	}
	calls.Wait()
}

// draw returns the visits of one call.
func (d deployment) draw(random *rand.Rand, hot bool) visits {
	amount := 1 + random.Int64N(maxVisits)
	more := visits{}
	if hot {
		more[0] = amount
	}
	for len(more) < keysPerCall {
		more[d.drawID(random)] = amount
	}
	return more
}

func (d deployment) drawID(random *rand.Rand) int64 {
	if !d.zipf {
		return random.Int64N(d.rows)
	}
	rank := rand.NewZipf(random, zipfExponent, 1, uint64(d.rows-1)).Uint64()
	return int64(rank) * scatter % d.rows
}
