package conflict

import (
	"fmt"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
)

// A winner is a commit that got in before the loser. It is shared, and freed when its last reference is released.
//
// A check costs what is new in it. So the winner keeps whatever follows from the commit alone, from the first check
// that needs it: parsed adds, an index of its files (winner_index.go), decoded statistics (winner_batches.go), and its
// distinct partitions (winner_partitions.go).
type winner struct {
	*deltalog.Commit
	operation string            // from commitInfo; empty if there is none
	grown     func(bytes int64) // called with each growth of kept; nil if the size is not tracked
	collected bool              // the garbage collector frees the batches, and no cache limits them
	kept      atomic.Int64      // estimated bytes that the winner keeps in addition to the commit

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
func (w *winner) scanned() iter.Seq2[int, *colstats.Line] {
	return func(yield func(int, *colstats.Line) bool) {
		var line colstats.Line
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

// Holds reports whether a commit contains a transaction: as its own commit, or as a member of a group or of a
// shared version.
func Holds(c *deltalog.Commit, txnID string) bool {
	_, ok := heldBy(c, []string{txnID})
	return ok
}

// heldBy returns which of the given transactions a commit contains, if any.
func heldBy(c *deltalog.Commit, ids []string) (id string, ok bool) {
	if c.Info == nil || len(ids) == 0 {
		return "", false
	}
	if id := c.Info.TxnID(); id != "" && slices.Contains(ids, id) {
		return id, true
	}
	for _, id := range Members(c) {
		if slices.Contains(ids, id) {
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
	return fmt.Sprintf("conflict: transaction %s is committed as version %d", e.id, e.commit.Version)
}

func (e *landedError) Is(target error) bool { return target == ErrAlreadyCommitted }
