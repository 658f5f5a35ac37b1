package filecache

import (
	"context"
	"io"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore"
)

// MaxHeld is the size of the largest file that [Hold] downloads. Larger files take longer to decode than to wait for.
const MaxHeld = 16 << 20

// Hold downloads a distant data file, and returns a store that opens it from memory. So many files can be under way
// while few are decoded. It returns s for a file that is near, large, or outside the table. Callers plan their memory
// by the adds, so it also returns s for a file that is larger than its add states.
func Hold(ctx context.Context, s logstore.Store, add *action.Add) (logstore.Store, error) {
	name, outside := action.FileName(add.Path)
	if logstore.IsLocal(s) || outside != nil || add.Size > MaxHeld {
		return s, nil
	}
	f, err := s.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer f.Close() // only read: nothing is lost when closing fails
	if logstore.Near(f) || f.Size() > add.Size {
		return s, nil
	}
	data := make([]byte, f.Size())
	if _, err := io.ReadFull(io.NewSectionReader(f, 0, f.Size()), data); err != nil {
		return nil, err
	}
	return holding{s, name, f.Entry(), data}, nil
}

// holding is a store with one file in memory.
type holding struct {
	logstore.Store
	name  string
	entry logstore.Entry
	data  []byte
}

// Behind implements hedge.Front.
func (s holding) Behind() logstore.Store { return s.Store }

// Open implements [logstore.Store].
func (s holding) Open(ctx context.Context, name string) (logstore.File, error) {
	if name == s.name {
		return logstore.NewFile(ctx, s.entry, s.data), nil
	}
	return s.Store.Open(ctx, name)
}
