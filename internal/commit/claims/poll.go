package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/logstore"
)

// Committing records that a commit begins, and polls for claims beside it if that is due. inTheWay says that others
// may be losing to it. The caller calls the result, which waits for the poll.
func (l *Line) Committing(ctx context.Context, inTheWay bool) (wait func()) {
	l.Refused(cannotList, l.lastListFailure()) // only now, because a program that only reads needs no claims
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unsure {
		l.suspicions++
	}
	if !l.writer.Committing(inTheWay, l.clock.Now()) {
		return func() {}
	}
	var polling sync.WaitGroup
	polling.Go(func() {
		l.Poll(ctx)
		l.yields.Store(true)
	})
	return polling.Wait
}

func (l *Line) lastListFailure() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.listFailure
}

// Poll lists the claims, or waits for the listing that is under way. It deletes some claims that have expired.
func (l *Line) Poll(ctx context.Context) {
	defer holdup.Behind(ctx, &l.polls).End()
	ctx = l.polls.Attach(ctx)
	l.mu.Lock()
	running, suspicions := l.polling, l.suspicions
	if running != nil {
		l.mu.Unlock()
		select {
		case <-running:
		case <-ctx.Done():
		}
		return
	}
	l.polling = make(chan struct{})
	l.writer.PollingClaims()
	if l.firstPoll.IsZero() {
		l.firstPoll = time.Now()
	}
	stampDue := l.stampDue
	l.stampDue = false
	l.mu.Unlock()

	stamped := stampDue && l.writeStamp(ctx)
	began := l.clock.Now()
	entries, err := l.list(ctx)
	var expired []string
	l.mu.Lock()
	if ctx.Err() == nil { // otherwise the listing was cut short, and proves nothing
		// A denial would only be repeated, unless some poll has worked: stores also deny a token that has expired.
		l.hasListed = l.hasListed || err == nil
		failed := err != nil && (l.hasListed || !refusal.Is(err))
		l.unsure = failed && (l.unsure || l.polledAt.IsZero() || l.answered < suspicions || l.knowsPause())
		if failed {
			l.presumePauses()
		}
		l.polledAt = l.clock.Now()
		l.answer(suspicions)
		l.listFailure = err
		if stamped {
			l.noteSkew(entries)
		}
		expired = l.note(entries, err == nil, l.polledAt.Sub(began))
	}
	close(l.polling)
	l.polling = nil
	l.mu.Unlock()

	if stamped {
		expired = append(expired, l.stampName())
	}
	if len(expired) > 0 {
		l.deleteExpired(ctx, expired)
	}
}

// presumePauses keeps pauses in effect after a listing has failed. The holder of a pause can't know that this writer
// doesn't see its renewals. So the lease stands still, until the claim counts as abandoned, and an announced pause is
// taken to exist.
func (l *Line) presumePauses() {
	now := l.clock.Now()
	for _, s := range l.others {
		if strings.HasPrefix(s.Name, pausePrefix) {
			s.renewed = s.renewed.Add(now.Sub(l.polledAt))
		}
	}
	if !l.isOfOthers(l.announced) {
		return
	}
	l.others = slices.DeleteFunc(l.others, func(s *otherClaim) bool { return s.Name == l.announced })
	entry := logstore.Entry{Name: l.announced, ModTime: time.Now()}
	l.others = append(l.others, &otherClaim{Entry: entry, first: now, renewed: now})
	slices.SortFunc(l.others, func(a, b *otherClaim) int { return cmp.Compare(a.Name, b.Name) })
}

// isOfOthers reports whether a name is that of another writer's claim.
func (l *Line) isOfOthers(name string) bool {
	return leaseOf(name) > 0 && !strings.Contains(name, l.id)
}

// deletesPerPoll is how many expired claims a poll deletes. It sends the requests at once.
const deletesPerPoll = 16

// deleteExpired deletes the claims of others. If a claim's writer lives, the next renewal brings the claim back.
// Commits wait meanwhile, so the deletions get little time: this writer ignores the claims even if they stay. If all
// deletions fail, it also gives up the other claims that have expired so far.
func (l *Line) deleteExpired(ctx context.Context, names []string) {
	ctx, cancel := alarm.WithTimeout(ctx, claimLease)
	defer cancel()
	gone := make([]bool, len(names))
	var deleting sync.WaitGroup
	for i, name := range names {
		deleting.Go(func() {
			err := l.store.Delete(ctx, name)
			gone[i] = err == nil || errors.Is(err, logstore.ErrNotFound)
		})
	}
	deleting.Wait()
	if slices.Contains(gone, true) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.others {
		s.swept = s.expired
	}
}

// list returns the claims of others, and the stamp.
func (l *Line) list(ctx context.Context) ([]logstore.Entry, error) {
	recent := fmt.Sprintf("%020d", l.clock.Now().Add(-abandoned).UnixMicro())
	return l.listAfter(ctx, "", recent, nil)
}

// listAfter appends the claims after a name. Writers that may not delete can leave any number of files, which must
// neither hide the live claims nor cost a request for each page. So a long listing skips the old claims.
func (l *Line) listAfter(ctx context.Context, after, recent string, claims []logstore.Entry) ([]logstore.Entry, error) {
	isLocal := logstore.IsLocal(l.store)
	listed := 0
	for e, err := range l.store.List(ctx, Dir, after) {
		if err != nil || len(claims) == maxListed {
			return claims, err
		}
		listed++
		isLong := listed >= maxClaims || after != ""
		if isLong && isAbandoned(e, time.Now()) {
			if next := l.skipFrom(e.Name, recent); max(e.Name, after) < next {
				l.forgetNames(e.Name, next)
				return l.listAfter(ctx, next, recent, claims)
			}
			continue
		}
		if isLocal { // its ETags are random where times are whole seconds. Renewals are further apart than that
			e.ETag = ""
		}
		if l.isOfOthers(e.Name) || e.Name == l.stampName() {
			claims = append(claims, e)
		}
	}
	return claims, nil
}

// skipFrom returns the name after which a long listing goes on from an abandoned file: with the claims of its kind
// whose TIME is after recent. It skips no pause, and no announced restore, because these may last for hours.
func (l *Line) skipFrom(name, recent string) string {
	if name < logPrefix {
		return name
	}
	next := kindOf(name) + recent
	l.mu.Lock()
	defer l.mu.Unlock()
	if name < l.urgent {
		justBefore := strings.TrimSuffix(l.urgent, path.Ext(l.urgent))
		return min(next, justBefore)
	}
	return next
}

// leaseOf returns the length of a claim's lease, or 0 if the name is not that of a claim.
func leaseOf(name string) time.Duration {
	length, _ := time.ParseDuration(strings.TrimPrefix(path.Ext(name), "."))
	return max(min(length, maxLease), 0)
}

// note takes in a listing, and returns the expired claims to delete now. A lease runs by the clock of the writer that
// waits, so clocks need not agree. If the listing has failed, the known claims stay until their leases end.
func (l *Line) note(entries []logstore.Entry, listed bool, took time.Duration) (expired []string) {
	now := l.polledAt
	if l.knowsPause() { // if it goes on, a later poll moves the time
		l.pauseEnded = time.Now()
	}
	if l.answered == l.suspicions {
		l.announced = ""
	}
	if listed {
		known := map[string]*otherClaim{}
		for _, s := range l.others {
			known[s.Name] = s
		}
		l.others = nil
		for _, e := range entries {
			if !l.isOfOthers(e.Name) {
				continue
			}
			s := cmp.Or(known[e.Name], &otherClaim{first: now})
			if s.Name == "" || !s.ModTime.Equal(e.ModTime) || s.ETag != e.ETag || s.Size != e.Size {
				if s.expired { // its writer uses the file again
					s = &otherClaim{first: now}
				}
				s.Entry = e
				s.renewed = now
			}
			l.others = append(l.others, s)
		}
	}
	for _, s := range l.others {
		lease := leaseOf(s.Name)
		if strings.HasPrefix(s.Name, pausePrefix) {
			lease += took // a slow listing shows the past
		}
		if !s.expired && (isAbandoned(s.Entry, time.Now()) || lapsed(s.renewed, lease, now)) {
			s.expired = true
		}
	}
	if listed {
		l.expireStale(entries, took)
	}
	for _, s := range l.others {
		if s.expired && !s.swept && len(expired) < deletesPerPoll {
			s.swept = true
			expired = append(expired, s.Name)
		}
	}
	return expired
}

var timeInName = lazy.Regexp(`\d{20}`)

// timeOf returns when a claim was made, by the clock of its writer.
func timeOf(name string) time.Time {
	micros, _ := strconv.ParseInt(timeInName().FindString(name), 10, 64) // 0 is old
	return time.UnixMicro(micros)
}

// isAbandoned reports whether a claim is old by the clocks of both the store and its writer. This needs no stamp, and
// also ends a pause.
func isAbandoned(e logstore.Entry, now time.Time) bool {
	return !e.ModTime.IsZero() && now.Sub(e.ModTime) > abandoned && now.Sub(timeOf(e.Name)) > abandoned
}
