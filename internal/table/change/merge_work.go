package change

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/table/clauses"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
)

// A mergeWork is the [Work] of a MERGE, for one definition of the table. Each file passes these steps by itself:
//
//	candidates   the rows that have a key of the source, or that the reads may cover
//	decide       reads the columns of the conditions for these rows, and finds the clause for each
//	replace      reads the whole rows that are updated, and computes their new values
//
// The work keeps the matches of each file. So after a conflict, it only reads the files that others have changed.
type mergeWork struct {
	noSteps
	*MergeCall
	x      *execution
	growth []action.Action // that add columns to the table
	search *keys.Search    // nil unless the keys of ON are columns

	mu    sync.Mutex // guards files
	files map[action.Key]mergedFile
	total mergeCounts // of the current attempt, once all files are searched
}

// A mergedFile is what a MERGE has found in a file.
type mergedFile struct {
	matches *deletionvector.Vector // as in [clauses.Decision]; nil unless the statement inserts
	counts  mergeCounts
}

func newMergeWork(c *MergeCall, x *execution, v *View, growth []action.Action) *mergeWork {
	w := &mergeWork{MergeCall: c, x: x, growth: growth, files: map[action.Key]mergedFile{}}
	if m := c.compiled; m.Keys != nil && m.MayMatch != nil {
		w.search = v.newSearch(m.Keys, w.allocator(), len(m.Matched)+len(m.Columns) > 0)
	}
	return w
}

func (w *mergeWork) plan() plan {
	m := w.compiled
	p := plan{updates: true}
	if !w.DryRun {
		p.actions = w.growth
	}
	if m.MayBeChanged != nil {
		p.reads = append(p.reads, conflict.Read{Expr: m.MayBeChanged})
	}
	if m.MayMatch != nil {
		p.reads = append(p.reads, conflict.Read{Expr: m.MayMatch})
	}
	if m.OnlyKeys {
		p.findRow = finderOf(w.search)
	}
	return p
}

func (w *mergeWork) confirm(r Result, _ []File) error {
	if w.Confirm == nil {
		return nil
	}
	return w.Confirm(r)
}

// fileChanges are the decisions about one file.
type fileChanges struct {
	mergedFile
	deleted, updated []int64 // positions in the file, ascending
	updates          rowUpdates
}

func (w *mergeWork) find(ctx context.Context, v *View, f File, replacements *replacementBuffer) (Marks, error) {
	candidates, fileRows, err := w.candidates(ctx, v, f)
	if err != nil {
		return Marks{}, filename.Wrap("searching", f.Path, err)
	}
	var changes fileChanges
	if err := w.decide(ctx, v, f, candidates, &changes); err != nil {
		return Marks{}, err
	}
	updated := deletionvector.Of(changes.updated...)
	marks := Marks{Rows: updated.Union(deletionvector.Of(changes.deleted...)), updated: updated, fileRows: fileRows}
	if marks.Rows.Cardinality() > 0 && v.appendOnly() {
		return Marks{}, ErrAppendOnly
	}
	if len(changes.updated) > 0 {
		var sink replacementSink = replacements
		if w.DryRun {
			sink = noReplacements{}
		}
		apply := func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
			return w.updatedRows(v, old, changes.updates.next(int(old.NumRows())))
		}
		if err := replaceRows(ctx, v, f, &marks, w.o.Files.Allocator, apply, sink); err != nil {
			return Marks{}, err
		}
	}
	if len(changes.deleted) > 0 { // the new rows can't take the places of the marked ones
		marks.changed = nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.files[f.Key()] = changes.mergedFile
	if w.DryRun {
		return Marks{}, nil
	}
	return marks, nil
}

// noReplacements drops the rows of a dry run.
type noReplacements struct{}

func (noReplacements) add(*datafile.Rows) error        { return nil }
func (noReplacements) awaitRoom(context.Context) error { return nil }

// candidates returns the live rows of a file that the reads may cover, in ascending order. Only rows from the search of
// keys have a key. If there are any, it also returns the number of rows in the file's footer.
func (w *mergeWork) candidates(ctx context.Context, v *View, f File) (found []keys.Match, fileRows int64, err error) {
	reads := w.x.plan.reads
	if w.search != nil {
		if found, fileRows, err = w.search.Live(ctx, f.Add); err != nil {
			return nil, 0, err
		}
		reads = reads[:len(reads)-1] // the search stands for MayMatch, which plan puts last
	}
	for _, read := range reads {
		hits, counted, err := v.coveredBy(ctx, f, read)
		if _, raises := errors.AsType[*predicate.EvalError](err); raises { // the clauses may never ask that of the row
			hits, counted, err = v.coveredBy(ctx, f, conflict.Read{Expr: predicate.Lit(true)})
		}
		if err != nil {
			return nil, 0, err
		}
		found = unionOfMatches(found, hits)
		fileRows = max(fileRows, counted)
	}
	return found, fileRows, nil
}

// coveredBy is like candidates for one read.
func (v *View) coveredBy(ctx context.Context, f File, read conflict.Read) (hits []keys.Match, _ int64, _ error) {
	compiled, err := v.compile(read)
	if err != nil {
		return nil, 0, err
	}
	fileRows, err := v.eachHit(ctx, compiled, FilePart{Add: f.Add}, func(hit rows.Hit) error {
		hits = append(hits, keys.Match{Row: hit.Row, Key: keys.None}) // the clauses decide if it is unsure
		return nil
	})
	return hits, fileRows, err
}

// unionOfMatches merges two ascending lists. Of a row that both have, it keeps the first match.
func unionOfMatches(a, b []keys.Match) []keys.Match {
	if len(a) == 0 {
		return b
	}
	union := make([]keys.Match, 0, max(len(a), len(b)))
	for _, match := range a {
		for ; len(b) > 0 && b[0].Row <= match.Row; b = b[1:] {
			if b[0].Row < match.Row {
				union = append(union, b[0])
			}
		}
		union = append(union, match)
	}
	return append(union, b...)
}

// decide finds the clauses for the candidates of a file.
func (w *mergeWork) decide(ctx context.Context, v *View, f File, candidates []keys.Match, changes *fileChanges) error {
	if len(w.compiled.Columns) == 0 || len(candidates) == 0 {
		for some := range slices.Chunk(candidates, colstats.MaxBatchLen) {
			noColumns := array.NewRecordBatch(arrow.NewSchema(nil, nil), nil, int64(len(some)))
			if err := w.decideBatch(ctx, noColumns, some, changes); err != nil {
				return err
			}
		}
		return nil
	}
	o := datafile.ReadOptions{Allocator: w.o.Files.Allocator, Columns: w.compiled.Columns}
	return v.readMatches(ctx, f, candidates, o, func(batch *datafile.Rows, first int) error {
		return w.decideBatch(ctx, batch.RecordBatch, candidates[first:][:batch.NumRows()], changes)
	})
}

// decideBatch is like decide for some candidates, whose columns a batch has.
func (w *mergeWork) decideBatch(
	ctx context.Context, batch arrow.RecordBatch, candidates []keys.Match, changes *fileChanges,
) error {
	var keyOf []int32
	if w.search != nil {
		keyOf = make([]int32, len(candidates))
		for i, match := range candidates {
			keyOf[i] = match.Key
		}
	}
	d, err := w.compiled.Decide(ctx, batch, keyOf, func(pairs int) { w.x.progress.compared(ctx, pairs) })
	if err != nil {
		return err
	}
	if len(w.compiled.NotMatched) > 0 {
		changes.matches = changes.matches.Union(deletionvector.Of(d.Matches...))
	}
	for i, clause := range d.Clauses {
		if clause == nil {
			continue
		}
		changes.counts.count(clause.Action, d.Sources[i])
		if clause.Action == clauses.Delete {
			changes.deleted = append(changes.deleted, candidates[i].Row)
			continue
		}
		changes.updated = append(changes.updated, candidates[i].Row)
		changes.updates.add(clause, d.Sources[i])
	}
	return nil
}

func (w *mergeWork) insertRest(ctx context.Context, v *View, files []File, write batchSink) error {
	w.total = mergeCounts{}
	for _, f := range files {
		w.total.add(w.files[f.Key()].counts)
	}
	matches := func(yield func(int64) bool) {
		for _, f := range files {
			for match := range w.files[f.Key()].matches.All() {
				if !yield(match) {
					return
				}
			}
		}
	}
	return w.eachInserted(v, matches, func(inserted arrow.RecordBatch) error {
		w.total.inserted += inserted.NumRows()
		if w.DryRun {
			return ctx.Err()
		}
		return write(inserted)
	})
}
