package conflict

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
)

// A rowCheck compares the rows of files to decide whether one winner and the loser can both commit, where the names and
// statistics of files leave that open. [Checker.against] creates one for each winner.
//
//	settle       which files did both sides change, or only move, so that both can commit?
//	   │           winner only moved rows ─┬─ Rearranged: the loser is not affected
//	   │                                   └─ Compaction: the loser's marks move to the compacted files
//	   │           loser is a compaction ──── Compaction: the winner's marks move to the loser's files
//	   │           both marked one file ───── RowLevel:   the loser marks the union
//	   ▼
//	addedRows    mode Exact:  did the winner add a row that the loser should have read?      called by checkAddedFiles
//	removedRow   RemovedRows: did the winner remove a row that the loser read?               called by checkRemovedFiles
//	   ▼
//	rebase       change the loser's actions as settled
//
// Nothing changes the loser before rebase, so the same loser can be checked against the winner again if reading a file
// fails. For [Checker.Explain], sharedFiles describes the files that both sides changed.
type rowCheck struct {
	c *Checker // has the options and the source of files
	t *candidate
	w *winner

	// files has those of the winner's files that this check has looked at: see file. A winner may have far more.
	files       map[dataFile]*changedFile
	settledAdds map[int64]bool // the winner's adds that are no conflict, by their index in the commit
	allAdds     bool           // all adds are settled, whatever settledAdds has

	// Input of rebase.
	edits map[dataFile]edit // by file of the loser
	// inherited has more rows that the files of edits lack, see candidate.inherited.
	inherited map[dataFile]*deletionvector.Vector
	moved     bool               // the winner only moved rows, and all of its files are settled
	kept      []*compactionGroup // the groups that remain if the loser is a compaction; nil means all
}

// A changedFile is a data file that the winner added, removed or both. A file is unclear unless replay and the loser
// agree that all of these actions are about the same file. An unclear file lifts no conflict.
type changedFile struct {
	path    dataFile
	add     *action.Add    // nil if there is none, or the file is unclear
	place   int64          // index of add in the commit
	remove  *action.Remove // likewise
	unclear error          // why the file is unclear, or nil

	settled bool      // its removal is no conflict
	clash   *Conflict // the conflict over rows that both sides changed, or nil
	note    string    // why the file isn't settled, if that was tried
}

// Reasons why a file is unclear.
var (
	errAmbiguous     = errors.New("the winner names the file twice")
	errOtherSpelling = errors.New("its path is spelled in two ways, so readers of the log see two files")
)

// settle finds the files that both sides can change. An error is about the context or the winner's commit.
func (r *rowCheck) settle(ctx context.Context) (err error) {
	if len(r.w.Removes) == 0 || !r.enabled() {
		return nil
	}
	o := &r.c.o
	r.settledAdds, r.edits = map[int64]bool{}, map[dataFile]edit{}
	removed := r.knownRemoved()
	rearranges := (o.Rearranged || o.Compaction) && r.onlyRearranges()
	if rearranges {
		if rearranges, err = r.c.tookEffect(ctx, r.t, r.w); err != nil {
			return err
		}
	}
	switch {
	case o.Rearranged && rearranges && r.unaffected(removed):
		r.settleAll()
	case o.Compaction && rearranges && r.t.compacted == nil:
		err = r.followCompaction(ctx, removed)
	case r.t.compacted != nil:
		err = r.keepCompaction(ctx, removed)
	}
	if err == nil && o.RowLevel && !r.moved {
		err = r.mergeMarks(ctx, removed)
	}
	return err
}

// enabled reports whether any option compares the rows of the two sides.
func (r *rowCheck) enabled() bool {
	o := &r.c.o
	return !r.t.blind && (o.RowLevel || o.RemovedRows || o.Rearranged || o.Compaction || r.c.partial)
}

// file returns what the winner did to a data file, or nil if it neither added nor removed the file.
func (r *rowCheck) file(path dataFile) *changedFile {
	if f := r.files[path]; f != nil {
		return f
	}
	added := r.w.addedFiles()
	place, adds := added.byFile[path]
	f := &changedFile{path: path, place: int64(place), remove: r.w.removeOf(path), unclear: added.unclear[path]}
	if !adds && f.remove == nil {
		return nil
	}
	if adds && f.unclear == nil {
		f.add, f.unclear = r.w.Add(place)
	}
	if f.unclear == nil && !r.t.agreesOn(f) {
		f.unclear = errOtherSpelling
	}
	if f.unclear != nil {
		f.add, f.remove = nil, nil
	}
	put(&r.files, path, f)
	return f
}

// knownRemoved returns the files that the winner removed and that the loser knows, in the order of the commit.
func (r *rowCheck) knownRemoved() []*changedFile { return r.known(r.w.removedFiles().byFile) }

// known returns the files in one of the winner's indexes that the loser knows, in the order of the commit.
func (r *rowCheck) known(index map[dataFile]int) (files []*changedFile) {
	for _, path := range r.t.knownAmong(index) {
		files = append(files, r.file(path))
	}
	return files
}

// unclearFiles returns all files of the winner that are unclear. A file may occur twice.
func (r *rowCheck) unclearFiles() []dataFile {
	added := r.w.addedFiles()
	unclear := slices.Collect(maps.Keys(added.unclear))
	for _, f := range slices.Concat(r.known(added.byFile), r.knownRemoved()) {
		if f.unclear != nil {
			unclear = append(unclear, f.path)
		}
	}
	return unclear
}

// agreesOn reports whether the winner's actions spell a file as the loser does.
func (t *candidate) agreesOn(f *changedFile) bool {
	return (f.add == nil || t.spells(f.path, f.add.Path)) && (f.remove == nil || t.spells(f.path, f.remove.Path))
}

// spells reports whether replay treats path as the file that the loser knows. It returns true for files that the loser
// doesn't know.
func (t *candidate) spells(file dataFile, path string) bool {
	if t.read.split[file] {
		return false
	}
	if r := t.read.removes.get(file); r != nil && !sameLogFile(r.Path, path) {
		return false
	}
	f := t.read.files[file]
	return f == nil || sameLogFile(f.Path, path)
}

// settleFile records that the winner's changes to a file are no conflict.
func (r *rowCheck) settleFile(f *changedFile) {
	f.settled = true
	if f.add != nil {
		r.settledAdds[f.place] = true
	}
}

// settleAll settles all files of a winner that only moved rows.
func (r *rowCheck) settleAll() {
	r.allAdds = true
	r.moved = true
}

// unsettledAdds returns how many of the winner's adds may be a conflict.
func (r *rowCheck) unsettledAdds() int {
	if r.allAdds {
		return 0
	}
	return r.w.NumAdds() - len(r.settledAdds)
}

// isUnsettled reports whether a remove of the winner may be a conflict.
func (r *rowCheck) isUnsettled(removed *action.Remove) bool {
	f := r.files[dataFileOf(removed.Path)]
	return !r.moved && (f == nil || !f.settled)
}

// unsettled records why a file is not settled, unless the context has ended.
func (r *rowCheck) unsettled(ctx context.Context, f *changedFile, err error) error {
	if ctx.Err() == nil {
		f.note = err.Error()
	}
	return ctx.Err()
}

// annotate completes a conflict over a file: it adds whether the winner only marked rows of the file, and why the file
// is not settled.
func (r *rowCheck) annotate(err error) error {
	c, ok := errors.AsType[*Conflict](err)
	if !ok {
		return err
	}
	path := dataFileOf(c.Path)
	c.Marked = r.w.onlyMarks(path)
	if f := r.files[path]; f != nil && c.Note == "" && c.Kind == ConcurrentAppend {
		c.Note = f.note
	}
	return err
}

// count returns how many file actions of the winner are settled.
func (r *rowCheck) count() int {
	n := r.w.NumAdds() - r.unsettledAdds()
	if r.moved {
		return n + len(r.w.Removes)
	}
	for _, f := range r.files {
		if f.settled && f.remove != nil {
			n++
		}
	}
	return n
}

// vector reads a deletion vector of the table.
func (r *rowCheck) vector(ctx context.Context, d *action.DeletionVector) (*deletionvector.Vector, error) {
	if v := r.t.unwritten[d.UniqueID()]; v != nil {
		return v, nil
	}
	return r.c.source().Vector(r.t.reading(ctx, vectorsRef(d)), d, -1)
}

// ownVector returns the rows that a file lacks after the loser's commit, which adds the file.
func (r *rowCheck) ownVector(ctx context.Context, path dataFile) (*deletionvector.Vector, error) {
	if _, ok := r.t.vectors[path]; ok {
		return r.t.deleted(path), nil
	}
	return r.vector(ctx, r.t.read.adds.get(path).DeletionVector)
}

// rebase changes the loser's actions as settled.
func (r *rowCheck) rebase() {
	if !r.enabled() {
		return
	}
	r.noteUnseen()
	if r.moved {
		r.readMoved()
	}
	if len(r.edits) > 0 {
		r.edit()
	}
	if r.kept != nil {
		r.t.compacted, r.t.sources = r.kept, nil
		files := []CompactedFile{}
		for _, g := range r.kept {
			if g.sorting == nil {
				files = append(files, g.CompactedFile)
			}
		}
		RecordCompaction(r.t.info, files)
	}
}

// readMoved updates the files that the loser has read. If the loser read any of the files that the winner compacted, it
// counts as having read the files that contain their rows now.
//
// Inferred read files leave out those that the loser removes. A compaction moves all rows of such a file to one that
// the loser then changes. But a sorting may move some of them to other files, so there it counts as read.
func (r *rowCheck) readMoved() {
	sorts := hasSortings(r.w.Info)
	wasRead := func(f *changedFile) bool { return sorts || r.t.read.files[f.path] != nil }
	if !slices.ContainsFunc(r.knownRemoved(), wasRead) {
		return
	}
	for path, place := range r.w.addedFiles().byFile {
		file := &ReadFile{Path: string(path)} // an add that can't be parsed still counts as read
		if a, err := r.w.Add(place); err == nil {
			file.Path, file.PartitionValues = a.Path, a.PartitionValues
		}
		put(&r.t.read.files, path, file)
	}
}

// unseenFiles are the files with rows that the loser has not seen and did not have to see. These are files of winners
// whose adds don't count, and the files that such rows move to. If a winner whose adds count writes such a file again,
// it commits the rows before the loser.
//
// Each element of the list is the effect of one winner, and shares that winner's index instead of copying its files.
// The list is immutable. nil has no files.
type unseenFiles struct {
	except map[dataFile]bool // whether these files are unseen, whatever the other fields say
	added  map[dataFile]int  // the winner's added files
	unseen bool              // whether they are unseen
	before *unseenFiles      // decides about all other files

	length int // of the list from here on
	files  int // entries in the maps of the list
	walked int // about how many elements lookups have visited since the list began
}

// account completes the new head of a list, after its winner needed some lookups. Once lookups have cost more than
// copying the files would, it returns a list of one element instead.
func (u *unseenFiles) account(lookups int) *unseenFiles {
	before := cmp.Or(u.before, &unseenFiles{})
	u.length = before.length + 1
	u.files = before.files + len(u.except) + len(u.added)
	u.walked = before.walked + lookups*before.length
	if u.walked <= u.files {
		return u
	}
	flat := &unseenFiles{except: map[dataFile]bool{}, length: 1}
	u.addTo(flat.except)
	maps.DeleteFunc(flat.except, func(_ dataFile, unseen bool) bool { return !unseen })
	flat.files = len(flat.except)
	return flat
}

// addTo enters for each file of the list whether it is unseen.
func (u *unseenFiles) addTo(files map[dataFile]bool) {
	if u == nil {
		return
	}
	u.before.addTo(files)
	for file := range u.added {
		files[file] = u.unseen
	}
	maps.Copy(files, u.except)
}

// has reports whether a file is unseen.
func (u *unseenFiles) has(file dataFile) bool {
	for ; u != nil; u = u.before {
		if unseen, ok := u.except[file]; ok {
			return unseen
		}
		if _, ok := u.added[file]; ok {
			return u.unseen
		}
	}
	return false
}

// noteUnseen adds the winner's effect to the loser's unseen files.
func (r *rowCheck) noteUnseen() {
	t, w := r.t, r.w
	counted := t.countsAdds(w)
	if t.unseen == nil && len(w.Removes) == 0 && counted {
		return // the loser has been compared with every row
	}
	now := &unseenFiles{before: t.unseen}
	if w.NumAdds() > 0 && !w.isBackfill() && !w.isUnbackfill() {
		now.added = w.addedFiles().byFile
		now.unseen = !counted
	}
	if r.moved {
		now.unseen = r.removesUnseen()
	}
	if t.unseen != nil || now.unseen {
		r.eachMarked(func(file dataFile) { put(&now.except, file, t.unseen.has(file)) })
	}
	for _, file := range r.unclearFiles() {
		put(&now.except, file, true)
	}
	if t.unseen != nil || now.unseen || len(now.except) > 0 {
		t.unseen = now.account(len(r.files))
	}
}

// removesUnseen reports whether the winner removed an unseen file.
func (r *rowCheck) removesUnseen() bool {
	removed := r.w.removedFiles().byFile
	for u := r.t.unseen; u != nil; u = u.before {
		for file := range inBoth(removed, u.except) {
			if r.t.unseen.has(file) {
				return true
			}
		}
		for file := range inBoth(removed, u.added) {
			if r.t.unseen.has(file) {
				return true
			}
		}
	}
	return false
}

// eachMarked calls fn for the settled files that the winner removed and added again. They have no new rows.
func (r *rowCheck) eachMarked(fn func(dataFile)) {
	if r.moved {
		for file := range inBoth(r.w.removedFiles().byFile, r.w.addedFiles().byFile) {
			fn(file)
		}
		return
	}
	for _, f := range r.files {
		if f.add != nil && r.settledAdds[f.place] {
			fn(f.path)
		}
	}
}
