package base

import (
	"context"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/conflict"
)

// figures is an observer that keeps the last events about rows. A command does its main work last, after any preview
// or dry run.
type figures struct {
	query      atomic.Pointer[conflict.Queried]
	change     atomic.Pointer[conflict.Changed]
	compaction atomic.Pointer[conflict.Compacted]
}

func (f *figures) Observe(_ context.Context, event conflict.Event) {
	switch e := event.(type) {
	case conflict.Queried:
		f.query.Store(&e)
	case conflict.Changed:
		f.change.Store(&e)
	case conflict.Compacted:
		if !e.Automatic {
			f.compaction.Store(&e)
		}
	}
}

// ChangeJSON tells what a change of rows took. [conflict.Changed] explains the fields.
type ChangeJSON struct {
	FilesSearched  int     `json:"filesSearched"`
	FilesAdded     int     `json:"filesAdded"`
	FilesRemoved   int     `json:"filesRemoved"`
	FilesRewritten int     `json:"filesRewritten"`
	FilesMarked    int     `json:"filesMarked"`
	BytesAdded     int64   `json:"bytesAdded"`
	BytesRemoved   int64   `json:"bytesRemoved"`
	Attempts       int     `json:"attempts"`
	Seconds        float64 `json:"seconds"`
}

// LastChange returns the figures of the table's last change of rows, or nil if there was none.
func (t *Writable) LastChange() *ChangeJSON {
	e := t.figures.change.Load()
	if e == nil {
		return nil
	}
	return &ChangeJSON{
		FilesSearched:  e.FilesSearched,
		FilesAdded:     e.FilesAdded,
		FilesRemoved:   e.FilesRemoved,
		FilesRewritten: e.FilesRewritten,
		FilesMarked:    e.FilesMarked,
		BytesAdded:     e.BytesAdded,
		BytesRemoved:   e.BytesRemoved,
		Attempts:       e.Attempts,
		Seconds:        e.Duration.Seconds(),
	}
}

// CompactionSeconds returns how long the table's last call of Compact took, or 0 if there was none.
func (t *Writable) CompactionSeconds() float64 {
	if e := t.figures.compaction.Load(); e != nil {
		return e.Duration.Seconds()
	}
	return 0
}

// queryJSON tells what a query took. [conflict.Queried] explains the fields.
type queryJSON struct {
	Files   int64   `json:"files"`
	Rows    int64   `json:"rows"`
	Bytes   int64   `json:"bytes"`
	Seconds float64 `json:"seconds"`
}

// NoteQuery prints the figures of the table's last query, if it has succeeded and the user has asked for JSON. They go
// to standard error, because each line of the output is a row.
func (a *App) NoteQuery(t *Writable) {
	e := t.figures.query.Load()
	if e == nil || e.Failure != "" || !a.asJSON {
		return
	}
	line := struct {
		Work queryJSON `json:"work"`
	}{queryJSON{Files: e.Files, Rows: e.Rows, Bytes: e.Bytes, Seconds: e.Duration.Seconds()}}
	_ = PrintJSON(a.Stderr, line) // there is no other place to report to
}
