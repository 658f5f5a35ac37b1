package conflict

import (
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
)

// A candidate is a transaction in the form in which it would be committed next: rebased over the winners checked so
// far. Its maps are nil until [put] adds an entry, because most checks leave most of them empty.
type candidate struct {
	// Rebasing doesn't change these fields.
	txn                  *Transaction
	table                string      // for messages
	known                feature.Set // table features that the writer honours
	operation            string      // from the transaction's commitInfo
	isolation            Isolation
	blind                bool
	changesMetadata      bool
	backfill, unbackfill bool      // row tracking operations that give existing files row ids, or take them away
	read                 readState // what the checks look up

	// Rebasing changes these fields.
	next          int64 // the version to commit as
	prevTimestamp int64 // commit time of the version before next, in Unix milliseconds; 0 if unknown
	info          *action.CommitInfo
	actions       []action.Action // shared with the transaction: replace the slice and its actions, don't modify them
	// protocol is the protocol that will be in force: as read, as adopted from a winner, or the transaction's own.
	protocol *action.Protocol
	metadata *action.Metadata // likewise
	rowIDs
	passed ruledState // the state that has last passed the rules

	// ignoresSortings is set after a collector has refused the transaction. Another process can't follow this one's
	// sortings, so the transaction would need a version of its own, for which all writers wait. A redo costs less.
	ignoresSortings bool

	skipsAppends bool  // the winners leave out commits that only add files, see maySkipAppends
	newID        bool  // the committer has just made up the transaction id
	now          int64 // the writer's clock when the transaction was admitted, in milliseconds; 0 in a Checker

	ids    []string // transaction ids that identify a winner as this transaction's own commit
	appIDs []string // application ids that count as read
	// batches are the numbers of the transaction's own batches, by application id. They are only set for a writer
	// that commits each batch once.
	batches map[string]int64

	// vectors are the deletion vectors that rebasing made for files that the transaction adds. packed contains them as
	// files to be written. The actions refer to the packed files unless stale is set.
	vectors map[dataFile]*deletionvector.Vector
	packed  []deletionvector.PackedFile
	stale   bool
	// inherited has more rows that these files lack: those of the last winner that marked them. See deleted.
	inherited map[dataFile]*deletionvector.Vector
	moved     map[dataFile]lazyUnion // likewise: the rows deleted from the sources of compacted files
	edited    *actionIndex           // see editable
	// unwritten has vectors that winners name and the store lacks, by unique id. Only members of a shared version do
	// that.
	unwritten map[string]*deletionvector.Vector
	// drafts are the transaction's own, and earlierDrafts those of the members before it. Only committers set them.
	drafts, earlierDrafts drafts
	// compacted records where the rows went if the transaction is a compaction with a record; nil for any other.
	compacted []*compactionGroup
	sources   map[dataFile]sourcePlace // indexes compacted; nil until a winner removes files
	unseen    *unseenFiles             // files with rows that the transaction has not seen and did not have to see

	compiled *probe           // the reads, compiled for the metadata in bound; nil before the first use
	bound    *action.Metadata // nil where there was no table
	counts   Counts

	summarized *operation.Summary // of info; nil before the first use
}

// A readState describes the version that was read, and what the transaction does to its files.
type readState struct {
	partitions   []partitionColumn
	files        map[dataFile]*ReadFile
	inferred     bool   // files has all files that the reads may match, see inferReadFiles
	ofPartitions *probe // see partitionsRead; nil before the first use
	// The file actions of the transaction. Rebasing renumbers actions, but only a backfill loses some.
	adds     fileMap[action.Add]
	removes  fileMap[action.Remove]
	split    map[dataFile]bool      // data files that the transaction spells as several logFiles, or may misspell
	absolute map[string][]*ReadFile // read files with absolute paths, by the last element of the path
}

const noMark = -1

// newCandidate validates a transaction and prepares it for its first winner.
func (c *Checker) newCandidate(txn *Transaction) (*candidate, error) {
	if err := txn.validate(); err != nil {
		return nil, err
	}
	c.name.Note("", txn.Metadata)
	blind, err := txn.blindAppend()
	if err != nil {
		return nil, err
	}
	t := &candidate{
		txn:       txn,
		table:     c.o.Table,
		known:     c.features,
		operation: txn.operation(),
		blind:     blind,
		next:      txn.ReadVersion + 1,
		info:      cloneInfo(txn.CommitInfo),
		actions:   slices.Clip(txn.Actions),
		protocol:  txn.Protocol,
		metadata:  txn.Metadata,
		mark:      noMark,
		appIDs:    txn.ReadAppIDs,
	}
	operation.CutTexts(t.info)
	if t.compacted, err = newOwnCompaction(txn); err != nil {
		return nil, err
	}
	if txn.ReadTimestamp != nil {
		t.prevTimestamp = *txn.ReadTimestamp
	}
	if txn.RowIDHighWaterMark != nil {
		t.mark = *txn.RowIDHighWaterMark
	}
	known := func(path string) dataFile {
		file := dataFileOf(path)
		if !t.spells(file, path) {
			put(&t.read.split, file, true)
		}
		return file
	}
	for i := range txn.ReadFiles {
		put(&t.read.files, known(txn.ReadFiles[i].Path), &txn.ReadFiles[i])
		t.read.noteAbsolute(&txn.ReadFiles[i])
	}
	t.read.removes.reserve(countOf[*action.Remove](txn.Actions))
	t.read.adds.reserve(countOf[*action.Add](txn.Actions))
	for _, a := range txn.Actions {
		if r, ok := a.(*action.Remove); ok {
			t.read.removes.set(known(r.Path), r)
		}
	}
	for _, a := range txn.Actions {
		if a, ok := a.(*action.Add); ok {
			t.read.adds.set(known(a.Path), a)
		}
	}
	if p := first[*action.Protocol](t.actions); p != nil {
		t.protocol = p
	}
	if m := first[*action.Metadata](t.actions); m != nil {
		t.metadata, t.changesMetadata = m, true
	}
	t.backfill = t.operation == backfillOperation && onlyReadds(txn.Actions)
	t.unbackfill = t.operation == unbackfillOperation && onlyReadds(txn.Actions)
	if txn.Metadata != nil {
		t.read.partitions = partitionColumns(txn.Metadata)
	}
	t.isolation = isolationOf(txn, c.o.Mode)
	if len(txn.Sortings) > 0 {
		if err := t.adoptSortings(); err != nil {
			return nil, err
		}
		c.sortings.remember(t)
	}
	return t, nil
}

// clone returns a copy that can be rebased without changing t. t must not be a compaction.
func (t *candidate) clone() *candidate {
	c := *t
	c.info = cloneInfo(t.info)
	c.records = maps.Clone(t.records)
	c.inherited = maps.Clone(t.inherited)
	c.moved = maps.Clone(t.moved)
	c.actions, c.edited = slices.Clone(t.actions), nil
	c.vectors = maps.Clone(t.vectors)
	c.read.files = maps.Clone(t.read.files)
	c.read.split = maps.Clone(t.read.split)
	c.read.adds = t.read.adds.clone()
	c.read.removes = t.read.removes.clone()
	return &c
}

// cloneInfo returns a copy in which members can be set. The copy of nil is empty.
func cloneInfo(info *action.CommitInfo) *action.CommitInfo {
	if info == nil {
		return &action.CommitInfo{}
	}
	clone := *info
	clone.Fields = slices.Clone(info.Fields)
	return &clone
}

// deleted returns the rows that a file lacks after the commit, or nil unless rebasing has made its vector. The union
// takes far longer than the check of a winner, so it is left until it is needed.
func (t *candidate) deleted(file dataFile) *deletionvector.Vector {
	if theirs := t.inherited[file]; theirs != nil {
		return theirs.Union(t.vectors[file])
	}
	return t.moved[file].addTo(t.vectors[file])
}

// probe returns the reads, bound to the metadata that applies to the next winner's files: the metadata that was read,
// or the last that was adopted. Metadata that the transaction itself writes applies only later.
func (t *candidate) probe(c *Checker) *probe {
	m := t.metadata
	if t.changesMetadata {
		m = t.txn.Metadata
	}
	if t.compiled == nil || t.bound != m {
		t.compiled, t.bound = c.newProbe(t.txn, m, c.programOptions()), m
	}
	return t.compiled
}

// rewrite replaces each action by the result of edit. An action stays if edit returns it unchanged, and is removed if
// edit returns nil.
func (t *candidate) rewrite(edit func(action.Action) action.Action) {
	kept := make([]action.Action, 0, len(t.actions)+1)
	for _, a := range t.actions {
		if a = edit(a); a != nil {
			kept = append(kept, a)
		}
	}
	t.actions = kept
}

// rewriteAdds is like rewrite, for adds. edit must not return nil.
func (t *candidate) rewriteAdds(edit func(*action.Add) *action.Add) {
	t.rewrite(func(a action.Action) action.Action {
		if add, ok := a.(*action.Add); ok {
			return edit(add)
		}
		return a
	})
}

// ownMetadata returns the metadata that the transaction writes, or nil. Most don't need a pass over their actions.
func (t *candidate) ownMetadata() *action.Metadata {
	if !t.changesMetadata {
		return nil
	}
	return first[*action.Metadata](t.actions)
}

// put sets an entry of a map that may be nil.
func put[M ~map[K]V, K comparable, V any](m *M, key K, value V) {
	if *m == nil {
		*m = M{}
	}
	(*m)[key] = value
}

// first returns the first action of a type, or its zero value.
func first[T action.Action](actions []action.Action) (none T) {
	for _, a := range actions {
		if a, ok := a.(T); ok {
			return a
		}
	}
	return none
}

// pack makes the candidate ready to be written. It serializes the vectors that rebasing made, unless they haven't
// changed, and refers to them in the actions.
func (t *candidate) pack() error {
	if err := t.countRows(); err != nil {
		return err
	}
	if !t.stale {
		return nil
	}
	paths := slices.Sorted(maps.Keys(t.vectors))
	vectors := make([]*deletionvector.Vector, len(paths))
	for i, path := range paths {
		vectors[i] = t.deleted(path)
	}
	files, descriptors, err :=
		deletionvector.Pack(vectors, deletionvector.PackOptions{Prefix: filename.PrefixFor(t.metadata)})
	if err != nil {
		return err
	}
	t.rewrite(func(a action.Action) action.Action {
		a2, ok := a.(*action.Add)
		if !ok {
			return a
		}
		i, ok := slices.BinarySearch(paths, dataFileOf(a2.Path))
		if !ok {
			return a
		}
		b := *a2
		b.DeletionVector = &descriptors[i]
		return &b
	})
	t.packed, t.stale = files, false
	return nil
}

// checkInvariants checks the actions that are about to be written, whether rebased or not. No path may be added twice
// or removed twice. No file may be both added and removed with the same deletion vector. All actions must agree whether
// data changes.
func (t *candidate) checkInvariants() error {
	if t.hasPassed() {
		return nil
	}
	type fileActions struct {
		add    *action.Add
		remove *action.Remove
	}
	files := make(map[string]fileActions, len(t.actions))
	var data, noData string // a path of each kind, for the message
	for _, a := range t.actions {
		var path string
		var dataChange bool
		switch a := a.(type) {
		case *action.Add:
			path, dataChange = a.Path, a.DataChange
		case *action.Remove:
			path, dataChange = a.Path, a.DataChange
		default:
			continue
		}
		canonical := logpath.Canonical(path)
		f := files[canonical]
		switch a := a.(type) {
		case *action.Add:
			if f.add != nil {
				return &TransactionError{Path: path, Reason: "the file is added twice"}
			}
			f.add = a
		case *action.Remove:
			if f.remove != nil {
				return &TransactionError{Path: path, Reason: "the file is removed twice"}
			}
			f.remove = a
		}
		if f.add != nil && f.remove != nil && f.add.Key().DV == f.remove.Key().DV {
			return &TransactionError{Path: path, Reason: "the file is added and removed with the same deletion vector"}
		}
		files[canonical] = f
		if dataChange {
			data = path
		} else {
			noData = path
		}
	}
	if data != "" && noData != "" {
		return &TransactionError{
			Path: data, Reason: "it has dataChange true and " + noData + " has it false; one commit must not mix them",
		}
	}
	return nil
}
