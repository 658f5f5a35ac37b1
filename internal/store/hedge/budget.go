package hedge

import "time"

const (
	// hedgePrice is how many responses pay for one hedge.
	hedgePrice = 20
	// mostSaved limits the hedges that a burst can get from earlier responses.
	mostSaved = 64 * hedgePrice
	// longestRetryGap is the longest time for which one retry holds back those of other calls.
	longestRetryGap = 20 * time.Second
)

// A budget limits duplicate requests. Responses pay for hedges. A lost request must be retried even if there have been
// none, so retries go one at a time, and more only when retries succeed.
type budget struct {
	saved     int // responses that haven't paid for a hedge yet
	retries   int // that may be sent immediately
	nextRetry time.Time
}

// earn counts a response.
func (b *budget) earn() { b.saved = min(b.saved+1, mostSaved) }

// charge counts a request that has failed, and that somebody will send again. So a store that rejects more than one
// request in twenty gets no hedges.
func (b *budget) charge() { b.saved = max(b.saved-hedgePrice, 0) }

// spend pays for a hedge, if it can.
func (b *budget) spend() bool {
	if b.saved < hedgePrice {
		return false
	}
	b.saved -= hedgePrice
	return true
}

// retry reports whether a request that has been idle for a time may be retried now.
func (b *budget) retry(now time.Time, idle time.Duration) bool {
	switch {
	case b.retries > 0:
		b.retries--
	case now.Before(b.nextRetry):
		return false
	}
	b.nextRetry = now.Add(min(idle, longestRetryGap))
	b.charge()
	return true
}

// retrySucceeded notes that the store works, and that the first copy was lost. Others may be lost, too: a whole pool of
// connections can die at once.
func (b *budget) retrySucceeded(othersWait bool) {
	b.nextRetry = time.Time{}
	if othersWait {
		b.retries += 2
	}
}

// inVain notes that a hedge has become a straggler itself, and lost to the first copy.
// The store may be slow as a whole.
func (b *budget) inVain() {
	b.saved /= 2
	b.retries = 0
}
