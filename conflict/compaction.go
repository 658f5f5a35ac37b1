package conflict

import (
	"fmt"
	"slices"
	"sync"
	"uuid"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deletionvector"
)

// compactionKey is the member of a compaction's commitInfo that records where its rows went.
const compactionKey = "deltaskip.compaction"

// A CompactedFile is a file that a compaction added. It contains the live rows of its sources, one source after
// another. The rows of each source are in their original order.
type CompactedFile struct {
	Path    string             `json:"path"` // as spelled in its add
	Sources []CompactionSource `json:"sources"`
}

// A CompactionSource is a file that a compaction read and removes.
type CompactionSource struct {
	Path string `json:"path"` // as spelled in its remove
	// DeletionVector is the vector that was read: its rows were left out; nil for none.
	DeletionVector *action.DeletionVector `json:"deletionVector,omitempty"`
	NumRecords     int64                  `json:"numRecords"`
}

// RecordCompaction records in a compaction's commitInfo which rows each added file contains. The compaction and
// transactions that change rows of its sources can then both commit (see [Options].Compaction). The record claims that
// the rows kept their order.
//
// The transaction may have read a later version than the one whose rows were copied. It then removes the sources as
// that version has them, and its new files have deletion vectors with the rows that the sources have lost meanwhile.
//
// The record is the member "deltaskip.compaction" of commitInfo:
//
//	{"files":[{"path":"new","sources":[{"path":"old","deletionVector":{…},"numRecords":10}, …]}]}
func RecordCompaction(info *action.CommitInfo, files []CompactedFile) {
	data, _ := json.Marshal(struct { // strings and numbers always marshal
		Files []CompactedFile `json:"files"`
	}{files})
	info.Set(compactionKey, data)
}

// maxSourceRows limits the cost of a made-up record. No data file has that many rows.
const maxSourceRows = 1 << 31

// CompactionOf reads what RecordCompaction wrote. It returns nil if there is no record.
func CompactionOf(info *action.CommitInfo) ([]CompactedFile, error) {
	if info == nil || info.Get(compactionKey) == nil {
		return nil, nil
	}
	var record struct{ Files []CompactedFile }
	if err := json.Unmarshal(info.Get(compactionKey), &record); err != nil {
		return nil, fmt.Errorf("the record of a compaction: %w", err)
	}
	seen := map[dataFile]bool{}
	for _, f := range record.Files {
		if len(f.Sources) == 0 {
			return nil, fmt.Errorf("the record of a compaction: %s has no sources", f.Path)
		}
		for _, s := range f.Sources {
			path := dataFileOf(s.Path)
			if seen[path] || s.NumRecords < 0 || s.NumRecords > maxSourceRows {
				return nil, fmt.Errorf("the record of a compaction: %s is a source twice, or has %d rows",
					s.Path, s.NumRecords)
			}
			if n := deletedRows(s.DeletionVector); n < 0 || n > s.NumRecords {
				return nil, fmt.Errorf("the record of a compaction: %s lacks %d of %d rows",
					s.Path, n, s.NumRecords)
			}
			seen[path] = true
		}
	}
	return record.Files, nil
}

// newOwnCompaction reads a transaction's record of what it did to rows, or returns nil if there is none. A record that
// contradicts the actions is an error, because other writers would rely on it once it is in the log.
func newOwnCompaction(t *Transaction) ([]*compactionGroup, error) {
	files, err := CompactionOf(t.CommitInfo)
	if err != nil || files == nil {
		return nil, err
	}
	adds, removes := map[dataFile]*action.Add{}, map[dataFile]*action.Remove{}
	for _, a := range t.Actions {
		switch a := a.(type) {
		case *action.Add:
			adds[dataFileOf(a.Path)] = a
		case *action.Remove:
			removes[dataFileOf(a.Path)] = a
		}
	}
	seen := map[dataFile]bool{}
	for _, f := range files {
		path := dataFileOf(f.Path)
		if a := adds[path]; a == nil || a.DataChange || seen[path] || removes[path] != nil {
			return nil, &TransactionError{
				Path:   f.Path,
				Reason: "the compaction's record names it as a new file without data change, which it is not, or twice",
			}
		}
		seen[path] = true
		if err := checkSources(f, adds, removes); err != nil {
			return nil, err
		}
	}
	return groupsOf(files), nil
}

// checkSources returns an error unless a transaction removes the sources of a compacted file as they were read, or
// marks as many rows of that file as the sources have lost since.
func checkSources(f CompactedFile, adds map[dataFile]*action.Add, removes map[dataFile]*action.Remove) error {
	refuse := func(source string) error {
		return &TransactionError{
			Path: source,
			Reason: "the compaction's record names it, with its deletion vector, as a removed file without " +
				"data change, which it is not",
		}
	}
	var changed []string
	var lost int64
	for _, s := range f.Sources {
		source := dataFileOf(s.Path)
		r := removes[source]
		lacks := s.NumRecords
		if r != nil {
			lacks = deletedRows(r.DeletionVector)
		}
		if adds[source] != nil || r != nil && r.DataChange || lacks < deletedRows(s.DeletionVector) {
			return refuse(s.Path)
		}
		if r == nil || r.Key().DV != s.DeletionVector.UniqueID() {
			changed = append(changed, s.Path)
			lost += lacks - deletedRows(s.DeletionVector)
		}
	}
	marked := deletedRows(adds[dataFileOf(f.Path)].DeletionVector)
	if len(changed) > 0 && (marked == 0 || marked != lost) {
		return refuse(changed[0])
	}
	return nil
}

// A Sorting tells where a compaction that changed the order of rows has put them. It does for [Transaction].Sortings
// what [RecordCompaction] does for a compaction that keeps the order (see [Options].Compaction), but it is too large
// for the log:
//
//   - The compaction takes over the marks of all winners.
//   - Losers that only read its sources commit after it. The commit has "deltaskip.sorting":true in its commitInfo.
//   - Losers that marked rows of its sources commit only if they use the same checker or committer.
type Sorting struct {
	// Sources are files that the transaction removes, with the deletion vectors of its removes.
	Sources []CompactionSource
	// Files are the paths of files that it adds, without deletion vectors. They have the live rows of the sources, and
	// no others besides those of Deleted.
	Files []string
	// Deleted is nil, or parallel to Files. It has rows that have left the table since the files were written. They are
	// committed as deletion vectors.
	Deleted []*deletionvector.Vector
	// Locate returns the positions of some live rows of a source in each of Files. It may be called by any goroutine,
	// also after the commit. An error counts as a conflict.
	Locate func(source string, rows *deletionvector.Vector) ([]*deletionvector.Vector, error)
}

// sortingKey is the member of commitInfo by which a transaction with sortings vouches that it only moved rows. Releases
// that don't know it see a compaction without a record, and report a conflict.
const sortingKey = "deltaskip.sorting"

func hasSortings(info *action.CommitInfo) bool {
	return info != nil && string(info.Get(sortingKey)) == "true"
}

// adoptSortings checks the transaction's sortings against its actions, and makes them groups of the compaction.
func (t *candidate) adoptSortings() error {
	seen := map[dataFile]bool{}
	for _, g := range t.compacted {
		for _, path := range g.paths() {
			seen[dataFileOf(path)] = true
		}
	}
	for _, s := range t.txn.Sortings {
		detachSorting(&s) // the checker keeps it after the call
		g := &compactionGroup{Sources: s.Sources, sorting: &s}
		if err := t.checkSorting(&s); err != nil {
			return err
		}
		for _, path := range g.paths() {
			if seen[dataFileOf(path)] {
				return &TransactionError{Path: path, Reason: "the compaction's sortings name it twice"}
			}
			seen[dataFileOf(path)] = true
		}
		for i, v := range s.Deleted {
			if v.Cardinality() > 0 {
				put(&t.vectors, dataFileOf(s.Files[i]), v)
			}
		}
		t.compacted = append(t.compacted, g)
	}
	t.info.Set(sortingKey, []byte("true"))
	t.stale = len(t.vectors) > 0
	t.rewrite(func(a action.Action) action.Action {
		add, ok := a.(*action.Add)
		if !ok || t.vectors[dataFileOf(add.Path)] == nil {
			return a
		}
		marked := *add
		marked.Stats = colstats.Widen(add.Stats)
		t.read.adds.set(dataFileOf(add.Path), &marked)
		return &marked
	})
	return nil
}

// checkSorting returns an error if a sorting contradicts the transaction's actions.
func (t *candidate) checkSorting(s *Sorting) error {
	if len(s.Sources) == 0 || len(s.Files) == 0 || s.Locate == nil ||
		s.Deleted != nil && len(s.Deleted) != len(s.Files) {
		return invalid("a sorting needs Sources, Files and Locate, and in Deleted no vector or one for each file")
	}
	var moved int64 // rows of the files, less those of the sources
	for i, path := range s.Files {
		add := t.read.adds.get(dataFileOf(path))
		if add == nil || add.DataChange || add.DeletionVector != nil || t.read.removes.get(dataFileOf(path)) != nil {
			return &TransactionError{
				Path: path, Reason: "a sorting names it as a new file without data change, which it is not",
			}
		}
		rows, _ := colstats.Statistics(add.Stats).NumRecords()
		moved += rows
		if s.Deleted != nil && s.Deleted[i].Cardinality() > 0 {
			moved -= s.Deleted[i].Cardinality()
			if !t.marksRows() {
				return &TransactionError{Path: path, Reason: "a sorting deletes rows of it: " + errNoVectors.Error()}
			}
		}
	}
	for _, source := range s.Sources {
		remove := t.read.removes.get(dataFileOf(source.Path))
		if remove == nil || remove.DataChange || remove.Key().DV != source.DeletionVector.UniqueID() ||
			t.read.adds.get(dataFileOf(source.Path)) != nil {
			return &TransactionError{
				Path: source.Path,
				Reason: "a sorting names it, with its deletion vector, as a removed file without data change, " +
					"which it is not",
			}
		}
		moved -= source.NumRecords - deletedRows(source.DeletionVector)
	}
	if moved != 0 {
		return &TransactionError{Path: s.Files[0], Reason: "a sorting's files and sources differ in their rows"}
	}
	return nil
}

// ownSortings remembers the groups of the last transactions with sortings, for their losers. It is safe for
// concurrent use. A nil one remembers nothing.
type ownSortings struct {
	mu     sync.Mutex
	recent []ownSorting // the newest first
}

// An ownSorting has the groups of one transaction.
type ownSorting struct {
	id     string // the JSON of sortingIDKey
	groups []*compactionGroup
	places map[dataFile]sourcePlace // made once, because hundreds of losers each search for a few of many sources
}

// sortingIDKey is the member of commitInfo by which a checker recognizes a transaction that it remembers. A failed
// attempt and its redo may have the same txnId and the same names of files, but another order of rows.
const sortingIDKey = "deltaskip.sortingId"

// keptSortings is the number of transactions that are remembered. Most losers began just before the last one.
const keptSortings = 4

// remember keeps the groups of a transaction, and marks its commitInfo.
func (o *ownSortings) remember(t *candidate) {
	if o == nil {
		return
	}
	t.info.SetString(sortingIDKey, uuid.NewV4().String())
	own := ownSorting{id: string(t.info.Get(sortingIDKey)), groups: t.compacted, places: placesOf(t.compacted)}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.recent = slices.Insert(o.recent[:min(len(o.recent), keptSortings-1)], 0, own)
}

// of returns the sorted groups that a winner has committed, if it is one of the remembered transactions. places
// may also have the sources of other groups.
func (o *ownSortings) of(w *winner) (groups []*compactionGroup, places map[dataFile]sourcePlace) {
	if o == nil || w.Info == nil {
		return nil, nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	lacks := func(path string) bool {
		file := dataFileOf(path)
		_, added := w.addedFiles().byFile[file]
		return !added || w.removeOf(file) != nil
	}
	for _, own := range o.recent {
		if own.id != string(w.Info.Get(sortingIDKey)) {
			continue
		}
		places = own.places
		for _, g := range own.groups {
			if g.sorting != nil && !slices.ContainsFunc(g.sorting.Files, lacks) {
				groups = append(groups, g)
			}
		}
	}
	return groups, places
}
