package conflict

import (
	"cmp"
	"iter"
	"slices"

	"github.com/deltaskip/deltaskip/action"
)

// A winner may change a million files while the loser knows three, or the other way round. Checks look up the files of
// the smaller side in an index of the larger one. Indexes are immutable, and don't refer to the text of the commit.

// removedFiles is the index of a winner's removes.
type removedFiles struct {
	byFile      map[dataFile]int // position of the first remove of each file
	twice       []dataFile       // files with more than one remove
	respellable []*action.Remove // those whose paths other writers may spell differently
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
			if !hasOneSpelling(r.Path) {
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
	files    []CompactedFile
	bySource map[dataFile]int // position in files
}

// compactionRecord returns what [RecordCompaction] wrote into the winner. It has no files if there is no record.
func (w *winner) compactionRecord() (*compactionRecord, error) {
	return w.compaction.get(func() (*compactionRecord, error) {
		files, err := CompactionOf(w.Info)
		record := &compactionRecord{files: files}
		for i, f := range files {
			for _, s := range f.Sources {
				put(&record.bySource, dataFileOf(s.Path), i)
			}
		}
		w.grow(indexEntryBytes * int64(len(record.bySource)))
		return record, err
	})
}

// groupsWith returns new groups for the compacted files that have one of the given sources.
func (c *compactionRecord) groupsWith(sources []*changedFile) (groups []*compactionGroup) {
	seen := map[int]bool{}
	for _, f := range sources {
		if i, ok := c.bySource[f.path]; ok && !seen[i] {
			seen[i] = true
			groups = append(groups, &compactionGroup{CompactedFile: c.files[i]})
		}
	}
	return groups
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
	return t.read.files[file] != nil || t.read.removes[file] != nil || t.read.adds[file] != nil
}

// knownAmong returns the files in a winner's index that the transaction knows, in the order of the commit.
func (t *candidate) knownAmong(index map[dataFile]int) (known []dataFile) {
	known = slices.AppendSeq(known, inBoth(index, t.read.files))
	known = slices.AppendSeq(known, inBoth(index, t.read.removes))
	known = slices.AppendSeq(known, inBoth(index, t.read.adds))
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
