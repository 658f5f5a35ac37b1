package hazards

import (
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Moment is a point in the table's life. Times alone would miss events that are close together.
type Moment struct {
	At      time.Time
	Version int64 // the newest one then
}

// after reports whether a moment is later than another by either measure.
func (m Moment) after(o Moment) bool { return m.Version > o.Version || m.At.After(o.At) }

// advance makes a moment at least as late as another, by both measures.
func (m *Moment) advance(o Moment) {
	m.Version = max(m.Version, o.Version)
	if o.At.After(m.At) {
		m.At = o.At
	}
}

// A Commit has the parts of a commit that can show a hazard.
type Commit struct {
	Version        int64
	Timestamp      int64 // in milliseconds
	Entry          logstore.Entry
	Info           *action.CommitInfo // may be nil
	Metadata       *action.Metadata   // nil unless the commit changes it
	AnnouncesPause bool
}

// A Record has the hazards of one log. The zero value is empty. It is safe for concurrent use.
type Record struct {
	searching gather.Relay // held while a search reads commits

	mu        sync.Mutex
	table     string // id; empty until a head has named it
	next      int64  // the version after the newest known one
	gaps      []gap  // by version
	retention string // of files, as the table property says

	vacuum  Moment // the last VACUUM, or change of the retention
	pause   Moment
	marks   []sweepMark // by version
	suspect *Commit     // the newest one

	forgotten time.Time // when the log last turned out to have other commits than the known ones
}

// Begin is like [Record.Skip] for the version at which a program opens its table.
func (r *Record) Begin(version int64, m *action.Metadata, timestamp *int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first := r.next == 0
	r.skip(version, m, timestamp)
	if first && len(r.gaps) > 0 {
		r.gaps[0].opening = true
	}
}

// Skip records that the log has reached a version, whose commits the caller may not have read. The
// version's timestamp may be nil.
func (r *Record) Skip(version int64, m *action.Metadata, timestamp *int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.skip(version, m, timestamp)
}

func (r *Record) skip(version int64, m *action.Metadata, timestamp *int64) {
	if m == nil {
		return
	}
	if r.table != "" && r.table != m.ID {
		r.forget()
	}
	known := r.table != ""
	if known && version < r.next {
		return
	}
	if known && retentionOf(m) != r.retention {
		r.vacuum.advance(Moment{time.Now(), version})
	}
	r.table = m.ID
	r.retention = retentionOf(m)
	r.addGap(version, timestamp)
}

// See records a commit that is in the log. Commits may come in any order, and more than once.
func (r *Record) See(c *Commit) {
	r.mu.Lock()
	defer r.mu.Unlock()
	isNewest := c.Version >= r.next
	existed, isNew := r.fill(c)
	if !isNew {
		return
	}
	moment := Moment{existed, c.Version}
	if c.Metadata != nil && retentionOf(c.Metadata) != r.retention {
		r.vacuum.advance(moment)
		if isNewest {
			r.retention = retentionOf(c.Metadata)
		}
	}
	if IsVacuum(c.Info) {
		r.vacuum.advance(moment)
		r.addMark(sweepMarkOf(c))
	}
	if c.AnnouncesPause {
		r.pause.advance(moment)
	}
	if MayOverwrite(c.Version, c.Info, c.Entry) && (r.suspect == nil || r.suspect.Version < c.Version) {
		r.suspect = c
	}
}

// Forget makes all versions unseen, because the log may have other commits under their numbers. Vacuums and
// pauses stay, because a transaction may already have passed their versions.
func (r *Record) Forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forget()
}

func (r *Record) forget() {
	r.table = ""
	r.next = 0
	r.gaps = nil
	r.vacuum.Version = 0
	r.pause.Version = 0
	r.suspect = nil // it may belong to a table that is gone
	r.forgotten = time.Now()
}

// ForgottenSince reports whether the record has forgotten its versions after some time. A drop of the table, or the
// restore of a backup, may then have deleted files without a trace in the log.
func (r *Record) ForgottenSince(t time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.forgotten.After(t)
}

// Since reports which signs of deleted files the log has had after a moment.
func (r *Record) Since(m Moment) (vacuum, pause bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.vacuum.after(m), r.pause.after(m)
}

// Suspect returns the newest seen commit for which [MayOverwrite] holds. It is nil if there is none.
func (r *Record) Suspect() *Commit {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.suspect
}

func retentionOf(m *action.Metadata) string { return m.Configuration[property.FileRetention] }

// IsVacuum reports whether a commit is the start or the end of a VACUUM. info may be nil.
func IsVacuum(info *action.CommitInfo) bool {
	return info != nil && strings.HasPrefix(info.Operation(), "VACUUM")
}
