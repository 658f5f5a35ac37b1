package conflict

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/log/strays"
)

// A winner is a commit that got in before the loser. It is shared, and freed when its last reference is released.
//
// A check costs what is new in it. So the winner keeps whatever follows from the commit alone, from the first check
// that needs it: parsed adds, an index of its files, decoded statistics (winner_batches.go), and its
// distinct partitions (winner_partitions.go).
type winner struct {
	*deltalog.Commit
	operation string            // from commitInfo; empty if there is none
	grown     func(bytes int64) // called with each growth of kept; nil if the size is not tracked
	collected bool              // the garbage collector frees the batches, and no cache limits them
	kept      atomic.Int64      // estimated bytes that the winner keeps in addition to the commit

	members     lazy[map[string]bool]        // see [Members]
	batches     lazy[map[string]*action.Txn] // by application id
	removed     lazy[*removedFiles]
	added       lazy[*addedFiles]
	changesData lazy[bool]
	rowIDs      lazy[usedRowIDs] // see followMarkless
	marks       sync.Map         // *markedRows by dataFile, see rowCheck.markedRows
	compaction  lazy[*compactionRecord]

	mu         sync.Mutex
	refs       int
	adds       map[int]*action.Add // those that were parsed, by their position in the commit
	decoded    map[decodedKey]*decodedFiles
	widest     *decodedFiles                   // has the columns of the forms that decoded had to drop; or nil
	partitions map[string]*lazy[[]*action.Add] // by the names of the columns that tell them apart
	harmless   map[expressionKey]bool          // functions of partitions that raise no error for any add
}

func newWinner(c *deltalog.Commit) *winner {
	w := &winner{Commit: c, refs: 1}
	if c.Info != nil {
		w.operation = c.Info.Operation()
	}
	return w
}

func (w *winner) retain() {
	w.mu.Lock()
	w.refs++
	w.mu.Unlock()
}

func (w *winner) release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refs--
	if w.refs > 0 {
		return
	}
	for _, d := range w.decoded {
		d.release()
	}
	w.decoded = nil
}

// grow counts memory that the winner keeps. The caller must not hold mu, because a cache may release the winner.
func (w *winner) grow(bytes int64) {
	w.kept.Add(bytes)
	if w.grown != nil {
		w.grown(bytes)
	}
}

// Add returns the i-th add, which is parsed only once. Unlike the commit's own, it must not be changed.
func (w *winner) Add(i int) (*action.Add, error) {
	w.mu.Lock()
	a := w.adds[i]
	w.mu.Unlock()
	if a != nil {
		return a, nil
	}
	a, err := w.Commit.Add(i)
	if err != nil {
		return nil, err
	}
	w.mu.Lock()
	put(&w.adds, i, a)
	w.mu.Unlock()
	w.grow(parsedAddBytes + int64(len(w.AddLine(i))))
	return a, nil
}

// parsedAddBytes is about the memory of a parsed add without its strings.
const parsedAddBytes = 512

// Adds yields all adds in order, as Add returns them. Iteration stops at the first error.
func (w *winner) Adds() iter.Seq2[*action.Add, error] {
	return func(yield func(*action.Add, error) bool) {
		for i := range w.NumAdds() {
			if a, err := w.Add(i); !yield(a, err) || err != nil {
				return
			}
		}
	}
}

// scanned yields the position and the line of each add, which costs a tenth of parsing it. A line is valid until the
// next iteration.
func (w *winner) scanned() iter.Seq2[int, *logline.Line] {
	return func(yield func(int, *logline.Line) bool) {
		var line logline.Line
		for i := range w.NumAdds() {
			if err := line.Scan(w.AddLine(i)); err != nil {
				panic(err) // a bug: the same scanner accepted the line when the commit was parsed
			}
			if !yield(i, &line) {
				return
			}
		}
	}
}

// trust returns how far to trust the statistics that this commit itself wrote.
func (w *winner) trust() colstats.Trust {
	if w.Info == nil {
		return 0
	}
	return colstats.TrustOf(w.Info.EngineInfo(), w.operation)
}

// InfoOf describes a commit by its commitInfo.
func InfoOf(c *deltalog.Commit) WinnerInfo {
	i := WinnerInfo{Version: c.Version, Timestamp: c.Entry.ModTime}
	if info := c.Info; info != nil {
		i.Operation = info.Operation()
		i.Engine = info.EngineInfo()
		i.TxnID = info.TxnID()
		i.BlindAppend, i.ReadVersion = blind(c), info.ReadVersion()
		if t := info.Timestamp(); t != nil {
			i.Timestamp = time.UnixMilli(*t)
		}
	}
	return i
}

func (w *winner) tag(name string) string {
	if w.Info == nil {
		return ""
	}
	return w.Info.Tags()[name]
}

// blind reports whether a commit appended without reading. A commit that isn't marked as a blind append is not blind,
// nor is a marked one that removes files.
func blind(c *deltalog.Commit) bool {
	if c.Info == nil || len(c.Removes) > 0 {
		return false
	}
	flag := c.Info.IsBlindAppend()
	return flag != nil && *flag
}

// membersKey is the member of a group commit's commitInfo that lists the transaction ids of the group.
const membersKey = "deltaskip.members"

// Members returns the ids of the transactions that share a commit, or nil if the commit is a single transaction. A
// group of one process that is a member of a shared version appears with its own id, followed by those of its members.
func Members(c *deltalog.Commit) (ids []string) {
	if c.Info == nil {
		return nil
	}
	if raw := c.Info.Get(membersKey); raw == nil || json.Unmarshal(raw, &ids) != nil {
		return nil
	}
	return ids
}

// Holds reports whether a commit contains a transaction: as its own commit, or as a member of a group or of a
// shared version. It also finds a transaction of a [Joiner] by the id that Build has given it.
func Holds(c *deltalog.Commit, txnID string) bool {
	return txnID != "" && slices.ContainsFunc(idsIn(c), func(id string) bool {
		return id == txnID || strings.HasPrefix(id, txnID+buildMark)
	})
}

// buildMark stands between an id of the program and the suffix by which a [Joiner] makes it unique.
const buildMark = "#build-"

// idsIn returns the ids of all transactions that a commit contains: its own, and those of its members.
func idsIn(c *deltalog.Commit) []string {
	if c.Info == nil {
		return nil
	}
	return append(Members(c), c.Info.TxnID())
}

// holds returns which of the given transactions the winner contains, if any.
func (w *winner) holds(ids []string) (id string, ok bool) {
	if w.Info == nil || len(ids) == 0 {
		return "", false
	}
	if id := w.Info.TxnID(); id != "" && slices.Contains(ids, id) {
		return id, true
	}
	members := w.members.must(func() (members map[string]bool) {
		for _, id := range Members(w.Commit) {
			put(&members, id, true)
		}
		return members
	})
	for _, id := range ids {
		if members[id] {
			return id, true
		}
	}
	return "", false
}

// A landedError ends the check of a transaction that turns out to be committed already.
type landedError struct {
	commit *deltalog.Commit
	id     string
}

func (e *landedError) Error() string {
	return fmt.Sprintf("transaction %s is committed as version %d", e.id, e.commit.Version)
}

func (e *landedError) Is(target error) bool { return target == ErrAlreadyCommitted }

// A winner may change a million files while the loser knows three, or the other way round. Checks look up the files of
// the smaller side in an index of the larger one. Indexes are immutable, and don't refer to the text of the commit.

// removedFiles is the index of a winner's removes.
type removedFiles struct {
	byFile      map[dataFile]int // position of the first remove of each file
	twice       []dataFile       // files with more than one remove
	respellable []*action.Remove // removes whose paths other writers may spell differently
	changeData  bool             // some remove has dataChange
}

// addedFiles is the index of a winner's adds.
type addedFiles struct {
	byFile  map[dataFile]int   // position of the first add of each file
	unclear map[dataFile]error // added or removed files that are unclear for any loser, see [changedFile]
}

// indexEntryBytes is about the memory of one file in an index, with its path.
const indexEntryBytes = 192

// removedFiles returns the index of the removes.
func (w *winner) removedFiles() *removedFiles {
	return w.removed.must(func() *removedFiles {
		index := &removedFiles{byFile: make(map[dataFile]int, len(w.Removes))}
		for i, r := range w.Removes {
			file := dataFileOf(r.Path)
			if _, again := index.byFile[file]; again {
				index.twice = append(index.twice, file)
			} else {
				index.byFile[file] = i
			}
			if !strays.HasOneSpelling(r.Path) {
				index.respellable = append(index.respellable, r)
			}
			index.changeData = index.changeData || r.DataChange
		}
		w.grow(indexEntryBytes * int64(len(w.Removes)))
		return index
	})
}

// removeOf returns the winner's first remove of a file, or nil.
func (w *winner) removeOf(file dataFile) *action.Remove {
	if len(w.Removes) == 0 {
		return nil
	}
	if i, ok := w.removedFiles().byFile[file]; ok {
		return w.Removes[i]
	}
	return nil
}

// onlyMarks reports whether the winner removes a file, and adds it again with more deleted rows. It is for messages.
func (w *winner) onlyMarks(file dataFile) bool {
	removed := w.removeOf(file)
	if removed == nil {
		return false
	}
	place, isAdded := w.addedFiles().byFile[file]
	if !isAdded {
		return false
	}
	added, err := w.Add(place)
	if err != nil || added.DeletionVector == nil {
		return false
	}
	return removed.DeletionVector == nil || added.DeletionVector.Cardinality > removed.DeletionVector.Cardinality
}

// addedFiles returns the index of the adds.
func (w *winner) addedFiles() *addedFiles {
	return w.added.must(func() *addedFiles {
		index := &addedFiles{byFile: make(map[dataFile]int, w.NumAdds())}
		for i, line := range w.scanned() {
			path := string(line.Path)
			file := dataFileOf(path)
			if r := w.removeOf(file); r != nil && !sameLogFile(r.Path, path) {
				put(&index.unclear, file, errOtherSpelling)
			}
			if _, again := index.byFile[file]; again {
				put(&index.unclear, file, errAmbiguous)
			} else {
				index.byFile[file] = i
			}
		}
		for _, file := range w.removedFiles().twice {
			put(&index.unclear, file, errAmbiguous)
		}
		w.grow(indexEntryBytes * int64(w.NumAdds()))
		return index
	})
}

// addsChangeData reports whether some add has dataChange, or can't be parsed.
func (w *winner) addsChangeData() bool {
	return w.changesData.must(func() bool {
		for a, err := range w.Adds() {
			if err != nil || a.DataChange {
				return true
			}
		}
		return false
	})
}

// A compactionRecord is a winner's record of a compaction, with an index.
type compactionRecord struct {
	places map[dataFile]sourcePlace // of the sources
}

// compactionRecord returns what [RecordCompaction] wrote into the winner. It has no files if there is no record.
func (w *winner) compactionRecord() (*compactionRecord, error) {
	return w.compaction.get(func() (*compactionRecord, error) {
		files, err := CompactionOf(w.Info)
		record := &compactionRecord{places: placesOf(groupsOf(files))}
		w.grow(indexEntryBytes * int64(len(record.places)))
		return record, err
	})
}

// must is like get, for a value that only a bug can keep from being computed. Every call then panics.
func (l *lazy[T]) must(compute func() T) T {
	value, err := l.get(func() (T, error) { return compute(), nil })
	if err != nil {
		panic(err)
	}
	return value
}

// knows reports whether the transaction read a file, or has an action on it.
func (t *candidate) knows(file dataFile) bool {
	return t.read.files[file] != nil || t.read.removes.get(file) != nil || t.read.adds.get(file) != nil
}

// knownAmong returns the files in a winner's index that the transaction knows, in the order of the commit.
func (t *candidate) knownAmong(index map[dataFile]int) (known []dataFile) {
	known = slices.AppendSeq(known, inBoth(index, t.read.files))
	known = t.read.removes.appendCommon(known, index)
	known = t.read.adds.appendCommon(known, index)
	known = slices.AppendSeq(known, inBoth(index, t.read.split))
	slices.SortFunc(known, func(a, b dataFile) int { return cmp.Compare(index[a], index[b]) })
	return slices.Compact(known)
}

// inBoth yields the files that two maps have in common. Its time depends on the smaller map.
func inBoth[A, B any](a map[dataFile]A, b map[dataFile]B) iter.Seq[dataFile] {
	return func(yield func(dataFile) bool) {
		if len(a) <= len(b) {
			yieldCommon(a, b, yield)
		} else {
			yieldCommon(b, a, yield)
		}
	}
}

func yieldCommon[A, B any](few map[dataFile]A, many map[dataFile]B, yield func(dataFile) bool) {
	for file := range few {
		if _, ok := many[file]; ok && !yield(file) {
			return
		}
	}
}
