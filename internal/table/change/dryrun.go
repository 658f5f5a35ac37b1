package change

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/marks"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A Trial is told what a real run would do.
type Trial interface {
	// Begin is called before the first files. If it is called again, the trial must forget the earlier files.
	Begin(v *View)
	// Visit gets some files that would lose rows, in any order. Their adds are only valid during the call.
	Visit(ctx context.Context, v *View, files []TriedFile) error
}

// A TriedFile is a file with the rows that would go.
type TriedFile struct {
	File
	Marks    Marks
	Rows     int64 // that would go
	LiveRows int64 // before the change; 0 if no row would go
}

// TryFile counts the marked rows of a file.
func TryFile(ctx context.Context, v *View, f File, marks Marks) (_ TriedFile, err error) {
	tried := TriedFile{File: f, Marks: marks, Rows: marks.Rows.Cardinality()}
	if !marks.All && tried.Rows == 0 {
		return tried, nil
	}
	tried.LiveRows, err = v.liveRows(ctx, f, marks)
	if marks.All {
		tried.Rows = tried.LiveRows
	}
	return tried, err
}

// IsRemoved reports whether no row would be left.
func (f TriedFile) IsRemoved() bool { return f.Rows == f.LiveRows }

// IsRewritten reports whether the other rows would be written again.
func (f TriedFile) IsRewritten(v *View) bool {
	return !f.IsRemoved() && !v.Txn.Metadata.Enabled("delta.enableDeletionVectors")
}

// markingActions returns the actions for a new deletion vector. Their text is no longer than in a real run.
func (f TriedFile) markingActions(now int64) (*action.Remove, *action.Add) {
	const uuidBytes = 20 // in Base85
	vector := &action.DeletionVector{
		StorageType: "u", PathOrInlineDV: strings.Repeat("0", uuidBytes), Offset: new(int32),
	}
	return marks.Actions(f.Add, vector, f.LiveRows+deletedRows(f.File), now)
}

// A dryRun is one attempt of a [Deletion] with a trial.
//
//	columns of adds ──┬── the log decides that the file goes whole ──┬──► Trial, and the checks of a commit
//	                  └── whole adds ──► find ───────────────────────┘
type dryRun struct {
	*execution
	trial Trial
	size  *live.CommitSize
	parts int // that were searched

	mu    sync.Mutex
	found map[action.Key]TriedFile // by the search, in the current part

	adds  []action.Add // scratch
	files []TriedFile  // scratch
}

// try is the attempt of a dry run.
func (x *execution) try(ctx context.Context, trial Trial) error {
	txn, _, err := x.beginReading(ctx)
	if err != nil {
		return err
	}
	if err := x.planFor(ctx, txn); err != nil {
		return err
	}
	if err := x.bindReads(); err != nil {
		return err
	}
	x.result.Version = txn.ReadVersion
	d := &dryRun{execution: x, trial: trial, found: map[action.Key]TriedFile{}}
	x.work = sparing{x.work, d}
	return x.Table.SiftFor(ctx, txn, x.plan.reads, fileindex.Sieve{
		Fields: storedadds.ReaderFields | storedadds.Tags | storedadds.Rows,
		Reset:  d.reset,
		Settle: func(b *fileindex.Batch) ([]int, error) { return d.settle(ctx, b) },
		Visit:  func(part []fileindex.Match) error { return d.searchPart(ctx, part) },
	})
}

func (d *dryRun) reset() {
	d.size = d.Table.NewCommitSize()
	d.trial.Begin(d.view)
}

// settle reports the files that a real run would remove without opening them, and returns the others. As in
// [View.confirmAll] and [View.fileRows], only partition values prove a match, and only a plausible count is used.
func (d *dryRun) settle(ctx context.Context, b *fileindex.Batch) (unsettled []int, _ error) {
	where, err := d.view.compile(d.plan.reads[0])
	if err != nil {
		return nil, err
	}
	d.adds = slices.Grow(d.adds[:0], b.Len)[:b.Len]
	d.files = d.files[:0]
	for i := range b.Len {
		rows := b.LiveRows(i)
		if where.readsData || b.Verdict(i) != vectorized.All || rows <= 0 {
			unsettled = append(unsettled, i)
			continue
		}
		b.Fill(&d.adds[i], i)
		file := File{Add: &d.adds[i], AllMatch: true}
		d.files = append(d.files, TriedFile{File: file, Marks: Marks{All: true}, Rows: rows, LiveRows: rows})
	}
	return unsettled, d.report(ctx, d.files)
}

// sparing is work that tells a dry run the rows which another one marks, and marks none.
type sparing struct {
	Work
	run *dryRun
}

func (s sparing) find(ctx context.Context, v *View, f File, _ *replacementBuffer) (Marks, error) {
	marks, err := s.Work.find(ctx, v, f, nil)
	if err != nil {
		return Marks{}, err
	}
	tried, err := TryFile(ctx, v, f, marks)
	s.run.mu.Lock()
	defer s.run.mu.Unlock()
	s.run.found[f.Key()] = tried
	return Marks{}, err
}

// searchPart searches files as a real run does, and reports each file that would lose rows.
func (d *dryRun) searchPart(ctx context.Context, matches []fileindex.Match) error {
	d.parts++
	if d.parts == 2 { // as in a real run, a commit that is too large is refused before most files are opened
		if err := d.checkRemoves(ctx); err != nil {
			return err
		}
	}
	part := live.FilesOf(matches)
	defer clear(d.found)
	if err := d.search(ctx, part, d.newProgress(part)); err != nil {
		return err
	}
	d.discardAll()
	d.proofs.forget()
	var changed []TriedFile
	for _, f := range part {
		if tried := d.found[f.Key()]; tried.Rows > 0 {
			changed = append(changed, tried)
		}
	}
	return d.report(ctx, changed)
}

// report tells the trial of some files, and checks a commit that changes them.
func (d *dryRun) report(ctx context.Context, files []TriedFile) error {
	if len(files) == 0 {
		return nil
	}
	if err := d.trial.Visit(ctx, d.view, files); err != nil {
		return err
	}
	together := checkedTogether
	if d.size.IsEmpty() { // a small table comes in one piece, and its check also finds a path that is there twice
		together = len(files)
	}
	for some := range slices.Chunk(files, together) {
		if err := d.check(ctx, some); err != nil {
			return err
		}
	}
	return nil
}

// checkedTogether is how many files a check gets, after the first. Its actions then stay in the processor's cache.
const checkedTogether = 512

// check counts the actions for some files, and validates a commit of their removes.
func (d *dryRun) check(ctx context.Context, files []TriedFile) error {
	const dataChange = true
	now := time.Now().UnixMilli()
	txn := *d.view.Txn
	txn.Actions = make([]action.Action, len(files))
	paths := make([]string, len(files))
	for i, f := range files {
		txn.Actions[i] = f.Removal(&now, dataChange)
		paths[i] = f.Path
		if f.IsRemoved() || f.IsRewritten(d.view) {
			d.size.AddFile(txn.Actions[i])
		} else {
			d.size.AddFile(f.markingActions(now))
		}
	}
	if err := d.size.Err(); err != nil {
		ofAllFiles := d.checkRemoves(ctx) // tells the user how far to raise the limit
		return cmp.Or(ofAllFiles, err)
	}
	txn.ConfirmPaths(paths...)
	return d.Table.Validate(ctx, &txn)
}

func (d *dryRun) checkRemoves(ctx context.Context) error {
	return d.Table.CheckRemoves(ctx, d.view.Txn, d.plan.reads)
}
