package deltalog

import (
	"context"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore"
)

// earlyCommitActions is the number of actions from which a checkpoint's own commit may well exceed smallCommit. It assumes
// about 1 KB for each action.
const earlyCommitActions = 1000

// An earlyCommit is the commit of a hint's version, opened while the log is being listed.
//
// A snapshot of that version needs the commitInfo. A large commit takes one round trip to open and another to read. Only the
// listing shows whether the commit is large and the newest, so the request is often wasted. It transfers no contents.
type earlyCommit struct {
	name   string
	opened chan logstore.File // gets the file unless opening fails, and is closed
	cancel context.CancelFunc
}

// openCommitEarly starts to open a hint's commit for a snapshot of a version, or of the newest version if it is nil. It
// returns nil if that is unlikely to save time. The caller must call discard in the end.
func (l *Log) openCommitEarly(ctx context.Context, h hint, version *int64) *earlyCommit {
	_, distant := l.store.(logstore.TailOpener)
	if !distant || h.actions < earlyCommitActions || version != nil && *version != h.version {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	e := &earlyCommit{CommitName(h.version), make(chan logstore.File, 1), cancel}
	go func() {
		defer close(e.opened)
		if f, err := l.store.Open(ctx, e.name); err == nil { // after an error, headInfo tries again
			e.opened <- f
		}
	}()
	return e
}

// discard cancels the request, and closes the file unless headInfo has taken it. e may be nil.
func (e *earlyCommit) discard() {
	if e == nil {
		return
	}
	e.cancel()
	if f, ok := <-e.opened; ok {
		f.Close()
	}
}

// headInfo is like info, but uses the early commit if that saves a round trip. early may be nil.
func (l *Log) headInfo(ctx context.Context, c CommitFile, early *earlyCommit) (*action.CommitInfo, error) {
	if early == nil || early.name != c.Entry.Name || c.Entry.Size <= smallCommit {
		return l.info(ctx, c)
	}
	stop := context.AfterFunc(ctx, early.cancel)
	defer stop()
	if f, ok := <-early.opened; ok {
		defer f.Close()
		if f.Size() == c.Entry.Size { // otherwise the commit was replaced during the listing
			return l.readInfo(c, logstore.NewReader(f))
		}
	}
	return l.info(ctx, c)
}
