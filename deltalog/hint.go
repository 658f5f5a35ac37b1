package deltalog

import (
	"context"
	"path"

	"github.com/deltaskip/deltaskip/checkpoint"
)

// A hint is what _last_checkpoint says. It may be wrong: the checkpoint may be gone, and there may be newer ones.
type hint struct {
	version int64    // a place to start listing; 0 if there is no hint
	names   []string // the checkpoint's files, relative to the table's root; nil if unknown
	actions int64    // in the checkpoint; 0 if unknown
	listed  *listing // has the checkpoint and all later files; nil if the log has yet to be listed
}

// listHinted lists the log from a hint's checkpoint on.
func (l *Log) listHinted(ctx context.Context, h hint) (*listing, error) {
	if h.listed != nil {
		return h.listed, nil
	}
	return l.list(ctx, h.version)
}

// hint reads _last_checkpoint. It ignores all errors.
func (l *Log) hint(ctx context.Context) hint {
	h, _ := l.readHint(ctx)
	return h
}

func (l *Log) readHint(ctx context.Context) (hint, error) {
	data, _, err := l.store.Get(ctx, path.Join(Dir, "_last_checkpoint"), 16<<20)
	if err != nil {
		return hint{}, err
	}
	last, err := checkpoint.ParseLastCheckpoint(data)
	if err != nil {
		return hint{}, err
	}
	return hint{version: last.Version, names: hintedNames(last), actions: last.Size}, nil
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
		names = append(names,
			path.Join(Dir, checkpoint.Name{Version: last.Version, Part: i + 1, Parts: last.Parts}.String()))
	}
	return names
}
