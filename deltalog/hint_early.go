package deltalog

import (
	"context"
	"io"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// An earlyOpen is a file, or the files of a checkpoint, opened while the log is being listed because a hint names them.
// That saves a round trip if the listing confirms the hint. A nil earlyOpen has opened nothing.
type earlyOpen[T io.Closer] struct {
	names  []string
	cancel context.CancelFunc // ends the context that opens the files
	opened chan struct{}      // closed when value and err are set
	value  T
	err    error
	taken  bool
}

// openEarly starts to open files. The caller must call discard in the end.
func openEarly[T io.Closer](ctx context.Context, names []string, open func(context.Context) (T, error)) *earlyOpen[T] {
	e := &earlyOpen[T]{names: names, opened: make(chan struct{})}
	ctx, e.cancel = context.WithCancel(ctx)
	go func() {
		defer close(e.opened)
		e.value, e.err = open(ctx)
	}()
	return e
}

// has reports whether these files were opened early, and have not been taken.
func (e *earlyOpen[T]) has(names ...string) bool {
	return e != nil && !e.taken && slices.Equal(names, e.names)
}

// take waits for the files and hands them over. On success, the caller must call release to end their context.
func (e *earlyOpen[T]) take() (value T, release context.CancelFunc, err error) {
	<-e.opened
	e.taken = true
	if e.err != nil {
		e.cancel()
	}
	return e.value, e.cancel, e.err
}

// discard cancels the requests and closes the files, unless they were taken.
func (e *earlyOpen[T]) discard() {
	if e == nil || e.taken {
		return
	}
	e.cancel()
	if <-e.opened; e.err == nil {
		e.value.Close()
	}
}

// openCheckpointEarly starts to open a hint's checkpoint.
func (l *Log) openCheckpointEarly(ctx context.Context, h hint) *earlyOpen[*checkpoint.Checkpoint] {
	if h.names == nil {
		return nil
	}
	return openEarly(ctx, h.names, func(ctx context.Context) (*checkpoint.Checkpoint, error) {
		return checkpoint.Open(ctx, l.cached(), h.names, l.o.Checkpoint)
	})
}

// openCheckpoint opens a checkpoint, or takes over the one that has been opened early.
func (l *Log) openCheckpoint(
	ctx context.Context, set checkpointSet, hinted *earlyOpen[*checkpoint.Checkpoint],
) (*checkpoint.Checkpoint, error) {
	if !hinted.has(set.names...) {
		return checkpoint.Open(caching.Listed(ctx, set.entries...), l.cached(), set.names, l.o.Checkpoint)
	}
	c, release, err := hinted.take()
	release() // a checkpoint outlives the context that opened it
	return c, err
}

// earlyCommitActions is the number of actions from which a checkpoint's own commit may well exceed smallCommit. It
// assumes about 1 KB for each action.
const earlyCommitActions = 1000

// openCommitEarly starts to open a hint's commit for a snapshot of a version, or of the newest version if it is nil. It
// returns nil if that is unlikely to save time.
//
// A snapshot of that version needs the commitInfo. A large commit takes one round trip to open and another to read.
// Only the listing shows whether the commit is large and the newest, so the request is often wasted. It transfers no
// contents.
func (l *Log) openCommitEarly(ctx context.Context, h hint, version *int64) *earlyOpen[logstore.File] {
	if !storekind.IsRemote(l.store) || h.actions < earlyCommitActions || version != nil && *version != h.version {
		return nil
	}
	name := CommitName(h.version)
	return openEarly(ctx, []string{name}, func(ctx context.Context) (logstore.File, error) {
		return l.cached().Open(ctx, name)
	})
}

// headInfo is like info, but uses the commit that was opened early if that saves a round trip.
func (l *Log) headInfo(
	ctx context.Context, c CommitFile, hinted *earlyOpen[logstore.File],
) (*action.CommitInfo, error) {
	if !hinted.has(c.Entry.Name) || c.Entry.Size <= smallCommit {
		return l.info(ctx, c)
	}
	stop := context.AfterFunc(ctx, hinted.cancel)
	defer stop()
	if f, release, err := hinted.take(); err == nil { // after an error, info tries again
		defer release()
		defer f.Close()
		if f.Size() == c.Entry.Size { // otherwise the commit was replaced during the listing
			return l.readInfo(f.Entry(), logstore.NewReader(f))
		}
	}
	return l.info(ctx, c)
}
