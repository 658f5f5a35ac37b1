package conflict

import (
	"strconv"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/commit/pacing"
	"github.com/deltaskip/deltaskip/internal/delta/property"
)

// IntervalProperty is the table property with the least time between two versions that this library writes, for all
// processes together, such as "2s" or "interval 2 seconds". Other engines commit in the gaps. Transactions that wait
// share the next version, also across processes unless [SharedVersionsProperty] is false. The time is as exact as the
// clocks of the writers agree.
const IntervalProperty = property.CommitInterval

// pacedKey is the field of commitInfo that says when a version was sent, in milliseconds since 1970. The interval
// counts from such versions only, so that another engine can't hold up our writers.
const pacedKey = "deltaskip.pacedAt"

// intervalOf returns the interval of a table. It is 0 if there is none, or if another engine has set an invalid one.
func intervalOf(m *action.Metadata) time.Duration {
	if m == nil || m.Configuration[IntervalProperty] == "" {
		return 0
	}
	d, _ := property.ParseCommitInterval(m.Configuration[IntervalProperty])
	return d
}

// interval returns the interval that the members have read. So the commit that sets one doesn't wait for it.
func (g *commitGroup) interval() pacing.Interval {
	return g.c.intervalBefore(nextOf(g.members), g.members[0].candidate.txn.Metadata)
}

// markPaced records in a commit when it is sent, if the table has an interval.
func markPaced(t *candidate, now time.Time) {
	if intervalOf(t.metadata) > 0 {
		t.info.Set(pacedKey, strconv.AppendInt(nil, now.UnixMilli(), 10))
	}
}

// pacedLookBack is how many versions of other engines are searched for the last of ours.
const pacedLookBack = 64

// intervalBefore returns the interval that a version waits for. A writer has read all versions before the one that it
// writes, so it needs no request for this.
func (c *Committer) intervalBefore(next int64, m *action.Metadata) pacing.Interval {
	length := intervalOf(m)
	for v := next - 1; length > 0 && v >= max(next-pacedLookBack, 0); v-- {
		commit := c.tail.commit(v)
		if commit == nil { // the committer began here, and can't tell who wrote the version
			if state := c.tail.at(m.ID, v); state != nil && state.Timestamp() != nil {
				return pacing.Interval{Length: length, Version: v, Began: time.UnixMilli(*state.Timestamp())}
			}
			break
		}
		if commit.Info == nil {
			continue
		}
		if millis, err := strconv.ParseInt(string(commit.Info.Get(pacedKey)), 10, 64); err == nil {
			return pacing.Interval{Length: length, Version: v, Began: time.UnixMilli(millis)}
		}
	}
	return pacing.Interval{Length: length}
}
