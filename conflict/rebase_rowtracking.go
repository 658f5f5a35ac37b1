package conflict

import (
	"fmt"
	"math"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/jsonscan"
)

// Operations that give row ids to existing files, or take them away, and change no data.
const (
	backfillOperation   = "ROW TRACKING BACKFILL"
	unbackfillOperation = "ROW TRACKING UNBACKFILL"
)

// isBackfill and isUnbackfill report whether the winner is what its operation claims. The name alone excuses nothing:
// the winner must also do nothing but add files again, with dataChange false.
func (w *winner) isBackfill() bool   { return w.operation == backfillOperation && w.onlyReadds() }
func (w *winner) isUnbackfill() bool { return w.operation == unbackfillOperation && w.onlyReadds() }

func (w *winner) onlyReadds() bool { return len(w.Removes)+len(w.CDC) == 0 && !w.addsChangeData() }

func onlyReadds(actions []action.Action) bool {
	return !slices.ContainsFunc(actions, func(a action.Action) bool {
		switch a := a.(type) {
		case *action.Add:
			return a.DataChange
		case *action.Remove, *action.CDC:
			return true
		}
		return false
	})
}

// rebaseBackfill reconciles the loser with operations that give row ids to existing files or take them away. Such an
// operation leaves out the files that a winner has changed. A transaction that loses to a backfill adopts the ids that
// the backfill gave.
func rebaseBackfill(t *candidate, w *winner) error {
	if !supports(t.protocol, "rowTracking") {
		return nil
	}
	filled := w.isBackfill()
	if t.unbackfill && filled {
		return t.conflict(w, ConcurrentWrite, BackfillRunning)
	}
	if !t.unbackfill && !t.backfill && !filled {
		return nil
	}
	theirs := map[logFile]*action.Add{}
	var cleared []action.Action // writers that don't know the suspension assign ids nevertheless
	for a, err := range w.Adds() {
		if err != nil {
			return err
		}
		theirs[logFileOf(a.Path)] = a
		if a.BaseRowID != nil || a.DefaultRowCommitVersion != nil {
			b := *a
			b.DataChange = false
			b.BaseRowID, b.DefaultRowCommitVersion = nil, nil
			cleared = append(cleared, &b)
		}
	}
	if t.unbackfill || t.backfill {
		t.leaveToWinner(w, theirs)
	}
	if t.unbackfill {
		t.actions = append(t.actions, cleared...)
		for _, a := range cleared {
			a := a.(*action.Add)
			put(&t.read.adds, dataFileOf(a.Path), a)
		}
	}
	if filled {
		t.rewrite(func(a action.Action) action.Action { return withIDsOf(theirs, a) })
	}
	return nil
}

// leaveToWinner takes the files that the winner added or removed out of the loser's adds and reads. A path that replay
// treats as a file of its own stays, even if it may be the same data file: the loser's add is then of a file that the
// winner left in the table.
func (t *candidate) leaveToWinner(w *winner, added map[logFile]*action.Add) {
	changed := make(map[logFile]bool, len(added)+len(w.Removes))
	for path := range added {
		changed[path] = true
	}
	for _, r := range w.Removes {
		changed[logFileOf(r.Path)] = true
	}
	t.rewrite(func(a action.Action) action.Action {
		if a, ok := a.(*action.Add); ok && changed[logFileOf(a.Path)] {
			delete(t.read.adds, dataFileOf(a.Path)) // the map is the candidate's own
			return nil
		}
		return a
	})
	for path := range changed {
		file := dataFileOf(string(path))
		if f := t.read.files[file]; f != nil && logFileOf(f.Path) == path {
			delete(t.read.files, file)
		}
	}
}

// withIDsOf returns a with the row ids from the winner's add of the same file.
func withIDsOf(theirs map[logFile]*action.Add, a action.Action) action.Action {
	switch a := a.(type) {
	case *action.Add:
		if t := theirs[logFileOf(a.Path)]; t != nil {
			copied := *a
			copied.BaseRowID, copied.DefaultRowCommitVersion = t.BaseRowID, t.DefaultRowCommitVersion
			return &copied
		}
	case *action.Remove:
		if t := theirs[logFileOf(a.Path)]; t != nil {
			copied := *a
			copied.BaseRowID, copied.DefaultRowCommitVersion = t.BaseRowID, t.DefaultRowCommitVersion
			return &copied
		}
	}
	return a
}

// rebaseRowIDs gives the loser's new files row ids after the winner's. An id at or below the mark that the loser read
// was copied from an earlier version of the file, and stays.
func rebaseRowIDs(t *candidate, w *winner) error {
	mark := t.mark
	for _, d := range w.Domains {
		if d.Domain != rowTrackingDomain || d.Removed {
			continue
		}
		m, err := readMark(d)
		if err != nil {
			return fmt.Errorf("conflict: version %d: %w", w.Version, err)
		}
		mark = m
	}
	return t.followMark(mark)
}

// followMark gives the loser's new files row ids after a high-water mark.
func (t *candidate) followMark(mark int64) error {
	after, err := t.assignRowIDs(mark)
	if err == nil && t.tracksRows() {
		t.setMark(after) // also noMark if no file has ids yet, as in Delta
	}
	return err
}

// tracksRows reports whether files must have row ids.
func (t *candidate) tracksRows() bool {
	return supports(t.protocol, "rowTracking") && !t.metadata.Enabled(propRowTrackingSuspended)
}

// assignRowIDs assigns ids after mark to the files that have none, or have theirs from this transaction. It returns the
// mark after these ids, or noMark if the table has no row ids. The next winner is compared with mark.
func (t *candidate) assignRowIDs(mark int64) (after int64, err error) {
	if !t.tracksRows() {
		return noMark, nil
	}
	seen := t.mark
	t.mark = mark
	t.rewrite(func(a action.Action) action.Action {
		add, ok := a.(*action.Add)
		if !ok || err != nil || add.BaseRowID != nil && *add.BaseRowID <= seen {
			return a
		}
		records, ok := colstats.Statistics(add.Stats).NumRecords()
		switch {
		case !ok:
			err = &TransactionError{
				Path: add.Path, Reason: "row tracking needs numRecords in the file's statistics to give row ids",
			}
			return a
		case records > math.MaxInt64-1-mark:
			err = &TransactionError{Path: add.Path, Reason: "the table runs out of row ids"}
			return a
		}
		numbered := *add
		numbered.BaseRowID = ptr(mark + 1)
		mark += records
		return &numbered
	})
	return mark, err
}

// setMark sets the loser's own high-water mark. Its action comes first, where readers find it soonest.
func (t *candidate) setMark(mark int64) {
	t.rewrite(func(a action.Action) action.Action {
		if d, ok := a.(*action.DomainMetadata); ok && d.Domain == rowTrackingDomain {
			return nil
		}
		return a
	})
	t.actions = append([]action.Action{markAction(mark)}, t.actions...)
}

// rebaseRowVersions updates the commit version of rows that have none of their own. It becomes the version that the
// loser will be committed as.
func rebaseRowVersions(t *candidate, w *winner) error {
	t.assignRowVersions(w.Version, w.Version+1)
	return nil
}

// assignRowVersions replaces default row commit versions that are missing or equal to was by now.
func (t *candidate) assignRowVersions(was, now int64) {
	if !t.tracksRows() {
		return
	}
	t.rewrite(func(a action.Action) action.Action {
		add, ok := a.(*action.Add)
		if !ok || add.DefaultRowCommitVersion != nil && *add.DefaultRowCommitVersion != was {
			return a
		}
		moved := *add
		moved.DefaultRowCommitVersion = ptr(now)
		return &moved
	})
}

// readMark reads the high-water mark from row tracking's domain.
func readMark(d *action.DomainMetadata) (mark int64, err error) {
	found := false
	_, err = jsonscan.Object([]byte(d.Configuration), 0, func(key []byte, start, end int) error {
		if string(key) != "rowIdHighWaterMark" {
			return nil
		}
		found = true
		_, err := fmt.Sscan(d.Configuration[start:end], &mark)
		return err
	})
	if err == nil && !found {
		err = fmt.Errorf("no rowIdHighWaterMark")
	}
	if err != nil {
		return 0, fmt.Errorf("domain %s is unreadable: %w", rowTrackingDomain, err)
	}
	return mark, nil
}

func markAction(mark int64) *action.DomainMetadata {
	return &action.DomainMetadata{
		Domain:        rowTrackingDomain,
		Configuration: fmt.Sprintf(`{"rowIdHighWaterMark":%d,"domainName":"%s"}`, mark, rowTrackingDomain),
	}
}

// setTag sets a tag in commitInfo.
func setTag(info *action.CommitInfo, name, value string) {
	tags := []byte{'{'}
	if old := info.Get("tags"); len(old) > 0 && old[0] == '{' {
		jsonscan.Object(old, 0, func(key []byte, start, end int) error {
			if string(key) != name {
				tags = append(append(jsonscan.Quote(tags, string(key)), ':'), old[start:end]...)
				tags = append(tags, ',')
			}
			return nil
		})
	}
	tags = append(jsonscan.Quote(tags, name), ':')
	info.Set("tags", append(jsonscan.Quote(tags, value), '}'))
}

func ptr[T any](v T) *T { return &v }
