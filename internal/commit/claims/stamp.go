package claims

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// A process that lives for less than a lease never sees one end, so it needs the age of a claim. Its own clock may be
// minutes off, and only raises a doubt. The proof is a much newer file in the same listing, because the store has dated
// both. If there is none, the next poll writes one: the stamp. A writer that doesn't wait never gets that far.

const (
	// stampLease makes a stamp a claim that ends at once. So every release deletes a stamp that was left behind.
	stampLease = time.Millisecond
	// timeGrain allows for stores whose times are whole seconds.
	timeGrain = time.Second
	// maxSkew is how far a real clock may be off. Stores for tests count their writes instead of the time.
	maxSkew = time.Hour
)

// stampName is the same for all stamps of a writer, so that they don't pile up if it may not delete. The first poll
// must have begun.
func (l *Line) stampName() string {
	return fmt.Sprintf("%s%020d-%s-0.%s", rowsPrefix, l.firstPoll.UnixMicro(), l.id, stampLease)
}

// writeStamp reports whether it has written the stamp. Without one, the writer waits for whole leases.
func (l *Line) writeStamp(ctx context.Context) bool {
	ctx, cancel := alarm.WithTimeout(hedge.Harmless(ctx), claimLease)
	defer cancel()
	return l.store.Put(ctx, l.stampName(), content(0)) == nil
}

// noteSkew compares the clocks by a stamp that was just written, so that a wrong clock doesn't doubt each new claim.
// The caller holds mu.
func (l *Line) noteSkew(entries []logstore.Entry) {
	name := l.stampName()
	for _, e := range entries {
		if e.Name == name {
			l.skew = e.ModTime.Sub(l.polledAt)
		}
	}
}

// expireStale ends the claims that a listing proves to be older than their leases. The caller holds mu.
func (l *Line) expireStale(entries []logstore.Entry, took time.Duration) {
	var newest time.Time
	for _, e := range entries {
		if e.ModTime.After(newest) {
			newest = e.ModTime
		}
	}
	for _, s := range l.others {
		age := l.polledAt.Add(l.skew).Sub(s.ModTime)
		if s.expired || strings.HasPrefix(s.Name, pausePrefix) || age.Abs() > maxSkew {
			continue
		}
		lease := leaseOf(s.Name)
		limit := lease + timeGrain + took // the claim may have been renewed during the listing
		switch {
		case age > limit && newest.Sub(s.ModTime) > limit:
			s.expired = true
		case age.Abs() > limit && lease > stampLease && !s.doubted:
			s.doubted = true
			l.stampDue = true
		}
	}
}
