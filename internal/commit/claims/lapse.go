package claims

import (
	"sync"
	"time"
)

// A Lapse is a time for which a claim wasn't renewed, and which is longer than its lease. Writers may have gone on.
type Lapse struct{ From, To time.Time }

// announcementsPerLapse is after how many renewals a lapsed pause is announced again. A writer that has seen the lapse
// deletes the claim, which may undo the first renewal. That deletion has ended before the second one.
const announcementsPerLapse = 2

// renewals records whether a claim has been renewed in time.
type renewals struct {
	mu     sync.Mutex
	sent   time.Time // when the last successful write began
	lapses []Lapse
	owed   int           // announcements
	due    chan struct{} // has a value when an announcement is due
}

// renewed records a successful write that began at some time.
func (c *Claim) renewed(sent time.Time) {
	r := &c.renewals
	r.mu.Lock()
	defer r.mu.Unlock()
	if lapse, ok := r.ongoingLapse(c.lease); ok {
		r.lapses = append(r.lapses, lapse)
		r.owed = announcementsPerLapse
	}
	r.sent = sent
	if r.owed == 0 {
		return
	}
	r.owed--
	select {
	case r.due <- struct{}{}:
	default: // the one that is due has not begun, so it serves this renewal, too
	}
}

// ongoingLapse returns the lapse that lasts until now, if there is one. It counts from the beginning of the last write,
// so no writer can see a lapse that the holder doesn't.
func (r *renewals) ongoingLapse(lease time.Duration) (_ Lapse, ok bool) {
	now := time.Now()
	age := max(now.Sub(r.sent), now.Round(0).Sub(r.sent)) // the wall clock goes on while the machine is suspended
	return Lapse{r.sent.Add(lease), now}, !r.sent.IsZero() && age >= lease
}

// Lapses returns the lapses of a raised claim so far, in their order.
func (c *Claim) Lapses() (lapses []Lapse) {
	r := &c.renewals
	r.mu.Lock()
	defer r.mu.Unlock()
	lapses = append(lapses, r.lapses...)
	if lapse, ok := r.ongoingLapse(c.lease); ok {
		lapses = append(lapses, lapse)
	}
	return lapses
}

// AnnouncementDue has a value when a pause is back after a lapse. Writers that have gone on don't poll for claims until
// a version tells them to.
func (c *Claim) AnnouncementDue() <-chan struct{} { return c.renewals.due }
