package strays

// A View is what a record knows of the commits between a checkpoint and a version. The zero View knows nothing.
type View struct {
	record  *Record
	commits Range
	// isEarly means that the checkpoint may be younger than a list of the version's files that a program has made.
	isEarly bool
	// hasCheckpointer means that the first commit is that of the checkpoint, and must be trusted.
	hasCheckpointer bool
}

// IsZero reports whether v is the zero View.
func (v View) IsZero() bool { return v.record == nil }

// Commits returns the versions whose removes matter.
func (v View) Commits() Range { return v.commits }

// ForOwnList returns the view for a program that has listed the files itself, at an unknown time. If that may have been
// before the checkpoint, then the list may have files that the checkpoint has dropped. So the view is complete only if
// the checkpoint has ended no entries, and its commit is from a trusted writer.
func (v View) ForOwnList() View {
	if v.isEarly {
		v.commits.First--
		v.isEarly = false
		v.hasCheckpointer = true
	}
	return v
}

// IsComplete reports whether [View.Remover] finds each file that a remove has missed.
func (v View) IsComplete() bool {
	if v.record == nil {
		return false
	}
	v.record.mu.Lock()
	defer v.record.mu.Unlock()
	if v.hasCheckpointer && !v.record.trusted.hasAll(Range{v.commits.First, v.commits.First}) {
		return false
	}
	return v.record.covers(v.commits)
}

// Unread returns the first commit that the view lacks. It returns false if reading commits can't complete the view.
func (v View) Unread() (version int64, helps bool) {
	v.record.mu.Lock()
	defer v.record.mu.Unlock()
	version = v.record.seen.firstMissing(v.commits)
	return version, v.commits.has(version) && v.record.forgotten < v.commits.First
}

// HasSeen reports whether the view has a commit.
func (v View) HasSeen(version int64) bool {
	v.record.mu.Lock()
	defer v.record.mu.Unlock()
	return v.record.seen.hasAll(Range{version, version})
}

// IsEmpty reports whether [View.Remover] finds no file at all.
func (v View) IsEmpty() bool { return v.record == nil || v.record.len() == 0 }

// Remover returns the version of a remove that names the data file, but not this file. If the table has the file, the
// remove is stray.
func (v View) Remover(file File) (version int64, found bool) {
	if v.record == nil {
		return 0, false
	}
	v.record.mu.Lock()
	defer v.record.mu.Unlock()
	e, found := v.record.entries[file.Data]
	return e.version, found && e.key != file.Key && v.commits.has(e.version)
}
