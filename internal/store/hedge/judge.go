package hedge

import "time"

const (
	// retryAfter is how long a small request may go without a response before it is retried, whatever its kind takes.
	retryAfter = 5 * time.Second
	// timeout is how long a small request may go without a response before it fails.
	timeout = 90 * time.Second
	// A store that reports no progress may still be moving bytes. Both times above grow by what the transfer would take
	// at these rates, in bytes a second.
	slowRate    = 256 << 10
	slowestRate = 32 << 10
	// leastSharing is how many times its own size a request may have to wait for, even if few others are in flight.
	leastSharing = 64
	// mostTimeouts is for how many timeouts a store's other responses can keep a request without a deadline alive.
	mostTimeouts = 32

	// mostCopies is more than fit into that time, since the gaps between retries double.
	mostCopies = 12

	// judgeEvery is the longest time for which a waiting call isn't judged.
	judgeEvery = time.Second
)

// A verdict is what to do about a call that has no response.
type verdict uint8

const (
	wait verdict = iota
	sendHedge
	sendRetry
	sendPing
	withdraw // cancel the newest copy
	timeOut
)

// A stall describes a call that has no response. Its times exclude those in which the process itself was late.
type stall struct {
	now     time.Time
	idle    time.Duration // since a copy last made progress
	quiet   time.Duration // the part of that since the newest copy was sent
	running int           // copies that haven't returned
	reports bool          // the store reports their progress
}

func (f *flight) stall(now time.Time) stall {
	st := stall{now: now}
	idle := now.Sub(f.began)
	for _, a := range f.copies {
		if still, ok := a.still(now); ok {
			idle = min(idle, still)
		}
		if !a.delivered {
			st.running++
		}
		st.reports = st.reports || a.reports.Load()
	}
	st.idle = idle - f.excused
	st.quiet = min(idle, now.Sub(f.newest().sent)) - f.lately
	return st
}

// judge decides about a call, and returns when to ask again. late is how much later than planned it is asked: an
// overloaded or suspended process must not blame the store.
func (s *Sender) judge(f *flight, late time.Duration) (verdict, time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.excused += late
	f.lately += late
	st := f.stall(time.Now())
	if v := s.judgeTimeout(f, st); v != wait {
		return v, instant
	}
	if left, ok := f.trialLeft(st); ok {
		if left <= 0 {
			return withdraw, instant
		}
		return wait, min(left, judgeEvery)
	}
	if s.retries(f, st) {
		return sendRetry, judgeEvery
	}
	v, next := s.judgeHedge(f, st)
	return v, min(max(next, instant), judgeEvery)
}

// judgeTimeout decides whether a call has waited long enough. Invariants 1 and 7.
func (s *Sender) judgeTimeout(f *flight, st stall) verdict {
	f.queued = max(f.queued, s.congested.Sub(st.now))
	limit := min(max(timeout, 4*s.usual(f), 4*f.queued), mostTimeouts*timeout)
	if !st.reports {
		sharing := int64(max(s.calls, leastSharing))
		shared := min(s.bytes, sharing*max(f.Bytes, smallBytes))
		f.transfer = max(f.transfer, transferTime(shared, slowestRate))
	}
	overdue := st.idle - f.transfer

	// A transfer without reports may be slow or lost, and only the store as a whole can show that it is alive.
	mayBeMoving := !st.reports && (f.mayBeLarge() || f.reads())
	unresponsive := min(overdue, st.now.Sub(s.responded))
	switch {
	case !mayBeMoving && overdue >= limit:
		return timeOut
	case !mayBeMoving, f.hasDeadline:
		return wait
	case unresponsive >= limit, overdue >= mostTimeouts*timeout:
		return timeOut
	case s.Ping != nil && min(unresponsive, st.now.Sub(s.pinged)) >= timeout/3:
		s.pinged = st.now
		return sendPing
	}
	return wait
}

// usual returns the time within which requests like a call have lately had their response.
func (s *Sender) usual(f *flight) time.Duration {
	usual := max(f.class.limit(f.Bytes), s.small.limit(0))
	if f.class.responses > f.responses { // it may stand in a long queue that is being served
		return max(usual, f.class.newest)
	}
	return usual
}

// trialLeft returns for how much longer the newest copy may compete with an older one. ok is false if it competes with
// none, or if it alone makes progress. A small request, or one that is known to have stalled, needs no bandwidth.
func (f *flight) trialLeft(st stall) (left time.Duration, ok bool) {
	mayNeedBandwidth := !st.reports && f.mayBeLarge()
	newest := f.newest()
	for _, a := range f.copies {
		if a == newest || !a.isLive() || !newest.isLive() {
			continue
		}
		if a.movedSince(newest.sent) {
			return 0, true
		}
		ok = mayNeedBandwidth && !newest.movedSince(newest.sent)
	}
	return f.trial - st.quiet, ok
}

// retries reports whether to retry a call now. The gaps double, and a retry is tried for a sixth of its gap. So
// retries take little bandwidth from a first copy that is moving, and in the end get enough time to replace a lost one.
func (s *Sender) retries(f *flight, st stall) bool {
	if f.Repeat == Never || len(f.copies) == mostCopies {
		return false
	}
	usual := s.usual(f)
	gap := max(retryAfter, 2*usual)
	doublings := f.retries
	if !st.reports && f.mayBeLarge() {
		// A copy that can't be canceled, or that the store goes on with, takes bandwidth for good.
		rate := int64(slowRate)
		if f.noContext {
			rate = slowestRate
		}
		gap += transferTime(f.Bytes, rate)
		doublings += 2 * max(st.running-1, 0)
	}
	if st.quiet>>doublings < gap || !s.budget.retry(st.now, st.idle) {
		return false
	}
	f.retries++
	f.trial = max(st.quiet/6, usual, judgeEvery)
	return true
}

// judgeHedge decides whether to hedge a call, and returns when to ask again.
func (s *Sender) judgeHedge(f *flight, st stall) (verdict, time.Duration) {
	most := 2
	if f.mayBeLarge() {
		most = 1
	}
	slow, ok := s.straggles(f)
	if !ok || len(f.copies) > most {
		return wait, judgeEvery
	}
	due := slow << (len(f.copies) - 1)
	switch {
	case st.quiet < due:
		return wait, due - st.quiet
	case f.standsOut(st.now) && s.budget.spend():
		f.trial = 2 * due // it may need a new connection
		return sendHedge, f.trial
	}
	return wait, st.quiet / 16
}

// straggles returns after which time a call is a straggler. ok is false if it can't be one.
func (s *Sender) straggles(f *flight) (after time.Duration, ok bool) {
	const kindsDiffer = 4 // a write may take several times as long as a read
	switch {
	case f.Repeat != IfSlow, !s.distance.far():
		return 0, false
	case f.class.known():
		return f.class.limit(f.Bytes), true
	}
	// Small requests say nothing about the bandwidth.
	return kindsDiffer * s.small.limit(0), s.small.known() && f.Bytes <= smallBytes
}

// transferTime returns how long bytes take at a rate, in whole seconds.
func transferTime(bytes, rate int64) time.Duration {
	const longest = 1 << 30 // seconds; keeps the sums from overflowing
	return time.Duration(min(bytes/rate, longest)) * time.Second
}

// standsOut reports whether a call is slow by itself. If many of its class have waited about as long, and few were
// answered meanwhile, they stand in one queue, and a hedge would only join it. So does a call whose peers are still
// being answered after about as long a wait.
func (f *flight) standsOut(now time.Time) bool {
	const responsesForEach = 10
	age := now.Sub(f.began)
	responses := f.class.responses - f.responses
	if responses > 0 && (age-f.class.newest).Abs() < age/16 {
		return false
	}
	allowed := responses / responsesForEach
	peers := f.began.Add(age / 4)
	for e := f.class.open.Front(); e != nil && allowed >= 0; e = e.Next() {
		other := e.Value.(*flight)
		if other.began.After(peers) {
			break
		}
		if other != f && len(other.copies) == 1 {
			allowed--
		}
	}
	return allowed >= 0
}
