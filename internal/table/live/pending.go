package live

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
)

// Pending has the transactions whose files must not be deleted, although the log may not name them yet.
type Pending struct {
	mu      sync.Mutex
	active  map[*conflict.Transaction][]pendingFile
	unknown map[string][]pendingFile // by the ids of commits whose outcome is unknown
}

// Begin notes that a transaction is being committed.
func (p *Pending) Begin(txn *conflict.Transaction) {
	files := namesOnly(txn.Actions)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.active == nil {
		p.active, p.unknown = map[*conflict.Transaction][]pendingFile{}, map[string][]pendingFile{}
	}
	p.active[txn] = files
}

// A pendingFile has the names in a file action, in a fifth of its memory.
type pendingFile struct {
	path   string
	vector *action.DeletionVector
	kind   fileKind
}

// A fileKind is the type of a file action.
type fileKind int

const (
	addedFile fileKind = iota
	removedFile
	changeFile
)

// action returns an action that only names the file.
func (f pendingFile) action() action.Action {
	switch f.kind {
	case addedFile:
		return &action.Add{Path: f.path, DeletionVector: f.vector}
	case removedFile:
		return &action.Remove{Path: f.path, DeletionVector: f.vector}
	}
	return &action.CDC{Path: f.path}
}

// namesOnly copies the names of files. The caller of Commit may reuse its own actions while a vacuum still needs the
// names. namesOnly skips nil actions, which the committer rejects.
func namesOnly(actions []action.Action) []pendingFile {
	files := make([]pendingFile, 0, len(actions))
	for _, a := range actions {
		if add, _ := a.(*action.Add); add != nil {
			vector := vectorFileOf(add.DeletionVector)
			files = append(files, pendingFile{path: add.Path, vector: vector, kind: addedFile})
		}
		if r, _ := a.(*action.Remove); r != nil {
			vector := vectorFileOf(r.DeletionVector)
			files = append(files, pendingFile{path: r.Path, vector: vector, kind: removedFile})
		}
		if cdc, _ := a.(*action.CDC); cdc != nil {
			files = append(files, pendingFile{path: cdc.Path, kind: changeFile})
		}
	}
	return files
}

func vectorFileOf(d *action.DeletionVector) *action.DeletionVector {
	if d == nil {
		return nil
	}
	return &action.DeletionVector{StorageType: d.StorageType, PathOrInlineDV: d.PathOrInlineDV}
}

// End notes the outcome of a commit.
func (p *Pending) End(txn *conflict.Transaction, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if open, ok := errors.AsType[*conflict.OutcomeUnknownError](err); ok {
		p.unknown[open.TxnID] = append(p.unknown[open.TxnID], p.active[txn]...)
	}
	delete(p.active, txn)
}

// Resolve notes that the outcome of a commit is known.
func (p *Pending) Resolve(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.unknown, id)
}

// InUse returns the actions whose files must not be deleted.
func (p *Pending) InUse() (all []action.Action) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, files := range slices.AppendSeq(slices.Collect(maps.Values(p.active)), maps.Values(p.unknown)) {
		for _, f := range files {
			all = append(all, f.action())
		}
	}
	return all
}
