package live

import (
	"errors"
	"sync"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
)

// Pending has the transactions whose files must not be deleted, although the log may not name them yet.
type Pending struct {
	mu      sync.Mutex
	active  map[*conflict.Transaction][]action.Action
	unknown map[string][]action.Action // by the ids of commits whose outcome is unknown
}

// Begin notes that a transaction is being committed.
func (p *Pending) Begin(txn *conflict.Transaction) {
	files := namesOnly(txn.Actions)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.active == nil {
		p.active, p.unknown = map[*conflict.Transaction][]action.Action{}, map[string][]action.Action{}
	}
	p.active[txn] = files
}

// namesOnly returns new actions that only name the same files. The caller of Commit may reuse its own actions while a
// vacuum still needs the names. namesOnly skips nil actions, which the committer rejects.
func namesOnly(actions []action.Action) []action.Action {
	files := make([]action.Action, 0, len(actions))
	for _, a := range actions {
		if add, _ := a.(*action.Add); add != nil {
			files = append(files, &action.Add{Path: add.Path, DeletionVector: vectorFileOf(add.DeletionVector)})
		}
		if r, _ := a.(*action.Remove); r != nil {
			files = append(files, &action.Remove{Path: r.Path, DeletionVector: vectorFileOf(r.DeletionVector)})
		}
		if cdc, _ := a.(*action.CDC); cdc != nil {
			files = append(files, &action.CDC{Path: cdc.Path})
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
	for _, actions := range p.active {
		all = append(all, actions...)
	}
	for _, actions := range p.unknown {
		all = append(all, actions...)
	}
	return all
}
