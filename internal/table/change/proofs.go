package change

import (
	"fmt"
	"maps"
	"sync"
	"unique"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/predicate"
)

// Asking many files can take longer than another writer leaves between its commits. A call that asked them all again
// after each conflict would never commit. Its edits don't prevent that, because they are dropped with each run of a
// transaction's function, and whenever the clock changes the predicate. So a call keeps what the files have shown.

// proofs has what data files have shown during one call. It is safe for concurrent use. A nil pointer keeps nothing.
type proofs struct {
	mu         sync.Mutex
	definition retry.Definition // by which the files were read
	byPath     map[string]proof
	warned     sync.Map // has the kinds of warnings that were given
}

// A proof is what one data file has shown. Data files never change, so it stays true.
type proof struct {
	add      *action.Add // as which the file was read; nil in the zero proof
	fileRows int64       // physical rows; 0 if unknown

	// The predicate matched is TRUE for all rows, except perhaps those in deleted. The hulls cover the same rows.
	matched boundText
	hulls   datacolumn.Hulls
	deleted *deletionvector.Vector

	gone bool // the store doesn't have the file, so no predicate can be tested
}

// A boundText identifies a predicate after binding, which replaces parameters by constants.
type boundText = unique.Handle[string]

// textOf returns the boundText of a read. It includes the time if the read depends on it, because binding leaves
// current_date() in the text if the time zone is unknown.
func textOf(read conflict.Read, bound *predicate.Predicate) boundText {
	text := bound.Root.String()
	if e, err := exprOf(read); err != nil || predicate.ReadsClock(e) {
		text += fmt.Sprint(" -- at ", bound.Env.Now.UnixMicro())
	}
	return unique.Make(text)
}

// of returns the proof of a file, or an empty one.
func (p *proofs) of(d retry.Definition, f *action.Add) proof {
	if p == nil {
		return proof{add: f}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readBy(d)
	if kept := p.byPath[f.Path]; kept.add != nil && isSameFile(kept.add, f) {
		return kept
	}
	return proof{add: f}
}

// keep replaces the proof of a file.
func (p *proofs) keep(d retry.Definition, shown proof) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readBy(d)
	p.byPath[shown.add.Path] = shown
}

// readBy drops the proofs of another definition, in which a name may stand for another column, or a path for a file of
// another table. The caller holds mu.
func (p *proofs) readBy(d retry.Definition) {
	if p.byPath == nil || !p.definition.Same(d) {
		p.byPath = map[string]proof{}
	}
	p.definition = d // the next comparison needs only the pointers
}

// forget drops the proofs, but not the warnings.
func (p *proofs) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.byPath = nil
}

// isFirstWarning reports whether the call has yet to give a kind of warning.
func (p *proofs) isFirstWarning(kind string) bool {
	if p == nil {
		return true
	}
	_, given := p.warned.LoadOrStore(kind, true)
	return !given
}

// isSameFile reports whether two adds of one path describe the same physical rows.
func isSameFile(a, b *action.Add) bool {
	sameValue := func(x, y *string) bool { return x == y || x != nil && y != nil && *x == *y }
	return a.Size == b.Size && a.ModificationTime == b.ModificationTime &&
		maps.EqualFunc(a.PartitionValues, b.PartitionValues, sameValue)
}
