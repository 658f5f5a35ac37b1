package pacing

import (
	"sync"
	"time"
)

const (
	// minRun and maxRun limit how many commits in a row a committer makes before it lets others in. A committer that
	// has noticed no others makes maxRun: others may exist nevertheless, and would never get in.
	minRun, maxRun = 4, 64
	// turnShare divides the log among committers. The number of commits in a turn, times the wait for the turn, is
	// turnShare times the duration of an attempt. This gives two committers turns of about 20 commits, and thirty
	// committers turns of hardly more than minRun.
	turnShare = 200
	// restAttempts is how long a committer leaves the log alone after a turn, as a multiple of the duration of an
	// attempt. In that time, others finish their wait, read the log and write.
	restAttempts = raceWaits + 3
)

// A Rest keeps committers from starving each other. The last winner already knows the newest version, while all others
// have to read it first. Without a rest it would win one race after another, and never notice the committers that
// lose. So after some commits it leaves the log alone for a moment. Time that it spends on other work counts towards
// this rest.
//
// A rest may leave the log idle, so turns are long if there are few committers. The longer a committer had to wait for
// its turn, the more others there are, and the shorter its turn is. A committer that has noticed no others, and leaves
// the log free for most of the time, makes runs that are twice as long. Others have a chance in each of its gaps, and
// its rests then delay less than one call in a hundred.
//
// The zero Rest is ready for use. It is safe for concurrent use.
type Rest struct {
	mu      sync.Mutex
	commits int           // in a row
	free    time.Duration // between these commits
	waited  time.Duration // for a turn: a moving average in which the last wait counts half
	ended   time.Time     // when the last commit ended
	attempt time.Duration // duration of the last attempt
}

// Begin returns how long the next transaction is to wait before its first attempt.
func (r *Rest) Begin(now time.Time) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	length := min(max(int(turnShare*r.attempt/max(r.waited, 1)), minRun), maxRun)
	rest, since := restAttempts*r.attempt, now.Sub(r.ended)
	if length == maxRun && r.free > time.Duration(r.commits)*r.attempt {
		length = 2 * maxRun
	}
	switch {
	case since >= rest, since < 0: // since < 0: the clock was set back
		r.commits = 0
	case r.commits >= length:
		r.commits = 0
		return rest - since
	default:
		r.free += since
	}
	return 0
}

// End records that a transaction was committed. attempt is the duration of the successful attempt. waited is how long
// the transaction waited for it after losing races; 0 if it lost none.
func (r *Rest) End(now time.Time, attempt, waited time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if waited > 0 {
		r.commits = 0
	}
	if r.commits == 0 {
		r.waited += (waited - r.waited) / 2
		r.free = 0
	}
	r.commits++
	r.ended, r.attempt = now, attempt
}

// InARow returns how many commits the committer has made in this turn.
func (r *Rest) InARow() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.commits
}

// EndsLongRun reports whether the next commit completes maxRun in a row. Others may have lost to all of them.
func (r *Rest) EndsLongRun() bool { return r.InARow()%maxRun == maxRun-1 }
