package recompute

import (
	"context"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/verify"
)

// A batch is committed when it reaches one of these limits. They are generous, because each commit can fail a job of
// Spark.
const (
	maxBatchFiles = 10_000
	maxBatchBytes = 16 << 20 // of old and new statistics
	maxBatchAge   = time.Minute
)

// Options choose what [Table] repairs.
type Options struct {
	verify.Options
	Predicates []string // the texts of Where, for commitInfo
	DryRun     bool
	// Committed is called after each commit, with the number of files that have been repaired so far; may be nil.
	Committed func(version, repaired int64)
}

// A Result is the result of [Table].
type Result struct {
	*verify.Report

	Version  int64 // of the last commit; -1 if there is none
	Commits  int
	Repaired int64 // files; in a dry run, those that would be repaired
	Left     int64 // files that other writers have removed or changed meanwhile

	// Refused has the reason for each file that needs new statistics, and can't get them, by path.
	Refused map[string]error
}

// Table gives new statistics to the files of a snapshot that need them. t is the open table, and log is its log. After
// an error, the result has the commits so far, but no Report.
func Table(
	ctx context.Context, t *deltaskip.Table, log *deltalog.Log, s *deltalog.Snapshot, o Options,
) (Result, error) {
	r := &repair{Options: o, table: t, log: log, read: s, ids: rowIDs{snapshot: s}}
	r.result = Result{Version: -1, Refused: map[string]error{}}
	report, err := verify.Restate(ctx, s, o.Options, func(add *action.Add, stats string) error {
		return r.visit(ctx, add, stats)
	})
	if err == nil {
		err = r.commit(ctx)
	}
	if err != nil {
		return r.result, err
	}
	r.result.Report = report
	if o.DryRun {
		r.result.Repaired = report.Restated - int64(len(r.result.Refused))
	}
	return r.result, nil
}

// A repair is one call of [Table].
type repair struct {
	Options
	table *deltaskip.Table
	log   *deltalog.Log
	read  *deltalog.Snapshot // whose files are read
	ids   rowIDs

	batch  batch
	result Result
}

// visit takes a file into the batch if it has new statistics, and commits the batch when that is due.
func (r *repair) visit(ctx context.Context, add *action.Add, stats string) error {
	if stats != "" {
		refusal, err := r.ids.check(ctx, add, stats)
		if refusal == nil && r.DryRun { // otherwise each commit asks its own version
			refusal = strayRefusal(r.read, add)
		}
		switch {
		case err != nil:
			return err
		case refusal != nil:
			r.result.Refused[add.Path] = refusal
		case !r.DryRun:
			r.batch.add(add, stats)
		}
	}
	if !r.batch.isDue() {
		return nil
	}
	return r.commit(ctx)
}

// A restatement has the new statistics of a file.
type restatement struct {
	read  *action.Add
	stats string
}

// A batch has the files whose new statistics aren't committed yet. The zero value is empty.
type batch struct {
	files map[string]restatement // by path
	bytes int
	began time.Time
}

func (b *batch) add(add *action.Add, stats string) {
	if b.files == nil {
		b.files = map[string]restatement{}
		b.began = time.Now()
	}
	b.files[add.Path] = restatement{read: add, stats: stats}
	b.bytes += len(add.Stats) + len(stats)
}

func (b *batch) has(path string) bool { return b.files[path].read != nil }

// keepOnly drops the files that aren't among some adds, and returns their number.
func (b *batch) keepOnly(adds []*action.Add) (dropped int64) {
	kept := make(map[string]restatement, len(adds))
	for _, add := range adds {
		kept[add.Path] = b.files[add.Path]
	}
	dropped = int64(len(b.files) - len(kept))
	b.files = kept
	return dropped
}

func (b *batch) isDue() bool {
	isOld := len(b.files) > 0 && time.Since(b.began) >= maxBatchAge
	return isOld || len(b.files) >= maxBatchFiles || b.bytes >= maxBatchBytes
}
