package hazards

import (
	"cmp"
	"slices"
	"strconv"
	"time"
)

// A sweep is a VACUUM of another engine that has logged its start, and not yet its end. It has chosen its files, so a
// file that still exists may yet be deleted. A sweepMark is one of these two commits.
type sweepMark struct {
	version int64
	starts  bool
	cutoff  time.Time // the sweep deletes the uncommitted files that were written until then
	logged  time.Time
	until   time.Time // after that the sweep counts as dead
}

// A VACUUM that has logged no end counts as dead after usualSweep, and sweepPerFile more for each file that it has
// chosen. By default, Spark deletes one file at a time, with several requests for each.
const (
	usualSweep   = time.Hour
	sweepPerFile = 200 * time.Millisecond
	longestSweep = 24 * time.Hour
)

// sweepTime returns how long the VACUUM that a commit starts may take.
func sweepTime(c *Commit) time.Duration {
	const mostFiles = uint64((longestSweep - usualSweep) / sweepPerFile)
	files, _ := strconv.ParseUint(c.Info.OperationMetrics()["numFilesToDelete"], 10, 64) // 0 if it isn't stated
	return usualSweep + time.Duration(min(files, mostFiles))*sweepPerFile
}

func sweepMarkOf(c *Commit) sweepMark {
	at := c.Timestamp
	if stated := c.Info.Timestamp(); stated != nil { // its clock may be wrong, so it only gives the part of a second
		at = min(max(*stated, at), latest(at))
	}
	logged := time.UnixMilli(at)
	m := sweepMark{
		version: c.Version,
		starts:  c.Info.Operation() == "VACUUM START",
		cutoff:  logged, // a VACUUM that doesn't state its retention may keep nothing
		logged:  logged,
		until:   logged.Add(sweepTime(c)),
	}
	p := c.Info.OperationParameters()
	millis, err := strconv.ParseInt(cmp.Or(p["specifiedRetentionMillis"], p["defaultRetentionMillis"]), 10, 64)
	if err == nil {
		m.cutoff = time.UnixMilli(at - millis)
	}
	return m
}

func (m sweepMark) expired() bool { return !time.Now().Before(m.until) }

// stale reports whether a mark no longer matters. A start that has only expired still does: its VACUUM may be slow, and
// then log an end that must not be taken for another's.
func (m sweepMark) stale() bool { return time.Since(m.logged) >= longestSweep }

// chooses reports whether the mark starts a sweep that may delete files written at the given time.
func (m sweepMark) chooses(written time.Time) bool {
	return m.starts && !m.expired() && written.UnixMilli() <= m.cutoff.UnixMilli()
}

// addMark records a mark, unless it is known. The caller holds mu.
func (r *Record) addMark(m sweepMark) {
	r.marks = slices.DeleteFunc(r.marks, func(old sweepMark) bool { return old.stale() || old.version == m.version })
	r.marks = append(r.marks, m)
	slices.SortFunc(r.marks, func(a, b sweepMark) int { return cmp.Compare(a.version, b.version) })
}

// Sweeping returns the version in which a VACUUM began that may be deleting files written at the given time, or false.
// An end doesn't name its start, so overlapping VACUUMs all count as running until the last of them has ended.
func (r *Record) Sweeping(written time.Time) (version int64, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	running := 0
	for _, m := range r.marks {
		switch {
		case m.stale():
		case m.starts:
			running++
		case running > 0:
			running--
		}
		if m.chooses(written) {
			version, ok = m.version, true
		}
		ok = ok && running > 0
	}
	return version, ok
}

// chosen reports whether a recent VACUUM has chosen the files of some time, even one that seems to have ended.
func (r *Record) chosen(written time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.marks, func(m sweepMark) bool { return m.chooses(written) })
}
