package conflict

import (
	"cmp"
	"maps"
)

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

// noticeUnseen adds the winner's effect to the loser's unseen files.
func (r *rowCheck) noticeUnseen() {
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
