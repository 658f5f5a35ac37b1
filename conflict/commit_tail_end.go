package conflict

import (
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
)

// A clean-up of the log deletes old commits, and their names become free again. A commit that is created under such a
// name lies in the log's past, where no reader looks: it is lost. So a committer writes a version only if it knows that
// the log ended before that version a short while ago. If another writer has written the version since, that commit is
// too young to be cleaned up, and the store refuses a second one.

// An instant is a time by the committer's clock and by the machine's. The two differ if a program brings its own clock,
// which may jump.
type instant struct{ clock, machine time.Time }

func (c *Committer) now() instant { return instant{c.o.Clock.Now(), time.Now()} }

// A logEnd is the observation that the log ended with a version at some time.
type logEnd struct {
	table   string // id of the table that the log belonged to
	version int64
	at      instant // before the log was read; zero times are unknown
}

// observed reports whether this is an observation, and not the zero value.
func (s logEnd) observed() bool { return !s.at.machine.IsZero() }

// recentlyBefore reports whether the log ended before a version so recently that the version's name cannot have become
// free again.
func (s logEnd) recentlyBefore(version int64, now instant) bool {
	return s.version < version && logtail.Recent(s.at.clock, now.clock) &&
		(s.at.machine.IsZero() || logtail.Recent(s.at.machine, now.machine))
}

// endSeenBy returns what a transaction proves about the log's end, by the committer's clock: when
// [Transaction.ReadFrom] saw the version that was read as the newest. If that time is unknown, the result proves
// nothing. The commit time of the version is no substitute, because it was set by the store's clock or another
// writer's.
//
// The time of reading alone would be enough for clean-ups that spare young commits. Requiring a recent commit time,
// too, protects quiet tables from clean-ups that spare nothing. It costs at most one listing per minute and table.
func (c *Committer) endSeenBy(t *candidate) logEnd {
	stamp := t.txn.ReadTimestamp
	if stamp == nil || c.o.Clock.Now().Sub(time.UnixMilli(*stamp)) >= logtail.SparedAge {
		return logEnd{}
	}
	return c.endAt(t.txn.head)
}

// endAt returns when the version that was read was the newest, by the committer's clock. It is empty if that is
// unknown.
func (c *Committer) endAt(h *deltalog.Head) logEnd {
	if h == nil || h.NewestAt.IsZero() {
		return logEnd{}
	}
	now := c.now()
	return logEnd{
		h.Metadata.ID, h.Version, instant{clock: now.clock.Add(-now.machine.Sub(h.NewestAt)), machine: h.NewestAt},
	}
}

// keepsLog reports whether clean-ups by the table's own retention rule spare young commits.
func keepsLog(m *action.Metadata) bool {
	return m == nil || logtail.SparesYoung(m.Configuration)
}

// keepsLog reports whether knowledge of the log's end can be relied on at all.
func (g *commitGroup) keepsLog() bool {
	return !slices.ContainsFunc(g.members, func(m *member) bool {
		return !keepsLog(m.candidate.txn.Metadata) || !keepsLog(m.candidate.metadata)
	})
}

// refutes reports whether an observation shows that the log no longer is as it was in another one: the table was
// replaced, or restored from a backup.
func (s logEnd) refutes(o logEnd) bool {
	return s.at.machine.After(o.at.machine) && (s.table != o.table || s.version < o.version)
}

// mayWrite reports whether a version may be written without reading the log first. The log must have the version before
// it, or the commit would leave a gap.
func (g *commitGroup) mayWrite(version int64) bool {
	if g.c.arbiter != nil { // a catalog accepts nothing but the version after the newest
		return true
	}
	if !g.keepsLog() {
		return false
	}
	now, last := g.c.now(), g.c.tail.lastEnd()
	known := []logEnd{g.end, last}
	for _, m := range g.members {
		known = append(known, g.c.endSeenBy(m.candidate))
	}
	for _, s := range known {
		if s.table == g.table && s.recentlyBefore(version, now) && !last.refutes(s) && g.c.tail.leadsTo(version, s) {
			g.end = s
			return true
		}
	}
	return false
}

// recordEnd records the version with which the log ended at some time.
func (g *commitGroup) recordEnd(version int64, at instant) {
	g.end = logEnd{g.table, version, at}
	g.c.tail.recordEnd(g.end)
}
