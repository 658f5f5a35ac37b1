package conflict

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/engine/fileindex"
)

// Scanned reports a selection of files that had to scan the checkpoint or the log, because the index couldn't answer it
// from memory. The result is the same, but in a large table it may take far longer. Selections that share a scan are
// each reported. The first read of a column isn't.
type Scanned struct {
	Version int64 // whose files were selected
	// Reason is one of these, and more may be added:
	//
	//	memory      a column, the checkpoint or the adds since then exceed the limit, such as IndexOptions.MaxBytes
	//	oldVersion  the index no longer has the files of the version
	//	checkpoint  the checkpoint is unreadable, or may have wrong files
	//	closed      the index is closed
	//	failure     anything else, such as a replaced log
	Reason   string
	Duration time.Duration // including the wait for other scans
}

func (Scanned) event() {}

// String says what happened, and what to do if there is a remedy.
func (e Scanned) String() string {
	text := fmt.Sprintf("a selection of files has scanned version %d, ", e.Version)
	switch e.Reason {
	case fileindex.ReasonMemory:
		return text + "because the index lacks memory: raise IndexOptions.MaxBytes, or MaxFileBytes of a table"
	case fileindex.ReasonOldVersion:
		return text + "because the index no longer has it: select files soon after Begin"
	case fileindex.ReasonCheckpoint:
		return text + "because the checkpoint is unreadable, or may have wrong files: write a new one"
	case fileindex.ReasonClosed:
		return text + "because the index is closed"
	}
	return text + "because the index has failed to answer"
}

// scanReporter returns what an index does with the report of a scan.
func (o IndexOptions) scanReporter() func(context.Context, fileindex.ScanReport) {
	var warning sync.Once
	return func(ctx context.Context, r fileindex.ScanReport) {
		switch {
		case o.Observer != nil:
			o.Observer.Observe(ctx, Scanned(r))
		case r.Reason == fileindex.ReasonMemory && o.MaxBytes >= 0:
			warning.Do(func() { slog.WarnContext(ctx, "conflict: "+Scanned(r).String()) })
		}
	}
}
