package conflict

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/run/labels"
)

// Scanned reports a selection of files that had to scan the checkpoint or the log, because the index couldn't answer it
// from memory. The result is the same, but in a large table it may take far longer. Selections that share a scan are
// each reported. The first read of a column isn't.
//
// Checkers and committers report it to Options.Observer for each step whose cost grows with the table.
type Scanned struct {
	Version int64 // that was scanned
	// Reason is one of these, and more may be added:
	//
	//	memory      a column, the checkpoint or the adds since then exceed the limit, such as IndexOptions.MaxBytes
	//	oldVersion  the index no longer has the files of the version
	//	checkpoint  the checkpoint is unreadable, or may have wrong files
	//	closed      the index is closed
	//	failure     anything else, such as a replaced log
	//
	// A check or a commit has one of these:
	//
	//	paths       a path can be spelled in several ways, and no selection has returned it
	//	readFiles   the transaction has Reads, but no ReadFiles
	//	adds        the transaction doesn't show what its files had before: rows, deletion vectors or row ids
	//	state       the transaction lacks the batches or the metadata of its read version
	Reason   string
	Duration time.Duration // including the wait for other scans
}

func (Scanned) event() {}

// The reasons of checks and commits.
const (
	reasonPaths     = "paths"
	reasonReadFiles = "readFiles"
	reasonAdds      = "adds"
	reasonState     = "state"
)

// purposes completes the text of each of these.
var purposes = map[string]string{
	reasonPaths:     "to see how the log spells paths: take the files from SelectFiles or BeginWhere",
	reasonReadFiles: "to find the files that were read: set ReadFiles, as SelectFiles and BeginWhere do",
	reasonAdds:      "to look up existing files: set ReadFiles, use Add.Removal, and name a compaction OPTIMIZE",
	reasonState:     "to look up its batches or its metadata: begin each transaction with an Index",
}

// reportScan reports a step of a check or a commit that has scanned a version.
func (c *Checker) reportScan(ctx context.Context, version int64, reason string, began time.Time) {
	c.observe(ctx, Scanned{Version: version, Reason: reason, Duration: time.Since(began)})
}

// String says what happened, and what to do if there is a remedy.
func (e Scanned) String() string {
	if purpose, ok := purposes[e.Reason]; ok {
		return fmt.Sprintf("a transaction has scanned version %d %s", e.Version, purpose)
	}
	text := fmt.Sprintf("a selection of files has scanned version %d, ", e.Version)
	switch e.Reason {
	case fileindex.ReasonMemory:
		return text + "because the index lacks memory: raise IndexOptions.MaxBytes, or MaxFileBytes of a table, " +
			"or set a larger SharedLimit"
	case fileindex.ReasonOldVersion:
		return text + "because the index no longer has it: select files soon after Begin"
	case fileindex.ReasonCheckpoint:
		return text + "because the checkpoint is unreadable, or may have wrong files: write a new one"
	case fileindex.ReasonClosed:
		return text + "because the index is closed"
	}
	return text + "because the index has failed to answer"
}

// warn logs advice for the operator. It is no event, because an observer would ignore a kind that it doesn't know.
func (x *Index) warn(text string) {
	table := &x.log.SharedState().Label
	labels.Logger(table.Output(), cmp.Or(x.name, table.Name()), x.Head().Metadata).Warn("conflict: " + text)
}

// scanReporter returns what an index does with the report of a scan.
func (o IndexOptions) scanReporter(log *deltalog.Log) func(context.Context, fileindex.ScanReport) {
	var warning sync.Once
	return func(ctx context.Context, r fileindex.ScanReport) {
		table := &log.SharedState().Label
		ctx = labels.WithName(ctx, table.Name())
		switch {
		case o.Observer != nil:
			notify(ctx, table, o.Observer, Scanned(r))
		case r.Reason == fileindex.ReasonMemory && o.MaxBytes >= 0:
			warning.Do(func() {
				labels.Logger(table.Output(), labels.Name(ctx), nil).WarnContext(ctx, "conflict: "+Scanned(r).String())
			})
		}
	}
}
