package conflict

import (
	"maps"
	"slices"
)

// A fileMap has a transaction's adds, or its removes, by data file. Most small transactions have one of each at most,
// which needs no hash table. The zero fileMap is empty.
type fileMap[A any] struct {
	onlyFile dataFile
	only     *A              // nil if there is no entry, or if many is in use
	many     map[dataFile]*A // nil while there is room for only one entry
}

// reserve makes room in an empty fileMap. A growing hash table would hash each path several times.
func (m *fileMap[A]) reserve(entries int) {
	if entries > 1 {
		m.many = make(map[dataFile]*A, entries)
	}
}

// get returns the action for a file, or nil.
func (m *fileMap[A]) get(file dataFile) *A {
	if m.only != nil && m.onlyFile == file {
		return m.only
	}
	return m.many[file]
}

// set adds or replaces the action for a file. a must not be nil.
func (m *fileMap[A]) set(file dataFile, a *A) {
	switch {
	case m.many != nil:
		m.many[file] = a
	case m.only == nil || m.onlyFile == file:
		*m = fileMap[A]{onlyFile: file, only: a}
	default:
		*m = fileMap[A]{many: map[dataFile]*A{m.onlyFile: m.only, file: a}}
	}
}

func (m *fileMap[A]) delete(file dataFile) {
	if m.onlyFile == file {
		m.only = nil
	}
	delete(m.many, file)
}

func (m *fileMap[A]) len() int {
	if m.only != nil {
		return 1
	}
	return len(m.many)
}

// all yields the entries in any order.
func (m *fileMap[A]) all(yield func(dataFile, *A) bool) {
	if m.only != nil {
		yield(m.onlyFile, m.only)
		return
	}
	maps.All(m.many)(yield)
}

// appendCommon appends the files that an index has, too.
func (m *fileMap[A]) appendCommon(dst []dataFile, index map[dataFile]int) []dataFile {
	if _, common := index[m.onlyFile]; common && m.only != nil {
		return append(dst, m.onlyFile)
	}
	return slices.AppendSeq(dst, inBoth(index, m.many))
}

func (m *fileMap[A]) clone() fileMap[A] {
	c := *m
	c.many = maps.Clone(m.many)
	return c
}
