package conflict

import (
	"fmt"
	"math"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// rowIDs is what a candidate needs to give row ids to its new files. Their ids and commit versions depend on the last
// winner alone. So the candidate's actions lack them, a winner only moves the mark, and
// [candidate.commit] fills them in.
type rowIDs struct {
	mark        int64            // row tracking's high-water mark before the commit; -1 if there is none
	numbers     bool             // the adds without ids are those that need new ones
	repeatsMark bool             // the commit has the mark even if it gives no ids, as in Delta after a lost race
	mayLackMark bool             // mark is a guess, and must not be written
	records     map[string]int64 // rows of the files that need ids, by path
}

// tracksRows reports whether files must have row ids.
func (t *candidate) tracksRows() bool {
	return feature.Supports(t.protocol, "rowTracking") && !t.metadata.Enabled(propRowTrackingSuspended)
}

// number makes the candidate responsible for the row ids of its new files, if the table tracks rows. It drops the ids
// and versions that the caller has given them for an earlier attempt. An id at or below the mark was copied from an
// earlier version of the file, and stays.
func (t *candidate) number() error {
	if t.numbers || !t.tracksRows() {
		return nil
	}
	t.numbers = true
	t.rewriteAdds(func(add *action.Add) *action.Add {
		base, version := add.BaseRowID, add.DefaultRowCommitVersion
		if base != nil && *base > t.mark && !t.removesWithIDs(add) {
			base = nil
		}
		if version != nil && *version > t.txn.ReadVersion {
			version = nil
		}
		return withRowIDs(add, base, version)
	})
	return t.countRows()
}

// removesWithIDs reports whether the transaction's remove of a file shows that the file has the ids of its add already.
func (t *candidate) removesWithIDs(add *action.Add) bool {
	r := t.read.removes.get(dataFileOf(add.Path))
	return r != nil && r.BaseRowID != nil && *r.BaseRowID == *add.BaseRowID
}

// withRowIDs returns an add with the given base row id and default commit version.
func withRowIDs(add *action.Add, base, version *int64) *action.Add {
	if add.BaseRowID == base && add.DefaultRowCommitVersion == version {
		return add
	}
	changed := *add
	changed.BaseRowID, changed.DefaultRowCommitVersion = base, version
	return &changed
}

// countRows finds out how many ids each file needs, and checks that there are enough. It must succeed before
// [candidate.commit] is called.
func (t *candidate) countRows() error {
	if !t.numbers {
		return nil
	}
	mark := t.mark
	for _, a := range t.actions {
		add, ok := a.(*action.Add)
		if !ok || add.BaseRowID != nil {
			continue
		}
		records, ok := t.records[add.Path]
		if !ok {
			if records, ok = colstats.Statistics(add.Stats).NumRecords(); !ok {
				return &TransactionError{
					Path: add.Path, Reason: "row tracking needs numRecords in the file's statistics to give row ids",
				}
			}
			put(&t.records, add.Path, records)
		}
		if records > math.MaxInt64-1-mark {
			return &TransactionError{Path: add.Path, Reason: "the table has run out of row ids"}
		}
		mark += records
	}
	return nil
}

// commit returns the actions to write as version t.next: commitInfo first, and new files with their row ids.
func (t *candidate) commit() []action.Action {
	actions := append(make([]action.Action, 0, len(t.actions)+2), t.info)
	if !t.numbers {
		return append(actions, t.actions...)
	}
	mark := t.mark
	for _, a := range t.actions {
		if add, ok := a.(*action.Add); ok {
			base, version := add.BaseRowID, add.DefaultRowCommitVersion
			if base == nil {
				base = new(mark + 1)
				mark += t.records[add.Path]
			}
			if version == nil {
				version = new(t.next)
			}
			a = withRowIDs(add, base, version)
		}
		actions = append(actions, a)
	}
	if mark == t.mark && !t.repeatsMark && !slices.ContainsFunc(actions, t.lowersMark) {
		return actions
	}
	actions = slices.DeleteFunc(actions, func(a action.Action) bool { return markOf(a) != nil })
	return slices.Insert(actions, 1, action.Action(markAction(mark))) // where readers find it soonest
}

// markOf returns an action if it is row tracking's domain, or nil.
func markOf(a action.Action) *action.DomainMetadata {
	if d, ok := a.(*action.DomainMetadata); ok && d.Domain == rowTrackingDomain {
		return d
	}
	return nil
}

// lowersMark reports whether an action of the caller would let later commits give ids again.
func (t *candidate) lowersMark(a action.Action) bool {
	d := markOf(a)
	if d == nil || d.Removed {
		return false
	}
	mark, err := readMark(d)
	return err != nil || mark < t.mark
}

// rebaseRowIDs makes the row ids of the loser's new files follow the winner's.
func rebaseRowIDs(t *candidate, w *winner) error {
	if !t.numbers { // rebaseBackfill has set it if the table tracks rows
		return nil
	}
	t.repeatsMark = !t.mayLackMark
	found := false
	for _, d := range w.Domains {
		if d.Domain != rowTrackingDomain || d.Removed {
			continue
		}
		mark, err := readMark(d)
		if err != nil {
			return fmt.Errorf("version %d: %w", w.Version, err)
		}
		t.mark, found = max(t.mark, mark), true
	}
	if found || !t.mayBeIncomplete(w) {
		return nil
	}
	return t.followMarkless(w)
}

// followMarkless refuses a winner that has no mark, although it must have given row ids. The loser would give them
// again. If the table only supports row tracking, files may lack ids, and so the winner may be complete. The loser then
// skips the ids that the winner may have given: a gap does no harm.
func (t *candidate) followMarkless(w *winner) error {
	used, err := w.rowIDs.get(w.usedRowIDs)
	switch {
	case err != nil:
		return err
	case used.highest > t.mark:
		return incomplete(w, fmt.Sprintf("it has the row id %d, beyond the mark %d, and no domain %s",
			used.highest, t.mark, rowTrackingDomain))
	case used.lacking != "" && t.txn.Metadata.Enabled(propRowTracking):
		return incomplete(w, "its file "+used.lacking+" has no row ids")
	}
	t.mark = max(t.mark, t.mark+used.lackingRows) // if the sum overflows, the winner can't have given that many ids
	return nil
}

// usedRowIDs describes the row ids of a winner's adds.
type usedRowIDs struct {
	highest     int64  // at least; -1 if there is none
	lacking     string // the path of a file without ids; empty if there is none
	lackingRows int64  // the rows of all such files, as far as statistics show them
}

func (w *winner) usedRowIDs() (usedRowIDs, error) {
	used := usedRowIDs{highest: noMark}
	for a, err := range w.Adds() {
		if err != nil {
			return used, err
		}
		records, known := colstats.Statistics(a.Stats).NumRecords()
		switch {
		case a.BaseRowID == nil:
			used.lacking = a.Path
			if known {
				used.lackingRows += records
			}
		case !known || records > 0:
			used.highest = max(used.highest, *a.BaseRowID, *a.BaseRowID+records-1)
		}
	}
	return used, nil
}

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
	if !feature.Supports(t.protocol, "rowTracking") {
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
			t.read.adds.set(dataFileOf(a.Path), a)
		}
	}
	if filled {
		t.rewrite(func(a action.Action) action.Action { return withIDsOf(theirs, a) })
	}
	return nil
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
