package conflict

import (
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/log/hazards"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
)

// maxRemembered limits how many bytes of commits a tail keeps, once for whole commits and once for the rest of older
// ones.
const maxRemembered = 32 << 20

// unusedShare divides the limit for older commits until a transaction has needed them. Most programs never do: they
// begin each transaction on a recent version.
const unusedShare = 8

// A tail is what a committer knows about the end of the log: its newest versions, which have consecutive numbers, and
// when the log was seen to end. It is the only record of where the table is. Every commit that the committer writes or
// reads moves it on. Transactions begin from it, and are checked against it without a request.
//
//	the log     … 40  41  42  43  44  45  46
//	versions          41  42  43  44  45  46    each with the state of the table and the commit
//	                  └─ older ─┘               here only what matters to a blind append is left
//
// A tail may be behind the log, which only costs a lost race. It must never have a commit that the table lacks. So
// callers add only commits that are known to be in force, and call forget when they find that the log has changed under
// them. The tail forgets by itself what the ledger contradicts.
type tail struct {
	maxBytes int64 // limits wholeBytes, and reducedBytes

	mu            sync.Mutex
	table         string // id of the table that all versions belong to
	first         int64  // number of versions[0]
	versions      []tailVersion
	lastNonAppend int64     // the last version that may do more than add files
	older         int       // how many of the versions are reduced to what matters to an append
	wholeBytes    int64     // of the commits that are kept as a whole
	reducedBytes  int64     // of what is left of older ones
	olderNeeded   bool      // a transaction has read one of the older versions, or one before them
	evictedBefore int64     // earlier versions may have been evicted
	end           logEnd    // the latest observation, by any transaction
	movedAt       time.Time // when the newest version was in the log, by the machine's clock

	// latest is the newest state that was ever known. Unlike versions it survives forget, so there is always an answer
	// to where the table is. latestAt is the movedAt that belongs to it.
	latest   *deltalog.Head
	latestAt time.Time

	restarts  int              // see [tail.countRestart]
	restarted func()           // is called for each restart, and must not wait; may be nil
	handle    *budget.Handle   // may be nil
	files     *filecache.Cache // of the checks; may be nil
	hazards   *hazards.Record  // may be nil
	strays    *strays.Recent   // shares maxBytes with the commits; may be nil
	ledger    *ledger.Ledger   // may be nil
	basis     ledger.Basis     // of the versions

	moves []*deltalog.Commit // for the next notifyMoved; nil entries are gaps
}

// A tailVersion is a version that a committer wrote or read.
type tailVersion struct {
	state *deltalog.Head // nil if unknown, or if forgotten
	// commit is nil for the version that a committer began with, and for an older one that only added files.
	commit   *deltalog.Commit
	onlyAdds bool // the commit only adds files: a blind append need not be checked against it
}

// after returns the state after a commit, or nil if it is unknown.
func after(s *deltalog.Head, c *deltalog.Commit) *deltalog.Head {
	if s == nil {
		return nil
	}
	next, err := s.After(c)
	if err != nil || next.Protocol == nil || next.Metadata == nil {
		return nil
	}
	return next
}

// newest returns the number of the newest version, or -1 if none is known.
func (t *tail) newest() int64 { return t.first + int64(len(t.versions)) - 1 }

// isBehind reports whether the tail has versions of a table, and all are older than a given one.
func (t *tail) isBehind(s *deltalog.Head) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.versions) > 0 && t.table == s.Metadata.ID && t.newest() < s.Version
}

// jumpTo moves the tail to a version that the committer has read from the log, as [tail.begin] describes. Followers
// are notified of a gap.
func (t *tail) jumpTo(s *deltalog.Head) {
	t.mu.Lock()
	defer t.mu.Unlock()
	defer t.noteLatest()
	if t.begin(s) {
		t.moves = append(t.moves, nil)
	}
}

// resumeAt is like jumpTo for a version that the followers have read themselves, so that they see no gap.
func (t *tail) resumeAt(s *deltalog.Head) {
	t.mu.Lock()
	defer t.mu.Unlock()
	defer t.noteLatest()
	t.begin(s)
}

// begin starts over with a version that was read from the log, and reports whether it did. It doesn't if that version
// or a newer one is known. The exception is a log that ended earlier, or belonged to another table, when the version
// was read: the table was then restored from a backup or replaced.
func (t *tail) begin(s *deltalog.Head) bool {
	t.dropOutdatedLocked()
	if t.latest != nil && ledger.BasisOf(s).Outdated() { // an old transaction must not bring its view back
		return false
	}
	same := len(t.versions) == 0 || t.table == s.Metadata.ID
	switch {
	case s.NewestAt.After(t.movedAt) && (!same || s.Version < t.newest() || t.differs(s)):
		t.countRestart()
	case !same:
		return false
	case s.Version <= t.newest():
		t.complete(s)
		return false
	}
	t.restart(tailVersion{state: s}, s.Version, s.Metadata.ID)
	if !s.NewestAt.IsZero() {
		t.movedAt = s.NewestAt
	}
	return true
}

// differs reports whether the tail has another commit than the one that was read under the same number.
func (t *tail) differs(s *deltalog.Head) bool {
	known := t.stateOf(s.Version)
	return known != nil && ledger.Compare(fingerprintOf(known), fingerprintOf(s)) == ledger.Different
}

func fingerprintOf(h *deltalog.Head) ledger.Fingerprint {
	return ledger.OfEntry(h.Entry).WithTxnID(h.TxnID)
}

// stateOf returns the state at a version, or nil if it is not known. The caller holds mu.
func (t *tail) stateOf(version int64) *deltalog.Head {
	if i := version - t.first; i >= 0 && i < int64(len(t.versions)) {
		return t.versions[i].state
	}
	return nil
}

// complete stores s if the tail has no state for that version, or if only s knows the table's txn actions.
func (t *tail) complete(s *deltalog.Head) {
	if s.Version < t.first+int64(t.older) {
		return
	}
	if known := t.stateOf(s.Version); known != nil {
		_, hadBatches := known.Txns()
		if _, hasBatches := s.Txns(); hadBatches || !hasBatches {
			return
		}
		if s.Size == nil && !t.differs(s) {
			s = withSize(s, known.Size)
		}
	}
	t.replace(s)
}

// SetSize fills in the size of a known version.
func (t *tail) setSize(s *deltalog.Head) {
	t.mu.Lock()
	defer t.mu.Unlock()
	defer t.noteLatest()
	if known := t.stateOf(s.Version); known != nil && t.table == s.Metadata.ID && !t.differs(s) {
		t.replace(withSize(known, s.Size))
	}
}

func withSize(s *deltalog.Head, size *deltalog.Size) *deltalog.Head {
	sized := *s
	sized.Size = size
	return &sized
}

// replace replaces the state of a version, and derives the states after it again.
func (t *tail) replace(s *deltalog.Head) {
	i := int(s.Version - t.first)
	t.versions[i].state = s
	for ; i+1 < len(t.versions); i++ {
		t.versions[i+1].state = after(t.versions[i].state, t.versions[i+1].commit)
	}
}

// restart forgets everything except for one version.
func (t *tail) restart(k tailVersion, version int64, table string) {
	t.clear()
	t.table = table
	t.first, t.lastNonAppend = version, version
	t.versions = []tailVersion{k}
	t.movedAt = time.Now()
}

func (t *tail) clear() {
	t.table = ""
	t.versions = nil
	t.first, t.older = 0, 0
	t.wholeBytes, t.reducedBytes = 0, 0
	t.handle.Set(0)
}

// forget forgets everything, because the log no longer has what the committer knows. Transactions that read the table
// earlier don't prove anything about the end of the log any more.
func (t *tail) forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forgetLocked()
}

// dropOutdated forgets everything if the log has contradicted a version.
func (t *tail) dropOutdated() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.dropOutdatedLocked()
}

func (t *tail) dropOutdatedLocked() {
	newest := t.stateOf(t.newest()) // it may come from another Log
	if t.basis.Outdated() || newest != nil && ledger.BasisOf(newest).Outdated() {
		t.forgetLocked()
	}
}

func (t *tail) forgetLocked() {
	if t.ledger != nil {
		t.basis = t.ledger.Basis()
	}
	t.clear()
	t.countRestart()
	t.end = logEnd{version: -1, at: instant{machine: time.Now()}} // refutes every earlier one
}

// countRestart records that the log doesn't continue the known versions. The writers of lost commits may use the names
// of their files again.
func (t *tail) countRestart() {
	t.restarts++
	if t.restarted != nil {
		t.restarted()
	}
	if t.files != nil {
		t.files.Clear()
	}
	if t.hazards != nil {
		t.hazards.Forget()
	}
	if t.strays != nil {
		t.strays.Restart()
	}
}

func (t *tail) restartCount() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.restarts
}

// add moves the tail on by a commit that was just read from the log, or written. It ignores commits that are known.
// table is the id that the table had before the commit.
func (t *tail) add(c *deltalog.Commit, table string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	defer t.noteLatest()
	k := tailVersion{commit: c, onlyAdds: onlyAdds(c)}
	n := len(t.versions)
	if c.Version == 0 && c.Metadata != nil { // there was no table before
		table = c.Metadata.ID
	}
	same := n > 0 && table == t.table
	next := same && c.Version == t.newest()+1
	switch {
	case same && c.Version <= t.newest():
		return
	case next:
		k.state = after(t.versions[n-1].state, c)
	case c.Version == 0:
		k.state = after(&deltalog.Head{Version: -1}, c)
	}
	if c.Metadata != nil {
		table = c.Metadata.ID
	}
	if next && table == t.table {
		t.versions = append(t.versions, k)
		t.movedAt = time.Now()
		if !k.onlyAdds {
			t.lastNonAppend = c.Version
		}
	} else {
		t.restart(k, c.Version, table)
		t.moves = append(t.moves, nil)
	}
	t.wholeBytes += wholeSize(c)
	t.handle.Touch()
	t.reduce(max(t.maxBytes-t.strays.Bytes(), 0))
	t.moves = append(t.moves, c)
}

// takeMoves returns the commits and gaps since its last call.
func (t *tail) takeMoves() []*deltalog.Commit {
	t.mu.Lock()
	defer t.mu.Unlock()
	moves := t.moves
	t.moves = nil
	return moves
}

// noteLatest ends a change of the tail. The caller holds mu.
func (t *tail) noteLatest() {
	// A transaction that began long ago may have made an empty tail start over. That must not move latest back.
	if s := t.stateOf(t.newest()); s != nil &&
		(t.latest == nil || s.Version >= t.latest.Version || !t.movedAt.Before(t.latestAt)) {
		t.latest, t.latestAt = s, t.movedAt
	}
}

// evict frees memory for other caches with the same limit. If the older commits aren't enough, the tail is left as if
// the committer had begun with the newest version.
func (t *tail) evict(bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	target := max(t.wholeBytes+t.reducedBytes-bytes, 0)
	t.evictedBefore = t.newest()
	t.reduce(target / 2)
	if t.wholeBytes+t.reducedBytes <= target {
		return
	}
	movedAt := t.movedAt // nothing was learned about the log
	t.restart(tailVersion{state: t.stateOf(t.newest())}, t.newest(), t.table)
	t.movedAt = movedAt
}

// mayHaveEvicted reports whether the tail may lack a version only because other caches needed its memory.
func (t *tail) mayHaveEvicted(version int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return version < t.evictedBefore
}

// leaveLimit stops counting the tail, so that the limit doesn't keep a closed committer alive.
func (t *tail) leaveLimit() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.handle.Set(0)
	t.handle = nil
}

// reduce keeps both kinds of commits within a limit each: it first reduces the oldest commits, and then drops them.
func (t *tail) reduce(limit int64) {
	for ; t.wholeBytes > limit && t.older < len(t.versions)-1; t.older++ {
		k := &t.versions[t.older]
		k.state = nil
		if k.commit != nil {
			t.wholeBytes -= wholeSize(k.commit)
			k.commit = k.reduced()
		}
		t.reducedBytes += reducedSize(k.commit)
	}
	if !t.olderNeeded {
		limit /= unusedShare
	}
	for t.reducedBytes > limit {
		t.reducedBytes -= reducedSize(t.versions[0].commit)
		t.versions[0] = tailVersion{}
		t.versions = t.versions[1:]
		t.first++
		t.older--
	}
	t.handle.Set(t.wholeBytes + t.reducedBytes)
}

// onlyAdds reports whether a commit only adds files, or moves row tracking's high-water mark with them.
func onlyAdds(c *deltalog.Commit) bool {
	w := newWinner(c)
	return len(c.Removes)+len(c.CDC)+len(c.Txns)+len(c.Unknown) == 0 && c.Protocol == nil && c.Metadata == nil &&
		!w.isBackfill() && !w.isUnbackfill() &&
		!slices.ContainsFunc(c.Domains, func(d *action.DomainMetadata) bool { return d.Domain != rowTrackingDomain })
}

// reduced returns a copy of the commit without its added files, or nil if there is nothing else in it.
func (v *tailVersion) reduced() *deltalog.Commit {
	if v.onlyAdds {
		return nil
	}
	c := v.commit
	return &deltalog.Commit{
		Version: c.Version, Entry: c.Entry, Info: c.Info, Protocol: c.Protocol, Metadata: c.Metadata, Txns: c.Txns,
		Domains: c.Domains, Removes: c.Removes, CDC: c.CDC, Unknown: c.Unknown,
	}
}

// wholeSize estimates the memory for a commit and the state after it: the text, its parsed lines, and what a commit has
// besides files.
func wholeSize(c *deltalog.Commit) int64 { return 2000 + c.Entry.Size*3/2 }

// reducedSize estimates the memory for a version whose commit was reduced.
func reducedSize(c *deltalog.Commit) int64 {
	if c == nil {
		return 32
	}
	return 1000 + 300*int64(len(c.Removes)+len(c.CDC)+len(c.Txns)+len(c.Domains))
}

// since returns the commits of a table from a version on. ok is false if the tail doesn't reach back that far.
func (t *tail) since(table string, from int64) (commits []*deltalog.Commit, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := from - t.first
	if t.table != table || i < max(1, int64(t.older)) || i > int64(len(t.versions)) {
		return nil, false
	}
	for _, v := range t.versions[i:] {
		commits = append(commits, v.commit)
	}
	return commits, true
}

// nonAppendsSince is like since, but leaves out the commits that only add files. newest is the state after all commits.
// It is nil if the tail doesn't reach back that far, or doesn't know that state.
func (t *tail) nonAppendsSince(table string, from int64) (commits []*deltalog.Commit, newest *deltalog.Head) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := from - t.first
	t.olderNeeded = t.olderNeeded || i < int64(t.older)
	if t.table != table || i < 1 || i > int64(len(t.versions)) {
		return nil, nil
	}
	if from <= t.lastNonAppend { // otherwise there is no loop, even for a program that never moves its read version on
		for _, v := range t.versions[i:] {
			if v.commit != nil && !v.onlyAdds {
				commits = append(commits, v.commit)
			}
		}
	}
	return commits, t.stateOf(t.newest())
}

// at returns the state of a table at a version, or nil if it is not known.
func (t *tail) at(table string, version int64) *deltalog.Head {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.table != table {
		return nil
	}
	return t.stateOf(version)
}

// newestState returns the state of the newest version, or nil if it is unknown.
func (t *tail) newestState() *deltalog.Head {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.dropOutdatedLocked()
	return t.stateOf(t.newest())
}

// A history names one course of a table's log. It changes whenever the log doesn't continue the known versions.
type history struct {
	table    string
	restarts int
}

func (t *tail) history() history {
	t.mu.Lock()
	defer t.mu.Unlock()
	return history{table: t.table, restarts: t.restarts}
}

// newestCommit returns enough of the newest version for [deltalog.Log.CheckNotReplaced], or nil if none is known.
func (t *tail) newestCommit() (*deltalog.Head, history) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.dropOutdatedLocked()
	newest := t.stateOf(t.newest())
	if c := t.commitOf(t.newest()); newest == nil && c != nil { // transactions that are filled in by hand give no state
		newest = &deltalog.Head{Version: c.Version, Entry: c.Entry, TxnID: InfoOf(c).TxnID}
		newest.Metadata = &action.Metadata{ID: t.table}
	}
	return newest, history{table: t.table, restarts: t.restarts}
}

// latestState returns the newest state that was ever known, or nil. Unlike newestState, it outlasts the
// versions that the tail forgets. So it shows whether a version is news, but the log may have contradicted it since.
func (t *tail) latestState() *deltalog.Head {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.latest
}

// commit returns the commit of a version, or nil if it is not known.
func (t *tail) commit(version int64) *deltalog.Commit {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.commitOf(version)
}

// commitOf is commit for a caller that holds mu.
func (t *tail) commitOf(version int64) *deltalog.Commit {
	if i := version - t.first; i >= int64(t.older) && i < int64(len(t.versions)) {
		return t.versions[i].commit
	}
	return nil
}

// leadsTo reports whether the log had the version before a given one at the time of an observation, or later.
func (t *tail) leadsTo(version int64, s logEnd) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return s.version == version-1 || t.table == s.table && t.newest() >= version-1 && !t.movedAt.Before(s.at.machine)
}

// recordEnd records an observation of the end of the log, unless there is a later one.
func (t *tail) recordEnd(s logEnd) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !s.at.machine.Before(t.end.at.machine) {
		t.end = s
	}
}

// lastEnd returns the latest observation of the end of the log.
func (t *tail) lastEnd() logEnd {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.end
}
