package change

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
	"github.com/deltaskip/deltaskip/predicate"
)

// A Sandbox shows one version of a table, and holds back the commits of changes. Their files are in the
// store, so later changes and scans read them like any others.
//
//	Begin    files of the version − removed + added      records the read
//	absorb   the actions of a change ──► removed, added   in place of its commit
//	commit   removed, added and all reads ──► one transaction
type Sandbox struct {
	noSteps // it is the [Work] of the whole transaction, whose changes have done the steps

	txn      conflict.Transaction // the version, without reads
	x        *execution           // of the whole transaction. It owns the files, and sums up the results
	changing sync.Mutex           // held during a change

	mu        sync.Mutex // guards the rest until Close
	closed    bool
	reads     []conflict.Read
	readFiles []conflict.ReadFile
	isRead    map[any]bool // the reads, and the paths of readFiles

	touched []string                  // the paths of all files that changes removed or added, in order
	removed map[string]*action.Remove // files of the version, including those that are marked
	added   map[string]*action.Add    // new files that are still needed, and marked files
	written map[string]*action.Add    // all new files
	others  []action.Action

	newFiles *fileindex.Pending // the new files that are still needed; nil until there is one
	searched map[string]bool    // the paths of the new files that were selected since the last change began

	copies map[string]copiedFile // by path of each new file that has copies of the version's rows

	outputRows int64 // in the new files that the commit has

	hasNewRows   map[string]bool // by path of each new file: false if it has copies of the version's rows
	changedTwice bool            // some change deleted or replaced a row that an earlier one wrote
	deleted      []feedSource    // the rows of the version that are deleted or replaced
	changeFiles  []*action.Add   // the change data that changes have written
	unwritten    []feedSource    // that of the other changes
}

// NewSandbox returns a sandbox of a view's version. The caller closes it, and then commits or abandons it.
func NewSandbox(t Target, o Options, v *View) *Sandbox {
	x := newExecution(t, o)
	x.discardAll()
	x.view = v
	return newSandbox(x)
}

// TakeOver makes one change of what a transaction has done in memory, and records its reads. counts are its rows.
func (s *Sandbox) TakeOver(ctx context.Context, writes *overlay.Overlay, reads overlay.Selection, counts Result) error {
	if len(reads)+len(writes.Edits) > 0 {
		o := Options{Workers: s.x.o.Workers, Files: s.x.o.Files}
		effect := func(v *View) (Work, error) { return newEffect(ctx, v, writes, reads) }
		if _, err := execute(ctx, s.Target(), o, effect); err != nil {
			return err
		}
	}
	SetRows(&s.x.result, counts)
	return nil
}

func newSandbox(x *execution) *Sandbox {
	txn := *x.view.Txn
	txn.WrittenSince = time.Now() // the function may run long before the call that commits its files begins
	return &Sandbox{
		txn: txn, x: x, readFiles: []conflict.ReadFile{},
		written: map[string]*action.Add{}, isRead: map[any]bool{}, hasNewRows: map[string]bool{},
		removed: map[string]*action.Remove{}, added: map[string]*action.Add{}, searched: map[string]bool{},
		copies: map[string]copiedFile{},
	}
}

// Target returns the target for changes within the transaction.
func (s *Sandbox) Target() Target { return Target{Table: s.x.Table, sandbox: s, proofs: s.x.proofs} }

// Txn returns the version that the transaction reads. Don't change it.
func (s *Sandbox) Txn() *conflict.Transaction { return &s.txn }

// Files records the read of a scan, and returns the files of the sandbox that it may match.
func (s *Sandbox) Files(ctx context.Context, where predicate.Expr) ([]File, error) {
	_, files, err := s.begin(ctx, &live.Need{}, []conflict.Read{{Expr: where}})
	if err == nil {
		s.x.Runs.NoteRead()
	}
	return files, err
}

// begin records reads, and returns the files of the sandbox that they may match. need may be nil.
func (s *Sandbox) begin(
	ctx context.Context, need *live.Need, reads []conflict.Read,
) (*conflict.Transaction, []File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, nil, ErrTransactionOver
	}
	txn := s.txn
	if len(reads) == 0 {
		return &txn, nil, nil
	}
	found, err := s.x.Table.FilesFor(ctx, &txn, need, reads...)
	if err != nil {
		return nil, nil, err
	}
	own, err := s.newFilesFor(ctx, reads)
	if err != nil {
		return nil, nil, err
	}
	for _, read := range reads {
		if !s.isRead[read] {
			s.isRead[read], s.reads = true, append(s.reads, read)
		}
	}
	var files []File
	for _, f := range found {
		if !s.isRead[f.Path] {
			s.isRead[f.Path] = true
			s.readFiles = append(s.readFiles, readFileOf(f))
		}
		if s.removed[f.Path] != nil {
			f.Add = s.added[f.Path]
		}
		if f.Add != nil {
			files = append(files, f)
		}
	}
	return &txn, append(files, own...), nil
}

func readFileOf(f File) conflict.ReadFile {
	return conflict.ReadFile{
		Path: f.Path, PartitionValues: f.PartitionValues, DeletionVector: f.DeletionVector.UniqueID(),
	}
}

// absorb makes the effect of a change part of the sandbox, which takes over its files.
func (s *Sandbox) absorb(change *execution, files []File) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	actions := change.view.Txn.Actions
	switch {
	case s.closed:
		return ErrTransactionOver
	case slices.ContainsFunc(actions, changesDefinition):
		return errDefinition
	case operation.ChangesRows(change.given()): // the transaction would neither count nor record these changes
		return errGivenFiles
	}
	if err := s.applyFiles(actions); err != nil {
		return err
	}
	s.noteChangeData(change, files)
	for _, a := range actions {
		switch a.(type) {
		case *action.Add, *action.Remove, *action.CDC:
		default:
			s.others = append(s.others, a)
		}
	}
	change.protect(actions, nil)
	change.result.Version = s.txn.ReadVersion
	s.x.vectorFiles = append(s.x.vectorFiles, change.vectorFiles...)
	sum, r := &s.x.result, &change.result
	AddRows(sum, *r)
	sum.RowsCopied += r.RowsCopied // it decides on change data. The commit then counts the copies that are left
	sum.FilesSearched += r.FilesSearched
	return nil
}

func changesDefinition(a action.Action) bool {
	switch a.(type) {
	case *action.Metadata, *action.Protocol:
		return true
	}
	return false
}

// noteChangeData notes which rows a change deletes, and which of its files have new rows.
func (s *Sandbox) noteChangeData(change *execution, files []File) {
	var sources []feedSource
	for _, f := range files {
		e := change.edits[f.Key()]
		switch {
		case e.outcome == fileUntouched:
		case s.hasNewRows[f.Path]:
			s.changedTwice = true
		default:
			sources = append(sources, e.source(f, typeDelete))
		}
		for _, a := range e.copies {
			s.hasNewRows[a.Path] = s.hasNewRows[f.Path]
		}
		if e.outcome == fileRewritten && !s.hasNewRows[f.Path] {
			s.noteCopies(f, e)
		}
	}
	s.deleted = append(s.deleted, sources...)
	for _, a := range slices.Concat(change.replacementFiles(files), change.insertedFiles()) {
		s.hasNewRows[a.Path], sources = true, append(sources, feedSource{a, nil, typeInsert})
	}
	s.changeFiles = append(s.changeFiles, change.changeData...)
	if !change.needsChangeData() {
		s.unwritten = append(s.unwritten, sources...)
	}
}

// Close ends the use of the sandbox. The transaction takes over its files, and deletes the uncommitted ones.
func (s *Sandbox) Close() {
	s.changing.Lock()
	defer s.changing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for path, add := range s.written {
		if s.added[path] != nil {
			s.x.inserted.files = append(s.x.inserted.files, add)
		} else {
			s.x.unused = append(s.x.unused, add)
		}
	}
	if s.changedTwice {
		s.x.discard(s.changeFiles)
		s.changeFiles = nil
	}
	s.x.inserted.files = append(s.x.inserted.files, s.changeFiles...)
}
