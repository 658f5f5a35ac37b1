package colstats

// This file has what a reader needs to narrow a batch step by step, and to name the files that are left.

// Take returns the facts of some files, without paths and whole adds. The rows ascend. The result doesn't retain b.
func (b *Batch) Take(rows []int) *Batch {
	files := make([]uint16, len(rows))
	for i, row := range rows {
		files[i] = uint16(row)
	}
	t := &Batch{layout: b.layout, n: len(rows), facts: make([]*Encoded, len(b.facts)), mem: b.mem}
	t.refs.Store(1)
	for i, e := range b.facts {
		t.facts[i] = e.taken(b.mem, files)
	}
	return t
}

// WithFiles returns the same facts with the Path, LatePaths and LateLines of files, as NewBatch would take them. The
// result doesn't retain b.
func (b *Batch) WithFiles(files *Raw) *Batch {
	named := &Batch{
		layout: b.layout, n: b.n, paths: files.Path, late: files.LatePaths, lines: files.LateLines,
		facts: make([]*Encoded, len(b.facts)), mem: b.mem,
	}
	named.refs.Store(1)
	if named.paths != nil {
		named.paths.Retain()
	}
	for i, e := range b.facts {
		named.facts[i] = e.retained()
	}
	return named
}
