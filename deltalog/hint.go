package deltalog

import (
	"context"
	"path"
	"slices"

	"github.com/deltaskip/deltaskip/checkpoint"
)

// A hint is what _last_checkpoint says. It may be wrong: the checkpoint may be gone, and there may be newer ones.
type hint struct {
	version int64    // a place to start listing; 0 if there is no hint
	names   []string // the checkpoint's files, relative to the table's root; nil if unknown
	actions int64    // in the checkpoint; 0 if unknown
}

// hint reads _last_checkpoint. It ignores all errors.
func (l *Log) hint(ctx context.Context) hint {
	data, _, err := l.store.Get(ctx, path.Join(Dir, "_last_checkpoint"), 16<<20)
	if err != nil {
		return hint{}
	}
	last, err := checkpoint.ParseLastCheckpoint(data)
	if err != nil {
		return hint{}
	}
	return hint{version: last.Version, names: hintedNames(last), actions: last.Size}
}

// maxEarlyParts limits the requests that a wrong hint can cause.
const maxEarlyParts = 1024

// hintedNames returns the top-level files of a hint's checkpoint, or nil.
func hintedNames(last *checkpoint.LastCheckpoint) (names []string) {
	switch {
	case last.Parts > maxEarlyParts:
		return nil
	case last.V2Path != "":
		base := path.Base(last.V2Path)
		if n, ok := checkpoint.ParseName(base); !ok || n.Version != last.Version {
			return nil
		}
		return []string{path.Join(Dir, base)}
	case last.Parts == 0:
		return []string{path.Join(Dir, checkpoint.Name{Version: last.Version}.String())}
	}
	for i := range last.Parts {
		names = append(names, path.Join(Dir, checkpoint.Name{Version: last.Version, Part: i + 1, Parts: last.Parts}.String()))
	}
	return names
}

// An earlyCheckpoint is opened while the log is being listed, because a hint names it.
type earlyCheckpoint struct {
	names  []string
	opened chan openedCheckpoint // gets one value, and is closed
	cancel context.CancelFunc    // stops all reads of the checkpoint; nil if there is none, or after openCheckpoint has taken it
}

type openedCheckpoint struct {
	*checkpoint.Checkpoint
	err error
}

// openEarly starts to open a hint's checkpoint. The caller must call discard in the end.
func (l *Log) openEarly(ctx context.Context, h hint) *earlyCheckpoint {
	e := &earlyCheckpoint{names: h.names, opened: make(chan openedCheckpoint, 1)}
	if h.names == nil {
		close(e.opened)
		return e
	}
	ctx, e.cancel = context.WithCancel(ctx)
	go func() {
		defer close(e.opened)
		c, err := checkpoint.Open(ctx, l.store, h.names, l.o.Checkpoint)
		e.opened <- openedCheckpoint{c, err}
	}()
	return e
}

// discard cancels and closes the checkpoint, unless openCheckpoint has taken it.
func (e *earlyCheckpoint) discard() {
	if e.cancel == nil {
		return
	}
	e.cancel()
	if c := <-e.opened; c.err == nil {
		c.Close()
	}
}

// openCheckpoint opens a checkpoint, or takes over the one that has been opened early. On success, the caller must call
// release after closing the checkpoint.
func (l *Log) openCheckpoint(ctx context.Context, names []string, early *earlyCheckpoint) (_ *checkpoint.Checkpoint, release context.CancelFunc, _ error) {
	if slices.Equal(names, early.names) {
		if c, ok := <-early.opened; ok {
			release, early.cancel = early.cancel, nil
			if c.err != nil {
				release()
			}
			return c.Checkpoint, release, c.err
		}
	}
	c, err := checkpoint.Open(ctx, l.store, names, l.o.Checkpoint)
	return c, func() {}, err
}
