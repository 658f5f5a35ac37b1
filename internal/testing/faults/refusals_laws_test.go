package faults

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/upkeep"
)

// checkRows reads the newest version, and the oldest one whose files are retained. Nothing is refused to this reader.
func (s *story) checkRows() {
	table := must(deltaskip.Open(s.Context(), s.store.files, deltaskip.Options{NoMaintenance: true}))
	defer table.Close()
	oldest := slices.IndexFunc(s.history, func(m moment) bool { return time.Since(m.at) <= filesKept })
	for _, m := range []moment{s.history[oldest], s.history[len(s.history)-1]} {
		var got []storyRow
		for r, err := range deltaskip.ScanRows[storyRow](s.Context(), table, deltaskip.Query{Time: m.at}) {
			if err != nil {
				s.Fatalf("reading the rows of %v: %v", m.at, err)
			}
			got = append(got, r)
		}
		slices.SortFunc(got, func(a, b storyRow) int { return cmp.Compare(a.ID, b.ID) })
		if !slices.Equal(got, m.rows) {
			s.Fatalf("the rows of %v are %v, want %v", m.at, got, m.rows)
		}
	}
}

// checkTimeTravel checks that no time leads to a version before a gap, which may have had other rows.
func (s *story) checkTimeTravel() {
	log := deltalog.Open(s.store.files, deltalog.Options{})
	newest := must(log.Head(s.Context())).Version
	for moments := range slices.Chunk(s.history, writesPerDay) {
		version, err := log.VersionAt(s.Context(), moments[0].at)
		if err != nil || version == newest {
			continue
		}
		if _, exists := s.store.age(deltalog.CommitName(version + 1)); !exists {
			s.Errorf("%v leads to version %d, but the next commit is gone", moments[0].at, version)
		}
	}
}

// checkHint checks that the checkpoint in _last_checkpoint exists, because other engines rely on that.
func (s *story) checkHint() {
	version := upkeep.ReadLast(s.Context(), deltalog.Open(s.store.files, deltalog.Options{})).Version
	prefix := fmt.Sprintf("%s/%020d.checkpoint.", deltalog.Dir, version)
	for e, err := range s.store.files.List(s.Context(), deltalog.Dir, prefix) {
		if version == 0 || strings.HasPrefix(must(e, err).Name, prefix) {
			return
		}
	}
	s.Fatalf("_last_checkpoint names version %d, whose checkpoint is gone", version)
}

// stored returns the names of the files with a prefix, except for the refused ones.
func (s *story) stored(prefix string) (names []string) {
	for e, err := range s.store.files.Walk(s.Context(), func(string) bool { return false }) {
		name := must(e, err).Name
		excused := s.store.covers(name) && s.rule.request != creating && s.rule.request != replacing
		if strings.HasPrefix(name, prefix) && !excused {
			names = append(names, name)
		}
	}
	return names
}

// dataFiles returns the unused data files in the store, and the files of the newest version.
func (s *story) dataFiles() (garbage, live []string) {
	snapshot := must(deltalog.Open(s.store.files, deltalog.Options{}).Snapshot(s.Context(), deltalog.SnapshotOptions{}))
	defer snapshot.Close()
	for add, err := range snapshot.Adds(s.Context()) {
		live = append(live, must(add, err).Path)
	}
	return slices.DeleteFunc(s.stored("p="), func(name string) bool { return slices.Contains(live, name) }), live
}

// checkData checks that small files are merged, and that some earlier garbage is gone.
func (s *story) checkData(earlier []string) {
	const compacted = 32 // more than a compaction waits for
	garbage, live := s.dataFiles()
	if len(live) > compacted+storyPartitions && !s.isUnmaintainable() {
		s.Errorf("the table has %d small files", len(live))
	}
	left := slices.DeleteFunc(garbage, func(name string) bool { return !slices.Contains(earlier, name) })
	allowed := 0
	if s.rule.allows(keepsAFew) {
		allowed = compacted
	}
	if len(left) > allowed && !s.rule.allows(keepsData) {
		s.Errorf("%d expired data files are left, such as %s", len(left), left[0])
	}
}

// isUnmaintainable reports whether the table can't get checkpoints, without which all work grows.
func (s *story) isUnmaintainable() bool { return s.rule.allows(keepsData) && s.rule.allows(keepsLog) }

func (s *story) checkLog() {
	const (
		expired = 3*day + filesKept // only whole days expire, and only up to a checkpoint
		lasting = 6                 // hints, marks, and the sidecars of a refused checkpoint
	)
	old := slices.DeleteFunc(s.stored(deltalog.Dir), func(name string) bool {
		age, _ := s.store.age(name)
		return age < expired
	})
	if len(old) > lasting && !s.rule.allows(keepsLog) {
		s.Errorf("%d expired files of the log are left, such as %s", len(old), old[0])
	}
}

// checkRequests compares the end of the story with its middle. A single day proves nothing, because restarts and
// compactions add to it. So a week shows only steep growth, and -days 60 shows more. Lengths in between can fail if the
// log isn't cleaned, because the forecast reads more commits each day until it has 500.
func (s *story) checkRequests() {
	middle := *days / 2
	early := slices.Max(s.requests[middle-1 : middle+1])
	late := slices.Min(s.requests[*days-2:])
	if late > early*4/3 && !s.isUnmaintainable() {
		s.Errorf("the requests grow from day to day: %v", s.requests)
	}
}

var remedy = regexp.MustCompile(`check the permissions|let this user`)

func (s *story) checkReports() {
	if s.store.refused > 0 && len(s.reports)+s.failed == 0 && !s.rule.allows(unreported) {
		s.Error("the refusal wasn't reported")
	}
	if len(s.reports) > len(s.history)/2 {
		s.Errorf("%d writes led to %d reports", len(s.history), len(s.reports))
	}
	for _, err := range s.reports {
		if !strings.Contains(err.Error(), s.store.cause.Error()) || !remedy.MatchString(err.Error()) {
			s.Fatalf("a report lacks the cause or the remedy: %v", err)
		}
	}
}
