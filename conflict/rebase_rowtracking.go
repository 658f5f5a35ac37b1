package conflict

import (
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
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
	if err := t.number(); err != nil { // before the actions get ids of the winner
		return err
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
