package storedadds

import "github.com/deltaskip/deltaskip/action"

// A Measure has the identity of a file, and what counts toward the [Totals].
type Measure struct {
	Path    []byte // spelled as in the log
	Vector  []byte // unique id of the deletion vector; empty if there is none
	Bytes   int64
	Stats   []byte // JSON; it may lack everything but numRecords
	Deleted int64  // cardinality of the deletion vector
}

// MeasureOf returns the measure of an add.
func MeasureOf(add *action.Add) Measure {
	m := Measure{
		Path: []byte(add.Path), Vector: []byte(add.DeletionVector.UniqueID()),
		Bytes: add.Size, Stats: []byte(add.Stats),
	}
	if add.DeletionVector != nil {
		m.Deleted = add.DeletionVector.Cardinality
	}
	return m
}

// Totals are sums over the live files of a version.
type Totals struct {
	Files, Bytes int64
	Rows         int64 // without deleted rows; -1 if a file has no statistics
}
