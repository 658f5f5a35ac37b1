package deltalog

import (
	"context"
	"encoding/json"
	"errors"
	"iter"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

// A HistoryEntry describes one commit, like a row of Spark's DESCRIBE HISTORY. What its writer left out is empty.
type HistoryEntry struct {
	Version int64
	// Time is the in-commit timestamp, from the version on that last enabled these, unless they are off now. Otherwise
	// it is the time of the commit's file, changed if necessary so that times strictly increase. [Log.VersionAt] uses
	// the same times.
	Time         time.Time
	Operation    string            // such as "WRITE" or "MERGE"
	Parameters   map[string]string // lists and maps are JSON
	Metrics      map[string]string // such as "numOutputRows"; most are whole numbers
	Engine       string
	UserMetadata string
	Info         *action.CommitInfo // all that the writer recorded; never nil
}

// commitsAhead is how many commits History and WalkTable request at once.
const commitsAhead = 16

// History yields the commits that the log still has, from the newest to the oldest. If another table takes the place of
// this one meanwhile, the error matches [ErrReplaced]. Iteration stops at the first error.
func (l *Log) History(ctx context.Context) iter.Seq2[HistoryEntry, error] {
	return func(yield func(HistoryEntry, error) bool) {
		if err := l.history(ctx, func(e HistoryEntry) bool { return yield(e, nil) }); err != nil {
			yield(HistoryEntry{}, err)
		}
	}
}

func (l *Log) history(ctx context.Context, yield func(HistoryEntry) bool) error {
	newest, err := l.headIfReadable(ctx)
	if err != nil {
		return err
	}
	ls, err := l.list(ctx, 0)
	if err != nil {
		return err
	}
	if len(ls.commits)+len(ls.checkpoints) == 0 {
		return ErrNoTable
	}
	line, _ := timelineOf(newest) // wrong properties must not hide the commit that set them
	times := ls.times(ls.commits)
	backward := func(context.Context) iter.Seq2[int, error] {
		return func(yield func(int, error) bool) {
			for i := len(ls.commits) - 1; i >= 0 && yield(i, nil); i-- {
			}
		}
	}
	// read returns nil for a commit that has been cleaned up since the listing.
	read := func(ctx context.Context, i int) (*HistoryEntry, error) {
		file := ls.commits[i]
		info, entry, err := l.infoAndEntry(ctx, file)
		gone := errors.Is(err, logstore.ErrNotFound)
		if err != nil && !gone {
			return nil, err
		}
		if newest != nil && (gone || !ledger.SameEntry(entry, file.Entry)) {
			if err := l.CheckNotReplaced(ctx, newest); err != nil {
				return nil, err
			}
		}
		if gone {
			return nil, nil
		}
		return describe(file.Version, info, line.timeOf(file.Version, info, times[i])), nil
	}
	for e, err := range ordered.Map(ctx, commitsAhead, backward, read, nil) {
		if err != nil || e != nil && !yield(*e) {
			return err
		}
	}
	return nil
}

func describe(version int64, info *action.CommitInfo, at time.Time) *HistoryEntry {
	if info == nil {
		info = &action.CommitInfo{}
	}
	e := &HistoryEntry{
		Version: version, Time: at, Operation: info.Operation(),
		Parameters: info.OperationParameters(), Metrics: info.OperationMetrics(), Engine: info.EngineInfo(), Info: info,
	}
	_ = json.Unmarshal(info.Get("userMetadata"), &e.UserMetadata) // stays empty unless it is a string
	return e
}
